package annotation

import (
	"errors"
	"image/color"
	"slices"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// Kind is the type of a sample's file.
type Kind string

// The kinds that a file's name declares.
const (
	Image     Kind = "image"
	Mask      Kind = "mask"
	Boxes     Kind = "boxes"
	Keypoints Kind = "keypoints"
	Class     Kind = "class"
	Depth     Kind = "depth"
)

// kinds has the file extensions and the validator of each kind.
var kinds = map[Kind]struct {
	extensions []string
	// check validates the content of a file that has one of the extensions.
	check func(name string, content []byte) error
}{
	Image: {strings.Fields("png jpg jpeg jpe jfif webp tif tiff gif"), checkImage},
	Mask:  {[]string{"png"}, checkSingleChannel},
	Depth: {[]string{"png"}, checkSingleChannel},
	Boxes: {[]string{"json"}, func(name string, content []byte) error {
		_, err := readBoxes(name, content)
		return err
	}},
	Keypoints: {[]string{"json"}, func(name string, content []byte) error {
		_, err := readKeypoints(name, content)
		return err
	}},
	Class: {[]string{"txt", "json"}, func(name string, content []byte) error {
		_, err := readClass(name, content)
		return err
	}},
}

// KindOf returns the kind that a file name declares, such as Boxes for boxes.json. It returns "" for any other name,
// including a known name with an unknown extension.
func KindOf(name string) Kind {
	kind, ext, _ := strings.Cut(name, ".")
	if !slices.Contains(kinds[Kind(kind)].extensions, ext) {
		return ""
	}
	return Kind(kind)
}

// MainImage returns a sample's file of the kind Image or, as an import names it, the one called png, jpg or the like.
// Of several, it prefers image.png.
func MainImage(members []loop.Member) (loop.Member, bool) {
	if m, ok := lists.First(members, func(m loop.Member) bool { return m.Ext == "image.png" }); ok {
		return m, true
	}

	// Look for a name such as image.jpg first, and then for a bare extension such as jpg, which the prefix completes to
	// such a name. Ext is a member's whole name after the sample's key. KindOf does not know BMP, so it is named here.
	for _, prefix := range []string{"", "image."} {
		m, ok := lists.First(members, func(m loop.Member) bool {
			return KindOf(prefix+m.Ext) == Image || prefix+m.Ext == "image.bmp"
		})
		if ok {
			return m, true
		}
	}
	return loop.Member{}, false
}

// Check returns an error if a file's content is not valid for the kind that its name declares.
func Check(name string, content []byte) error {
	if kind := KindOf(name); kind != "" {
		return kinds[kind].check(name, content)
	}
	return nil
}

// checkImage rejects a damaged image. A valid variant of a format that Hone cannot decode is not damage, and passes.
func checkImage(name string, content []byte) error {
	file, err := openImage(name, content)
	if err == nil && file.Problem != nil && !errors.Is(file.Problem, imagefile.ErrVariant) {
		return fileError(name, "it "+file.Problem.Error(), "write the whole file")
	}
	return err
}

func openImage(name string, content []byte) (*imagefile.File, error) {
	file, err := imagefile.Open(content, loop.MaxPixels)
	if err != nil {
		return nil, fileError(name, "it "+err.Error(), "write a complete PNG, JPEG, WebP, TIFF or GIF")
	}
	return file, nil
}

// checkSingleChannel accepts only an image with one number per pixel: a grey level, or an index into a palette.
func checkSingleChannel(name string, content []byte) error {
	file, err := openImage(name, content)
	if err != nil {
		return err
	}
	_, indexed := file.Model.(color.Palette)
	if !indexed && file.Model != color.GrayModel && file.Model != color.Gray16Model {
		return fileError(name, "it has colours",
			"write a single-channel PNG with 8 or 16 bits; the pixel values are the data")
	}
	return nil
}

func fileError(name, problem, remedy string) error {
	return &loop.Error{Field: name, Problem: problem, Remedy: remedy}
}
