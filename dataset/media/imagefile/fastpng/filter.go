package fastpng

import "encoding/binary"

// unfilter reverses a row's filter in place. above is the unfiltered previous row, and pixelBytes the size of a pixel.
// It returns false for an unknown filter.
func unfilter(filter byte, row, above []byte, pixelBytes int) bool {
	above = above[:len(row)]
	if pixelBytes == 2 && unfilterPairs(filter, row, above) {
		return true
	}

	// A filter stores each byte as its difference from a prediction, which uses the same byte of the pixels to the
	// left, above (up) and above left (corner). rest is the row without its first pixel, which has no left neighbour.
	// The slices have equal lengths, so that the loops need no bounds checks.
	rest := row[pixelBytes:]
	left := row[:len(rest)]
	up := above[pixelBytes:][:len(rest)]
	corner := above[:len(rest)]

	switch filter {
	case 0: // none
	case 1: // sub
		for i := range rest {
			rest[i] += left[i]
		}
	case 2: // up
		addBytes(row, above)
	case 3: // average
		for i := range pixelBytes {
			row[i] += above[i] / 2
		}
		for i := range rest {
			rest[i] += byte((uint(left[i]) + uint(up[i])) / 2)
		}
	case 4: // Paeth
		for i := range pixelBytes {
			row[i] += above[i]
		}
		for i := range rest {
			rest[i] += byte(Paeth(int(left[i]), int(up[i]), int(corner[i])))
		}
	default:
		return false
	}

	return true
}

// addBytes adds above to row, eight bytes at a time. The top bit of each byte is added separately, without a carry.
func addBytes(row, above []byte) {
	const topBits = 0x8080808080808080
	i := 0
	for ; i+8 <= len(row); i += 8 {
		a := binary.LittleEndian.Uint64(row[i : i+8])
		b := binary.LittleEndian.Uint64(above[i : i+8])
		binary.LittleEndian.PutUint64(row[i:i+8], (a&^topBits+b&^topBits)^(a^b)&topBits)
	}
	for ; i < len(row); i++ {
		row[i] += above[i]
	}
}

// unfilterPairs reverses the filters that depend on the left pixel, for 16-bit grey, and reports whether the filter is
// one of those. It keeps the left pixel in registers: reading back a byte that was just written takes several cycles.
func unfilterPairs(filter byte, row, above []byte) bool {
	above = above[:len(row)]
	var high, low byte
	switch filter {
	case 1: // sub
		for i := 1; i < len(row); i += 2 {
			high += row[i-1]
			low += row[i]
			row[i-1] = high
			row[i] = low
		}
	case 3: // average
		for i := 1; i < len(row); i += 2 {
			high = row[i-1] + byte((uint(high)+uint(above[i-1]))/2)
			low = row[i] + byte((uint(low)+uint(above[i]))/2)
			row[i-1] = high
			row[i] = low
		}
	case 4: // Paeth
		var cornerHigh, cornerLow int
		for i := 1; i < len(row); i += 2 {
			high = row[i-1] + byte(Paeth(int(high), int(above[i-1]), cornerHigh))
			low = row[i] + byte(Paeth(int(low), int(above[i]), cornerLow))
			row[i-1] = high
			row[i] = low
			cornerHigh = int(above[i-1])
			cornerLow = int(above[i])
		}
	default:
		return false
	}
	return true
}

// Paeth returns the neighbour that is nearest to left + up - corner. This form compiles to conditional moves; branches
// would be mispredicted on photographs.
func Paeth(left, up, corner int) int {
	low := min(left, up)
	high := max(left, up)
	threshold := 3*corner - left - up
	if high <= threshold {
		corner = low
	}
	if threshold <= low {
		corner = high
	}
	return corner
}
