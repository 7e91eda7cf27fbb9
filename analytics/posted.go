package analytics

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/evalset"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file counts the outcomes that clients have posted for a model version. A client that retries may post an outcome
// twice. The latest row then counts, and CountPosted returns voids for the earlier rows. A void names its part by a
// reference, which is the sequence of the change that added the part, so voids are collected in maps by reference.

// CountPosted counts the outcomes of a model version, at sequence atLeast or later, and finds duplicates: rows of the
// same task and evaluation set that agree in the key columns of [loop.OutcomeColumns] and in the level of every factor.
// The objects of an example that a later result has replaced count as duplicates too.
// It reads only the tables for which mayHave is true, because even an empty one costs milliseconds.
func (v *View) CountPosted(
	ctx context.Context, line, version string, atLeast uint64, mayHave func(space string, kind loop.PartKind) bool,
) (loop.Posted, error) {
	var posted loop.Posted
	voids := map[uint64]*loop.Void{}
	scoreVoids := map[uint64]*loop.Void{}
	err := v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		if mayHave(l.space, loop.ScoreParts) {
			if err := l.postedScores(ctx, conn, line, version, &posted, scoreVoids); err != nil {
				return err
			}
		}
		if !mayHave(l.space, loop.OutcomeParts) {
			return nil
		}

		sets, err := l.postedSets(ctx, conn, line, version)
		if err != nil {
			return err
		}

		for i := range sets {
			set := &sets[i]
			set.Space = l.space
			outcomes := queries.Text("set_outcomes", l.schema)
			args := []any{line, version, set.Task, set.EvalSet}

			// Normally each distinct outcome is one example. Otherwise the examples need a query of their own.
			set.Examples = set.Distinct
			if set.UsesOtherKeys {
				query := queries.Text("count_examples", l.keySQL(ident), outcomes)
				if err := sqlfile.ScanRow(ctx, conn, set, query, args...); err != nil {
					return err
				}
			}
			posted.Sets = append(posted.Sets, set.PostedSet)
			if set.Rows == set.Distinct && !set.HasObjects {
				continue
			}

			if err := collectVoids(ctx, conn, l.supersededQuery(outcomes, set.HasObjects), args, voids); err != nil {
				return err
			}
		}

		return nil
	})
	if err != nil {
		return loop.Posted{}, fmt.Errorf("posted: %w", err)
	}

	posted.Repeated = byReference(voids)
	posted.RepeatedScores = byReference(scoreVoids)
	return posted, nil
}

// Superseded returns the late results of a post's model version, task and evaluation set that a later row repeats.
// seal is the sequence of the version's seal.
func (v *View) Superseded(ctx context.Context, rows *loop.PostRows, seal, atLeast uint64) ([]loop.Void, error) {
	post := &rows.Post
	voids := map[uint64]*loop.Void{}
	_, err := v.readSpace(ctx, post.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		outcomes := queries.Text("late_outcomes", queries.Text("set_outcomes", l.schema), capturedLike(rows.Rows))
		args := []any{post.ModelLine, post.Version, post.Task, post.EvalSet, seal}

		var late struct{ HasRepeats, HasObjects bool }
		query := queries.Text("has_repeats", l.keySQL(ident), outcomes, l.builtinName("object"))
		err := sqlfile.ScanRow(ctx, conn, &late, query, args...)
		if err != nil || (!late.HasRepeats && !late.HasObjects) {
			return err
		}
		return collectVoids(ctx, conn, l.supersededQuery(outcomes, late.HasObjects), args, voids)
	})
	if err != nil {
		return nil, fmt.Errorf("find repeated outcomes: %w", err)
	}
	return byReference(voids), nil
}

// Results describes each evaluation set of some versions of a model line, sorted by version and set.
func (v *View) Results(
	ctx context.Context, space, line string, versions []string, atLeast uint64,
) (results []evalset.Results, err error) {
	_, err = v.readSpace(ctx, space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		query := queries.Text("results_by_set", l.schema, line, literals(versions))
		results, err = sqlfile.Scan[evalset.Results](conn.QueryContext(ctx, query))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the evaluation sets of %s: %w", line, err)
	}
	return results, nil
}

// byReference returns the voids in the order of their references.
func byReference(voids map[uint64]*loop.Void) (all []loop.Void) {
	for _, reference := range lists.SortedKeys(voids) {
		all = append(all, *voids[reference])
	}
	return all
}

// postedSet holds the counts of one set: a model version's outcomes of one task and evaluation set. Distinct is the
// number of outcomes after deduplication. UsesOtherKeys is set if rows use key columns other than example, so that an
// example may have several outcomes.
type postedSet struct {
	loop.PostedSet
	Distinct      int64
	UsesOtherKeys bool
	HasObjects    bool
}

// postedSets returns the counts of each set of a model version's outcomes.
func (l *layout) postedSets(ctx context.Context, conn *sql.Conn, line, version string) ([]postedSet, error) {
	// Build two SQL conditions. usesOtherKeys is true for a row with any key column but the first, which is example.
	usesOtherKeys := "false"
	for _, column := range l.keyColumns()[1:] {
		usesOtherKeys += " OR " + ident(column) + " IS NOT NULL"
	}

	// known is true for a row that has a label, or a level or a value of any factor.
	known := `"label" IS NOT NULL`
	for i := range l.columns {
		c := &l.columns[i]
		known += " OR " + ident(c.levelColumn()) + " IS NOT NULL"
		if c.hasValues {
			known += " OR " + ident(c.valueColumn()) + " IS NOT NULL"
		}
	}

	query := queries.Text("posted_sets", l.keySQL(ident), usesOtherKeys, known, l.schema, l.builtinName("object"))
	return sqlfile.Scan[postedSet](conn.QueryContext(ctx, query, line, version))
}

// keyColumns returns the key columns of [loop.OutcomeColumns], example first, by their names in this space.
func (l *layout) keyColumns() []string {
	var columns []string
	for i := range loop.OutcomeColumns {
		if c := &loop.OutcomeColumns[i]; c.Key {
			columns = append(columns, l.builtinName(c.Name))
		}
	}
	return columns
}

// keySQL returns the SQL list of the columns that identify an outcome within a set. render is applied to each string
// column.
func (l *layout) keySQL(render func(column string) string) string {
	columns := lists.Map(l.keyColumns(), render)
	for i := range l.columns {
		columns = append(columns, ident(l.columns[i].levelColumn()))
	}
	return sqlList(columns)
}

// digestKeySQL is keySQL with MD5 digests, because a window over ten million long names would not fit in memory.
func (l *layout) digestKeySQL() string {
	return l.keySQL(func(column string) string { return "md5_number(" + ident(column) + "::VARCHAR)" })
}

// supersededQuery selects the outcomes of a FROM clause that a later row repeats, or a later result replaces.
func (l *layout) supersededQuery(from string, hasObjects bool) string {
	if !hasObjects {
		return queries.Text("superseded_rows", from, l.digestKeySQL(), "false")
	}
	return queries.Text("superseded_rows", "("+l.markReplaced("FROM "+from)+")", l.digestKeySQL(), "_is_replaced")
}

// collectVoids adds the rows of the query superseded_rows to voids.
func collectVoids(ctx context.Context, conn *sql.Conn, query string, args []any, voids map[uint64]*loop.Void) error {
	return duck.ReadArrow(ctx, conn, query, args, func(b arrow.RecordBatch) error {
		references, ok0 := b.Column(0).(*array.Uint64)
		rows, ok1 := b.Column(1).(*array.Uint32)
		if !ok0 || !ok1 {
			return unexpectedTypes(b)
		}

		for i, reference := range references.Uint64Values() {
			void := voids[reference]
			if void == nil {
				void = &loop.Void{Reference: reference}
				voids[reference] = void
			}
			void.Rows = append(void.Rows, rows.Value(i))
		}
		return nil
	})
}

// CountUnscored counts the samples in a post of scores that have no score of its model version.
func (v *View) CountUnscored(ctx context.Context, post *loop.PostRows, atLeast uint64) (n int, err error) {
	p := &post.Post
	digests := lists.Tabulate(len(post.Rows), func(i int) string { return post.Rows[i].Sample.String() })
	_, err = v.readSpace(ctx, p.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		query := queries.Text("count_unscored", queries.Text("version_scores", l.schema))
		return conn.QueryRowContext(ctx, query, digests, p.ModelLine, p.Version).Scan(&n)
	})
	if err != nil {
		return 0, fmt.Errorf("count unscored samples: %w", err)
	}
	return n, nil
}

// postedScores adds the counts of a model version's scores to posted, and to voids the rows that a later
// score of the same sample replaces.
func (l *layout) postedScores(
	ctx context.Context, conn *sql.Conn, line, version string, posted *loop.Posted, voids map[uint64]*loop.Void,
) error {
	scoresSQL := queries.Text("version_scores", l.schema)
	args := []any{line, version}

	// Only if some digest has several rows can a sample have been rescored, and only if some pair of digest and example
	// has several is there anything to void.
	var counts struct{ Rows, Pairs, Digests int64 }
	err := sqlfile.ScanRow(ctx, conn, &counts, queries.Text("count_posted_scores", scoresSQL), args...)
	posted.Scores += counts.Pairs
	if err != nil || counts.Rows == counts.Digests {
		return err
	}

	var rescored int64
	query := queries.Text("count_rescored", scoresSQL, l.builtinName("score"))
	err = conn.QueryRowContext(ctx, query, args...).Scan(&rescored)
	posted.Rescored += rescored
	if err != nil || counts.Rows == counts.Pairs {
		return err
	}
	return collectVoids(ctx, conn, queries.Text("superseded_rows", scoresSQL, "_digest, md5_number(example)", "false"), args, voids)
}
