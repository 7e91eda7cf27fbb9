package decide

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// pinnedSlice is a pin with its slice in the space.
type pinnedSlice struct {
	*space.Override
	slice space.Slice
	// prevalence is the slice's mass in deployment.
	prevalence float64
}

// resolveOverrides resolves the policy's pins and bans against the space, and adds notes for expired ones. A pin fixes
// a slice's share of the mixture, and a ban forbids boosting a slice.
func (d *decision) resolveOverrides() (pins []pinnedSlice, bans []space.Slice, err error) {
	for i := range d.policy.Pins {
		pin := &d.policy.Pins[i]
		field := invalid.Index("pins", i)
		slice, err := pin.Resolve(d.space, field)
		if err != nil {
			return nil, nil, err
		}
		if pin.Expired(d.budget.Day) {
			d.note(roundnote.PinExpired, pin.Describe())
			continue
		}

		// The slice must be one that can be generated. The space may have a pin of another kind, which fixes a
		// factor at one level in all samples.
		if fixed := space.ContradictedPin(d.space, slice); fixed != nil {
			return nil, nil, invalid.Errorf(field+".slice", "%s is never generated: the space pins %s",
				d.space.Describe(slice), d.space.Describe(space.Slice{*fixed})).
				WithRemedy("remove one of the two")
		}

		drawable, err := d.feasibility.Drawable(d.round.Base, slice)
		if err != nil {
			return nil, nil, err
		}

		if !drawable {
			return nil, nil, invalid.Errorf(field+".slice",
				"%s has almost no share in the base, or the constraints exclude almost all of it",
				d.space.Describe(slice)).
				WithRemedy("pin a slice that can be generated, or give its levels a larger share in the space")
		}

		prevalence, err := d.feasibility.Mass(d.round.Target, slice)
		if err != nil {
			return nil, nil, err
		}
		pins = append(pins, pinnedSlice{pin, slice, prevalence})
	}

	for i := range d.policy.Bans {
		ban := &d.policy.Bans[i]
		slice, err := ban.Resolve(d.space, invalid.Index("bans", i))
		if err != nil {
			return nil, nil, err
		}
		if ban.Expired(d.budget.Day) {
			d.note(roundnote.BanExpired, ban.Describe())
			continue
		}

		bans = append(bans, slice)
		d.note(roundnote.Banned, d.space.Describe(slice), space.Attribution(ban))
	}

	return pins, bans, d.checkOverrides(pins, bans)
}

// checkOverrides rejects pins and bans that contradict each other or the space's protected slices.
func (d *decision) checkOverrides(pins []pinnedSlice, bans []space.Slice) error {
	pinnedTotal := 0.0
	protectedDeficit := 0.0
	for i, pin := range pins {
		pinnedTotal += pin.Share

		// validateOverrides compared names, which do not show whether one run of levels
		// lies inside another.
		same := func(other pinnedSlice) bool { return other.slice.Equal(pin.slice) }
		switch {
		case slices.ContainsFunc(pins[:i], same):
			return invalid.Errorf("pins", "%s is pinned twice", d.space.Describe(pin.slice)).
				WithRemedy("keep one of the two")
		case banned(bans, pin.slice):
			return invalid.Errorf("pins", "%s is pinned, but is inside a banned slice", d.space.Describe(pin.slice)).
				WithRemedy("remove one of the two")
		}
	}

	// A protected slice must not be banned, or pinned below its protected share. protectedDeficit sums what the
	// protected slices need beyond the pins inside them.
	for i, protected := range d.space.Protected {
		if banned(bans, protected.Slice) {
			return invalid.Errorf("bans", "%s is banned, but the space protects it", d.space.Describe(protected.Slice)).
				WithRemedy("remove the ban, or protected[%d] from the space", i)
		}

		pinnedInside := 0.0
		pinnedItself := false
		for _, pin := range pins {
			if pin.slice.Within(protected.Slice) {
				pinnedInside += pin.Share
				pinnedItself = pinnedItself || pin.slice.Equal(protected.Slice)
			}
		}

		if pinnedItself && pinnedInside < protected.Share-1e-9 {
			return invalid.Errorf("pins", "%s is pinned at %s, but the space protects %s of it",
				d.space.Describe(protected.Slice), display.Percent(pinnedInside), display.Percent(protected.Share)).
				WithRemedy("pin at least as much as is protected")
		}
		protectedDeficit += max(0, protected.Share-pinnedInside)
	}

	if protectedDeficit > 0 && pinnedTotal+protectedDeficit > space.MaxProtectedShare+1e-9 {
		return invalid.Errorf("pins",
			"the pins and the slices that the space protects claim %.4g of the mixture; at most %g is allowed",
			pinnedTotal+protectedDeficit, space.MaxProtectedShare).
			WithRemedy("lower the pinned or protected shares, so that part of the mixture can follow the evidence")
	}
	return nil
}

// banned reports whether a slice is banned, or lies inside a banned one.
func banned(bans []space.Slice, slice space.Slice) bool {
	return slices.ContainsFunc(bans, slice.Within)
}

// applyOverrides gives pinned slices exactly their share, and banned slices none. The share for pins comes
// from the base down to its minimum, then from all other parts proportionally; share freed by bans goes to
// the base. A mixture that already complies is unchanged, as is any convex combination of two that comply.
func (g *protection) applyOverrides(parts []mixturePart, shares []float64) []float64 {
	if len(g.pins) == 0 && len(g.bans) == 0 {
		return shares
	}

	adjusted := slices.Clone(shares)

	// deficit is the share that pins need in addition, minus the share that bans free. It may be negative.
	deficit := 0.0
	unpinned := 0.0
	for i := 1; i < len(parts); i++ {
		switch pin := g.pin(parts[i].cell.Slice); {
		case pin != nil:
			deficit += pin.Share - adjusted[i]
			adjusted[i] = pin.Share
		case banned(g.bans, parts[i].cell.Slice):
			deficit -= adjusted[i]
			adjusted[i] = 0
		default:
			unpinned += adjusted[i]
		}
	}

	// Part 0 is the base. It absorbs a negative deficit entirely, and a positive one down to its minimum.
	fromBase := min(deficit, max(0, adjusted[0]-g.minBase))
	adjusted[0] -= fromBase
	deficit -= fromBase
	if deficit <= 0 {
		return adjusted
	}

	// The unpinned parts give up the rest.
	scale := max(0, 1-deficit/unpinned)
	for i := 1; i < len(parts); i++ {
		if g.pin(parts[i].cell.Slice) == nil {
			adjusted[i] *= scale
		}
	}
	return adjusted
}

// pin returns the pin of exactly this slice, or nil.
func (g *protection) pin(slice space.Slice) *pinnedSlice {
	return lists.Find(g.pins, func(p *pinnedSlice) bool { return p.slice.Equal(slice) })
}
