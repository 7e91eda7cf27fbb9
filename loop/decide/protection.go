package decide

import (
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// protection enforces the user's constraints on training mixtures: the space's protected slices, and the
// policy's pins and bans. The zero value enforces nothing.
//
// A protected slice has a minimum share of the mixture. The parts inside the slice count towards that share, and so
// does what the base is certain to draw there. The slice's own part makes up the deficit. A pin fixes the share of a
// slice's own part, and a ban sets it to 0 (see pins.go).
//
// Methods take a mixture as its parts and a parallel list of shares; part 0 is the base.
type protection struct {
	space  *space.Space
	slices []protectedSlice
	pins   []pinnedSlice
	bans   []space.Slice
	// minBase is the share below which pins draw on boosts instead of the base.
	minBase float64
	// narrowFirst lists the indices of slices from the narrowest to the widest, so that a slice comes
	// after all slices inside it.
	narrowFirst []int
}

// protectedSlice is a protected slice with the share of the base's samples that are certain to lie in it, and its
// probability in deployment.
type protectedSlice struct {
	space.Protected
	baseMass, prevalence float64
}

// certainShare returns the share of some draws that a slice with the given mass gets in all but one of 10^9 rounds, by
// the Chernoff bound. It is 0 for few draws, and approaches the mass for many.
func certainShare(mass, draws float64) float64 {
	const logRounds = 21
	return max(0, mass-math.Sqrt(2*mass*logRounds/max(1, draws)))
}

// setConstraintsAndTilt sets d.protected, and fits the tilt. They depend on each other: the tilt must obey the pins and
// bans, and then determines the mass of each protected slice in the base.
func (d *decision) setConstraintsAndTilt() error {
	// A round without training samples needs neither, but still reports invalid overrides.
	pins, bans, err := d.resolveOverrides()
	if err != nil || d.budget.Train == 0 {
		return err
	}

	// The tilt must leave every pinned and protected slice drawable.
	needed := lists.Map(pins, func(p pinnedSlice) space.Slice { return p.slice })
	for _, p := range d.space.Protected {
		needed = append(needed, p.Slice)
	}
	if err := d.setTilt(bans, needed); err != nil {
		return err
	}

	d.protected = protection{space: d.space, pins: pins, bans: bans, minBase: d.policy.Shares.Base}
	g := &d.protected

	// Measure the protected slices, now that the base has its tilt.
	for _, p := range d.space.Protected {
		// Validate has checked the slice against the target, but its mass in the base may be lower.
		drawable, err := d.base.Drawable(d.feasibility, p.Slice)
		if err != nil {
			return err
		}

		if !drawable {
			return invalid.Errorf("floor",
				"the constraints exclude almost all of the protected slice %s from the base",
				d.space.Describe(p.Slice)).
				WithRemedy("a lower floor, so that the base gives forbidden scenarios a smaller share; strategy uniform uses the highest floor")
		}

		baseMass, err := d.base.Mass(d.feasibility, p.Slice)
		if err != nil {
			return err
		}
		baseMass = certainShare(baseMass, g.minBase*float64(d.budget.Train)/float64(max(1, d.round.Block)))

		// A job need not choose any scenario of the slice. Sticky values are drawn rarely, and stated shares rescale the base.
		if TakesSubmissions(d.policy) || space.HasStickyFactor(d.space) || d.budget.StatedShares {
			baseMass = 0
		}
		prevalence, err := d.feasibility.Mass(d.round.Target, p.Slice)
		if err != nil {
			return err
		}
		g.slices = append(g.slices, protectedSlice{p, baseMass, prevalence})
	}

	g.narrowFirst = lists.Indices(len(g.slices))
	slices.SortStableFunc(g.narrowFirst, func(a, b int) int {
		return space.CompareNarrowFirst(g.slices[a].Slice, g.slices[b].Slice)
	})
	return nil
}

// addMissingParts adds a zero-share part for each protected or pinned slice that has none, and records the protection
// or pin in each one's reason.
func (g *protection) addMissingParts(d *decision, parts []mixturePart) []mixturePart {
	for _, p := range g.slices {
		var reason *space.Reason
		parts, reason = d.ensurePart(parts, p.Slice, p.prevalence)
		reason.Protected = p.Share
	}

	for _, p := range g.pins {
		var reason *space.Reason
		parts, reason = d.ensurePart(parts, p.slice, p.prevalence)
		reason.Pin = p.Override
	}
	return parts
}

// ensurePart returns the reason of a slice's part, adding the part if it is missing. prevalence is the slice's mass in
// deployment. An added part has no share yet, and its reason only reports the slice's evidence, without a test.
func (d *decision) ensurePart(
	parts []mixturePart, slice space.Slice, prevalence float64,
) ([]mixturePart, *space.Reason) {
	if at := findPart(parts, slice); at >= 0 {
		return parts, parts[at].reason
	}

	reason := untestedReason("")
	reason.Prevalence = prevalence
	reason.Risk = d.risk(slice)
	reason.Asked = true // the user asked for the slice; no search found it

	d.fillFromEvidence(reason, slice)
	reason.Support = float64(reason.Rows)
	reason.Rate = statistics.Ratio(reason.Failures, reason.Rows)
	if d.round.FailureRate > 0 {
		reason.Lift = reason.Rate / d.round.FailureRate
	}
	return append(parts, mixturePart{over: space.OverBase, cell: evidence.Cell{Slice: slice}, reason: reason}), reason
}

// findPart returns the index of a slice's part, or -1.
func findPart(parts []mixturePart, slice space.Slice) int {
	return slices.IndexFunc(parts, func(b mixturePart) bool { return b.cell.Slice.Equal(slice) })
}

// shareIn returns a lower bound on the slice's share of a mixture: its mass in the base, plus every part that lies
// inside it.
func (p protectedSlice) shareIn(parts []mixturePart, shares []float64) float64 {
	total := shares[0] * p.baseMass
	for j := 1; j < len(parts); j++ {
		if parts[j].cell.Within(p.Slice) {
			total += shares[j]
		}
	}
	return total
}

// satisfied reports whether a mixture has enough of every protected slice.
func (g *protection) satisfied(parts []mixturePart, shares []float64) bool {
	for _, p := range g.slices {
		if p.shareIn(parts, shares) < p.Share {
			return false
		}
	}
	return true
}

// enforce applies pins and bans, then tops up protected slices to their minimum shares. All parts except pins
// and coverage shrink proportionally to make room, so a policy's shares are fractions of the remainder. Every protected
// slice must have a part: see addMissingParts.
//
// The mixtures that satisfy these constraints form a convex set, so a step between two of them stays feasible.
func (g *protection) enforce(parts []mixturePart, shares []float64) []float64 {
	shares = g.applyOverrides(parts, shares)
	if g.satisfied(parts, shares) {
		return shares
	}

	pinned, _ := g.reservedShares()
	free := 1 - pinned // the total share that can shrink
	for i := range parts {
		if isCoverageOrReplay := len(parts[i].rows) > 0; isCoverageOrReplay {
			free -= shares[i]
		}
	}

	topUp, taken := g.topUps(parts, shares, free)

	// Shrink the parts that may shrink, and give each protected slice its top-up.
	adjusted := make([]float64, len(shares))
	for i := range shares {
		adjusted[i] = shares[i]
		if isBase := i == 0; isBase || !g.hasFixedShare(&parts[i]) {
			adjusted[i] *= 1 - taken/free
		}
	}

	for i, p := range g.slices {
		adjusted[findPart(parts, p.Slice)] += topUp[i]
	}
	return adjusted
}

// topUps returns the share to add to each protected slice's own part, and their sum, which is taken from the parts
// that may shrink. free is the total share of those parts. No top-up is smaller than space.MinShare, unless it is 0.
//
// Shrinking those parts also lowers what they contribute to the protected slices, so the share to take is a fixed
// point: taken = totalDeficit(taken). For example, a slice needs 0.2 and has 0.1 of a mixture that is all base. Then
// totalDeficit(taken) = 0.2 - (1-taken)·0.1, and the top-up is 1/9 rather than 0.1.
func (g *protection) topUps(parts []mixturePart, shares []float64, free float64) ([]float64, float64) {
	// Split each protected slice's present share into what pins provide, which stays, and the rest, which may shrink.
	unpinnedShare := make([]float64, len(g.slices))
	pinnedShare := make([]float64, len(g.slices))
	maxDeficit := 0.0
	for i, p := range g.slices {
		pinnedShare[i] = g.pinnedIn(p.Slice)
		unpinnedShare[i] = p.shareIn(parts, shares) - pinnedShare[i]
		if p.Share > pinnedShare[i] {
			maxDeficit += max(p.Share-pinnedShare[i], space.MinShare)
		}
	}

	// totalDeficit fills topUp with the share that each protected slice needs in its own component if the other parts
	// give up the share taken, and returns the sum.
	topUp := make([]float64, len(g.slices))
	totalDeficit := func(taken float64) float64 {
		sum := 0.0
		for at, i := range g.narrowFirst {
			deficit := g.slices[i].Share - pinnedShare[i] - (1-taken/free)*unpinnedShare[i]

			// The top-ups of narrower slices, which come earlier in the order, count for this slice too.
			for _, j := range g.narrowFirst[:at] {
				if g.slices[j].Slice.Within(g.slices[i].Slice) {
					deficit -= topUp[j]
				}
			}

			topUp[i] = 0
			if deficit > 0 && g.pin(g.slices[i].Slice) == nil { // a pinned part must keep its share
				topUp[i] = max(deficit, space.MinShare)
			}
			sum += topUp[i]
		}

		return sum
	}

	// Bisect for the fixed point. Taking high always suffices: totalDeficit(high) <= high.
	low := 0.0
	high := maxDeficit
	for range 60 {
		if middle := (low + high) / 2; totalDeficit(middle) <= middle {
			high = middle
		} else {
			low = middle
		}
	}

	taken := totalDeficit(high) // leaves the final values in topUp
	return topUp, taken
}

// enforceInPlace applies enforce to the parts' own shares, and removes the parts that are left with none.
func (g *protection) enforceInPlace(parts []mixturePart) []mixturePart {
	for i, share := range g.enforce(parts, shares(parts)) {
		parts[i].share = share
	}
	return slices.DeleteFunc(parts, func(b mixturePart) bool { return b.share == 0 })
}

// reservedShares returns the total share of the pins, and the most that protected slices may need in addition.
func (g *protection) reservedShares() (pinned, protectedDeficit float64) {
	return lists.SumOf(g.pins, func(p pinnedSlice) float64 { return p.Share }),
		lists.SumOf(g.slices, func(p protectedSlice) float64 { return max(0, p.Share-g.pinnedIn(p.Slice)) })
}

// pinnedIn is the share of the pins that lie inside a slice.
func (g *protection) pinnedIn(slice space.Slice) (total float64) {
	for _, pin := range g.pins {
		if pin.slice.Within(slice) {
			total += pin.Share
		}
	}
	return total
}

// hasFixedShare reports whether a part keeps its share regardless of the rest of the mixture, as pinned slices and
// the parts that list what they draw (coverage and replay) do.
func (g *protection) hasFixedShare(part *mixturePart) bool {
	return len(part.rows) > 0 || g.pin(part.cell.Slice) != nil
}

// guaranteeProtected moves samples from the base, which is the first component, where rounding has left a protected
// slice short of its share.
func (d *decision) guaranteeProtected(components []space.Component) {
	base := &components[0]
	for _, i := range d.protected.narrowFirst {
		p := &d.protected.slices[i]
		isInside := func(c *space.Component) bool { return len(c.Cover) == 0 && c.Slice.Within(p.Slice) }
		receiver := lists.Find(components[1:], isInside)
		if receiver == nil {
			continue
		}

		inside := lists.SumOf(lists.Filter(components[1:], func(c space.Component) bool { return isInside(&c) }), quotaOf)
		wanted := p.Share*float64(d.budget.Train) - 1e-6 // a product such as 0.07·100 is slightly too large
		for base.Quota > 1 && float64(inside)+p.baseMass*float64(base.Quota) < wanted {
			base.Quota--
			receiver.Quota++
			inside++
		}
	}
}

// notes returns a note for each protected slice that needs no component of its own.
func (g *protection) notes(parts []mixturePart, shares []float64) []roundnote.Note {
	var notes []roundnote.Note
	for _, p := range g.slices {
		if findPart(parts, p.Slice) < 0 {
			notes = append(notes, roundnote.ProtectedWithoutComponent.With(
				g.space.Describe(p.Slice), display.Percent(p.shareIn(parts, shares)), display.Percent(p.Share)))
		}
	}
	return notes
}
