package analytics

import (
	"context"
	"slices"
	"strconv"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// A later version of a space may give stored rows a level that their parts lack (C47):
//
//   - An added factor states the level that the earlier samples had. Their outcomes get it too.
//   - A level is added that outcomes have named, and that their column new_values has kept.
//
// A rebuilt view may load a merged part after that version, so both steps also follow each insertion. The lake's
// script cannot update parts, so layout.backfilledQuery applies the same expressions on read.

// backfillVersion updates all rows of a space that has a new version.
func (b *batch) backfillVersion(ctx context.Context, old, next *layout) error {
	if len(old.versions) == 0 {
		return nil
	}

	for i := range next.current.Factors {
		f := &next.current.Factors[i]
		before := next.factorIn(old.current, f)
		hadKey := before != nil && before.Earlier != ""
		isUnchanged := hadKey && before.Earlier == f.Earlier && old.sameShape(next)
		if (hadKey || f.Earlier != "") && !isUnchanged {
			if err := b.fillEarlier(ctx, next, f, loop.SampleParts, 0); err != nil {
				return err
			}
		}
	}

	if old.sameShape(next) {
		return nil
	}
	for _, kind := range lists.Filter(partKinds, loop.PartKind.HasResults) {
		if err := b.adoptNewValues(ctx, next, kind, 0); err != nil {
			return err
		}
	}
	return nil
}

// backfillRows updates the rows of one kind that were inserted from a reference on.
func (b *batch) backfillRows(ctx context.Context, l *layout, kind loop.PartKind, first uint64) error {
	if !l.needsBackfill(kind) {
		return nil
	}

	for i := range l.current.Factors {
		if f := &l.current.Factors[i]; f.Earlier != "" {
			if err := b.fillEarlier(ctx, l, f, kind, first); err != nil {
				return err
			}
		}
	}
	if kind == loop.SampleParts {
		return nil
	}
	return b.adoptNewValues(ctx, l, kind, first)
}

// needsBackfill reports whether rows of one kind may lack a level that a later version gives them.
func (l *layout) needsBackfill(kind loop.PartKind) bool {
	return len(l.versions) > 1 && (kind == loop.SampleParts || kind.HasResults())
}

// inEarlierRound returns the condition that a row of samples was generated without a factor, or "" if none can be.
func (l *layout) inEarlierRound(f *loop.Factor) string {
	lacking := lists.Filter(lists.SortedKeys(l.versions), func(v int) bool { return l.factorIn(l.versions[v], f) == nil })
	if len(lacking) == 0 {
		return ""
	}
	return queries.Text("in_earlier_round", l.space, sqlList(lists.Map(lacking, strconv.Itoa)))
}

// factorIn returns the factor of another version that is stored in the same column as f, or nil.
func (l *layout) factorIn(s *loop.Space, f *loop.Factor) *loop.Factor {
	if i := s.Factor(f.Name); i >= 0 {
		return &s.Factors[i]
	}
	formerNames := l.column(f.Name).formerNames
	return lists.Find(s.Factors, func(other *loop.Factor) bool { return slices.Contains(formerNames, other.Name) })
}

// fillEarlier sets a factor in the samples that were generated without it, or in their outcomes. Samples pass their
// level on to all their outcomes.
func (b *batch) fillEarlier(ctx context.Context, l *layout, f *loop.Factor, kind loop.PartKind, first uint64) error {
	inEarlierRound := l.inEarlierRound(f)
	if inEarlierRound == "" {
		return nil
	}
	values := l.earlierValues(f)
	assignments := sqlList(lists.Tabulate(len(values.into), func(i int) string {
		return values.into[i] + " = " + values.from[i]
	}))

	only := ident(l.column(f.Name).levelColumn()) + " IS NULL" // most outcomes have copied their sample's level
	if kind == loop.SampleParts {
		result, err := b.conn.ExecContext(ctx, queries.Text("fill_earlier_samples", l.schema, assignments, inEarlierRound), first)
		if err != nil {
			return err
		}
		if updated, err := result.RowsAffected(); err != nil || updated == 0 {
			return err
		}
		only = "true"
		first = 0
	}

	for _, table := range lists.Filter(partKinds, loop.PartKind.HasResults) {
		ofEarlierSample := queries.Text("of_earlier_sample", l.schema, inEarlierRound)
		statement := queries.Text("fill_earlier_outcomes", l.schema, table, assignments, only, ofEarlierSample)
		if err := b.exec(ctx, statement, first); err != nil {
			return err
		}
	}
	return nil
}

// earlierValues returns a factor's columns with the values of its key earlier. Without the key, the factor is unknown.
func (l *layout) earlierValues(f *loop.Factor) (m columnMapping) {
	level := "NULL"
	value := "NULL"
	if code, number := space.EarlierLevel(f); code.IsLevel() {
		level = literal(f.Levels[code].Name)
		value = sqlfile.Literal(number)
		if f.When != nil {
			isPresent := "CASE (" + l.inSetSQL(*f.When) + ") WHEN true THEN "
			level = isPresent + level + " WHEN false THEN " + literal(space.AbsentName) + " END"
			value = isPresent + value + " END"
		}
	}

	c := l.column(f.Name)
	m.add(c.levelColumn(), level)
	if c.numeric {
		m.add(c.valueColumn(), value)
	}
	return m
}

// adoptNewValues gives outcomes the levels that their column new_values names, and that the space has got since.
func (b *batch) adoptNewValues(ctx context.Context, l *layout, kind loop.PartKind, first uint64) error {
	newValues := l.builtinName("new_values")
	var found bool
	err := b.conn.QueryRowContext(ctx, queries.Text("has_new_values", l.schema, kind, newValues), first).Scan(&found)
	if err != nil || !found {
		return err
	}

	for _, c := range l.columns {
		value := l.newValueSQL(&c)
		statement := queries.Text("adopt_new_values",
			l.schema, kind, c.levelColumn(), value, literals(c.levels), newValues)
		if err := b.exec(ctx, statement, first); err != nil {
			return err
		}
	}
	return nil
}
