//go:build duckdb_arrow && cgo

package analytics

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/loop"
)

// levelSuffix marks the column with a numeric factor's bin. valueSuffix marks the column with the values of a
// formerly numeric factor.
const (
	levelSuffix = "__level"
	valueSuffix = "__value"
)

// layout defines the columns of a space's tables and their names. It is a pure function of the ordered versions of the
// space, so the file need not store it.
type layout struct {
	space  string
	schema string
	// versions has all known versions by number; current is the newest.
	versions map[int]*loop.Space
	current  *loop.Space
	columns  []column
	metrics  []metric
	derived  []derived
	// fixed maps each built-in column that yields its name (see sqlColumn) to its name in this space.
	fixed map[string]string
}

// column is one factor across all versions of its space. Factors and levels that a later version dropped are kept,
// because old rows use them.
type column struct {
	name string
	// base is the factor's name in tables. A dropped factor is renamed if the current version reuses its name.
	base    string
	numeric bool
	// valued is set if the factor is or was numeric, so that its rows have values.
	valued bool
	levels []string
	// was lists the factor's former names.
	was []string
}

// metric is one metric over all versions, a column of the outcomes.
type metric struct{ name, base string }

// labels is the name of the column that holds the level.
func (c *column) labels() string {
	if c.numeric {
		return c.base + levelSuffix
	}
	return c.base
}

// values is the name of the column that holds the values of a valued factor.
func (c *column) values() string {
	if c.numeric {
		return c.base
	}
	return c.base + valueSuffix
}

// with returns the layout after adding a version: that version's factors and levels in its order, then those of earlier
// versions only. Derived labels come from that version alone, since they store no data.
func (l *layout) with(s *loop.Space) *layout {
	next := &layout{space: l.space, schema: l.schema, versions: maps.Clone(l.versions), current: s}
	if next.versions == nil {
		next.versions = map[int]*loop.Space{}
	}
	next.versions[s.Version] = s
	for _, c := range s.Columns() {
		merged := column{name: c.Name, numeric: c.Kind == loop.Numeric, valued: c.Kind == loop.Numeric, levels: slices.Clone(c.Levels)}
		if old := l.column(c.Name); old != nil {
			merged.take(old)
		}
		if was := s.Factors[c.Factor].Was; was != "" && !slices.Contains(merged.was, was) {
			merged.was = append(merged.was, was)
		}
		for _, name := range merged.was {
			if old := l.column(name); old != nil {
				merged.take(old)
			}
		}
		next.columns = append(next.columns, merged)
	}
	for _, m := range s.Metrics() {
		next.metrics = append(next.metrics, metric{name: m.Name})
	}
	factors, metrics := len(next.columns), len(next.metrics)
	for _, c := range l.columns {
		if next.column(c.name) == nil {
			next.columns = append(next.columns, c)
		}
	}
	for _, m := range l.metrics {
		if next.metric(m.name) == nil {
			next.metrics = append(next.metrics, m)
		}
	}
	// The current version's columns get their names first; dropped columns get names that are still free.
	names := newNames()
	names.factors(next.columns[:factors])
	names.metrics(next.metrics[:metrics])
	next.derive(names)
	next.yield(names)
	names.factors(next.columns[factors:])
	names.metrics(next.metrics[metrics:])
	return next
}

// take merges an earlier column of the same factor into c.
func (c *column) take(old *column) {
	c.valued = c.valued || old.valued
	c.levels = append(c.levels, missing(c.levels, old.levels)...)
	c.was = append(c.was, missing(c.was, old.was)...)
}

// holder returns the column that stores a factor of any version, following renames.
func (l *layout) holder(factor string) *column {
	for i := range l.columns {
		if slices.ContainsFunc(l.columns[i].was, func(was string) bool { return strings.EqualFold(was, factor) }) {
			return &l.columns[i]
		}
	}
	return l.column(factor)
}

// renamed maps the names that other versions use for f's levels to the names in f's own version.
func (l *layout) renamed(f *loop.Factor) map[string]string {
	c := l.holder(f.Name)
	also := map[string][]string{}
	for _, s := range l.versions {
		for i := range s.Factors {
			for _, level := range s.Factors[i].Levels {
				if level.Was != "" && l.holder(s.Factors[i].Name) == c {
					also[level.Was], also[level.Name] = append(also[level.Was], level.Name), append(also[level.Name], level.Was)
				}
			}
		}
	}
	if len(also) == 0 {
		return nil
	}
	names := map[string]string{}
	for _, name := range c.levels {
		seen := []string{name}
		for i := 0; i < len(seen); i++ {
			if f.Level(seen[i]) >= 0 {
				if i > 0 {
					names[name] = seen[i]
				}
				break
			}
			seen = append(seen, missing(seen, also[seen[i]])...)
		}
	}
	return names
}

// yield names the built-in columns that yield: each keeps its name unless the space uses it.
func (l *layout) yield(n names) {
	l.fixed = map[string]string{}
	for _, kind := range kinds {
		for _, c := range partTables[kind].columns {
			if _, named := l.fixed[c.name]; c.yields && !named { // several tables may have the column
				l.fixed[c.name] = n.take(c.name, itself)
			}
		}
	}
}

// missing returns the names that are not in others.
func missing(others, names []string) []string {
	among := make(map[string]bool, len(others))
	for _, name := range others {
		among[name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return among[name] })
}

// names is the set of column names in use in a table, in lower case.
type names map[string]bool

func newNames() names {
	n := names{}
	for _, c := range internalColumns {
		n[c.name] = true
	}
	for _, t := range partTables {
		for _, c := range t.columns {
			if !c.yields {
				n[c.name] = true
			}
		}
	}
	return n
}

// take reserves the column names that made derives from a base name, and returns that base. It appends a number to name
// if any of them is in use.
func (n names) take(name string, made func(base string) []string) string {
	base := name
	for i := 2; slices.ContainsFunc(made(base), func(s string) bool { return n[strings.ToLower(s)] }); i++ {
		base = name + "_" + strconv.Itoa(i)
	}
	for _, s := range made(base) {
		n[strings.ToLower(s)] = true
	}
	return base
}

func (n names) factors(columns []column) {
	for i := range columns {
		c := &columns[i]
		c.base = n.take(c.name, func(base string) []string {
			as := column{base: base, numeric: c.numeric}
			if c.valued {
				return []string{as.labels(), as.values()}
			}
			return []string{as.labels()}
		})
	}
}

func (n names) metrics(metrics []metric) {
	for i := range metrics {
		metrics[i].base = n.take(metrics[i].name, itself)
	}
}

func itself(base string) []string { return []string{base} }

// column finds a factor by name, ignoring case as SQL does.
func (l *layout) column(name string) *column {
	for i := range l.columns {
		if strings.EqualFold(l.columns[i].name, name) {
			return &l.columns[i]
		}
	}
	return nil
}

// metric finds a metric by name, ignoring case.
func (l *layout) metric(name string) *metric {
	for i := range l.metrics {
		if strings.EqualFold(l.metrics[i].name, name) {
			return &l.metrics[i]
		}
	}
	return nil
}

// sameShape reports whether both layouts have the same tables.
func (l *layout) sameShape(m *layout) bool {
	return slices.EqualFunc(l.columns, m.columns, func(a, b column) bool {
		return a.name == b.name && a.base == b.base && a.numeric == b.numeric && a.valued == b.valued && slices.Equal(a.levels, b.levels) && slices.Equal(a.was, b.was)
	}) && slices.Equal(l.metrics, m.metrics) && slices.Equal(l.derived, m.derived) && maps.Equal(l.fixed, m.fixed)
}

// level returns SQL for a factor's level as one version of the space defines it. If versions have different bins, the
// level is recomputed from the row's value, not taken from the stored bin.
func (l *layout) level(f *loop.Factor) string {
	c := l.holder(f.Name)
	label := ident(c.labels())
	same := func(s *loop.Space) bool {
		i := slices.IndexFunc(s.Factors, func(other loop.Factor) bool { return l.holder(other.Name) == c && other.Kind == loop.Numeric })
		return i < 0 || slices.EqualFunc(s.Factors[i].Levels, f.Levels, func(a, b loop.Level) bool {
			return a.Name == b.Name && a.Low == b.Low && a.High == b.High
		})
	}
	if renamed := l.renamed(f); len(renamed) > 0 {
		cases := ""
		for _, old := range slices.Sorted(maps.Keys(renamed)) {
			cases += " WHEN " + literal(old) + " THEN " + literal(renamed[old])
		}
		label = "(CASE " + label + "::VARCHAR" + cases + " ELSE " + label + "::VARCHAR END)::" + enum(append(slices.Clone(c.levels), loop.AbsentName))
	}
	rebinned := false
	for _, s := range l.versions {
		rebinned = rebinned || !same(s)
	}
	if f.Kind != loop.Numeric || !c.valued || !rebinned {
		return label
	}
	value := ident(c.values())
	number := func(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) + "::DOUBLE" }
	if f.Scale == loop.Circular { // as loop.Factor.Wrap
		low, turn := number(f.Levels[0].Low), number(f.Levels[len(f.Levels)-1].High-f.Levels[0].Low)
		value = "(" + value + " - " + turn + " * floor((" + value + " - " + low + ") / " + turn + "))"
	}
	var s strings.Builder
	s.WriteString("(CASE WHEN " + value + " IS NULL THEN " + label + "::VARCHAR")
	for i := range f.Levels {
		bin := &f.Levels[i]
		below := " < "
		if i == len(f.Levels)-1 { // as loop.Factor.Code
			below = " <= "
		}
		s.WriteString(" WHEN " + value + " >= " + number(bin.Low) + " AND " + value + below + number(bin.High) + " THEN " + literal(bin.Name))
	}
	s.WriteString(" END)::" + enum(append(slices.Clone(c.levels), loop.AbsentName)))
	return s.String()
}

// codes maps the values of a factor's ENUM to the codes of one version of the space. A level that the version
// lacks maps to Unknown.
func (l *layout) codes(s *loop.Space, factor int) []loop.Code {
	f := &s.Factors[factor]
	c, renamed := l.holder(f.Name), l.renamed(f)
	of := make(map[string]loop.Code, len(f.Levels))
	for i := range f.Levels {
		of[f.Levels[i].Name] = loop.Code(i)
	}
	codes := make([]loop.Code, len(c.levels)+1)
	for i, name := range c.levels {
		code, ok := of[cmp.Or(renamed[name], name)]
		if !ok {
			code = loop.Unknown
		}
		codes[i] = code
	}
	codes[len(c.levels)] = loop.Absent
	return codes
}

// derived is a derived label of the current version, implemented as a virtual generated column. definition is its type
// and expression. DuckDB computes it on every read, so old rows have it too and follow a changed definition.
type derived struct{ name, base, definition string }

// derive adds the derived labels of the current version.
func (l *layout) derive(n names) {
	left := maxLabels
	for i := range l.current.Derived {
		d := &l.current.Derived[i]
		label := "NULL" // over the size limit, fall back to unknown
		if left -= l.weight(d); left >= 0 {
			label = l.label(d)
		}
		base := n.take(d.Name, itself)
		l.derived = append(l.derived, derived{name: d.Name, base: base,
			definition: fmt.Sprintf("%s GENERATED ALWAYS AS (TRY_CAST(%s AS %s)) VIRTUAL", enum(d.Levels), label, enum(d.Levels))})
	}
}

// maxLabels limits the total SQL of a space's labels, in bytes. An ordinary space needs a few kilobytes; a malicious
// one must not keep the view from opening.
const maxLabels = 16 << 20

// weight estimates the length of a label's expression, in bytes.
func (l *layout) weight(d *loop.Derived) int {
	bytes := 0
	for _, r := range d.Rules {
		for _, set := range r.When {
			bytes += copies * (128 + len(l.column(l.current.Factors[set.Factor].Name).levels))
		}
	}
	return bytes
}

// copies is how many times label writes each condition into its expression.
const copies = 5

// label returns loop.Space.Derive as an SQL expression, in which NULL plays the role of Unknown.
//
// Usually all factors are known, and the first matching rule gives the level. If an earlier rule is undecided, the
// candidates are the levels of all rules that may match, up to the first that certainly does. Differing candidates are
// joined into a string that is not a level, and so is cast to NULL.
func (l *layout) label(d *loop.Derived) string {
	var first strings.Builder
	var levels, may, must []string
	for _, r := range d.Rules {
		sets := make([]string, len(r.When))
		for i, set := range r.When {
			sets[i] = "(" + l.holds(set) + ")"
		}
		holds, level := strings.Join(sets, " AND "), literal(d.Levels[r.Level])
		fmt.Fprintf(&first, " WHEN %s THEN %s WHEN (%s) IS NULL THEN NULL", holds, level, holds)
		levels, may, must = append(levels, level), append(may, "("+holds+") IS DISTINCT FROM false"), append(must, "("+holds+") IS NOT DISTINCT FROM true")
	}
	otherwise := literal(d.Levels[d.Otherwise])
	all := func(of []string, last string) string { return "[" + strings.Join(append(of, last), ", ") + "]" }
	upTo := "[:list_position(" + all(must, "true") + ", true)]"
	return fmt.Sprintf("coalesce(CASE%s ELSE %s END, array_to_string(list_distinct(list_where(%s%s, %s%s)), chr(10)))",
		first.String(), otherwise, all(levels, otherwise), upTo, all(may, "true"), upTo)
}

// holds returns SQL that tests whether a factor has one of a set's levels. It is NULL if the level is unknown or not in
// the current version. It uses a bitmap lookup, because a comparison with names takes time in proportion to their
// number, which may be thousands.
func (l *layout) holds(set loop.LevelSet) string {
	f := &l.current.Factors[set.Factor]
	c := l.column(f.Name)
	bits := bytes.Repeat([]byte{'0'}, len(c.levels)+1) // plus one for absent
	for _, level := range set.Levels {
		bits[level] = '1' // the column lists the current version's levels first
	}
	code := "enum_code(" + ident(c.labels()) + ")"
	holds := fmt.Sprintf("get_bit('%s'::BIT, %s) = 1", bits, code)
	if n := len(f.Levels); n < len(c.levels) {
		return fmt.Sprintf("CASE WHEN %s NOT BETWEEN %d AND %d THEN %s END", code, n, len(c.levels)-1, holds)
	}
	return holds
}
