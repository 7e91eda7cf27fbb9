package analytics

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file maps a space, across all its versions, to SQL columns. One table holds the rows of every version, so its
// columns are the union of their factors, and a factor's ENUM type is the union of its levels. For example, a
// categorical factor light and a numeric factor speed become
//
//	light         ENUM('day', 'night', 'absent')
//	speed         DOUBLE
//	speed__level  ENUM('slow', 'fast', 'absent')
//
// The level absent means that the scenario lacks the factor, and NULL that its level is unknown. The file has three
// parts: merging versions and naming columns (withVersion), reading a stored level as one version defines it (levelSQL
// and codes), and compiling derived labels to SQL (labelSQL).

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
	// builtinNames maps each renamable built-in column (see sqlColumn) to its name in this space.
	builtinNames map[string]string
}

// column is one factor across all versions of its space. Factors and levels that a later version dropped are kept,
// because old rows use them.
type column struct {
	name string
	// sqlName is the factor's name in tables. A dropped factor is renamed if the current version reuses its name.
	sqlName string
	numeric bool
	// hasValues is set if the factor is or was numeric, so that its rows have values.
	hasValues bool
	levels    []string
	// formerNames lists the factor's former names.
	formerNames []string
}

// metric is one metric over all versions, a column of the outcomes.
type metric struct{ name, sqlName string }

// levelColumn is the name of the column that holds the level.
func (c *column) levelColumn() string {
	if c.numeric {
		return c.sqlName + levelSuffix
	}
	return c.sqlName
}

// valueColumn is the name of the column that holds the values of a factor that is or was numeric.
func (c *column) valueColumn() string {
	if c.numeric {
		return c.sqlName
	}
	return c.sqlName + valueSuffix
}

// enumType is the SQL type of the column that holds the level.
func (c *column) enumType() string {
	return enum(append(slices.Clone(c.levels), space.AbsentName))
}

// withVersion returns the layout after adding a version: that version's factors and levels in its order, then those of
// earlier versions only. Derived labels come from that version alone, since they store no data.
func (l *layout) withVersion(s *loop.Space) *layout {
	next := &layout{space: l.space, schema: l.schema, versions: maps.Clone(l.versions), current: s}
	if next.versions == nil {
		next.versions = map[int]*loop.Space{}
	}

	next.versions[s.Version] = s

	for _, c := range s.Columns() {
		// An outdated document may return to a factor's earlier name without saying so.
		was := s.Factors[c.Factor].Was
		if stored := l.storageColumn(c.Name); was == "" && stored != l.column(c.Name) && s.Factor(stored.name) < 0 {
			was = stored.name
		}
		next.columns = append(next.columns, l.mergedFactor(column{
			name:      c.Name,
			numeric:   c.Kind == space.Numeric,
			hasValues: c.Kind == space.Numeric,
			levels:    slices.Clone(c.Levels),
		}, was))
	}

	for _, m := range s.Metrics() {
		next.metrics = append(next.metrics, metric{name: m.Name})
	}

	// Append the factors and metrics that this version dropped.
	numCurrentFactors := len(next.columns)
	numCurrentMetrics := len(next.metrics)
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
	names := newUsedNames()
	names.nameFactors(next.columns[:numCurrentFactors])
	names.nameMetrics(next.metrics[:numCurrentMetrics])
	next.addDerivedLabels(names)
	next.nameBuiltins(names)
	names.nameFactors(next.columns[numCurrentFactors:])
	names.nameMetrics(next.metrics[numCurrentMetrics:])
	return next
}

// mergedFactor adds to a new version's factor the levels that it had in l, under its name or a former one. was is the
// former name that the version gives, or "".
//
// If "sky" is renamed to "weather", the new layout has both: weather, with the levels of sky and the former name sky,
// and sky as a dropped factor. storageColumn therefore tries former names first.
func (l *layout) mergedFactor(merged column, was string) column {
	if old := l.column(merged.name); old != nil {
		merged.merge(old)
	}
	if was != "" {
		merged.formerNames = lists.AppendUnique(merged.formerNames, was)
	}

	for _, name := range merged.formerNames {
		if old := l.column(name); old != nil {
			merged.merge(old)
		}
	}
	return merged
}

// merge adds the levels and former names of an earlier column of the same factor to c.
func (c *column) merge(old *column) {
	c.hasValues = c.hasValues || old.hasValues
	c.levels = append(c.levels, without(old.levels, c.levels)...)
	c.formerNames = append(c.formerNames, without(old.formerNames, c.formerNames)...)
}

// storageColumn returns the column that stores a factor of any version, following renames.
func (l *layout) storageColumn(factor string) *column {
	isFactor := func(name string) bool { return strings.EqualFold(name, factor) }
	for i := range l.columns {
		if slices.ContainsFunc(l.columns[i].formerNames, isFactor) {
			return &l.columns[i]
		}
	}
	return l.column(factor)
}

// levelRenames maps the names that other versions use for f's levels to the names in f's own version. A version
// renames a level, or a factor, by giving its former name as Was.
func (l *layout) levelRenames(f *loop.Factor) map[string]string {
	c := l.storageColumn(f.Name)

	// Each rename links two names, in both directions.
	aliases := map[string][]string{}
	for _, s := range l.versions {
		for _, factor := range s.Factors {
			for _, level := range factor.Levels {
				if level.Was != "" && l.storageColumn(factor.Name) == c {
					aliases[level.Was] = append(aliases[level.Was], level.Name)
					aliases[level.Name] = append(aliases[level.Name], level.Was)
				}
			}
		}
	}

	if len(aliases) == 0 {
		return nil
	}

	// From each stored name, search the links breadth first for the nearest name that f has.
	names := map[string]string{}
	for _, name := range c.levels {
		queue := []string{name}
		for i := 0; i < len(queue); i++ {
			if f.Level(queue[i]) >= 0 {
				if i > 0 { // queue[0] is the stored name itself, which needs no translation
					names[name] = queue[i]
				}
				break
			}
			queue = append(queue, without(aliases[queue[i]], queue)...)
		}
	}
	return names
}

// nameBuiltins names the renamable built-in columns: each keeps its name unless the space uses it.
func (l *layout) nameBuiltins(n usedNames) {
	l.builtinNames = map[string]string{}
	for _, kind := range partKinds {
		for _, c := range partTables[kind].columns {
			if _, named := l.builtinNames[c.name]; c.renamable && !named { // several tables may have the column
				l.builtinNames[c.name] = n.reserve(c.name, singleColumn)
			}
		}
	}
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	excluded := lists.Set(others)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return excluded[name] })
}

// usedNames is the set of column names in use in a table, in lower case.
type usedNames map[string]bool

// newUsedNames returns the names that a space cannot take: those of the internal and the non-renamable built-in
// columns.
func newUsedNames() usedNames {
	n := usedNames{}
	for _, c := range internalColumns {
		n[c.name] = true
	}

	for _, t := range partTables {
		for _, c := range t.columns {
			if !c.renamable {
				n[c.name] = true
			}
		}
	}
	return n
}

// reserve reserves the column names that columnsOf derives from a base name, and returns that base. It appends a number
// to name if any of them is in use.
func (n usedNames) reserve(name string, columnsOf func(base string) []string) string {
	base := sqlfile.FreeName(name, func(base string) bool {
		return slices.ContainsFunc(columnsOf(base), func(s string) bool { return n[strings.ToLower(s)] })
	})
	for _, s := range columnsOf(base) {
		n[strings.ToLower(s)] = true
	}
	return base
}

// nameFactors sets the sqlName of each factor, so that its level column and its value column, if any, have free names.
func (n usedNames) nameFactors(columns []column) {
	for i := range columns {
		c := &columns[i]
		c.sqlName = n.reserve(c.name, func(base string) []string {
			renamed := column{sqlName: base, numeric: c.numeric}
			if c.hasValues {
				return []string{renamed.levelColumn(), renamed.valueColumn()}
			}
			return []string{renamed.levelColumn()}
		})
	}
}

func (n usedNames) nameMetrics(metrics []metric) {
	for i := range metrics {
		metrics[i].sqlName = n.reserve(metrics[i].name, singleColumn)
	}
}

// singleColumn is the argument columnsOf of reserve for anything that needs only one column.
func singleColumn(base string) []string { return []string{base} }

// column finds a factor by name, ignoring case as SQL does.
func (l *layout) column(name string) *column {
	return lists.Find(l.columns, func(c *column) bool { return strings.EqualFold(c.name, name) })
}

// metric finds a metric by name, ignoring case.
func (l *layout) metric(name string) *metric {
	return lists.Find(l.metrics, func(m *metric) bool { return strings.EqualFold(m.name, name) })
}

// sameShape reports whether both layouts have the same tables.
func (l *layout) sameShape(other *layout) bool {
	sameColumn := func(a, b column) bool {
		return a.name == b.name && a.sqlName == b.sqlName && a.numeric == b.numeric && a.hasValues == b.hasValues &&
			slices.Equal(a.levels, b.levels) && slices.Equal(a.formerNames, b.formerNames)
	}
	return slices.EqualFunc(l.columns, other.columns, sameColumn) &&
		slices.Equal(l.metrics, other.metrics) &&
		slices.Equal(l.derived, other.derived) &&
		maps.Equal(l.builtinNames, other.builtinNames)
}

// levelSQL returns SQL for a factor's level as one version of the space defines it. If versions have different bins,
// the level is recomputed from the row's value, not taken from the stored bin.
func (l *layout) levelSQL(f *loop.Factor) string {
	c := l.storageColumn(f.Name)
	level := ident(c.levelColumn())

	// sameBins reports whether version s has f's bins, or does not have the factor as a numeric one.
	sameBins := func(s *loop.Space) bool {
		i := slices.IndexFunc(s.Factors, func(other loop.Factor) bool {
			return l.storageColumn(other.Name) == c && other.Kind == space.Numeric
		})
		return i < 0 || slices.EqualFunc(s.Factors[i].Levels, f.Levels, func(a, b loop.Level) bool {
			return a.Name == b.Name && a.Low == b.Low && a.High == b.High
		})
	}

	// Translate the names that other versions use for the levels.
	if renamed := l.levelRenames(f); len(renamed) > 0 {
		level = renameSQL(level+"::VARCHAR", renamed) + "::" + c.enumType()
	}

	// The stored level is right unless some version has other bins than f.
	rebinned := false
	for _, s := range l.versions {
		rebinned = rebinned || !sameBins(s)
	}

	if f.Kind != space.Numeric || !c.hasValues || !rebinned {
		return level
	}

	// Bin the value by f's bounds. A row without a value keeps its stored level.
	value := ident(c.valueColumn())
	number := func(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) + "::DOUBLE" }
	if f.Scale == space.Circular { // as loop.Factor.Wrap
		low := number(f.Levels[0].Low)
		period := number(f.Levels[len(f.Levels)-1].High - f.Levels[0].Low)
		value = "(" + value + " - " + period + " * floor((" + value + " - " + low + ") / " + period + "))"
	}

	var s strings.Builder
	s.WriteString("(CASE WHEN " + value + " IS NULL THEN " + level + "::VARCHAR")
	for i, bin := range f.Levels {
		upperOp := " < "
		if i == len(f.Levels)-1 && !f.Integer { // as loop.Factor.Code
			upperOp = " <= "
		}
		s.WriteString(" WHEN " + value + " >= " + number(bin.Low) +
			" AND " + value + upperOp + number(bin.High) + " THEN " + literal(bin.Name))
	}

	s.WriteString(" END)::" + c.enumType())
	return s.String()
}

// renameSQL returns SQL that translates the names that an expression yields, and keeps all other names.
func renameSQL(expression string, renamed map[string]string) string {
	if len(renamed) == 0 {
		return expression
	}

	cases := ""
	for _, old := range lists.SortedKeys(renamed) {
		cases += " WHEN " + literal(old) + " THEN " + literal(renamed[old])
	}
	return "(CASE " + expression + cases + " ELSE " + expression + " END)"
}

// codes maps the values of a factor's ENUM to the codes of one version of the space. A level that the version
// lacks maps to Unknown.
func (l *layout) codes(s *loop.Space, factor int) []loop.Code {
	f := &s.Factors[factor]
	c := l.storageColumn(f.Name)
	renamed := l.levelRenames(f)
	codeByName := make(map[string]loop.Code, len(f.Levels))
	for i, level := range f.Levels {
		codeByName[level.Name] = loop.Code(i)
	}

	codes := make([]loop.Code, len(c.levels)+1)
	for i, name := range c.levels {
		code, ok := codeByName[cmp.Or(renamed[name], name)]
		if !ok {
			code = space.Unknown
		}
		codes[i] = code
	}

	codes[len(c.levels)] = space.Absent
	return codes
}

// derived is a derived label of the current version, implemented as a virtual generated column. DuckDB computes it on
// every read, so old rows have it too and follow a changed definition.
type derived struct{ name, base, sqlType, expression string }

// definition returns the column's definition after its name.
func (d *derived) definition() string {
	return fmt.Sprintf("%s GENERATED ALWAYS AS (%s) VIRTUAL", d.sqlType, d.expression)
}

// derivedLabel returns the derived label that has a column, or nil.
func (l *layout) derivedLabel(column string) *derived {
	return lists.Find(l.derived, func(d *derived) bool { return d.base == column })
}

// addDerivedLabels adds the derived labels of the current version.
func (l *layout) addDerivedLabels(n usedNames) {
	budget := maxLabelBytes
	for i := range l.current.Derived {
		d := &l.current.Derived[i]
		label := "NULL" // over the size limit, fall back to unknown
		budget -= l.labelSize(d)
		if budget >= 0 {
			label = l.labelSQL(d)
		}

		base := n.reserve(d.Name, singleColumn)
		l.derived = append(l.derived, derived{
			name:       d.Name,
			base:       base,
			sqlType:    enum(d.Levels),
			expression: fmt.Sprintf("TRY_CAST(%s AS %s)", label, enum(d.Levels)),
		})
	}
}

// maxLabelBytes limits the total SQL of a space's labels, in bytes. An ordinary space needs a few kilobytes; a
// malicious one must not keep the view from opening.
const maxLabelBytes = 16 << 20

// labelSize estimates the length of a label's expression, in bytes. Each condition (see inSetSQL) takes one byte per
// level for its bitmap, and an allowance of 128 for the SQL around it.
func (l *layout) labelSize(d *space.Derived) int {
	bytes := 0
	for _, r := range d.Rules {
		for _, set := range r.When {
			bytes += conditionCopies * (128 + len(l.column(l.current.Factors[set.Factor].Name).levels))
		}
	}
	return bytes
}

// conditionCopies is how many times labelSQL writes each condition into its expression: twice in the CASE, once in
// mayMatch, and once in each of the two uses of upTo.
const conditionCopies = 5

// labelSQL returns loop.Space.Derive as an SQL expression, in which NULL plays the role of Unknown.
//
// Usually all factors are known, and the first matching rule gives the level. If an earlier rule is undecided, the
// candidates are the levels of all rules that may match, up to the first that certainly does. Differing candidates are
// joined into a string that is not a level, and so is cast to NULL. With the rules A → x and B → y, and the default x:
//
//	A      B      candidates  result
//	true   any                x
//	false  true               y
//	NULL   false  x, x        x
//	NULL   true   x, y        NULL
func (l *layout) labelSQL(d *space.Derived) string {
	var firstMatch strings.Builder
	var levels, mayMatch, mustMatch []string
	for _, r := range d.Rules {
		sets := lists.Map(r.When, func(set space.LevelSet) string { return "(" + l.inSetSQL(set) + ")" })
		condition := strings.Join(sets, " AND ")
		level := literal(d.Levels[r.Level])
		fmt.Fprintf(&firstMatch, " WHEN %s THEN %s WHEN (%s) IS NULL THEN NULL", condition, level, condition)
		levels = append(levels, level)
		mayMatch = append(mayMatch, "("+condition+") IS DISTINCT FROM false")
		mustMatch = append(mustMatch, "("+condition+") IS NOT DISTINCT FROM true")
	}

	// The result is coalesce(first match, candidates), where the first match is NULL if it reaches an undecided rule.
	// Each list has an element per rule, and a last one for the default level, which always matches. upTo cuts a list
	// after the first certain match, and list_where keeps the levels of the rules that may match.
	otherwise := literal(d.Levels[d.Otherwise])
	list := func(items []string, last string) string { return "[" + sqlList(append(items, last)) + "]" }
	upTo := "[:list_position(" + list(mustMatch, "true") + ", true)]"
	return fmt.Sprintf("coalesce(CASE%s ELSE %s END, array_to_string(list_distinct(list_where(%s%s, %s%s)), chr(10)))",
		firstMatch.String(), otherwise, list(levels, otherwise), upTo, list(mayMatch, "true"), upTo)
}

// inSetSQL returns SQL that tests whether a factor has one of a set's levels. It is NULL if the level is unknown or not
// in the current version. It uses a bitmap lookup, because a comparison with names takes time in proportion to their
// number, which may be thousands.
func (l *layout) inSetSQL(set space.LevelSet) string {
	f := &l.current.Factors[set.Factor]
	c := l.column(f.Name)
	bits := bytes.Repeat([]byte{'0'}, len(c.levels)+1) // plus one for absent
	for _, level := range set.Levels {
		bits[level] = '1' // the column lists the current version's levels first
	}

	code := "enum_code(" + ident(c.levelColumn()) + ")"
	condition := fmt.Sprintf("get_bit('%s'::BIT, %s) = 1", bits, code)

	// The codes from n up to absent are levels of earlier versions only.
	if n := len(f.Levels); n < len(c.levels) {
		return fmt.Sprintf("CASE WHEN %s NOT BETWEEN %d AND %d THEN %s END", code, n, len(c.levels)-1, condition)
	}
	return condition
}
