package annotation

import (
	"image"
	"iter"
	"math"
	"slices"

	"hone/internal/lists"
)

const (
	// maxGridSide bounds the cells along each side of an objectGrid, and maxDrawnBoxes the boxes that are drawn on it.
	maxGridSide   = 256
	maxDrawnBoxes = 256
	// surroundCells is the width of the band around an object with which its pixels are compared.
	surroundCells = 3
	// minBrightness keeps the contrast with a black background finite. White is 1.
	minBrightness = 0.05
)

// objectGrid divides an image into square cells, and records those that objects cover. A single pixel covers its cell,
// so thin objects survive in a large image.
type objectGrid struct {
	// pixels is the image's size, size the grid's, and step the side of a cell in pixels.
	pixels, size image.Point
	step         int
	cells        []gridCell
	// area is the sum of the objects' areas in pixels.
	area float64
}

type gridCell struct {
	covered bool
	// x and y locate the pixel that represents the cell. In a covered cell, that pixel belongs to an object.
	x, y int32
}

// newObjectGrid returns a grid without objects, in which each cell is represented by its top-left pixel.
func newObjectGrid(pixels image.Point) *objectGrid {
	step := (max(pixels.X, pixels.Y)-1)/maxGridSide + 1
	size := image.Pt((pixels.X-1)/step+1, (pixels.Y-1)/step+1)
	cells := make([]gridCell, size.X*size.Y)
	for i := range cells {
		cells[i].x = int32(i % size.X * step)
		cells[i].y = int32(i / size.X * step)
	}
	return &objectGrid{pixels: pixels, size: size, step: step, cells: cells}
}

// cover marks the cell of a pixel as covered, and makes that pixel represent the cell.
func (g *objectGrid) cover(x, y int) {
	g.cells[y/g.step*g.size.X+x/g.step] = gridCell{covered: true, x: int32(x), y: int32(y)}
}

// gridOfMask returns the grid of some regions of a mask of the given size.
func gridOfMask(regions []maskObject, pixels image.Point) *objectGrid {
	g := newObjectGrid(pixels)
	for _, region := range regions {
		for _, run := range region.Runs {
			for i := run.From; i < run.From+run.Length; i++ {
				g.cover(i/pixels.Y, i%pixels.Y)
			}
			g.area += float64(run.Length)
		}
	}
	return g
}

// colourAt returns red, green and blue, from 0 to 1, at an offset from the image's top-left corner.
func colourAt(img image.Image, x, y int) [3]float64 {
	origin := img.Bounds().Min
	r, g, b, _ := img.At(origin.X+x, origin.Y+y).RGBA()
	return [3]float64{float64(r) / 0xffff, float64(g) / 0xffff, float64(b) / 0xffff}
}

// gridOfBoxes returns the grid in which the objects fill their boxes, for an image of the given size.
func gridOfBoxes(objects []Object, pixels image.Point) *objectGrid {
	g := newObjectGrid(pixels)
	for i, o := range objects {
		o.deriveBox(pixels.Y)
		o.Clip(pixels.X, pixels.Y)
		if !o.HasArea() {
			continue
		}
		g.area += o.Box.Width * o.Box.Height
		if i >= maxDrawnBoxes {
			continue
		}

		// Cover one pixel in each cell that the box touches: each step leads to the start of the next cell.
		right := min(pixels.X, int(math.Ceil(o.Box.X+o.Box.Width)))
		bottom := min(pixels.Y, int(math.Ceil(o.Box.Y+o.Box.Height)))
		for y := int(o.Box.Y); y < bottom; y += g.step - y%g.step {
			for x := int(o.Box.X); x < right; x += g.step - x%g.step {
				g.cover(x, y)
			}
		}
	}

	return g
}

// near yields the cells that are at most distance rows and columns from a cell.
func (g *objectGrid) near(cell, distance int) iter.Seq[int] {
	return func(yield func(int) bool) {
		row := cell / g.size.X
		column := cell % g.size.X
		for y := max(0, row-distance); y <= min(g.size.Y-1, row+distance); y++ {
			for x := max(0, column-distance); x <= min(g.size.X-1, column+distance); x++ {
				if !yield(y*g.size.X + x) {
					return
				}
			}
		}
	}
}

// regions returns the cells of each 8-connected region of covered cells.
func (g *objectGrid) regions() (regions [][]int) {
	isPending := lists.Map(g.cells, func(cell gridCell) bool { return cell.covered })
	for start := range g.cells {
		if !isPending[start] {
			continue
		}

		// A breadth-first search, in which the region is its own queue.
		isPending[start] = false
		region := []int{start}
		for i := 0; i < len(region); i++ {
			for neighbour := range g.near(region[i], 1) {
				if isPending[neighbour] {
					isPending[neighbour] = false
					region = append(region, neighbour)
				}
			}
		}
		regions = append(regions, region)
	}
	return regions
}

// contrast returns [Summary.Contrast] and [Summary.Background], which are NaN if the objects leave no background. Both
// are means over the regions: of the colour difference from the surround, relative to the surround's brightness, and of
// that brightness.
func (g *objectGrid) contrast(regions [][]int, img image.Image) (contrast, meanBrightness float64) {
	// The grid may come from a mask of another size than the image, so positions are scaled.
	size := img.Bounds().Size()
	colourOf := func(cell int) [3]float64 {
		return colourAt(img, int(g.cells[cell].x)*size.X/g.pixels.X, int(g.cells[cell].y)*size.Y/g.pixels.Y)
	}

	for _, region := range regions {
		surround := g.surround(region)
		if len(surround) == 0 {
			return math.NaN(), math.NaN()
		}

		var background [3]float64
		for _, cell := range surround {
			for channel, value := range colourOf(cell) {
				background[channel] += value / float64(len(surround))
			}
		}
		brightness := (background[0] + background[1] + background[2]) / 3

		// Averaging before the absolute value keeps noise and texture from counting as contrast.
		var difference [3]float64
		for _, cell := range region {
			for channel, value := range colourOf(cell) {
				difference[channel] += (value - background[channel]) / float64(len(region))
			}
		}
		distance := (math.Abs(difference[0]) + math.Abs(difference[1]) + math.Abs(difference[2])) / 3
		contrast += distance / max(brightness, minBrightness) / float64(len(regions))
		meanBrightness += brightness / float64(len(regions))
	}
	return contrast, meanBrightness
}

// surround returns the background cells just around a region.
func (g *objectGrid) surround(region []int) []int {
	var cells []int
	for _, cell := range region {
		for neighbour := range g.near(cell, surroundCells) {
			if !g.cells[neighbour].covered {
				cells = append(cells, neighbour)
			}
		}
	}
	slices.Sort(cells)
	return slices.Compact(cells)
}
