package labelled

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"

	"hone/api"
	"hone/dataset/files/realdata"
	"hone/dataset/media/imageconvert"
	"hone/internal/lists"
	"hone/loop"
)

// photograph returns a grey JPEG of 40 x 20 pixels, in three channels.
func photograph(grey uint8) string {
	img := image.NewRGBA(image.Rect(0, 0, 40, 20))
	draw.Draw(img, img.Rect, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
	var file bytes.Buffer
	_ = jpeg.Encode(&file, img, nil)
	return file.String()
}

type files map[string]string

func (f files) write(t *testing.T, dir string) string {
	t.Helper()
	for name, content := range f {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// labelsOf describes the labels of a folder's examples.
func labelsOf(t *testing.T, dir, format string) string {
	t.Helper()
	set, err := Read(dir, realdata.Options{Format: format})
	if err != nil {
		t.Fatal(err)
	}

	var labels []string
	for _, example := range set.Examples {
		content, err := example.Load()
		switch {
		case err != nil:
			t.Fatal(err)
		case content.Record != nil:
			labels = append(labels, string(content.Record["text"]))
		case content.Members != nil:
			labels = append(labels, fmt.Sprintf("%s=%s", content.Members[1].Ext, content.Members[1].Bytes))
		case len(content.Picture.Objects) > 0:
			object := content.Picture.Objects[0]
			labels = append(labels, fmt.Sprint(object.Class, object.Box))
		default:
			labels = append(labels, content.Picture.Class)
		}
	}
	return strings.Join(labels, "; ")
}

func TestEachLayoutIsRead(t *testing.T) {
	photo := photograph(90)
	const voc = `<annotation><object><name>nut</name>
<bndbox><xmin>11</xmin><ymin>6</ymin><xmax>30</xmax><ymax>15</ymax></bndbox></object></annotation>`
	for name, c := range map[string]struct {
		format, want string
		files        files
	}{
		"class folders": {"imagefolder", "bolt; nut", files{"nut/1.JPG": photo, "bolt/1.jpeg": photo, "nut/notes.txt": "x"}},
		"a list of classes": {"imagefolder", "nut", files{
			"a b.jpg": photo, "c.jpg": photo, "labels.csv": "\uFEFFfile,class\r\na b.jpg,nut\r\nc.jpg,\r\n",
		}},
		"YOLO, with equal numbers and an image that is not labelled": {"coco", "nut{10 5 20 10}", files{
			"images/IMG_1.jpg": photo, "images/DSC_1.jpg": photo, "labels/IMG_1.txt": "1 .5 .5 .5 .5", "classes.txt": "bolt\nnut",
		}},
		"Excel's semicolons, notes and encoding": {"imagefolder", "écrou", files{
			"1.jpg": photo, "labels.csv": "\ufeffno;Class;file;note\r\n1;écrou;1.jpg;dark\r\n2;nut;deleted.jpg;\r\n;;;\r\n",
		}},
		"the class before the file": {"imagefolder", "2; 1", files{"1.jpg": photo, "2.jpg": photo, "labels.csv": "2,1.jpg,\n1,2.jpg,"}},
		"Pascal VOC":                {"yolo", "nut{10 5 20 10}", files{"a.jpg": photo, "a.xml": voc}},
		"masks":                     {"files", "mask.png=m", files{"images/a.jpg": photo, "masks/a.png": "m"}},
		"numbered masks": {"files", "mask.png=m; mask.png=n", files{
			"images/cell_1.jpg": photo, "images/cell_2.jpg": photo, "masks/mask_01.png": "m", "masks/mask_02.png": "n",
		}},
		"numbered labels": {"yolo", "nut{10 5 20 10}", files{"img_1.jpg": photo, "img_2.jpg": photo, "gt_img_2.xml": voc}},
		"the label of a deleted image named like a mask": {"yolo", "nut{10 5 20 10}", files{
			"a.jpg": photo, "a.xml": voc, "face_7.jpg": photo, "mask_7.xml": voc,
		}},
		"a list of texts": {"files", "text.txt=two words", files{"images/a.jpg": photo, "labels.txt": "images/a.jpg\ttwo words\n"}},
		"a text for each": {"files", "text.txt=1 2 3 4 5", files{"a.wav": "sound", "a.gt.txt": "1 2 3 4 5"}},
		"tables by split": {"jsonl", `"a"`, files{"train.csv": "text\na\n", "test.csv": "text\nb\n"}},
		"JSON lines":      {"jsonl", `"a"; "b"`, files{"x.jsonl": "{\"text\": \"a\"}\r\n\r\n{\"text\": \"b\"}"}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := labelsOf(t, c.files.write(t, t.TempDir()), c.format); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestPhotographsAloneHaveNoLabels(t *testing.T) {
	dir := files{"a.jpg": photograph(1), "b.jpg": photograph(2)}.write(t, t.TempDir())
	for format := range layouts {
		if _, err := Read(dir, realdata.Options{Format: format}); !errors.Is(err, ErrNoLabels) {
			t.Errorf("%s: got %v", format, err)
		}
	}
}

func TestAnExampleThatHasChangedIsNotLoaded(t *testing.T) {
	dir := files{"nut/a.jpg": photograph(10)}.write(t, t.TempDir())
	set, err := Read(dir, realdata.Options{Format: "imagefolder"})
	if err != nil {
		t.Fatal(err)
	}

	files{"nut/a.jpg": photograph(200)}.write(t, dir)

	if _, err := set.Examples[0].Load(); err == nil {
		t.Error("the changed image was loaded")
	}
}

func TestWrittenAnswersAreReadAgain(t *testing.T) {
	for _, c := range []struct{ format, class, regions, want string }{
		{format: "imagefolder", class: "hex nut", want: "hex nut"},
		{format: "yolo", regions: `[{"class": "nut", "box": [1, 2, 3, 4]}]`, want: "nut{1 2 3 4}; "},
		{format: "coco", regions: `[{"class": "nut", "polygon": [[1, 2], [4, 2], [4, 6]]}]`, want: "nut{1 2 3 4}; "},
	} {
		dir := files{"a.jpg": photograph(1), "b.jpg": photograph(2)}.write(t, t.TempDir())
		answer := api.Label{Example: "a.jpg", Class: c.class}
		if c.regions != "" {
			answer.Annotation = []byte(c.regions)
		}

		_, err := WriteAnswers(dir, c.format, []api.Label{answer, {Example: "b.jpg", None: true}})

		if got := labelsOf(t, dir, c.format); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.format, got, err, c.want)
		}
	}
}

func TestAFolderGivesAnswers(t *testing.T) {
	const boxes = `[{"class":"nut","box":[1,2,3,4]}]`
	for format, answer := range map[string]api.Label{
		"imagefolder": {Example: "a.jpg", Class: "hex nut"},
		"files":       {Example: "a.jpg", Class: "a line of text"},
		"yolo":        {Example: "a.jpg", Annotation: []byte(boxes)},
	} {
		dir := files{"a.jpg": photograph(1), "b.jpg": photograph(2)}.write(t, t.TempDir())
		want := []api.Label{answer, {Example: "b.jpg", None: true}}
		_, writeErr := WriteAnswers(dir, format, want)
		set, err := Read(dir, realdata.Options{Format: format})
		if err := errors.Join(writeErr, err); err != nil {
			t.Fatal(err)
		}

		got, err := set.Answers()

		for i := range got {
			got[i].Example = filepath.Base(got[i].Example)
		}
		lists.SortBy(got, func(l api.Label) string { return l.Example })
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", format, got, err, want)
		}
	}
}

func TestOnePhotographOfEachKindIsChosen(t *testing.T) {
	pool := files{}
	for n := range uint8(8) {
		pool[fmt.Sprintf("dark/%d.jpg", n)] = photograph(30 + n/4)
		pool[fmt.Sprintf("grey/%d.jpg", n)] = photograph(90 + n)
		pool[fmt.Sprintf("light/%d.jpg", n%2)] = photograph(230 + n)
	}

	chosen, err := Choose(t.Context(), pool.write(t, t.TempDir()), lists.SortedKeys(pool), 3)

	if err != nil || len(lists.Set(lists.Map(chosen, filepath.Dir))) != 3 {
		t.Errorf("got %v, %v", chosen, err)
	}
}

func TestAConvertedPhotographIsUprightAndHasEightBits(t *testing.T) {
	// An EXIF segment with the orientation 6 follows the first marker.
	const exif = "\xff\xe1\x00\x22Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01" +
		"\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	turned := slices.Insert([]byte(photograph(90)), 2, []byte(exif)...)

	converted, err := imageconvert.Convert(loop.Member{Ext: "image.jpg", Bytes: turned}, ".png")
	if err != nil {
		t.Fatal(err)
	}

	config, err := png.DecodeConfig(bytes.NewReader(converted.Bytes))
	if err != nil || config.Width != 20 || config.ColorModel != color.RGBAModel {
		t.Errorf("got %+v, %v", config, err)
	}
}

func TestATableOfNumbersLabelsItsImages(t *testing.T) {
	for _, c := range []struct{ format, table, want string }{
		{"files", "file,yaw,pitch\na.jpg,1,-2.5", `rows.json=[{"yaw":1,"pitch":-2.5}]`},
		{"coco", "file,label,a_x,a_y,b_x,b_y\na.jpg,eye,4,5,6,8", "eye{4 5 2 3}"},
	} {
		dir := files{"a.jpg": photograph(9), "labels.csv": c.table}.write(t, t.TempDir())
		if got := labelsOf(t, dir, c.format); got != c.want {
			t.Errorf("%s: got %s, want %s", c.format, got, c.want)
		}
	}
}

func TestALabelledBMPIsRead(t *testing.T) {
	var file bytes.Buffer
	_ = bmp.Encode(&file, image.NewGray(image.Rect(0, 0, 4, 4)))
	dir := files{"cat/1.bmp": file.String(), "dog/1.jpg": photograph(9)}.write(t, t.TempDir())

	set, err := Read(dir, realdata.Options{Format: "imagefolder"})

	if err != nil || len(set.Examples) != 2 {
		t.Errorf("got %+v, %v", set, err)
	}
}
