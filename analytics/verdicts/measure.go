package verdicts

import (
	"context"
	"fmt"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop/space"
)

const (
	// folds is the number of subsets into which the jackknife divides the groups of examples. It recomputes a figure
	// without each fold in turn, and estimates the figure's sampling error from the spread of the results.
	folds = 20
	// noFold stands for a figure that omits no examples. It precedes fold 0, so that a range of folds can include it.
	noFold = -1
	// Limits of one query: the outcomes of a model that it summarises, and the cells that it returns.
	maxMeasuredRows = 4 * partitionRows
	maxCells        = 5000
	// maxFactors limits the factors of one query, each of which takes memory for its column.
	maxFactors = 32
)

// cell has the figures of one seed's two models in one slice. A seed is an index into the sides: it stands for the
// control and the model that were trained with the same seed.
type cell struct {
	Seed           int
	Slice          string // FACTOR=LEVEL, or "" for all examples
	Omitted        int    // the fold that is left out, or noFold
	Control, Model float64

	// The counts are valid only if no fold is left out. Examples and Missing are those of the whole set.
	Groups    int
	Examples  int64
	Missing   [2]int64 // the examples that each side lacks
	OffTarget bool
}

func (c *cell) values() [2]float64 { return [2]float64{c.Control, c.Model} }

// measuresCorrectness reports whether the request's figure is a share of correct outcomes.
func (r *Request) measuresCorrectness() bool {
	return r.Criterion == nil || r.Criterion.Metric == space.CriterionCorrect
}

// levelColumn returns the SQL for an outcome's level of a factor, or for its label.
func (r *Request) levelColumn(name string) string {
	if f := r.Space.Factor(name); f >= 0 {
		return api.LevelColumn(&r.Space.Factors[f]) + "::VARCHAR"
	}
	return r.labelColumn()
}

// knownFactors returns the factors, and "label", of which the first control's outcomes on a set have any value.
func (r *Request) knownFactors(ctx context.Context, set *Set) ([]string, error) {
	names := lists.AppendUnique(space.FactorNames(r.Space), space.CriterionLabel)
	hasValues := lists.Map(names, func(name string) string { return "count(" + r.levelColumn(name) + ") > 0" })
	outcomes := r.identifiedOutcomes(r.Sides[0][0], set)
	return Rows[string](ctx, &r.Source, queries.Text("known_factors", outcomes, names, sqlList(hasValues)))
}

// measurement returns the query for one seed's cells. It omits each of the folds from first to end-1 in turn.
func (r *Request) measurement(set *Set, factors []string, seed, first, end int) string {
	sliceNames := []string{"''"}
	for _, name := range factors {
		sliceNames = append(sliceNames, api.SQLText(name+"=")+" || "+r.levelColumn(name))
	}

	value := "1 - _failed"
	summary := "avg(_value)"
	if !r.measuresCorrectness() {
		value = api.SQLName(r.Criterion.Metric)
		if r.Criterion.Quantile != 0 {
			summary = fmt.Sprintf("quantile_cont(_value, %v)", r.Criterion.Quantile)
		}
	}

	control := r.identifiedOutcomes(r.Sides[0][seed], set)
	model := r.identifiedOutcomes(r.Sides[1][seed], set)
	return queries.Text("measurement",
		seed, control, model, sqlList(sliceNames), value, summary, isAnonymous, folds, first, end)
}

// measure computes each seed's figures on a set, for all examples and for each level of the factors, which may include
// "label".
//
// A pass computes one seed's cells once. Each seed needs a pass over all examples (noFold), and for the jackknife a
// pass without each of the folds 0 to omittedFolds-1. A query has as many consecutive passes of one seed as the
// limits above allow.
func (r *Request) measure(ctx context.Context, set *Set, factors []string, omittedFolds int) ([][]cell, error) {
	// The size of one pass over the first seed tells how many passes fit into a query.
	bySeed := make([][]cell, len(r.Sides[0]))
	if err := r.addCells(ctx, bySeed, r.measurement(set, factors, 0, noFold, 0)); err != nil {
		return nil, err
	}
	byCells := maxCells / (1 + 2*len(bySeed[0])) // other seeds may have more levels
	byRows := maxMeasuredRows / (set.Rows * (1 + len(factors)))
	passesPerQuery := max(1, min(byCells, byRows))

	for seed := range bySeed {
		first := noFold
		if seed == 0 {
			first = 0 // its pass over all examples is done
		}
		for ; first < omittedFolds; first += passesPerQuery {
			query := r.measurement(set, factors, seed, first, min(first+passesPerQuery, omittedFolds))
			if err := r.addCells(ctx, bySeed, query); err != nil {
				return nil, err
			}
		}
	}
	return bySeed, nil
}

// addCells runs a measurement.
func (r *Request) addCells(ctx context.Context, bySeed [][]cell, query string) error {
	table, err := r.Query(ctx, fmt.Sprint(query, " LIMIT ", maxCells+1), r.Sequence)
	if err != nil {
		return err
	}
	if table.Truncated || len(table.Rows) > maxCells {
		return invalid.Errorf("verdict", "the examples have more than %d levels", maxCells).
			WithRemedy("name factors with fewer levels")
	}

	cells, err := sqlfile.Decode[cell](table.Columns, table.Rows)
	for _, c := range cells {
		bySeed[c.Seed] = append(bySeed[c.Seed], c)
	}
	return err
}
