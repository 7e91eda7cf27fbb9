package report

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"html/template"
	"image"
	_ "image/gif"  // what people's generators write
	_ "image/jpeg" // is decoded by the standard library
	"image/png"
	"math"
	"slices"
	"strings"

	"golang.org/x/image/draw"

	"hone/internal/annotation"
	"hone/loop"
)

// Thumbnail returns a sample's first image member as a PNG of at most size pixels per side. A member named image takes
// precedence over masks and depth maps, and gets the sample's boxes, keypoints and masks drawn over it. Thumbnail
// returns nil if no member is an image, and an error if the image is corrupt or declares more than loop.MaxPixels.
func Thumbnail(members []loop.Member, size int) (small []byte, width, height int, err error) {
	all := members
	isImage := func(m loop.Member) bool { return strings.HasPrefix(m.Ext, "image.") }
	if i := slices.IndexFunc(members, isImage); i > 0 {
		members = members[i:]
	}
	for _, m := range members {
		config, kind, err := image.DecodeConfig(bytes.NewReader(m.Bytes))
		if err != nil {
			continue
		}
		if int64(config.Width)*int64(config.Height) > loop.MaxPixels {
			return nil, 0, 0, fmt.Errorf("%s has %d x %d pixels", m.Ext, config.Width, config.Height)
		}
		picture, _, err := image.Decode(bytes.NewReader(m.Bytes))
		if err != nil {
			return nil, 0, 0, fmt.Errorf("%s is a broken %s: %w", m.Ext, kind, err)
		}
		var out bytes.Buffer
		picture = annotated(annotation.Upright(shrink(stretchContrast(picture), size), annotation.Orientation(m.Bytes)), m.Ext, all)
		if err := png.Encode(&out, picture); err != nil {
			return nil, 0, 0, err
		}
		return out.Bytes(), picture.Bounds().Dx(), picture.Bounds().Dy(), nil
	}
	return nil, 0, 0, nil
}

// stretchContrast rescales a 16-bit image in place to the full range. Most sensors use only 10 to 14 of the bits, so
// their images would otherwise look black. Other images are unchanged.
func stretchContrast(in image.Image) image.Image {
	var pix []byte
	channels := 4
	switch in := in.(type) {
	case *image.Gray16:
		pix, channels = in.Pix, 1
	case *image.RGBA64:
		pix = in.Pix
	case *image.NRGBA64:
		pix = in.Pix
	}
	colours := func(visit func(value []byte)) {
		for i := 0; i < len(pix); i += 2 {
			if i/2%channels != 3 { // not alpha
				visit(pix[i:])
			}
		}
	}
	low, high := uint32(math.MaxUint16), uint32(0)
	colours(func(value []byte) {
		v := uint32(binary.BigEndian.Uint16(value))
		low, high = min(low, v), max(high, v)
	})
	if high > low {
		colours(func(value []byte) {
			binary.BigEndian.PutUint16(value, uint16((uint32(binary.BigEndian.Uint16(value))-low)*math.MaxUint16/(high-low)))
		})
	}
	return in
}

// shrink scales an image down to at most size pixels per side. A smaller image is unchanged.
func shrink(in image.Image, size int) image.Image {
	from := in.Bounds()
	longer := max(from.Dx(), from.Dy())
	if longer <= size {
		return in
	}
	out := image.NewRGBA(image.Rect(0, 0, max(1, from.Dx()*size/longer), max(1, from.Dy()*size/longer)))
	draw.CatmullRom.Scale(out, out.Bounds(), in, from, draw.Src, nil)
	return out
}

// pngDataURI encodes a PNG as a data URI.
func pngDataURI(picture []byte) template.URL {
	return template.URL("data:image/png;base64," + base64.StdEncoding.EncodeToString(picture))
}
