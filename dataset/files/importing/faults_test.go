package importing

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/gif"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

func photo() string { return photos("a")["a"] }

func TestAnExampleWithAFaultyFileIsLeftOutAndNamed(t *testing.T) {
	half := photo()[:len(photo())/2]
	for name, c := range map[string]struct {
		files tree
		says  string
	}{
		"a truncated image": {tree{"x.png": half, "x.json": "{}"}, "; and with it"},
		"an empty image":    {tree{"x.jpg": ""}, "x.jpg, which is empty"},
		"an empty sound":    {tree{"x.wav": ""}, "x.wav, which is empty"},
		"reserved space":    {tree{"x.tif": "\x00\x00\x00\x00"}, "x.tif, which has only zeros"},
		"an error page":     {tree{"x.jpg": "<html>"}, "x.jpg, which is not an image"},
		"a truncated mask":  {tree{"x.png": photo(), "x.seg.png": half}, "x.seg.png, which is truncated"},
		"half a sidecar":    {tree{"x.png": photo(), "x.json": `{"light":`}, "x.json, which is truncated"},
		"a broken sidecar":  {tree{"x.png": photo(), "x.json": `{"light"}`}, "x.json, which has invalid JSON"},
		"half of the boxes": {tree{"x.png": photo(), "x.boxes.json": `[{"class"`}, "x.boxes.json, which is truncated"},
		"half an XML file":  {tree{"x.png": photo(), "x.xml": voc("nut")[:40]}, "x.xml, which is truncated"},
		"a dead link":       {tree{"x.jpg": "-> nowhere"}, "x.jpg, which is a dead link"},
		"an absolute one":   {tree{"x.jpg": "-> /no/such/file"}, "x.jpg, which is a dead link"},
		"a loop of links":   {tree{"x.jpg": "-> x.jpg"}, "x.jpg, which is a dead link"},
		"a link to outside": {tree{"x.png": "-> ../secret.png"}, "x.png, which is a link that leads out of the folder"},
		"a linked folder":   {tree{"x.d": "-> ."}, "x.d, which is not a regular file"},
		"an awaited image":  {tree{".x.png.2hG7f6": half, "x.json": "{}"}, "x.png has not been transferred"},
		"awaited labels":    {tree{"x.png": photo(), "x.txt.part": "0 0.5"}, "x.txt has not been transferred"},
		"a long recording":  {tree{"x.mp4": "sparse"}, "x.mp4, which exceeds a sample's limit of 64.0 MiB"},
		"an old transfer":   {tree{"whole.png.part": half}, "whole.png.part, which is the temporary file"},
	} {
		t.Run(name, func(t *testing.T) {
			layout := tree{"day/whole.png": photo(), "secret.png": photo()}
			for file, content := range c.files {
				layout["day/"+file] = content
			}

			lines, i, err := surveyed(t, layout, "day", Options{})

			if err != nil || !slices.Equal(lines, []string{"whole png=" + photo()}) {
				t.Fatalf("got %q, %v", lines, err)
			}
			if !slices.Equal(i.source.LeftOut, lists.SortedKeys(c.files)) {
				t.Errorf("it counts %v as left out", i.source.LeftOut)
			}
			if notes := strings.Join(i.source.Notes, "\n"); !strings.Contains(notes, c.says) {
				t.Errorf("the notes lack %q:\n%s", c.says, notes)
			}
		})
	}
}

func TestAWholeImageIsAnExampleWithoutItsUsualCompanion(t *testing.T) {
	for _, patterns := range [][2]string{{"images/*.png", "masks/*.png"}, {"*.png", "*_mask.png"}, {"*.png", "*.ir.png"}} {
		image := func(name string) string { return strings.Replace(patterns[0], "*", name, 1) }
		mask := func(name string) string { return strings.Replace(patterns[1], "*", name, 1) }
		files := []string{image("a"), mask("a"), image("b"), mask("b"), mask("x")}

		lines, i, err := surveyed(t, photos(strings.Join(files, " ")), "", Options{})

		if err != nil || len(lines) != 3 || len(i.source.LeftOut) != 0 {
			t.Errorf("%s: got %q, %v", patterns, lines, err)
		}
	}
}

func TestAnImageThatPillowReadsIsImported(t *testing.T) {
	const lastChunkBytes = 12
	var animation bytes.Buffer
	if err := gif.Encode(&animation, image.NewGray(image.Rect(0, 0, 8, 8)), nil); err != nil {
		t.Fatal(err)
	}
	withoutTrailer := strings.TrimSuffix(animation.String(), ";")

	// The header has the height in its bytes 20 to 23, and its checksum in 29 to 32.
	surplusRow := []byte(photo())
	binary.BigEndian.PutUint32(surplusRow[20:], binary.BigEndian.Uint32(surplusRow[20:])-1)
	binary.BigEndian.PutUint32(surplusRow[29:], crc32.ChecksumIEEE(surplusRow[12:29]))

	for name, c := range map[string]struct {
		files    tree
		examples int
	}{
		"a PNG without IEND":         {tree{"x.png": photo()[:len(photo())-lastChunkBytes]}, 2},
		"a PNG with a surplus row":   {tree{"x.png": string(surplusRow)}, 2},
		"a GIF without a trailer":    {tree{"x.gif": withoutTrailer}, 2},
		"a GIF that is cut short":    {tree{"x.gif": withoutTrailer[:len(withoutTrailer)-2]}, 1},
		"beside an empty JSON file":  {tree{"x.png": photo(), "x.json": ""}, 2},
		"beside an empty XML file":   {tree{"x.png": photo(), "x.xml": ""}, 2},
		"in the folder of a website": {tree{"site.com.download/x.png": photo()}, 2},
		"in a folder of Safari":      {tree{"x.png.download/x.png": photo()}, 1},
	} {
		c.files["whole.png"] = photo()
		if lines, _, err := surveyed(t, c.files, "", Options{}); err != nil || len(lines) != c.examples {
			t.Errorf("%s: got %d examples, %v", name, len(lines), err)
		}
	}
}

func TestTheOtherExamplesKeepTheirLabels(t *testing.T) {
	for name, files := range map[string]tree{
		"YOLO":          {"x.png": "", "x.txt": yoloBolt, "a.txt": yoloNut, "classes.txt": classList},
		"VOC":           {"x.png": photo(), "x.xml": voc("bolt")[:40], "a.xml": voc("nut")},
		"VOC, awaited":  {"x.png.part": "", "x.xml": voc("bolt"), "a.xml": voc("nut")},
		"VOC, no image": {"x.xml": voc("bolt")[:40], "a.xml": voc("nut")},
		"COCO":          {"x.png": "", "all.json": coco("nut", "a.png", "x.png")},
		"COCO, awaited": {"x.png.part": "", "all.json": coco("nut", "a.png", "x.png")},
		"a table":       {"x.png": "", "metadata.csv": "file_name,class\na.png,nut\nx.png,bolt\n"},
		"an early row":  {"metadata.csv": "file_name,class\na.png,nut\nx.png,bolt\n"},
		"a list":        {"x.png": "", "labels.csv": "file,class\na.png,nut\nx.png,bolt\n"},
	} {
		lines, _, err := surveyed(t, join(photos("a.png"), files), "", Options{})
		if err != nil || len(lines) != 1 || !strings.Contains(lines[0], "nut") {
			t.Errorf("%s: got %q, %v", name, lines, err)
		}
	}
}

func TestEmptyLabelsAndOtherSamplesAreNoFaults(t *testing.T) {
	for name, files := range map[string]tree{
		"an image without objects": {"a.png": photo(), "a.txt": ""},
		"an empty text":            {"a.txt": ""},
		"an empty document":        {"a.json": ""},
		"a file of another kind":   {"a.bin": ""},
		"JSON with NaN":            {"a.png": photo(), "a.pose.json": "[NaN]"},
		"only encrypted images":    {"a.png": "cipher"},
	} {
		lines, i, err := surveyed(t, files, "", Options{})
		if err != nil || len(lines) != 1 || i.source.LeftOut != nil {
			t.Errorf("%s: got %q, %v", name, lines, err)
		}
	}
}

func TestAnAbsoluteLinkIsFollowedOnlyWithinTheFolder(t *testing.T) {
	dir := t.TempDir()
	day := filepath.Join(dir, "day")
	os.Mkdir(day, 0o755)
	for link, target := range map[string]string{"last.png": "day/a.png", "out.png": "secret.png"} {
		os.WriteFile(filepath.Join(dir, target), []byte(photo()), 0o644)
		os.Symlink(filepath.Join(dir, target), filepath.Join(day, link))
	}

	source, err := Open(t.Context(), day, &loop.Space{}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()

	content, err := source.read("last.png")
	if string(content) != photo() || !slices.Equal(source.LeftOut, []string{"out.png"}) {
		t.Errorf("the link gives %v, and %v are left out", err, source.LeftOut)
	}
}

func TestAnImageThatIsOverwrittenDuringTheImportIsNotStored(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.png")
	os.WriteFile(file, []byte(photo()), 0o644)
	source, err := Open(t.Context(), filepath.Dir(file), &loop.Space{}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()

	os.Truncate(file, 50)

	for _, err := range source.Examples(&loop.Space{}, func(string) bool { return true }) {
		if err == nil || !strings.Contains(err.Error(), "changed during the import") {
			t.Errorf("got %v", err)
		}
	}
}
