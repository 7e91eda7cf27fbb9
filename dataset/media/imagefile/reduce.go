package imagefile

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"
	"math/bits"

	"golang.org/x/image/draw"

	"hone/loop"
)

const (
	// MaxPhotographPixels admits the photographs of any phone, and bounds the memory for a file with a false header.
	MaxPhotographPixels = 1 << 28
	// reducedSide limits the width and height of a reduced image, in pixels. Smaller images keep every pixel, so that
	// tiles of them can be compared with samples.
	reducedSide = 1024
	// reducedQuality is the quality of a JPEG that must be encoded again. It loses much less than a camera's does.
	reducedQuality = 95
)

// ReducedSize scales a size down to at most reducedSide pixels per side.
func ReducedSize(size image.Point) image.Point {
	longer := max(size.X, size.Y, reducedSide)
	return image.Pt(max(1, size.X*reducedSide/longer), max(1, size.Y*reducedSide/longer))
}

// Reduce returns the copy of an image file that is stored as a reference for likeness: upright, and of its ReducedSize.
// usedBits is 0 unless it has 16 bits. A copy that differs from the file records its [Origin].
//
//	file                                      stored as
//	an upright JPEG of that size              it is, without its metadata
//	another lossy file, at most halved        a JPEG
//	an upright PNG of that size, below 1 MiB  it is
//	any other                                 a PNG
//
// A photograph that is scaled down further gains fine detail in its colours, which a JPEG would lose.
func Reduce(content []byte) (_ loop.Member, usedBits int, _ error) {
	file, err := Open(content, MaxPhotographPixels)
	if err != nil {
		return loop.Member{}, 0, err
	}
	img, err := Decode(content, MaxPhotographPixels)
	if err != nil {
		return loop.Member{}, 0, err
	}
	size := img.Bounds().Size()
	_, isYCbCr := img.(*image.YCbCr)
	_, isGrey := img.(*image.Gray)
	isLossy := isYCbCr || (isGrey && file.Format == "jpeg")
	isReady := ReducedSize(size) == size && file.Orientation == 1

	if isLossy && isReady {
		if stripped := StripJPEG(content); stripped != nil {
			return loop.Member{Ext: "image.jpg", Bytes: DerivedFrom(content, stripped)}, 0, nil
		}
	}

	stored := scaled(img)
	_, brightest, _ := ValueRange(stored) // 0 for an 8-bit image
	usedBits = bits.Len(uint(brightest))

	switch {
	case isLossy && max(size.X, size.Y) <= 2*reducedSide:
		var out bytes.Buffer
		err = jpeg.Encode(&out, Upright(stored, content), &jpeg.Options{Quality: reducedQuality})
		if err != nil {
			return loop.Member{}, 0, err
		}
		return loop.Member{Ext: "image.jpg", Bytes: DerivedFrom(content, out.Bytes())}, 0, nil
	case file.Format == "png" && isReady && len(content) < 1<<20:
		return loop.Member{Ext: "image.png", Bytes: content}, usedBits, nil
	}

	encoded, err := EncodePNG(Upright(stored, content))
	if err != nil {
		return loop.Member{}, 0, err
	}
	return loop.Member{Ext: "image.png", Bytes: DerivedFrom(content, encoded)}, usedBits, nil
}

// scaled returns an RGB copy of an image at its ReducedSize. It copies the image even if its size stays the same:
// package png would encode a decoded JPEG with 16 bits per value, and previews stretch the contrast of such images.
func scaled(img image.Image) draw.Image {
	bounds := image.Rectangle{Max: ReducedSize(img.Bounds().Size())}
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

// EncodePNG encodes an image quickly. The bytes may depend on the version of Go.
func EncodePNG(img image.Image) ([]byte, error) {
	var file bytes.Buffer
	err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&file, img)
	return file.Bytes(), err
}
