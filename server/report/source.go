package report

import (
	"cmp"
	"context"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// Query runs SQL on data that reflects at least a sequence, as [api.Client.SQL] does.
type Query func(ctx context.Context, query string, atLeast uint64) (api.Table, error)

// Source is a campaign as of one sequence. Its methods compute single parts of a report.
type Source struct {
	Query    Query
	Campaign *loop.Campaign
	Space    *loop.Space
	// Schema has the space's tables.
	Schema   string
	Sequence uint64
}

// querier presents the source as an arm (one campaign of a report), which is what the report's queries take.
func (s *Source) querier() *querier {
	a := &arm{
		Campaign: api.Campaign{Name: s.Campaign.Name, Sequence: s.Sequence},
		config:   *s.Campaign,
		space:    s.Space,
		schema:   s.Schema,
	}
	return &querier{runSQL: s.Query, arm: a}
}

// PassRates returns the pass rate of each gate in a slice, which may be empty.
func (s *Source) PassRates(ctx context.Context, slice loop.Slice) ([]api.PassRate, error) {
	return s.querier().byGate(ctx, slice)
}

// charted returns the whole space, followed by the slices.
func (s *Source) charted(slices []loop.Slice) []SliceAccuracy {
	return lists.Map(append([]loop.Slice{nil}, slices...), func(slice loop.Slice) SliceAccuracy {
		return SliceAccuracy{Name: s.Space.Describe(slice), Slice: s.Space.Names(slice), slice: slice}
	})
}

// arms returns the campaign and its control, which may be nil.
func (s *Source) arms(control *Source) []*arm {
	if control == nil {
		return []*arm{s.querier().arm}
	}
	return []*arm{s.querier().arm, control.querier().arm}
}

// Basis chooses the evaluation set, and compares the campaign with its control, which may be nil. evalSet and
// preferReal are as in [chooseBasis].
func (s *Source) Basis(
	ctx context.Context, control *Source, evalSet string, preferReal bool, membership api.Membership, judge Judge,
) (Basis, error) {
	arms := s.arms(control)
	arms[0].Membership = membership
	known, err := experimentVerdict(ctx, judge, arms, evalSet)
	if err != nil {
		return Basis{}, err
	}
	return chooseBasis(ctx, s.Query, arms, evalSet, known, preferReal)
}

// Accuracy returns the accuracy curves of the whole space, of the slices that evalDecision pins, and of further slices.
// evalDecision is as in [chartedSlices], and model as in [Source.addOrigins]. Accuracy may add to the caveats of basis.
func (s *Source) Accuracy(
	ctx context.Context, evalDecision *api.Decision, slices []loop.Slice, control *Source, basis *Basis,
) (curves []api.SliceCurves, model string, err error) {
	wanted := chartedSlices(s.Space, evalDecision, slices)
	arms := s.arms(control)
	err = basis.addCurves(ctx, s.Query, arms, wanted)
	curves = curvesOf(wanted)
	if err == nil && len(arms[0].versions) > 0 {
		model, err = s.addOrigins(ctx, arms[0].versions, wanted[1:], curves)
	}
	return curves, model, err
}

// LatestAccuracy returns a curve of the whole space that has only the campaign's newest point, and the control's
// candidates for its [Counterpart]. Usually, it reads the outcomes of no other versions.
func (s *Source) LatestAccuracy(ctx context.Context, control *Source, basis *Basis) ([]api.SliceCurves, error) {
	wanted := chartedSlices(s.Space, nil, nil)
	basis.onlyLatest = true
	err := basis.addCurves(ctx, s.Query, s.arms(control), wanted)
	return curvesOf(wanted), err
}

// addOrigins adds the failure rates on real and on synthetic examples to the curves of the whole space and of slices.
// They are those of the newest model version that has outcomes on real examples, which it returns; "" if there is none.
func (s *Source) addOrigins(
	ctx context.Context, versions []string, slices []SliceAccuracy, curves []api.SliceCurves,
) (model string, err error) {
	// As in accuracy, the overall rate uses the outcomes drawn from the target or, if there are none, all of them.
	conditions := []string{"_source = 'target'"}
	for _, slice := range slices {
		conditions = append(conditions,
			api.InSlice(s.Space, slice.slice)+" AND "+api.StandsFor(s.Space, slice.slice, s.Campaign.QuotaBy))
	}
	from := s.Campaign.LearnFrom[0]
	judged := api.JudgedBy{
		Schema:   s.Schema,
		Campaign: s.Campaign,
		AnySet:   true,
		Where:    queries.Text("is_newest_on_real", s.Schema, from.ModelLine, from.Task, from.Metric, versions),
	}

	type originRow struct {
		Slice                  int
		IsReal                 bool
		Model                  string
		Rows, Groups, Failures float64
	}
	query := queries.Text("origins", judged.Query(), verdicts.EachMatch(append(conditions, "true")))
	rows, err := queryRows[originRow](ctx, s.querier(), query)
	for _, row := range rows {
		model = row.Model
		rate := &api.FailureRate{Rows: int64(row.Rows), Rate: row.Failures / max(1, row.Rows)}
		rate.Lower, rate.Upper = wilson(rate.Rate, min(row.Rows, row.Groups))

		// The index of the last condition, "true", wraps around to the whole space. Its rows come last, so cmp.Or uses
		// them only if the outcomes drawn from the target gave no rate.
		curve := &curves[row.Slice%len(curves)]
		if row.IsReal {
			curve.Real = cmp.Or(curve.Real, rate)
		} else {
			curve.Synthetic = cmp.Or(curve.Synthetic, rate)
		}
	}
	return model, err
}
