package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/correction"
	loopspace "hone/loop/space"
)

// This file compares the rows of a post with the current results of their examples.

// exampleKey has the key columns of [loop.OutcomeColumns].
type exampleKey struct {
	correction.Example
	object string
}

func exampleKeyOf(row *loop.Outcome) exampleKey {
	return exampleKey{correction.ExampleOf(row), row.Object}
}

// comparedColumns are the stored columns that a row can set, other than its key.
var comparedColumns = lists.Filter(loop.OutcomeColumns, func(c loop.OutcomeColumn) bool {
	return c.Set != nil && c.Get != nil && !c.Key
})

// currentResult is a row of the query current_results. Each list holds driver values, with nil for NULL.
type currentResult struct {
	correction.Match
	key exampleKey
	// codes and values have an entry for each factor, and columns for each of the comparedColumns.
	codes, values, metrics, columns []any
	scenario                        []loop.Code
}

// Matches compares each row of a post of outcomes, whose codes are those of space, with its example's current result.
func (v *View) Matches(
	ctx context.Context, space *loop.Space, post *loop.PostRows, atLeast uint64,
) (matches []correction.Match, err error) {
	_, err = v.readSpace(ctx, space.Name, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		m := newMatcher(space, post)
		matches = m.matches
		err := l.readCurrentResults(ctx, conn, space, post, m.compare)
		m.completeObjects()
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("compare with the stored outcomes: %w", err)
	}
	return matches, nil
}

// readCurrentResults visits the current results that have the names of a post's examples. It reuses visit's argument.
func (l *layout) readCurrentResults(
	ctx context.Context, conn *sql.Conn, space *loop.Space, post *loop.PostRows, visit func(*currentResult),
) error {
	p := &post.Post
	isPosted := queries.Text("is_posted_example", p.ModelLine, p.Version, p.Task, p.EvalSet, capturedLike(post.Rows))
	query := queries.Text("current_results", l.schema, l.builtinName("object"), l.resultSQL(space), l.currentQuery(isPosted))
	rows, err := conn.QueryContext(ctx, query, lists.Map(post.Rows, func(row loop.Outcome) string { return row.Example }))
	if err != nil {
		return err
	}
	defer rows.Close()

	r := &currentResult{
		codes:    make([]any, len(space.Factors)),
		values:   make([]any, len(space.Factors)),
		metrics:  make([]any, len(space.Metrics())),
		columns:  make([]any, len(comparedColumns)),
		scenario: make([]loop.Code, len(space.Factors)),
	}
	targets := []any{
		&r.key.Name, &r.key.object, &r.key.CapturedBy, &r.key.CapturedAt, &r.Sequence, &r.PostedAt, &r.IsCorrection,
	}
	for _, list := range [][]any{r.codes, r.values, r.metrics, r.columns} {
		for i := range list {
			targets = append(targets, &list[i])
		}
	}

	codes := lists.Tabulate(len(space.Factors), func(f int) []loop.Code { return l.codes(space, f) })
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		for f := range codes {
			r.scenario[f] = loopspace.Unknown
			if code, isKnown := r.codes[f].(int32); isKnown {
				r.scenario[f] = codes[f][code]
			}
		}
		visit(r)
	}
	return rows.Err()
}

// resultSQL returns the select list for the codes, values, metrics and columns of a currentResult.
func (l *layout) resultSQL(space *loop.Space) string {
	codes := lists.Map(space.Factors, func(f loop.Factor) string { return "enum_code(" + l.levelSQL(&f) + ")::INTEGER" })
	values := lists.Map(space.Factors, func(f loop.Factor) string {
		if f.Kind != loopspace.Numeric {
			return "NULL::DOUBLE"
		}
		return ident(l.storageColumn(f.Name).valueColumn())
	})
	metrics := lists.Map(space.Metrics(), func(m loopspace.Metric) string { return ident(l.metric(m.Name).sqlName) })
	columns := lists.Map(comparedColumns, func(c loop.OutcomeColumn) string { return ident(l.builtinName(c.Name)) })
	return sqlList(slices.Concat(codes, values, metrics, columns))
}

// capturedLike returns a condition that holds for the capture times of some rows. It lets DuckDB skip the other days.
func capturedLike(rows []loop.Outcome) string {
	if len(rows) == 0 || !correction.AreDated(rows) {
		return "true"
	}
	times := lists.Map(rows, func(row loop.Outcome) int64 { return row.CapturedAt })
	return queries.Text("captured_between", slices.Min(times), slices.Max(times))
}

// matcher finds the matches of a post's rows.
type matcher struct {
	post    *loop.PostRows
	matches []correction.Match
	// rowsOf has the indexes of each example's rows, and hasResult the examples that have been compared.
	rowsOf    map[exampleKey][]int
	hasResult map[exampleKey]bool
	// examples has each example's earliest result, with HasObjects and Omits for all its results.
	examples map[correction.Example]correction.Match
	// hasScenarios is set if the post has several scenarios of one example. Another scenario is then another outcome.
	hasScenarios bool
	labelFactor  int
}

func newMatcher(space *loop.Space, post *loop.PostRows) *matcher {
	m := &matcher{
		post:        post,
		matches:     make([]correction.Match, len(post.Rows)),
		rowsOf:      map[exampleKey][]int{},
		hasResult:   map[exampleKey]bool{},
		examples:    map[correction.Example]correction.Match{},
		labelFactor: space.Factor("label"),
	}
	for i := range post.Rows {
		key := exampleKeyOf(&post.Rows[i])
		m.rowsOf[key] = append(m.rowsOf[key], i)
		first := &post.Rows[m.rowsOf[key][0]]
		m.hasScenarios = m.hasScenarios || !slices.Equal(first.Scenario, post.Rows[i].Scenario)
	}
	return m
}

// compare updates the matches of a result's example. Of several rows with its scenario, only the last can change it.
func (m *matcher) compare(result *currentResult) {
	isOnlyResult := !m.hasResult[result.key]
	m.hasResult[result.key] = true
	m.noteExample(result)

	isLast := true
	for _, i := range slices.Backward(m.rowsOf[result.key]) {
		row := &m.post.Rows[i]
		match := &m.matches[i]
		switch {
		case slices.Equal(row.Scenario, result.scenario):
			*match = result.Match
			match.Differs = isLast && !result.equals(&m.post.Post, row)
			isLast = false
		case isOnlyResult && !m.hasScenarios:
			*match = result.Match
			match.Differs = true
			match.OtherScenario = true
			match.Relabels = m.relabels(row, result)
		case match.OtherScenario: // the example has several results after all
			*match = correction.Match{}
		}
	}
}

func (m *matcher) noteExample(result *currentResult) {
	example := m.examples[result.key.Example]
	if example.Sequence == 0 || result.Sequence < example.Sequence {
		example.Sequence = result.Sequence
		example.PostedAt = result.PostedAt
	}
	example.IsCorrection = example.IsCorrection || result.IsCorrection
	example.HasObjects = example.HasObjects || result.key.object != ""
	example.Omits = example.Omits || m.rowsOf[result.key] == nil
	m.examples[result.key.Example] = example
}

// completeObjects matches the rows of new objects with their examples, once all results have been compared.
func (m *matcher) completeObjects() {
	hasPostedObjects := map[correction.Example]bool{}
	for key := range m.rowsOf {
		if key.object != "" {
			hasPostedObjects[key.Example] = true
		}
	}

	for i := range m.matches {
		key := exampleKeyOf(&m.post.Rows[i])
		example, hasResult := m.examples[key.Example]
		if !hasResult || (!example.HasObjects && !hasPostedObjects[key.Example]) {
			continue
		}

		match := &m.matches[i]
		if !m.hasResult[key] {
			*match = example
			match.Differs = true
		}
		match.HasObjects = true
		match.Omits = example.Omits
		example.Omits = false
		m.examples[key.Example] = example
	}
}

// relabels reports whether a row has the prediction of a result, and its levels of all factors but label.
func (m *matcher) relabels(row *loop.Outcome, result *currentResult) bool {
	for f, code := range row.Scenario {
		if f != m.labelFactor && code != result.scenario[f] {
			return false
		}
	}
	i := slices.IndexFunc(comparedColumns, func(c loop.OutcomeColumn) bool { return c.Name == "prediction" })
	prediction, _ := result.columns[i].(string)
	return row.Prediction == prediction
}

// equals reports whether storing a row of the same scenario would leave the result as it is.
func (r *currentResult) equals(post *loop.Post, row *loop.Outcome) bool {
	for i := range comparedColumns {
		if comparedColumns[i].Get(post, row) != storedValue(r.columns[i]) {
			return false
		}
	}
	return equalNumbers(row.Values, r.values) && equalNumbers(row.Metrics, r.metrics)
}

func storedValue(cell any) loop.OutcomeValue {
	switch v := cell.(type) {
	case string:
		return loop.OutcomeValue{Text: v, Known: v != ""}
	case bool:
		return loop.OutcomeValue{Truth: v, Known: true}
	case float64:
		return loop.OutcomeValue{Number: v, Known: true}
	}
	return loop.OutcomeValue{}
}

// equalNumbers compares posted numbers, in which NaN stands for NULL, with stored ones.
func equalNumbers(posted []float64, stored []any) bool {
	for i, number := range posted {
		areUnknown := math.IsNaN(number) && stored[i] == nil
		if !areUnknown && stored[i] != any(number) {
			return false
		}
	}
	return true
}
