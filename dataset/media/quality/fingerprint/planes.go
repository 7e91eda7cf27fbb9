package fingerprint

import (
	"encoding/binary"
	"fmt"
	"image"
	"io"

	"hone/dataset/media/imagefile"
)

// This file reads the planes of an image as they are: a grey image's only one, or a decoded JPEG's luma and chroma.

// plane is a rectangle of 8-bit values, or of big-endian 16-bit ones.
type plane struct {
	pix        []byte
	stride     int
	size       image.Point
	valueBytes int
}

// row returns a row without the padding that decoders add.
func (p *plane) row(y int) []byte { return p.pix[y*p.stride:][:p.size.X*p.valueBytes] }

// greyPlane returns the plane of a grey image, or else nil.
func greyPlane(img image.Image) *plane {
	switch img := img.(type) {
	case *image.Gray:
		return &plane{img.Pix, img.Stride, img.Rect.Size(), 1}
	case *image.Gray16:
		return &plane{img.Pix, img.Stride, img.Rect.Size(), 2}
	}
	return nil
}

// planesOf returns the planes Y, Cb and Cr.
func planesOf(img *image.YCbCr) []*plane {
	shift := imagefile.ChromaShift(img)
	first := img.Rect.Min
	last := img.Rect.Max.Sub(image.Pt(1, 1))
	chromaSize := image.Pt(last.X>>shift.X-first.X>>shift.X+1, last.Y>>shift.Y-first.Y>>shift.Y+1)
	return []*plane{
		{img.Y, img.YStride, img.Rect.Size(), 1},
		{img.Cb, img.CStride, chromaSize, 1},
		{img.Cr, img.CStride, chromaSize, 1},
	}
}

// sum returns the sum of a rectangle, in 16-bit values.
func (p *plane) sum(r image.Rectangle) (sum int64) {
	for y := r.Min.Y; y < r.Max.Y; y++ {
		values := p.pix[y*p.stride+r.Min.X*p.valueBytes:][:r.Dx()*p.valueBytes]
		if p.valueBytes == 1 {
			sum += level * sum8(values)
		} else {
			sum += sum16(values)
		}
	}
	return sum
}

// sum8 adds bytes. It adds the neighbours within a word, and the multiplication adds those four sums in the top lane.
func sum8(values []byte) (sum int64) {
	const lanes = 0x00ff00ff00ff00ff
	for ; len(values) >= 8; values = values[8:] {
		word := binary.LittleEndian.Uint64(values)
		sum += int64((word&lanes + word>>8&lanes) * 0x0001000100010001 >> 48)
	}
	for _, value := range values {
		sum += int64(value)
	}
	return sum
}

// sum16 is sum8 for 16-bit values.
func sum16(values []byte) (sum int64) {
	const lanes = 0x0000ffff0000ffff
	for ; len(values) >= 8; values = values[8:] {
		word := binary.BigEndian.Uint64(values)
		sum += int64((word&lanes + word>>16&lanes) * 0x0000000100000001 >> 32)
	}
	for ; len(values) >= 2; values = values[2:] {
		sum += int64(binary.BigEndian.Uint16(values))
	}
	return sum
}

// addGrey fills the sums from a grey image.
func (s *sums) addGrey(p *plane) {
	total := int64(0)
	for j := range s.y.cells {
		for i := range s.x.cells {
			sum := p.sum(image.Rect(s.x.edges[i], s.y.edges[j], s.x.edges[i+1], s.y.edges[j+1]))
			s.cells[j][i] = lumaScale * sum
			total += sum
		}
	}
	s.colours = [3]int64{total, total, total}
}

// addYCbCr fills the sums from a decoded JPEG. It first adds the rows of each row of cells, which is vectorised.
func (s *sums) addYCbCr(img *image.YCbCr) {
	row := imagefile.NewColourRow(img.Rect.Dx())
	for j := range s.y.cells {
		row.Clear()
		for y := s.y.edges[j]; y < s.y.edges[j+1]; y++ {
			row.Add(img, img.Rect.Min.Y+y, 1)
		}

		for i := range s.x.cells {
			var colour [3]int64
			for c, channel := range row {
				for _, sum := range channel[s.x.edges[i]:s.x.edges[i+1]] {
					colour[c] += int64(sum)
				}
				s.colours[c] += colour[c]
			}
			s.cells[j][i] = luma(colour[0], colour[1], colour[2])
		}
	}
}

// WritePlanes is like [WritePixels], but writes a decoded JPEG's planes without converting them. The two give different
// digests.
func WritePlanes(digest io.Writer, img image.Image) error {
	var planes []*plane
	if grey := greyPlane(img); grey != nil {
		planes = []*plane{grey}
	} else if planar, ok := img.(*image.YCbCr); ok {
		planes = planesOf(planar)
	} else {
		return WritePixels(digest, img)
	}

	for _, p := range planes {
		if _, err := fmt.Fprintf(digest, "plane %d %d %d\n", p.valueBytes, p.size.X, p.size.Y); err != nil {
			return err
		}
		for y := range p.size.Y {
			if _, err := digest.Write(p.row(y)); err != nil {
				return err
			}
		}
	}
	return nil
}
