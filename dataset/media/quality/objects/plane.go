package objects

import (
	"image"
	"math"

	"hone/internal/lists"
)

// plane is a grey image in row-major order, with values from 0 to 255 and at least two pixels per side.
type plane struct {
	width, height int
	values        []float64
}

// Weights of red, green and blue.
var (
	lumaWeights  = [3]float64{0.299, 0.587, 0.114}
	equalWeights = [3]float64{1.0 / 3, 1.0 / 3, 1.0 / 3}
)

func planeOf(img *image.RGBA, region image.Rectangle, weights [3]float64) plane {
	values := make([]float64, 0, region.Dx()*region.Dy())
	for y := region.Min.Y; y < region.Max.Y; y++ {
		for x := region.Min.X; x < region.Max.X; x++ {
			c := img.RGBAAt(x, y)
			values = append(values, weights[0]*float64(c.R)+weights[1]*float64(c.G)+weights[2]*float64(c.B))
		}
	}
	return plane{region.Dx(), region.Dy(), values}
}

func (p plane) minus(other plane) plane {
	difference := lists.Tabulate(len(p.values), func(i int) float64 { return p.values[i] - other.values[i] })
	return plane{p.width, p.height, difference}
}

// blurred applies a Gaussian filter.
func (p plane) blurred(sigma float64) plane {
	radius := int(4 * sigma)
	bell := lists.Tabulate(2*radius+1, func(i int) float64 {
		z := float64(i-radius) / sigma
		return math.Exp(-z * z / 2)
	})
	total := lists.Sum(bell)
	kernel := lists.Map(bell, func(weight float64) float64 { return weight / total })
	return p.filtered(kernel, kernel)
}

// filtered applies a separable filter, whose kernels have odd lengths.
func (p plane) filtered(horizontal, vertical []float64) plane {
	return p.filterRowsAndTranspose(horizontal).filterRowsAndTranspose(vertical)
}

func (p plane) filterRowsAndTranspose(kernel []float64) plane {
	// Each row is padded with its mirror image. columns has the source of each padded value.
	period := 2 * (p.width - 1)
	columns := lists.Tabulate(p.width+len(kernel)-1, func(i int) int {
		x := i - len(kernel)/2
		x = max(x, -x) % period
		return min(x, period-x)
	})

	out := plane{width: p.height, height: p.width, values: make([]float64, len(p.values))}
	padded := make([]float64, len(columns))
	for y := range p.height {
		for i, x := range columns {
			padded[i] = p.values[y*p.width+x]
		}
		for x := range p.width {
			out.values[x*p.height+y] = dot(kernel, padded[x:])
		}
	}
	return out
}

// centralDeviation returns the standard deviation within the central two thirds of each side.
func (p plane) centralDeviation() float64 {
	centre := make([]float64, 0, len(p.values))
	for y := p.height / 6; y < p.height-p.height/6; y++ {
		centre = append(centre, p.values[y*p.width+p.width/6:(y+1)*p.width-p.width/6]...)
	}
	return deviation(centre)
}

func dot(a, b []float64) (sum float64) {
	for i, x := range a {
		sum += x * b[i]
	}
	return sum
}

func mean(values []float64) float64 { return lists.Sum(values) / float64(len(values)) }

func deviation(values []float64) float64 {
	centre := mean(values)
	squares := lists.SumOf(values, func(x float64) float64 { return (x - centre) * (x - centre) })
	return math.Sqrt(squares / float64(len(values)))
}
