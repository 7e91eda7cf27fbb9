package datasets

import (
	"context"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// The rounds of a dataset version may have different factors and levels (C47). Its rows describe all samples by those
// of its last round, so a later change of the space does not change them.

// describingSpace returns the version of the space that describes a generated dataset version. That is the campaign's,
// as long as it differs from the last round's only in its target.
func describingSpace(s *state.State, campaign *state.Campaign, d *state.DatasetVersion) *loop.Space {
	current := s.CampaignSpace(campaign).Space
	if len(d.Selection) == 0 {
		return current
	}

	last, exists := s.Definition(d.Campaign, d.Selection[len(d.Selection)-1].Round)
	if !exists || last.Space.Version == current.Version || s.Adoptable(&last.Space, current) {
		return current
	}
	return &last.Space
}

// restatedQuotaBy returns the name of a campaign's quota_by in a version of its space. It returns "" if the campaign has
// adopted no other factors, so that its document has that name.
func restatedQuotaBy(s *state.State, campaign *state.Campaign, in *loop.Space) string {
	t := s.Translation(in.Name, campaign.SpaceVersion, in.Version)
	f := t.From.Factor(campaign.Campaign.QuotaBy)
	isRestated := slices.ContainsFunc(campaign.Amendments, func(a state.Amendment) bool { return a.Restated != nil })
	if !isRestated || f < 0 || t.Factor(f) < 0 {
		return ""
	}
	return in.Factors[t.Factor(f)].Name
}

// earlierSpaces returns a translation to the describing version from each other version of a dataset's rounds.
func earlierSpaces(s *state.State, d *state.DatasetVersion, describing *loop.Space) (all []*space.Translation) {
	whole, _ := s.Dataset(d.Name, d.Version) // a resumed download has shortened d's selection
	seen := map[int]bool{describing.Version: true}
	for i, selected := range whole.Selection {
		if i > 0 && selected.Round == whole.Selection[i-1].Round {
			continue
		}
		if round, ok := s.Definition(d.Campaign, selected.Round); ok && !seen[round.Space.Version] {
			seen[round.Space.Version] = true
			all = append(all, s.Translation(describing.Name, round.Space.Version, describing.Version))
		}
	}
	return all
}

// withRemovedLevels returns the expansion's space, followed in each factor by the levels that only earlier samples have.
// Every sample's level then has a number.
func (x *expansion) withRemovedLevels() *loop.Space {
	extended := *x.space
	extended.Factors = slices.Clone(extended.Factors)
	for _, t := range x.earlier {
		for old, factor := range t.From.Factors {
			if t.Factor(old) < 0 || factor.Kind == space.Numeric {
				continue
			}

			f := &extended.Factors[t.Factor(old)]
			for l, level := range factor.Levels {
				if t.Level(old, l) < 0 && f.Level(level.Name) < 0 && f.Kind != space.Numeric {
					f.Levels = append(slices.Clip(f.Levels), loop.Level{Name: level.Name})
				}
			}
		}
	}
	return &extended
}

// usePresentNames makes a generated version comparable with the campaign's others: scenarioOfRow then refers to the
// campaign's present space, with the levels that it has removed.
func (c *routes) usePresentNames(ctx context.Context, x *expansion) {
	c.View(ctx, func(s *state.State) {
		if campaign, ok := s.Campaign(x.version.Campaign); ok && x.scenarios != nil {
			x.space = s.CampaignSpace(&campaign).Space
			x.earlier = earlierSpaces(s, x.version, x.space)
			x.scenarios = c.Scenarios(ctx, x.version.Campaign, x.space.Version)
			x.space = x.withRemovedLevels()
		}
	})
}

// generatedScenario returns a generated sample's scenario in x.space, which may have the removed levels too.
func (x *expansion) generatedScenario(name loop.Name) (loop.Scenario, error) {
	generated, err := x.scenarios.AsGenerated(name)
	if err != nil {
		return generated, err
	}

	t := x.scenarios.Translation
	scenario := t.Scenario(generated)
	for old, code := range generated.Codes {
		f := t.Factor(old)
		if f < 0 || scenario.Codes[f] != space.Unknown || x.space.Factors[f].Kind == space.Numeric {
			continue
		}
		if level := x.space.Factors[f].Level(t.From.Text(old, code)); level >= 0 {
			scenario.Codes[f] = loop.Code(level)
		}
	}
	return scenario, nil
}

// describeIn describes a scenario of t.From by the factors of t.To. A sample keeps a level or value that t.To lacks. An
// added factor is null, unless it states its earlier level.
func describeIn(t *space.Translation, generated loop.Scenario) api.Described {
	if t.IsIdentity() {
		return api.Describe(t.To, generated)
	}

	scenario := t.Scenario(generated)
	described := api.DescribeImported(t.To, &loop.ImportedSample{Scenario: scenario})
	for old := range t.From.Factors {
		f := t.Factor(old)
		if f < 0 || scenario.Codes[f] != space.Unknown {
			continue
		}

		// A column has one type, so a value is lost if its factor has become numeric, or is no longer so.
		factor := &t.To.Factors[f]
		value, wasNumeric := t.From.Value(old, generated)
		switch {
		case wasNumeric && factor.Kind == space.Numeric:
			described.Scenario[factor.Name] = value
		case !wasNumeric && factor.Kind != space.Numeric:
			described.Scenario[factor.Name] = t.From.Text(old, generated.Codes[old])
		}
	}
	return described
}
