package folder

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"
	"testing/fstest"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// readFolder divides a folder whose images have 10 x 10 pixels, and describes each sample on a line.
func readFolder(t *testing.T, contents map[string]string, texts map[string]string) (string, error) {
	t.Helper()
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 10, 10))); err != nil {
		t.Fatal(err)
	}
	files := fstest.MapFS{}
	for name, content := range contents {
		if Type(name) == "png" {
			content = picture.String()
		}
		files[name] = &fstest.MapFile{Data: []byte(content)}
	}

	search := &Search{Files: files, Paths: lists.SortedKeys(contents)}
	output, err := ReadOutput(search, texts)
	if err != nil {
		return "", err
	}

	var lines []string
	for _, sample := range output.Samples {
		labels, err := sample.Labels(search)
		if err != nil {
			return "", err
		}
		words := append([]string{sample.Main}, sample.Others...)
		for _, name := range lists.SortedKeys(labels) {
			if annotation.KindOf(name) == annotation.Mask {
				labels[name] = []byte(maskColumns(t, labels[name]))
			}
			words = append(words, fmt.Sprintf("%s=%s", name, labels[name]))
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return strings.Join(lines, "\n"), nil
}

// maskColumns returns the first twelve pixels of a mask, column by column.
func maskColumns(t *testing.T, encoded []byte) (digits string) {
	t.Helper()
	mask, err := png.Decode(bytes.NewReader(encoded))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 12 {
		digits += fmt.Sprint(mask.(*image.Gray).GrayAt(i/10, i%10).Y)
	}
	return digits
}

func basicWriterArray(rows ...[5]int32) string {
	header := fmt.Sprintf("{'descr': [('semanticId', '<u4'), ('x_min', '<i4'), ('y_min', '<i4'), ('x_max', '<i4'), "+
		"('y_max', '<i4')], 'fortran_order': False, 'shape': (%d,), }  \n", len(rows))
	content, _ := binary.Append(fmt.Appendf(nil, "\x93NUMPY\x01\x00%s\x00%s", []byte{byte(len(header))}, header), binary.LittleEndian, rows)
	return string(content)
}

const nutBox = `boxes.json=[{"class":"nut","box":[2,4,4,2]}]`

func TestEachFormatGivesTheSameBox(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"YOLO, with an image that has no label file": {
			map[string]string{"images/9.png": "", "images/10.png": "", "labels/9.txt": "1 0.4 .5 4e-1 0.2\r\n", "data.yaml": "names: [a, nut]"},
			"images/9.png " + nutBox + "\nimages/10.png boxes.json=[]",
		},
		"YOLO in two splits with equal names": {
			map[string]string{"images/a/x.png": "", "images/b/x.png": "", "labels/a/x.txt": "", "labels/b/x.txt": "0 0.4 0.5 0.4 0.2", "c.names": "nut"},
			"images/a/x.png boxes.json=[]\nimages/b/x.png " + nutBox,
		},
		"COCO, with a crowd": {
			map[string]string{"a/x.png": "", "a/other.png": "", "a/c.json": `{"images": [{"id": 0, "file_name": "C:\\a\\x.png"}],
				"annotations": [{"image_id": 0, "category_id": 7, "bbox": [2, 4, 4, 2]},
					{"image_id": 0, "category_id": 7, "bbox": [0, 0, 9, 9], "iscrowd": 1}], "categories": [{"id": 7, "name": "nut"}]}`},
			"a/x.png a/other.png " + nutBox,
		},
		"Pascal VOC, which counts from 1 and has parts": {
			map[string]string{"JPEGImages/b_1.png": "", "Annotations/1.xml": `<?xml version="1.0" encoding="ISO-8859-1"?>
				<annotation verified="no"><object><name> nut </name>
				<part><name>hole</name><bndbox><xmin>1</xmin><ymin>1</ymin><xmax>2</xmax><ymax>2</ymax></bndbox></part>
				<bndbox><xmin>3</xmin><ymin>5.0</ymin><xmax>6</xmax><ymax>6</ymax></bndbox></object></annotation>`},
			"JPEGImages/b_1.png " + nutBox,
		},
		"KITTI, with a score and an ignored region": {
			map[string]string{"image_2/000001.png": "", "image_3/000001.png": "",
				"label_2/000001.txt": "nut 0.00 0 -1.5 2 4 6 6 1 1 1 0 0 0 0 0.9\nDontCare -1 -1 -10 0 0 5 5 -1 -1 -1 -1000 -1000 -1000 -10\n"},
			"image_2/000001.png image_3/000001.png " + nutBox,
		},
		"KITTI as Replicator writes it": {
			map[string]string{"Camera/rgb/0.png": "", "Camera/depth/0.png": "", "metadata.txt": "{}",
				"Camera/object_detection/0.txt": `"{'class': 'nut'}" 0.00 0 0.00 2 4 6 6 0.00 0.00 0.00 0.00 0.00 0.00 0.00` + "\r\n"},
			"Camera/rgb/0.png Camera/depth/0.png " + nutBox,
		},
		"BasicWriter, whose maxima are inclusive, with a folder for each annotator": {
			map[string]string{"cam/rgb/rgb_0000.png": "",
				"cam/bounding_box_2d_tight/bounding_box_2d_tight_0000.npy":         basicWriterArray([5]int32{3, 2, 4, 5, 5}),
				"cam/bounding_box_2d_tight/bounding_box_2d_tight_labels_0000.json": `{"3": {"class": "nut"}}`},
			"cam/rgb/rgb_0000.png " + nutBox,
		},
		"SOLO, with other annotations and an empty frame": {
			map[string]string{"sequence.0/step0.camera.png": "", "sequence.1/step0.camera.png": "",
				"sequence.0/step0.frame_data.json": `{"captures": [{"filename": "step0.camera.png", "dimension": [10.0, 10.0], "annotations": [
					{"@type": "x.BoundingBox3DAnnotation", "values": [{"labelName": "nut", "size": [1, 2, 3]}]},
					{"@type": "x.BoundingBox2DAnnotation", "values": [{"labelName": "nut", "origin": [2, 4], "dimension": [4, 2]}]}]}]}`,
				"sequence.1/step0.frame_data.json": `{"captures": [{"filename": "step0.camera.png"}]}`},
			"sequence.0/step0.camera.png " + nutBox + "\nsequence.1/step0.camera.png boxes.json=[]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := readFolder(t, c.files, nil); err != nil || got != c.want {
				t.Errorf("got %v\n%s\nwant\n%s", err, got, c.want)
			}
		})
	}
}

func TestCOCOKeepsMasksAndTheOrderOfKeypoints(t *testing.T) {
	const want = `0.png boxes.json=[{"class":"5","box":[0,0,2,10]}] ` +
		`keypoints.json=[{"class":"5","points":{"z":[1,2],"a":null}}] mask.png=001110000001`

	// pycocotools compresses the list to that string.
	for _, counts := range []string{`[2, 3, 6, 1, 88]`, `"236Nb2"`} {
		got, err := readFolder(t, map[string]string{"0.png": "", "c.json": `{"images": [{"id": 0, "file_name": "0.png"}],
			"categories": [{"id": 5, "name": 5, "keypoints": ["z", "a"]}],
			"annotations": [{"image_id": 0, "category_id": 5, "bbox": [0, 0, 2, 10], "keypoints": [1, 2, 2, 0, 0, 0],
				"segmentation": {"size": [10, 10], "counts": ` + counts + `}}]}`}, nil)

		if err != nil || got != want {
			t.Errorf("%s: got %v\n%s\nwant\n%s", counts, err, got, want)
		}
	}
}

func TestFilesAreGroupedIntoSamples(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"by their numbers, in numeric order": {
			[]string{"rgb_10.png", "rgb_9.png", "depth_0009.png", "normal_10.png", "preview.png"},
			"rgb_9.png depth_0009.png\nrgb_10.png normal_10.png",
		},
		"by folders":         {[]string{"0/image.png", "0/notes.txt", "1/image.png"}, "0/image.png 0/notes.txt\n1/image.png"},
		"by stems":           {[]string{"pear.png", "pear_mask.png", "plum.png", "plum.json"}, "pear.png pear_mask.png\nplum.png plum.json"},
		"sounds, with texts": {[]string{"0.wav", "0.txt", "1.wav", "log.txt"}, "0.wav 0.txt\n1.wav"},
	} {
		files := map[string]string{}
		for _, file := range c.files {
			files[file] = "x"
		}
		if got, err := readFolder(t, files, nil); err != nil || got != c.want {
			t.Errorf("%s: got %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestTextsComeFromNamesAndLists(t *testing.T) {
	for name, c := range map[string]struct {
		files         map[string]string
		kind, pattern string
		want          string
	}{
		"a name, beside its mask": {
			map[string]string{"a_b No. 1_0.png": "", "a_b No. 1_0_mask.png": ""}, "text", "(*)_*.png",
			"a_b No. 1_0.png a_b No. 1_0_mask.png text.txt=a_b No. 1",
		},
		"class folders": {
			map[string]string{"out/nut/0.png": "", "out/bolt/0.png": ""}, "class", "(*)/*.png",
			"out/bolt/0.png class.txt=bolt\nout/nut/0.png class.txt=nut",
		},
		"a list of names with spaces": {
			map[string]string{"a 0.png": "", "l.txt": "\uFEFFa 0.png  two words\r\n"}, "text", "l.txt",
			"a 0.png text.txt=two words",
		},
		"a table of stems, with a header and quotes": {
			map[string]string{"images/0.png": "", "masks/0.png": "", "l.csv": "id,text\n0,\"a, \"\"b\"\"\"\n"}, "text", "l.csv",
			`images/0.png masks/0.png text.txt=a, "b"`,
		},
	} {
		if got, err := readFolder(t, c.files, map[string]string{c.kind: c.pattern}); err != nil || got != c.want {
			t.Errorf("%s: got %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestAListWithFurtherColumnsIsRefused(t *testing.T) {
	for _, line := range []string{"0.png,cat,0.6", "0.png\tcat\tArial", "0|cat|a cat"} {
		got, err := readFolder(t, map[string]string{"0.png": "", "l.csv": line}, map[string]string{"class": "l.csv"})
		if err == nil || !strings.Contains(err.Error(), "has 3 columns") {
			t.Errorf("%q gives %q and %v", line, got, err)
		}
	}
}

func TestLabelsThatCouldBeMisreadAreRefused(t *testing.T) {
	const line = "0 0.5 0.5 0.1 0.1"
	for want, files := range map[string]map[string]string{
		"labels/1.txt: line 1 is not":      {"0.png": "", "1.png": "", "labels/0.txt": "", "labels/1.txt": "nut 1 2 3 4"},
		"in fractions of the image":        {"0.png": "", "labels/0.txt": "0 5 5 2 2", "classes.txt": "a"},
		"add {names=FILE}":                 {"0.png": "", "0.txt": line},
		"which the list of classes lacks":  {"0.png": "", "0.txt": "3" + line[1:], "classes.txt": "a"},
		"no image has the name or the num": {"0.png": "", "1.png": "", "labels/x.txt": line, "classes.txt": "a"},
		"add {image=*_box.png}":            {"1_box.png": "", "1_none.png": ""},
		"may belong to":                    {"cam1_7.png": "", "cam2_7.png": "", "pose_7.json": "{}"},
		"for an image of 20 x 10":          {"0.png": "", "0.xml": "<annotation><size><width>20</width><height>10</height></size></annotation>"},
		"the folder does not have":         {"0.png": "", "c.json": `{"images": [{"id": 1, "file_name": "1.png"}], "annotations": []}`},
		"does not agree with its header": {"rgb_0.png": "", "bounding_box_2d_tight_labels_0.json": "{}",
			"bounding_box_2d_tight_0.npy": basicWriterArray([5]int32{}) + "x"},
	} {
		if got, err := readFolder(t, files, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %q and %v, want an error with %q", got, err, want)
		}
	}
}

func TestWhatNoSampleGetsIsReported(t *testing.T) {
	const point = `{"label": "tip", "shape_type": "point", "points": [[1, 1]]}`
	for name, c := range map[string]struct {
		files, pattern, want string
		labels               map[string]string
	}{
		"a name with two readings":   {files: "A_green_car_0.png", pattern: "(*)_*_*.png", want: `as "A_green", and not as "A"`},
		"a name with one":            {files: "a_0.png a_0_mask.png", pattern: "(*)_*.png", want: "[] [] []  map[]"},
		"an image that is missed":    {files: "a_0.png -_1.png", pattern: "([!-_]*)_*.png", want: "[-_1.png] [] []"},
		"one with another's number":  {files: "A_0.png b_0.png", pattern: "([A-Z])_*.png", want: `"b_0.png" is kept as a further`},
		"one with another's stem":    {files: "ice.png ice_cream.png", pattern: "(*).png", want: `"ice_cream.png" is kept`},
		"a file beside labels":       {files: "a_0.png boxes.pkl", pattern: "(*)_*.png", want: "[] [] [boxes.pkl]"},
		"an image that a list lacks": {"0.png 1.png", "l.txt", "[1.png] [] []", map[string]string{"l.txt": "0.png a"}},
		"a list that is not named":   {"0.png", "", "[] [l.jsonl] []", map[string]string{"l.jsonl": `{"file": "0.png", "a": 1}`}},
		"a point":                    {"0.png", "", `(1), such as the point "tip"`, map[string]string{"0.json": labelMeFile(labelMeNut + "," + point)}},
		"an image without a row":     {"0.png", "", "to have no objects", map[string]string{"a.csv": "file,label,x1,y1,x2,y2"}},
	} {
		t.Run(name, func(t *testing.T) {
			patterns := map[string]string{}
			if c.pattern != "" {
				patterns["text"] = c.pattern
			}

			out, err := ReadOutput(searchOf(c.labels, strings.Fields(c.files)...), patterns)
			if err != nil {
				t.Fatal(err)
			}

			if got := fmt.Sprint(out.Unlabelled, out.Lists, out.Unused, out.LeftOut, out.Warnings); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestATextThatBeginsWithAStemIsNoList(t *testing.T) {
	files := map[string]string{"1.png": "", "2.png": "", "1.gt.txt": "2 days", "2.gt.txt": "1 week"}

	got, err := readFolder(t, files, map[string]string{"text": "*.gt.txt"})

	if err != nil || got != "1.png 1.gt.txt\n2.png 2.gt.txt" {
		t.Errorf("got %q, %v", got, err)
	}
}
