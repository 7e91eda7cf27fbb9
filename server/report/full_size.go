package report

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"math"
	"path"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/loop"
)

// FullSize returns a PNG or JPEG file in which a browser shows what [Draw] does, without labels and with every pixel.
// That is the sample's own file if it needs no conversion. The result has no bytes if no member is an image.
func FullSize(members []loop.Member) (loop.Member, error) {
	img, stored, err := decodeImageUpTo(members, imagefile.MaxPhotographPixels)
	if img == nil {
		return loop.Member{}, err
	}
	if plain := plainFile(img, stored); plain.Bytes != nil {
		return plain, nil
	}

	shown := displayed(img, stored, Drawing{Size: math.MaxInt})

	// Package png would write most decoded images with 16 bits per value.
	bounds := shown.Bounds()
	var shallow draw.Image = image.NewNRGBA(bounds)
	if model := img.ColorModel(); model == color.GrayModel || model == color.Gray16Model {
		shallow = image.NewGray(bounds)
	}
	draw.Draw(shallow, bounds, shown, bounds.Min, draw.Src)

	var out bytes.Buffer
	err = (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&out, shallow)
	return loop.Member{Ext: "png", Bytes: out.Bytes()}, err
}

// plainFile returns a PNG or JPEG file that a browser shows as its decoded pixels, or no bytes if it may not.
func plainFile(decoded image.Image, stored loop.Member) loop.Member {
	file, err := imagefile.Open(stored.Bytes, imagefile.MaxPhotographPixels)
	if err != nil || file.Orientation != 1 || file.MayHave16Bits() || decoded.ColorModel() == color.CMYKModel {
		return loop.Member{}
	}
	has := func(text string) bool { return bytes.Contains(stored.Bytes, []byte(text)) }

	// Browsers apply colour profiles and play animations, which Hone ignores.
	extensions := []string{".png"}
	switch {
	case file.Format == "png" && !slices.ContainsFunc([]string{"iCCP", "gAMA", "cHRM", "cICP", "acTL"}, has):
	case file.Format == "jpeg":
		extensions = []string{".jpg", ".jpeg"}
		if has("ICC_PROFILE") {
			stored.Bytes = imagefile.StripJPEG(stored.Bytes)
		}
	default:
		return loop.Member{}
	}

	// A web server derives the media type from the name.
	if !slices.Contains(extensions, path.Ext("."+stored.Ext)) {
		stored.Ext = extensions[0][1:]
	}
	return stored
}
