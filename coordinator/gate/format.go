package gate

import (
	"context"
	"encoding/json"
	"strings"

	"hone/dataset/media/imagefile/fastpng"
	"hone/loop"
)

// Format is the gate "format": the sample has an image that decodes and a label.json, every .png member is a PNG of
// at most loop.MaxPixels, and every .json member is one JSON value.
type Format struct{}

// The usual members of an image sample.
const (
	imageMember = "image.png"
	labelMember = "label.json"
)

// Name is "format".
func (Format) Name() string { return "format" }

// Members returns the files that the gate requires.
func (Format) Members() []string { return []string{anyImage, labelMember} }

// Judge decodes every image and label. Its score "pixels" is the number of pixels of the image.
func (Format) Judge(ctx context.Context, s *Sample) (bool, string, []loop.Score, error) {
	decoded, err := s.mainImage()
	if err != nil {
		return false, err.Error(), nil, nil //nolint:nilerr // a broken image is a verdict, not a failure of the gate
	}
	if _, ok := s.Member(labelMember); !ok {
		return false, "there is no " + labelMember, nil, nil
	}

	for _, m := range s.Members {
		if err := ctx.Err(); err != nil {
			return false, "", nil, err
		}

		switch {
		case strings.HasSuffix(m.Ext, ".png") && !fastpng.HasSignature(m.Bytes):
			return false, m.Ext + " is not a PNG", nil, nil
		case strings.HasSuffix(m.Ext, ".png"):
			if _, err := s.Picture(m.Ext); err != nil {
				return false, err.Error(), nil, nil //nolint:nilerr // a broken image is a verdict, not a failure of the gate
			}
		case strings.HasSuffix(m.Ext, ".json"):
			if !json.Valid(m.Bytes) {
				return false, m.Ext + " is not JSON", nil, nil
			}
		}
	}

	size := decoded.Bounds().Size()
	return true, "", []loop.Score{{Name: "pixels", Value: float64(size.X) * float64(size.Y)}}, nil
}
