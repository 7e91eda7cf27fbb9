package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopspace "hone/loop/space"
)

// This file reads the epochs that become a finished model's outcomes. They are the last points of the view epochs, so
// the curve and the outcomes cannot disagree.

// finalChunkRows bounds the outcomes that are in memory at once.
const finalChunkRows = 1 << 16

func ofVersion(line, version string) string {
	return "model_line = " + literal(line) + " AND model_version = " + literal(version)
}

// FinalEpochs finds the final epochs of a version in some spaces. best is the epoch that the job keeps, or nil.
func (v *View) FinalEpochs(
	ctx context.Context, line, version string, spaces []string, best *float64, atLeast uint64,
) (finals loop.FinalEpochs, _ error) {
	voids := map[uint64]*loop.Void{}
	err := v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		if !slices.Contains(spaces, l.space) {
			return nil
		}

		condition := ofVersion(line, version)
		marker := l.builtinName("final_epoch")
		metrics := lists.Map(l.current.Metrics(), func(m loopspace.Metric) string { return m.Name })
		query := queries.Text("final_sets", l.schema, l.epochPoints(condition), condition, marker, metrics, best)
		sets, err := sqlfile.Scan[loop.FinalSet](conn.QueryContext(ctx, query))
		if err != nil {
			return err
		}

		for _, set := range sets {
			set.Space = l.space
			if set.Epoch != nil || set.FiguresEpoch != nil {
				finals.Sets = append(finals.Sets, set)
			} else {
				finals.Lacking = append(finals.Lacking, set.EvalSet)
			}
		}
		return collectVoids(ctx, conn, queries.Text("derived_outcomes", l.schema, condition, marker), nil, voids)
	})
	if err != nil {
		return finals, fmt.Errorf("find the final epochs of %s@%s: %w", line, version, err)
	}
	if len(finals.Lacking) > 0 && len(finals.Sets) == 0 {
		return finals, loop.Conflict("best_epoch", "%s@%s has no results of examples in epoch %v: keep an epoch in which it was evaluated",
			line, version, *best)
	}

	finals.Outdated = byReference(voids)
	return finals, nil
}

// FinalOutcomes passes a set's final epochs to write, as posts of outcomes without a key. It reads the view as
// [View.FinalEpochs] has left it, or later.
func (v *View) FinalOutcomes(
	ctx context.Context, line, version string, set *loop.FinalSet, write func(*loop.Space, loop.PostRows) error,
) error {
	_, err := v.readSpace(ctx, set.Space, 0, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		chunk := loop.PostRows{
			Post: loop.Post{Space: set.Space, ModelLine: line, Version: version, Task: set.Task, EvalSet: set.EvalSet},
		}
		flush := func() error {
			if len(chunk.Rows) == 0 {
				return nil
			}
			err := write(l.current, chunk)
			chunk.Rows = nil
			return err
		}

		if set.Epoch != nil {
			err := l.readFinalRows(ctx, conn, &chunk.Post, set.Epoch, false /* areFigures */, func(o loop.Outcome) error {
				chunk.Rows = append(chunk.Rows, o)
				if len(chunk.Rows) < finalChunkRows {
					return nil
				}
				return flush()
			})
			if err != nil {
				return err
			}
		}
		if set.FiguresEpoch != nil {
			totals, err := l.finalTotals(ctx, conn, &chunk.Post, set.FiguresEpoch)
			if err != nil {
				return err
			}
			chunk.Rows = append(chunk.Rows, totals...)
		}
		return flush()
	})
	return err
}

// finalTotals returns a row for the whole set and for each class, with the last value of each metric in an epoch.
func (l *layout) finalTotals(ctx context.Context, conn *sql.Conn, post *loop.Post, epoch *float64) ([]loop.Outcome, error) {
	byName := map[string]loop.Outcome{}
	err := l.readFinalRows(ctx, conn, post, epoch, true /* areFigures */, func(o loop.Outcome) error {
		hasMetric := slices.ContainsFunc(o.Metrics, func(value float64) bool { return !math.IsNaN(value) })
		for i, earlier := range byName[o.Example].Metrics {
			if math.IsNaN(o.Metrics[i]) {
				o.Metrics[i] = earlier
			}
		}
		if hasMetric {
			byName[o.Example] = o
		}
		return nil
	})
	return lists.SortedValues(byName), err
}

// outcomeField copies one column of a table into an outcome. Its SQL yields a VARCHAR or a DOUBLE.
type outcomeField struct {
	sql string
	// set is not called for NULL.
	set func(*loop.Outcome, loop.OutcomeValue)
}

// outcomeFields returns the fields that make an outcome of a row. The run goes into post.
func (l *layout) outcomeFields(post *loop.Post) []outcomeField {
	builtin := func(name string) string { return ident(l.builtinName(name)) }
	fields := []outcomeField{
		{builtin("run"), func(_ *loop.Outcome, v loop.OutcomeValue) { post.Run = v.Text }},
		{"_source", func(o *loop.Outcome, v loop.OutcomeValue) { o.Source = loopspace.Source(v.Text) }},
		{builtin("importance_weight"), func(o *loop.Outcome, v loop.OutcomeValue) { o.Weight = v.Number }},
		{builtin("new_values"), func(o *loop.Outcome, v loop.OutcomeValue) { o.NewValues = v.Text }},
		{builtin("job"), func(o *loop.Outcome, v loop.OutcomeValue) { o.Job = v.Text }},
		{"correct::DOUBLE", func(o *loop.Outcome, v loop.OutcomeValue) {
			o.Correct = v.Number == 1
			o.Unjudged = false
		}},
	}
	for _, c := range loop.OutcomeColumns {
		switch {
		case c.Set == nil, c.Type == loop.OutcomeTruth:
		case c.Type == loop.OutcomeTime:
			fields = append(fields, outcomeField{"epoch_us(" + builtin(c.Name) + ")::DOUBLE", c.Set})
		default:
			fields = append(fields, outcomeField{builtin(c.Name), c.Set})
		}
	}

	for f := range l.current.Factors {
		factor := &l.current.Factors[f]
		codes := l.codes(l.current, f)
		setCode := func(o *loop.Outcome, v loop.OutcomeValue) { o.Scenario[f] = codes[int(v.Number)] }
		fields = append(fields, outcomeField{"enum_code(" + l.levelSQL(factor) + ")::DOUBLE", setCode})
		if factor.Kind == loopspace.Numeric {
			setValue := func(o *loop.Outcome, v loop.OutcomeValue) { o.Values[f] = v.Number }
			fields = append(fields, outcomeField{ident(l.storageColumn(factor.Name).valueColumn()), setValue})
		}
	}
	for i, m := range l.current.Metrics() {
		setMetric := func(o *loop.Outcome, v loop.OutcomeValue) { o.Metrics[i] = v.Number }
		fields = append(fields, outcomeField{ident(l.metric(m.Name).sqlName), setMetric})
	}
	return fields
}

// readFinalRows visits the examples of an epoch without their repeats, or else all its figures, in the order of posting.
func (l *layout) readFinalRows(
	ctx context.Context, conn *sql.Conn, post *loop.Post, epoch *float64, areFigures bool, visit func(loop.Outcome) error,
) error {
	rows := queries.Text("rows_of_epoch", l.schema, ofVersion(post.ModelLine, post.Version), post.Task, post.EvalSet,
		l.builtinName("epoch"), *epoch, l.builtinName("figures"), areFigures)

	var counts struct{ HasRepeats, HasObjects bool }
	query := queries.Text("has_repeats", l.keySQL(ident), rows, l.builtinName("object"))
	if err := sqlfile.ScanRow(ctx, conn, &counts, query); err != nil {
		return err
	}
	superseded := "VALUES (NULL::UBIGINT, NULL::UINTEGER)"
	if !areFigures && (counts.HasRepeats || counts.HasObjects) {
		superseded = l.supersededQuery(rows, counts.HasObjects)
	}

	fields := l.outcomeFields(post)
	columns := sqlList(lists.Map(fields, func(f outcomeField) string { return f.sql }))
	unknown := slices.Repeat([]loop.Code{loopspace.Unknown}, len(l.current.Factors))
	noValues := slices.Repeat([]float64{math.NaN()}, len(l.current.Factors))
	noMetrics := slices.Repeat([]float64{math.NaN()}, len(l.current.Metrics()))

	return duck.ReadArrow(ctx, conn, queries.Text("final_rows", columns, rows, superseded), nil, func(b arrow.RecordBatch) error {
		for row := range int(b.NumRows()) {
			o := loop.Outcome{
				Scenario:   slices.Clone(unknown),
				Values:     slices.Clone(noValues),
				Metrics:    slices.Clone(noMetrics),
				Unjudged:   true,
				FinalEpoch: epoch,
			}
			if err := setFields(&o, fields, b, row); err != nil {
				return err
			}
			if err := visit(o); err != nil {
				return err
			}
		}
		return nil
	})
}

func setFields(o *loop.Outcome, fields []outcomeField, b arrow.RecordBatch, row int) error {
	for i, column := range b.Columns() {
		if column.IsNull(row) {
			continue
		}
		switch cells := column.(type) {
		case *array.String:
			fields[i].set(o, loop.OutcomeValue{Text: strings.Clone(cells.Value(row)), Known: true})
		case *array.Float64:
			fields[i].set(o, loop.OutcomeValue{Number: cells.Value(row), Known: true})
		default:
			return unexpectedTypes(b)
		}
	}
	return nil
}
