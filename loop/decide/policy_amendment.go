package decide

import (
	"slices"

	"hone/loop/space"
)

// Amended returns the policy with the budget's single-round pins and bans applied. Each replaces the policy's
// override of the same slice, and any ban or pin that contradicts it. They come first in the lists, so that
// the indices in errors match the budget's.
func (p *Policy) Amended(b space.Budget) *Policy {
	if p == nil || !b.Amended() {
		return p
	}

	amended := *p
	amended.Pins = slices.Clone(b.Pins)
	amended.Bans = slices.Clone(b.Bans)
	for _, pin := range p.Pins {
		replaced := findOverride(b.Pins, pin.Slice) >= 0
		containsPin := func(ban space.Override) bool { return space.OverrideWithin(&pin, &ban) }
		if !replaced && !slices.ContainsFunc(b.Bans, containsPin) {
			amended.Pins = append(amended.Pins, pin)
		}
	}

	for _, ban := range p.Bans {
		replaced := findOverride(b.Bans, ban.Slice) >= 0
		insideBan := func(pin space.Override) bool { return space.OverrideWithin(&pin, &ban) }
		if !replaced && !slices.ContainsFunc(b.Pins, insideBan) {
			amended.Bans = append(amended.Bans, ban)
		}
	}
	return &amended
}
