package fleet

import "time"

// Timeline is a time series of each pool's activity.
type Timeline struct {
	Step time.Duration
	// Pools has a series for each of the fleet's pools, in the same order. Trailing steps without activity are omitted.
	Pools [][]Utilisation
}

// maxSteps is the maximum length of a series. Beyond it, adjacent steps are merged in pairs.
const maxSteps = 240

func newTimeline(pools int) Timeline {
	return Timeline{Step: time.Second, Pools: make([][]Utilisation, pools)}
}

// add distributes the interval [from, to) of a worker's activity over the steps that it overlaps. field selects the
// activity's counter in a step.
func (t *Timeline) add(pool int, from, to time.Duration, field func(u *Utilisation) *time.Duration) {
	for to > maxSteps*t.Step {
		t.halve()
	}

	for from < to {
		i := int(from / t.Step)
		for len(t.Pools[pool]) <= i {
			t.Pools[pool] = append(t.Pools[pool], Utilisation{})
		}
		until := min(to, time.Duration(i+1)*t.Step)
		*field(&t.Pools[pool][i]) += until - from
		from = until
	}
}

// halve doubles the step, and merges each pair of adjacent entries in place.
func (t *Timeline) halve() {
	t.Step *= 2
	for i, steps := range t.Pools {
		for j := range steps {
			if j%2 == 0 {
				steps[j/2] = steps[j]
			} else {
				steps[j/2].add(steps[j])
			}
		}
		t.Pools[i] = steps[:(len(steps)+1)/2]
	}
}

func (u *Utilisation) add(v Utilisation) {
	u.Online += v.Online
	u.Loading += v.Loading
	u.Generating += v.Generating
	u.Lost += v.Lost
	u.Duplicated += v.Duplicated
	u.Held += v.Held
}
