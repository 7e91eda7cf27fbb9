package verdicts

import (
	"context"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
)

// maxDeclared bounds the slices that get a verdict.
const maxDeclared = 32

// InSlices repeats a comparison of [Request.Campaigns] within slices that were declared beforehand, by accuracy. The
// slices share the significance level. A result without single examples has none.
func (r *Result) InSlices(ctx context.Context, declared []loop.Slice) ([]api.SliceVerdict, error) {
	if len(declared) == 0 || r.wholeSet {
		return nil, nil
	}

	request := *r.request
	request.Slices = lists.Head(declared, maxDeclared)
	counts, err := request.countInBatches(ctx, &r.Set)
	if err != nil {
		return nil, err
	}

	return lists.Tabulate(len(request.Slices), func(i int) api.SliceVerdict {
		// Pinned examples are drawn as in the target, and both sides have the same, so all examples count.
		return r.inSlice(request.Space.Describe(request.Slices[i]), &counts[1+i].All, len(request.Slices))
	}), nil
}

// inSlice returns the verdict on one of several slices.
func (r *Result) inSlice(name string, sums *Sums, slices int) api.SliceVerdict {
	verdict := api.SliceVerdict{Slice: name, Conclusion: Undecided}
	for side, runs := range sums.Runs {
		if len(runs) < len(r.Sides[side]) || lists.Count(runs, func(c statistics.Count) bool { return c.N == 0 }) > 0 {
			return verdict
		}
	}

	within := Result{Metric: accuracyMetric, Direction: space.Higher, Sides: r.Sides, arms: max(1, r.arms) * slices}
	within.summariseAccuracy(sums.Difference, true /* bySeed */)
	verdict.Examples = int64(sums.Runs[1][0].N)
	verdict.Accuracy = within.Accuracy
	verdict.Control = within.Control
	if within.hasInterval && sums.Groups[0] >= MinGroups {
		verdict.Interval = &within.Interval
		if r.HeldOut && r.rivalTests == nil {
			verdict.Conclusion = within.Conclusion
		}
	}
	return verdict
}
