package camera

import "image"

// band is the part of an image that JPEG compresses at once: 8 rows of grey, or 16 rows of colour, whose chroma has
// half the resolution. It is padded to whole squares, by repeating the image's edges.
type band struct {
	size   image.Point // of the image
	height int
	// strips holds grey, or the upper luma, the lower luma, Cb and Cr.
	strips []*strip
	// colours holds one row of each of the image's channels, and chroma the Cb and Cr of two rows.
	colours, chroma [][]int32
}

// yCbCrWeights has the weights of red, green and blue in JFIF's Y, Cb and Cr, and rgbWeights has those of Y, Cb and Cr
// in red, green and blue. They have 16 fractional bits, and are rounded as in the standard library.
var (
	yCbCrWeights = [3][3]int32{{19595, 38470, 7471}, {-11056, -21712, 32768}, {32768, -27440, -5328}}
	rgbWeights   = [3][3]int32{{0x10101, 0, 91881}, {0x10101, -22554, -46802}, {0x10101, 116130, 0}}
)

func newBand(size image.Point, channels int, h *jpegHeader) *band {
	b := &band{size: size, height: blockSide}
	if channels > 1 {
		b.height *= 2
	}
	width := (size.X + b.height - 1) / b.height * b.height
	b.colours = newRows[int32](channels, width)
	b.strips = []*strip{newStrip(width, &h.steps[0])}
	if channels > 1 {
		b.chroma = newRows[int32](4, width)
		b.strips = append(b.strips,
			newStrip(width, &h.steps[0]), newStrip(width/2, &h.steps[1]), newStrip(width/2, &h.steps[1]))
	}
	return b
}

// quantise computes the coefficients of the band that starts at the row top. read gives 8-bit values of the image.
func (b *band) quantise(top int, read func(out []int32, channel, y int)) {
	for y := range b.height {
		for c, row := range b.colours {
			read(row[:b.size.X], c, min(top+y, b.size.Y-1))
			fill(row[b.size.X:], row[b.size.X-1])
		}
		b.setRow(y)
	}
	for _, s := range b.strips {
		s.quantise()
	}
}

// setRow converts b.colours to a row of the strips. Rows must be set in order.
func (b *band) setRow(y int) {
	luma := b.strips[y/blockSide].pixels[y%blockSide]
	if len(b.colours) == 1 {
		sumRows(luma, b.colours[0], luma, fixedSum{a: 1, offset: -128})
		return
	}

	const half = 1 << 15
	convertColour(luma, b.colours, yCbCrWeights[0], half-128<<16)
	for c, s := range b.strips[2:] {
		row := b.chroma[2*(y%2)+c]
		convertColour(row, b.colours, yCbCrWeights[1+c], half)
		clampInts(row, -128, 127)
		if y%2 == 1 { // average squares of 2 x 2 pixels
			sumRows(row, row, b.chroma[c], fixedSum{a: 1, b: 1})
			sumRows(b.chroma[c][:len(row)-1], row, row[1:], fixedSum{a: 1, b: 1, offset: 2, shift: 2})
			deinterleave(s.pixels[y/2], b.chroma[c], 2)
		}
	}
}

// row returns the 8-bit colours of a row of the restored strips, until the next call. Rows must be read in order.
func (b *band) row(y int) [][]int32 {
	luma := b.strips[y/blockSide].pixels[y%blockSide]
	if len(b.colours) == 1 {
		sumRows(b.colours[0], luma, luma, fixedSum{a: 1, offset: 128})
		return b.colours
	}

	if y%2 == 0 {
		for c, s := range b.strips[2:] {
			interleave(b.chroma[c], s.pixels[y/2], 2)
			interleave(b.chroma[c][1:], s.pixels[y/2], 2)
		}
	}
	for c, row := range b.colours {
		convertColour(row, [][]int32{luma, b.chroma[0], b.chroma[1]}, rgbWeights[c], 128*rgbWeights[c][0])
		clampInts(row, 0, 0xff)
	}
	return b.colours
}

func convertColour(out []int32, channels [][]int32, weights [3]int32, offset int32) {
	sumRows(out, channels[0], channels[1], fixedSum{a: weights[0], b: weights[1]})
	sumRows(out, out, channels[2], fixedSum{a: 1, b: weights[2], offset: offset, shift: 16})
}
