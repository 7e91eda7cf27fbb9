package camera

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/dataset/media/annotation"
	"hone/loop"
)

// twoObjects is a sample with two rectangles, each with a box, a keypoint at its centre and a mask.
func twoObjects(t *testing.T) []loop.Member {
	t.Helper()
	areas := []image.Rectangle{image.Rect(2, 4, 12, 14), image.Rect(20, 12, 32, 22)}
	return []loop.Member{
		pngFile(t, "image.png", rectangles(120, areas...)),
		pngFile(t, "mask.png", rectangles(1, areas...)),
		textFile("boxes.json", `[{"class": "nut", "box": [2, 4, 10, 10]}, {"class": "bolt", "box": [20, 12, 12, 10], "id": 7}]`),
		textFile("keypoints.json", `[{"class": "nut", "points": {"c": [7, 9]}}, {"class": "bolt", "points": {"c": [26, 17]}}]`),
	}
}

func TestLabelsAgreeWithTheImageAfterAnyFraming(t *testing.T) {
	members := twoObjects(t)
	rapid.Check(t, func(rt *rapid.T) {
		s := Settings{
			"shift_x":  rapid.Float64Range(-0.4, 0.4).Draw(rt, "shift_x"),
			"shift_y":  rapid.Float64Range(-0.4, 0.4).Draw(rt, "shift_y"),
			"mirror":   float64(rapid.IntRange(0, 1).Draw(rt, "mirror")),
			"zoom":     rapid.Float64Range(0.6, 2).Draw(rt, "zoom"),
			"aspect":   rapid.Float64Range(0.7, 1.4).Draw(rt, "aspect"),
			"rotation": rapid.Float64Range(-180, 180).Draw(rt, "rotation"),
		}

		out := applied(t, s, members...)

		// These are the checks of the gate labels: boxes fit their masks, and keypoints lie on them.
		if err := (annotation.Validator{Geometry: &annotation.Geometry{}}).Check(out); err != nil {
			rt.Fatal(err)
		}

		// The bolt is the brightest object, so its pixels in the image must lie in its box.
		picture, _ := annotation.Read(out)
		bright := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey > 230 })
		for _, o := range picture.Objects {
			box := image.Rect(int(o.Box.X), int(o.Box.Y), int(o.Box.X+o.Box.Width), int(o.Box.Y+o.Box.Height))
			if o.Class == "bolt" && !bright.In(box) {
				rt.Fatalf("the bolt covers %v, but its box is %v", bright, box)
			}
		}
	})
}

func TestABoxFollowsItsObjectWithoutAMask(t *testing.T) {
	out := applied(t, Settings{"zoom": 2, "shift_x": -0.125},
		pngFile(t, "image.png", rectangles(255, image.Rect(26, 12, 32, 18))),
		textFile("boxes.json", `[{"class": "bolt", "box": [26, 12, 6, 6], "note": "kept"}]`))

	want := `[{"box":[16,8,12,12],"class":"bolt","note":"kept"}]`
	if got := string(out[1].Bytes); got != want {
		t.Errorf("boxes.json is %s, and should be %s", got, want)
	}
	if got := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey > 127 }); got != image.Rect(16, 8, 28, 20) {
		t.Errorf("the object covers %v", got)
	}
}

func TestAnObjectThatLeavesTheImageLeavesEveryFile(t *testing.T) {
	out := applied(t, Settings{"shift_x": -0.375}, twoObjects(t)...)

	picture, err := annotation.Read(out)
	if err != nil || len(picture.Objects) != 1 {
		t.Fatalf("read %+v, error %v", picture, err)
	}
	bolt := picture.Objects[0]
	if bolt.Class != "bolt" || bolt.Box != (annotation.Box{X: 2, Y: 12, Width: 12, Height: 10}) || bolt.Points["c"].X != 8 {
		t.Errorf("the remaining object is %+v", bolt)
	}
	if number := slices.Max(rasterOf(t, out[1]).values); number != 1 {
		t.Errorf("its number in the mask is %d", number)
	}
}

func TestTheFramingNeverRemovesEveryObject(t *testing.T) {
	corner := image.Rect(1, 1, 4, 4)
	for _, label := range []loop.Member{
		pngFile(t, "mask.png", rectangles(255, corner)),
		pngFile(t, "defect_mask.png", rectangles(255, corner)),
		textFile("boxes.json", `[{"class": "scratch", "box": [1, 1, 3, 3]}]`),
	} {
		out := applied(t, Settings{"zoom": 2}, pngFile(t, "image.png", rectangles(255, corner)), label)

		defect := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey > 0 })
		if defect != corner || !bytes.Equal(out[1].Bytes, label.Bytes) {
			t.Errorf("%s: the defect has moved to %v, or its label has changed", label.Ext, defect)
		}
	}
}

func TestTheFramingKeepsWhatALabelOfTheWholeImageDependsOn(t *testing.T) {
	areas := []image.Rectangle{image.Rect(1, 1, 4, 4), image.Rect(20, 12, 28, 20)}
	boxes := textFile("boxes.json", `[{"class": "dent", "box": [1, 1, 3, 3]}, {"class": "can", "box": [20, 12, 8, 8]}]`)
	mask := pngFile(t, "mask.png", rectangles(1, areas...))
	withVoid := rectangles(1, areas[0])
	withVoid.SetGray(24, 16, color.Gray{Y: 255})

	fiveValues := rectangles(1, areas[0], areas[1], image.Rect(16, 10, 18, 12), image.Rect(28, 20, 30, 22))
	twoDents := textFile("boxes.json", `[{"class": "dent", "box": [1, 1, 3, 3]}, {"class": "dent", "box": [21, 13, 3, 3]},
		{"class": "can", "box": [20, 12, 8, 8]}]`)

	for name, c := range map[string]struct {
		labels []loop.Member
		moves  bool
	}{
		"only void would remain": {[]loop.Member{pngFile(t, "mask.png", withVoid)}, false},
		"an array's only object": {[]loop.Member{numpyFile("mask.npy", testSize.Y, testSize.X)}, false},
		"a class of a mask":      {[]loop.Member{mask, textFile("cls", "7")}, false},
		"one of five values":     {[]loop.Member{pngFile(t, "mask.png", fiveValues), textFile("cls", "4")}, false},
		"a count of one class":   {[]loop.Member{twoDents, textFile("label.txt", "2")}, false},
		"a count":                {[]loop.Member{boxes, textFile("label.json", `{"count": 2}`)}, false},
		"the class's object":     {[]loop.Member{boxes, textFile("class.txt", "dent")}, false},
		"a class without object": {[]loop.Member{boxes, textFile("class.txt", "defective")}, false},
		"another class's object": {[]loop.Member{boxes, textFile("class.txt", "can")}, true},
	} {
		out := applied(t, Settings{"zoom": 2}, append(c.labels, pngFile(t, "image.png", rectangles(99, areas...)))...)

		if moved := !bytes.Equal(out[0].Bytes, c.labels[0].Bytes); moved != c.moves {
			t.Errorf("%s: moved is %v", name, moved)
		}
	}
}

func TestTheLastObjectOfAClassStaysIfAFactorMayBeTheSamplesClass(t *testing.T) {
	boxes := textFile("boxes.json", `[{"class": "dent", "box": [1, 1, 3, 3]}, {"class": "can", "box": [20, 12, 8, 8]}]`)
	for factor, want := range map[string]int{
		"{name: quality, levels: [defective, ok]}": 2,
		"{name: light, edges: [0, 1, 2]}":          1,
	} {
		x, err := open([]loop.Member{boxes, pngFile(t, "image.png", rectangles(99))}, spaceOf(t, factor))
		if err != nil {
			t.Fatal(err)
		}

		x.apply(Settings{"zoom": 2}, 7)

		if got := bytes.Count(x.members[0].Bytes, []byte(`"class"`)); got != want {
			t.Errorf("%s: %d objects remain, want %d", factor, got, want)
		}
	}
}

func TestAnImageKeepsItsSecondName(t *testing.T) {
	s := spaceOf(t, "{name: e, camera: exposure, range: [2, 3]}")
	original := pngFile(t, "image.png", rectangles(50, image.Rect(1, 1, 9, 9)))
	members := []loop.Member{{Ext: "depth_of_field.png", Bytes: original.Bytes}, original}

	out, _, err := Apply(members, s, loop.Scenario{Codes: []loop.Code{0}, Fractions: []uint32{0}}, 7)

	if err != nil || len(out) != 2 || out[1].Ext != "depth_of_field.png" {
		t.Fatalf("got %d files, %v", len(out), err)
	}
	if !bytes.Equal(out[0].Bytes, out[1].Bytes) || bytes.Equal(out[0].Bytes, original.Bytes) {
		t.Error("both names must have the changed image")
	}
}

func TestAMaskWithoutABackgroundIsPaddedLikeItsImage(t *testing.T) {
	sky := image.Rect(0, 0, testSize.X, 8) // above the road, which is class 0

	out := applied(t, Settings{"zoom": 0.5},
		pngFile(t, "image.png", rectangles(200, sky)), pngFile(t, "segmentation.png", rectangles(1, sky)))

	shown := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey == 200 })
	labelled := extentOf(decoded(t, out[1]), func(grey uint8) bool { return grey == 1 })
	if want := image.Rect(0, 0, testSize.X, 12); shown != want || labelled != want {
		t.Errorf("the sky covers %v, and its label %v", shown, labelled)
	}
}

func TestAnObjectAtTheEdgeIsNotDrawnOutBeyondItsBox(t *testing.T) {
	out := applied(t, Settings{"shift_x": 0.25},
		pngFile(t, "image.png", rectangles(255, image.Rect(0, 10, 6, 16))),
		textFile("boxes.json", `[{"class": "bolt", "box": [0, 10, 6, 6]}]`))

	if got := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey > 127 }); got != image.Rect(12, 10, 18, 16) {
		t.Errorf("the object covers %v", got)
	}
}

func TestAMirrorSwapsLeftAndRightKeypoints(t *testing.T) {
	out := applied(t, Settings{"mirror": 1},
		pngFile(t, "image.png", rectangles(0)),
		textFile("keypoints.json", `[{"class": "face", "points": {"nose": [20, 9], "left_eye": [30, 5, 1], "right_eye": null}}]`))

	want := `[{"class":"face","points":{"nose":[28,9],"left_eye":null,"right_eye":[18,5,1]}}]`
	if got := string(out[1].Bytes); got != want {
		t.Errorf("keypoints.json is %s, and should be %s", got, want)
	}
}

func TestAMirrorRenamesAKeypointWhoseOtherSideIsMissing(t *testing.T) {
	out := applied(t, Settings{"mirror": 1}, pngFile(t, "image.png", rectangles(0)), textFile("keypoints.json",
		`[{"class": "face", "points": {"nose": [20, 9], "LEar": [30, 5]}, "skeleton": [["nose", "LEar"]]}]`))

	want := `[{"class":"face","points":{"nose":[28,9],"REar":[18,5]},"skeleton":[["nose","REar"]]}]`
	if got := string(out[1].Bytes); got != want {
		t.Errorf("keypoints.json is %s, and should be %s", got, want)
	}
}

func TestAlignedImagesFollowOnlyTheGeometry(t *testing.T) {
	paletted := pattern(1, 4)
	paletted.depth = 8
	for i := range 16 {
		paletted.palette = append(paletted.palette, color.NRGBA{R: uint8(255 - i), A: uint8(0xff * min(i, 1))})
	}
	aligned := map[string]*raster{
		"depth.png":    pattern(1, 16),
		"parts.png":    pattern(3, 8),
		"edges.png":    pattern(1, 1),
		"material.png": paletted,
	}

	for name, before := range aligned {
		out := applied(t, Settings{"mirror": 1, "exposure": 0.5, "noise": 0.1, "blur": 2},
			pngFile(t, "image.png", rectangles(0)), loop.Member{Ext: name, Bytes: before.png()})

		after := rasterOf(t, out[1])
		if after.depth != before.depth || after.channels != before.channels || len(after.palette) != len(before.palette) {
			t.Fatalf("%s has another type: %d channels of %d bits", name, after.channels, after.depth)
		}
		firstPixel := before.values[:before.channels]
		lastOfRow := after.values[(testSize.X-1)*after.channels:][:after.channels]
		if !slices.Equal(firstPixel, lastOfRow) {
			t.Errorf("%s: the pixel %v became %v in the mirror", name, firstPixel, lastOfRow)
		}
	}
}

// numpyFile returns an array of two-byte numbers, as numpy.save writes it. Its first value is 1.
func numpyFile(name string, height, width int) loop.Member {
	header := fmt.Sprintf("{'descr': '<u2', 'fortran_order': False, 'shape': (%d, %d), }", height, width)
	values := make([]byte, 2*width*height)
	values[0] = 1
	return textFile(name, fmt.Sprintf("\x93NUMPY\x01\x00\x76\x00%-117s\n%s", header, values))
}

func TestAnAlignedArrayFollowsTheGeometry(t *testing.T) {
	out := applied(t, Settings{"mirror": 1},
		pngFile(t, "image.png", rectangles(0)), numpyFile("depth.npy", testSize.Y, testSize.X))

	const headerBytes = 128
	if at := bytes.IndexByte(out[1].Bytes[headerBytes:], 1); at != 2*(testSize.X-1) {
		t.Errorf("the first value has moved to byte %d", at)
	}
}

func TestAFileThatCannotFollowKeepsTheGeometry(t *testing.T) {
	object := image.Rect(10, 10, 20, 20)
	for _, label := range []loop.Member{
		textFile("label.txt", "0 0.31 0.47 0.21 0.31\n"),
		textFile("label.json", `{"class": 3, "bbox": [10, 10, 10, 10]}`),
		textFile("label.json", `{"angle": 12}`),
		textFile("label.json", `{"label": [15, 15]}`),
		textFile("label.json", `{"bbox": ["10", "10", "20", "20"]}`),
		textFile("label.json", `{"xmin": "10px"}`),
		textFile("label.json", `{"answer": "The bolt is at [10, 10]."}`),
		textFile("answer.txt", "<loc0312><loc0208> bolt"),
		textFile("angle.txt", "12.5"),
		textFile("annotation.xml", "<xmin>10</xmin><ymin>10</ymin>"),
		textFile("boxes.json", `[{"class": "a", "box": [10, 10, 10, 10], "polygon": [[10, 10], [20, 10], [20, 20]]}]`),
		textFile("depth.exr", "v/1\x01\xff\xfe"),
		numpyFile("points.npy", 17, 2),
		pngFile(t, "normals.png", rectangles(1)),
		pngFile(t, "mask.png", image.NewGray(image.Rect(0, 0, 24, 16))),
	} {
		members := []loop.Member{pngFile(t, "image.png", rectangles(200, object)), label}

		out, obstacle, err := applySettings(members, Settings{"zoom": 1.5, "exposure": 0.5}, 1)

		if err != nil || !strings.HasPrefix(obstacle, label.Ext) {
			t.Errorf("%s %.30q: obstacle %q, error %v", label.Ext, label.Bytes, obstacle, err)
			continue
		}
		darkened := extentOf(decoded(t, out[0]), func(grey uint8) bool { return grey == 100 })
		if darkened != object || !bytes.Equal(out[1].Bytes, label.Bytes) {
			t.Errorf("%s: the darkened object covers %v, or the label has changed", label.Ext, darkened)
		}
	}
}

func TestLabelsWithoutPositionsAreKeptAndAllowFraming(t *testing.T) {
	for _, label := range []loop.Member{
		textFile("class.txt", "speed limit 30 or 50"),
		textFile("cls", "7\n"),
		textFile("label.json", `{"class": 3, "class_id": 3, "light": "low", "tags": ["a", "b"], "valid": true}`),
		textFile("caption.txt", "A photograph of 2 bolts."),
		textFile("boxes.json", "[]"),
	} {
		out := applied(t, Settings{"zoom": 1.5}, pngFile(t, "image.png", rectangles(0)), label)

		if !bytes.Equal(out[1].Bytes, label.Bytes) {
			t.Errorf("%s became %s", label.Bytes, out[1].Bytes)
		}
	}
}

func TestSinCosAgreesWithTheLibrary(t *testing.T) {
	for degrees := -180.0; degrees <= 180; degrees += 7.5 {
		sin, cos := sinCos(degrees)

		wantSin, wantCos := math.Sincos(degrees * math.Pi / 180)
		if math.Abs(sin-wantSin) > 1e-12 || math.Abs(cos-wantCos) > 1e-12 {
			t.Errorf("%v degrees: %v and %v", degrees, sin, cos)
		}
	}
}
