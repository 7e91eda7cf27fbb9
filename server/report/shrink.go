package report

import (
	"image"

	"golang.org/x/image/draw"
)

// shrink scales an image down to at most size pixels per side. A smaller image is unchanged.
func shrink(img image.Image, size int) image.Image {
	bounds := img.Bounds()
	longer := max(bounds.Dx(), bounds.Dy())
	if longer <= size {
		return img
	}

	out := image.NewRGBA(image.Rect(0, 0, max(1, bounds.Dx()*size/longer), max(1, bounds.Dy()*size/longer)))
	// The kernel's time grows with the source, and a mean over blocks first leaves it few pixels.
	middle := out.Rect.Max.Mul(2)
	isLarge := bounds.Dx() >= 2*middle.X && bounds.Dy() >= 2*middle.Y
	if isLarge && bounds.Min == (image.Point{}) {
		img = blockMeans(img, middle)
	}
	draw.CatmullRom.Scale(out, out.Bounds(), img, img.Bounds(), draw.Src, nil)
	return out
}

// blockMeans reduces an image to at most half its size. It returns an image of an unusual kind as it is.
func blockMeans(img image.Image, size image.Point) image.Image {
	from := img.Bounds().Max
	bounds := image.Rectangle{Max: size}
	switch img := img.(type) {
	case *image.Gray:
		out := image.NewGray(bounds)
		plane{img.Pix, img.Stride, from, 1}.reduceInto(out.Pix, size)
		return out
	case *image.RGBA:
		out := image.NewRGBA(bounds)
		plane{img.Pix, img.Stride, from, 4}.reduceInto(out.Pix, size)
		return out
	case *image.YCbCr:
		last := img.COffset(from.X-1, from.Y-1)
		chroma := image.Pt(last%img.CStride+1, last/img.CStride+1)
		out := image.NewYCbCr(bounds, image.YCbCrSubsampleRatio444)
		plane{img.Y, img.YStride, from, 1}.reduceInto(out.Y, size)
		plane{img.Cb, img.CStride, chroma, 1}.reduceInto(out.Cb, size)
		plane{img.Cr, img.CStride, chroma, 1}.reduceInto(out.Cr, size)
		return out
	}
	return img
}

// plane has pixels of one byte for each channel.
type plane struct {
	pix      []byte
	stride   int
	size     image.Point
	channels int
}

// reduceInto writes the mean of each block into out, whose rows have no padding.
func (p plane) reduceInto(out []byte, size image.Point) {
	// span returns the pixels of the i-th of some blocks, which are at least one.
	span := func(i, blocks, pixels int) (from, to int) {
		from = i * pixels / blocks
		return from, max(from+1, (i+1)*pixels/blocks)
	}

	columns := make([]int, p.size.X*p.channels)
	for y := range size.Y {
		top, bottom := span(y, size.Y, p.size.Y)
		clear(columns)
		for row := top; row < bottom; row++ {
			for i, value := range p.pix[row*p.stride:][:len(columns)] {
				columns[i] += int(value)
			}
		}

		for x := range size.X {
			left, right := span(x, size.X, p.size.X)
			pixels := (right - left) * (bottom - top)
			for channel := range p.channels {
				sum := pixels / 2 // rounds to the nearest value
				for column := left; column < right; column++ {
					sum += columns[column*p.channels+channel]
				}
				out[(y*size.X+x)*p.channels+channel] = byte(sum / pixels)
			}
		}
	}
}
