package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A campaign may adopt a version of its space with other factors and levels (C47). Each round keeps its own version, to
// which its indices refer. The getters in this file restate rounds in another version. Apply uses no translation.

// Restated has the keys of a campaign that depend on its space, as they apply with a newly adopted version.
type Restated struct {
	Hold           loop.Slice         `cbor:"1,keyasint,omitempty"`
	SettingsFor    loop.SettingsRules `cbor:"2,keyasint,omitempty"`
	Pinned         []space.Pinned     `cbor:"3,keyasint,omitempty"`
	Until          []loop.Until       `cbor:"4,keyasint,omitempty"`
	QuotaBy        string             `cbor:"5,keyasint,omitempty"`
	RetiredSamples string             `cbor:"6,keyasint,omitempty"`
	// From is the version of the space that the campaign had before.
	From int `cbor:"7,keyasint"`
}

// ApplyTo sets the keys in a campaign.
func (r *Restated) ApplyTo(c *loop.Campaign) {
	c.Hold = r.Hold
	c.SettingsFor = r.SettingsFor
	c.Evaluation.Pinned = r.Pinned
	c.Until = r.Until
	c.QuotaBy = r.QuotaBy
	c.RetiredSamples = r.RetiredSamples
}

// SpaceVersionAt returns a version of the space that has the levels of an earlier version of the campaign.
func (c *Campaign) SpaceVersionAt(campaignVersion int) int {
	for _, later := range c.Amendments[campaignVersion-1:] {
		if later.Restated != nil {
			return later.Restated.From
		}
	}
	return c.SpaceVersion
}

// Translation returns the translation between two existing versions of a space.
func (s *State) Translation(name string, from, to int) *space.Translation {
	versions := s.spaces[name]
	source := versions[from-1].Space
	target := versions[to-1].Space
	if space.SameLevels(source, target) {
		return space.NewTranslation(source, target)
	}

	between := lists.Map(versions[min(from, to):max(from, to)-1], func(v SpaceVersion) *loop.Space { return v.Space })
	return space.NewTranslation(source, target, between...)
}

// RenamedLevels is [space.RenamedLevels] for all versions of a space. It returns nil if there is no such space.
func (s *State) RenamedLevels(name string) map[string]map[string]string {
	if len(s.spaces[name]) == 0 {
		return nil
	}
	return space.RenamedLevels(lists.Map(s.spaces[name], func(v SpaceVersion) *loop.Space { return v.Space })...)
}

// TranslationOf returns the translation from a round's version of its space to another version.
func (s *State) TranslationOf(round *loop.DecidedRound, to int) *space.Translation {
	return s.Translation(round.Space, round.Round.SpaceVersion, to)
}

// Previous returns a round as the input of a decision in the given version of the space, or nil if it does not exist.
func (s *State) Previous(campaign string, n, spaceVersion int) *loop.Round {
	c := s.campaigns[campaign]
	if c == nil || c.round(n) == nil {
		return nil
	}
	decided := c.round(n).decided
	return s.TranslationOf(decided, spaceVersion).Previous(&decided.Round)
}

// RoundsIn is like Rounds, but their slices refer to the given version of the space: see [space.Translation.Slices].
func (s *State) RoundsIn(campaign string, spaceVersion int) []Round {
	rounds := s.Rounds(campaign)
	var t *space.Translation
	for i := range rounds {
		decided := rounds[i].Decided
		if t == nil || t.From.Version != decided.Round.SpaceVersion {
			t = s.TranslationOf(decided, spaceVersion)
		}
		if translated := t.Slices(&decided.Round); translated != &decided.Round {
			rounds[i].Decided = new(*decided)
			rounds[i].Decided.Round = *translated
		}
	}
	return rounds
}

// HasDrawnAssets reports whether any version of a space draws assets.
func (s *State) HasDrawnAssets(name string) bool {
	return slices.ContainsFunc(s.spaces[name], func(v SpaceVersion) bool { return v.Space.Assets != nil })
}

// DropsRetired reports whether the training set of an existing round omits the samples that the round's version of the
// space excludes. That is the campaign's choice at the time at which the round opened.
func (s *State) DropsRetired(campaign string, n int) bool {
	c := s.campaigns[campaign]
	choice := c.original.RetiredSamples
	for i := range c.amendments {
		if a := &c.amendments[i]; a.Restated != nil && a.At <= c.round(n).openedAt {
			choice = a.Restated.RetiredSamples
		}
	}
	return choice == loop.RetiredDrop
}

// hasNoAmendmentLeft reports whether a campaign has reached MaxAmendments. Since ChangingSpaces, a campaign may adopt
// one further version of its space in each round, as a nightly retarget makes it do.
func (s *State) hasNoAmendmentLeft(c *campaign) bool {
	if s.version >= ChangingSpaces {
		return len(c.amendments) >= MaxAmendments+len(c.rounds)
	}
	return len(c.amendments) >= MaxAmendments
}
