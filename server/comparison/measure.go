package comparison

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop/space"
)

const (
	// folds is the number of parts into which the jackknife divides the groups of examples.
	folds = 20
	// noFold stands for a figure that omits no examples.
	noFold = -1
	// Limits of one query: the outcomes of a model that it summarises, the cells that it returns, and its parts.
	maxMeasuredRows = 4 * partitionRows
	maxCells        = 5000
	maxParts        = 3
)

var (
	//go:embed measure.sql
	measureSQL   string
	measureQuery = template.Must(template.New("").Parse(measureSQL))
)

// cell has the figures of one seed's two models in one slice.
type cell struct {
	slice   string // FACTOR=LEVEL, or "" for all examples
	omitted int    // the fold that is left out, or noFold
	values  [2]float64

	// The counts are set only if no fold is left out.
	groups             int
	examples, unpaired int64
	offTarget          bool
}

// measuresCorrectness reports whether the request's figure is a share of correct outcomes.
func (r *Request) measuresCorrectness() bool {
	return r.Criterion == nil || r.Criterion.Metric == space.CriterionCorrect
}

// outcomes returns the query for those of a model's outcomes that the request's figure is computed from.
func (r *Request) outcomes(m Model) string {
	if r.measuresCorrectness() && m.failed == "" {
		return r.Outcomes(m, r.Task)
	}

	where := "_failed IS NOT NULL"
	if !r.measuresCorrectness() {
		where = api.SQLName(r.Criterion.Metric) + " IS NOT NULL"
	}
	if r.Task != nil {
		where += " AND coalesce(_task, '') = " + api.SQLText(*r.Task)
	}
	return fmt.Sprintf(
		"SELECT *, (%s)::INTEGER AS _failed FROM %s.outcomes WHERE model_line = %s AND model_version = %s AND %s",
		cmp.Or(m.failed, "NULL"), api.SQLName(r.Schema), api.SQLText(m.Line), api.SQLText(m.Version), where)
}

// measurement has the parameters of measure.sql. It omits each of the folds from First to End-1 in turn.
type measurement struct {
	Control, Model          string // queries for the outcomes
	Slices, Value, Summary  string // SQL expressions
	Seed, Folds, First, End int
}

func (r *Request) newMeasurement(set *Set, seed int, factors []string) measurement {
	names := []string{"''"}
	for _, name := range factors {
		column := r.labelColumn()
		if f := r.Space.Factor(name); f >= 0 {
			column = api.LevelColumn(&r.Space.Factors[f]) + "::VARCHAR"
		}
		names = append(names, api.SQLText(name+"=")+" || "+column)
	}

	m := measurement{
		Control: r.identifiedOutcomes(r.Sides[0][seed], set),
		Model:   r.identifiedOutcomes(r.Sides[1][seed], set),
		Slices:  sqlList(names),
		Value:   "1 - _failed",
		Summary: "avg(_value)",
		Seed:    seed,
		Folds:   folds,
		First:   noFold,
	}
	if !r.measuresCorrectness() {
		m.Value = api.SQLName(r.Criterion.Metric)
		if r.Criterion.Quantile != 0 {
			m.Summary = fmt.Sprintf("quantile_cont(_value, %v)", r.Criterion.Quantile)
		}
	}
	return m
}

// measure computes each seed's figures on a set, for all examples and for each level of the factors, among which may be
// "label". It does so with all folds, and without each of the first omitted folds.
func (r *Request) measure(ctx context.Context, set *Set, factors []string, omitted int) ([][]cell, error) {
	// The size of one pass over the first seed tells how many passes fit into a query.
	bySeed := make([][]cell, len(r.Sides[0]))
	if err := r.addCells(ctx, bySeed, r.newMeasurement(set, 0, factors)); err != nil {
		return nil, err
	}
	byCells := maxCells / (1 + 2*len(bySeed[0])) // other seeds may have more levels
	byRows := maxMeasuredRows / (set.rows * (1 + len(factors)))
	passes := max(1, min(byCells, byRows))

	var parts []measurement
	for seed := range bySeed {
		m := r.newMeasurement(set, seed, factors)
		if seed == 0 {
			m.First = 0
		}
		for ; m.First < omitted; m.First = m.End {
			m.End = min(m.First+passes, omitted)
			parts = append(parts, m)
		}
	}
	for some := range slices.Chunk(parts, max(1, min(maxParts, passes/(omitted+1)))) {
		if err := r.addCells(ctx, bySeed, some...); err != nil {
			return nil, err
		}
	}
	return bySeed, nil
}

// addCells runs measurements as one query.
func (r *Request) addCells(ctx context.Context, bySeed [][]cell, parts ...measurement) error {
	var queries []string
	for _, part := range parts {
		var query strings.Builder
		if err := measureQuery.Execute(&query, part); err != nil {
			return err
		}
		queries = append(queries, "SELECT * FROM ("+query.String()+")")
	}

	table, err := r.Query(ctx, fmt.Sprint(strings.Join(queries, " UNION ALL "), " LIMIT ", maxCells+1), r.Sequence)
	if err != nil {
		return err
	}
	if table.Truncated || len(table.Rows) > maxCells {
		return invalid.Errorf("verdict", "the examples have more than %d levels", maxCells).
			WithRemedy("name factors with fewer levels")
	}

	for _, row := range table.Rows {
		seed := integer(row[8])
		bySeed[seed] = append(bySeed[seed], cell{
			slice:     fmt.Sprint(row[0]),
			omitted:   integer(row[1]),
			values:    [2]float64{number(row[2]), number(row[3])},
			groups:    integer(row[4]),
			examples:  int64(number(row[5])),
			unpaired:  int64(number(row[6])),
			offTarget: number(row[7]) == 1,
		})
	}
	return nil
}
