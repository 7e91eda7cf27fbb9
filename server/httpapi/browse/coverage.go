package browse

import (
	"context"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/report"
)

type coverageRequest struct {
	route.Named
	api.CoverageOptions
}

// coverage returns a table that compares a campaign's samples with its target, by the levels of two factors.
func (c *routes) coverage(ctx context.Context, in *coverageRequest) (api.Coverage, error) {
	subject, _, err := c.selected(ctx, in.Name, api.Selection{AtLeast: in.AtLeast})
	if err != nil {
		return api.Coverage{}, err
	}

	// pair has the factors of the table's rows and columns; -1 means that the request names none.
	pair := [2]int{-1, -1}
	for side, name := range [2]string{in.Rows, in.Columns} {
		if name == "" {
			continue
		}
		field := []string{"rows", "columns"}[side]
		pair[side], err = factorOf(subject.Space, field, name)
		if err != nil {
			return api.Coverage{}, err
		}
	}

	return cachedResult(ctx, c, subject, subject.samples.Slowly(), in.AtLeast,
		[]any{pair, in.Find, in.Page}, func(ctx context.Context) (api.Coverage, error) {
			basis, target, err := subject.target()
			if err != nil {
				return api.Coverage{}, err
			}

			q := report.CoverageQuery{
				Pair:    pair,
				Boosted: subject.boosted(),
				Target:  target,
				Find:    in.Find,
				Page:    in.Page,
			}
			q.Missing, err = c.missing(ctx, in.Name, subject.Space.Version)
			if err != nil {
				return api.Coverage{}, err
			}
			if subject.latest != nil {
				q.Latest = api.NewDecision(subject.sinceLatest.From, subject.latest)
			}

			out, err := subject.Coverage(ctx, q)
			out.Basis = basis
			return out, err
		})
}

// missing returns the scenarios of the training samples that a campaign's rounds have asked for, and that are not
// committed. An index has the same scenario at every attempt.
func (c *routes) missing(ctx context.Context, campaign string, spaceVersion int) (all []report.Missing, err error) {
	var indices []state.Uncommitted
	c.View(ctx, func(s *state.State) { indices = s.Uncommitted(campaign, report.CoverageDraws) })

	scenarios := c.Scenarios(ctx, campaign, spaceVersion)
	for _, sample := range indices {
		scenario, err := scenarios.Of(sample.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, report.Missing{Codes: scenario.Codes, Samples: sample.Weight, Abandoned: sample.Abandoned})
	}

	return all, nil
}

// target draws scenarios from the campaign's target. For a campaign that lists its scenarios they are those of its
// samples: all of them, or evenly spaced ones if there are too many. basis says which: "space" or "request".
func (k *campaign) target() (basis string, drawn []loop.Scenario, err error) {
	if len(k.Campaign.Make) == 0 || k.latest == nil {
		drawn, err = k.Space.Draw(nil, report.CoverageDraws, 1) // from the whole space, with a fixed seed
		return "space", drawn, err
	}

	sampler, err := space.NewSampler(k.Space, k.latest)
	if err != nil {
		return "", nil, err
	}

	// Take every stride-th sample of the round. index carries over from one component to the next.
	stride := (k.latest.Quota(sample.Train) + report.CoverageDraws - 1) / report.CoverageDraws
	var index uint64
	for _, component := range k.latest.Components {
		if component.Domain != sample.Train {
			continue
		}

		for ; index < component.Quota; index += stride {
			scenario, err := sampler.Scenario(sample.Train, component.Number, index)
			if err != nil {
				return "", nil, err
			}
			drawn = append(drawn, scenario)
		}
		index -= component.Quota
	}

	return "request", drawn, nil
}

// boosted returns the slices that the campaign has boosted (given extra samples), by descending number of samples,
// followed by the others that have a component in the latest round. Their order changes little between rounds.
func (k *campaign) boosted() (out []loop.Slice) {
	if k.latest == nil {
		return nil
	}

	latest := k.sinceLatest.Slices(k.latest)
	remembered := slices.Clone(latest.Memory.Slices)
	lists.SortByDescending(remembered, func(r space.Remembered) uint64 { return r.Samples })
	for i := range remembered {
		out = appendSlice(out, remembered[i].Slice)
	}
	for _, component := range latest.Components {
		out = appendSlice(out, component.Slice)
	}
	return out
}

// maxSlices is the number of slices that get a curve.
const maxSlices = 12

// appendSlice appends a slice to a list, unless it is empty or listed, or the list is full.
func appendSlice(list []loop.Slice, slice loop.Slice) []loop.Slice {
	if len(slice) == 0 || len(list) == maxSlices || slices.ContainsFunc(list, slice.Equal) {
		return list
	}
	return append(list, slice)
}
