package datasets

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec/specfile"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// This file gives a worker the samples of its unit that other campaigns, the sources, already have (C43).

type reuseRequest struct {
	Unit    string `path:"unit" example:"loop.3-t2-0-100-50"`
	Version string `query:"generator_version" doc:"The version of the worker's generator"`
}

// campaignUnit is a unit's range of samples in one campaign.
type campaignUnit struct {
	loop.Definition
	document string
	// isOpen and isJudged say, for each sample, whether the campaign needs it, or has had its attempt.
	isOpen, isJudged []bool
	scenarios        []loop.Scenario
}

// sourceRow is a committed sample of a source.
type sourceRow struct {
	Campaign  string
	Index     uint64
	Attempt   int
	Digest    string
	Generator string
	loop.Address
}

func (c *routes) reusable(ctx context.Context, in *reuseRequest) (*huma.StreamResponse, error) {
	unit, err := sample.ParseUnit(in.Unit)
	if err != nil {
		return nil, err
	}

	var own *campaignUnit
	var sources []*campaignUnit
	c.View(ctx, func(s *state.State) { own, sources = findSources(s, unit) })
	sources = lists.Filter(sources, own.sharesWith)
	if len(sources) == 0 {
		return nil, loop.NotFound("unit", "no other campaign has samples for the round of %s", in.Unit)
	}

	rows, err := c.rowsOfSources(ctx, unit, sources)
	if err != nil {
		return nil, err
	}
	own.draw(unit)
	sources = lists.Filter(sources, func(s *campaignUnit) bool { return s.placeOf(unit) == own.placeOf(unit) })
	for _, source := range sources {
		source.draw(unit)
	}

	var chosen []sourceRow
	for i := range own.scenarios {
		name := unit.Name(i)
		copies := own.copiesOf(i, sources, rows[name.Index])
		row, found := lists.First(copies, func(r sourceRow) bool {
			_, version, _ := strings.Cut(r.Generator, "@")
			return r.Attempt == name.Attempt && version == in.Version
		})
		if found && own.isOpen[i] {
			chosen = append(chosen, row)
		}
	}
	return c.sendIntact(ctx, chosen), nil
}

// findSources returns a unit in its own campaign, and in the others with the same owner, space, generator and seed.
func findSources(s *state.State, unit loop.Unit) (own *campaignUnit, sources []*campaignUnit) {
	campaign, exists := s.Campaign(unit.Campaign)
	if !exists || campaign.Round < unit.Round {
		return nil, nil
	}

	a := campaign.Campaign
	for _, other := range s.Campaigns() {
		b := other.Campaign
		isAlike := a.Owner == b.Owner && a.Space == b.Space && a.Generator == b.Generator && a.Seed == b.Seed
		if isAlike && a.Name != b.Name && other.Round >= unit.Round {
			sources = append(sources, unitIn(s, &other, unit))
		}
	}
	return unitIn(s, &campaign, unit), sources
}

// unitIn needs a campaign that has the unit's round.
func unitIn(s *state.State, c *state.Campaign, unit loop.Unit) *campaignUnit {
	campaign := c.Campaign.Name
	u := &campaignUnit{document: c.Document}
	u.Definition, _ = s.Definition(campaign, unit.Round)
	u.Earlier = s.EarlierSamples(campaign, unit.Round)

	for i := range unit.Count {
		name := unit.Name(i)
		judgement := s.Classify(campaign, name)
		name.Attempt = 0
		isAtOtherAttempt := judgement == state.JudgedStale && s.Classify(campaign, name) != state.JudgedFresh
		u.isOpen = append(u.isOpen, judgement == state.JudgedFresh)
		u.isJudged = append(u.isJudged, judgement == state.JudgedDuplicate || isAtOtherAttempt)
	}
	return u
}

// sharesWith reports whether two campaigns have the same key reuse, and tell the generator the same of a scenario.
func (u *campaignUnit) sharesWith(other *campaignUnit) bool {
	inputs := func(c *campaignUnit) []any {
		var assets loop.Digest
		if c.Space.Assets != nil {
			assets = c.Space.Assets.Digest
		}
		return []any{c.Space.Factors, c.Space.Derived, assets, c.Settings, c.SettingsFor}
	}

	label := specfile.ReuseLabel(u.document)
	return label != "" && label == specfile.ReuseLabel(other.document) && reflect.DeepEqual(inputs(u), inputs(other))
}

// place is what a generator is told of a component: the size of its blocks, and the number of samples before it.
type place struct {
	block  int
	offset uint64
}

// placeOf returns zero if the round lacks the unit's component.
func (u *campaignUnit) placeOf(unit loop.Unit) place {
	offset := u.Earlier
	for _, component := range u.Round.Components {
		if component.Domain == unit.Domain && component.Number == unit.Component {
			return place{block: space.BlockOf(&u.Round, &component), offset: offset}
		}
		offset += component.Quota
	}
	return place{}
}

// draw sets the scenarios, up to the first that the round lacks.
func (u *campaignUnit) draw(unit loop.Unit) {
	sampler, err := space.NewSampler(&u.Space, &u.Round)
	if err != nil {
		return
	}
	for i := range unit.Count {
		scenario, err := sampler.Scenario(unit.Domain, unit.Component, unit.Name(i).Index)
		if err != nil {
			return
		}
		u.scenarios = append(u.scenarios, scenario)
	}
}

// copiesOf returns those rows at a sample's index that have its scenario. It returns none if any source has rejected,
// withdrawn or erased that sample.
func (u *campaignUnit) copiesOf(i int, sources []*campaignUnit, rows []sourceRow) []sourceRow {
	hasCopy := map[string]bool{}
	for _, source := range sources {
		if i >= len(source.scenarios) || !reflect.DeepEqual(source.scenarios[i], u.scenarios[i]) {
			continue
		}
		hasRow := slices.ContainsFunc(rows, func(r sourceRow) bool { return r.Campaign == source.Campaign })
		if source.isJudged[i] && !hasRow {
			return nil
		}
		hasCopy[source.Campaign] = hasRow
	}
	return lists.Filter(rows, func(r sourceRow) bool { return hasCopy[r.Campaign] })
}

// rowsOfSources returns the sources' samples by index.
func (c *routes) rowsOfSources(
	ctx context.Context, unit loop.Unit, sources []*campaignUnit,
) (map[uint64][]sourceRow, error) {
	sequence := c.Node.Sequence()
	schema, err := api.Schema(ctx, c.TrustedQueries.Query, sources[0].Space.Name, sequence)
	if err != nil {
		return nil, err
	}

	campaigns := sqlfile.Literal(lists.Map(sources, func(s *campaignUnit) string { return s.Campaign }))
	query := queries.Text("samples_of_unit", schema, campaigns,
		unit.Domain.String(), unit.Round, unit.Component, unit.First, unit.Count, unit.Attempt)
	rows, err := route.Select[sourceRow](ctx, c.TrustedQueries, query, sequence)

	byIndex := map[uint64][]sourceRow{}
	for _, row := range rows {
		byIndex[row.Index] = append(byIndex[row.Index], row)
	}
	return byIndex, err
}

// sendIntact sends those samples whose bytes have their digest. The worker would give damaged bytes a valid one.
func (c *routes) sendIntact(ctx context.Context, rows []sourceRow) *huma.StreamResponse {
	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", tarType)
		addresses := lists.Map(rows, func(r sourceRow) loop.Address { return r.Address })
		for bytes, readErr := range c.prefetcher.read(ctx, addresses) {
			wanted := rows[0].Digest
			rows = rows[1:]
			_, _, digest, err := sample.ReadSample(bytes, len(bytes))
			if readErr != nil || err != nil || digest.String() != wanted {
				continue
			}
			if _, err := response.BodyWriter().Write(bytes); err != nil {
				return
			}
		}
		_, _ = response.BodyWriter().Write(sample.AppendEnd(nil)) // fails if the worker has disconnected
	}}
}
