package teacher

import (
	"image"
	"math"

	"golang.org/x/image/draw"
	"gonum.org/v1/gonum/floats"

	"hone/internal/lists"
)

// The edge descriptor reduces an image to side x side pixels, and counts the edges of each direction in cells x cells.
const (
	side       = 32
	cells      = 12
	directions = 8
)

// Edges describes a small, centred crop by the directions of its edges. The signs of the edges and the local contrast do
// not matter, and the centre counts most. It does not serve for whole scenes.
func Edges(img image.Image) []float32 {
	histograms := edgeHistograms(brightness(img))

	energies := lists.Tabulate(cells*cells, func(cell int) float64 {
		return floats.Sum(histograms[cell*directions:][:directions])
	})
	meanEnergy := floats.Sum(energies) / (cells * cells)
	for i := range histograms {
		histograms[i] = math.Sqrt(histograms[i] / (energies[i/directions] + meanEnergy + 1e-6))
	}
	subtractMean(histograms)

	for i := range histograms {
		cell := i / directions
		histograms[i] *= centreWeight(cell/cells) * centreWeight(cell%cells)
	}
	subtractMean(histograms)
	normalise(histograms)
	return lists.Map(histograms, func(value float64) float32 { return float32(value) })
}

// brightness returns the reduced image's values from 0 to 1, by row and column.
func brightness(img image.Image) *[side][side]float64 {
	grey := image.NewGray16(image.Rect(0, 0, side, side))
	draw.BiLinear.Scale(grey, grey.Bounds(), img, img.Bounds(), draw.Src, nil)

	var values [side][side]float64
	for y := range side {
		for x := range side {
			values[y][x] = float64(grey.Gray16At(x, y).Y) / math.MaxUint16
		}
	}
	return &values
}

// edgeHistograms shares each pixel's gradient among its two nearest directions and its four nearest cells.
func edgeHistograms(values *[side][side]float64) []float64 {
	histograms := make([]float64, cells*cells*directions)
	for y := range side {
		for x := range side {
			left, right := neighbours(x)
			above, below := neighbours(y)
			dx := (values[y][right] - values[y][left]) / float64(right-left)
			dy := (values[below][x] - values[above][x]) / float64(below-above)
			strength := math.Hypot(dx, dy)

			for _, direction := range interpolate(directions + math.Atan2(dy, dx)*directions/math.Pi) {
				for _, row := range interpolate(placeAmongCells(y)) {
					for _, column := range interpolate(placeAmongCells(x)) {
						if min(row.index, column.index) >= 0 && max(row.index, column.index) < cells {
							bin := (row.index*cells+column.index)*directions + direction.index%directions
							histograms[bin] += strength * direction.share * row.share * column.share
						}
					}
				}
			}
		}
	}
	return histograms
}

func neighbours(pixel int) (before, after int) { return max(0, pixel-1), min(side-1, pixel+1) }

// placeAmongCells returns a whole number for a pixel at the centre of a cell.
func placeAmongCells(pixel int) float64 { return (float64(pixel)+0.5)*cells/side - 0.5 }

type portion struct {
	index int
	share float64
}

// interpolate shares a place between the two nearest whole numbers.
func interpolate(place float64) [2]portion {
	lower := math.Floor(place)
	return [2]portion{{int(lower), 1 - (place - lower)}, {int(lower) + 1, place - lower}}
}

// centreWeight is a Gaussian whose standard deviation is a quarter of the image's side.
func centreWeight(cell int) float64 {
	distance := (float64(cell) - (cells-1)/2.0) / (cells / 4.0)
	return math.Exp(-distance * distance / 2)
}

func subtractMean(values []float64) {
	floats.AddConst(-floats.Sum(values)/float64(len(values)), values)
}
