package datasets

import (
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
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

// addRemovedLevels appends the levels that only earlier samples have, so that every row's level has a number.
func (x *expansion) addRemovedLevels(levels map[string][]string) {
	for _, t := range x.earlier {
		for f, factor := range t.From.Factors {
			for l, level := range factor.Levels {
				if t.Factor(f) >= 0 && t.Level(f, l) < 0 && factor.Kind != loop.Numeric {
					name := t.To.Factors[t.Factor(f)].Name
					levels[name] = lists.AppendUnique(levels[name], level.Name)
				}
			}
		}
	}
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
		if f < 0 || scenario.Codes[f] != loop.Unknown {
			continue
		}

		// A column has one type, so a value is lost if its factor has become numeric, or is no longer so.
		factor := &t.To.Factors[f]
		value, wasNumeric := t.From.Value(old, generated)
		switch {
		case wasNumeric && factor.Kind == loop.Numeric:
			described.Scenario[factor.Name] = value
		case !wasNumeric && factor.Kind != loop.Numeric:
			described.Scenario[factor.Name] = t.From.Text(old, generated.Codes[old])
		}
	}
	return described
}
