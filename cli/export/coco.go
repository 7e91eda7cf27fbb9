package export

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"hone/api"
	"hone/internal/annotation"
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

// finishCOCO writes the annotations of all images as one JSON document. It streams them, because the annotations of a
// million images do not fit in memory.
func finishCOCO(ctx context.Context, e *Export) error {
	index, err := e.indexClasses(ctx, false)
	if err != nil {
		return err
	}

	if index.rotated > 0 {
		e.progress.note(
			"%d images have an EXIF orientation, and their labels refer to the upright image: load them with PIL.ImageOps.exif_transpose or cv2.imread.",
			index.rotated)
	}

	file, err := createPartial(e.target.dir, annotationsFile)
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

	// writeList writes the elements of a JSON array, as items passes them to add. The document has three arrays:
	// images, annotations and categories. The first two each read the shards, and forEachImage gives both the same
	// image IDs.
	writeList := func(items func(add func(item any) error) error) error {
		separator := "\n"
		return items(func(item any) error {
			text, err := json.Marshal(item)
			if err == nil {
				_, err = fmt.Fprintf(out, "%s%s", separator, text)
			}
			separator = ",\n"
			return err
		})
	}

	forEachImage := func(visit func(id int64, record *imageRecord) error) error {
		id := int64(0)
		for record, err := range e.target.imageRecords(e.target.shards...) {
			if err != nil {
				return err
			}
			id++
			if err := visit(id, &record); err != nil {
				return err
			}
		}
		return nil
	}

	if err := writeList(func(add func(any) error) error {
		return forEachImage(func(id int64, record *imageRecord) error {
			return add(cocoImage{
				ID:      id,
				File:    record.File,
				Width:   record.Width,
				Height:  record.Height,
				Sample:  record.Sample.String(),
				Weight:  record.Weight,
				Example: record.Example,
				MadeBy:  record.MadeBy,
			})
		})
	}); err != nil {
		return err
	}

	fmt.Fprint(out, "\n],\"annotations\":[")
	if err := writeList(func(add func(any) error) error {
		n := int64(0)
		return forEachImage(func(id int64, record *imageRecord) error {
			for i := range record.Objects {
				if !record.Objects[i].HasArea() {
					continue
				}
				n++
				if err := add(index.toCOCO(n, id, record, &record.Objects[i])); err != nil {
					return err
				}
			}
			return nil
		})
	}); err != nil {
		return err
	}

	fmt.Fprint(out, "\n],\"categories\":[")
	if err := writeList(func(add func(any) error) error {
		for i, class := range index.classes {
			category := cocoCategory{ID: i + 1, Name: class.Name}
			if index.keypoints && len(class.Keypoints) > 0 {
				category.Keypoints = class.Keypoints
				category.Skeleton = new(skeleton(&class))
			}
			if err := add(category); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return err
	}

	fmt.Fprint(out, "\n]}\n")
	if err := out.Flush(); err != nil {
		return err
	}
	_, err = file.commit()
	return err
}

// toCOCO converts an object of an image to an annotation. COCO numbers categories from 1.
func (c *classIndex) toCOCO(id, image int64, record *imageRecord, o *annotation.Object) cocoAnnotation {
	a := cocoAnnotation{
		ID:       id,
		Image:    image,
		Category: c.number[o.Class] + 1,
		Box:      o.Box,
		Area:     cmp.Or(o.Area, o.Box.Width*o.Box.Height),
		Crowd:    boolToInt(o.Crowd),
	}
	if o.Segmentation != nil {
		a.Mask = o.Segmentation
	}

	if o.Runs != nil {
		mask := &cocoMask{Size: [2]int{record.Height, record.Width}}
		at := 0
		area := 0
		for _, r := range o.Runs {
			mask.Counts = append(mask.Counts, r.From-at, r.Length)
			at = r.From + r.Length
			area = area + r.Length
		}

		if rest := record.Width*record.Height - at; rest > 0 {
			mask.Counts = append(mask.Counts, rest)
		}
		a.Mask = mask
		a.Area = float64(area)
	}

	if names := c.classes[c.number[o.Class]].Keypoints; c.keypoints && names != nil {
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
