package annotation

import (
	"image"
	"math"
	"slices"
)

// Outline returns one polygon for an object's mask or polygons, or nil if it has neither. Separate parts and holes are
// joined by lines without width. height is the image's.
func (o *Object) Outline(height int) []Point {
	rings := traceRuns(o.Runs, height)
	if len(rings) == 0 {
		for _, polygon := range o.Polygons() {
			var ring []Point
			for xy := range slices.Chunk(polygon[:len(polygon)&^1], 2) {
				ring = append(ring, Point{X: xy[0], Y: xy[1]})
			}
			if len(ring) >= 3 {
				rings = append(rings, ring)
			}
		}
	}
	if len(rings) == 0 {
		return nil
	}

	// Leave the outline at a corner that is near the next ring, go round that ring, and return the same way.
	outline := rings[0]
	for _, ring := range rings[1:] {
		entry := nearest(ring, outline[nearest(outline, ring[0])])
		exit := nearest(outline, ring[entry])
		outline = slices.Concat(outline[:exit+1], ring[entry:], ring[:entry+1], outline[exit:])
	}
	return outline
}

// nearest returns the index of the point that is closest to another.
func nearest(points []Point, to Point) (best int) {
	least := math.Inf(1)
	for i, p := range points {
		if distance := math.Abs(p.X-to.X) + math.Abs(p.Y-to.Y); distance < least {
			least = distance
			best = i
		}
	}
	return best
}

// traceRuns returns the closed lines that separate a mask's pixels from all others, by their corners.
func traceRuns(runs []Run, height int) (rings [][]Point) {
	contains := func(x, y int) bool {
		_, found := slices.BinarySearchFunc(runs, x*height+y, func(r Run, pixel int) int {
			return min(max(pixel, r.From), r.From+r.Length-1) - pixel
		})
		return found && y >= 0 && y < height
	}

	// isBorder reports whether the pixel side from a corner in a direction has the mask on its right, and not on its left.
	isBorder := func(at, step image.Point) bool {
		right := image.Pt(-step.Y, step.X)
		pixelAt := func(side image.Point) bool {
			return contains(at.X+(step.X+side.X-1)/2, at.Y+(step.Y+side.Y-1)/2)
		}
		return pixelAt(right) && !pixelAt(right.Mul(-1))
	}

	// Every ring passes along the top of some piece of a column, eastwards.
	east := image.Pt(1, 0)
	visited := map[image.Point]bool{}
	for _, run := range runs {
		for pixel := run.From; pixel < run.From+run.Length; pixel += height - pixel%height {
			var ring []Point
			at := image.Pt(pixel/height, pixel%height)
			for step := east; step != east || !visited[at]; {
				visited[at] = visited[at] || step == east
				at = at.Add(step)

				// Turn right if possible, else go straight on, else turn left.
				next := image.Pt(-step.Y, step.X)
				for turns := 0; turns < 2 && !isBorder(at, next); turns++ {
					next = image.Pt(next.Y, -next.X)
				}
				if next != step {
					ring = append(ring, Point{X: float64(at.X), Y: float64(at.Y)})
				}
				step = next
			}
			if ring != nil {
				rings = append(rings, ring)
			}
		}
	}
	return rings
}
