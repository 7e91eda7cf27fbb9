package annotation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
)

// Object is one annotated object in an image.
type Object struct {
	Class string `json:"class"`
	// Box is the bounding box; the zero value means none.
	Box Box `json:"box"`
	// Points maps keypoint names to positions; nil marks an unlabelled keypoint.
	Points map[string]*Point `json:"points,omitempty"`
	// Order lists the keypoint names in file order. Skeleton and Mirror are pairs of these names, as in
	// [loop.ObjectClass].
	Order    []string    `json:"order,omitempty"`
	Skeleton [][2]string `json:"skeleton,omitempty"`
	Mirror   [][2]string `json:"mirror,omitempty"`
	// Segmentation, Area and Crowd are the COCO fields of an imported annotation.
	Segmentation json.RawMessage `json:"segmentation,omitempty"`
	Area         float64         `json:"area,omitempty"`
	Crowd        bool            `json:"crowd,omitempty"`
	// Runs is the object's run-length encoded mask. It is nil if the sample has no mask, and empty if the object has no
	// pixels in it.
	Runs []Run `json:"runs"`
}

// Run is a run of Length pixels starting at index From. Pixels are indexed from 0 in column-major order, so a run may
// continue in the next column.
type Run struct {
	From   int `json:"from"`
	Length int `json:"length"`
}

// Box is a rectangle in pixels with its top-left corner at (X, Y). The image's top-left corner is (0, 0).
type Box struct{ X, Y, Width, Height float64 }

// UnmarshalJSON reads [x, y, width, height].
func (b *Box) UnmarshalJSON(text []byte) error {
	return decodeNumbers(text, "a box is [x, y, width, height] in pixels", &b.X, &b.Y, &b.Width, &b.Height)
}

// MarshalJSON writes [x, y, width, height].
func (b Box) MarshalJSON() ([]byte, error) {
	return json.Marshal([]float64{b.X, b.Y, b.Width, b.Height})
}

// Point is a keypoint, in pixels. An occluded one has a known position, but is hidden.
type Point struct {
	X, Y     float64
	Occluded bool
}

// Visibility returns COCO's visibility flag: 0 for an unlabelled (nil) point, 1 if occluded, 2 if visible.
func (p *Point) Visibility() int {
	switch {
	case p == nil:
		return 0
	case p.Occluded:
		return 1
	}
	return 2
}

// UnmarshalJSON reads [x, y] or [x, y, visibility].
func (p *Point) UnmarshalJSON(text []byte) error {
	const form = "a point is [x, y] in pixels, [x, y, 1] if it is occluded, or null"
	var visibility float64
	if decodeNumbers(text, form, &p.X, &p.Y, &visibility) == nil && (visibility == 1 || visibility == 2) {
		p.Occluded = visibility == 1
		return nil
	}
	return decodeNumbers(text, form, &p.X, &p.Y)
}

// MarshalJSON writes [x, y], or [x, y, 1] for an occluded point.
func (p Point) MarshalJSON() ([]byte, error) {
	if p.Occluded {
		return json.Marshal([]float64{p.X, p.Y, 1})
	}
	return json.Marshal([]float64{p.X, p.Y})
}

// orderedPoints decodes a JSON object of keypoints and preserves the order of its keys.
type orderedPoints struct {
	names  []string
	points map[string]*Point
}

// UnmarshalJSON implements json.Unmarshaler.
func (o *orderedPoints) UnmarshalJSON(text []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return fmt.Errorf("its points are %.30s, not a JSON object", text)
	}

	o.points = make(map[string]*Point, len(members))

	// A map loses the order of its keys, so read the object again, token by token.
	d := json.NewDecoder(bytes.NewReader(text))
	if _, err := d.Token(); err != nil { // the opening brace
		return err
	}

	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}

		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return err
		}

		// p stays nil (unlabelled) for null, and for COCO's form of an unlabelled point, [x, y, 0].
		var p *Point
		var x, y, visibility float64
		if decodeNumbers(raw, "", &x, &y, &visibility) != nil || visibility != 0 {
			if err := json.Unmarshal(raw, &p); err != nil {
				return err
			}
		}

		name := fmt.Sprint(key)
		if _, duplicate := o.points[name]; !duplicate {
			o.names = append(o.names, name)
		}
		o.points[name] = p
	}

	return nil
}

// decodeNumbers decodes a JSON list of exactly len(into) numbers. form describes the expected format, for the error.
func decodeNumbers(text []byte, form string, into ...*float64) error {
	var list []*float64
	err := json.Unmarshal(text, &list)
	if err != nil || len(list) != len(into) || slices.Contains(list, nil) {
		return fmt.Errorf("%s, not %.60s", form, text)
	}
	for i := range into {
		*into[i] = *list[i]
	}
	return nil
}

// Remedies that show the expected format of each file.
const (
	boxesForm     = `write [{"class": "bolt", "box": [x, y, width, height]}, ...], or [] where there is none`
	keypointsForm = `write [{"class": "hand", "points": {"thumb": [x, y], "tip": null}}, ...], or [] where there is none`
	classForm     = `write its name, such as bolt`
)

// readBoxes parses a boxes file. Here and below, name is the file's name, for errors.
func readBoxes(name string, content []byte) ([]Object, error) {
	var list []struct {
		Class string `json:"class"`
		Box   *Box   `json:"box"`
		// Extra fields belong to the generator, so a segmentation in another format than COCO's polygons is no error.
		Segmentation json.RawMessage `json:"segmentation"`
	}
	if err := readList(content, &list); err != nil {
		return nil, fileError(name, err.Error(), boxesForm)
	}

	out := make([]Object, len(list))
	for i, o := range list {
		if o.Class == "" || o.Box == nil {
			return nil, fileError(name, fmt.Sprintf("object %d has no class or no box", i+1), boxesForm)
		}
		if o.Box.Width <= 0 || o.Box.Height <= 0 {
			return nil, fileError(name, fmt.Sprintf("the box of object %d, %s, has a size of %g x %g",
				i+1, o.Class, o.Box.Width, o.Box.Height), "omit objects that are not visible")
		}
		out[i] = Object{Class: o.Class, Box: *o.Box, Segmentation: o.Segmentation}
		if out[i].Segmentation != nil && len(out[i].Polygons()) == 0 {
			out[i].Segmentation = nil
		}
	}
	return out, nil
}

// readKeypoints parses a keypoints file. Its objects have no boxes.
func readKeypoints(name string, content []byte) ([]Object, error) {
	var list []struct {
		Class    string          `json:"class"`
		Points   orderedPoints   `json:"points"`
		Skeleton json.RawMessage `json:"skeleton"`
	}
	if err := readList(content, &list); err != nil {
		return nil, fileError(name, err.Error(), keypointsForm)
	}

	out := make([]Object, len(list))
	for i, o := range list {
		if o.Class == "" || len(o.Points.names) == 0 {
			return nil, fileError(name, fmt.Sprintf("object %d has no class or no points", i+1), keypointsForm)
		}
		out[i] = Object{Class: o.Class, Points: o.Points.points, Order: o.Points.names}
		// Extra fields belong to the generator, so a skeleton in another format is not an error.
		var pairs [][2]string
		if json.Unmarshal(o.Skeleton, &pairs) == nil {
			out[i].Skeleton = pairs
		}
	}
	return out, nil
}

// readList decodes a JSON list of objects. It rejects null.
func readList(content []byte, into any) error {
	if string(bytes.TrimSpace(content)) == "null" {
		return errors.New("it is null")
	}

	err := json.Unmarshal(content, into)
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		subject := "it"
		if typeErr.Field != "" {
			subject = "its " + typeErr.Field
		}
		return fmt.Errorf("%s is a JSON %s", subject, typeErr.Value)
	}
	return err
}

// readClass parses a class file: one line of text or, in a .json file, a JSON string.
func readClass(name string, content []byte) (string, error) {
	class := strings.TrimSpace(string(content))
	if strings.HasSuffix(name, ".json") && json.Unmarshal(content, &class) != nil {
		return "", fileError(name, "it is not a JSON string", classForm)
	}
	if class == "" || strings.ContainsAny(class, "\n\r") {
		return "", fileError(name, "it is not the name of a class", classForm)
	}
	return class, nil
}

// HasArea reports whether the object's box has a positive area. A listed object may have no mask pixels and fewer than
// two keypoints.
func (o *Object) HasArea() bool { return o.Box.Width > 0 && o.Box.Height > 0 }

// UnnamedClass is the class of an object whose labels name none.
const UnnamedClass = "object"

// HasPoints reports whether any keypoint is labelled.
func (o *Object) HasPoints() bool {
	return slices.ContainsFunc(lists.SortedValues(o.Points), func(p *Point) bool { return p != nil })
}

// AddPoint adds a keypoint to an object that has only those, and extends its box.
func (o *Object) AddPoint(name string, p *Point) {
	o.Points[name] = p
	o.Box = Box{}
	o.deriveBox(0) // only a mask needs the height
}

// BoxPoints gives an area to an object that has only one keypoint, or several in a line, because detectors learn from no
// other. A side that is too thin becomes a tenth of the image's shorter one. It reports whether the box has changed.
func (o *Object) BoxPoints(width, height int) bool {
	const minSide = 2
	around := Object{Points: o.Points}
	around.deriveBox(height)
	hasOwnBox := o.Runs != nil || (o.HasArea() && max(o.Box.overhang(around.Box), around.Box.overhang(o.Box)) > 0.01)
	isVisible := o.HasPoints() && around.Box.within(float64(width), float64(height))
	if hasOwnBox || !isVisible || min(around.Box.Width, around.Box.Height) >= minSide {
		return false
	}

	side := max(2*minSide, float64(min(width, height))/10)
	widen := func(from, length float64, size int) (float64, float64) {
		if length >= minSide {
			return from, length
		}
		from, length = clipSpan(from+(length-side)/2, side, float64(size))
		return rounded(from), rounded(length)
	}
	o.Box.X, o.Box.Width = widen(around.Box.X, around.Box.Width, width)
	o.Box.Y, o.Box.Height = widen(around.Box.Y, around.Box.Height, height)
	return true
}

// dropPlaceholders makes keypoints unlabelled whose position only says that they are missing: (-1, -1), NaN, and (0, 0)
// unless the object's box reaches that corner or is unknown.
func (o *Object) dropPlaceholders() {
	boxIsElsewhere := max(o.Box.X, o.Box.Y) > roundingSlack
	for name, p := range o.Points {
		if p == nil {
			continue
		}
		atOrigin := p.X == 0 && p.Y == 0
		atMinusOne := p.X == -1 && p.Y == -1
		if atMinusOne || math.IsNaN(p.X+p.Y) || (atOrigin && boxIsElsewhere) {
			o.Points[name] = nil
		}
	}
}

// rotated returns the smallest upright box around b after a rotation about its centre.
func (b Box) rotated(degrees float64) Box {
	sin, cos := math.Sincos(degrees * math.Pi / 180)
	width := math.Abs(b.Width*cos) + math.Abs(b.Height*sin)
	height := math.Abs(b.Width*sin) + math.Abs(b.Height*cos)
	return Box{
		X:      rounded(b.X + (b.Width-width)/2),
		Y:      rounded(b.Y + (b.Height-height)/2),
		Width:  rounded(width),
		Height: rounded(height),
	}
}

// deriveBox gives an object without a box the bounding box of its mask pixels, or else of its keypoints. height is the
// image's, and so the length of a column of Runs.
func (o *Object) deriveBox(height int) {
	if o.Box != (Box{}) {
		return
	}

	left := math.Inf(1)
	top := math.Inf(1)
	right := math.Inf(-1)
	bottom := math.Inf(-1)
	include := func(x, y float64) {
		left = min(left, x)
		top = min(top, y)
		right = max(right, x)
		bottom = max(bottom, y)
	}

	// Split each run into its pieces in single columns, and include two opposite corners of each piece.
	for _, r := range o.Runs {
		for r.Length > 0 {
			x := r.From / height
			y := r.From % height
			inColumn := min(r.Length, height-y)
			include(float64(x), float64(y))
			include(float64(x+1), float64(y+inColumn))
			r.From += inColumn
			r.Length -= inColumn
		}
	}

	if len(o.Runs) == 0 {
		for _, p := range o.Points {
			if p != nil {
				include(p.X, p.Y)
			}
		}
	}

	if !math.IsInf(left, 1) { // some point was included
		o.Box = Box{left, top, right - left, bottom - top}
	}
}
