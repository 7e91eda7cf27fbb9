package analytics

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/parquet/file"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file builds the views of the lake's script (lake_script.go). A space has two schemas there. _SPACE has all
// tables and views of the space, and SPACE shows them without their internal columns.

// inInternalSchema returns the layout of the schema _SPACE.
func (l *layout) inInternalSchema() *layout {
	internal := *l
	internal.schema = "_" + l.schema
	return &internal
}

// lakeViewsDDL returns the statements that create all views and macros, except those that read parts.
func lakeViewsDDL(layouts []*layout) []string {
	statements := sharedViewsDDL()
	for _, l := range layouts {
		internal := l.inInternalSchema()
		statements = append(statements, internal.viewsDDL()...)

		sources := internal.tablesAndViews()
		for i, t := range l.tablesAndViews() {
			if !strings.HasPrefix(t.name, ident(l.schema)+`."_`) {
				statements = append(statements, createView(t.name, queries.Text("public_columns", sources[i].name)))
			}
		}
		statements = append(statements, queries.Text("create_public_lineage_of", l.schema, internal.schema))
	}

	// The script's live tables are not temporary, because those would be visible to one connection only.
	live := liveViews(lists.Map(layouts, func(l *layout) string { return l.schema }))
	for _, t := range liveTables {
		if view, isView := live[t]; isView {
			statements = append(statements, createView(t.name, strings.ReplaceAll(view.query, "temp.main.", "main.")))
		}
	}

	// The history takes queries over all outcomes, which are too costly to repeat for each script.
	problem := "only a server computes " + modelHistoryTable.name + ": export it with hone sql --output parquet"
	history := queries.Text("unavailable_rows", nullColumns(modelHistoryTable.columns), problem)
	statements = append(statements, createView(modelHistoryTable.name, history))
	return lists.Map(statements, orReplace)
}

// nullColumns returns a select list with a NULL for each column.
func nullColumns(columns []sqlColumn) string {
	return sqlList(lists.Map(columns, func(c sqlColumn) string { return "NULL::" + c.sqlType + " AS " + ident(c.name) }))
}

// partViewsDDL returns the statements that create the schemas of the spaces, and the views that read their parts.
func (s *LakeScript) partViewsDDL(ctx context.Context, layouts []*layout, parts []loop.Added) ([]string, error) {
	groups, err := s.groupParts(ctx, parts)
	if err != nil {
		return nil, err
	}

	// The outcomes of a sample may take a level from it, so samples come first.
	otherKinds := lists.Filter(partKinds, func(kind loop.PartKind) bool { return kind != loop.SampleParts })
	kinds := append([]loop.PartKind{loop.SampleParts}, otherKinds...)

	var statements []string
	for _, l := range layouts {
		internal := l.inInternalSchema()
		for _, schema := range []string{l.schema, internal.schema} {
			statements = append(statements, "CREATE SCHEMA IF NOT EXISTS "+ident(schema))
		}
		for _, kind := range kinds {
			query, err := internal.partsQuery(kind, groups[partTable{l.space, kind}])
			if err != nil {
				return nil, fmt.Errorf("%s of space %q: %w", kind, l.space, err)
			}
			statements = append(statements, orReplace(createView(internal.table(string(kind)), query)))
		}
	}
	return statements, nil
}

// groupParts sorts parts by table, and there into groups that have the same columns.
func (s *LakeScript) groupParts(ctx context.Context, parts []loop.Added) (map[partTable][]*insertGroup, error) {
	groups := map[partTable][]*insertGroup{}
	partColumns := map[string]map[string]string{}
	for i := range parts {
		part := &parts[i].Part
		columns, err := s.columnsOf(ctx, &part.Object)
		if err != nil {
			return nil, fmt.Errorf("part %s: %w", part.Object.Key, err)
		}

		pending := pendingPart{
			change:  &loop.Change{Sequence: parts[i].Reference, At: parts[i].At},
			part:    part,
			path:    s.lake.Location(part.Object.Key),
			columns: columns,
		}
		table := partTable{part.Space, part.Kind}
		groups[table] = addToGroup(groups[table], pending, math.MaxInt64)
		partColumns[part.Object.Key] = columns
	}

	s.partColumns = partColumns
	return groups, nil
}

// columnsOf returns the columns of a part. It reads only the footer, because the part may be in a bucket.
func (s *LakeScript) columnsOf(ctx context.Context, part *loop.Object) (columns map[string]string, err error) {
	if known := s.partColumns[part.Key]; known != nil {
		return known, nil
	}
	defer recoverFromDamagedPart(&err)

	content := rangeReader(func(offset, length int64) ([]byte, error) {
		return s.lake.ReadRange(ctx, part.Key, offset, length)
	})
	f, err := file.NewParquetReader(io.NewSectionReader(content, 0, part.Bytes))
	if err != nil {
		return nil, err
	}
	return physicalTypes(f), f.Close()
}

// rangeReader is an [io.ReaderAt] that calls a function.
type rangeReader func(offset, length int64) ([]byte, error)

func (read rangeReader) ReadAt(p []byte, offset int64) (int, error) {
	content, err := read(offset, int64(len(p)))
	return copy(p, content), err
}

// partsQuery returns a query for the rows that the view's table would have after inserting the groups.
func (l *layout) partsQuery(kind loop.PartKind, groups []*insertGroup) (string, error) {
	columns := l.tableColumns(kind)
	stored := lists.Filter(columns, func(c sqlColumn) bool { return l.derivedLabel(c.name) == nil })

	// The first operand has no rows. It supplies the columns that no part has.
	operands := []string{queries.Text("no_part_rows", nullColumns(stored))}
	for _, group := range groups {
		m, source, err := group.source(l)
		if err != nil {
			return "", err
		}
		if void := group.voidRows(); len(void) > 0 {
			source += " WHERE " + queries.Text("is_not_voided", sqlfile.Literal(void))
		}
		operands = append(operands, queries.Text("select_columns", m.selectList(), source))
	}

	typed := lists.Map(stored, func(c sqlColumn) string { return ident(c.name) + "::" + c.sqlType + " AS " + ident(c.name) })
	rows := queries.Text("select_columns", sqlList(typed), "("+strings.Join(operands, "\nUNION ALL BY NAME\n")+")")
	rows = l.backfilledQuery(kind, rows)
	if len(l.derived) == 0 {
		return rows, nil
	}

	all := lists.Map(columns, func(c sqlColumn) string {
		if label := l.derivedLabel(c.name); label != nil {
			return label.expression + " AS " + ident(c.name)
		}
		return ident(c.name)
	})
	return queries.Text("select_columns", sqlList(all), "("+rows+")"), nil
}

// backfilledQuery returns a query for rows of one kind, with the levels that backfill.go gives to stored rows.
func (l *layout) backfilledQuery(kind loop.PartKind, rows string) string {
	if !l.needsBackfill(kind) {
		return rows
	}

	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		isEarlier := l.inEarlierRound(f)
		if f.Earlier == "" || isEarlier == "" {
			continue
		}
		if kind != loop.SampleParts {
			isEarlier = queries.Text("of_earlier_sample", l.schema, isEarlier)
		}

		var replaced columnMapping
		earlier := l.earlierValues(f)
		for k, column := range earlier.into {
			replaced.into = append(replaced.into, column)
			replaced.from = append(replaced.from, replacedIf(isEarlier, earlier.from[k], column))
		}
		rows = queries.Text("replace_columns", replaced.selectList(), rows, kind)
	}
	if kind == loop.SampleParts || len(l.columns) == 0 {
		return rows
	}

	var replaced columnMapping
	for _, c := range l.columns {
		value := l.newValueSQL(&c)
		isLevel := value + " IN (" + literals(c.levels) + ")"
		replaced.add(c.levelColumn(), replacedIf(isLevel, value, ident(c.levelColumn())))
	}
	return queries.Text("replace_columns", replaced.selectList(), rows, kind)
}

// replacedIf returns an expression for a column that has another value under a condition, and keeps its type.
func replacedIf(condition, value, column string) string {
	return fmt.Sprintf("CASE WHEN %s THEN cast_to_type(%s, %s) ELSE %[3]s END", condition, value, column)
}
