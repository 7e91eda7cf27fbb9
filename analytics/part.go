package analytics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/parquet/file"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file loads parts (Parquet files of the lake) into the view's tables. batch.addPart fetches and checks each part,
// and batch.flush inserts all pending parts, with one statement per group of parts that have the same columns.

// pendingPart is a part whose rows await insertion. firstSequence is the earliest sequence at which any of its rows was
// added. columns maps each lower-case column name to its Parquet physical type.
type pendingPart struct {
	change        *loop.Change
	part          *loop.Part
	firstSequence uint64
	path          string
	columns       map[string]string
}

// hidesVirtualColumns reports whether a factor or a metric has the name of a column that DuckDB's read_parquet adds to
// tell a row's file and position. Such a part is inserted alone, and its rows are numbered as they are read.
func (p *pendingPart) hidesVirtualColumns() bool {
	return p.columns["file_index"] != "" || p.columns["file_row_number"] != ""
}

// errPart means that a part's file does not have the rows or columns that the catalogue records.
var errPart = errors.New("the part does not match its reference")

// addPart fetches a part and checks it against the catalogue; flush inserts its rows. first becomes
// pendingPart.firstSequence.
func (b *batch) addPart(ctx context.Context, c *loop.Change, part *loop.Part, first uint64) error {
	// An injected bug, which only tests enable, to check that they detect it.
	if fault.Planted("skip the void bitmap") {
		unvoided := *part
		part = &unvoided
		unvoided.Void = nil
	}

	// Earlier voids come first: new outcomes take levels from the samples that are present (see backfillRows).
	if len(b.voids) > 0 {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}

	if _, err := b.layout(part.Space); err != nil {
		return err
	}
	if partTables[part.Kind] == nil {
		return fmt.Errorf("unknown kind of part %q", part.Kind)
	}

	path, done, err := b.parts.Path(ctx, part.Object.Key)
	if err != nil {
		return fmt.Errorf("part %s: %w", part.Object.Key, err)
	}

	b.releases = append(b.releases, done)
	columns, rows, err := readFooter(path)
	if err != nil {
		return fmt.Errorf("part %s: %w", part.Object.Key, err)
	}
	if rows != part.Object.Rows {
		return fmt.Errorf("part %s: %d rows, expected %d: %w", part.Object.Key, rows, part.Object.Rows, errPart)
	}

	b.pending = append(b.pending, pendingPart{
		change:        c,
		part:          part,
		firstSequence: first,
		path:          path,
		columns:       columns,
	})
	return nil
}

// readFooter reads the footer of a Parquet file, and returns its columns (as in pendingPart) and row count. DuckDB
// could read it too, but more slowly, and its error does not distinguish a missing file from a damaged one.
func readFooter(path string) (columns map[string]string, rows int64, err error) {
	defer recoverFromDamagedPart(&err)

	f, err := file.OpenParquetFile(path, false)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()

	return physicalTypes(f), f.NumRows(), nil
}

// physicalTypes returns the columns of a Parquet file, as in pendingPart.
func physicalTypes(f *file.Reader) map[string]string {
	schema := f.MetaData().Schema
	columns := make(map[string]string, schema.NumColumns())
	for i := range schema.NumColumns() {
		c := schema.Column(i)
		columns[strings.ToLower(c.Name())] = c.PhysicalType().String()
	}
	return columns
}

// recoverFromDamagedPart turns a panic into an error when it is deferred. The Parquet library panics on an unknown
// logical type, for example, which corruption can cause.
func recoverFromDamagedPart(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: %v", errPart, p)
	}
}

// insertGroup is a list of parts that one statement inserts. They have the same table and the same columns.
type insertGroup struct {
	parts []pendingPart
	rows  int64
}

// accepts reports whether a part can be inserted together with the others.
func (group *insertGroup) accepts(p *pendingPart, maxRows int64) bool {
	first := &group.parts[0]
	return !p.hidesVirtualColumns() && first.part.Kind == p.part.Kind && first.part.Space == p.part.Space &&
		group.rows+p.part.Object.Rows <= maxRows && maps.Equal(first.columns, p.columns)
}

// addToGroup puts a part into the first group that accepts it, or into a new one.
func addToGroup(groups []*insertGroup, p pendingPart, maxRows int64) []*insertGroup {
	n := slices.IndexFunc(groups, func(group *insertGroup) bool { return group.accepts(&p, maxRows) })
	if n < 0 {
		n = len(groups)
		groups = append(groups, &insertGroup{})
	}
	groups[n].parts = append(groups[n].parts, p)
	groups[n].rows += p.part.Object.Rows
	return groups
}

// voidRows identifies each voided row by one number: its file's index in the upper 32 bits, and its row in the lower.
func (group *insertGroup) voidRows() (void []uint64) {
	for i, pending := range group.parts {
		for _, row := range pending.part.Void {
			void = append(void, uint64(i)<<32|uint64(row))
		}
	}
	return void
}

const (
	// maxInsertRows limits the rows of an insertGroup of several parts, which insert may have to sort.
	maxInsertRows = 1 << 15
	// chunkRows is DuckDB's vector size: the most rows that it processes as one chunk.
	chunkRows = 2048
)

// insertPending inserts the rows of the fetched parts. A busy cluster adds many small parts, and a statement takes
// about as long for twenty as for one, so parts are batched.
func (b *batch) insertPending(ctx context.Context) error {
	if len(b.pending) == 0 {
		return nil
	}

	var groups []*insertGroup
	partsTableRows := make([]string, len(b.pending))
	for i, pending := range b.pending {
		groups = addToGroup(groups, pending, maxInsertRows)
		partsTableRows[i] = partsTableValues(pending.change, pending.part, pending.firstSequence)
	}

	firstReference := b.pending[0].change.Sequence
	firstSequence := slices.Min(lists.Map(b.pending, func(p pendingPart) uint64 { return p.firstSequence }))
	b.pending = nil

	partByTable := map[string]*loop.Part{} // one part for each table that received rows
	for _, group := range groups {
		if err := b.insert(ctx, group); err != nil {
			return fmt.Errorf("%s: %w", describeParts(group.parts), err)
		}
		part := group.parts[0].part
		partByTable[part.Space+"."+string(part.Kind)] = part
	}

	// Add the new rows to the summaries of those tables. They are the rows whose _reference, the sequence of
	// the change that added their part, is firstReference or later.
	for _, part := range partByTable {
		err := b.tally(ctx, b.spaces[part.Space], part.Kind, addRows, "_reference >= ?::UBIGINT", firstReference)
		if err == nil && part.Kind == loop.OutcomeParts {
			err = b.recordEvaluations(ctx, b.spaces[part.Space], firstReference)
		}
		if err == nil {
			err = b.backfillRows(ctx, b.spaces[part.Space], part.Kind, firstReference)
		}
		if err == nil && part.Kind == loop.EpochParts {
			err = b.updateEpochMeans(ctx, b.spaces[part.Space], firstReference, firstSequence)
		}
		if err != nil {
			return fmt.Errorf("summarise the new %s: %w", part.Kind, err)
		}
	}

	b.release()
	return b.exec(ctx, "INSERT INTO parts VALUES "+sqlList(partsTableRows))
}

// partsTableValues returns the row of the table parts for a part that a change added.
func partsTableValues(c *loop.Change, part *loop.Part, first uint64) string {
	o := part.Object
	return fmt.Sprintf("(%d, %s, %s, %s, %s, %d, make_timestamptz(%d::BIGINT), %d)",
		c.Sequence, literal(string(part.Kind)),
		literal(part.Space), literal(o.Key), literal(o.Digest.String()), o.Rows, c.At, first)
}

// describeParts describes parts for an error message. After a failure changes are applied one at a time, so the next
// error identifies the faulty part.
func describeParts(parts []pendingPart) string {
	name := "part " + parts[0].part.Object.Key
	if n := len(parts) - 1; n > 0 {
		name += fmt.Sprintf(" or one of the next %d", n)
	}
	return name
}

// insert inserts the rows of an insertGroup, except for voided rows.
func (b *batch) insert(ctx context.Context, group *insertGroup) error {
	l := b.spaces[group.parts[0].part.Space]
	m, source, err := group.source(l)
	if err != nil {
		return err
	}

	statement := m.insertSQL(l.table(string(group.parts[0].part.Kind)), source)
	void := group.voidRows()
	var args []any
	if len(void) > 0 {
		statement += " WHERE " + queries.Text("is_not_voided", "?")
		args = append(args, void)
	}

	// DuckDB reads each file as a separate chunk, however small, and a table with derived labels rebinds their
	// expressions for each chunk. Sorting coalesces many small chunks into a few large ones.
	if n := int64(len(group.parts)); n > 1 && group.rows < n*chunkRows {
		statement += " ORDER BY p._file, p._position"
	}
	result, err := b.conn.ExecContext(ctx, statement, args...)
	if err != nil {
		return err
	}

	// Each file's row count matches the catalogue, and only voided rows are filtered out. So if the total is right, the
	// count of every part is right.
	if n, err := result.RowsAffected(); err != nil || n != group.rows-int64(len(void)) {
		return fmt.Errorf("%d rows, expected %d minus %d voided: %w",
			n, group.rows, len(void), errors.Join(errPart, err))
	}
	return nil
}

// source returns the group's rows as a FROM clause, and the mapping of their columns to those of the table. The lake's
// script reads parts through it too, so it must refer to nothing but the files.
func (group *insertGroup) source(l *layout) (m columnMapping, from string, _ error) {
	kind := group.parts[0].part.Kind
	columnTypes := group.parts[0].columns

	// In the SQL, p is a row of a part, with its file's number in _file and its place there in _position, both from 0.
	// Values that differ by part are written as SQL lists, which a row indexes by _file; SQL lists count from 1.
	var paths []string
	var references []uint64
	var times []int64
	for _, pending := range group.parts {
		paths = append(paths, pending.path)
		references = append(references, pending.change.Sequence)
		times = append(times, pending.change.At)
	}
	perFile := func(values any, sqlType string) string {
		return fmt.Sprintf("(%s::%s[])[p._file::BIGINT + 1]", sqlfile.Literal(values), sqlType)
	}
	reference := perFile(references, "UBIGINT")

	// A merged part stores the sequence and time of each row. Other parts take them from their change.
	columnOr := func(column, fallback string) string {
		if columnTypes[column] != "" {
			return "p." + column
		}
		return fallback
	}

	// Map the part's columns to the table's: first the factors, then the metrics, then the built-in columns.
	for i := range l.columns {
		m.addFactor(&l.columns[i], columnTypes)
	}

	if kind.HasResults() {
		for _, metric := range l.metrics {
			// The name may have belonged to a factor when the part was written. A numeric factor is a DOUBLE too, but
			// has a second column, of its bins.
			name := strings.ToLower(metric.name)
			if columnTypes[name] == "DOUBLE" && columnTypes[name+levelSuffix] == "" {
				m.add(metric.sqlName, "p."+ident(name))
			}
		}
	}

	// A built-in column holds the time of the change, or is computed from a column of the part, which must exist unless
	// it is optional.
	for _, c := range partTables[kind].columns {
		if c.selectExpr == changeTime {
			m.add(l.builtinName(c.name),
				fmt.Sprintf("make_timestamptz(%s)", columnOr(atColumn, perFile(times, "BIGINT"))))
			continue
		}

		required := cmp.Or(c.partColumn, c.name)
		if columnTypes[required] == "" {
			if c.optional {
				continue
			}
			return m, "", fmt.Errorf("column %q is missing: %w", required, errPart)
		}
		m.add(l.builtinName(c.name), cmp.Or(c.selectExpr, "p."+ident(c.name)))
	}

	m.add("_reference", reference)
	m.add("_row", "p._position")
	m.add(sequenceColumn, columnOr(sequenceColumn, reference))

	position := "file_index AS _file, file_row_number AS _position"
	if group.parts[0].hidesVirtualColumns() {
		position = "0 AS _file, row_number() OVER () - 1 AS _position"
	}
	return m, queries.Text("part_rows", position, paths), nil
}

// addFactor maps a factor's columns in a part to those in the table. A part that was written under another version of
// the space may lack the factor, have it under a former name, or store it as another kind.
func (m *columnMapping) addFactor(factor *column, columnTypes map[string]string) {
	for _, factorName := range slices.Concat([]string{factor.name}, factor.formerNames) {
		name := strings.ToLower(space.PartColumn(factorName))
		binColumn := name + levelSuffix

		// A numeric factor has two columns in a part, its values and its bins. Any other has one, of strings.
		if columnTypes[binColumn] != "" {
			m.add(factor.levelColumn(), "p."+ident(binColumn))
			if factor.hasValues {
				m.add(factor.valueColumn(), "p."+ident(name))
			}
			return
		}
		if columnTypes[name] == "BYTE_ARRAY" {
			m.add(factor.levelColumn(), "p."+ident(name))
			return
		}
	}
}
