package loop

import "math"

// RoundSamples returns the number of training samples of round n, counted from 1, in a campaign that has not
// been extended. Equal-sized rounds differ by at most one sample; the first rounds get the remainder.
func (c *Campaign) RoundSamples(n int) uint64 {
	// The search, and the rounds after it, are each divided like a campaign of their own.
	if c.SearchRounds > 0 {
		if n > c.SearchRounds {
			return c.withoutSearch().RoundSamples(n - c.SearchRounds)
		}
		search := Campaign{Samples: c.SearchSamples, Rounds: c.SearchRounds}
		return search.RoundSamples(n)
	}

	growth := c.growth()
	decided := uint64(0)
	for k := 1; ; k++ {
		next := nextSamples(c.Samples-decided, c.Rounds-k+1, growth)
		if k >= n {
			return next
		}
		decided += next
	}
}

// NextSamples returns the number of training samples of round n, given the total decided in earlier rounds.
// The rest is divided proportionally among the remaining rounds. Extending a campaign therefore changes no
// decided round, and the last round makes the total exact.
func (c *Campaign) NextSamples(n int, decided uint64) uint64 {
	if n <= c.SearchRounds {
		return nextSamples(c.SearchSamples-min(c.SearchSamples, decided), c.SearchRounds-n+1, 1)
	}
	return nextSamples(c.Samples-min(c.Samples, decided), c.Rounds-n+1, c.withoutSearch().growth())
}

// growth finds, by bisection, the ratio between consecutive round sizes at which the rounds, starting from
// FirstSamples, sum to Samples. It is 1 for equal-sized rounds, or if a small extension would require the
// rounds to shrink.
func (c *Campaign) growth() float64 {
	if c.FirstSamples == 0 {
		return 1
	}

	// The rounds must sum to this multiple of the first.
	multiple := float64(c.Samples) / float64(c.FirstSamples)
	low := 1.0
	high := max(1, multiple)
	for range 64 {
		middle := (low + high) / 2
		if geometricSum(middle, c.Rounds, multiple) <= multiple {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// nextSamples returns the size of the next round when the remaining samples are spread over rounds rounds that grow by
// the factor growth. If possible, it leaves at least one sample for each later round.
func nextSamples(remaining uint64, rounds int, growth float64) uint64 {
	if rounds < 2 {
		return remaining
	}
	even := (remaining + uint64(rounds) - 1) / uint64(rounds)
	if growth <= 1 {
		return even
	}
	// The next round is the first term of a geometric series that sums to remaining.
	first := math.Round(float64(remaining) / geometricSum(growth, rounds, math.MaxFloat64))
	return min(even, max(1, uint64(first)))
}

// geometricSum returns the geometric series 1 + growth + growth² + …, with one term per round. It stops once the
// sum exceeds limit.
func geometricSum(growth float64, rounds int, limit float64) float64 {
	sum := 0.0
	for range rounds {
		// The conversion prevents a fused multiply-add, so that the sum is the same on any machine.
		sum = float64(sum*growth) + 1
		if sum > limit {
			break
		}
	}
	return sum
}
