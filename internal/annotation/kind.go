package annotation

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"slices"
	"strings"

	_ "image/gif"  // what people's generators write
	_ "image/jpeg" // is decoded by the standard library
	_ "image/png"  // or the next one

	_ "golang.org/x/image/bmp"
	_ "golang.org/x/image/tiff"
	_ "golang.org/x/image/webp"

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

var kinds = map[Kind]struct {
	endings []string
	// check validates the content of a file that has one of the endings.
	check func(name string, content []byte) error
}{
	Image:     {[]string{"png", "jpg", "jpeg", "webp", "tif", "tiff", "gif"}, checkImage},
	Mask:      {[]string{"png"}, checkSingleChannel},
	Depth:     {[]string{"png"}, checkSingleChannel},
	Boxes:     {[]string{"json"}, func(name string, content []byte) error { _, err := readBoxes(name, content); return err }},
	Keypoints: {[]string{"json"}, func(name string, content []byte) error { _, err := readKeypoints(name, content); return err }},
	Class:     {[]string{"txt", "json"}, func(name string, content []byte) error { _, err := readClass(name, content); return err }},
}

// KindOf returns the kind that a file name declares, such as Boxes for boxes.json. It returns "" for any other name,
// including a known name with an unknown extension.
func KindOf(name string) Kind {
	kind, ending, _ := strings.Cut(name, ".")
	if !slices.Contains(kinds[Kind(kind)].endings, ending) {
		return ""
	}
	return Kind(kind)
}

// MainImage returns a sample's file of the kind Image or, as an import names it, the one called png, jpg or the like.
func MainImage(members []loop.Member) (loop.Member, bool) {
	for _, prefix := range []string{"", "image."} {
		if i := slices.IndexFunc(members, func(m loop.Member) bool { return KindOf(prefix+m.Ext) == Image }); i >= 0 {
			return members[i], true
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

func checkImage(name string, content []byte) error {
	if _, err := sizeOf(name, content); err != nil {
		return err
	}
	if truncated(content) {
		return fileError(name, "it is truncated", "write the whole file")
	}
	return nil
}

// truncated reports whether a JPEG file lacks its end marker, or a WebP file is shorter than its header says.
func truncated(file []byte) bool {
	switch {
	case bytes.HasPrefix(file, []byte("\xff\xd8")):
		at := 2 // skip the segments before the first scan, since they may hold a thumbnail
		for at+4 <= len(file) && file[at] == 0xff && file[at+1] != 0xda && file[at+1] != 0xff {
			at += 2 + int(binary.BigEndian.Uint16(file[at+2:]))
		}
		return at > len(file) || !bytes.Contains(file[at:], []byte("\xff\xd9"))
	case bytes.HasPrefix(file, []byte("RIFF")) && len(file) >= 8:
		return int64(binary.LittleEndian.Uint32(file[4:])) > int64(len(file)-8)
	}
	return false
}

func sizeOf(name string, content []byte) (image.Config, error) {
	config, _, err := image.DecodeConfig(bytes.NewReader(content))
	if err != nil {
		return config, fileError(name, "it is not a readable image: "+err.Error(), "write a complete PNG, JPEG, WebP, TIFF or GIF")
	}
	if int64(config.Width)*int64(config.Height) > loop.MaxPixels {
		return config, fileError(name, fmt.Sprintf("it has %d x %d pixels; at most %d in all are allowed", config.Width, config.Height, loop.MaxPixels), "")
	}
	return config, nil
}

func checkSingleChannel(name string, content []byte) error {
	config, err := sizeOf(name, content)
	if err != nil {
		return err
	}
	if _, indexed := config.ColorModel.(color.Palette); !indexed && config.ColorModel != color.GrayModel && config.ColorModel != color.Gray16Model {
		return fileError(name, "it has colours", "write a single-channel PNG with 8 or 16 bits; the pixel values are the data")
	}
	return nil
}

func fileError(name, problem, remedy string) error {
	return &loop.Error{Field: name, Problem: problem, Remedy: remedy}
}
