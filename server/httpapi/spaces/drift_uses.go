package spaces

import (
	"context"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// levelUses is a row of the query levelUses.
type levelUses struct {
	Factor, Level string
	api.Uses
}

// addLevelUses adds each level's uses to d. The uses of a level or slice are its shares of three sets: the training
// samples that rounds requested (Requested), the committed training samples (Made), and the examples that models were
// evaluated on (Evaluated).
func (c *routes) addLevelUses(ctx context.Context, schema string, atLeast uint64, d *api.Drift) error {
	rows, err := route.Select[levelUses](ctx, c.Queries, queries.Text("levelUses", schema, d.Space, d.Version), atLeast)
	if err != nil {
		return err
	}

	levels := map[[2]string]api.Uses{}
	for _, row := range rows {
		levels[[2]string{row.Factor, row.Level}] = row.Uses
	}
	for i := range d.Factors {
		for l := range d.Factors[i].Levels {
			level := &d.Factors[i].Levels[l]
			level.Uses = levels[[2]string{d.Factors[i].Factor, level.Level}]
		}
	}
	return nil
}

// Share returns the share of the counted rows that are in a slice, or nil if no rows were counted.
func Share(presence loopspace.Presence) *float64 {
	if presence.Of > 0 {
		return new(presence.Share())
	}
	return nil
}

// sliceUses returns the same shares as addLevelUses, for slices.
func (c *routes) sliceUses(
	ctx context.Context, space *loop.Space, schema string, atLeast uint64, wanted []loop.Slice,
) ([]api.Uses, error) {
	uses := make([]api.Uses, len(wanted))
	if len(wanted) == 0 {
		return uses, nil
	}

	// The rows are first counted by their levels, so that the slices' conditions are evaluated on few.
	var columns []string
	for _, p := range slices.Concat(wanted...) {
		columns = lists.AppendUnique(columns, api.LevelColumn(&space.Factors[p.Factor]))
	}
	samples := queries.Text("trainingSamples", schema, humanize.List(columns))
	outcomes := queries.Text("outcomes", schema, humanize.List(columns))

	made, err := Presences(ctx, c.Queries, space, wanted, samples, "_rows", atLeast)
	if err != nil {
		return nil, err
	}
	evaluated, err := Presences(ctx, c.Queries, space, wanted, outcomes, "_rows", atLeast)
	if err != nil {
		return nil, err
	}

	requested := c.requestedShares(ctx, space, wanted)
	for i := range uses {
		uses[i] = api.Uses{Requested: requested[i], Made: Share(made[i]), Evaluated: Share(evaluated[i])}
	}
	return uses, nil
}

// requestedShares returns each slice's share of the training samples that all rounds requested, or nil entries if there
// are no such samples.
func (c *routes) requestedShares(ctx context.Context, space *loop.Space, wanted []loop.Slice) []*float64 {
	// Collect the rounds of all campaigns of the space, each with the space version that it was decided for.
	type decided struct {
		round *loop.Round
		space *loop.Space
	}
	var rounds []decided
	c.View(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			if campaign.Campaign.Space != space.Name {
				continue
			}

			for _, round := range s.Rounds(campaign.Campaign.Name) {
				if spaceVersion, ok := s.Space(space.Name, round.Decided.Round.SpaceVersion); ok {
					rounds = append(rounds, decided{&round.Decided.Round, spaceVersion.Space})
				}
			}
		}
	})

	// Sum each slice's expected number of samples over the rounds. A round whose space version lacks a slice's levels
	// adds only to the total.
	samples := make([]float64, len(wanted))
	total := 0.0
	for _, past := range rounds {
		var translated []loop.Slice // in the round's space version
		var positions []int         // the index in wanted of each translated slice
		for i, slice := range wanted {
			if roundSlice, ok := past.space.Translate(space, slice); ok {
				translated = append(translated, roundSlice)
				positions = append(positions, i)
			}
		}

		sampler, err := loopspace.NewSampler(past.space, past.round)
		if err != nil {
			continue
		}
		quotas, err := sampler.Requested(append(translated, nil)) // the nil slice gives the total
		if err != nil {
			continue // the analytics tables skip such a round, too
		}

		for i, n := range quotas[:len(translated)] {
			samples[positions[i]] += n
		}
		total += quotas[len(translated)]
	}

	shares := make([]*float64, len(wanted))
	for i := range shares {
		if total > 0 {
			shares[i] = new(samples[i] / total)
		}
	}
	return shares
}

// addJointUses adds the shares from sliceUses to the level pairs and slices of the response, which has the order of the
// findings. If brief is set, it skips the slices that have not drifted.
func (c *routes) addJointUses(ctx context.Context, space *loop.Space, atLeast uint64, d *driftResult, brief bool) error {
	out := &d.response
	var wanted []loop.Slice
	var targets []*api.Uses // where in out the uses of each wanted slice go

	// out.Pairs has only the pairs that drifted.
	for i, pair := range lists.Filter(d.Pairs, func(p loopspace.PairDrift) bool { return p.Drifted }) {
		for l := range out.Pairs[i].Levels {
			cell := pair.Cells[l]
			wanted = append(wanted, loop.Slice{
				{Factor: pair.Factors[0], Level: cell.Levels[0]},
				{Factor: pair.Factors[1], Level: cell.Levels[1]},
			})
			targets = append(targets, &out.Pairs[i].Levels[l].Uses)
		}
	}

	for i, slice := range d.Slices {
		if slice.Drifted || !brief {
			wanted = append(wanted, slice.Slice)
			targets = append(targets, &out.Slices[i].Uses)
		}
	}

	uses, err := c.sliceUses(ctx, space, d.schema, atLeast, wanted)
	for i := range uses {
		*targets[i] = uses[i]
	}
	return err
}
