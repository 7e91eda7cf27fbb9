package shapes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"slices"
)

// Side is the width and height of an image, in pixels.
const Side = 16

// Pixels is the number of pixels in an image.
const Pixels = Side * Side

// Picture is a grayscale image, in row-major order from the top left.
type Picture [Pixels]uint8

// Classes are the shapes, in the order of their class numbers.
var Classes = []string{"disc", "ring", "square", "triangle", "cross", "bar"}

// A sample's members, by extension.
const (
	ImageMember = "image.png"
	LabelMember = "label.json"
)

// label is the content of label.json.
type label struct {
	Class string `json:"class"`
}

// ReadPNG decodes an image. It accepts only 8-bit grayscale of the right size.
func ReadPNG(b []byte) (*Picture, error) {
	config, err := png.DecodeConfig(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("decode image: %w", err)
	}
	if config.Width != Side || config.Height != Side {
		return nil, fmt.Errorf("decode image: got %d x %d pixels, want %d x %d",
			config.Width, config.Height, Side, Side)
	}

	decoded, err := png.Decode(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("decode image: %w", err)
	}
	gray, ok := decoded.(*image.Gray)
	if !ok {
		return nil, fmt.Errorf("decode image: got a %T, want 8-bit gray", decoded)
	}

	p := new(Picture)
	for y := range Side {
		copy(p[y*Side:(y+1)*Side], gray.Pix[y*gray.Stride:])
	}
	return p, nil
}

// writeLabel encodes a class number as label.json.
func writeLabel(class int) ([]byte, error) { return json.Marshal(label{Class: Classes[class]}) }

// ReadLabel decodes label.json to a class number.
func ReadLabel(b []byte) (int, error) {
	var l label
	if err := json.Unmarshal(b, &l); err != nil {
		return 0, fmt.Errorf("decode label: %w", err)
	}
	if class := slices.Index(Classes[:], l.Class); class >= 0 {
		return class, nil
	}
	return 0, fmt.Errorf("decode label: %q is not one of the classes %v", l.Class, Classes)
}
