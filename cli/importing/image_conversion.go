package importing

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"
	"math/bits"

	"golang.org/x/image/draw"

	"hone/internal/imagefile"
	"hone/loop"
)

const (
	// storedSide limits the width and height of an uploaded image, in pixels. Smaller images keep every pixel, so that
	// tiles of them can be compared with samples.
	storedSide = 1024
	// storedQuality is the quality of a JPEG that must be encoded again. It loses much less than a camera's does.
	storedQuality = 95
)

// storedSize scales a size down to at most storedSide pixels per side.
func storedSize(size image.Point) image.Point {
	longer := max(size.X, size.Y, storedSide)
	return image.Pt(max(1, size.X*storedSide/longer), max(1, size.Y*storedSide/longer))
}

// convert returns an image file as it is stored: upright, and of its storedSize. usedBits is 0 unless it has 16 bits.
//
//	file                                      stored as
//	an upright JPEG of that size              it is, without its metadata
//	another lossy file, at most halved        a JPEG
//	an upright PNG of that size, below 1 MiB  it is
//	any other                                 a PNG
//
// A photograph that is scaled down further gains fine detail in its colours, which a JPEG would lose.
func convert(content []byte, file *imagefile.File) (_ loop.Member, usedBits int, _ error) {
	img, err := imagefile.Decode(content, maxSourcePixels)
	if err != nil {
		return loop.Member{}, 0, err
	}
	size := img.Bounds().Size()
	_, isYCbCr := img.(*image.YCbCr)
	_, isGrey := img.(*image.Gray)
	isLossy := isYCbCr || (isGrey && file.Format == "jpeg")
	isReady := storedSize(size) == size && file.Orientation == 1

	if isLossy && isReady {
		if stripped := imagefile.StripJPEG(content); stripped != nil {
			return loop.Member{Ext: "image.jpg", Bytes: stripped}, 0, nil
		}
	}

	stored := scaled(img)
	_, brightest, _ := imagefile.ValueRange(stored) // 0 for an 8-bit image
	usedBits = bits.Len(uint(brightest))

	var out bytes.Buffer
	switch {
	case isLossy && max(size.X, size.Y) <= 2*storedSide:
		err = jpeg.Encode(&out, imagefile.Upright(stored, content), &jpeg.Options{Quality: storedQuality})
		return loop.Member{Ext: "image.jpg", Bytes: out.Bytes()}, 0, err
	case file.Format == "png" && isReady && len(content) < 1<<20:
		return loop.Member{Ext: "image.png", Bytes: content}, usedBits, nil
	}
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	err = encoder.Encode(&out, imagefile.Upright(stored, content))
	return loop.Member{Ext: "image.png", Bytes: out.Bytes()}, usedBits, err
}

// scaled returns an RGB copy of an image at its storedSize. It copies the image even if its size stays the same:
// package png would encode a decoded JPEG with 16 bits per value, and previews stretch the contrast of such images.
func scaled(img image.Image) draw.Image {
	bounds := image.Rectangle{Max: storedSize(img.Bounds().Size())}
	var stored draw.Image
	switch img.(type) {
	case *image.Gray16, *image.RGBA64, *image.NRGBA64: // sensors often use only the low bits
		stored = image.NewRGBA64(bounds)
	default:
		stored = image.NewRGBA(bounds)
	}

	if bounds.Size() == img.Bounds().Size() {
		draw.Draw(stored, bounds, img, img.Bounds().Min, draw.Src)
	} else {
		draw.BiLinear.Scale(stored, bounds, img, img.Bounds(), draw.Src, nil)
	}
	return stored
}
