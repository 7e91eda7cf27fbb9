package spaces

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// maxPairs is the number of level pairs that fit in a query result. Factors that come first in the space take
	// precedence.
	maxPairs         = 4000
	maxNotableSlices = 100
)

// addJointDrift adds the drift of factor pairs and of notable slices to out, and returns the drift of the pairs.
func (c *routes) addJointDrift(
	ctx context.Context, space *loop.Space, in *driftRequest, schema string, atLeast uint64, out *api.Drift,
) ([]loop.PairDrift, error) {
	where, err := in.condition("_source", time.Now())
	if err != nil {
		return nil, err
	}

	// Scale the weights to at most 1, as in factorDrift.
	withWeights := "WITH t AS MATERIALIZED (SELECT *, _things / max(_things / _counted) OVER () AS n FROM " +
		api.SQLName(schema) + "._things WHERE " + where + ")\n"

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
			pairs = append(pairs, fmt.Sprintf("SELECT %d, %d, %s::VARCHAR, %s::VARCHAR, sum(n) FROM t GROUP BY ALL",
				f, g, api.LevelColumn(first), api.LevelColumn(second)))
		}
	}

	var pairSightings []loop.PairSighting
	if len(pairs) > 0 {
		table, err := c.Queries.Query(ctx, withWeights+"SELECT * FROM (\n"+strings.Join(pairs, "\nUNION ALL ")+
			"\n) AS p(f, g, a, b, n) WHERE a IS NOT NULL AND b IS NOT NULL ORDER BY g, f", atLeast)
		if err != nil {
			return nil, err
		}

		for _, row := range table.Rows {
			var s loop.PairSighting
			for i := range s.Factors {
				s.Factors[i], err = strconv.Atoi(fmt.Sprint(row[i]))
				if err != nil {
					return nil, err
				}
				s.Levels[i] = space.Factors[s.Factors[i]].Held(fmt.Sprint(row[2+i]))
			}

			s.Things, err = route.CellFloat(row[4])
			if err == nil && s.Levels[0] >= 0 && s.Levels[1] >= 0 {
				pairSightings = append(pairSightings, s)
			}
		}
	}

	// Count the observations in each notable slice.
	notableSlices := c.notableSlices(ctx, space)
	columns := lists.Map(notableSlices, func(slice loop.Slice) string { return CountsOf(space, slice, "n") })
	var sliceSightings []loop.SliceSighting
	if len(columns) > 0 {
		table, err := c.Queries.Query(ctx, withWeights+"SELECT "+humanize.List(columns)+" FROM t", atLeast)
		if err != nil {
			return nil, err
		}
		for i, slice := range notableSlices {
			if p := PresenceOf(table.Rows[0][PresenceColumns*i:]); p.Of > 0 {
				sliceSightings = append(sliceSightings, loop.SliceSighting{Slice: slice, Seen: p})
			}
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

			roundSpace, _ := s.Space(space.Name, round.Decided.Round.SpaceVersion)
			for _, k := range round.Decided.Round.Components {
				if k.Reason != nil && roundSpace.Space != nil {
					if slice, ok := space.Translate(roundSpace.Space, k.Slice); ok {
						add(slice)
					}
				}
			}
		}
	})

	return all
}
