package artifacts

import (
	"image"
	"math"

	"hone/internal/lists"
)

// A checkerboard pattern alternates from pixel to pixel, so it shows in the image's Fourier spectrum as a narrow peak
// at the highest possible frequency, half a cycle per pixel (the Nyquist frequency). The score compares that bin with
// its neighbours. Only about a hundred bins around each of three frequencies are needed, so [Image.spectra] computes
// them directly, in one pass over the pixels, in place of a full FFT. A Hann window fades the image towards its border,
// whose discontinuity would otherwise leak into every bin.

// radius is the largest distance, in frequency bins, of the neighbours that a peak is compared with.
const radius = 6

// Checkerboard returns the height of the highest peak at the Nyquist frequency, which transposed convolutions cause:
// the luma's Hann-windowed power at (½, ½), (½, 0) or (0, ½) cycles per pixel, over the mean power within 6 bins. White
// noise scores about 2, and more than 30 in fewer than one of 10,000 images of 32 x 32 pixels or more.
func (p *Image) Checkerboard() float64 {
	// With even sizes, the Nyquist frequency is a bin.
	width := p.width &^ 1
	height := p.height &^ 1
	if width < 8 || height < 8 {
		return 0
	}

	spectra := p.spectra(width, height)

	// The power of rounding to whole levels, so that a noise-free image does not divide by 0. p.step is the luma's
	// quantisation step, and rounding to it has the variance step²/12 per pixel.
	// The mean square of a Hann window is 3/8, or 9/64 over both axes.
	rounding := p.step * p.step / 12 * float64(width*height) * 9 / 64

	// In a small image the neighbours must stay clear of the low frequencies, which hold most of the power.
	reachX := min(radius, width/4)
	reachY := min(radius, height/4)
	score := 0.0

	// peak is the frequency along x and y, in half cycles per pixel. kx and ky are offsets from it, in bins.
	for _, peak := range []image.Point{{1, 1}, {1, 0}, {0, 1}} {
		spectrum := &spectra[peak.X][peak.Y]
		var neighbourPower, axisPower mean
		for kx := -reachX; kx <= reachX; kx++ {
			for ky := -reachY; ky <= reachY; ky++ {
				if max(kx, -kx, ky, -ky) < 2 { // the window spreads a peak over these bins
					continue
				}
				neighbourPower.add(spectrum.power(kx, ky))

				// A horizontal or vertical edge puts its power on a whole axis of the spectrum, and is no peak.
				onAxis := (peak.Y == 0 && ky == 0) || (peak.X == 0 && kx == 0)
				if onAxis {
					axisPower.add(spectrum.power(kx, ky))
				}
			}
		}
		score = max(score, spectrum.power(0, 0)/max(neighbourPower.value(), axisPower.value(), rounding))
	}

	return score
}

// mean is a running mean, which is 0 without values.
type mean struct{ sum, count float64 }

func (m *mean) add(v float64) {
	m.sum += v
	m.count++
}

func (m *mean) value() float64 { return m.sum / max(1, m.count) }

// spectrum holds the bins around one frequency, for horizontal offsets of 0 to radius and vertical offsets of -radius
// to radius. The others follow by symmetry, because the luma is real.
type spectrum [radius + 1][2*radius + 1]complex128

// power returns the squared magnitude of the bin at the offsets kx and ky.
func (s *spectrum) power(kx, ky int) float64 {
	if kx < 0 {
		kx = -kx
		ky = -ky
	}
	c := s[kx][radius+ky]
	return real(c)*real(c) + imag(c)*imag(c)
}

// basis holds the cosines and sines of the bins 0 to radius at one position, times the window. One more entry
// pads each to two vectors of four.
type basis struct{ cos, sin [radius + 2]float64 }

// basisAt returns the basis at a position along an axis of size pixels.
func basisAt(position, size int) (b basis) {
	sin, cos := math.Sincos(2 * math.Pi * float64(position) / float64(size))

	// z starts as the Hann window's value at the position, and each multiplication rotates it to the next bin.
	z := complex((1-cos)/2, 0)
	for k := range radius + 1 {
		b.cos[k] = real(z)
		b.sin[k] = imag(z)
		z *= complex(cos, sin)
	}
	return b
}

// spectra returns the windowed Fourier transform around (x/2, y/2) cycles per pixel, indexed by x and y; spectra[0][0]
// is left empty. The bin (kx, ky) is the sum over all pixels (px, py) of
//
//	luma · window · (-1)^(x·px + y·py) · exp(-2πi (kx·px/width + ky·py/height))
//
// Three things make that cheap:
//
//   - The sign depends only on the parities of px and py, so one transform per parity serves all three spectra.
//   - A pixel and its mirror image in the row share a basis, so only the left half is visited (transformRow).
//   - The bins ky and -ky have conjugate coefficients (addRow).
func (p *Image) spectra(width, height int) (spectra [2][2]spectrum) {
	// The basis of a very wide image is computed in chunks, to bound its memory.
	const chunkSize = 2048
	var byParity [2][2]spectrum // by the parity of x and y
	bases := make([]basis, min(chunkSize, width/2+1))

	// Transform each row horizontally, and its result vertically.
	for chunkStart := 1; chunkStart <= width/2; chunkStart += len(bases) { // the window is 0 at position 0
		bases = lists.Head(bases, width/2+1-chunkStart)
		for i := range bases {
			bases[i] = basisAt(chunkStart+i, width)
			if chunkStart+i == width/2 {
				for k := range bases[i].cos {
					bases[i].cos[k] /= 2 // the middle pixel is its own mirror image
				}
			}
		}

		for y := 1; y < height; y++ {
			vertical := basisAt(y, height)
			var horizontal [2]basis
			transformRow(p.luma[y*p.width:][:width], bases, chunkStart, &horizontal)
			for parityOffset := range horizontal {
				byParity[(chunkStart+parityOffset)%2][y%2].addRow(&horizontal[parityOffset], &vertical)
			}
		}
	}

	// Combine the four transforms. Along an axis that is shifted by half a cycle, the odd pixels count negatively.
	for kx := range radius + 1 {
		for ky := range 2*radius + 1 {
			even := byParity[0][0][kx][ky]
			oddX := byParity[1][0][kx][ky]
			oddY := byParity[0][1][kx][ky]
			oddXY := byParity[1][1][kx][ky]
			spectra[1][0][kx][ky] = even - oddX + oddY - oddXY
			spectra[0][1][kx][ky] = even + oddX - oddY - oddXY
			spectra[1][1][kx][ky] = even - oddX - oddY + oddXY
		}
	}
	return spectra
}

// addRow adds a row's horizontal transform to each vertical bin. vertical is the basis at the row's position.
func (s *spectrum) addRow(horizontal, vertical *basis) {
	for kx := range s {
		c := complex(horizontal.cos[kx], horizontal.sin[kx])
		for ky := range radius + 1 {
			s[kx][radius+ky] += c * complex(vertical.cos[ky], -vertical.sin[ky])
			if ky > 0 {
				s[kx][radius-ky] += c * complex(vertical.cos[ky], vertical.sin[ky])
			}
		}
	}
}

// transformRowGeneric sets the cosine and sine sums of a chunk's pixels at even offsets, and of those at odd ones.
func transformRowGeneric(row []uint16, bases []basis, chunkStart int, sums *[2]basis) {
	for parityOffset := range sums {
		sums[parityOffset] = transformHalf(row, bases, chunkStart, parityOffset)
	}
}

// transformHalf transforms every other pixel of row, beginning at chunkStart+parityOffset, together with its mirror
// image: the window and the cosines are symmetric, and the sines antisymmetric. bases begins at chunkStart. The mirror
// image of position x is len(row)-x, which has the same parity because the width is even. The loop is unrolled for a
// radius of 6, to keep the sums in registers.
func transformHalf(row []uint16, bases []basis, chunkStart, parityOffset int) basis {
	// cK and sK are the cosine and the sine sum of bin K.
	var c0, c1, c2, c3, c4, c5, c6, s1, s2, s3, s4, s5, s6 float64
	for i := parityOffset; i < len(bases); i += 2 {
		b := &bases[i]
		sum := float64(int(row[chunkStart+i]) + int(row[len(row)-chunkStart-i]))
		c0 += sum * b.cos[0]
		c1 += sum * b.cos[1]
		c2 += sum * b.cos[2]
		c3 += sum * b.cos[3]
		c4 += sum * b.cos[4]
		c5 += sum * b.cos[5]
		c6 += sum * b.cos[6]
	}

	for i := parityOffset; i < len(bases); i += 2 {
		b := &bases[i]
		difference := float64(int(row[len(row)-chunkStart-i]) - int(row[chunkStart+i]))
		s1 += difference * b.sin[1]
		s2 += difference * b.sin[2]
		s3 += difference * b.sin[3]
		s4 += difference * b.sin[4]
		s5 += difference * b.sin[5]
		s6 += difference * b.sin[6]
	}

	return basis{
		cos: [...]float64{c0, c1, c2, c3, c4, c5, c6, 0},
		sin: [...]float64{0, s1, s2, s3, s4, s5, s6, 0},
	}
}
