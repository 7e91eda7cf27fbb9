package analytics

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file reads the outcomes on unseen samples, with the exact values of their numeric factors, which the lines of
// the evidence lack.

const (
	// A model version contributes at most maxUnseenRows rows, and maxUnseenCodes codes in all.
	maxUnseenRows  = 4096
	maxUnseenCodes = 100_000
	// maxUnseenSorted is about the most outcomes that are sorted in order to choose those rows.
	maxUnseenSorted = 50_000
)

// readUnseenFailures adds the outcomes on samples of the first entry that has any: see [evidence.UnseenFailures].
// Entries that differ only in their evaluation sets count as one.
func (r *evidenceReader) readUnseenFailures(ctx context.Context, entries []evidenceEntry) error {
	if !slices.Contains(r.evidence.Origin, evidence.Synthetic) {
		return nil
	}

	for i, entry := range entries {
		for _, other := range entries[i+1:] {
			isSameModel := other.learned.ModelLine == entry.learned.ModelLine
			if isSameModel && other.learned.Task == entry.learned.Task && other.value == entry.value {
				entry.models = slices.Concat(entry.models, other.models)
				entry.rows += other.rows
			}
		}
		if entry.rows == 0 {
			continue
		}

		columns, err := r.scanMeasured(ctx, evidence.UnseenFailures, r.unseenQuery(entry))
		if err != nil || len(columns) > 0 {
			r.evidence.Scores = append(r.evidence.Scores, columns...)
			return err
		}
	}
	return nil
}

// unseenQuery returns the query for an entry's outcomes on samples.
func (r *evidenceReader) unseenQuery(entry evidenceEntry) string {
	failed := "NOT correct"
	if entry.metric != nil && entry.metric.Fail != nil {
		failed = api.Fails(entry.metric, entry.value)
	}
	entry.value = "(" + failed + ")::DOUBLE"
	entry.metric = &space.Metric{} // as in readMeasured

	// The samples of a block share all factors but the camera's, which come last.
	shared := ""
	for f, factor := range space.WithoutCamera(r.space).Factors {
		shared += fmt.Sprintf(", _%d", f)
		if factor.Kind == space.Numeric {
			shared += fmt.Sprintf(", _value%d", f)
		}
	}

	outcomes := entry.outcomesQuery(r, queries.Text("unseen_columns")+r.factorColumnsSQL())
	limit := min(maxUnseenRows, maxUnseenCodes/max(1, len(r.space.Factors)))
	return queries.Text("unseen_failures", outcomes, 1+entry.rows/maxUnseenSorted, shared, limit)
}
