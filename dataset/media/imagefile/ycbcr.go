package imagefile

import "image"

// ChromaShift says how an image's chroma is subsampled: one value serves 2^X by 2^Y pixels.
func ChromaShift(img *image.YCbCr) image.Point {
	switch img.SubsampleRatio {
	case image.YCbCrSubsampleRatio422:
		return image.Pt(1, 0)
	case image.YCbCrSubsampleRatio420:
		return image.Pt(1, 1)
	case image.YCbCrSubsampleRatio440:
		return image.Pt(0, 1)
	case image.YCbCrSubsampleRatio411:
		return image.Pt(2, 0)
	case image.YCbCrSubsampleRatio410:
		return image.Pt(2, 1)
	default:
		return image.Point{}
	}
}

// The factors by which JFIF converts luma, and chroma minus 128, to colours. Shifting a sum by 8 bits and clipping it
// gives the 16-bit value of the standard library.
const (
	lumaFactor = 0x10101
	redPerCr   = 91881
	greenPerCb = -22554
	greenPerCr = -46802
	bluePerCb  = 116130
)

// ColourRow has a weighted sum of rows of a decoded JPEG: the 16-bit reds, greens and blues of each column. The weights
// may add up to 65,536, which is more than a JPEG has rows.
//
// Averaging the planes before the conversion would be faster, but would differ where a colour is clipped, as in dark,
// noisy or saturated images.
type ColourRow [3][]uint32

// NewColourRow returns a row of zeros.
func NewColourRow(width int) *ColourRow {
	return &ColourRow{make([]uint32, width), make([]uint32, width), make([]uint32, width)}
}

// Clear sets all sums to 0.
func (r *ColourRow) Clear() {
	for _, channel := range r {
		clear(channel)
	}
}

// Add adds row y of an image of the same width, with exactly the colours that img.At gives.
func (r *ColourRow) Add(img *image.YCbCr, y int, weight uint32) {
	shift := ChromaShift(img).X
	left := img.Rect.Min.X
	phase := left % (1 << shift) // a tile may begin among the pixels that share a chroma value
	lumas := img.Y[img.YOffset(left, y):][:len(r[0])]
	cbs := img.Cb[img.COffset(left, y):]
	crs := img.Cr[img.COffset(left, y):]

	// The pixels from first to end are added in groups, which begin with a chroma value.
	first := min(len(lumas), -phase&(1<<shift-1))
	rest := ColourRow{r[0][first:], r[1][first:], r[2][first:]}
	end := first + addGroups(lumas[first:], cbs[min(1, phase):], crs[min(1, phase):], shift, weight, &rest)

	clip := func(v int32) uint32 { return uint32(min(max(v>>8, 0), 0xffff)) }
	add := func(x int) {
		luma := int32(lumas[x]) * lumaFactor
		cb := int32(cbs[(phase+x)>>shift]) - 128
		cr := int32(crs[(phase+x)>>shift]) - 128
		r[0][x] += weight * clip(luma+redPerCr*cr)
		r[1][x] += weight * clip(luma+greenPerCb*cb+greenPerCr*cr)
		r[2][x] += weight * clip(luma+bluePerCb*cb)
	}
	for x := range first {
		add(x)
	}
	for x := end; x < len(lumas); x++ {
		add(x)
	}
}
