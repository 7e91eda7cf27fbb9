package export

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/api"
	"hone/loop/space"
)

// parquetTable writes a shard as a Parquet table with one row per sample. Factor columns have the same names and types
// as in the SQL table samples; members are text, JSON or binary columns.
type parquetTable struct {
	dst io.Writer
	e   *Export
	// members are the members that have a column. They are fixed when the first group is written.
	members []string
	// text lists the members that are stored as text or JSON.
	text    []string
	columns []parquetColumn
	out     *pqarrow.FileWriter // nil until the first group is written
	rows    *array.RecordBuilder
}

// parquetColumn is a metadata column, whose values come from the samples' rows, or a member column, which holds one
// file of each sample.
type parquetColumn struct {
	name string
	kind arrow.DataType
	// appendValue appends the column's value from a sample's row. It is nil for member columns.
	appendValue func(builder array.Builder, row *api.Row)
	// member is the member that the column holds, or "" for a metadata column.
	member string
}

func beginParquet(dst io.Writer, e *Export) shardWriter { return &parquetTable{dst: dst, e: e} }

// write writes a row group. members lists the members of all samples so far.
func (t *parquetTable) write(group []entry, members []string) error {
	if t.out == nil {
		if err := t.open(members); err != nil {
			return err
		}
	}

	// The schema cannot change once the file is open. members only grows, so a longer list has a new member; and a text
	// member may have turned out to be binary. On errLateMember, the export writes the shard again with the new
	// columns.
	if len(members) > len(t.members) || !slices.Equal(t.text, t.e.textMembers(members)) {
		return errLateMember
	}

	// Fill the metadata columns, and note the position of each member's column.
	columnOf := make(map[string]int, len(members))
	for i, c := range t.columns {
		if c.member != "" {
			columnOf[c.member] = i
			continue
		}
		for _, item := range group {
			c.appendValue(t.rows.Field(i), item.row)
		}
	}

	// There may be thousands of member columns, and each sample has only a few of them. So a column is padded with
	// nulls only before it gets a value, and at the end of the group.
	for position, item := range group {
		for _, m := range item.sample.Members {
			values := t.rows.Field(columnOf[m.Ext])
			values.AppendNulls(position - values.Len())
			bytesOf(values).Append(m.Bytes)
		}
	}

	for _, i := range columnOf {
		values := t.rows.Field(i)
		values.AppendNulls(len(group) - values.Len())
	}
	record := t.rows.NewRecordBatch()
	defer record.Release()
	return t.out.Write(record)
}

// bytesOf returns the builder that holds the bytes of a member's column.
func bytesOf(column array.Builder) *array.BinaryBuilder {
	if extension, ok := column.(*array.ExtensionBuilder); ok {
		column = extension.StorageBuilder()
	}
	if text, ok := column.(*array.StringBuilder); ok {
		return text.BinaryBuilder
	}
	return column.(*array.BinaryBuilder)
}

func (t *parquetTable) end() (Shard, error) {
	t.rows.Release()
	return Shard{}, t.out.Close()
}

// open fixes the schema and starts the file.
func (t *parquetTable) open(members []string) (err error) {
	t.members = slices.Clone(members)
	t.text = t.e.textMembers(members)
	t.columns, err = columnsOf(&t.e.header, members, t.text)
	if err != nil {
		return err
	}

	options := []parquet.WriterProperty{
		parquet.WithCompression(compress.Codecs.Zstd),
		parquet.WithCreatedBy("hone"),
		parquet.WithVersion(parquet.V2_6),
		parquet.WithDataPageVersion(parquet.DataPageV1),
	}
	fields := make([]arrow.Field, len(t.columns))
	properties := pqarrow.DefaultWriterProps()
	for i, c := range t.columns {
		fields[i] = arrow.Field{Name: c.name, Type: c.kind, Nullable: true}
		if c.member != "" { // whole files gain nothing from a dictionary, or from a minimum and maximum
			options = append(options, parquet.WithDictionaryFor(c.name, false), parquet.WithStatsFor(c.name, false))
		}
		if c.kind.ID() == arrow.BINARY { // usually already compressed by the generator
			options = append(options, parquet.WithCompressionFor(c.name, compress.Codecs.Uncompressed))
		} else if c.kind.ID() == arrow.EXTENSION { // JSON, which polars reads as binary without Arrow's schema
			properties = pqarrow.NewArrowWriterProperties(pqarrow.WithStoreSchema())
		}
	}

	head := &t.e.target.head
	metadata := arrow.NewMetadata(
		[]string{"hone.dataset", "hone.manifest_sha256"},
		[]string{head.Dataset, head.Manifest.String()})
	schema := arrow.NewSchema(fields, &metadata)

	// The wrapper hides any Close method of dst, which the Parquet writer would call.
	t.out, err = pqarrow.NewFileWriter(schema, struct{ io.Writer }{t.dst},
		parquet.NewWriterProperties(options...), properties)
	if err == nil {
		t.rows = array.NewRecordBuilder(memory.DefaultAllocator, schema)
	}
	return err
}

// columnsOf returns the columns of a table whose samples may have the given members, of which some are text.
func columnsOf(h *api.RowsHeader, members, text []string) ([]parquetColumn, error) {
	columns := rowColumns(h)
	taken := make(map[string]bool)
	for _, c := range columns {
		taken[strings.ToLower(c.name)] = true // SQL column names are case-insensitive
	}

	for _, m := range members {
		name := memberColumn(m, taken)
		if name == "" {
			return nil, fmt.Errorf("no unused column name for member %s: %w", m, errNameClash)
		}

		taken[name] = true
		c := parquetColumn{name: name, kind: arrow.BinaryTypes.Binary, member: m}
		if slices.Contains(text, m) {
			c.kind = arrow.BinaryTypes.String
		}

		if c.kind.ID() == arrow.STRING && extensionOf(m) == "json" {
			var err error
			c.kind, err = extensions.NewJSONType(c.kind)
			if err != nil {
				return nil, err
			}
		}
		columns = append(columns, c)
	}

	return columns, nil
}

// tableColumns returns the table's columns with their types in `datasets` (features), for the export's metadata. It
// returns nil if the columns cannot be named.
func (e *Export) tableColumns() (out []column) {
	kinds := map[arrow.Type]string{
		arrow.STRING:    "string",
		arrow.INT32:     "int32",
		arrow.UINT64:    "uint64",
		arrow.FLOAT64:   "float64",
		arrow.BINARY:    "binary",
		arrow.EXTENSION: "string", // only recent versions of `datasets` have a type for JSON
	}

	// All shards have the same columns, so the first stands for all.
	var members, text []string
	if len(e.target.shards) > 0 {
		members = e.target.shards[0].Members
		text = e.target.shards[0].Text
	}

	h := &e.header
	all, err := columnsOf(h, members, text)
	if err != nil {
		return nil
	}

	// Two kinds of column get a more specific type than Arrow's: an image member, and a column of levels, which becomes
	// a class with the levels as its names.
	for _, c := range all {
		f := &feature{Type: kinds[c.kind.ID()]}
		name := strings.TrimSuffix(c.name, "__level") // the factor's name, if this is a column of levels
		switch {
		case c.member != "":
			if known := featureOf(c.member, nil); known != nil && known.Type == "image" {
				f = known
			}
		case f.Type == "string" && len(h.Levels[name]) > 0:
			var extraNames []string
			if e.absentFactors[name] { // the factor does not apply to some samples
				extraNames = []string{space.AbsentName}
			}
			f = classFeature(h, name, extraNames...)
		}
		out = append(out, column{c.name, f})
	}

	return out
}

// memberColumn returns a member's column name: image_png for image.png, or member_image_png if that name is taken. It
// returns "" if both are taken.
func memberColumn(member string, taken map[string]bool) string {
	name := strings.NewReplacer(".", "_", "-", "_").Replace(member)
	for _, name := range []string{name, "member_" + name} {
		if !taken[name] {
			return name
		}
	}
	return ""
}

// valueColumn returns a column whose builder has the type B, and whose value is null where get returns false.
func valueColumn[B interface{ Append(T) }, T any](
	name string, kind arrow.DataType, get func(*api.Row) (T, bool),
) parquetColumn {
	return parquetColumn{
		name: name,
		kind: kind,
		appendValue: func(builder array.Builder, row *api.Row) {
			if value, ok := get(row); ok {
				any(builder).(B).Append(value)
			} else {
				builder.AppendNull()
			}
		},
	}
}

// rowColumns returns the columns for a sample's metadata.
func rowColumns(h *api.RowsHeader) []parquetColumn {
	text := func(name string, get func(*api.Row) (string, bool)) parquetColumn {
		return valueColumn[*array.StringBuilder](name, arrow.BinaryTypes.String, get)
	}

	// unusedName prefixes a column's name if a factor or label has it. Only names that not every space reserves need
	// it.
	unusedName := func(name string) string {
		clashes := func(other string) bool { return strings.EqualFold(other, name) }
		if slices.ContainsFunc(append(factorNames(h), h.Labels...), clashes) {
			return "sample_" + name
		}
		return name
	}

	types := arrow.PrimitiveTypes
	columns := []parquetColumn{
		text("digest", func(r *api.Row) (string, bool) { return r.Digest.String(), true }),
		text(unusedName("key"), func(r *api.Row) (string, bool) { return r.Key, true }),
		valueColumn[*array.Int32Builder]("round", types.Int32, func(r *api.Row) (int32, bool) {
			return int32(r.Round), true
		}),
		valueColumn[*array.Int32Builder]("component", types.Int32, func(r *api.Row) (int32, bool) {
			return int32(r.Component), true
		}),
		valueColumn[*array.Uint64Builder]("index", types.Uint64, func(r *api.Row) (uint64, bool) {
			return r.Index, true
		}),
		valueColumn[*array.Int32Builder]("attempt", types.Int32, func(r *api.Row) (int32, bool) {
			return int32(r.Attempt), true
		}),
		valueColumn[*array.Uint64Builder]("seed", types.Uint64, func(r *api.Row) (uint64, bool) {
			return r.Seed, true
		}),
		valueColumn[*array.Float64Builder]("importance_weight", types.Float64, func(r *api.Row) (float64, bool) {
			return r.Weight, true
		}),
		text("split", func(r *api.Row) (string, bool) { return r.Split, true }),
	}
	if h.Campaign == "" { // imported samples
		columns = append(columns, text("example", func(r *api.Row) (string, bool) { return r.Example, true }))
	}

	if h.Provenance {
		columns = append(columns,
			text("generator", func(r *api.Row) (string, bool) { return r.Generator, true }),
			text(unusedName("settings"), func(r *api.Row) (string, bool) { return r.Settings, true }),
			text(unusedName("gates"), func(r *api.Row) (string, bool) { return r.Gates, true }))
	}

	if h.Blocks {
		columns = append(columns,
			text(unusedName("block_id"), func(r *api.Row) (string, bool) { return r.BlockID, r.BlockID != "" }),
			valueColumn[*array.Int32Builder](unusedName("block_position"), types.Int32, func(r *api.Row) (int32, bool) {
				return int32(r.BlockPosition), r.BlockID != ""
			}))
	}

	// Each factor has a text column with its level. A numeric factor has two: NAME with the value, and NAME__level.
	for _, f := range h.Factors {
		name := f.Name
		if f.Kind == space.Numeric {
			name += "__level"
			columns = append(columns,
				valueColumn[*array.Float64Builder](f.Name, types.Float64, func(r *api.Row) (float64, bool) {
					x, ok := r.Scenario[f.Name].(float64)
					return x, ok
				}))
		}

		columns = append(columns, text(name, func(r *api.Row) (string, bool) {
			value, applies := r.Scenario[f.Name]
			if applies && value == nil { // the level is unknown
				return "", false
			}

			// A numeric factor's level is in r.Levels, and any other's is its value. A factor that does not apply to
			// the sample has neither, and gets AbsentName.
			level, _ := value.(string)
			return cmp.Or(r.Levels[f.Name], level, space.AbsentName), true
		}))
	}

	for _, label := range h.Labels {
		columns = append(columns, text(label, func(r *api.Row) (string, bool) {
			return r.Labels[label], r.Labels[label] != ""
		}))
	}
	return columns
}
