package camera

import (
	"fmt"
	"image"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/loop"
)

const classFactor = "{name: part, levels: [nut, bolt]}"

func spaceOf(t *testing.T, factors ...string) *loop.Space {
	t.Helper()
	s, err := spec.ParseSpace([]byte("{name: s, factors: [" + strings.Join(factors, ", ") + "]}"))
	if err != nil {
		t.Fatal(err)
	}
	return &s
}

// inspect adds a sample with some labels, and returns l.
func inspect(t *testing.T, l *Labels, labels ...loop.Member) *Labels {
	t.Helper()
	if _, err := l.Inspect(append(labels, pngFile(t, "image.png", rectangles(0)))); err != nil {
		t.Fatal(err)
	}
	return l
}

// shades returns a grey image with many values.
func shades(name string) loop.Member {
	r := pattern(1, 8)
	r.values = lists.Tabulate(len(r.values), func(i int) uint16 { return uint16(i % 200) })
	return loop.Member{Ext: name, Bytes: r.png()}
}

func TestClassesIdentifiersBoxesAndMasksAreNotInDoubt(t *testing.T) {
	for _, label := range []loop.Member{
		textFile("class.txt", "speed limit 30 or 50"),
		textFile("cls", "7\n"),
		textFile("label.txt", "stop sign"),
		textFile("label.json", `{"class": 3, "class_name": "stop", "seed": 12, "file_name": "12-3.png"}`),
		textFile("label.json", `{"part": "nut"}`),
		textFile("boxes.json", `[{"class": "7", "box": [1, 1, 9, 9], "id": 4, "iscrowd": 0}]`),
		pngFile(t, "scratch.png", rectangles(255, image.Rect(4, 4, 9, 9))),
		shades("instances.png"),
		shades("depth.png"),
	} {
		if doubt := inspect(t, NewLabels(spaceOf(t, classFactor), ""), label).Doubt(); doubt != "" {
			t.Errorf("%.40q: %s", label.Bytes, doubt)
		}
	}
}

func TestAnyOtherFileIsInDoubtButNoObstacle(t *testing.T) {
	for _, label := range []loop.Member{
		textFile("gt.txt", "HELLO"),
		textFile("transcription.txt", "nut"),
		textFile("anzahl.txt", "7"),
		textFile("caption.txt", "A bolt in the upper left corner."),
		textFile("label.json", `{"count": 3}`),
		textFile("label.json", `{"text": "0421"}`),
		textFile("label.json", `{"label": 12.5}`),
		textFile("label.json", `{"row_index": 2}`),
		textFile("label.json", `{"labels": ["nut", "bolt"]}`),
		textFile("label.json", `{"class": "nut", "lage": "links"}`),
		textFile("label.json", `{"whole": true}`),
		textFile("boxes.json", `[{"class": "word", "box": [1, 1, 9, 9], "text": "EXIT"}]`),
		numpyFile("density.npy", testSize.Y, testSize.X),
		shades("target.png"),
		shades("right.png"),
	} {
		l := inspect(t, NewLabels(spaceOf(t, classFactor), ""), label)

		if !strings.HasPrefix(l.Doubt(), label.Ext) || l.Obstacle != "" {
			t.Errorf("%s %.40q: doubt %q, obstacle %q", label.Ext, label.Bytes, l.Doubt(), l.Obstacle)
		}
	}
}

func TestAFactorThatIsALabelMustBeAClass(t *testing.T) {
	for _, c := range []struct {
		factor, quotaBy string
		inDoubt         bool
	}{
		{"{name: light, levels: [low, day]}", "", false},
		{"{name: radius, range: [2, 8]}", "part", false},
		{"{name: digit, kind: integer, range: [0, 9]}", "digit", false},
		{"{name: text, levels: [A, B]}", "text", false},
		{"{name: sign, levels: [turn_left, turn_right, stop]}", "sign", false},
		{"{name: radius, range: [2, 8]}", "", true},
		{"{name: steering, range: [-9, 9], tilt: false}", "part", true},
		{"{name: word, levels: [cart, art]}", "part", true},
		{"{name: count, kind: integer, range: [1, 5]}", "part", true},
		{`{name: cells, levels: ["1", "2", "3"]}`, "cells", true},
		{"{name: label, levels: [top_left, top_right]}", "", true},
	} {
		doubt := inspect(t, NewLabels(spaceOf(t, classFactor, c.factor), c.quotaBy)).Doubt()

		if (doubt != "") != c.inDoubt {
			t.Errorf("%s with quota_by %q: the doubt is %q", c.factor, c.quotaBy, doubt)
		}
	}
}

func TestAClassFileMayHoldATextCountOrPosition(t *testing.T) {
	for want, class := range map[string]func(i int) string{
		"differs in most samples": func(i int) string { return fmt.Sprint("AB", i) },
		"the factor cells":        func(i int) string { return fmt.Sprint(1 + i%5) },
		"name a position":         func(i int) string { return []string{"left", "right"}[i%2] },
	} {
		l := NewLabels(spaceOf(t, classFactor, "{name: cells, kind: integer, range: [1, 5]}"), "")
		for i := range minRecurring {
			inspect(t, l, textFile("class.txt", class(i)))
		}

		if !strings.Contains(l.Doubt(), want) {
			t.Errorf("the doubt is %q, and should say %q", l.Doubt(), want)
		}
	}
}

func TestALineOfTextIsInDoubtWhateverItsLabel(t *testing.T) {
	l := NewLabels(spaceOf(t, classFactor), "part")

	_, err := l.Inspect([]loop.Member{pngFile(t, "image.png", image.NewGray(image.Rect(0, 0, 100, 32)))})

	if err != nil || !strings.Contains(l.Doubt(), "line of text") {
		t.Errorf("doubt %q, error %v", l.Doubt(), err)
	}
}

func TestWarningsNameWhatTheUsersFactorsMayHarm(t *testing.T) {
	const zoom = "{name: z, camera: zoom, range: [1, 2]}"
	const blur = "{name: b, camera: blur, range: [1, 2]}"
	const mirror = "{name: m, camera: mirror, levels: [normal, flipped]}"
	for _, c := range []struct {
		factor string
		label  loop.Member
		want   string
	}{
		{zoom, textFile("class.txt", "nut"), ""},
		{blur, textFile("text.txt", "HELLO"), ""},
		{zoom, textFile("text.txt", "HELLO"), "may have made labels false: text.txt"},
		{zoom, textFile("label.txt", "0 0.3 0.4"), "ignores its framing factors, because label.txt"},
		{blur, shades("other.png"), "appearance of other.png"},
		{mirror, textFile("class.txt", "turn_left"), "ignores m where a class has a side"},
		{mirror, textFile("class.txt", "hand_L"), "ignores m where a class has a side"},
		{mirror, pngFile(t, "left_lung_mask.png", rectangles(1, image.Rect(1, 1, 9, 9))), "a file's name has a side"},
		{mirror, textFile("keypoints.json", `[{"class": "a", "points": {"mouth_48": [1, 1]}}]`), "json: mouth_48."},
		{zoom, pngFile(t, "gt.png", rectangles(1, image.Rect(1, 1, 2, 2), image.Rect(5, 5, 6, 6))), "false: gt.png"},
		{mirror, textFile("keypoints.json", `[{"class": "a", "points": {"nose": [1, 1], "p7": [5, 5]}}]`), "json: p7."},
	} {
		s := spaceOf(t, classFactor, c.factor)

		got := strings.Join(inspect(t, NewLabels(s, ""), c.label).Warnings(s), "\n")

		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with %s: the warnings are %q, and should say %q", c.factor, c.label.Ext, got, c.want)
		}
	}
}

func TestAnImageInTheColoursOfAFlatRenderIsNoMask(t *testing.T) {
	l := NewLabels(spaceOf(t, classFactor), "")
	first := rectangles(90, image.Rect(1, 1, 9, 9), image.Rect(20, 1, 29, 9))
	second := rectangles(90, image.Rect(3, 1, 11, 9), image.Rect(22, 1, 31, 9))

	_, err := l.Inspect([]loop.Member{pngFile(t, "image.png", first), pngFile(t, "after.png", second)})

	if err != nil || !strings.Contains(l.Doubt(), "after.png") {
		t.Errorf("the doubt is %q, %v", l.Doubt(), err)
	}
}

func TestNumbersAreClassesOnlyIfAFileNameOrAFactorSaysSo(t *testing.T) {
	for _, c := range []struct {
		file, factor string
		inDoubt      bool
	}{
		{"label.txt", "{name: light, levels: [low, day]}", true},
		{"label.txt", "{name: font, levels: [a, b, c, d, e]}", true},
		{"label.txt", "{name: part, levels: [nut, bolt, gear]}", false},
		{"label.txt", "{name: digit, kind: integer, range: [0, 9]}", false},
		{"class.txt", "{name: light, levels: [low, day]}", false},
	} {
		l := NewLabels(spaceOf(t, c.factor), "")
		for number := range 3 {
			inspect(t, l, textFile(c.file, fmt.Sprint(number)))
		}

		if doubt := l.Doubt(); (doubt != "") != c.inDoubt {
			t.Errorf("%s with %s: the doubt is %q", c.file, c.factor, doubt)
		}
	}
}
