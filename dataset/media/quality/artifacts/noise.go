package artifacts

import (
	"math"
	"slices"
)

const blockSide = 8

// Noise estimates the standard deviation of the luma's noise, in levels. It applies Immerkær's estimator, mean |L| ·
// √(π/2) / 6, where L is the result of [Image.laplacian], to blocks of 8 x 8 pixels. It returns the 10th percentile,
// because edges and texture raise the estimate only where they are, and noise raises it everywhere.
func (p *Image) Noise() float64 {
	// L is two pixels narrower and shorter than the image.
	blockWidth := min(blockSide, p.width-2)
	blockHeight := min(blockSide, p.height-2)
	if blockWidth < 1 || blockHeight < 1 {
		return 0
	}

	columns := (p.width - 2) / blockWidth
	rows := (p.height - 2) / blockHeight
	sums := make([]int32, columns)

	// blocks has the sum of |L| of each block without a transparent pixel.
	blocks := make([]int32, 0, columns*rows)
	for r := range rows {
		p.sumBlocks(sums, r*blockHeight, blockWidth, blockHeight)
		for c, sum := range sums {
			if !p.hasTransparent(c*blockWidth, r*blockHeight, blockWidth+2, blockHeight+2) {
				blocks = append(blocks, sum)
			}
		}
	}

	if len(blocks) == 0 {
		return 0
	}
	slices.Sort(blocks)
	meanAbs := float64(blocks[len(blocks)/10]) / float64(blockWidth*blockHeight)
	return meanAbs * math.Sqrt(math.Pi/2) / 6 / p.level
}

// sumBlocksGeneric sums |L| over each block of the row of blocks that starts at row top.
func (p *Image) sumBlocksGeneric(sums []int32, top, blockWidth, blockHeight int) {
	row := make([]int32, len(sums)*blockWidth)
	clear(sums)
	for y := range blockHeight {
		p.laplacian(row, top+y)
		for c := range sums {
			sum := int32(0)
			for _, v := range row[c*blockWidth:][:blockWidth] {
				sum += abs(v)
			}
			sums[c] += sum
		}
	}
}

// hasTransparent reports whether a rectangle has a wholly transparent pixel.
func (p *Image) hasTransparent(left, top, width, height int) bool {
	for y := top; p.transparent != nil && y < top+height; y++ {
		if slices.Contains(p.transparent[y*p.width+left:][:width], true) {
			return true
		}
	}
	return false
}
