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
	known, err := e.indexClasses(ctx, false)
	if err != nil {
		return err
	}
	if known.rotated > 0 {
		e.progress.note("%d images have an EXIF orientation, and their labels refer to the upright image: load them with PIL.ImageOps.exif_transpose or cv2.imread.", known.rotated)
	}
	file, err := create(e.target.dir, annotationsFile)
	if err != nil {
		return err
	}
	defer file.discard()
	out := bufio.NewWriter(file)
	info, _ := json.Marshal(map[string]any{"description": e.target.head.Dataset, "version": e.target.head.Manifest.String()})
	fmt.Fprintf(out, `{"info":%s,"licenses":[],"images":[`, info)
	list := func(items func(add func(item any) error) error) error {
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
	each := func(do func(id int64, p *imageRecord) error) error {
		id := int64(0)
		for p, err := range e.target.imageRecords(e.target.shards...) {
			if err != nil {
				return err
			}
			id++
			if err := do(id, &p); err != nil {
				return err
			}
		}
		return nil
	}
	if err := list(func(add func(any) error) error {
		return each(func(id int64, p *imageRecord) error {
			return add(cocoImage{id, p.File, p.Width, p.Height, p.Sample.String(), p.Weight, p.Example, p.MadeBy})
		})
	}); err != nil {
		return err
	}
	fmt.Fprint(out, "\n],\"annotations\":[")
	if err := list(func(add func(any) error) error {
		n := int64(0)
		return each(func(id int64, p *imageRecord) error {
			for i := range p.Objects {
				if !p.Objects[i].Seen() {
					continue
				}
				n++
				if err := add(known.annotated(n, id, p, &p.Objects[i])); err != nil {
					return err
				}
			}
			return nil
		})
	}); err != nil {
		return err
	}
	fmt.Fprint(out, "\n],\"categories\":[")
	if err := list(func(add func(any) error) error {
		for i, class := range known.classes {
			category := cocoCategory{ID: i + 1, Name: class.Name}
			if known.keypoints && len(class.Keypoints) > 0 {
				category.Keypoints, category.Skeleton = class.Keypoints, new(skeleton(&class))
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

func (c *classIndex) annotated(id, image int64, p *imageRecord, o *annotation.Object) cocoAnnotation {
	a := cocoAnnotation{ID: id, Image: image, Category: c.number[o.Class] + 1, Box: o.Box, Area: cmp.Or(o.Area, o.Box.Width*o.Box.Height), Crowd: boolToInt(o.Crowd)}
	if o.Segmentation != nil {
		a.Mask = o.Segmentation
	}
	if o.Runs != nil {
		mask := &cocoMask{Size: [2]int{p.Height, p.Width}}
		at, area := 0, 0
		for _, r := range o.Runs {
			mask.Counts = append(mask.Counts, r.From-at, r.Length)
			at, area = r.From+r.Length, area+r.Length
		}
		if rest := p.Width*p.Height - at; rest > 0 {
			mask.Counts = append(mask.Counts, rest)
		}
		a.Mask, a.Area = mask, float64(area)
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
