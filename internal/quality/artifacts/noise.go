package artifacts

import (
	"math"
	"slices"
)

// Noise estimates the standard deviation of the luma's noise, in levels. It applies Immerkær's estimator, mean |L| ·
// √(π/2) / 6, to blocks of 8 x 8 pixels and returns the 10th percentile, because edges and texture raise the estimate
// only where they are, and noise raises it everywhere.
func (p *Picture) Noise() float64 {
	wide, high := min(8, p.width-2), min(8, p.height-2)
	if wide < 1 || high < 1 {
		return 0
	}
	columns, rows := (p.width-2)/wide, (p.height-2)/high
	row, sums := make([]int32, columns*wide), make([]int32, columns*wide)
	blocks := make([]int32, 0, columns*rows)
	for r := range rows {
		clear(sums)
		for y := range high {
			p.laplacian(row, r*high+y)
			for x, v := range row {
				sums[x] += abs(v)
			}
		}
		for c := range columns {
			if p.hides(c*wide, r*high, wide+2, high+2) {
				continue
			}
			sum := int32(0)
			for _, v := range sums[c*wide:][:wide] {
				sum += v
			}
			blocks = append(blocks, sum)
		}
	}
	if len(blocks) == 0 {
		return 0
	}
	slices.Sort(blocks)
	return float64(blocks[len(blocks)/10]) / float64(wide*high) * math.Sqrt(math.Pi/2) / 6 / p.level
}

// hides reports whether a rectangle has a wholly transparent pixel.
func (p *Picture) hides(left, top, width, height int) bool {
	for y := top; p.hidden != nil && y < top+height; y++ {
		if slices.Contains(p.hidden[y*p.width+left:][:width], true) {
			return true
		}
	}
	return false
}
