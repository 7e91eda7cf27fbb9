package artifacts

import (
	"encoding/binary"
	"image"
	"image/color"
	"image/draw"
	"math/bits"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// Image holds what the scores need of an image: its luma (brightness), and histograms of its colours. A level is 1/255
// of white, whatever the bit depth.
type Image struct {
	width, height int
	// luma has 16 bits per pixel, in row-major order.
	luma []uint16
	// transparent marks the wholly transparent pixels. It is nil if there are none.
	transparent []bool
	// histograms has a histogram of the visible pixels for each colour channel, with 256 or 65,536 entries.
	histograms [][]uint32
	// level is the size of a level in units of luma. It does not depend on the pixels, so that noise is comparable
	// between a dark image and a bright one.
	level float64
	// step equals level, except in a 16-bit image whose significant bits are not given. There it is inferred from the
	// pixels (see inferStep), so that data of a lower bit depth is judged by its own levels.
	step float64
}

// New reads an image. significant is the number of low bits that a 16-bit image uses, such as 12 for values up to
// 4,095; 0 means that it is not known. It is ignored for other images.
func New(img image.Image, significant int) *Image {
	b := img.Bounds()

	// 257 is 65,535 / 255: one 8-bit level in 16-bit luma.
	p := &Image{
		width:  b.Dx(),
		height: b.Dy(),
		luma:   make([]uint16, b.Dx()*b.Dy()),
		level:  257,
		step:   257,
	}

	channels := 3
	histogramSize := 1 << 8
	switch img.(type) {
	case *image.Gray:
		channels = 1
	case *image.Gray16:
		channels = 1
		histogramSize = 1 << 16
	case *image.RGBA64, *image.NRGBA64:
		histogramSize = 1 << 16
	}

	for range channels {
		p.histograms = append(p.histograms, make([]uint32, histogramSize))
	}

	p.read(img)

	// A 16-bit image may use fewer bits, which makes its levels smaller.
	switch {
	case histogramSize == 1<<8:
	case significant > 0:
		p.level = float64(int(1)<<significant-1) / 255
		p.step = p.level
	default:
		p.step = inferStep(p.histograms)
	}
	return p
}

// read fills luma, transparent and histograms.
func (p *Image) read(img image.Image) {
	if planar, ok := img.(*image.YCbCr); ok {
		p.readYCbCr(planar)
		return
	}

	b := img.Bounds()
	var palette [256]color.NRGBA
	if img, ok := img.(*image.Paletted); ok {
		for i, c := range lists.Head(img.Palette, len(palette)) {
			palette[i] = color.NRGBAModel.Convert(c).(color.NRGBA)
		}
	}

	// Read the common image types directly from their bytes: img.At would allocate for every pixel. RGBA types are
	// premultiplied by alpha, and NRGBA types are not. Converting a histogram to an array drops its bounds checks.
	const premultiplied, straight = true, false
	var converted []byte
	for y := b.Min.Y; y < b.Max.Y; y++ {
		at := (y - b.Min.Y) * p.width
		luma := p.luma[at:][:p.width]
		switch img := img.(type) {
		case *image.Gray:
			histogram := (*[1 << 8]uint32)(p.histograms[0])
			for x, v := range img.Pix[img.PixOffset(b.Min.X, y):][:p.width] {
				luma[x] = 257 * uint16(v)
				histogram[v]++
			}
		case *image.Gray16:
			readGrey16(luma, (*[1 << 16]uint32)(p.histograms[0]), img.Pix[img.PixOffset(b.Min.X, y):])
		case *image.RGBA:
			p.read8(at, img.Pix[img.PixOffset(b.Min.X, y):], premultiplied)
		case *image.NRGBA:
			p.read8(at, img.Pix[img.PixOffset(b.Min.X, y):], straight)
		case *image.RGBA64:
			p.read16(at, img.Pix[img.PixOffset(b.Min.X, y):], premultiplied)
		case *image.NRGBA64:
			p.read16(at, img.Pix[img.PixOffset(b.Min.X, y):], straight)
		case *image.Paletted:
			converted = converted[:0]
			for _, index := range img.Pix[img.PixOffset(b.Min.X, y):][:p.width] {
				c := palette[index]
				converted = append(converted, c.R, c.G, c.B, c.A)
			}
			p.read8(at, converted, straight)
		default: // package draw converts a row without an allocation per pixel
			converted = slices.Grow(converted[:0], 4*p.width)[:4*p.width]
			row := &image.RGBA{Pix: converted, Stride: len(converted), Rect: image.Rect(b.Min.X, y, b.Max.X, y+1)}
			draw.Draw(row, row.Rect, img, row.Rect.Min, draw.Src)
			p.read8(at, row.Pix, premultiplied)
		}
	}
}

// readGrey16 reads a row of 16-bit grey, four pixels at a time.
func readGrey16(luma []uint16, histogram *[1 << 16]uint32, row []byte) {
	for ; len(luma) >= 4 && len(row) >= 8; luma, row = luma[4:], row[8:] {
		word := binary.BigEndian.Uint64(row)
		luma[0] = uint16(word >> 48)
		luma[1] = uint16(word >> 32)
		luma[2] = uint16(word >> 16)
		luma[3] = uint16(word)
		histogram[uint16(word>>48)]++
		histogram[uint16(word>>32)]++
		histogram[uint16(word>>16)]++
		histogram[uint16(word)]++
	}
	for x := range luma {
		luma[x] = binary.BigEndian.Uint16(row[2*x:])
		histogram[luma[x]]++
	}
}

// The weights of ITU-R BT.601, which sum to 65,536.
const redWeight, greenWeight, blueWeight = 19595, 38470, 7471

// read8 reads a row of 8-bit RGBA pixels, whose first has the index at. A translucent pixel's luma is multiplied by its
// alpha, as if it lay on black, unless its colours are premultiplied already.
func (p *Image) read8(at int, row []byte, premultiplied bool) {
	luma := p.luma[at:][:p.width]
	reds := (*[1 << 8]uint32)(p.histograms[0])
	greens := (*[1 << 8]uint32)(p.histograms[1])
	blues := (*[1 << 8]uint32)(p.histograms[2])
	for x := range luma {
		c := (*[4]byte)(row[4*x:])
		red := c[0]
		green := c[1]
		blue := c[2]
		alpha := c[3]
		v := lumaOf8(red, green, blue)
		if alpha == 0 {
			p.markTransparent(at + x)
			continue
		}
		if alpha != 0xff && !premultiplied {
			v = v * uint32(alpha) / 0xff
		}

		luma[x] = uint16(v)
		reds[red]++
		greens[green]++
		blues[blue]++
	}
}

// readYCbCr reads a decoded JPEG, as read8 would read its 8-bit colours.
func (p *Image) readYCbCr(img *image.YCbCr) {
	reds := (*[1 << 8]uint32)(p.histograms[0])
	greens := (*[1 << 8]uint32)(p.histograms[1])
	blues := (*[1 << 8]uint32)(p.histograms[2])
	row := imagefile.NewColourRow(p.width)
	for y := range p.height {
		row.Clear()
		row.Add(img, img.Rect.Min.Y+y, 1)

		luma := p.luma[y*p.width:][:p.width]
		redRow := row[0][:len(luma)]
		greenRow := row[1][:len(luma)]
		blueRow := row[2][:len(luma)]
		for x := range luma {
			red := uint8(redRow[x] >> 8)
			green := uint8(greenRow[x] >> 8)
			blue := uint8(blueRow[x] >> 8)
			luma[x] = uint16(lumaOf8(red, green, blue))
			reds[red]++
			greens[green]++
			blues[blue]++
		}
	}
}

// lumaOf8 returns the 16-bit luma of an 8-bit colour.
func lumaOf8(red, green, blue uint8) uint32 {
	return 257 * (redWeight*uint32(red) + greenWeight*uint32(green) + blueWeight*uint32(blue)) >> 16
}

// read16 is read8 for 16 bits.
func (p *Image) read16(at int, row []byte, premultiplied bool) {
	luma := p.luma[at:][:p.width]
	for x := range luma {
		c := binary.BigEndian.Uint64(row[8*x:])
		red := uint16(c >> 48)
		green := uint16(c >> 32)
		blue := uint16(c >> 16)
		alpha := uint16(c)
		v := (redWeight*uint32(red) + greenWeight*uint32(green) + blueWeight*uint32(blue)) >> 16
		if alpha == 0 {
			p.markTransparent(at + x)
			continue
		}
		if !premultiplied {
			v = v * uint32(alpha) / 0xffff
		}

		luma[x] = uint16(v)
		p.histograms[0][red]++
		p.histograms[1][green]++
		p.histograms[2][blue]++
	}
}

func (p *Image) markTransparent(index int) {
	if p.transparent == nil {
		p.transparent = make([]bool, len(p.luma))
	}
	p.transparent[index] = true
}

// inferStep returns the size of a level in 16-bit data of unknown origin. Data of 8 to 14 bits is stored in the low
// bits, shifted to the high bits, or scaled to the whole range. A level is 1/255 of the smallest range that holds the
// values, and at least the spacing of a grid on which they all lie: otherwise the gaps in a dark 8-bit image that was
// converted to 16 bits would count as banding.
func inferStep(histograms [][]uint32) float64 {
	union := 0 // the bitwise OR of all values, which has as many bits as the highest
	for _, channel := range histograms {
		for v, n := range channel {
			union |= v & int(-int64(n)>>63) // v if n > 0, without a branch
		}
	}

	// Data in the low bits: white is the largest value of as many bits as are in use.
	usedBits := max(8, bits.Len(uint(union)))
	step := float64((int(1)<<usedBits)-1) / 255

	// Data shifted to the high bits: the low bits of all values are 0.
	shift := min(8, bits.TrailingZeros(uint(union)))
	step = max(step, float64(int(1)<<shift))

	// Scaled data: take the lowest depth that explains all values.
	for depth := 8; depth <= 14; depth++ {
		if white := 1<<depth - 1; scaledFrom(histograms, white) {
			return max(step, 0xffff/float64(white))
		}
	}
	return step
}

// scaledFrom reports whether all values result from scaling integers up to white to 16 bits, with any rounding.
func scaledFrom(histograms [][]uint32, white int) bool {
	for _, channel := range histograms {
		for v, n := range channel {
			if n == 0 {
				continue
			}
			// v·white/65535 must be nearly whole: v is less than 1 away from an exactly scaled integer.
			if rest := v * white % 0xffff; min(rest, 0xffff-rest) >= white {
				return false
			}
		}
	}
	return true
}

// laplacian writes the first len(out) values of row y of L, the luma filtered by [1 -2 1] along both axes. L has two
// rows and two columns fewer than the image. It is 0 wherever the luma is linear along one axis.
func (p *Image) laplacian(out []int32, y int) {
	// left, middle and right are the vertical second differences of three adjacent columns.
	above := p.luma[y*p.width:]
	row := p.luma[(y+1)*p.width:]
	below := p.luma[(y+2)*p.width:]
	left := int32(above[0]) - 2*int32(row[0]) + int32(below[0])
	middle := int32(above[1]) - 2*int32(row[1]) + int32(below[1])

	// Slices of equal length, so that the loop needs no bounds checks.
	above = above[2:][:len(out)]
	row = row[2:][:len(out)]
	below = below[2:][:len(out)]
	for x := range out {
		right := int32(above[x]) - 2*int32(row[x]) + int32(below[x])
		out[x] = left - 2*middle + right
		left = middle
		middle = right
	}
}

// abs returns the absolute value without a branch, which noise would make unpredictable.
func abs(v int32) int32 {
	sign := v >> 31 // -1 if v is negative, and otherwise 0
	return (v ^ sign) - sign
}
