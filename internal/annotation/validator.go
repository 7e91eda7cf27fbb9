package annotation

import (
	"image"
	"strings"

	"hone/internal/quality/fastpng"
	"hone/loop"
)

// Validator validates the files of a sample. The zero value is ready to use.
type Validator struct {
	// Decode decodes a PNG file, for a caller that caches images. Its error starts with the file's name.
	Decode func(name string) (image.Image, error)
	// Geometry, if set, also requires that each object's box, mask and keypoints agree.
	Geometry *Geometry
}

// CheckAll is [Validator.Check] with the defaults.
func CheckAll(members []loop.Member) error { return Validator{}.Check(members) }

// Check returns an error if any file is invalid for its kind, if the files are inconsistent with each other, or if a
// label lies outside the image. It decodes the PNG files of known kinds.
func (v Validator) Check(members []loop.Member) error {
	for _, m := range members {
		if err := Check(m.Ext, m.Bytes); err != nil {
			return err
		}
	}
	p, files, err := readLists(members)
	if p != nil {
		err = p.requireInside(files)
	}
	if err != nil {
		return err
	}
	var k *mask
	for _, m := range members {
		switch kind := KindOf(m.Ext); {
		case kind == Mask && p != nil:
			if k, err = p.openMask(m, v.decode); err != nil {
				return err
			}
		case kind != "" && fastpng.HasSignature(m.Bytes):
			if _, err := v.decode(m); err != nil {
				return undecodable(m.Ext, err)
			}
		}
	}
	var extents []image.Rectangle
	if k != nil && k.listed {
		if extents, err = k.extents(len(p.Objects)); err != nil {
			return err
		}
	}
	if p == nil || v.Geometry == nil {
		return nil
	}
	return v.Geometry.check(p, files, k, extents)
}

func (v Validator) decode(m loop.Member) (image.Image, error) {
	if v.Decode != nil && fastpng.HasSignature(m.Bytes) {
		return v.Decode(m.Ext)
	}
	return decodeImage(m)
}

// undecodable converts a decoder's error, which starts with the file's name.
func undecodable(name string, err error) error {
	return fileError(name, "it"+strings.TrimPrefix(err.Error(), name), "write a complete, valid PNG")
}
