package report

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/loop/statistics"
)

// accuracy returns, for each slice, the accuracy of each version of the arm's model line.
func accuracy(ctx context.Context, sql Query, a *arm, wanted []SliceAccuracy, exam string) ([][]AccuracyPoint, error) {
	out := make([][]AccuracyPoint, len(wanted))
	if a.line == "" {
		return out, nil
	}
	q := &queries{ask: sql, arm: a}
	judged := api.JudgedBy{Schema: a.schema, Campaign: &a.config, Exam: exam, Where: "true"}
	versions, err := q.query(ctx, "SELECT v.model_version, count(s.round), coalesce(max(s.round), 0) FROM ("+judged.Versions()+") v LEFT JOIN ("+judged.Learned()+
		") s ON s.learned_by = v.model_version GROUP BY v.model_version, v.first_post ORDER BY v.first_post, v.model_version")
	if err != nil {
		return nil, err
	}
	var order []AccuracyPoint
	at := map[string]int{}
	for _, r := range versions {
		p := AccuracyPoint{ModelLine: a.line, ModelVersion: r.text(0), EvalSet: cmp.Or(exam, a.config.LearnFrom[0].EvalSet), Samples: r.integer(1), Round: int(r.integer(2))}
		if len(order) > 0 {
			p.Samples += order[len(order)-1].Samples
			p.Round = max(p.Round, order[len(order)-1].Round)
		}
		at[p.ModelVersion] = len(order)
		order = append(order, p)
	}
	var each []string
	ask := func(i int, in string) {
		each = append(each, fmt.Sprintf(`SELECT %d, model_version, count(*), count(DISTINCT "group"), count(*) FILTER (WHERE NOT failed), _examples FROM o JOIN h USING (model_version) WHERE %s GROUP BY ALL`, i, in))
	}
	// Overall accuracy uses the outcomes drawn from the target. If there are none it uses all outcomes, which are
	// counted under the index after the last slice.
	ask(0, "_source = 'target'")
	for i, s := range wanted[1:] {
		// The control's version of the space may lack the slice's factors or levels.
		if in, ok := sliceOf(a.space, s.Slice); ok {
			ask(i+1, api.InSlice(a.space, in)+" AND "+api.StandsFor(a.space, in, a.config.QuotaBy))
		}
	}
	ask(len(wanted), "true")
	rows, err := q.query(ctx, "WITH o AS ("+judged.Query()+`),
h AS (SELECT model_version, hex(bit_xor(DISTINCT hash(split_part(eval_set, '@', 1), _task, example, sample))) AS _examples FROM o GROUP BY 1)
`+strings.Join(each, "\nUNION ALL "))
	if err != nil {
		return nil, err
	}
	counted := make([]map[int]AccuracyPoint, len(wanted)+1)
	for _, r := range rows {
		version, known := at[r.text(1)]
		if !known {
			continue // the version's first outcomes arrived between the two queries
		}
		slice, p := int(r.integer(0)), order[version]
		p.Rows, p.Groups, p.Examples = r.integer(2), r.integer(3), r.text(5)
		p.Accuracy = float64(r.integer(4)) / float64(max(1, p.Rows))
		p.Lower, p.Upper = wilson(p.Accuracy, float64(min(p.Groups, p.Rows)))
		if counted[slice] == nil {
			counted[slice] = map[int]AccuracyPoint{}
		}
		counted[slice][version] = p
	}
	if len(counted[0]) == 0 {
		counted[0] = counted[len(wanted)]
	}
	for i := range out {
		for version := range order {
			if p, ok := counted[i][version]; ok {
				out[i] = append(out[i], p)
			}
		}
	}
	return out, nil
}

// wilson returns the 95% Wilson confidence interval of a rate over n independent rows.
func wilson(rate, n float64) (lower, upper float64) { return statistics.Wilson(rate*n, n) }
