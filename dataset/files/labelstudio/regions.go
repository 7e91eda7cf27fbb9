package labelstudio

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"hone/dataset/files/labelling"
	"hone/internal/lists"
)

// maxMaskPixels bounds a mask, which a job decodes into four bytes per pixel.
const maxMaskPixels = 1 << 28

// result is a choice (a class for the whole image) or a region (one object). Width and Height are the image's size in
// pixels, and the coordinates in Value are percentages of it. Type says which list in Value has the class.
type result struct {
	Type    string
	Control string `json:"from_name"`
	// Origin is manual, prediction or prediction-changed.
	Origin string
	Width  float64 `json:"original_width"`
	Height float64 `json:"original_height"`
	// isMalformed is set if a field has another type than here.
	isMalformed bool
	Value       struct {
		Choices, RectangleLabels, PolygonLabels, BrushLabels []string
		// A coordinate is nil if it is null or missing.
		X, Y, Width, Height *float64
		Points              [][2]*float64
		Rotation            float64 // in degrees, clockwise around the corner X, Y
		RLE                 []int   // a brush region's mask, in Label Studio's run-length encoding
	}
}

// UnmarshalJSON accepts any value, so that a malformed result invalidates only its own annotation.
func (r *result) UnmarshalJSON(text []byte) error {
	type fields result // without this method
	err := json.Unmarshal(text, (*fields)(r))
	r.isMalformed = err != nil
	return nil
}

// setLabel sets an answer's class from one choice, or its annotation from any number of regions.
func setLabel(a *labelling.Answer, all []result) (err error) {
	objects := []map[string]any{}
	for i, r := range all {
		v := &r.Value
		classes := slices.Concat(v.Choices, v.RectangleLabels, v.PolygonLabels, v.BrushLabels)
		if r.isMalformed || len(classes) != 1 || (r.Type == "choices" && len(all) > 1) {
			return errors.New("needs one choice, or else rectangles, polygons or brush regions of one class each")
		}
		if r.Type == "choices" {
			a.None = classes[0] == labelling.NoneOfThese
			if !a.None {
				a.Class = classes[0]
			}
			return nil
		}

		// A job gets either the boxes of an image, or one mask.
		first := &all[0]
		isAlike := r.isRectangle() == first.isRectangle() && r.Width == first.Width && r.Height == first.Height
		if !isAlike {
			return errors.New("its regions mix rectangles and masks, or differ in the image's size")
		}
		object, err := r.object()
		if err != nil {
			return fmt.Errorf("region %d %w", i+1, err)
		}
		object["class"] = classes[0]
		objects = append(objects, object)
		a.RegionClasses = append(a.RegionClasses, classes[0])
	}

	a.Annotation, err = json.Marshal(objects)
	return err
}

func (r *result) isRectangle() bool { return r.Type == "rectanglelabels" }

// pixels converts a point from percentages of the image's size.
func (r *result) pixels(p [2]*float64) [2]float64 {
	return [2]float64{*p[0] * r.Width / 100, *p[1] * r.Height / 100}
}

// object converts a region to an object of Hone's annotations, in pixels and without its class. An error continues the
// words "region N".
func (r *result) object() (map[string]any, error) {
	v := &r.Value
	size := [2]float64{r.Width, r.Height}
	area := r.Width * r.Height
	isWhole := r.Width == math.Trunc(r.Width) && r.Height == math.Trunc(r.Height)
	isIncomplete := func(p [2]*float64) bool { return slices.Contains(p[:], nil) }
	switch {
	case min(r.Width, r.Height) < 1 || !isWhole:
		return nil, errors.New("lacks the image's size in pixels")
	case r.isRectangle():
		return r.box()
	case area > maxMaskPixels:
		return nil, fmt.Errorf("is a mask of more than %d pixels", maxMaskPixels)
	case r.Type == "brushlabels" && isCompleteMask(v.RLE, int(area)):
		return map[string]any{"size": size, "label_studio_rle": v.RLE}, nil
	case r.Type == "polygonlabels" && len(v.Points) >= 3 && !slices.ContainsFunc(v.Points, isIncomplete):
		return map[string]any{"size": size, "polygon": lists.Map(v.Points, r.pixels)}, nil
	}
	return nil, errors.New("is neither a complete mask of the image nor a polygon of at least three points")
}

// box returns the object for a rectangle.
func (r *result) box() (map[string]any, error) {
	v := &r.Value
	if slices.Contains([]*float64{v.X, v.Y, v.Width, v.Height}, nil) {
		return nil, errors.New("lacks a coordinate")
	}

	// The rectangle may be rotated. Return the box that encloses it, clipped to the image. The rotation applies to
	// pixels, since percentages have another scale on each axis. With a corner written as the complex number x+yi,
	// rotating it is a multiplication.
	origin := r.pixels([2]*float64{v.X, v.Y})
	sides := r.pixels([2]*float64{v.Width, v.Height})
	rotation := cmplx.Rect(1, v.Rotation*math.Pi/180)
	var xs, ys []float64
	for _, corner := range []complex128{0, complex(sides[0], 0), complex(0, sides[1]), complex(sides[0], sides[1])} {
		xs = append(xs, min(max(origin[0]+real(corner*rotation), 0), r.Width))
		ys = append(ys, min(max(origin[1]+imag(corner*rotation), 0), r.Height))
	}

	left := slices.Min(xs)
	top := slices.Min(ys)
	width := slices.Max(xs) - left
	height := slices.Max(ys) - top
	if width*height == 0 {
		return nil, errors.New("has no area within the image")
	}
	return map[string]any{"box": []float64{left, top, width, height}}, nil
}

// isCompleteMask reports whether Label Studio's run-length encoding has exactly four bytes for each pixel. The Python
// package's decoder, in regions.py, describes the format.
func isCompleteMask(rle []int, pixels int) bool {
	position := 0 // in bits
	read := func(count int) (value int) {
		for range count {
			value *= 2
			if position < 8*len(rle) {
				value += rle[position/8] >> (7 - position%8) & 1
			}
			position++
		}
		return value
	}

	remaining := read(32)
	valueBits := read(5) + 1
	lengthBits := lists.Tabulate(4, func(int) int { return read(4) + 1 })
	if remaining != 4*pixels || valueBits != 8 || slices.Min(rle) < 0 || slices.Max(rle) > 255 {
		return false
	}

	for remaining > 0 && position < 8*len(rle) {
		repeats := read(1) == 1
		length := read(lengthBits[read(2)]) + 1
		remaining -= length
		if repeats {
			length = 1
		}
		position += length * valueBits
	}
	return remaining == 0 && position <= 8*len(rle)
}
