package export

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// annotationsFile is the COCO annotations file.
const annotationsFile = "annotations.json"

type (
	cocoImage struct {
		ID      int64     `json:"id"`
		File    string    `json:"file_name"`
		Width   int       `json:"width"`
		Height  int       `json:"height"`
		Sample  string    `json:"sample"`
		Weight  jsonFloat `json:"importance_weight"`
		Example string    `json:"example,omitempty"`
		api.MadeBy
		api.InBlock
	}

	cocoAnnotation struct {
		ID        int64          `json:"id"`
		Image     int64          `json:"image_id"`
		Category  int            `json:"category_id"`
		Box       annotation.Box `json:"bbox"`
		Area      float64        `json:"area"`
		Crowd     int            `json:"iscrowd"`
		Mask      any            `json:"segmentation,omitempty"`
		Keypoints []float64      `json:"keypoints,omitempty"`
		Visible   *int           `json:"num_keypoints,omitempty"`
	}

	// cocoMask is an uncompressed run-length encoding: alternating counts of background and object pixels, in
	// column-major order.
	cocoMask struct {
		Size   [2]int `json:"size"` // height and width
		Counts []int  `json:"counts"`
	}

	cocoCategory struct {
		ID        int       `json:"id"`
		Name      string    `json:"name"`
		Super     string    `json:"supercategory"`
		Keypoints []string  `json:"keypoints,omitempty"`
		Skeleton  *[][2]int `json:"skeleton,omitempty"`
	}
)

// finishCOCO writes the annotations of all images as one JSON document.
func finishCOCO(ctx context.Context, e *Export) error {
	index, err := e.indexClasses(ctx, 1 /* firstID */, false /* clip */)
	if err != nil {
		return err
	}

	if index.rotated > 0 {
		e.progress.Note(
			"%d images have an EXIF orientation, and their labels refer to the upright image: load them with PIL.ImageOps.exif_transpose or cv2.imread.",
			index.rotated)
	}

	if err := e.writeCOCO(index, e.target.dir, e.target.imageRecords(e.target.shards...)); err != nil {
		return err
	}
	converted, records, err := e.linkConverted(index)
	if converted == "" {
		return err
	}
	return e.writeCOCO(index, converted, records)
}

// writeCOCO writes the annotations of a folder. It reads the records twice, and streams them, because the annotations
// of a million images do not fit in memory.
func (e *Export) writeCOCO(index *classIndex, dir string, records iter.Seq2[imageRecord, error]) error {
	file, err := createPartial(dir, annotationsFile)
	if err != nil {
		return err
	}
	defer file.discard()

	out := bufio.NewWriter(file)
	info, _ := json.Marshal(map[string]any{
		"description": e.target.head.Dataset,
		"version":     e.target.head.Manifest.String(),
	})
	fmt.Fprintf(out, `{"info":%s,"licenses":[],"images":[`, info)

	// The document has three arrays: images, annotations and categories. add appends an element to the open array.
	separator := "\n"
	add := func(element any) error {
		text, err := json.Marshal(element)
		if err == nil {
			_, err = fmt.Fprintf(out, "%s%s", separator, text)
		}
		separator = ",\n"
		return err
	}

	// An image's ID is its position in the shards, from 1.
	var imageID int64
	for record, err := range records {
		if err != nil {
			return err
		}

		imageID++
		image := cocoImage{
			ID:      imageID,
			File:    record.File,
			Width:   record.Width,
			Height:  record.Height,
			Sample:  record.Sample.String(),
			Weight:  record.Weight,
			Example: record.Example,
			MadeBy:  record.MadeBy,
			InBlock: record.InBlock,
		}
		if err := add(image); err != nil {
			return err
		}
	}

	// A second pass over the shards gives the images the same IDs.
	fmt.Fprint(out, "\n],\"annotations\":[")
	separator = "\n"
	imageID = 0
	var annotationID int64
	for record, err := range records {
		if err != nil {
			return err
		}

		imageID++
		for _, object := range record.Objects {
			if !object.HasArea() {
				continue
			}
			annotationID++
			if err := add(index.toCOCO(annotationID, imageID, &record, &object)); err != nil {
				return err
			}
		}
	}

	fmt.Fprint(out, "\n],\"categories\":[")
	separator = "\n"
	for i, class := range index.classes {
		category := cocoCategory{ID: index.ids[i], Name: class.Name}
		if index.anyKeypoints && len(class.Keypoints) > 0 {
			category.Keypoints = class.Keypoints
			category.Skeleton = new(skeleton(&class))
		}
		if err := add(category); err != nil {
			return err
		}
	}

	fmt.Fprint(out, "\n]}\n")
	if err := out.Flush(); err != nil {
		return err
	}
	_, err = file.commit()
	return err
}

// toCOCO converts an object of an image to an annotation.
func (c *classIndex) toCOCO(id, image int64, record *imageRecord, o *annotation.Object) cocoAnnotation {
	a := cocoAnnotation{
		ID:       id,
		Image:    image,
		Category: c.ids[c.number[o.Class]],
		Box:      o.Box,
		Area:     cmp.Or(o.Area, o.Box.Width*o.Box.Height),
		Crowd:    lists.OneIf(o.Crowd),
	}
	if o.Segmentation != nil {
		a.Mask = o.Segmentation // a nil value in the interface would not be omitted from the JSON
	}

	// Runs has only the object's pixels. COCO also counts the background before each run and after the last.
	if o.Runs != nil {
		mask := &cocoMask{Size: [2]int{record.Height, record.Width}}
		end := 0
		area := 0
		for _, run := range o.Runs {
			mask.Counts = append(mask.Counts, run.From-end, run.Length)
			end = run.From + run.Length
			area += run.Length
		}

		if rest := record.Width*record.Height - end; rest > 0 {
			mask.Counts = append(mask.Counts, rest)
		}
		a.Mask = mask
		a.Area = float64(area)
	}

	// Each keypoint of the class is a triple of x, y and visibility, with zeros if the object lacks the keypoint.
	if names := c.classes[c.number[o.Class]].Keypoints; c.anyKeypoints && names != nil {
		visible := 0
		for _, name := range names {
			if point := o.Points[name]; point != nil {
				a.Keypoints = append(a.Keypoints, point.X, point.Y, float64(point.Visibility()))
				visible++
			} else {
				a.Keypoints = append(a.Keypoints, 0, 0, 0)
			}
		}
		a.Visible = &visible
	}
	return a
}
