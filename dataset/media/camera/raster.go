package camera

import (
	"image"
	"image/color"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/imagefile/fastpng"
	"hone/loop"
)

// raster is an image in the type of its file.
type raster struct {
	size image.Point
	// channels is 1 for grey or a palette's index, 2 for grey and alpha, 3 for RGB, and 4 for RGB and alpha.
	channels int
	// depth is the number of bits per value.
	depth   int
	palette color.Palette
	// values holds the channels of each pixel, row by row. Colours are not multiplied by alpha.
	values []uint16
}

// The offsets of two fields in a PNG file, and the flags of its colour type.
const (
	pngDepthOffset = 24
	pngTypeOffset  = 25

	pngPalette = 1
	pngColour  = 2
	pngAlpha   = 4
)

// decode reads an image file, and turns it upright. If exact is set, the values are data: palette indices and values
// of fewer than 8 bits stay as they are. Otherwise they become 8-bit colours.
func decode(content []byte, exact bool) (*raster, error) {
	img, err := imagefile.Decode(content, loop.MaxPixels)
	if err != nil {
		return nil, err
	}

	r := typeOf(img)
	if fastpng.HasSignature(content) {
		// Package image has no type for grey with alpha, and an opaque image does not show that it has an alpha channel.
		colourType := content[pngTypeOffset]
		hasAlpha := r.hasAlpha() || colourType&pngAlpha != 0
		r.setChannels(colourType&pngColour != 0, hasAlpha)
	}
	if exact && r.channels == 1 && fastpng.HasSignature(content) {
		r.depth = int(content[pngDepthOffset])
	}
	if paletted, ok := img.(*image.Paletted); ok && exact {
		r = &raster{channels: 1, depth: 8, palette: paletted.Palette}
		img = &image.Gray{Pix: paletted.Pix, Stride: paletted.Stride, Rect: paletted.Rect}
	}

	r.read(imagefile.Upright(img, content))
	return r, nil
}

// typeOf returns an empty raster with the channels and depth of a decoded image.
func typeOf(img image.Image) *raster {
	r := &raster{depth: 8}
	model := img.ColorModel()
	switch img.(type) {
	case *image.Gray16, *image.RGBA64, *image.NRGBA64:
		r.depth = 16
	}

	transparency, ok := img.(interface{ Opaque() bool })
	_, isPaletted := model.(color.Palette)
	isGrey := !isPaletted && (model == color.GrayModel || model == color.Gray16Model)
	r.setChannels(!isGrey, ok && !transparency.Opaque())
	return r
}

func (r *raster) setChannels(hasColour, hasAlpha bool) {
	r.channels = 1
	if hasColour {
		r.channels = 3
	}
	if hasAlpha {
		r.channels++
	}
}

func (r *raster) hasAlpha() bool { return r.channels%2 == 0 }

func (r *raster) maxValue() int { return 1<<r.depth - 1 }

func (r *raster) row(y int) []uint16 { return r.values[y*r.size.X*r.channels:][:r.size.X*r.channels] }

// readRow fills out with one channel of a row.
func (r *raster) readRow(out []int32, channel, y int) {
	deinterleave(out, r.row(y)[channel:], r.channels)
}

// read sets the size and the values from an image.
func (r *raster) read(img image.Image) {
	bounds := img.Bounds()
	r.size = bounds.Size()
	r.values = make([]uint16, r.size.X*r.size.Y*r.channels)
	shift := 16 - r.depth
	for y := bounds.Min.Y; y < bounds.Max.Y; y++ {
		row := r.row(y - bounds.Min.Y)
		if r.depth == 8 && r.readCommonType(row, img, y) {
			continue
		}

		for x := range r.size.X {
			c := straightColour(img, bounds.Min.X+x, y)
			pixel := row[x*r.channels:]
			pixel[0] = c.R >> shift
			if r.channels >= 3 {
				pixel[1] = c.G >> shift
				pixel[2] = c.B >> shift
			}
			if r.hasAlpha() {
				pixel[r.channels-1] = c.A >> shift
			}
		}
	}
}

// readCommonType is the fast path of read for a row of 8-bit values. It reports whether it knows the image's type.
func (r *raster) readCommonType(out []uint16, img image.Image, y int) bool {
	left := img.Bounds().Min.X
	if grey, ok := img.(*image.Gray); ok && r.channels == 1 {
		deinterleave(out, grey.Pix[grey.PixOffset(left, y):], 1)
	} else if straight, ok := img.(*image.NRGBA); ok && r.channels == 4 {
		deinterleave(out, straight.Pix[straight.PixOffset(left, y):], 1)
	} else if opaque, ok := img.(*image.RGBA); ok && r.channels == 3 {
		readRGB(out, opaque.Pix[opaque.PixOffset(left, y):])
	} else if lossy, ok := img.(*image.YCbCr); ok && r.channels == 3 && left == 0 {
		readYCbCr(out, lossy, y)
	} else {
		return false
	}
	return true
}

func readRGB(out []uint16, rgba []byte) {
	for x := range len(out) / 3 {
		to := out[3*x : 3*x+3 : 3*x+3]
		from := rgba[4*x : 4*x+3 : 4*x+3]
		to[0] = uint16(from[0])
		to[1] = uint16(from[1])
		to[2] = uint16(from[2])
	}
}

// readYCbCr converts a row that starts at x = 0.
func readYCbCr(out []uint16, img *image.YCbCr, y int) {
	start := img.COffset(0, y)
	chromaPerFour := img.COffset(4, y) - start // pixels
	for x, luma := range img.Y[img.YOffset(0, y):][:len(out)/3] {
		at := start + x*chromaPerFour>>2
		red, green, blue := color.YCbCrToRGB(luma, img.Cb[at], img.Cr[at])
		to := out[3*x : 3*x+3 : 3*x+3]
		to[0] = uint16(red)
		to[1] = uint16(green)
		to[2] = uint16(blue)
	}
}

// straightColour returns a pixel's colour, not multiplied by alpha.
func straightColour(img image.Image, x, y int) color.NRGBA64 {
	const widen = 0x101 // from 8 to 16 bits
	switch img := img.(type) {
	case *image.NRGBA:
		c := img.NRGBAAt(x, y)
		return color.NRGBA64{R: widen * uint16(c.R), G: widen * uint16(c.G), B: widen * uint16(c.B), A: widen * uint16(c.A)}
	case *image.NRGBA64:
		return img.NRGBA64At(x, y)
	case image.RGBA64Image:
		if c := img.RGBA64At(x, y); c.A == 0xffff {
			return color.NRGBA64(c)
		}
	}

	// The conversion would lose the colour of a palette's transparent entry.
	if c, ok := img.At(x, y).(color.NRGBA); ok && c.A == 0 {
		return color.NRGBA64{R: widen * uint16(c.R), G: widen * uint16(c.G), B: widen * uint16(c.B)}
	}
	return color.NRGBA64Model.Convert(img.At(x, y)).(color.NRGBA64)
}

// image returns the raster with 8 bits per value. It must have at least 8, and no palette.
func (r *raster) image() image.Image {
	bounds := image.Rectangle{Max: r.size}
	shift := r.depth - 8
	if r.channels == 1 {
		grey := image.NewGray(bounds)
		for i, value := range r.values {
			grey.Pix[i] = uint8(value >> shift)
		}
		return grey
	}

	step := (r.channels - 1) / 2 // between red, green and blue: 0 for grey
	out := image.NewNRGBA(bounds)
	for i := range r.size.X * r.size.Y {
		pixel := r.values[i*r.channels:]
		for c := range 3 {
			out.Pix[4*i+c] = uint8(pixel[c*step] >> shift)
		}
		out.Pix[4*i+3] = 0xff
		if r.hasAlpha() {
			out.Pix[4*i+3] = uint8(pixel[r.channels-1] >> shift)
		}
	}
	if r.hasAlpha() {
		return out
	}
	return (*image.RGBA)(out) // equal without transparency, and encoders are faster with it
}
