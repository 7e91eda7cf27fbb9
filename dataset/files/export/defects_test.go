package export

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// imageOfWidth returns image.png without its last cut bytes.
func imageOfWidth(width, cut int) loop.Member {
	var file bytes.Buffer
	_ = png.Encode(&file, image.NewGray(image.Rect(0, 0, width, 2)))
	return loop.Member{Ext: "image.png", Bytes: file.Bytes()[:file.Len()-cut]}
}

// serveTwelve serves twelve samples, each with an image and a class.
func serveTwelve(t *testing.T, sample func(i int) (loop.Member, string)) *fakeServer {
	t.Helper()
	s := newFakeServer(t, 12, 12, 1)
	for i := range s.rows {
		img, class := sample(i)
		s.replace(t, &s.rows[i], []loop.Member{{Ext: "class.txt", Bytes: []byte(class)}, img})
	}
	s.list()
	return s
}

// exportWarnings exports the samples, and returns the warnings.
func (s *fakeServer) exportWarnings(t *testing.T, format, dir string) (warnings string) {
	t.Helper()
	e, err := Open(t.Context(), api.New(s.URL), s.dataset(), Options{Dir: dir, Format: format, ShardBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()

	note := func(format string, args ...any) {
		if strings.HasPrefix(format, "Warning") {
			warnings += fmt.Sprintf(format, args...)
		}
	}
	if _, err := e.Run(t.Context(), Progress{Exported: func(int64) {}, Note: note}); err != nil {
		t.Fatal(err)
	}
	return warnings
}

func TestExportsAndSpotChecksWarnOfDefects(t *testing.T) {
	for want, sample := range map[string]func(i int) (loop.Member, string){
		"":                      func(i int) (loop.Member, string) { return imageOfWidth(1+i%9, 0), "a" },
		"unreadable in 2 of 12": func(i int) (loop.Member, string) { return imageOfWidth(1+i, 14*(i/10)), "a" },
		"3 distinct among 12":   func(i int) (loop.Member, string) { return imageOfWidth(1+i%3, 0), "a" },
		"Most images":           func(i int) (loop.Member, string) { return imageOfWidth(1, 0), fmt.Sprint(i) },
	} {
		s := serveTwelve(t, sample)
		spot, err := SpotCheck(t.Context(), api.New(s.URL), s.dataset())
		if err != nil {
			t.Fatal(err)
		}

		results := map[string]string{"spot check": strings.Join(spot, "")}
		for _, format := range []string{"webdataset", "parquet", imageFolder} {
			results[format] = s.exportWarnings(t, format, newDir(t))
		}
		folder := Folder{Dir: newDir(t), Format: imageFolder, Warn: func(w string) { results["folder"] += w }}
		results["folder"] = ""
		if err := folder.Update(t.Context(), api.New(s.URL), "loop@2", Progress{Note: t.Logf}); err != nil {
			t.Fatal(err)
		}

		for name, got := range results {
			if !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: the warnings are %q, and should say %q", name, got, want)
			}
		}
	}
}

func TestARepeatedExportRepeatsItsWarnings(t *testing.T) {
	s := serveTwelve(t, func(int) (loop.Member, string) { return imageOfWidth(1, 14), "a" })
	dir := newDir(t)

	first := s.exportWarnings(t, "webdataset", dir)
	second := s.exportWarnings(t, "webdataset", dir)

	if strings.Count(first, "Warning") != 2 || second != first {
		t.Errorf("the first export says %q, and the second %q", first, second)
	}
}

func TestAClassNamedTrainIsNotASplit(t *testing.T) {
	s := serveTwelve(t, func(i int) (loop.Member, string) { return imageOfWidth(1+i, 0), []string{"bus", "train"}[i%2] })
	dir := newDir(t)

	warnings := s.exportWarnings(t, imageFolder, dir)

	card, _ := os.ReadFile(filepath.Join(dir, cardFile))
	if !bytes.Contains(card, []byte(`path: "*/*"`)) || !strings.Contains(warnings, `class "train"`) {
		t.Errorf("the warnings are %q, and the card is\n%s", warnings, card)
	}
}

func TestManyDistinctValuesAreCountedInBoundedMemory(t *testing.T) {
	const distinct = 1_000_000
	var c distinctCounter
	for range 3 {
		random := rand.NewPCG(1, 2)
		for range distinct {
			c.add(random.Uint64())
		}
	}

	if math.Abs(float64(c.distinct())/distinct-1) > 0.02 || len(c.hashes) > maxHashes {
		t.Errorf("the count is %d, from %d hashes", c.distinct(), len(c.hashes))
	}
}

func TestImagesAreIdenticalWhateverTheirMetadata(t *testing.T) {
	plain := imageOfWidth(3, 0)
	end := len(plain.Bytes) - 12 // before the chunk IEND
	dated := slices.Concat(plain.Bytes[:end], []byte("\x00\x00\x00\x06tEXtDate\x001crc."), plain.Bytes[end:])
	pair := func(right loop.Member) []loop.Member {
		return []loop.Member{{Ext: "left.png", Bytes: plain.Bytes}, {Ext: "right.png", Bytes: right.Bytes}}
	}

	if imageHash([]loop.Member{plain}) != imageHash([]loop.Member{{Ext: "image.png", Bytes: dated}}) {
		t.Error("a date makes an image distinct")
	}
	if imageHash(pair(plain)) == 0 || imageHash(pair(plain)) == imageHash(pair(imageOfWidth(4, 0))) {
		t.Error("both views of a pair must count")
	}
}
