package ingest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
)

// setLevel sets a factor to the named level, or to absent or unknown. Any other name is a new value.
func (b *builder) setLevel(f int, name string) {
	if code, ok := b.levels[f][name]; ok {
		b.draft.codes[f] = code
		return
	}
	if name == "NaN" { // a client cannot tell a missing factor from a metric that is not a number
		return
	}
	if b.expectsNewLevels { // a job that has not learned of a rename does not name a new level
		if code, ok := b.levels[f][space.PresentName(&b.space.Factors[f], name)]; ok {
			b.draft.codes[f] = code
			return
		}
	}
	if b.keepsNewValue(f) {
		b.addNewValue(f, name)
		return
	}
	if !b.invalidateAndCanList() { // the list of errors is full, so skip the search for a suggestion
		return
	}

	if factor := &b.space.Factors[f]; factor.Kind == space.Numeric {
		low, high := space.Extent(factor)
		b.addError(b.factorNames[f], name,
			"%s is neither a number nor a bin of %q (%v to %v, or null where it is not known)",
			quote(name), b.factorNames[f], low, high)
		return
	}
	names := space.LevelNames(&b.space.Factors[f])
	b.addError(b.factorNames[f], name, "%s is not a level of %q%s", quote(name), b.factorNames[f], suggest(name, names))
}

// unknownColumn returns the message for a name that is not a row field, a factor or a metric of the task. It suggests
// a similar one; fieldNames are the row fields of the encoding.
func (b *builder) unknownColumn(name string, fieldNames []string) string {
	s := &b.metricSet
	if b.isScores {
		return quote(name) + " is not a column of scores (sample, score, and optionally example)"
	}
	if other, ok := s.otherTasks[name]; ok {
		return fmt.Sprintf("%s is a metric of task %q, and the rows are of task %q", quote(name), other, s.task)
	}

	message := fmt.Sprintf("%s is neither a row field nor a factor of space %q", quote(name), b.space.Name)
	if s.task != "" {
		message += fmt.Sprintf(" nor a metric of task %q", s.task)
	}
	return message + suggest(name, slices.Concat(fieldNames, b.factorNames, s.names))
}

// fieldNames returns the names of the fields that a row may have.
func (b *builder) fieldNames() []string {
	return slices.SortedFunc(maps.Keys(b.fields), func(x, y string) int { return b.fields[x] - b.fields[y] })
}

// isNumeric reports whether the column at that index holds numbers.
func (b *builder) isNumeric(index int) bool {
	t := b.columns[index].Type
	return t == loop.OutcomeNumber || t == loop.OutcomeExact || t == loop.OutcomeWhole
}

// setString sets a column of the draft to a string.
func (b *builder) setString(index int, text string) {
	b.draft.raw[index] = loop.OutcomeValue{Text: text, Known: true}
	if len(text) <= loop.MaxURI { // rows with longer strings are rejected
		b.lastStrings[index] = text
	}
}

// setNumber sets a numeric factor to a value, and its level to the bin that the value lies in. Any
// other factor gets the level whose name is that number, such as the code of a class.
func (b *builder) setNumber(f int, v float64) {
	factor := &b.space.Factors[f]
	if factor.Kind != space.Numeric {
		if code, ok := b.levels[f][humanize.Decimal(v)]; ok {
			b.draft.codes[f] = code
			return
		}
		if b.keepsNewValue(f) {
			b.addNewValue(f, humanize.Decimal(v))
			return
		}

		b.addError(b.factorNames[f], jsonSafe(v), "%v is a number, but %q is %s (write the level's name, as a string)",
			v, b.factorNames[f], factor.Kind)
		return
	}

	if code, ok := factor.Code(v); ok {
		b.draft.values[f] = factor.Wrap(v)
		b.draft.codes[f] = code
		b.draft.hasValues = true
		return
	}

	if b.isObservations() {
		b.addNewValue(f, strconv.FormatFloat(v, 'g', -1, 64))
		return
	}

	if !statistics.Finite(v) {
		b.addError(b.factorNames[f], jsonSafe(v),
			"%v is not a value of %q (a finite number, or null where it is not known)", v, b.factorNames[f])
		return
	}

	// The value lies outside all bins. It is kept without a bin, and gets one if the factor's range is widened.
	b.draft.codes[f] = space.Unknown
	b.draft.values[f] = v
	b.draft.hasValues = true
}

// booleanLevels lists the level names that mean true and false.
var booleanLevels = map[bool][]string{true: {"true", "yes", "1"}, false: {"false", "no", "0"}}

// setBool sets a factor to the level that means v, and reports whether there is one.
func (b *builder) setBool(f int, v bool) bool {
	for _, name := range booleanLevels[v] {
		if code, ok := b.levels[f][name]; ok {
			b.draft.codes[f] = code
			return true
		}
	}
	return false
}

// jsonSafe returns v, or text for NaN and infinities, which JSON cannot write.
func jsonSafe(v float64) any {
	if !statistics.Finite(v) {
		return fmt.Sprint(v)
	}
	return v
}
