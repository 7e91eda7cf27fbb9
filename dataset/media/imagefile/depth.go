package imagefile

import (
	"encoding/binary"
	"image"
	"image/color"
	"iter"
	"math"
	"math/bits"
)

// Limits on the number of images that WhiteLevel reads.
const (
	maxProbed  = 1000
	maxShallow = 8 // if none of the first images has 16 bits, the set is assumed to have none
)

// WhiteLevel returns the value that stands for white in a set's 16-bit images, such as 4095 if they use the low 12
// bits, as sensors often do, or 0 if it finds no 16-bit image. A single image is not enough, since it may be dark.
func WhiteLevel(images iter.Seq[image.Image]) int {
	return CommonWhite(func(yield func(int) bool) {
		for img := range images {
			if !yield(WhiteOf(img)) {
				return
			}
		}
	})
}

// WhiteOf returns the white level of the least bit depth that holds an image's values, or 0 unless it has 16 bits.
func WhiteOf(img image.Image) int {
	if _, high, is16Bit := ValueRange(img); is16Bit {
		return WhiteFor(high)
	}
	return 0
}

// CommonWhite is [WhiteLevel] for a set of which [WhiteOf] each image is known.
func CommonWhite(levels iter.Seq[int]) int {
	white := 0
	count := 0
	for level := range levels {
		white = max(white, level)
		count++

		allShallow := white == 0 && count == maxShallow
		if white == math.MaxUint16 || count == maxProbed || allShallow {
			break
		}
	}
	return white
}

// MayHave16Bits reports whether a file may decode to a 16-bit image.
func (f *File) MayHave16Bits() bool {
	switch f.Model {
	case nil, color.Gray16Model, color.RGBA64Model, color.NRGBA64Model:
		return true
	}
	return false
}

// WhiteFor returns the white level of the smallest bit depth (8, 10, 12, 14 or 16) that can hold a value. For example,
// 3000 needs 12 bits, whose white is 4095.
func WhiteFor(value int) int {
	depth := max(8, bits.Len(uint(value)))
	return 1<<(depth+depth%2) - 1
}

// values16Bit yields, for every colour value of a 16-bit image, the image's own bytes from that value on, so that the
// caller can overwrite it. It skips alpha, and yields nothing for other images.
func values16Bit(img image.Image) iter.Seq[[]byte] {
	var pix []byte
	channels := 4
	switch img := img.(type) {
	case *image.Gray16:
		pix = img.Pix
		channels = 1
	case *image.RGBA64:
		pix = img.Pix
	case *image.NRGBA64:
		pix = img.Pix
	}

	return func(yield func([]byte) bool) {
		for i := 0; i < len(pix); i += 2 {
			isAlpha := i/2%channels == 3
			if !isAlpha && !yield(pix[i:]) {
				return
			}
		}
	}
}

// ValueRange returns the lowest and highest value of an image, if it has 16 bits.
func ValueRange(img image.Image) (low, high int, is16Bit bool) {
	if grey, ok := img.(*image.Gray16); ok && len(grey.Pix) > 0 {
		low, high = greyRange(grey.Pix)
		return low, high, true
	}

	low = math.MaxUint16
	for value := range values16Bit(img) {
		v := int(binary.BigEndian.Uint16(value))
		low = min(low, v)
		high = max(high, v)
		is16Bit = true
	}
	return min(low, high), high, is16Bit // without values, both are 0
}

// greyRange returns the extremes of big-endian 16-bit values.
func greyRange(pix []byte) (low, high int) {
	low = math.MaxUint16

	// Four values are compared with each other first, which shortens the chain of dependent instructions.
	for ; len(pix) >= 8; pix = pix[8:] {
		word := binary.BigEndian.Uint64(pix)
		a := int(word >> 48)
		b := int(uint16(word >> 32))
		c := int(uint16(word >> 16))
		d := int(uint16(word))
		low = min(low, min(min(a, b), min(c, d)))
		high = max(high, max(max(a, b), max(c, d)))
	}
	for ; len(pix) >= 2; pix = pix[2:] {
		value := int(binary.BigEndian.Uint16(pix))
		low = min(low, value)
		high = max(high, value)
	}
	return low, high
}

// Stretch rescales a 16-bit image in place, so that low is black and high is white. Other images are unchanged.
func Stretch(img image.Image, low, high int) {
	if high <= low || (high-low == math.MaxUint16 && low == 0) {
		return
	}
	for value := range values16Bit(img) {
		v := min(max(int(binary.BigEndian.Uint16(value)), low), high)
		binary.BigEndian.PutUint16(value, uint16(int64(v-low)*math.MaxUint16/int64(high-low)))
	}
}
