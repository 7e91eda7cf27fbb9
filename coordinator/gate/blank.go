package gate

import (
	"context"
	"fmt"
	"image"
	"image/color"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/loop"
)

// Blank is the gate "blank": it rejects images of one flat colour, or nearly so. An image is blank if no channel spans
// more than blankLevels from its darkest to its brightest pixel. The range of a 16-bit image is that of the bits that it
// uses.
//
// The threshold allows only for the rounding and dithering of a flat colour, because a gate that rejects more than
// failed renderings would filter out whole slices. A saturated, foggy or dark image still has noise: with a standard
// deviation of one 8-bit level, 256 pixels span fewer than 3 levels with a probability of about 1e-40. The range is
// used because aggregate statistics, such as the standard deviation, would treat a small object on a plain background
// as blank.
type Blank struct{}

// blankLevels is the largest range of a blank image, in 8-bit levels.
const blankLevels = 2

// Name is "blank".
func (Blank) Name() string { return "blank" }

// Members returns the files that the gate requires.
func (Blank) Members() []string { return []string{anyImage} }

// Judge checks the image. Its score "range" is the largest range of a channel, as a fraction of the full range: 0 is
// constant, 1 is black and white.
func (Blank) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	decoded, err := s.mainImage()
	if err != nil {
		return false, err.Error(), nil, nil //nolint:nilerr // a broken image is a verdict, not a failure of the gate
	}

	span, level := spanOf(decoded)
	scores := []loop.Score{{Name: "range", Value: min(1, float64(span)/float64(255*level))}}
	if span <= blankLevels*level {
		levels := (span + level - 1) / level // rounded up
		return false, fmt.Sprintf("%s is blank: no channel spans more than %d of 255 levels",
			s.shownFile().Ext, levels), scores, nil
	}
	return true, "", scores, nil
}

// isFlat reports whether no channel of an image spans more than a number of 8-bit levels. The middle row decides about
// most images, because the span of the whole is at least that of a part, and a level is at most 257.
func isFlat(img image.Image, levels uint32) bool {
	if whole, ok := img.(interface {
		SubImage(image.Rectangle) image.Image
	}); ok {
		row := img.Bounds()
		row.Min.Y += row.Dy() / 2
		row.Max.Y = row.Min.Y + 1
		if rangeOf(whole.SubImage(row)) > levels*257 {
			return false
		}
	}
	span, level := spanOf(img)
	return span <= levels*level
}

// spanOf returns the largest range of an image's channels, and the value of one 8-bit level. Both are 16-bit values,
// in which a level is 257, or less if the image uses only the low bits.
func spanOf(img image.Image) (span, level uint32) {
	level = 257
	low, high, is16Bit := imagefile.ValueRange(img)
	if is16Bit {
		level = uint32(imagefile.WhiteFor(high) / 255)
	}
	if _, isGrey16 := img.(*image.Gray16); isGrey16 {
		return uint32(high - low), level
	}
	return rangeOf(img), level
}

// rangeOf returns the largest 16-bit range of any channel. Colours are alpha-premultiplied, so invisible pixels do not
// count.
func rangeOf(img image.Image) uint32 {
	e := extremes{low: [4]uint32{0xffff, 0xffff, 0xffff, 0xffff}}
	b := img.Bounds()
	var converted *imagefile.ColourRow

	// Scan row by row, and stop once a channel spans the full range. Multiplying by 257 scales 8 bits to 16.
	for y := b.Min.Y; y < b.Max.Y && e.widest() < 0xffff; y++ {
		switch img := img.(type) { // the common formats need no interface call per pixel
		case *image.Gray:
			row := img.Pix[img.PixOffset(b.Min.X, y):][:b.Dx()]
			e.add(0, 257*uint32(slices.Min(row)), 257*uint32(slices.Max(row)))
		case *image.YCbCr:
			if converted == nil {
				converted = imagefile.NewColourRow(b.Dx())
			}
			converted.Clear()
			converted.Add(img, y, 1)
			e.addColours(converted)
		case *image.RGBA:
			e.addRGBA(img.Pix[img.PixOffset(b.Min.X, y):][:4*b.Dx()])
		case *image.NRGBA:
			e.addNRGBA(img.Pix[img.PixOffset(b.Min.X, y):][:4*b.Dx()])
		case image.RGBA64Image: // unlike At, RGBA64At does not allocate
			for x := b.Min.X; x < b.Max.X; x++ {
				e.addPixel(img.RGBA64At(x, y).RGBA())
			}
		default:
			for x := b.Min.X; x < b.Max.X; x++ {
				e.addPixel(img.At(x, y).RGBA())
			}
		}
	}

	return e.widest()
}

// extremes holds the lowest and the highest 16-bit value of each channel.
type extremes struct{ low, high [4]uint32 }

func (e *extremes) add(channel int, low, high uint32) {
	e.low[channel] = min(e.low[channel], low)
	e.high[channel] = max(e.high[channel], high)
}

func (e *extremes) addPixel(red, green, blue, alpha uint32) {
	e.add(0, red, red)
	e.add(1, green, green)
	e.add(2, blue, blue)
	e.add(3, alpha, alpha)
}

// addColours adds a row of a decoded JPEG, which is opaque.
func (e *extremes) addColours(row *imagefile.ColourRow) {
	for channel, values := range row {
		low := e.low[channel]
		high := e.high[channel]
		for _, v := range values {
			low = min(low, v)
			high = max(high, v)
		}
		e.add(channel, low, high)
	}
}

func (e *extremes) addRGBA(row []byte) {
	for channel := range 4 {
		low, high := byteRange(row[channel:])
		e.add(channel, 257*low, 257*high)
	}
}

// addNRGBA adds a row that is not premultiplied. An opaque row needs no conversion.
func (e *extremes) addNRGBA(row []byte) {
	if alpha, _ := byteRange(row[3:]); alpha == 0xff {
		e.addRGBA(row)
		return
	}
	for ; len(row) >= 4; row = row[4:] {
		e.addPixel(color.NRGBA{R: row[0], G: row[1], B: row[2], A: row[3]}.RGBA())
	}
}

// byteRange returns the extremes of every fourth byte.
func byteRange(row []byte) (low, high uint32) {
	low = 0xff
	for i := 0; i < len(row); i += 4 {
		low = min(low, uint32(row[i]))
		high = max(high, uint32(row[i]))
	}
	return low, high
}

// widest returns the largest range of any channel.
func (e *extremes) widest() uint32 {
	span := uint32(0)
	for c := range e.low {
		if e.high[c] > e.low[c] {
			span = max(span, e.high[c]-e.low[c])
		}
	}
	return span
}
