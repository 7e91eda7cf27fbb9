package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file has what the signals outside the trust region share.

// extend lets the signals outside the trust region add their parts.
func (d *decision) extend(mixture []mixturePart) (_ []mixturePart, err error) {
	for _, signal := range Signals {
		if signal.extend == nil || !d.meets(signal.When) {
			continue
		}
		d.extending = signal.Name
		mixture, err = signal.extend(d, mixture)
		if err != nil {
			return nil, err
		}
	}
	return mixture, nil
}

// unusedShare returns what a mixture leaves of Shares.Boosted, but no more than the base (part 0) has above its minimum.
// The curriculum schedule scales it like a boost.
func (d *decision) unusedShare(mixture []mixturePart) float64 {
	pinned, protectedDeficit := d.protected.reservedShares()
	free := d.policy.Shares.Boosted * (1 - pinned - protectedDeficit)
	for i := 1; i < len(mixture); i++ {
		if mixture[i].replay || !d.protected.hasFixedShare(&mixture[i]) {
			free -= mixture[i].share
		}
	}
	return min(free, mixture[0].share-d.policy.Shares.Base) * d.scheduleFraction()
}

// takeFromBase adds parts to a mixture, at the expense of the base.
func (d *decision) takeFromBase(mixture, added []mixturePart) []mixturePart {
	for i := range added {
		added[i].signal = d.extending
	}

	out := slices.Clone(mixture)
	out[0].share -= lists.Sum(shares(added))
	withSlice := lists.Filter(added, func(part mixturePart) bool { return !part.replay })
	replay := lists.Filter(added, func(part mixturePart) bool { return part.replay })

	// Insert the new parts before the coverage part, if there is one, which must stay last: see allocateTraining.
	end := len(out)
	if len(out[end-1].rows) > 0 && !out[end-1].replay {
		end--
	}
	others := d.protected.addMissingParts(d, slices.Concat(out[:end], withSlice))
	out = slices.Concat(others, replay, out[end:])
	return d.protected.enforceInPlace(out)
}

// handledSlices lists the slices that the round already handles: banned, boosted or pinned, damped, or not
// reproduced by the generator (the twin test).
func (d *decision) handledSlices(mixture []mixturePart) []space.Slice {
	handled := slices.Clone(d.protected.bans)
	for i := range mixture {
		if slice := mixture[i].cell.Slice; len(slice) > 0 && !isForWeakClass(mixture[i]) {
			handled = append(handled, slice)
		}
	}

	for _, remembered := range d.round.Memory.Slices {
		if remembered.Damping < 1 {
			handled = append(handled, remembered.Slice)
		}
	}

	for _, twin := range d.round.Twins {
		if twin.Verdict == space.TwinNotReproduced {
			handled = append(handled, twin.Slice)
		}
	}

	return handled
}
