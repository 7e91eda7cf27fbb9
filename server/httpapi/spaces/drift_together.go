package spaces

import (
	"context"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// maxPairs is the number of level pairs that fit in a query result. Factors that come first in the space take
	// precedence.
	maxPairs = 4000
	// maxNotableSlices limits the slices that are tested for drift; see notableSlices.
	maxNotableSlices = 100
)

// levelPair is a row of the query levelPairs.
type levelPair struct {
	FirstFactor, SecondFactor int
	FirstLevel, SecondLevel   string
	// Things is the total weight of the observations that have both levels.
	Things *float64
}

// addJointDrift adds the drift of factor pairs and of notable slices to out, and returns the drift of the pairs. Drift
// is a difference between what was observed in deployment and the space's target. A combination of levels can drift
// although each factor alone does not.
func (c *routes) addJointDrift(
	ctx context.Context, space *loop.Space, in *driftRequest, schema string, atLeast uint64, out *api.Drift,
) ([]loop.PairDrift, error) {
	where, err := in.condition("_source", time.Now())
	if err != nil {
		return nil, err
	}
	observations := queries.Text("observations", schema, where)

	// Count the observations of each pair of levels, for as many pairs of factors as fit into one result.
	var pairs []string
	levelPairs := 0
	for g := range space.Factors {
		for f := range g {
			first := &space.Factors[f]
			second := &space.Factors[g]
			if len(first.Levels) > loop.PairedLevels || len(second.Levels) > loop.PairedLevels ||
				levelPairs+len(first.Levels)*len(second.Levels) > maxPairs {
				continue
			}
			levelPairs += len(first.Levels) * len(second.Levels)
			pairs = append(pairs, queries.Text("factorPair", f, g, api.LevelColumn(first), api.LevelColumn(second)))
		}
	}

	var pairSightings []loop.PairSighting
	if len(pairs) > 0 {
		query := queries.Text("levelPairs", observations, strings.Join(pairs, " UNION ALL "))
		rows, err := route.Select[levelPair](ctx, c.Queries, query, atLeast)
		if err != nil {
			return nil, err
		}

		for _, row := range rows {
			// Held returns the index of the level with that name or former name, or -1 if the space no longer has it.
			first := space.Factors[row.FirstFactor].Held(row.FirstLevel)
			second := space.Factors[row.SecondFactor].Held(row.SecondLevel)
			if row.Things != nil && first >= 0 && second >= 0 {
				pairSightings = append(pairSightings, loop.PairSighting{
					Factors: [2]int{row.FirstFactor, row.SecondFactor},
					Levels:  [2]int{first, second},
					Things:  *row.Things,
				})
			}
		}
	}

	// Count the observations in each notable slice.
	notableSlices := c.notableSlices(ctx, space)
	presences, err := Presences(ctx, c.Queries, space, notableSlices, observations, "_scaled_weight", atLeast)
	if err != nil {
		return nil, err
	}
	var sliceSightings []loop.SliceSighting
	for i, presence := range presences {
		if presence.Of > 0 { // some observations have all of the slice's factors
			sliceSightings = append(sliceSightings, loop.SliceSighting{Slice: notableSlices[i], Seen: presence})
		}
	}

	// Test both against the target.
	byPair, err := space.DriftOfPairs(pairSightings)
	if err != nil {
		return nil, err
	}
	bySlice, err := space.DriftOfSlices(sliceSightings)
	if err != nil {
		return nil, err
	}
	out.AddTogether(space, byPair, bySlice)
	return byPair, c.addJointUses(ctx, space, schema, atLeast, byPair, bySlice, out)
}

// notableSlices returns the notable slices: those that the space names, and those that its campaigns currently boost.
func (c *routes) notableSlices(ctx context.Context, space *loop.Space) (all []loop.Slice) {
	add := func(slice loop.Slice) {
		// Factor drift covers single levels.
		if len(slice) > 1 && len(all) < maxNotableSlices && !slices.ContainsFunc(all, slice.Equal) {
			all = append(all, slice)
		}
	}

	for _, r := range space.Risks {
		add(r.Slice)
	}

	for _, p := range space.Protected {
		add(p.Slice)
	}

	c.View(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			round, ok := s.Round(campaign.Campaign.Name, campaign.Round)
			if !ok || campaign.Campaign.Space != space.Name {
				continue
			}

			// A component with a reason is a boost. Its slice is in terms of the round's version of the space.
			roundSpace, _ := s.Space(space.Name, round.Decided.Round.SpaceVersion)
			for _, component := range round.Decided.Round.Components {
				if component.Reason != nil && roundSpace.Space != nil {
					if slice, ok := space.Translate(roundSpace.Space, component.Slice); ok {
						add(slice)
					}
				}
			}
		}
	})

	return all
}
