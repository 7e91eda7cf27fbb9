//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/lists"
	"hone/loop"
)

// CountPosted counts the outcomes of a model version, at sequence atLeast or later, and finds duplicates: rows of the
// same task and evaluation set that agree in the key columns of [loop.OutcomeColumns] and in the level of every factor.
func (v *View) CountPosted(ctx context.Context, line, version string, atLeast uint64) (loop.Posted, error) {
	var posted loop.Posted
	_, err := v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		posted = loop.Posted{}
		voids := map[uint64]*loop.Void{}
		scoreVoids := map[uint64]*loop.Void{}
		for _, l := range sortedLayouts(spaces) {
			if err := l.postedScores(ctx, conn, line, version, &posted, scoreVoids); err != nil {
				return err
			}

			sets, err := l.postedSets(ctx, conn, line, version)
			if err != nil {
				return err
			}

			for i := range sets {
				set := &sets[i]

				// Normally each distinct outcome is one example. Otherwise the examples need a query of their own.
				set.Examples = set.distinct
				if set.usesOtherKeys {
					if err := l.countExamples(ctx, conn, line, version, set); err != nil {
						return err
					}
				}

				posted.Sets = append(posted.Sets, set.PostedSet)
				if set.Rows == set.distinct {
					continue
				}
				if err := l.voidDuplicates(ctx, conn, line, version, set, voids); err != nil {
					return err
				}
			}
		}

		posted.Repeated = byReference(voids)
		posted.RepeatedScores = byReference(scoreVoids)
		return nil
	})
	if err != nil {
		return loop.Posted{}, fmt.Errorf("posted: %w", err)
	}
	return posted, nil
}

// byReference returns the voids in the order of their references.
func byReference(voids map[uint64]*loop.Void) (all []loop.Void) {
	for _, reference := range lists.SortedKeys(voids) {
		all = append(all, *voids[reference])
	}
	return all
}

// whereVersion selects a model version's outcomes, whereSet those of one task and evaluation set.
const (
	whereVersion = "model_line = ? AND model_version = ?"
	whereSet     = whereVersion + " AND coalesce(_task, '') = ? AND coalesce(eval_set, '') = ?"
)

// postedSet holds the counts of one set: a model version's outcomes of one task and evaluation set. distinct is the
// number of outcomes after deduplication. usesOtherKeys is set if rows use key columns other than example, so that an
// example may have several outcomes.
type postedSet struct {
	loop.PostedSet
	distinct      int64
	usesOtherKeys bool
}

// postedSets returns the counts of each set of a model version's outcomes.
func (l *layout) postedSets(ctx context.Context, conn *sql.Conn, line, version string) (sets []postedSet, err error) {
	usesOtherKeys := "false"
	for _, column := range l.keyColumns()[1:] {
		usesOtherKeys += " OR " + ident(column) + " IS NOT NULL"
	}

	// known is true for a row that has a level or a value of any factor.
	known := "false"
	for i := range l.columns {
		c := &l.columns[i]
		known += " OR " + ident(c.levelColumn()) + " IS NOT NULL"
		if c.hasValues {
			known += " OR " + ident(c.valueColumn()) + " IS NOT NULL"
		}
	}

	query := `SELECT coalesce(_task, ''), coalesce(eval_set, ''), count(*),
			count(DISTINCT hash(` + l.keySQL(ident) + `)) AS _distinct,
			coalesce(bool_or(example = sample), false) AS _named_by_digest,
			coalesce(bool_or(_source = 'mixture'), false) AS _mixture,
			bool_or(` + usesOtherKeys + `) AS _uses_other_keys,
			NOT bool_or(` + known + `) AS _factorless
		FROM ` + l.table("outcomes") + ` WHERE ` + whereVersion + ` GROUP BY ALL ORDER BY ALL`
	err = eachRow(ctx, conn, query, []any{line, version}, func(rows *sql.Rows) error {
		set := postedSet{PostedSet: loop.PostedSet{Space: l.space}}
		err := rows.Scan(&set.Task, &set.EvalSet, &set.Rows, &set.distinct,
			&set.Unnamed, &set.Mixture, &set.usesOtherKeys, &set.Factorless)
		sets = append(sets, set)
		return err
	})

	return sets, err
}

// countExamples counts the distinct examples of a set, and the maximum number of outcomes per example.
func (l *layout) countExamples(ctx context.Context, conn *sql.Conn, line, version string, set *postedSet) error {
	return conn.QueryRowContext(ctx, `SELECT count(*), max(n) FROM (SELECT count(DISTINCT hash(`+l.keySQL(ident)+
		`)) AS n FROM `+l.table("outcomes")+` WHERE `+whereSet+` GROUP BY hash(example))`,
		line, version, set.Task, set.EvalSet).Scan(&set.Examples, &set.Objects)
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

// voidDuplicates adds to voids the rows of a set that a later duplicate supersedes. It partitions by MD5 digests,
// because a window over ten million long names would not fit in memory.
func (l *layout) voidDuplicates(
	ctx context.Context, conn *sql.Conn, line, version string, set *postedSet, voids map[uint64]*loop.Void,
) error {
	key := l.keySQL(func(column string) string { return "md5_number(" + ident(column) + ")" })
	return voidSuperseded(ctx, conn,
		" FROM "+l.table("outcomes")+" WHERE "+whereSet, key, []any{line, version, set.Task, set.EvalSet}, voids)
}

// voidSuperseded adds to voids the rows of a FROM clause that a later row with the same key supersedes.
func voidSuperseded(
	ctx context.Context, conn *sql.Conn, from, key string, args []any, voids map[uint64]*loop.Void,
) error {
	return duck.ReadArrow(ctx, conn, `SELECT _reference::UBIGINT, _row::UINTEGER`+from+`
		QUALIFY row_number() OVER (PARTITION BY `+key+` ORDER BY `+sequenceColumn+` DESC, _row DESC) > 1 ORDER BY ALL`,
		args, func(b arrow.RecordBatch) error {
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

// CountUnposted counts the outcomes of a post that are not yet stored for its model version, task and evaluation set,
// comparing key columns. For a post of scores it counts the scores that are not yet stored.
func (v *View) CountUnposted(ctx context.Context, post *loop.PostRows, atLeast uint64) (n int, err error) {
	p := &post.Post
	_, err = v.readSpace(ctx, p.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		if post.Kind() == loop.ScoreParts {
			n, err = l.countUnscored(ctx, conn, post)
			return err
		}

		var postedColumns, storedColumns, joinColumns []string
		var args []any
		for i := range loop.OutcomeColumns {
			c := &loop.OutcomeColumns[i]
			if !c.Key {
				continue
			}

			texts := make([]string, len(post.Rows))
			for r := range post.Rows {
				texts[r] = c.Get(p, &post.Rows[r]).Text
			}

			name := ident(c.Name)
			postedColumns = append(postedColumns, "unnest(?::VARCHAR[]) AS "+name)
			storedColumns = append(storedColumns, "coalesce("+ident(l.builtinName(c.Name))+", '') AS "+name)
			joinColumns = append(joinColumns, name)
			args = append(args, texts)
		}

		args = append(args, p.ModelLine, p.Version, p.Task, p.EvalSet)
		return conn.QueryRowContext(ctx, `SELECT count(*) FROM (SELECT DISTINCT `+sqlList(postedColumns)+`) q
			ANTI JOIN (SELECT `+sqlList(storedColumns)+` FROM `+l.table("outcomes")+
			` WHERE `+whereSet+`) o USING (`+sqlList(joinColumns)+`)`, args...).Scan(&n)
	})
	if err != nil {
		return 0, fmt.Errorf("unposted: %w", err)
	}
	return n, nil
}
