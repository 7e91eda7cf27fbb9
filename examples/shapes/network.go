package shapes

import (
	"math"
	"math/rand/v2"
	"slices"

	"gonum.org/v1/gonum/blas/blas32"
)

// network is a multilayer perceptron with ReLU between layers and a softmax at
// the end, in float32, for batches of a fixed size. All matrices are row-major.
type network struct {
	layers []layer
	// activations[k] is the input of layer k, with one row per sample: first the images, then the ReLU outputs. The
	// last entry holds the class probabilities.
	activations []blas32.General
	// delta[k] is the gradient of the loss with respect to the pre-activations of layer k.
	delta []blas32.General
	step  int // the number of optimiser steps so far
}

// layer stores its weights (out x in), followed by its biases, in one slice. The gradient and Adam's moments are
// parallel slices.
type layer struct {
	in, out  int
	value    []float32
	gradient []float32
	mean     []float32
	variance []float32
}

func (l *layer) weights() blas32.General { return general(l.out, l.in, l.value) }
func (l *layer) biases() []float32       { return l.value[l.in*l.out:] }

func general(rows, columns int, data []float32) blas32.General {
	return blas32.General{Rows: rows, Cols: columns, Stride: columns, Data: data[:rows*columns]}
}

// newNetwork returns a network with He-initialised weights and zero biases.
func newNetwork(widths []int, batch int, random *rand.Rand) *network {
	n := &network{activations: []blas32.General{general(batch, widths[0], make([]float32, batch*widths[0]))}}
	for k := 1; k < len(widths); k++ {
		in := widths[k-1]
		out := widths[k]
		size := in*out + out
		l := layer{
			in:       in,
			out:      out,
			value:    make([]float32, size),
			gradient: make([]float32, size),
			mean:     make([]float32, size),
			variance: make([]float32, size),
		}

		deviation := math.Sqrt(2 / float64(in))
		for i := range in * out {
			l.value[i] = float32(deviation * random.NormFloat64())
		}
		n.layers = append(n.layers, l)
		n.activations = append(n.activations, general(batch, out, make([]float32, batch*out)))
		n.delta = append(n.delta, general(batch, out, make([]float32, batch*out)))
	}

	return n
}

// input returns the row of the batch that the caller fills with an image.
func (n *network) input(row int) []float32 { return matrixRow(n.activations[0], row) }

// output returns a row's class probabilities, after forward.
func (n *network) output(row int) []float32 { return matrixRow(n.activations[len(n.layers)], row) }

func matrixRow(m blas32.General, row int) []float32 {
	return m.Data[row*m.Stride : row*m.Stride+m.Cols]
}

// head returns the first rows of a matrix.
func head(m blas32.General, rows int) blas32.General {
	m.Rows = rows
	return m
}

// forward computes the outputs of the first rows of the batch.
func (n *network) forward(rows int) {
	for k := range n.layers {
		l := &n.layers[k]
		out := n.activations[k+1]
		for row := range rows {
			copy(matrixRow(out, row), l.biases())
		}

		addMulTransB(head(n.activations[k], rows), l.weights(), head(out, rows))
		if k == len(n.layers)-1 {
			for row := range rows {
				softmax(matrixRow(out, row))
			}
			continue
		}

		// ReLU.
		for i, x := range out.Data[:rows*l.out] {
			if x < 0 {
				out.Data[i] = 0
			}
		}
	}
}

// backward computes the gradient of the mean weighted cross entropy over a full batch. forward must have run.
func (n *network) backward(classes []uint8, weights []float32) {
	last := len(n.layers) - 1
	batch := n.activations[0].Rows

	// For softmax with cross entropy, the gradient at the output is the probabilities minus the one-hot true class.
	for row := range batch {
		probabilities := n.output(row)
		d := matrixRow(n.delta[last], row)
		share := weights[row] / float32(batch)
		for c := range d {
			d[c] = share * probabilities[c]
		}
		d[classes[row]] -= share
	}

	for k := last; k >= 0; k-- {
		l := &n.layers[k]
		delta := n.delta[k]
		clear(l.gradient)

		// The biases' gradient is the sum of delta's rows, and the weights' gradient is delta' x input.
		biases := l.gradient[l.in*l.out:]
		for row := range batch {
			for j, d := range matrixRow(delta, row) {
				biases[j] += d
			}
		}

		addMulTransA(delta, n.activations[k], general(l.out, l.in, l.gradient))
		if k == 0 {
			break
		}

		// Propagate delta to the layer below. It is zero wherever that layer's ReLU was inactive.
		below := n.delta[k-1]
		clear(below.Data)
		addMul(delta, l.weights(), below)

		for i, x := range n.activations[k].Data {
			if x == 0 {
				below.Data[i] = 0
			}
		}
	}
}

// The three matrix products of a layer use gonum's vector kernels. Gemm splits rows into blocks of 64 and hands them to
// goroutines, which is slower for matrices of this size, and each arm of the demo has only one core.

// block is the number of rows of the right operand that are reused while they are in the L1 cache.
const block = 32

// addMulTransB computes c += a x b'.
func addMulTransB(a, b, c blas32.General) {
	sdot := blas32.Implementation().Sdot
	for first := 0; first < b.Rows; first += block {
		end := min(first+block, b.Rows)
		for i := range a.Rows {
			from := matrixRow(a, i)
			to := matrixRow(c, i)
			for j := first; j < end; j++ {
				to[j] += sdot(len(from), from, 1, matrixRow(b, j), 1)
			}
		}
	}
}

// addMul computes c += a x b. It skips the zeros of a, since ReLU zeroes about half of a gradient.
func addMul(a, b, c blas32.General) {
	saxpy := blas32.Implementation().Saxpy
	for first := 0; first < a.Cols; first += block {
		end := min(first+block, a.Cols)
		for i := range a.Rows {
			to := matrixRow(c, i)
			for k, x := range a.Data[i*a.Stride+first : i*a.Stride+end] {
				if x != 0 {
					saxpy(len(to), x, matrixRow(b, first+k), 1, to, 1)
				}
			}
		}
	}
}

// addMulTransA computes c += a' x b, also skipping the zeros of a.
func addMulTransA(a, b, c blas32.General) {
	saxpy := blas32.Implementation().Saxpy
	for first := 0; first < a.Rows; first += block {
		end := min(first+block, a.Rows)
		for j := range a.Cols {
			to := matrixRow(c, j)
			for k := first; k < end; k++ {
				if x := a.Data[k*a.Stride+j]; x != 0 {
					saxpy(len(to), x, matrixRow(b, k), 1, to, 1)
				}
			}
		}
	}
}

// softmax turns a row into probabilities, in place. Subtracting the largest value prevents overflow.
func softmax(row []float32) {
	largest := slices.Max(row)

	sum := float32(0)
	for i, x := range row {
		e := float32(math.Exp(float64(x - largest)))
		row[i] = e
		sum += e
	}
	for i := range row {
		row[i] /= sum
	}
}

// adam takes one Adam optimiser step.
func (n *network) adam(rate float64) {
	const (
		beta1   = .9
		beta2   = .999
		epsilon = 1e-7
	)

	// The bias corrections of both moments are folded into the step size and epsilon.
	n.step++
	meanCorrection := 1 - math.Pow(beta1, float64(n.step))
	varianceCorrection := 1 - math.Pow(beta2, float64(n.step))

	step := float32(rate * math.Sqrt(varianceCorrection) / meanCorrection)
	scaledEpsilon := float32(epsilon * math.Sqrt(varianceCorrection))
	for k := range n.layers {
		l := &n.layers[k]
		value := l.value
		mean := l.mean
		variance := l.variance
		for i, g := range l.gradient {
			m := beta1*mean[i] + (1-beta1)*g
			v := beta2*variance[i] + (1-beta2)*g*g
			mean[i] = m
			variance[i] = v
			value[i] -= step * m / (float32(math.Sqrt(float64(v))) + scaledEpsilon)
		}
	}
}

// moveTowards moves every parameter by a fraction of its distance to the same parameter of another network.
func (n *network) moveTowards(other *network, fraction float32) {
	for k := range n.layers {
		value := n.layers[k].value
		for i, x := range other.layers[k].value {
			value[i] += fraction * (x - value[i])
		}
	}
}
