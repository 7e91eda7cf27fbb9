package evalfile

import (
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"

	"hone/internal/lists"
)

// inEachImage returns a JSON list that has the elements for each of 12 images, with its number in the place of #.
func inEachImage(elements string) string {
	each := lists.Tabulate(12, func(i int) string { return strings.ReplaceAll(elements, "#", fmt.Sprint(i+1)) })
	return "[" + strings.Join(each, ",") + "]"
}

func TestCOCOResultsGiveTheAPOfEachClass(t *testing.T) {
	// Each image has a bolt and a screw. The model finds the bolt exactly, and the screw with an IoU of 0.72.
	coco := map[string]string{"annotations.json": fmt.Sprintf(
		`{"images": %s, "annotations": %s, "categories": [{"id": 7, "name": "Bolt"}, {"id": 3, "name": "screw"}]}`,
		inEachImage(`{"id": #, "file_name": "#.png"}`),
		inEachImage(`{"image_id": #, "category_id": 7, "bbox": [20, 20, 10, 10]},
			{"image_id": #, "category_id": 3, "bbox": [60, 60, 10, 10]}`))}
	results := func(bolt, screw int) string {
		return inEachImage(fmt.Sprintf(`{"image_id": #, "category_id": %d, "bbox": [20, 20, 10, 10], "score": 0.9},
			{"image_id": #, "category_id": %d, "bbox": [60, 60, 9, 8], "score": 0.8}`, bolt, screw))
	}
	const want = "bolt=1 screw=0.5"

	var blank strings.Builder
	png.Encode(&blank, image.NewGray(image.Rect(0, 0, 100, 100)))
	yolo := map[string]string{"data.yaml": "names: [bolt, hex_nut, screw]"}
	for i := range 12 {
		for _, split := range []string{"train", "val"} {
			yolo[fmt.Sprintf("images/%s/%03d.png", split, i+1)] = blank.String()
			yolo[fmt.Sprintf("labels/%s/%03d.txt", split, i+1)] = "0 0.25 0.25 0.1 0.1\n2 0.65 0.65 0.1 0.1\n"
		}
	}

	onCOCO := func(content, want, says string) trial {
		return trial{file: "p.json", content: content, metric: "map", format: "coco", truth: coco, want: want, says: says}
	}
	// asTable has the same detections.
	asTable := func(headings, bolt, screw, want, says string) trial {
		rows := lists.Tabulate(12, func(i int) string {
			return fmt.Sprintf("/copy/%03[1]d.png,%[2]s,0.9,20,20,30,30\n/copy/%03[1]d.png,%[3]s,0.8,60,60,69,68\n", i+1, bolt, screw)
		})
		content := headings + ",xmin,ymin,xmax,ymax\n" + strings.Join(rows, "") + "001.png,,,,,,\n"
		return trial{file: "p.csv", content: content, metric: "map", format: "yolo", truth: yolo, want: want, says: says}
	}
	withSizes := asTable("file,prediction,confidence", "bolt", "screw", "", "ends before it begins")
	withSizes.content = replaced(withSizes.content, "30,30", "10,10")

	otherCorners := asTable("file,prediction,confidence", "bolt", "screw", want, "")
	otherCorners.content = replaced(otherCorners.content, "xmin,ymin,xmax,ymax", "x1,y1,x2,y2")
	cornersAsSizes := asTable("file,prediction,confidence", "bolt", "screw", "", "right, bottom")
	cornersAsSizes.content = replaced(cornersAsSizes.content, "xmin,ymin,xmax,ymax", "x,y,width,height")

	runTrials(t, map[string]trial{
		"a table as a night reads it": otherCorners,
		"a table of misnamed corners": cornersAsSizes,
		"a table with names":          asTable("file,prediction,confidence", "Bolt", "screw", want, "on the 12 images"),
		"a table with numbers":        asTable("image,class,score", "0", "2", want, "0 is bolt"),
		"a table with sizes":          withSizes,
		"with the IDs of the file":    onCOCO(results(7, 3), want, "on the 12 images"),
		"with positions as IDs":       onCOCO(results(1, 0), want, "0 is screw"),
		"without a detection":         onCOCO("[]", "bolt=0 screw=0", ""),
		"with unknown IDs":            onCOCO(results(7, 9), "", "class numbers"),
		"of other images":             onCOCO(replaced(results(7, 3), ": 12,", ": 13,"), "", "another set"),
		"with corners":                onCOCO(replaced(results(7, 3), "10, 10", "30, 30", "9, 8", "69, 68"), "", "right, bottom"),
		"cut off":                     onCOCO(strings.TrimSuffix(results(7, 3), "]"), "", "cut short"),
		"pushed, for AP50":            {content: results(7, 3), metric: "map50", truth: coco, change: asPush, want: "bolt=1 screw=1"},
		"of Ultralytics":              {content: results(1, 3), metric: "map", format: "yolo", truth: yolo, want: want},
		"of YOLOv5":                   {content: results(0, 2), metric: "map", format: "yolo", truth: yolo, want: want},
		"without ground truth":        {content: results(7, 3), metric: "map", says: "need the true boxes"},
	})
}

func TestTheBoxesDecideBetweenTheIDsAndTheStemsOfCOCOResults(t *testing.T) {
	// The IDs are the stems in reverse order. Each bolt is as far from the left as boxOf says for its stem.
	trialOf := func(nameOf, boxOf func(stem int) int, want, says string) trial {
		var images, objects, results []string
		for stem := range 12 {
			box := fmt.Sprintf(`"category_id": 7, "bbox": [%d, 20, 10, 10]`, 20*boxOf(stem))
			images = append(images, fmt.Sprintf(`{"id": %d, "file_name": "%03d.png"}`, 11-stem, stem))
			objects = append(objects, fmt.Sprintf(`{"image_id": %d, %s}`, 11-stem, box))
			results = append(results, fmt.Sprintf(`{"image_id": %d, %s, "score": 0.9}`, nameOf(stem), box))
		}
		truth := fmt.Sprintf(`{"images": [%s], "annotations": [%s], "categories": [{"id": 7, "name": "bolt"}]}`,
			strings.Join(images, ","), strings.Join(objects, ","))
		return trial{
			file: "1.json", content: "[" + strings.Join(results, ",") + "]", metric: "map", format: "coco",
			truth: map[string]string{"annotations.json": truth}, want: want, says: says,
		}
	}
	stem := func(stem int) int { return stem }
	id := func(stem int) int { return 11 - stem }

	runTrials(t, map[string]trial{
		"IDs":       trialOf(id, stem, "bolt=1", ""),
		"stems":     trialOf(stem, stem, "bolt=1", ""),
		"undecided": trialOf(id, func(int) int { return 1 }, "", "as file_name"),
	})
}
