package decide

import (
	"slices"

	"hone/internal/invalid"
	"hone/loop/space"
)

// validateOverrides rejects contradictory pins and bans, even expired ones: a policy's validity must not
// depend on the date.
func (p *Policy) validateOverrides() error {
	for i := range p.Bans {
		field := invalid.Index("bans", i)
		if i == space.MaxOverrides {
			return invalid.Errorf(field, "more than %d bans", space.MaxOverrides)
		}

		ban := &p.Bans[i]
		if err := space.ValidateOverride(ban, field); err != nil {
			return err
		}
		if ban.Share != 0 {
			return invalid.Errorf(field+".share", "a ban has no share").
				WithRemedy("remove it, or list the slice under pins")
		}
		if j := findOverride(p.Bans[:i], ban.Slice); j >= 0 {
			return invalid.Errorf(field+".slice", "the slice is already banned by bans[%d]", j).
				WithRemedy("keep one of the two")
		}
	}

	// The pins and the base's minimum share must fit into the mixture together.
	total := p.Shares.Base
	for i := range p.Pins {
		field := invalid.Index("pins", i)
		if i == space.MaxOverrides {
			return invalid.Errorf(field, "more than %d pins", space.MaxOverrides)
		}

		pin := &p.Pins[i]
		if err := space.ValidateOverride(pin, field); err != nil {
			return err
		}
		if !(pin.Share >= space.MinShare && pin.Share < 1) {
			return invalid.Errorf(field+".share", "%v is not the share of a slice", pin.Share).
				WithRemedy("at least %g, less than 1", space.MinShare)
		}

		total += pin.Share
		if total > 1+1e-9 {
			return invalid.Errorf(field+".share", "with shares.base %v the pins claim %.4g of the mixture",
				p.Shares.Base, total).
				WithRemedy("pin less, or lower shares.base")
		}

		if j := findOverride(p.Pins[:i], pin.Slice); j >= 0 {
			return invalid.Errorf(field+".slice", "the slice is already pinned by pins[%d]", j).
				WithRemedy("keep one of the two")
		}
		j := slices.IndexFunc(p.Bans, func(ban space.Override) bool { return space.OverrideWithin(pin, &ban) })
		if j >= 0 {
			return invalid.Errorf(field+".slice", "the slice is inside the slice of bans[%d]", j).
				WithRemedy("remove one of the two")
		}
	}

	return nil
}

// isProtectedOrPinned reports whether the component is protected or pinned, and so must not be dropped for being small.
func isProtectedOrPinned(r *space.Reason) bool { return r != nil && (r.Protected > 0 || r.Pin != nil) }
