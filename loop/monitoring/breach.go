package monitoring

import "math"

const (
	// Nights are pooled until they would have minLimitFailures at the limit.
	minLimitFailures = 2
	// A limit is passed once the surprises beyond limitAllowance add up to limitSum. The same evidence in the other
	// direction ends the episode, as do limitNights that are within the limit together.
	limitAllowance = .25
	limitSum       = 4
	limitNights    = 7
)

// Breach is an episode in which a failure rate is above a declared limit.
type Breach struct {
	Episode
	// Count has the episode's last nights that are above the limit together.
	Count
}

// Breaches returns the episodes in which the failure rate of a series of nights exceeds a limit.
func Breaches(nights []Night, limit float64) (found []Breach) {
	pools := pooled(nights, minLimitFailures/limit)
	var sum cumulativeSum // towards the other side of the limit
	var open *Breach
	onset := 0 // the first pool of the open episode

	for t, p := range pools {
		excess := surprise(p.Failures, limit*p.Rows) / math.Sqrt(max(1, p.DesignEffect))
		if open == nil {
			sum.add(excess - limitAllowance)
			if sum.value <= limitSum {
				continue
			}
			onset = t + 1 - sum.nights
			found = append(found, Breach{Episode: Episode{Onset: pools[onset].first, Found: p.last}})
			open = &found[len(found)-1]
			open.Count = countOf(pools[onset : t+1])
			sum = cumulativeSum{}
			continue
		}

		sum.add(-excess - limitAllowance)
		since := pools[onset : t+1]
		if sum.value > limitSum || countOf(lastOf(since, limitNights)).Rate() <= limit {
			open.End = p.last
			open = nil
			sum = cumulativeSum{}
		} else if recent := countOf(lastOf(since, recentNights)); recent.Rate() > limit {
			open.Count = recent
		}
	}
	return found
}

func countOf(pools []pool) (sum Count) {
	for _, p := range pools {
		sum = sum.Plus(p.Count)
	}
	return sum
}
