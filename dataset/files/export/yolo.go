package export

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
)

const (
	labelsDir = "labels"
	dataFile  = "data.yaml"
)

// finishYOLO writes a label file for each image, and data.yaml with the class names. If any object has keypoints, every
// line has the keypoints of all classes.
func finishYOLO(ctx context.Context, e *Export) error {
	index, err := e.indexClasses(ctx, 0 /* firstID */, true /* clip */)
	if err != nil {
		return err
	}

	if v := e.validation; v != nil && v.hasBoxes { // the masks are not wanted
		index.segmented = 0
	} else if v != nil && v.hasPolygons && !index.allPolygons {
		e.warn("The validation labels are polygons, but not all of the samples' objects have a mask. " +
			"Have the generator write mask.png, or add {mask=FILE} to its command.")
	}
	index.warnUnsupportedByYOLO(e.progress)
	e.wrotePolygons = index.allPolygons

	// YOLO has one list of keypoints for all classes, so take their union.
	var points []string
	for _, class := range index.classes {
		for _, name := range class.Keypoints {
			if index.anyKeypoints && !slices.Contains(points, name) {
				points = append(points, name)
			}
		}
	}

	if err := index.writeYOLOLabels(e.target.dir, e.target.imageRecords(e.target.shards...), points); err != nil {
		return err
	}
	converted, records, err := e.linkConverted(index)
	if converted != "" {
		err = index.writeYOLOLabels(converted, records, points)
	}
	if err != nil {
		return err
	}

	validation := imagesDir
	if e.validation != nil {
		validation = e.validation.images
	}
	return writeAtomic(filepath.Join(e.target.dir, dataFile), index.dataYAML(e.target.head.Dataset, validation, points))
}

// writeYOLOLabels writes a label file for each image of a folder.
func (c *classIndex) writeYOLOLabels(dir string, records iter.Seq2[imageRecord, error], points []string) error {
	labels := filepath.Join(dir, labelsDir)
	if err := os.MkdirAll(labels, 0o777); err != nil {
		return err
	}

	for record, err := range records {
		if err != nil {
			return err
		}

		record.clip()
		var lines bytes.Buffer
		for i := range record.Objects {
			object := &record.Objects[i]
			if !object.HasArea() || object.Crowd {
				continue
			}

			// An object that is hidden entirely has no polygon.
			coordinates := c.yoloCoordinates(object, points, float64(record.Width), float64(record.Height))
			if coordinates != "" {
				fmt.Fprintf(&lines, "%d%s\n", c.ids[c.number[object.Class]], coordinates)
			}
		}

		name := strings.TrimSuffix(record.File, filepath.Ext(record.File))
		if err := writeAtomic(filepath.Join(labels, name+".txt"), lines.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// warnUnsupportedByYOLO warns about annotations and images that YOLO does not support.
func (c *classIndex) warnUnsupportedByYOLO(p Progress) {
	if c.segmented > 0 && !c.allPolygons {
		p.Note("The masks of %d objects are written as boxes. The format yolo-seg has polygons, if every object has a mask and no keypoints.",
			c.segmented)
	}
	if c.crowds > 0 {
		p.Note("%d crowd annotations are left out: YOLO has none.", c.crowds)
	}
	if c.gifs > 0 {
		p.Note("%d images are GIFs, which Ultralytics does not load.", c.gifs)
	}
}

// dataYAML returns the content of data.yaml. validation is the folder of validation images, and points the keypoints.
func (c *classIndex) dataYAML(dataset, validation string, points []string) []byte {
	flowYAML := func(value any) []byte {
		text, _ := json.Marshal(value) // strings and integers always marshal, and JSON is valid YAML
		return text
	}
	var data bytes.Buffer
	fmt.Fprintf(&data,
		"# %s\ntrain: %s\nval: %s # name another export of this space here: a class has the same number in all\n",
		dataset, imagesDir, validation)

	// Each keypoint has 3 numbers: x, y and visibility. flip_idx maps each keypoint to its mirror image.
	if len(points) > 0 {
		fmt.Fprintf(&data, "kpt_shape: [%d, 3]\n", len(points))
		if flip := flipIndex(points, c.classes); flip != nil {
			fmt.Fprintf(&data, "flip_idx: %s\n", flowYAML(flip))
		}
		fmt.Fprint(&data, "kpt_names:\n")
		for i := range c.classes {
			fmt.Fprintf(&data, "  %d: %s\n", c.ids[i], flowYAML(points))
		}
	}

	fmt.Fprint(&data, "names:\n")
	for i := range c.classes {
		fmt.Fprintf(&data, "  %d: %s\n", c.ids[i], flowYAML(c.classes[i].Name))
	}
	return data.Bytes()
}

// yoloCoordinates formats an object in normalised coordinates, clipped to the image: either its polygon, or its box's
// centre and size followed by its keypoints.
func (c *classIndex) yoloCoordinates(o *annotation.Object, points []string, width, height float64) string {
	var line strings.Builder
	clip := func(x, size float64) float64 { return min(max(x, 0), size) / size }
	if c.allPolygons {
		for _, p := range o.Outline(int(height)) {
			fmt.Fprintf(&line, " %.6g %.6g", clip(p.X, width), clip(p.Y, height))
		}
		return line.String()
	}

	left := clip(o.Box.X, width)
	right := clip(o.Box.X+o.Box.Width, width)
	top := clip(o.Box.Y, height)
	bottom := clip(o.Box.Y+o.Box.Height, height)
	fmt.Fprintf(&line, " %.6g %.6g %.6g %.6g", (left+right)/2, (top+bottom)/2, right-left, bottom-top)

	for _, name := range points {
		if p := o.Points[name]; p != nil {
			fmt.Fprintf(&line, " %.6g %.6g %d", clip(p.X, width), clip(p.Y, height), p.Visibility())
		} else {
			line.WriteString(" 0 0 0")
		}
	}
	return line.String()
}
