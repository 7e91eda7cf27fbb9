package analytics

import (
	"context"
	"fmt"
	"slices"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/evidence"
	spaces "hone/loop/space"
)

// This file reads the results by class of each learn_from entry. They are the first of these that the newest model has:
//
//  1. class rows (see package aggregate) with the entry's metric, or else with the verdict's;
//  2. outcomes that have a class;
//  3. class rows, if they have only one metric.

// classSum has the number of a class's rows, and the sum of their severities or values in micro-units.
type classSum struct {
	Class string
	Rows  int64
	Total float64
}

// readClasses adds an entry's results by class to the evidence, if it has any. from is the entry's index.
func (r *evidenceReader) readClasses(ctx context.Context, from uint8, entry evidenceEntry, quotaBy string) error {
	entry.models = lists.Filter(entry.models, func(m loop.EvidenceModel) bool { return m.Age == 0 })
	entry.isMajority = false
	if len(entry.models) == 0 {
		return nil
	}

	byMetric, err := r.sumClassRows(ctx, entry)
	if err != nil {
		return err
	}
	metric := entry.learned.Metric
	if task := spaces.VerdictTask(r.space); task != nil && metric == "" {
		metric = task.Verdict.Metric
	}
	if sums := byMetric[metric]; sums != nil {
		r.addClasses(from, metric, sums, quotaBy)
		return nil
	}

	sums, err := r.sumOutcomesByClass(ctx, &entry, quotaBy)
	posted := lists.SortedKeys(byMetric)
	switch {
	case len(sums) > 0:
		r.addClasses(from, "", sums, quotaBy)
	case len(posted) == 1:
		r.addClasses(from, posted[0], byMetric[posted[0]], quotaBy)
	case len(posted) > 1:
		r.evidence.Classes = append(r.evidence.Classes, evidence.ClassResults{From: from})
	}
	return err
}

// sumClassRows sums an entry's class rows, for each metric that they have.
func (r *evidenceReader) sumClassRows(ctx context.Context, entry evidenceEntry) (map[string][]classSum, error) {
	class := fmt.Sprintf("example[%d:] AS _class", len(aggregate.ClassPrefix)+1)
	value := fmt.Sprintf("round(_value * %d)", evidence.MicroUnits)

	byMetric := map[string][]classSum{}
	for _, metric := range append(spaces.MetricNames(r.space, ""), loop.MetricLoss) {
		measured, err := r.newEntry(&loop.LearnFrom{Metric: metric})
		if err != nil {
			return nil, err
		}
		measured.models = entry.models
		measured.ofClassRows = true

		sums, err := r.sumByClass(ctx, value, measured.outcomesQuery(r, class))
		if err != nil {
			return nil, err
		}
		if len(sums) > 0 {
			byMetric[metric] = sums
		}
	}
	return byMetric, nil
}

// sumOutcomesByClass sums the severities of an entry's outcomes. One without a label has its level of quotaBy as class.
func (r *evidenceReader) sumOutcomesByClass(
	ctx context.Context, entry *evidenceEntry, quotaBy string,
) ([]classSum, error) {
	quotaLevel := "NULL"
	if f := r.space.Factor(quotaBy); f >= 0 && r.space.Factors[f].Kind != spaces.Numeric {
		quotaLevel = r.layout.levelSQL(&r.space.Factors[f])
	}

	// The column label is the built-in one, unless a factor or a derived label has taken its name.
	class := queries.Text("outcome_class", spaces.CriterionLabel, r.layout.builtinName("object"), quotaLevel)
	outcomes, args := entry.gradedQuery(r, class+", NOT correct AS _wrong")
	return r.sumByClass(ctx, "_severity", outcomes, args...)
}

func (r *evidenceReader) sumByClass(ctx context.Context, term, outcomes string, args ...any) ([]classSum, error) {
	probe := slices.Index(evidenceSources, spaces.SourceProbe)
	query := queries.Text("class_sums", term, outcomes, probe, spaces.MaxLevels)
	return sqlfile.Scan[classSum](r.conn.QueryContext(ctx, query, args...))
}

// addClasses matches the classes with the levels of a factor, and adds their means to the evidence.
func (r *evidenceReader) addClasses(from uint8, metric string, sums []classSum, quotaBy string) {
	labels := lists.Map(sums, func(sum classSum) string { return sum.Class })
	results := evidence.ClassResults{From: from, Metric: metric, Factor: evidence.ClassFactor(r.space, quotaBy, labels)}
	levels := evidence.ClassNames(r.space, results.Factor)
	results.Rows = make([]int64, len(levels))
	results.Values = make([]float64, len(levels))

	for i, level := range evidence.MatchClasses(levels, labels) {
		if level < 0 {
			results.Unmatched++
			continue
		}
		results.Rows[level] += sums[i].Rows
		results.Values[level] += sums[i].Total
	}

	for level, rows := range results.Rows {
		results.Values[level] /= float64(max(1, rows)) * evidence.MicroUnits
	}
	r.evidence.Classes = append(r.evidence.Classes, results)
}
