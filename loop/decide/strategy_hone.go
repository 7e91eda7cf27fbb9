package decide

import "cmp"

// honeStrategy follows every one of the [Signals] that applies. The other strategies have one rule each.
type honeStrategy struct{}

func (honeStrategy) floor(p *Policy) float64 { return p.Floor }

func (honeStrategy) propose(d *decision) (desired proposal, err error) {
	for _, signal := range Signals {
		if signal.propose == nil || !d.meets(signal.When) {
			continue
		}
		desired, err = signal.propose(d, desired)
		if err != nil {
			return proposal{}, err
		}

		// What has no signal yet is this signal's.
		for i := range desired.boosts {
			desired.boosts[i].signal = cmp.Or(desired.boosts[i].signal, signal.Name)
		}
		if desired.curriculum > 0 {
			desired.signal = cmp.Or(desired.signal, signal.Name)
		}
	}
	return desired, nil
}

func (d *decision) meets(c Condition) bool { return c.Holds(d.policy, &d.budget) }
