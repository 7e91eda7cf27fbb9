package statistics

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// Prior is an empirical Bayes prior for a slice's failure rate: the distribution of the rates of all counted
// slices around the overall rate. The observed rate of the worst of thousands of slices is inflated by
// selection (the winner's curse). Its posterior under this prior needs no further correction for selection
// (Efron 2011; DuMouchel 1999 does the same for contingency tables).
//
// The prior is a mixture of a uniform distribution and increasingly concentrated beta distributions centred
// on the overall rate (Stephens 2017 uses such grids).
type Prior struct {
	// Rate is the overall rate.
	Rate float64
	// weight holds each component's share of the mixture.
	weight [components]float64
	betas  betas
}

// concentrations holds a+b for each beta component, its strength in pseudo-observations. The last is so high that it
// stands for slices with exactly the overall rate.
var concentrations = [...]float64{10, 30, 100, 300, 1000, 3000, 1e7}

const (
	// components is the size of the mixture, and uniform the index of its uniform component.
	components = len(concentrations) + 1
	uniform    = components - 1
	// The number of EM iterations from a cold start, and from the prior fitted before a slice was removed.
	coldIterations = 40
	warmIterations = 15
)

// betas holds the mixture components centred on a rate: their parameters and log B(a, b).
type betas [components]struct{ a, b, logBeta float64 }

func betasAround(rate float64) (p betas) {
	// No beta distribution has mean 0 or 1.
	rate = min(max(rate, 1e-6), 1-1e-6)
	for i := range p {
		p[i].a = 1
		p[i].b = 1
		if i != uniform {
			p[i].a = concentrations[i] * rate
			p[i].b = concentrations[i] * (1 - rate)
		}
		p[i].logBeta = mathext.Lbeta(p[i].a, p[i].b)
	}
	return p
}

// likelihood returns each component's likelihood of k failures in n rows, relative to the largest. Components
// with negligible weight get 0. If weight is nil, all are computed.
func (p *betas) likelihood(k, n float64, weight *[components]float64) (relative [components]float64) {
	maxLog := math.Inf(-1)
	for i := range relative {
		relative[i] = math.Inf(-1)
		if weight == nil || weight[i] > 1e-9 {
			relative[i] = mathext.Lbeta(p[i].a+k, p[i].b+n-k) - p[i].logBeta
			maxLog = max(maxLog, relative[i])
		}
	}

	for i := range relative {
		relative[i] = math.Exp(relative[i] - maxLog)
	}
	return relative
}

// Expect returns the posterior mean and variance of the failure rate of a slice with k failures in n rows.
func (p *Prior) Expect(k, n float64) (mean, variance float64) {
	return p.expect(&p.betas, k, n)
}

// ExpectAround is like Expect, but centres the prior on the given rate instead of the overall rate.
func (p *Prior) ExpectAround(rate, k, n float64) (mean, variance float64) {
	centred := betasAround(rate)
	return p.expect(&centred, k, n)
}

// expect mixes the components' posteriors, each a beta distribution with mean m, by their posterior weights w.
func (p *Prior) expect(centred *betas, k, n float64) (mean, variance float64) {
	k = min(max(k, 0), n)
	total := 0.0
	squares := 0.0
	for i, l := range centred.likelihood(k, n, &p.weight) {
		a := centred[i].a
		b := centred[i].b
		w := p.weight[i] * l
		m := (a + k) / (a + b + n)
		total += w
		mean += w * m
		squares += w * (m*m + m*(1-m)/(a+b+n+1)) // the second moment: the squared mean plus the beta's variance
	}

	mean /= total
	return mean, max(0, squares/total-mean*mean)
}

// Cells is a bin of Count slices, each with about N rows and K failures.
type Cells struct{ Count, N, K float64 }

// FitPrior fits a prior centred on the overall rate to bins by expectation-maximisation (EM). It warm-starts
// from previous, the prior fitted before the most recently found slice was removed; previous may be nil.
//
// found is the number of failing slices found so far. The uniform component gets a pseudo-count of found+1 slices.
// Without it, a few failing slices among thousands of ordinary ones would be shrunk as if they were ordinary too.
func FitPrior(bins []Cells, rate float64, found int, previous *Prior) *Prior {
	p := &Prior{Rate: rate, betas: betasAround(rate)}
	iterations := warmIterations
	if previous != nil {
		p.weight = previous.weight
	} else {
		iterations = coldIterations
		for i := range p.weight {
			p.weight[i] = 1. / float64(components)
		}
	}

	likelihoods := make([][components]float64, len(bins))
	numSlices := float64(1 + found)
	for j, bin := range bins {
		numSlices += bin.Count
		likelihoods[j] = p.betas.likelihood(bin.K, bin.N, nil)
	}

	// Each iteration divides every bin's slices among the components by their posterior, and takes the components'
	// shares of all slices as the new weights.
	for range iterations {
		var next [components]float64
		next[uniform] = float64(1 + found)
		for j := range bins {
			sum := 0.0
			for i, likelihood := range likelihoods[j] {
				sum += p.weight[i] * likelihood
			}
			for i, likelihood := range likelihoods[j] {
				next[i] += bins[j].Count * p.weight[i] * likelihood / sum
			}
		}

		for i := range next {
			// Keep the weight positive: a component that fits no slice now may fit after slices are removed.
			p.weight[i] = max(next[i]/numSlices, 1e-12)
		}
	}

	return p
}
