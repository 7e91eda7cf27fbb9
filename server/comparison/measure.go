package comparison

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/sqlfile"
	"hone/loop/space"
)

const (
	// folds is the number of subsets into which the jackknife divides the groups of examples. It recomputes a figure
	// without each fold in turn, and estimates the figure's sampling error from the spread of the results.
	folds = 20
	// noFold stands for a figure that omits no examples. It precedes fold 0, so that a range of folds can include it.
	noFold = -1
	// Limits of one query: the outcomes of a model that it summarises, the cells that it returns, and its parts.
	maxMeasuredRows = 4 * partitionRows
	maxCells        = 5000
	maxParts        = 3
)

// cell has the figures of one seed's two models in one slice. A seed is an index into the sides: it stands for the
// control and the model that were trained with the same seed.
type cell struct {
	Seed           int
	Slice          string // FACTOR=LEVEL, or "" for all examples
	Omitted        int    // the fold that is left out, or noFold
	Control, Model float64

	// The counts are set only if no fold is left out.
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

// measurement returns the query for one seed's cells. It omits each of the folds from first to end-1 in turn.
func (r *Request) measurement(set *Set, factors []string, seed, first, end int) string {
	sliceNames := []string{"''"}
	for _, name := range factors {
		column := r.labelColumn()
		if f := r.Space.Factor(name); f >= 0 {
			column = api.LevelColumn(&r.Space.Factors[f]) + "::VARCHAR"
		}
		sliceNames = append(sliceNames, api.SQLText(name+"=")+" || "+column)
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
// pass without each of the folds 0 to omittedFolds-1. A part is a subquery with consecutive passes of one seed. The
// passes are divided into parts, and the parts into queries, so that each query stays within the limits above.
func (r *Request) measure(ctx context.Context, set *Set, factors []string, omittedFolds int) ([][]cell, error) {
	// The size of one pass over the first seed tells how many passes fit into a query.
	bySeed := make([][]cell, len(r.Sides[0]))
	if err := r.addCells(ctx, bySeed, r.measurement(set, factors, 0, noFold, 0)); err != nil {
		return nil, err
	}
	byCells := maxCells / (1 + 2*len(bySeed[0])) // other seeds may have more levels
	byRows := maxMeasuredRows / (set.Rows * (1 + len(factors)))
	passesPerQuery := max(1, min(byCells, byRows))

	var parts []string
	for seed := range bySeed {
		first := noFold
		if seed == 0 {
			first = 0 // its pass over all examples is done
		}
		for ; first < omittedFolds; first += passesPerQuery {
			parts = append(parts, r.measurement(set, factors, seed, first, min(first+passesPerQuery, omittedFolds)))
		}
	}

	// If a seed's passes fit into one part, several seeds may share a query. Otherwise each part is a query.
	seedsPerQuery := passesPerQuery / (omittedFolds + 1)
	for batch := range slices.Chunk(parts, max(1, min(maxParts, seedsPerQuery))) {
		if err := r.addCells(ctx, bySeed, batch...); err != nil {
			return nil, err
		}
	}
	return bySeed, nil
}

// addCells runs measurements as one query.
func (r *Request) addCells(ctx context.Context, bySeed [][]cell, parts ...string) error {
	table, err := r.Query(ctx, fmt.Sprint(sqlfile.UnionAll(parts), " LIMIT ", maxCells+1), r.Sequence)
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
