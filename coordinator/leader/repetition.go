package leader

import (
	"fmt"
	"slices"

	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// Repetition has the rounds of a dataset whose distribution another campaign's first round repeats.
//
// A tilt converges, so the last one applies. A boost ends once the model has learned from it, so each slice and class
// gets the share that it has in the whole dataset.
type Repetition []*loop.Round

// RepetitionOf returns the rounds of a version of a campaign's dataset, as far as they have the levels of the last one.
// It is empty if there is no such version.
func RepetitionOf(s *state.State, dataset state.DatasetName) (rounds Repetition) {
	campaign, exists := s.Campaign(dataset.Name)
	if !exists || dataset.Version < 1 || dataset.Version > campaign.Round {
		return nil
	}

	last, _ := s.Definition(dataset.Name, dataset.Version)
	for number := s.DatasetStart(dataset.Name, dataset.Version); number <= dataset.Version; number++ {
		round, _ := s.Definition(dataset.Name, number)
		if round.Space.Version == last.Space.Version || s.Adoptable(&round.Space, &last.Space) {
			rounds = append(rounds, round.Round.Arm(false /* canary */))
		}
	}
	return rounds
}

// Decide returns the first round of the campaign. It is as deterministic as any decision (I4).
func (rounds Repetition) Decide(s *loop.Space, p *decide.Policy, b space.Budget, c *loop.Campaign) (loop.Round, error) {
	components := rounds.components()
	switch {
	case len(components) == 0:
		return loop.Round{}, invalid.Errorf("from", "the repeated campaign is deleted, or has no training samples")
	case slices.ContainsFunc(rounds, space.HasChosenScenarios):
		return loop.Round{}, invalid.Errorf("from", "the scenarios of %s were chosen one by one", rounds[0].Campaign).
			WithRemedy("list the wanted ones, and pass them to hone make --scenarios")
	}

	last := rounds[len(rounds)-1]
	if c.Name == ReleaseTrialName(last.Campaign, c.PinnedGenerator()) {
		return trialRound(last, p.Version, &b), nil
	}

	r := loop.Round{
		Campaign:      b.Campaign,
		Number:        b.Number,
		Seed:          c.Seed,
		SpaceVersion:  s.Version,
		PolicyVersion: p.Version,
		Strategy:      p.Strategy,
		Base:          last.Base,
		Target:        last.Target,
		Tilt:          restartedTilt(last.Tilt, c.TiltBy != ""),
		Block:         space.BlockSize(s, &b),
		Components:    components,
		Step:          1,
		Memory:        space.Memory{Tilted: last.Tilt != nil},
		Notes:         []string{fmt.Sprintf("The round repeats the distribution of %s@%d.", last.Campaign, last.Number)},
	}
	for _, round := range rounds {
		if round.Curriculum != nil {
			r.Curriculum = round.Curriculum
			r.Focus = round.Focus
		}
	}

	assignQuotas(r.Components, b.Train)
	space.AssignKronecker(s, &r, b.KroneckerStart)
	if b.EvenAssets {
		if err := space.AssignAssets(s, &r, nil); err != nil {
			return r, err
		}
	}

	sampler, err := space.NewSampler(s, &r)
	if err == nil {
		r.Effective, err = sampler.Effective()
	}
	return r, err
}

// components merges the training components of all rounds, with their shares of the whole dataset.
func (rounds Repetition) components() (merged []space.Component) {
	var samples []float64
	positions := map[string]int{}
	for _, round := range rounds {
		size := round.Quota(sample.Train)
		for _, c := range round.Components {
			if c.Domain != sample.Train {
				continue
			}
			part := space.Component{Domain: c.Domain, Number: len(merged), Over: c.Over, Slice: c.Slice, By: c.By}
			if c.Replay { // any other Cover has one sample of each slice, and joins the base
				part.Replay = true
				part.Cover = c.Cover
			}

			key := fmt.Sprint(part.Over, part.Slice, part.Cover, quotaLevel(&part))
			if _, isKnown := positions[key]; !isKnown {
				positions[key] = len(merged)
				merged = append(merged, part)
				samples = append(samples, 0)
			}
			samples[positions[key]] += space.DueSamples(&c, size)
		}
	}

	shares := space.Quantise(samples)
	for i := range merged {
		merged[i].Share = space.LevelMass(shares, i)
	}
	return merged
}

// quotaLevel returns a component's level of quota_by, or -1.
func quotaLevel(c *space.Component) int {
	if c.By == nil {
		return -1
	}
	return c.By.Level
}

// assignQuotas rounds a running total level by level, so that the count of each level of quota_by is exact too (C6).
func assignQuotas(components []space.Component, samples uint64) {
	order := lists.Indices(len(components))
	lists.SortBy(order, func(i int) int { return quotaLevel(&components[i]) })

	var share, assigned uint64
	for _, i := range order {
		share += components[i].Share
		components[i].Quota = (share*samples+space.Whole/2)/space.Whole - assigned
		assigned += components[i].Quota
	}
}

// restartedTilt returns a copy of a tilt, which may be nil. If it adapts to other scores, its steps are large again,
// and it draws every level: one without samples would get no scores, and could never return.
func restartedTilt(tilt *space.Tilt, adapts bool) *space.Tilt {
	if tilt == nil {
		return nil
	}
	t := *tilt
	t.Factors = slices.Clone(t.Factors)
	if !adapts {
		return &t
	}

	t.Steps = min(t.Steps, 1)
	for i := range t.Factors {
		t.Factors[i].Odds = lists.Map(t.Factors[i].Odds, withExploration)
	}
	return &t
}

// withExploration raises the odds of a factor's levels to a tenth of the highest.
func withExploration(odds []float64) []float64 {
	lowest := slices.Max(odds) / 10
	return lists.Map(odds, func(x float64) float64 { return max(x, lowest) })
}
