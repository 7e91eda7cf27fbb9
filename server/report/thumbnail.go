package report

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"image"
	"image/png"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediareader"
	"hone/internal/lists"
	"hone/loop"
)

// Thumbnail returns a sample's first image member as a PNG of at most size pixels per side. A member named image takes
// precedence over masks and depth maps, and gets the sample's boxes, keypoints and masks drawn over it. Without an
// image, it shows the middle of a clip or a volume. It returns nil if there is nothing to show, and an error if the file
// is corrupt or declares more than loop.MaxPixels.
func Thumbnail(members []loop.Member, size int) (thumbnail []byte, width, height int, err error) {
	img, err := Draw(members, Drawing{Size: size})
	if img == nil {
		return nil, 0, 0, err
	}
	var out bytes.Buffer
	if err := png.Encode(&out, img); err != nil {
		return nil, 0, 0, err
	}
	return out.Bytes(), img.Bounds().Dx(), img.Bounds().Dy(), nil
}

// Drawing says how [Draw] shows an image.
type Drawing struct {
	// Size is the most pixels per side.
	Size int
	// NoLabels omits boxes, keypoints and masks.
	NoLabels bool
	// Missed lists the objects to mark, as CLASS:N, separated by commas.
	Missed string
	// Window is the width of the range of a 16-bit image's values that is shown from black to white, and Level is its
	// centre. If Window is 0, the range is the image's own: most sensors use only 10 to 14 of the bits, so their images
	// would otherwise look black.
	Window, Level int
	// Frame is the frame or slice that stands in for a missing image, from 1; 0 for the middle one.
	Frame int
}

// Draw is [Thumbnail] with options, and without encoding.
func Draw(members []loop.Member, options Drawing) (image.Image, error) {
	img, m, err := decodeImage(members)
	if img == nil && err == nil {
		return drawFrame(members, options)
	}
	if img == nil {
		return nil, err
	}

	img = displayed(img, m, options)
	if options.NoLabels {
		return img, nil
	}
	return annotated(img, m.Ext, members, options.Missed), nil
}

// OriginalJPEG returns a sample's only image if that is a JPEG file, and otherwise nil. A browser shows it as [Draw]
// does, and it is far smaller than a PNG of its pixels.
func OriginalJPEG(members []loop.Member) []byte {
	images := lists.Filter(members, func(m loop.Member) bool { return imagefile.HasExtension(m.Ext) })
	if len(images) != 1 {
		return nil
	}
	file, err := imagefile.Open(images[0].Bytes, loop.MaxPixels)
	if err != nil || file.Problem != nil || file.Format != "jpeg" {
		return nil
	}
	return images[0].Bytes
}

// drawFrame draws a clip, a volume or an array. A CT has a window of its own.
func drawFrame(members []loop.Member, options Drawing) (image.Image, error) {
	img, reading, _, err := decodeFrame(members, options.Frame)
	if img == nil {
		return nil, err
	}
	if options.Window == 0 {
		options.Window = reading.Window
		options.Level = reading.Level
	}
	return displayed(img, loop.Member{}, options), nil
}

// decodeFrame returns nil if the sample has no such file.
func decodeFrame(members []loop.Member, frame int) (_ image.Image, _ *mediareader.Reading, name string, _ error) {
	reading, name, err := mediareader.PreviewOfSample(context.Background(), members, frame)
	if reading == nil {
		return nil, nil, name, err
	}
	img, err := imagefile.Decode(reading.Preview, loop.MaxPixels)
	return img, reading, name, err
}

// displayed returns a file's decoded image as people see it: stretched, scaled down and upright. It may change img.
func displayed(img image.Image, file loop.Member, options Drawing) image.Image {
	low := options.Level - options.Window/2
	high := low + options.Window
	if options.Window == 0 {
		low, high, _ = imagefile.ValueRange(img)
	}

	imagefile.Stretch(img, low, high)
	return imagefile.Upright(shrink(img, options.Size), file.Bytes)
}

// decodeImage decodes the member that represents a sample, as it is stored. It returns nil if no member is an image.
func decodeImage(members []loop.Member) (image.Image, loop.Member, error) {
	return decodeImageUpTo(members, loop.MaxPixels)
}

func decodeImageUpTo(members []loop.Member, maxPixels int64) (image.Image, loop.Member, error) {
	first := slices.IndexFunc(members, func(m loop.Member) bool { return strings.HasPrefix(m.Ext, "image.") })
	if main, hasMain := annotation.MainImage(members); hasMain && first < 0 { // such as png, beside mask.png
		first = slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == main.Ext })
	}
	members = members[max(first, 0):]

	for _, m := range members {
		img, err := imagefile.Decode(m.Bytes, maxPixels)
		if errors.Is(err, imagefile.ErrUnreadable) {
			continue
		}
		if err != nil {
			return nil, m, fmt.Errorf("%s %w", m.Ext, err)
		}
		return img, m, nil
	}
	return nil, loop.Member{}, nil
}

// pngDataURI encodes a PNG as a data URI.
func pngDataURI(img []byte) template.URL {
	return template.URL("data:image/png;base64," + base64.StdEncoding.EncodeToString(img))
}
