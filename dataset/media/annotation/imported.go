package annotation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// This file reads the labels of imported samples, which keep the format of their source. COCO annotations are JSON
// objects in label.json, in pixels. YOLO labels are lines of numbers in a text file, in fractions of the image. Both
// become [Object] values. A member is one file of a sample, and its Ext is the file's name, such as image.png or txt.

// YOLOLabel is the metadata needed to interpret a YOLO label file. An import stores it with each sample, in the field
// yolo of label.json.
type YOLOLabel struct {
	// Names maps class numbers to names. It covers at least the classes that the sample uses.
	Names map[string]string `json:"names"`
	// Shape is kpt_shape: the keypoints per line, and the values per keypoint (2 or 3).
	Shape [2]int `json:"kpt_shape,omitzero"`
	// Keypoints maps class numbers to keypoint names. Unnamed keypoints are numbered from 0.
	Keypoints map[string][]string `json:"kpt_names,omitempty"`
	// Flip is flip_idx: for each keypoint, the keypoint that it becomes when the image is mirrored.
	Flip []int `json:"flip_idx,omitempty"`
}

// Class returns the class with the given number.
func (y *YOLOLabel) Class(number string) loop.ObjectClass {
	c := loop.ObjectClass{Name: cmp.Or(y.Names[number], number), Keypoints: y.Keypoints[number]}
	if len(c.Keypoints) != y.Shape[0] {
		c.Keypoints = numberedNames(y.Shape[0])
	}

	// Flip lists each mirrored pair from both ends, so take it once, from the lower.
	for i, j := range y.Flip {
		if i < j && j < len(c.Keypoints) {
			c.Mirror = append(c.Mirror, [2]string{c.Keypoints[i], c.Keypoints[j]})
		}
	}
	return c
}

// numberedNames returns "0", "1" and so on, for n keypoints without names.
func numberedNames(n int) (names []string) {
	for i := range min(n, loop.MaxKeypoints) {
		names = append(names, strconv.Itoa(i))
	}
	return names
}

// importedLabel is the label.json of an image that was imported from COCO or YOLO. Width and Height are raw because
// they may be numbers or strings. Annotations is nil without COCO labels, and empty for an image without objects.
type importedLabel struct {
	Width, Height json.RawMessage
	Annotations   *[]cocoObject
	YOLO          *YOLOLabel
}

// cocoObject is one COCO annotation. The raw fields are those that may have several JSON types.
type cocoObject struct {
	Category     string          `json:"category"`
	CategoryID   json.RawMessage `json:"category_id"`
	Box          []json.Number   `json:"bbox"`
	Area         json.Number     `json:"area"`
	Crowd        json.RawMessage `json:"iscrowd"`
	Segmentation json.RawMessage `json:"segmentation"`
	Keypoints    []float64       `json:"keypoints"`
	Names        []string        `json:"keypoint_names"`
	Attributes   any             `json:"attributes"`
}

// ReadImported is [Read] for imported samples. The image member may be named just png or jpg. The labels may be COCO
// annotations in label.json or YOLO lines in the member txt; Kinds then includes Boxes. Boxes that extend beyond the
// image are kept, since real datasets have them. It returns nil, nil if the sample has no image.
func ReadImported(members []loop.Member) (*Picture, error) {
	return MaskMeaning{}.ReadImported(members)
}

// ReadImported is the function [ReadImported] for masks with this meaning.
func (m MaskMeaning) ReadImported(members []loop.Member) (*Picture, error) {
	indexOf := func(name string) int {
		return slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == name })
	}

	// Find the image. A name that Read knows takes precedence over a bare extension.
	imageIndex := slices.IndexFunc(members, func(m loop.Member) bool { return KindOf(m.Ext) == Image })
	if imageIndex < 0 {
		imageIndex = slices.IndexFunc(members, func(m loop.Member) bool {
			return m.Ext == "bmp" || m.Ext == "image.bmp" || KindOf("image."+m.Ext) == Image
		})
	}
	if imageIndex < 0 {
		return nil, nil
	}

	// Give the image a name that Read recognises.
	members = slices.Clone(members)
	ext := strings.TrimPrefix(members[imageIndex].Ext, "image.")
	members[imageIndex].Ext = "image." + ext

	// KindOf does not know BMP, which only imports have. Images are decoded by their content, so any known name serves.
	if ext == "bmp" {
		members[imageIndex].Ext = "image.png"
	}

	p, err := m.Read(members)
	if err != nil {
		return nil, err
	}

	// Annotations in Hone's own files take precedence. Without them, look for COCO labels, and then for YOLO labels.
	p.Name = "image." + ext
	if slices.ContainsFunc(p.Kinds, Kind.Locates) {
		return p, nil
	}

	var label importedLabel
	if i := indexOf("label.json"); i >= 0 {
		// label.json may have any format, so a failure matters only if the file seems to be COCO.
		err := json.Unmarshal(members[i].Bytes, &label)
		if err != nil && bytes.Contains(members[i].Bytes, []byte(`"annotations"`)) {
			return nil, fileError("label.json", "its annotations are not in COCO format: "+err.Error(), "")
		}
	}

	labelsIndex := max(indexOf("txt"), indexOf("labels.txt")) // -1 if neither exists
	switch {
	case label.Annotations != nil:
		err = p.addCOCO(&label)
	case labelsIndex >= 0:
		err = p.addYOLO(members[labelsIndex], cmp.Or(label.YOLO, &YOLOLabel{}))
	case label.YOLO != nil: // in a YOLO dataset, an image without a label file has no objects
	default: // the image is unlabelled
		return p, nil
	}

	p.Kinds = append(p.Kinds, Boxes)
	return p, err
}

// Locates reports whether files of this kind locate objects within the image.
func (k Kind) Locates() bool { return k == Boxes || k == Keypoints || k == Mask }

// addCOCO adds an object for each COCO annotation. It fails if the annotations are for an image of another size.
func (p *Picture) addCOCO(label *importedLabel) error {
	number := func(raw json.RawMessage) int {
		x, _ := strconv.ParseFloat(strings.Trim(string(raw), `"`), 64) // 0 if missing
		return int(x)
	}

	width := number(label.Width)
	height := number(label.Height)
	switch {
	case width == 0, height == 0: // the size is not given
	case width == p.Width && height == p.Height:
	case p.Orientation >= 5 && width == p.Height && height == p.Width:
		// The EXIF orientations 5 to 8 swap the axes, and the labelling tool ignored that. So loaders must too.
		p.Content = imagefile.WithoutOrientation(p.Content)
		p.Width = width
		p.Height = height
		p.Orientation = 1
	default:
		return fileError("label.json",
			fmt.Sprintf("its annotations are for an image of %d x %d pixels, and the image has %d x %d",
				width, height, p.Width, p.Height), "import the images that were annotated")
	}

	for _, annotation := range *label.Annotations {
		crowd := string(annotation.Crowd)
		o := Object{
			Class: cmp.Or(annotation.Category, strings.Trim(string(annotation.CategoryID), `"`), "object"),
			Crowd: crowd == "1" || crowd == "true",
		}
		o.Area, _ = annotation.Area.Float64() // 0 if missing
		if segmentation := string(annotation.Segmentation); segmentation != "null" && segmentation != "[]" {
			o.Segmentation = annotation.Segmentation
		}

		if len(annotation.Box) >= 4 {
			for i, field := range []*float64{&o.Box.X, &o.Box.Y, &o.Box.Width, &o.Box.Height} {
				*field, _ = annotation.Box[i].Float64() // already validated by the decoder
			}

			// CVAT, a labelling tool, writes the box before its rotation, unless the shape has a segmentation.
			attributes, _ := annotation.Attributes.(map[string]any)
			degrees, _ := strconv.ParseFloat(fmt.Sprint(attributes["rotation"]), 64) // 0 if missing
			if math.Abs(degrees) > 0 && math.Abs(degrees) <= 360 && o.Segmentation == nil {
				o.Box = o.Box.rotated(degrees)
			}
		} else {
			o.Box = boundingBox(slices.Concat(o.Polygons()...))
		}

		if n := len(annotation.Keypoints) / 3; n > 0 { // each keypoint is x, y and visibility
			if len(annotation.Names) != n {
				annotation.Names = numberedNames(n)
			}
			o.setPoints(annotation.Names, annotation.Keypoints, 3)
		}
		o.deriveBox(p.Height)
		p.Objects = append(p.Objects, o)
	}

	return nil
}

// setPoints sets the keypoints from a flat list of x, y and, if stride is 3, visibility: 0 for unlabelled, 1 for
// occluded and 2 for visible.
func (o *Object) setPoints(names []string, values []float64, stride int) {
	o.Order = names
	o.Points = make(map[string]*Point, len(names))
	for i, name := range names {
		v := values[i*stride:]

		// A point stays nil (unlabelled) if its visibility is 0 or, in a list without visibility, if it is at (0, 0).
		o.Points[name] = nil
		labelled := v[0] != 0 || v[1] != 0
		if stride == 3 {
			labelled = v[2] > 0
		}
		if labelled {
			o.Points[name] = &Point{X: v[0], Y: v[1], Occluded: stride == 3 && v[2] == 1}
		}
	}
	o.dropPlaceholders()
}

// Polygons returns an imported object's polygons, each as x, y, x, y, ..., or nil if it has none.
func (o *Object) Polygons() (polygons [][]float64) {
	if json.Unmarshal(o.Segmentation, &polygons) != nil {
		return nil
	}
	return polygons
}

// boundingBox returns the smallest box around a flat list of points.
func boundingBox(xy []float64) Box {
	if len(xy) < 2 {
		return Box{}
	}

	left := xy[0]
	top := xy[1]
	right := xy[0]
	bottom := xy[1]
	for i := 2; i+1 < len(xy); i += 2 {
		left = min(left, xy[i])
		top = min(top, xy[i+1])
		right = max(right, xy[i])
		bottom = max(bottom, xy[i+1])
	}
	return Box{left, top, rounded(right - left), rounded(bottom - top)}
}

// rounded removes the floating-point noise of converting normalised coordinates to pixels.
func rounded(pixels float64) float64 { return math.Round(pixels*1e4) / 1e4 }

// isAngle reports whether the value after a YOLO box is neither a confidence, from 0 to 1, nor the ID of a track, a
// whole number.
func isAngle(x float64) bool { return x < 0 || (x > 1 && x != math.Trunc(x)) }

// yoloForm is the form of a YOLO line, which its number of values tells. The first value is the class.
//
//	form     values             after the class
//	pose     5 + points*stride  a box, and the keypoints that kpt_shape declares
//	polygon  7, 9, 11 ...       x, y pairs
//	box      5 or 6             a box, and perhaps a value that is ignored
type yoloForm int

const (
	yoloInvalid yoloForm = iota
	yoloPose
	yoloPolygon
	yoloBox
)

// formOf returns the first form that fits a line with that many values.
func (y *YOLOLabel) formOf(values int) yoloForm {
	points, stride := y.Shape[0], y.Shape[1]
	hasKeypoints := points > 0 && points <= loop.MaxKeypoints && (stride == 2 || stride == 3)
	switch {
	case hasKeypoints && values == 5+points*stride:
		return yoloPose
	case values >= 7 && values%2 == 1:
		return yoloPolygon
	case values == 5 || values == 6:
		return yoloBox
	}
	return yoloInvalid
}

// accepts reports whether the values are valid for a line of this form.
func (form yoloForm) accepts(values []float64) bool {
	firstNaN := slices.IndexFunc(values, math.IsNaN)
	onlyKeypointsAreNaN := firstNaN < 0 || (form == yoloPose && firstNaN >= 5)
	classIsValid := values[0] >= 0 && values[0] == math.Trunc(values[0])

	// Coordinates are fractions of the image, so 1.5 is far outside it.
	coordinates := values[1:]
	if form != yoloPolygon {
		coordinates = lists.Head(coordinates, 4) // only the box: keypoints may lie anywhere
	}
	return form != yoloInvalid && onlyKeypointsAreNaN && classIsValid && slices.Max(coordinates) <= 1.5
}

// addYOLO parses YOLO label lines: a class followed by a box, a box with keypoints, or a polygon, in normalised
// coordinates.
func (p *Picture) addYOLO(file loop.Member, metadata *YOLOLabel) error {
	text := strings.TrimPrefix(string(file.Bytes), "\ufeff") // without a byte order mark

	// Empty lines are kept, so that an error has the line number that an editor shows.
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n")
	for n, line := range strings.Split(text, "\n") {
		var values []float64
		allNumbers := true
		for word := range strings.FieldsSeq(line) {
			x, err := strconv.ParseFloat(word, 64)
			values = append(values, x)
			allNumbers = allNumbers && err == nil && !math.IsInf(x, 0)
		}

		if len(values) == 0 {
			continue
		}

		// A box with an angle cannot be converted, because the angle's unit is unknown.
		if len(values) == 6 && isAngle(values[5]) {
			return fileError(file.Ext, fmt.Sprintf("line %d has an angle", n+1),
				"write a rotated box as its four corners")
		}

		form := metadata.formOf(len(values))
		if !allNumbers || !form.accepts(values) {
			return fileError(file.Ext, fmt.Sprintf("line %d is not a YOLO label: %.60q", n+1, line),
				"a line is a class number, then a box or a polygon in fractions of the image; keypoints need kpt_shape in data.yaml")
		}

		p.Objects = append(p.Objects, p.yoloObject(values, metadata, form))
	}

	return nil
}

// yoloObject converts the values of a valid YOLO line, which it overwrites.
func (p *Picture) yoloObject(values []float64, metadata *YOLOLabel, form yoloForm) Object {
	size := [2]float64{float64(p.Width), float64(p.Height)}
	stride := metadata.Shape[1]
	class := metadata.Class(strconv.Itoa(int(values[0])))
	o := Object{Class: class.Name}

	// Drop the class, and convert to pixels. A YOLO box is its centre, width and height.
	values = values[1:]
	if form == yoloPolygon {
		for i := range values {
			values[i] = rounded(values[i] * size[i%2])
		}
		o.Segmentation, _ = json.Marshal([][]float64{values}) // cannot fail: the values are finite
		o.Box = boundingBox(values)
	} else {
		o.Box = Box{
			rounded((values[0] - values[2]/2) * size[0]),
			rounded((values[1] - values[3]/2) * size[1]),
			rounded(values[2] * size[0]),
			rounded(values[3] * size[1]),
		}
	}

	// The keypoints follow the box. (-1, -1) means a missing one, and stays unscaled for setPoints to recognise.
	if form == yoloPose {
		for i := 4; i < len(values); i += stride {
			if isPlaceholder := values[i] == -1 && values[i+1] == -1; !isPlaceholder {
				values[i] = rounded(values[i] * size[0])
				values[i+1] = rounded(values[i+1] * size[1])
			}
		}
		o.setPoints(class.Keypoints, values[4:], stride)
		o.Mirror = class.Mirror
	}
	return o
}
