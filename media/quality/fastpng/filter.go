package fastpng

// unfilter reverses a row's filter in place. above is the unfiltered previous row, and pixelBytes the size of a pixel.
// It returns false for an unknown filter.
func unfilter(filter byte, row, above []byte, pixelBytes int) bool {
	above = above[:len(row)]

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
		for i := range row {
			row[i] += above[i]
		}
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
			rest[i] += byte(paeth(int(left[i]), int(up[i]), int(corner[i])))
		}
	default:
		return false
	}

	return true
}

// paeth returns the neighbour that is nearest to left + up - corner. This form compiles to conditional moves; branches
// would be mispredicted on photographs.
func paeth(left, up, corner int) int {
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
