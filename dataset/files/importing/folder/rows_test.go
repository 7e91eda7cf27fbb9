package folder

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEachSampleKeepsItsRowsOfNumbers(t *testing.T) {
	const rows = `0.png rows.json=[{"y":1.5,"x":-2}]` + "\n" + `1.png rows.json=[{"y":3,"x":null}]`
	for name, c := range map[string]struct{ file, content, want string }{
		"CSV":                       {"a.csv", "filename,y,x\n0.png,1.5,-2\n1.png,3,", rows},
		"pandas' index":             {"a.csv", ",filename,y,x\n0,0.png,1.5,-2\n1,1.png,3,NaN", rows},
		"a spreadsheet":             {"a.csv", "Points\r\nimage;y;x\r\n0;1,5;-2\r\n1;3;\r\n", rows},
		"JSON by columns":           {"a.json", `{"file": ["0.png", "1.png"], "y": [1.5, 3], "x": [-2, null]}`, rows},
		"JSON by files":             {"a.json", `{"0.png": {"y": 1.5, "x": -2}, "1.png": {"y": 3, "x": null}}`, rows},
		"no header":                 {"a.txt", "0.png 1 2\n1.png 3 4", `0.png rows.json=[{"column 2":1,"column 3":2}]`},
		"several rows, and none":    {"a.csv", "file,x\n0.png,1\n0.png,2", `[{"x":1},{"x":2}]` + "\n1.png rows.json=[]"},
		"numbers that name no file": {"a.csv", "x,y\n1,5\n0,7", "0.png\n1.png"},
	} {
		got, err := readFolder(t, map[string]string{"0.png": "", "1.png": "", c.file: c.content}, nil)
		if err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestTheHeaderSaysWhichNumbersArePoints(t *testing.T) {
	for rows, want := range map[string]string{
		`[{"x": 3, "y": 4, "label": "eye"}]`:                             `[3,4,2],"keypoint_names":["eye"]`,
		`[{"x0": 3, "y0": 4, "x1": 5, "y1": 6, "x2": null, "y2": null}]`: `[3,4,2,5,6,2,0,0,0],"keypoint_names":["0","1","2"]`,
		`[{"tipX": 3, "tipY": 4, "gaze_x": 0.1, "gaze_y": -0.2}]`:        `[3,4,2],"keypoint_names":["tip"]`,
		`[{"turn_x": 30, "turn_y": 40, "turn_z": 50}]`:                   "name no box or point",
		`[{"x": 3, "y": 4, "w": 5, "h": 6}]`:                             "or its centre",
	} {
		shapes, err := shapesOfRows([]byte(rows))
		got, _ := json.Marshal(shapes)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, want %s", rows, got, want)
		}
	}
}
