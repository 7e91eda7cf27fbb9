package folder

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"
)

func labelMeFile(shapes string) string {
	return `{"version": "5.4.1", "shapes": [` + shapes + `], "imagePath": "..\\images\\0.png", "imageWidth": 10, "imageHeight": 10}`
}

func cvatFile(shapes string) string {
	return `<?xml version="1.0"?><annotations><image name="0.png" width="10" height="10">` + shapes + `</image></annotations>`
}

func metadataLine(objects string) string {
	return `{"file_name": "0.png", "objects": ` + objects + "}\n"
}

const labelMeNut = `{"label": "nut", "shape_type": "rectangle", "points": [[6, 4], [2, 6]]}`

func labelMePoint(label, group string) string {
	return fmt.Sprintf(`{"label": %q, "shape_type": "point", "points": [[3, 5]], "group_id": %s}`, label, group)
}

func TestLabelFilesAreInConflictOnlyIfTheyDiffer(t *testing.T) {
	for left, wantsError := range map[string]bool{"2": false, "2.01": false, "-9": true} {
		_, err := readFolder(t, map[string]string{
			"0.png": "",
			"a.csv": "file,label,xmin,ymin,xmax,ymax\n0.png,nut,2,4,6,6",
			"b.csv": "image;class;left;top;right;bottom\n0.png;nut;" + left + ";4;6;6",
		}, nil)
		if errors.Is(err, ErrConflict) != wantsError {
			t.Errorf("with the left edge at %s: got %v", left, err)
		}
	}
}

func TestShapesAndRowsBecomeObjects(t *testing.T) {
	var mask bytes.Buffer
	png.Encode(&mask, &image.Gray{Pix: []byte{0, 1, 1, 1, 1, 0}, Stride: 2, Rect: image.Rect(0, 0, 2, 3)})
	const maskedNut = `boxes.json=[{"class":"nut","box":[0,1,2,3]}] mask.png=001100000001`

	for name, c := range map[string]struct{ file, content, want string }{
		"LabelMe's rectangle, drawn backwards": {"labels/x.json", labelMeFile(labelMeNut), nutBox},
		"LabelMe without shapes":               {"0.json", labelMeFile(""), "boxes.json=[]"},
		"LabelMe's circle": {
			"0.json", labelMeFile(`{"label": "nut", "shape_type": "circle", "points": [[5, 5], [5, 7]]}`), `"box":[3,3,4,4]`,
		},
		"LabelMe's polygons of one group": {
			"0.json", labelMeFile(`{"label": "nut", "group_id": 0, "points": [[2, 4], [3, 4], [2, 5]]},
				{"label": "nut", "group_id": 0, "points": [[6, 6], [5, 6], [6, 5]]}`),
			`[{"class":"nut","box":[2,4,4,2],"segmentation":[[2,4,3,4,2,5],[6,6,5,6,6,5]]}]`,
		},
		"LabelMe's mask": {
			"0.json", labelMeFile(fmt.Sprintf(`{"label": "nut", "shape_type": "mask", "points": [[0, 1], [1, 3]], "mask": %q}`,
				base64.StdEncoding.EncodeToString(mask.Bytes()))), maskedNut,
		},
		"LabelMe's lone point": {"0.json", labelMeFile(labelMePoint("tip", "null")), `keypoints.json=[{"class":"tip","points":{"tip":[3,5]}}]`},
		"LabelMe's group of points": {
			"0.json", labelMeFile(labelMePoint("a", "1") + "," + labelMePoint("b", "1")),
			`keypoints.json=[{"class":"object","points":{"a":[3,5],"b":[3,5]}}]`,
		},
		"LabelMe's point in the group of a box": {
			"0.json", labelMeFile(labelMePoint("a", "1") + "," + strings.Replace(labelMeNut, "{", `{"group_id": 1, `, 1)),
			nutBox + ` keypoints.json=[{"class":"nut","points":{"a":[3,5]}}]`,
		},
		"CVAT's polygons of one group": {
			"a.xml", cvatFile(`<polygon label="nut" points="2,4;3,4;2,5" group_id="1"/><polygon label="nut" points="6,6;5,6;6,5" group_id="1"/>`),
			`[{"class":"nut","box":[2,4,4,2],`,
		},
		"CVAT's masks of one group": {
			"a.xml", cvatFile(`<mask label="nut" rle="0, 2" left="0" top="2" width="1" height="2" group_id="1"/>
				<mask label="nut" rle="0, 2" left="1" top="1" width="1" height="2" group_id="1"/>`), maskedNut,
		},
		"a box with a point": {"a.csv", "file,xmin,ymin,xmax,ymax,tip_x,tip_y\n0.png,2,4,6,6,3,5", `[{"class":"object","points":{"tip":[3,5]}}]`},
		"CVAT's box":         {"a.xml", cvatFile(`<box label="nut" occluded="0" xtl="2" ytl="4" xbr="6.00" ybr="6"/>`), nutBox},
		"CVAT's rotated box": {"a.xml", cvatFile(`<box label="nut" xtl="3" ytl="3" xbr="5" ybr="7" rotation="90"/>`), "[2,4,4,2]"},
		"CVAT's polygon":     {"a.xml", cvatFile(`<polygon label="nut" points="2,4;6,4;3,6"/>`), "[2,4,4,2]"},
		"CVAT's ellipse":     {"a.xml", cvatFile(`<ellipse label="nut" cx="4" cy="5" rx="2" ry="1"/>`), "[2,4,4,2]"},
		"CVAT's mask":        {"a.xml", cvatFile(`<mask label="nut" rle="1, 4, 1" left="0" top="1" width="2" height="3"/>`), maskedNut},
		"CVAT's skeleton": {
			"a.xml", cvatFile(`<skeleton label="nut"><points label="a" points="2,4"/>
				<points label="b" outside="1" points="9,9"/><points label="c" occluded="1" points="6,6"/></skeleton>`),
			nutBox + ` keypoints.json=[{"class":"nut","points":{"a":[2,4],"b":null,"c":[6,6,1]}}]`,
		},
		"metadata with lists":   {"metadata.jsonl", metadataLine(`{"bbox": [[2, 4, 4, 2]], "categories": [1]}`), nutBox},
		"metadata with objects": {"metadata.jsonl", metadataLine(`[{"bbox": [2, 4, 4, 2], "label": "nut"}]`), nutBox},
		"metadata from pandas":  {"metadata.csv", "file_name,objects\n0.png,\"{'bbox': [[2, 4, 4, 2]], 'category': ['nut']}\"", nutBox},
		"a table for the image": {"labels/0.txt", "label,xmin,ymin,xmax,ymax\n1,2,4,6,6\n", nutBox},
		"a table without rows":  {"labels/0.txt", "label,xmin,ymin,xmax,ymax\n", "boxes.json=[]"},
		"TensorFlow's table":    {"a.csv", "filename,width,height,class,xmin,ymin,xmax,ymax\n\n0.png,10,10,nut,2,4,6,6", nutBox},
		"corners and a size":    {"a.csv", "file,width,height,class,x1,y1,x2,y2\n0.png,4,2,nut,2,4,6,6", nutBox},
		"Open Images' order":    {"a.csv", "ImageID,LabelName,XMin,XMax,YMin,YMax\n0,nut,0.2,0.6,0.4,0.6", nutBox},
		"a spreadsheet":         {"a.csv", "Boxes\r\nImage;Class;X center;Y center;W;H\r\n0.png;nut;4,0;5;4;2\r\n;;;;;", nutBox},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := readFolder(t, map[string]string{"images/0.png": "", "classes.txt": "bolt\nnut", c.file: c.content}, nil)
			if err != nil || !strings.Contains(got, c.want) {
				t.Errorf("got %v\n%s\nwant\n%s", err, got, c.want)
			}
		})
	}
}

func TestShapesAndRowsThatCouldBeMisreadAreRefused(t *testing.T) {
	for want, c := range map[string]struct{ file, content string }{
		"corner of a box, or its centre":     {"0.csv", "label,x,y,w,h\nnut,2,4,4,2"},
		`column "label" or in "class"`:       {"0.csv", "label,class,x1,y1,x2,y2\nnut,a,2,4,6,6"},
		"line 2 has the coordinates":         {"0.csv", "label,x1,y1,x2,y2\nnut,2,NaN,6,6"},
		"line 2 has more columns":            {"0.csv", "label,x1,y1,x2,y2\nnut,2,5,4,6,6"},
		"may be corners or keypoints":        {"0.csv", "x1,y1,x2,y2\n2,4,6,6"},
		"line 2 has an angle":                {"0.csv", "label,cx,cy,w,h,angle\nnut,4,5,4,2,30"},
		"or with its right and bottom edges": {"metadata.jsonl", metadataLine(`{"bbox": [[6, 6, 9, 9]], "category": [0]}`)},
		"are not pairs of numbers":           {"0.json", labelMeFile(`{"label": "a", "points": [[null, 1], [2, 2]]}`)},
		"a category for each":                {"metadata.jsonl", metadataLine(`{"bbox": [[1, 1, 2, 2]], "category": []}`)},
		`as "CVAT for images"`:               {"a.xml", `<annotations><track id="0"/></annotations>`},
		`such as the tag "nut" of 0.png`:     {"a.xml", cvatFile(`<tag label="nut"/>`)},
		"1.png, by its name, or to 0.png":    {"1.json", labelMeFile(labelMeNut)},
	} {
		got, err := readFolder(t, map[string]string{"0.png": "", "1.png": "", c.file: c.content}, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %q and %v, want an error with %q", got, err, want)
		}
	}
}

func TestStrayPointsAndColumnsLeaveBoxesAsTheyAre(t *testing.T) {
	for file, content := range map[string]string{
		"0.json": labelMeFile(labelMePoint("a", "null") + "," + labelMeNut),
		"a.csv":  "file,class,xmin,ymin,xmax,ymax,dpi_x,dpi_y\n0.png,nut,2,4,6,6,9,9",
	} {
		got, err := readFolder(t, map[string]string{"images/0.png": "", file: content}, nil)
		if err != nil || !strings.Contains(got, nutBox) || strings.Contains(got, "keypoints") || strings.Contains(got, RowsMember) {
			t.Errorf("%s: got %v\n%s", file, err, got)
		}
	}
}
