package space

import (
	"regexp"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// This file names the columns in which factors appear: in SQL tables, in posted files, and in parts, which are the
// stored files behind the tables.

// Column is one factor as a column of a table.
type Column struct {
	Name   string
	Factor int
	// Kind is Categorical, Ordinal or Numeric. A numeric column holds concrete values,
	// the others text.
	Kind Kind
	// Levels are the values that the column may take, in order.
	Levels []string
}

// Columns returns one column per factor, in factor order. It defines the names of factor columns in parts,
// tables and posted files.
func (s *Space) Columns() []Column {
	columns := make([]Column, len(s.Factors))
	for i, f := range s.Factors {
		columns[i] = Column{
			Name:   f.Name,
			Factor: i,
			Kind:   f.Kind,
			Levels: LevelNames(&f),
		}
	}
	return columns
}

// levelSuffix is appended to a numeric factor's name to name its level column. The plain name is the value
// column.
const levelSuffix = "__level"

var columnPattern = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_]{0,62}$`)

// columnNames maps each lower-cased column name seen so far to the field that declares it. Factors, derived
// labels and metrics share this namespace.
type columnNames map[string]string

// add registers a name, or returns an error if it is not a valid column name or is already taken. kind says what the
// name belongs to, such as "metric".
func (c columnNames) add(field, kind, name string) error {
	// SQL column names are case-insensitive.
	lower := strings.ToLower(name)
	switch {
	case !columnPattern.MatchString(name):
		return invalid.Errorf(field+".name", "%q cannot be the name of a %s", name, kind).
			WithRemedy("a letter, then up to 62 letters, digits or '_': it becomes a column")
	case strings.HasSuffix(lower, levelSuffix):
		return invalid.Errorf(field+".name",
			"%q ends in __level, which is reserved for the level columns of numeric factors", name).
			WithRemedy("choose another name")
	case ReservedColumns[lower] && (kind == "metric" || !SharedColumn(lower)):
		return invalid.Errorf(field+".name", "%q is the name of a column that every table has", name).
			WithRemedy("choose another name")
	case c[lower] != "":
		return invalid.Errorf(field+".name", "%q is already the name of %s", name, c[lower]).
			WithRemedy("names are case-insensitive")
	}

	c[lower] = field
	return nil
}

// HasColumn reports whether the space has a factor, derived label or metric of that name.
func (s *Space) HasColumn(name string) bool {
	return slices.ContainsFunc(s.Factors, func(f Factor) bool { return strings.EqualFold(f.Name, name) }) ||
		slices.ContainsFunc(s.Derived, func(d Derived) bool { return strings.EqualFold(d.Name, name) }) ||
		slices.ContainsFunc(s.Metrics(), func(m Metric) bool { return strings.EqualFold(m.Name, name) })
}

// SharedColumn reports whether a name is one of the [ReservedColumns] that a factor or derived label may nevertheless
// use, because spaces of text need these words. SQL then exposes the built-in column under another name. In parts the
// built-in column keeps its name.
func SharedColumn(name string) bool {
	return slices.Contains([]string{"length", "domain", "task", "source"}, strings.ToLower(name))
}

// PartColumn returns the name of a factor's column in parts.
func PartColumn(factor string) string {
	if SharedColumn(factor) {
		return "_factor_" + factor
	}
	return factor
}

// ReservedColumns holds the built-in column names that metrics and, except for [SharedColumn], factors may not use.
// Never add a name: existing spaces may already use it. In such a space, a new built-in column gets another name
// instead (see loop.OutcomeColumn.Yields).
var ReservedColumns = map[string]bool{
	"digest": true, "campaign": true, "round": true, "component": true, "domain": true, "index": true,
	"attempt": true, "seed": true, "importance_weight": true, "split": true, "worker": true,
	"generator": true, "committed_at": true, "example": true, "group": true, "sample": true,
	"model_line": true, "model_version": true, "task": true, "metric": true, "eval_set": true,
	"origin": true, "run": true, "correct": true, "loss": true, "source": true, "sequence": true,
	"pack": true, "offset": true, "length": true, "posted_at": true, "uri": true, "millis": true, "scores": true,
	"gate": true, "reason": true, "judged_at": true,
}

// FactorNames returns the names of a space's factors, in order.
func FactorNames(s *Space) []string {
	return lists.Map(s.Factors, func(f Factor) string { return f.Name })
}

// LevelNames returns the names of a factor's levels, in order.
func LevelNames(f *Factor) []string {
	return lists.Map(f.Levels, func(l Level) string { return l.Name })
}
