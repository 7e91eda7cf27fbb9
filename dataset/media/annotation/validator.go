package annotation

import (
	"image"
	"strings"

	"hone/dataset/media/imagefile/fastpng"
	"hone/loop"
)

// Validator validates the files (members) of a sample: the image and its annotations. The zero value is ready to use.
type Validator struct {
	// Decode, if set, returns the decoded image of the sample's PNG file with that name, so that a caller that caches
	// images need not decode them twice. The text of its error must start with the file's name.
	Decode func(name string) (image.Image, error)
	// Geometry, if set, also requires that each object's box, mask and keypoints agree.
	Geometry *Geometry
}

// CheckAll is [Validator.Check] with the defaults.
func CheckAll(members []loop.Member) error { return Validator{}.Check(members) }

// Check returns an error if any file is invalid for its kind, if the files are inconsistent with each other, or if a
// label lies outside the image. It decodes the PNG files of known kinds.
func (v Validator) Check(members []loop.Member) error {
	for _, member := range members {
		if err := Check(member.Ext, member.Bytes); err != nil {
			return err
		}
	}

	// Merge the annotations, and compare them with the image. picture is nil if the sample has no image.
	picture, filesByKind, err := readWithoutMask(members)
	if picture != nil {
		err = picture.requireInside(filesByKind)
	}
	if err != nil {
		return err
	}

	// So far only the headers of image files were read. Decoding finds corrupt pixel data, and yields the mask.
	var mask *instanceMask
	for _, member := range members {
		switch kind := KindOf(member.Ext); {
		case kind == Mask && picture != nil:
			mask, err = picture.openMask(member, v.decode)
			if err != nil {
				return err
			}
		case kind != "" && fastpng.HasSignature(member.Bytes):
			if _, err := v.decode(member); err != nil {
				return decodeError(member.Ext, err)
			}
		}
	}

	// If another file lists the objects, every mask value must belong to one of them. Finding the bounding rectangle of
	// each object's pixels checks that.
	var extents []image.Rectangle
	if mask != nil && picture.listsObjects() {
		extents, err = mask.extents(len(picture.Objects))
		if err != nil {
			return err
		}
	}

	if picture == nil || v.Geometry == nil {
		return nil
	}
	return v.Geometry.check(picture, filesByKind, mask, extents)
}

// decode decodes an image file, with v.Decode if that is set and the file is a PNG.
func (v Validator) decode(member loop.Member) (image.Image, error) {
	if v.Decode != nil && fastpng.HasSignature(member.Bytes) {
		return v.Decode(member.Ext)
	}
	return decodeImage(member)
}

// decodeError converts a decoder's error, such as "mask.png is truncated", to a validation error. That has the file's
// name in a field of its own, so "it" replaces the name in the text.
func decodeError(name string, err error) error {
	return fileError(name, "it"+strings.TrimPrefix(err.Error(), name), "write a complete, valid PNG")
}
