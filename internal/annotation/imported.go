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

	"hone/internal/imagefile"
	"hone/loop"
)

// YOLOLabel is the metadata needed to interpret a YOLO label file. An import stores it with each sample, in the field
// yolo of label.json.
type YOLOLabel struct {
	// Names maps class numbers to names. It covers at least the classes that the sample uses.
	Names map[string]string `json:"names"`
	// Shape is kpt_shape: the keypoints per line, and the values per keypoint (2 or 3).
	Shape [2]int `json:"kpt_shape,omitzero"`
	// Keypoints maps class numbers to keypoint names. Unnamed keypoints are numbered from 0.
	Keypoints map[string][]string `json:"kpt_names,omitempty"`
	Flip      []int               `json:"flip_idx,omitempty"`
}

// Class returns the class with the given number.
func (y *YOLOLabel) Class(number string) loop.ObjectClass {
	c := loop.ObjectClass{Name: cmp.Or(y.Names[number], number), Keypoints: y.Keypoints[number]}
	if len(c.Keypoints) != y.Shape[0] {
		c.Keypoints = numberedNames(y.Shape[0])
	}
	for i, j := range y.Flip {
		if i < j && j < len(c.Keypoints) {
			c.Mirror = append(c.Mirror, [2]string{c.Keypoints[i], c.Keypoints[j]})
		}
	}
	return c
}

func numberedNames(n int) (names []string) {
	for i := range min(n, loop.MaxKeypoints) {
		names = append(names, strconv.Itoa(i))
	}
	return names
}

// importedLabel is the label.json of an image that was imported from COCO or YOLO.
type importedLabel struct {
	Width, Height json.RawMessage
	Annotations   *[]cocoObject
	YOLO          *YOLOLabel
}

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
// image are kept, since real datasets have them.
func ReadImported(members []loop.Member) (*Picture, error) {
	indexOf := func(name string) int {
		return slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == name })
	}

	// Find the image, and give it a name that Read recognises.
	imageIndex := slices.IndexFunc(members, func(m loop.Member) bool { return KindOf(m.Ext) == Image })
	if imageIndex < 0 {
		imageIndex = slices.IndexFunc(members, func(m loop.Member) bool {
			return m.Ext == "bmp" || KindOf("image."+m.Ext) == Image
		})
	}

	if imageIndex < 0 {
		return nil, nil
	}

	members = slices.Clone(members)
	ext := strings.TrimPrefix(members[imageIndex].Ext, "image.")
	members[imageIndex].Ext = "image." + ext
	if ext == "bmp" { // KindOf does not know BMP, which only imports have
		members[imageIndex].Ext = "image.png"
	}

	p, err := Read(members)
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
		if err := json.Unmarshal(members[i].Bytes, &label); err != nil &&
			bytes.Contains(members[i].Bytes, []byte(`"annotations"`)) {
			return nil, fileError("label.json", "its annotations are not in COCO format: "+err.Error(), "")
		}
	}

	switch labelsIndex := max(indexOf("txt"), indexOf("labels.txt")); {
	case label.Annotations != nil:
		err = p.addCOCO(&label)
	case labelsIndex >= 0:
		err = p.addYOLO(members[labelsIndex], cmp.Or(label.YOLO, &YOLOLabel{}))
	// There are no labels. With YOLO metadata, that means an image without objects, and Boxes is added below.
	case label.YOLO == nil:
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
	case width == 0 || height == 0 || (width == p.Width && height == p.Height):
	case p.Orientation >= 5 && width == p.Height && height == p.Width:
		// The labelling tool ignored the orientation, so loaders must ignore it too.
		p.Content = imagefile.WithoutOrientation(p.Content)
		p.Width = width
		p.Height = height
		p.Orientation = 1
	default:
		return fileError("label.json",
			fmt.Sprintf("its annotations are for an image of %d x %d pixels, and the image has %d x %d",
				width, height, p.Width, p.Height), "import the images that were annotated")
	}

	for _, a := range *label.Annotations {
		crowd := string(a.Crowd)
		o := Object{
			Class: cmp.Or(a.Category, strings.Trim(string(a.CategoryID), `"`), "object"),
			Crowd: crowd == "1" || crowd == "true",
		}
		o.Area, _ = a.Area.Float64() // 0 if missing
		if segmentation := string(a.Segmentation); segmentation != "null" && segmentation != "[]" {
			o.Segmentation = a.Segmentation
		}

		if len(a.Box) >= 4 {
			for i, to := range []*float64{&o.Box.X, &o.Box.Y, &o.Box.Width, &o.Box.Height} {
				*to, _ = a.Box[i].Float64() // already validated by the decoder
			}
			// CVAT writes the box before its rotation, unless the shape has a segmentation.
			attributes, _ := a.Attributes.(map[string]any)
			degrees, _ := strconv.ParseFloat(fmt.Sprint(attributes["rotation"]), 64) // 0 if missing
			if math.Abs(degrees) > 0 && math.Abs(degrees) <= 360 && o.Segmentation == nil {
				o.Box = o.Box.rotated(degrees)
			}
		} else {
			o.Box = boundingBox(slices.Concat(o.Polygons()...))
		}

		if n := len(a.Keypoints) / 3; n > 0 {
			if len(a.Names) != n {
				a.Names = numberedNames(n)
			}
			o.setPoints(a.Names, a.Keypoints, 3)
		}
		o.deriveBox(p.Height)
		p.Objects = append(p.Objects, o)
	}

	return nil
}

// setPoints sets the keypoints from a flat list of x, y and, if stride is 3, visibility.
func (o *Object) setPoints(names []string, values []float64, stride int) {
	o.Order = names
	o.Points = make(map[string]*Point, len(names))
	for i, name := range names {
		v := values[i*stride:]
		// A point stays nil (unlabelled) if its visibility is 0 or, in a list without visibility, if it is at (0, 0).
		o.Points[name] = nil
		if (stride == 3 && v[2] > 0) || (stride == 2 && (v[0] != 0 || v[1] != 0)) {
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

// addYOLO parses YOLO label lines: a class followed by a box, a box with keypoints, or a polygon, in normalised
// coordinates.
func (p *Picture) addYOLO(m loop.Member, y *YOLOLabel) error {
	size := [2]float64{float64(p.Width), float64(p.Height)}
	for n, line := range strings.FieldsFunc(strings.TrimPrefix(string(m.Bytes), "\ufeff"), func(r rune) bool {
		return r == '\n' || r == '\r'
	}) {
		var values []float64
		valid := true
		for word := range strings.FieldsSeq(line) {
			x, err := strconv.ParseFloat(word, 64)
			values = append(values, x)
			valid = valid && err == nil && !math.IsInf(x, 0)
		}

		if len(values) == 0 {
			continue
		}

		// The number of values tells the form of the line. After the class come a box and keypoints (a pose), three or
		// more x, y pairs (a polygon), or a box with at most one more value, which is ignored.
		points := y.Shape[0]
		stride := y.Shape[1]
		pose := points > 0 && points <= loop.MaxKeypoints && (stride == 2 || stride == 3) &&
			len(values) == 5+points*stride
		polygon := !pose && len(values) >= 7 && len(values)%2 == 1

		// Only keypoints may be NaN.
		if firstNaN := slices.IndexFunc(values, math.IsNaN); firstNaN >= 0 {
			valid = valid && pose && firstNaN >= 5
		}

		// A sixth value that is neither a confidence nor a track's ID is an angle, whose unit is unknown.
		if len(values) == 6 && (values[5] < 0 || (values[5] > 1 && values[5] != math.Trunc(values[5]))) {
			return fileError(m.Ext, fmt.Sprintf("line %d has an angle", n+1), "write a rotated box as its four corners")
		}

		// The class must be a whole number from 0. Coordinates are fractions of the image, so 1.5 is far outside it.
		if !valid || values[0] < 0 || values[0] != math.Trunc(values[0]) || (!pose && !polygon && len(values) != 5 &&
			len(values) != 6) || slices.Max(values[1:5]) > 1.5 || (polygon && slices.Max(values[1:]) > 1.5) {
			return fileError(m.Ext, fmt.Sprintf("line %d is not a YOLO label: %.60q", n+1, line),
				"a line is a class number, then a box or a polygon in fractions of the image; keypoints need kpt_shape in data.yaml")
		}

		class := y.Class(strconv.Itoa(int(values[0])))
		o := Object{Class: class.Name}

		// Drop the class, and convert to pixels. A YOLO box is its centre, width and height.
		values = values[1:]
		if polygon {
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

		if pose {
			for i := 4; i < len(values); i += stride {
				if isPlaceholder := values[i] == -1 && values[i+1] == -1; !isPlaceholder {
					values[i], values[i+1] = rounded(values[i]*size[0]), rounded(values[i+1]*size[1])
				}
			}
			o.setPoints(class.Keypoints, values[4:], stride)
			o.Mirror = class.Mirror
		}
		p.Objects = append(p.Objects, o)
	}

	return nil
}
