package report

import (
	"cmp"
	"context"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/loop/statistics"
)

// accuracyRow is a row of the query accuracy.
type accuracyRow struct {
	AccuracyPoint
	Slice   int // an index into the wanted slices, or their number for all outcomes
	Correct float64
}

// accuracy returns a curve for each wanted slice, with a point for each version of the model line that an arm (a
// campaign or its control) learns from. wanted[0] is the whole space. If evalSet is empty, the outcomes are those that
// the campaign learns from. choose selects the versions that are needed. If they have no outcomes from the target, the
// curves have all versions.
func accuracy(
	ctx context.Context, sql Query, a *arm, wanted []SliceAccuracy, evalSet string, onlyReal bool,
	choose func([]AccuracyPoint) []AccuracyPoint,
) ([][]AccuracyPoint, error) {
	curves := make([][]AccuracyPoint, len(wanted))
	if len(a.config.LearnFrom) == 0 {
		return curves, nil
	}

	// Make one point per version, which has no accuracy yet.
	q := &querier{runSQL: sql, arm: a}
	judged := api.JudgedBy{Schema: a.schema, Campaign: &a.config, Exam: evalSet, Where: "true"}
	query := queries.Text("versions", judged.Versions(), a.schema, a.config.Name, a.config.LearnFrom[0].ModelLine)
	points, err := queryRows[AccuracyPoint](ctx, q, query)
	if err != nil {
		return nil, err
	}
	a.versions = lists.Map(points, func(p AccuracyPoint) string { return p.ModelVersion })
	versionIndex := map[string]int{}
	for i := range points {
		p := &points[i]
		p.ModelLine = a.config.LearnFrom[0].ModelLine
		p.EvalSet = cmp.Or(evalSet, a.config.LearnFrom[0].EvalSet)
		if a.Membership.Arm == arms.LabelsAlone {
			p.Samples = 0
		}
		versionIndex[p.ModelVersion] = i
	}

	// Count each version's outcomes in each slice. Overall accuracy uses the outcomes drawn from the target. If there
	// are none it uses all outcomes, which are counted under the index after the last slice.
	conditions := []string{"_source = 'target'"}
	for _, s := range wanted[1:] {
		condition := "false" // the control's version of the space may lack the slice's factors or levels
		if slice, ok := sliceOf(a.space, s.Slice); ok {
			// StandsFor excludes the samples of narrower boosted slices, which would bias this slice's accuracy.
			condition = api.InSlice(a.space, slice) + " AND " + api.StandsFor(a.space, slice, a.config.QuotaBy)
		}
		conditions = append(conditions, condition)
	}
	count := func(versions []string) ([]accuracyRow, error) {
		judged.Where = "true"
		if limit := maxCurvePoints / (len(conditions) + 1); len(versions) > limit {
			versions = thinned(versions, limit)
		}
		if len(versions) < len(a.versions) {
			judged.Where = "model_version IN (" + humanize.List(lists.Map(versions, api.SQLText)) + ")"
		}
		if onlyReal {
			judged.Where += " AND origin = 'real'"
		}
		query := queries.Text("accuracy", judged.Query(), verdicts.EachMatch(append(conditions, "true")))
		return queryRows[accuracyRow](ctx, q, query)
	}

	chosen := lists.Map(choose(points), func(p AccuracyPoint) string { return p.ModelVersion })
	if len(chosen) == 0 {
		return curves, nil
	}
	rows, err := count(chosen)
	hasTarget := slices.ContainsFunc(rows, func(row accuracyRow) bool { return row.Slice == 0 })
	if err == nil && !hasTarget && len(chosen) < len(points) {
		rows, err = count(a.versions)
	}
	if err != nil {
		return nil, err
	}

	// Complete a copy of the version's point for each slice in which it has outcomes.
	pointsBySlice := make([]map[int]AccuracyPoint, len(wanted)+1)
	for _, row := range rows {
		version, known := versionIndex[row.ModelVersion]
		if !known {
			continue // the version's first outcomes arrived between the two queries
		}

		p := points[version]
		p.Origin = row.Origin
		p.Rows = row.Rows
		p.Groups = row.Groups
		p.Examples = row.Examples
		p.Accuracy = row.Correct / float64(max(1, p.Rows))
		// The outcomes of one group, such as the frames of a clip, are not independent, and count as one.
		p.Lower, p.Upper = wilson(p.Accuracy, float64(min(p.Groups, p.Rows)))

		if pointsBySlice[row.Slice] == nil {
			pointsBySlice[row.Slice] = map[int]AccuracyPoint{}
		}
		pointsBySlice[row.Slice][version] = p
	}
	if len(pointsBySlice[0]) == 0 {
		pointsBySlice[0] = pointsBySlice[len(wanted)]
	}

	// Order each slice's points by version.
	for i := range curves {
		for version := range points {
			if p, ok := pointsBySlice[i][version]; ok {
				curves[i] = append(curves[i], p)
			}
		}
	}
	return curves, nil
}

// maxCurvePoints bounds the points of all curves together. It is the row limit of a query.
const maxCurvePoints = 10_000

// thinned returns limit of the versions: the newest ones in one half, and evenly spaced older ones in the other.
func thinned(versions []string, limit int) []string {
	spaced := limit / 2
	older := len(versions) - (limit - spaced)
	chosen := lists.Tabulate(spaced, func(i int) string { return versions[i*older/spaced] })
	return append(chosen, versions[older:]...)
}

// wilson returns the 95% Wilson confidence interval of a rate over n independent rows.
func wilson(rate, n float64) (lower, upper float64) { return statistics.Wilson(rate*n, n) }

// isBefore reports whether the arm trains on the data that a team had before. Those do not grow, so it has no curve.
func (a *arm) isBefore() bool {
	return a.Membership.Arm == arms.Before && a.Membership.ControlArm == arms.Before
}
