package neighbours

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
)

// Weighted is a vector with a positive importance weight.
type Weighted struct {
	Vector []float32
	Weight float64
}

// Discrepancy is the result of a two-sample test.
type Discrepancy struct {
	// Squared estimates the squared maximum mean discrepancy. It is about 0, and may be negative, if both sets follow
	// one distribution, and then exceeds Threshold with probability [MMDLevel].
	Squared, Threshold float64
	// Effective is the effective size of the weighted samples.
	Effective float64
}

// MMDLevel is the significance level of [MMD].
const MMDLevel = 0.01

// bootstraps is the number of draws from the null distribution. With the observed statistic they make 500, of which
// MMDLevel is a whole number.
const bootstraps = 499

// MMD tests whether weighted samples and a weighted reference follow the same distribution, by their maximum mean
// discrepancy: the distance between the two sets' means in the feature space of a kernel. The kernel is Gaussian, and
// its bandwidth is the median distance between references. Each set needs two vectors. Time and memory are quadratic in
// their total.
//
// The threshold is from a wild bootstrap, which keeps each weight with its vector. A permutation test would be invalid:
// weights depend on scenarios, so samples and references are not exchangeable.
func MMD(samples, reference []Weighted, random *rand.Rand) Discrepancy {
	all := slices.Concat(samples, reference)
	n := len(all)
	kernel := gaussianKernel(all, len(samples))

	// The discrepancy is the squared length of the sum of the feature vectors, each times its signed share: its weight
	// over its set's total, positive for a sample and negative for a reference.
	shares := make([]float64, 0, n)
	for k, set := range [][]Weighted{samples, reference} {
		sign := float64(1 - 2*k) // 1, and then -1
		total := lists.SumOf(set, func(x Weighted) float64 { return x.Weight })
		for _, x := range set {
			shares = append(shares, sign*x.Weight/total)
		}
	}

	// The effective size is the inverse of the sum of the samples' squared shares (Kish).
	squares := 0.0
	for _, share := range shares[:len(samples)] {
		squares += share * share
	}

	// Centre the features on the mean of both sets, in which a vector has the weight |share|/2. kernel is n x n, in
	// row-major order.
	rowMeans := make([]float64, n)
	grandMean := 0.0
	for i := range n {
		for j, share := range shares {
			rowMeans[i] += math.Abs(share) / 2 * float64(kernel[i*n+j])
		}
		grandMean += math.Abs(shares[i]) / 2 * rowMeans[i]
	}

	// Overwrite the lower triangle with each pair's term, doubled for the pair's two orders. The diagonal is left out,
	// because a vector's product with itself is a bias.
	for i := range n {
		for j := range i {
			centred := float64(kernel[i*n+j]) - rowMeans[i] - rowMeans[j] + grandMean
			kernel[i*n+j] = float32(2 * shares[i] * shares[j] * centred)
		}
	}

	// The lower triangle of kernel now has each pair's term. With all signs 1 their sum is the observed statistic;
	// random signs give its distribution under the null hypothesis.
	signs := slices.Repeat([]float32{1}, n)
	statistic := func() (sum float64) {
		for i := 1; i < n; i++ {
			sum += float64(signs[i] * dot(signs[:i], kernel[i*n:][:i]))
		}
		return sum
	}
	observed := statistic()

	null := make([]float64, bootstraps)
	for b := range null {
		for i := range signs {
			signs[i] = float32(2*random.IntN(2) - 1)
		}
		null[b] = statistic()
	}

	// The threshold is the quantile 1-MMDLevel of the draws.
	slices.Sort(null)
	return Discrepancy{
		Squared:   observed,
		Threshold: null[int((bootstraps+1)*(1-MMDLevel))-1],
		Effective: 1 / squares,
	}
}

// gaussianKernel returns the kernel matrix. The vectors from the index firstReference on set the bandwidth.
func gaussianKernel(all []Weighted, firstReference int) []float32 {
	n := len(all)

	// kernel first holds squared distances, in its lower triangle.
	kernel := make([]float32, n*n)
	referenceDistances := []float32{}
	difference := make([]float32, len(all[0].Vector))
	for i := range n {
		for j := range i {
			copy(difference, all[i].Vector)
			blas.Saxpy(len(difference), -1, all[j].Vector, 1, difference, 1) // difference -= all[j].Vector
			kernel[i*n+j] = dot(difference, difference)
			if j >= firstReference && kernel[i*n+j] > 0 {
				referenceDistances = append(referenceDistances, kernel[i*n+j])
			}
		}
	}

	median := 1.0 // a fallback, if all references are equal
	slices.Sort(referenceDistances)
	if len(referenceDistances) > 0 {
		median = float64(referenceDistances[len(referenceDistances)/2])
	}

	for i := range n {
		kernel[i*n+i] = 1
		for j := range i {
			kernel[i*n+j] = float32(math.Exp(-float64(kernel[i*n+j]) / median))
			kernel[j*n+i] = kernel[i*n+j]
		}
	}
	return kernel
}
