package spaces

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// uses adds each level's share of the requested samples, the training samples and the evaluation examples to d.
func (c *routes) uses(ctx context.Context, schema string, atLeast uint64, d *api.Drift) error {
	answer, err := c.Queries.Query(ctx, "SELECT factor, level, requested, made, evaluated FROM "+api.SQLName(schema)+".drift", atLeast)
	if err != nil {
		return err
	}
	levels := make(map[[2]string]api.Uses, len(answer.Rows))
	for _, row := range answer.Rows {
		levels[[2]string{fmt.Sprint(row[0]), fmt.Sprint(row[1])}] = api.Uses{Requested: share(row[2]), Made: share(row[3]), Evaluated: share(row[4])}
	}
	for i := range d.Factors {
		for l := range d.Factors[i].Levels {
			level := &d.Factors[i].Levels[l]
			level.Uses = levels[[2]string{d.Factors[i].Factor, level.Level}]
		}
	}
	return nil
}

// share parses a nullable number from a query result.
func share(value any) *float64 {
	if x, err := strconv.ParseFloat(fmt.Sprint(value), 64); err == nil {
		return &x
	}
	return nil
}

// usesOf returns the same shares as uses, for slices.
func (c *routes) usesOf(ctx context.Context, space *loop.Space, schema string, atLeast uint64, of []loop.Slice) ([]api.Uses, error) {
	uses := make([]api.Uses, len(of))
	if len(of) == 0 {
		return uses, nil
	}
	each := lists.Map(of, func(slice loop.Slice) string { return CountsOf(space, slice, "1") })
	counts := ", " + strings.Join(each, ", ") + " FROM " + api.SQLName(schema)
	answer, err := c.Queries.Query(ctx, "SELECT 1"+counts+".samples WHERE split = 'train' UNION ALL SELECT 2"+counts+".outcomes ORDER BY 1", atLeast)
	if err != nil {
		return nil, err
	}
	requested, shareAt := c.requested(space, of), func(table, i int) *float64 {
		if seen := PresenceOf(answer.Rows[table][1+PresenceColumns*i:]); seen.Of > 0 {
			return new(seen.Share())
		}
		return nil
	}
	for i := range uses {
		uses[i] = api.Uses{Requested: requested[i], Made: shareAt(0, i), Evaluated: shareAt(1, i)}
	}
	return uses, nil
}

// requested returns each slice's share of the training samples that all rounds requested, or nil entries if there
// are no such samples.
func (c *routes) requested(space *loop.Space, of []loop.Slice) []*float64 {
	type decided struct {
		round *loop.Round
		space *loop.Space
	}
	var rounds []decided
	c.Node.View(func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			for n := 1; n <= campaign.Round && campaign.Campaign.Space == space.Name; n++ {
				round, ok1 := s.Round(campaign.Campaign.Name, n)
				if !ok1 {
					continue
				}
				if then, ok := s.Space(space.Name, round.Decided.Round.SpaceVersion); ok {
					rounds = append(rounds, decided{&round.Decided.Round, then.Space})
				}
			}
		}
	})
	samples, all := make([]float64, len(of)), 0.0
	for _, d := range rounds {
		var there []loop.Slice // translated to the round's space version
		var at []int
		for i, slice := range of {
			if then, ok := d.space.Translate(space, slice); ok {
				there, at = append(there, then), append(at, i)
			}
		}
		sampler, err := loop.NewSampler(d.space, d.round)
		if err != nil {
			continue
		}
		some, err := sampler.Requested(append(there, nil)) // the nil slice gives the total
		if err != nil {
			continue // the analytics tables skip such a round, too
		}
		for i, n := range some[:len(there)] {
			samples[at[i]] += n
		}
		all += some[len(there)]
	}
	shares := make([]*float64, len(of))
	for i := range shares {
		if all > 0 {
			shares[i] = new(samples[i] / all)
		}
	}
	return shares
}

// usesTogether adds the shares from usesOf to the level pairs and slices in out.
func (c *routes) usesTogether(ctx context.Context, space *loop.Space, schema string, atLeast uint64, pairs []loop.PairDrift, some []loop.SliceDrift, out *api.Drift) error {
	var of []loop.Slice
	var to []*api.Uses
	next := 0
	for i := range pairs {
		if !pairs[i].Drifted {
			continue
		}
		for l := range out.Pairs[next].Levels {
			cell := pairs[i].Cells[l]
			of = append(of, loop.Slice{{Factor: pairs[i].Factors[0], Level: cell.Levels[0]}, {Factor: pairs[i].Factors[1], Level: cell.Levels[1]}})
			to = append(to, &out.Pairs[next].Levels[l].Uses)
		}
		next++
	}
	for i := range some {
		of, to = append(of, some[i].Slice), append(to, &out.Slices[i].Uses)
	}
	uses, err := c.usesOf(ctx, space, schema, atLeast, of)
	for i := range uses {
		*to[i] = uses[i]
	}
	return err
}
