package predictions

import (
	"fmt"
	"image"
	"path/filepath"
	"strings"
	"testing"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// readBoxes reads the output about a.png and b.png, which have 200 x 100 pixels. One table is read by its path, as a night does.
func readBoxes(t testing.TB, d Detector, files map[string]string) (*Boxes, error) {
	d.Images = NewImages([]string{"a.png", "b.png"})
	d.SizeOf = func(string) (image.Point, error) { return image.Pt(200, 100), nil }
	if d.Trained == nil {
		d.Trained = map[int]string{0: "big dog", 1: "cat", 2: "fox"}
	}
	path := write(t, files)
	if names := lists.SortedKeys(files); len(names) == 1 && !strings.Contains(names[0], "/") {
		path = filepath.Join(path, names[0])
	}
	return d.Read(t.Context(), path)
}

func describeBoxes(boxes *Boxes, err error) string {
	if err != nil {
		return "refused: " + err.Error()
	}
	var parts []string
	for _, name := range lists.SortedKeys(boxes.ByImage) {
		for _, d := range boxes.ByImage[name] {
			parts = append(parts, fmt.Sprintf("%s=%s/%.2g%.4g", name[:1], d.Class, d.Score, d.Box))
		}
	}
	return strings.Join(parts, " ")
}

func TestEveryLayoutOfTheSameBoxesGivesTheSameDetections(t *testing.T) {
	const (
		cat = `"name": "cat", "class": 1, "confidence": 0.9, "box": {"x1": 20, "y1": 10, "x2": 60, "y2": 40}`
		dog = `"name": "Big_Dog", "class": 0, "confidence": 0.4, "box": {"x1": 0, "y1": 0, "x2": 10, "y2": 10}`
	)
	for name, files := range map[string]map[string]string{
		"yolo predict": {"predict/labels/a.txt": "1 0.2 0.25 0.2 0.3 0.9\r\n0 0.025 0.05 0.05 0.1 0.4\n\n", "predict/b.jpg": "", "predict/log.txt": "done"},
		"COCO's results": {"x.json": `[{"image_id": "a", "category_id": 1, "bbox": [20, 10, 40, 30], "score": 0.9},
			{"image_id": "a", "category_id": 0, "bbox": [0, 0, 10, 10], "score": 0.4}]`},
		"YOLOv5's pandas": {"x.csv": ",xmin,ymin,xmax,ymax,confidence,class,name,file\n" +
			"0,20,10,60,40,0.9,1,cat,images/a.png\n1,0,0,10,10,0.4,0,big dog,images/a.png\n2,,,,,,,,images/b.png\n"},
		"a German spreadsheet": {"x.csv": "\ufeffImage;Label;Score;Left;Top;Width;Height\n" +
			"a.png;cat;0,9;20;10;40;30\na.png;big dog;0,4;0;0;10;10\n"},
		"fractions":       {"x.csv": "file,class,conf,x_center,y_center,width,height\na,1,.9,.2,.25,.2,.3\na,0,.4,.025,.05,.05,.1\n"},
		"Results.to_json": {"out/a.json": "[{" + cat + "}, {" + dog + "}]", "out/b.json": "[]"},
		"Results.to_csv": {"out/a.csv": "name,class,confidence,box\ncat,1,0.9,\"{'x1': 20, 'y1': 10, 'x2': 60, 'y2': 40}\"\n" +
			"big dog,0,0.4,\"{'x1': 0, 'y1': 0, 'x2': 10, 'y2': 10}\"\n"},
		"a pipeline by file": {"x.json": `{"b.png": [], "a.png": [
			{"score": 0.9, "label": "cat", "box": {"xmin": 20, "ymin": 10, "xmax": 60, "ymax": 40}},
			{"score": 0.4, "label": "big dog", "box": {"xmin": 0, "ymin": 0, "xmax": 10, "ymax": 10}}]}`},
		"a line for each image": {"x.jsonl": `{"file": "b.png", "objects": []}` + "\n" +
			`{"file": "a.png", "objects": [{` + cat + "}, {" + dog + "}]}"},
		"torchvision": {"x.jsonl": `{"file": "a.png", "boxes": [[20, 10, 60, 40], [0, 0, 10, 10]], "labels": [1, 0], "scores": [0.9, 0.4]}` +
			"\n" + `{"file": "b.png", "boxes": [], "labels": [], "scores": []}`},
	} {
		if got := describeBoxes(readBoxes(t, Detector{}, files)); got != "a=cat/0.9{20 10 40 30} a=big dog/0.4{0 0 10 10}" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAnOutputWithoutBoxesHasNoDetections(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"yolo predict":   {"predict/labels/.keep": "", "predict/a.jpg": ""},
		"empty files":    {"out/a.txt": "", "out/b.txt": ""},
		"COCO's results": {"x.json": "[]"},
		"a header":       {"x.csv": "file,class,score,xmin,ymin,xmax,ymax\n"},
	} {
		if got := describeBoxes(readBoxes(t, Detector{}, files)); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}

	if got := describeBoxes(readBoxes(t, Detector{Known: Findings{HasClasses: true}}, nil)); got != "" {
		t.Errorf("no file, from a command that has written boxes before: %s", got)
	}
}

func TestAnUnusableOutputIsRefusedWithItsRemedy(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"add project={results} save_txt":     {"predict/a.jpg": ""},
		"add save_conf":                      {"predict/labels/a.txt": "1 0.2 0.25 0.2 0.3\n"},
		"masks, keypoints or rotated":        {"predict/labels/a.txt": "1 0.1 0.1 0.2 0.1 0.2 0.2 0.9\n"},
		"scores only upright boxes":          {"x.json": `[{"image_id": "a", "category_id": 1, "keypoints": [1, 2, 2], "score": 0.9}]`},
		"add the columns xmin":               {"x.csv": "file,prediction,confidence\na.png,cat,0.9\n"},
		"add the column confidence":          {"x.csv": "file,class,x1,y1,x2,y2\na.png,cat,2,2,5,5\n"},
		"add the column class":               {"x.csv": "file,score,x1,y1,x2,y2\na.png,0.9,2,2,5,5\n"},
		"ends before it begins":              {"x.csv": "file,class,score,x1,y1,x2,y2\na.png,cat,0.9,20,20,5,5\n"},
		"is not four numbers":                {"x.csv": "file,class,score,x1,y1,x2,y2\na.png,cat,0.9,2,nan,5,5\n"},
		`"7" is none of the images`:          {"x.json": `[{"image_id": 7, "category_id": 1, "bbox": [2, 2, 5, 5], "score": 0.9}]`},
		"a box names no image":               {"x.csv": "class,score,x1,y1,x2,y2\ncat,0.9,2,2,5,5\n"},
		`"c.png" is none of the images`:      {"x.csv": "file,class,score,x1,y1,x2,y2\nc.png,cat,0.9,2,2,5,5\na.png,cat,0.9,2,2,5,5\n"},
		"b-2.txt is named after none":        {"labels/a.txt": "1 0.2 0.25 0.2 0.3 0.9\n", "labels/b-2.txt": "1 0.2 0.25 0.2 0.3 0.9\n"},
		"are not those of the training data": {"x.csv": "file,class,score,x1,y1,x2,y2\na.png,person,0.9,2,2,5,5\n"},
	} {
		if got := describeBoxes(readBoxes(t, Detector{}, files)); !strings.HasPrefix(got, "refused") || !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

// catsInARow returns twelve cats in a.png, and COCO's results for them under a category, with each bbox as write gives it.
func catsInARow(category int, write func(annotation.Box) string) (Detector, map[string]string) {
	var objects []annotation.Object
	var results []string
	for i := range 12 {
		box := annotation.Box{X: 20 + 15*float64(i), Y: 40, Width: 10, Height: 10}
		objects = append(objects, annotation.Object{Class: "cat", Box: box})
		results = append(results, fmt.Sprintf(`{"image_id": "a", "category_id": %d, "bbox": [%s], "score": 0.9}`, category, write(box)))
	}
	files := map[string]string{"x.json": "[" + strings.Join(results, ",") + "]"}
	return Detector{Objects: map[string][]annotation.Object{"a.png": objects}}, files
}

func asCOCO(b annotation.Box) string {
	return fmt.Sprintf("%v, %v, %v, %v", b.X, b.Y, b.Width, b.Height)
}

func TestTheLabelsChooseTheNumberingOnceForAllLaterModels(t *testing.T) {
	first, files := catsInARow(2, asCOCO)
	boxes, err := readBoxes(t, first, files)
	if got := describeBoxes(boxes, err); !strings.HasPrefix(got, "a=cat/") || !strings.Contains(boxes.Note, "plus 1") {
		t.Fatal(got)
	}

	// By the numbering that the first table has refuted, this model would be perfect.
	later, files := catsInARow(1, asCOCO)
	later.Known = boxes.Findings
	if got := describeBoxes(readBoxes(t, later, files)); !strings.HasPrefix(got, "a=big dog/") {
		t.Error(got)
	}
}

func TestAClassThatIsANumberIsToldFromAClassNumber(t *testing.T) {
	d := Detector{Trained: map[int]string{0: "1", 1: "10", 2: "2"}}
	for heading, want := range map[string]string{"name": "a=1/", "label": "a=1/", "class_id": "a=10/", "category_id": "a=10/"} {
		table := "file," + heading + ",score,x1,y1,x2,y2\na.png,1,0.9,2,2,5,5\n"
		if got := describeBoxes(readBoxes(t, d, map[string]string{"x.csv": table})); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", heading, got)
		}
	}
}

func FuzzAnyBoxesAreReadOrRefused(f *testing.F) {
	f.Add("1 0.2 0.25 0.2 0.3 0.9\n")
	f.Add("file,class,score,x1,y1,x2,y2\na.png,cat,0.9,2,2,5,5\n")
	f.Add(`{"file": "a.png", "boxes": [[20, 10, 60, 40]], "labels": [1], "scores": [0.9]}`)
	f.Add(`{"a.png": [{"score": 0.9, "label": "cat", "box": {"xmin": 20, "ymin": 10, "xmax": 60, "ymax": 40}}]}`)
	f.Fuzz(func(t *testing.T, content string) {
		for _, name := range []string{"x.csv", "x.json", "a.json", "a.txt"} {
			got := describeBoxes(readBoxes(t, Detector{}, map[string]string{name: content}))
			if !strings.HasPrefix(got, "refused") && strings.Contains(got, "/NaN{") {
				t.Error(got)
			}
		}
	})
}
