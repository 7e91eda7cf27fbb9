package coordinator

import (
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// Scenarios draws the scenarios of a campaign's samples again from their names (I4), and states them in one version of
// the campaign's space (C47). It is quick if the names are grouped by round, and is not safe for concurrent use.
type Scenarios struct {
	// View gives access to the state.
	View         func(func(*state.State))
	Campaign     string
	SpaceVersion int

	// Round is the round of the latest sample. Translation leads from that round's version to SpaceVersion.
	Round       loop.Definition
	Translation *space.Translation
	sampler     *space.Sampler
}

// Of returns a sample's scenario in SpaceVersion.
func (x *Scenarios) Of(name loop.Name) (loop.Scenario, error) {
	scenario, err := x.AsGenerated(name)
	if err != nil {
		return scenario, err
	}
	return x.Translation.Scenario(scenario), nil
}

// AsGenerated returns a sample's scenario in the version of its own round.
func (x *Scenarios) AsGenerated(name loop.Name) (loop.Scenario, error) {
	if x.sampler == nil || x.Round.Round.Number != name.Round {
		if err := x.load(name.Round); err != nil {
			return loop.Scenario{}, err
		}
	}
	return x.sampler.Scenario(name.Domain, name.Component, name.Index)
}

func (x *Scenarios) load(round int) (err error) {
	x.sampler = nil
	exists := false
	x.View(func(s *state.State) {
		x.Round, exists = s.Definition(x.Campaign, round)
		version := x.Round.Space.Version
		if exists && (x.Translation == nil || x.Translation.From.Version != version) {
			x.Translation = s.Translation(x.Round.Space.Name, version, x.SpaceVersion)
		}
	})
	if !exists {
		return loop.NotFound("round", "campaign %q has no round %d", x.Campaign, round)
	}

	x.sampler, err = space.NewSampler(x.Translation.From, &x.Round.Round)
	return err
}

// drawScenarios returns the scenarios of a campaign's samples in a version of its space.
func (c *Coordinator) drawScenarios(campaign string, spaceVersion int, names []loop.Name) ([]loop.Scenario, error) {
	source := Scenarios{View: c.node.View, Campaign: campaign, SpaceVersion: spaceVersion}
	scenarios := make([]loop.Scenario, len(names))
	for i, name := range names {
		scenario, err := source.Of(name)
		if err != nil {
			return nil, err
		}
		scenarios[i] = scenario
	}
	return scenarios, nil
}
