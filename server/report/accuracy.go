package report

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/loop/statistics"
)

// accuracy returns, for each slice, the accuracy of each version of the arm's model line. wanted[0] is the whole space.
func accuracy(
	ctx context.Context, sql Query, a *arm, wanted []SliceAccuracy, evalSet string,
) ([][]AccuracyPoint, error) {
	out := make([][]AccuracyPoint, len(wanted))
	if a.line == "" {
		return out, nil
	}

	// List the versions, oldest first, with the number of training samples that each was the first to be able to use,
	// and the latest round of those samples.
	q := &queries{runSQL: sql, arm: a}
	judged := api.JudgedBy{Schema: a.schema, Campaign: &a.config, Exam: evalSet, Where: "true"}
	versions, err := q.query(ctx, "SELECT v.model_version, count(s.round), coalesce(max(s.round), 0) FROM ("+
		judged.Versions()+") v LEFT JOIN ("+judged.Learned()+
		") s ON s.learned_by = v.model_version GROUP BY v.model_version, v.first_post ORDER BY v.first_post, v.model_version")
	if err != nil {
		return nil, err
	}

	// Accumulate them into one point per version, which has no accuracy yet.
	var points []AccuracyPoint
	versionIndex := map[string]int{}
	for _, r := range versions {
		p := AccuracyPoint{
			ModelLine:    a.line,
			ModelVersion: r.text(0),
			EvalSet:      cmp.Or(evalSet, a.config.LearnFrom[0].EvalSet),
			Samples:      r.integer(1),
			Round:        int(r.integer(2)),
		}
		if len(points) > 0 {
			p.Samples += points[len(points)-1].Samples
			p.Round = max(p.Round, points[len(points)-1].Round)
		}

		versionIndex[p.ModelVersion] = len(points)
		points = append(points, p)
	}

	// Count each version's outcomes in each slice. _examples is a fingerprint of the examples that it was evaluated on.
	var subqueries []string
	addSubquery := func(i int, condition string) {
		subqueries = append(subqueries,
			fmt.Sprintf(`SELECT %d, model_version, count(*), count(DISTINCT "group"), count(*) FILTER (WHERE NOT failed), _examples FROM o JOIN h USING (model_version) WHERE %s GROUP BY ALL`,
				i, condition))
	}

	// Overall accuracy uses the outcomes drawn from the target. If there are none it uses all outcomes, which are
	// counted under the index after the last slice.
	addSubquery(0, "_source = 'target'")
	for i, s := range wanted[1:] {
		// The control's version of the space may lack the slice's factors or levels.
		if slice, ok := sliceOf(a.space, s.Slice); ok {
			addSubquery(i+1, api.InSlice(a.space, slice)+" AND "+api.StandsFor(a.space, slice, a.config.QuotaBy))
		}
	}

	addSubquery(len(wanted), "true")
	rows, err := q.query(ctx, "WITH o AS ("+judged.Query()+`),
h AS (SELECT model_version, hex(bit_xor(DISTINCT hash(split_part(eval_set, '@', 1), _task, example, sample))) AS _examples FROM o GROUP BY 1)
`+strings.Join(subqueries, "\nUNION ALL "))
	if err != nil {
		return nil, err
	}

	// Complete a copy of the version's point for each slice in which it has outcomes.
	pointsBySlice := make([]map[int]AccuracyPoint, len(wanted)+1)
	for _, r := range rows {
		version, known := versionIndex[r.text(1)]
		if !known {
			continue // the version's first outcomes arrived between the two queries
		}

		slice := int(r.integer(0))
		p := points[version]
		p.Rows = r.integer(2)
		p.Groups = r.integer(3)
		p.Examples = r.text(5)
		p.Accuracy = float64(r.integer(4)) / float64(max(1, p.Rows))
		p.Lower, p.Upper = wilson(p.Accuracy, float64(min(p.Groups, p.Rows)))
		if pointsBySlice[slice] == nil {
			pointsBySlice[slice] = map[int]AccuracyPoint{}
		}
		pointsBySlice[slice][version] = p
	}

	if len(pointsBySlice[0]) == 0 {
		pointsBySlice[0] = pointsBySlice[len(wanted)]
	}

	for i := range out {
		for version := range points {
			if p, ok := pointsBySlice[i][version]; ok {
				out[i] = append(out[i], p)
			}
		}
	}
	return out, nil
}

// wilson returns the 95% Wilson confidence interval of a rate over n independent rows.
func wilson(rate, n float64) (lower, upper float64) { return statistics.Wilson(rate*n, n) }
