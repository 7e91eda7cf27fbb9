package spec

import (
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/ranges"
	"hone/loop/space"
)

// Limits of the edits that a user can be asked to make.
const (
	maxEdits     = 24
	maxEditBytes = 4096
)

// Widen returns the edits of a space document that extend a numeric factor's range to low and high, by one level at
// each end that moves. A new level is treated as the end level beside it: every constraint, condition and rule that
// names the end level names it too. Where the document gives shares, it gets half of the end level's share. A
// factor with the key range only gets new bounds, unless the document refers to its bins. An end that moves inwards is
// cut, unless the document refers to the bins; the remaining levels keep the proportions of their shares.
//
// The edited document is valid. Widen returns nil if it would not be, or if the edits are too many or too long to make
// by hand.
func Widen(doc []byte, factor string, low, high float64) []decide.SpaceEdit {
	edits, edited := widen(doc, factor, low, high)
	tooLong := func(e decide.SpaceEdit) bool { return len(e.Text) > maxEditBytes }
	if len(edits) > maxEdits || slices.ContainsFunc(edits, tooLong) {
		return nil
	}
	if _, err := ParseSpace(edited); err != nil {
		return nil
	}
	return edits
}

// widen returns the edits in the document's order, and the edited document.
func widen(doc []byte, factor string, low, high float64) ([]decide.SpaceEdit, []byte) {
	s, err := ParseSpace(doc)
	f := s.Factor(factor)
	if err != nil || f < 0 || s.Factors[f].Kind != space.Numeric {
		return nil, nil
	}
	e, err := newEditor(doc)
	if err != nil {
		return nil, nil
	}

	w := &widening{editor: e, space: &s, factor: &s.Factors[f]}
	if w.factor.Integer { // its upper edge lies above the highest value
		high++
	}
	w.addLevels(low, high)
	if ranges.CanRebin(&s, f) {
		w.cutLevels(low, high)
	}
	if len(w.levels) == 0 {
		return nil, nil
	}

	// The smallest edit changes only the key range.
	if edits, edited := w.extendRange(items(e.root, "factors")[f]); edits != nil {
		return edits, edited
	}

	w.rewriteAll(f)

	// List the changes by line, for the user.
	lists.SortBy(w.changes, func(c textEdit) int { return c.from })
	var edits []decide.SpaceEdit
	for i, c := range w.changes {
		if c.to < c.from || (i > 0 && c.from < w.changes[i-1].to) { // overlapping edits would corrupt the document
			return nil, nil
		}
		edits = append(edits, decide.SpaceEdit{Line: e.line(c.from) + 1, Text: c.text})
	}
	return edits, applyEdits(doc, w.changes)
}

// widening collects the changes that add levels to a numeric factor.
type widening struct {
	*editor
	space  *loop.Space
	factor *loop.Factor
	// levels are the factor's levels with the new ones.
	levels  []widenedLevel
	changes []textEdit
}

// widenedLevel is a level of the widened factor. origin is the existing level that it is or extends.
type widenedLevel struct {
	loop.Level
	origin int
}

// addLevels fills in levels. An end of the range that does not move outwards gets no new level.
func (w *widening) addLevels(low, high float64) {
	add := func(origin int, low, high float64) {
		if low < high {
			level := loop.Level{Name: binName(low, high), Low: low, High: high}
			w.levels = append(w.levels, widenedLevel{level, origin})
		}
	}

	existing := w.factor.Levels
	add(0, low, existing[0].Low)
	for l := range existing {
		w.levels = append(w.levels, widenedLevel{existing[l], l})
	}
	add(len(existing)-1, existing[len(existing)-1].High, high)
}

// cutLevels drops the levels outside the range from low to high, and shortens those that cross its ends.
func (w *widening) cutLevels(low, high float64) {
	var levels []widenedLevel
	for _, level := range w.levels {
		hasDefaultName := level.Name == binName(level.Low, level.High)
		level.Low = max(level.Low, low)
		level.High = min(level.High, high)
		if hasDefaultName {
			level.Name = binName(level.Low, level.High)
		}
		if level.Low < level.High {
			levels = append(levels, level)
		}
	}
	w.levels = levels
}

// extendRange edits only the key range, which moves all bins. It returns nil if the factor lacks that key, or if the
// document names the bins or gives their shares.
func (w *widening) extendRange(factor *node) ([]decide.SpaceEdit, []byte) {
	if child(factor, "range") == nil || child(factor, "target") != nil || w.factor.Given != nil {
		return nil, nil
	}

	high := space.Inclusive(w.factor, w.levels[len(w.levels)-1].High)
	bounds := []string{humanize.Edge(w.levels[0].Low), humanize.Edge(high)}
	change := w.rewriteEntry(factor, "range", "range", flowList(bounds))
	edited := applyEdits(w.text, []textEdit{change})
	if _, err := ParseSpace(edited); err != nil { // for example, the document names a bin that no longer exists
		return nil, nil
	}
	return []decide.SpaceEdit{{Line: w.line(change.from) + 1, Text: change.text}}, edited
}

// rewriteAll rewrites everything that lists the levels of the widened factor, whose index is f: the factor itself,
// conditional shares, conditions, constraints, the rules of derived labels, and the target's classes.
func (w *widening) rewriteAll(f int) {
	for i, n := range items(w.root, "factors") {
		if i == f {
			w.rewriteBins(n)
		}
		other := &w.space.Factors[i]
		if hasParentFactor(other) && (i == f || other.Given.Factor == f) {
			w.rewriteGiven(n, other)
		}
		w.rewriteSets(n, "when")
	}
	for _, constraint := range items(w.root, "constraints") {
		w.rewriteSets(constraint, "forbid", "require", "when")
	}
	for _, label := range items(w.root, "derived") {
		for _, rule := range items(label, "rules") {
			w.rewriteSets(rule, "when")
		}
	}
	if g := w.factor.Given; g != nil && g.Factor == space.Hidden {
		w.rewriteClasses(child(w.root, "target"))
	}
}

// replaceValue replaces the value of a mapping's key.
func (w *widening) replaceValue(mapping *node, key, value string) {
	w.changes = append(w.changes, w.rewriteEntry(mapping, key, key, value))
}

// successors returns the quoted names of an existing level and of the levels that extend it. For example, if the range
// grows from 10 to 20, the successors of the last bin [5,10) are that bin and [10,20). An inner bin has only itself.
func (w *widening) successors(name string) (names []string) {
	for _, l := range w.levels {
		if w.factor.Levels[l.origin].Name == name {
			names = append(names, w.quoteIfNeeded(l.Name))
		}
	}
	return names
}

// splitShares divides the share of each existing level equally among its successors.
func (w *widening) splitShares(shares []float64) []float64 {
	counts := make([]float64, len(shares))
	for _, l := range w.levels {
		counts[l.origin]++
	}
	return lists.Map(w.levels, func(l widenedLevel) float64 { return shares[l.origin] / counts[l.origin] })
}

// rewriteBins rewrites the factor's edges and target, or its list of levels.
func (w *widening) rewriteBins(factor *node) {
	shares := w.splitShares(targetShares(w.factor.Levels))
	if isPartial := lists.Sum(shares) < 1-1e-9; isPartial && slices.Max(shares) > 0 { // levels were cut
		shares = roundedShares(shares)
	}

	key := "edges"
	if child(factor, "range") != nil {
		key = "range"
	}

	if child(factor, key) != nil {
		edges := []string{humanize.Edge(w.levels[0].Low)}
		for _, l := range w.levels {
			edges = append(edges, humanize.Edge(l.High))
		}
		w.changes = append(w.changes, w.rewriteEntry(factor, key, "edges", flowList(edges)))
		if child(factor, "target") != nil {
			w.replaceValue(factor, "target", shareList(shares))
		}
		return
	}

	// The document lists the bins one by one.
	var levels []string
	for i, l := range w.levels {
		entries := []string{
			w.entry("name", w.quoteIfNeeded(l.Name)),
			w.entry("low", humanize.Edge(l.Low)),
			w.entry("high", humanize.Edge(l.High)),
		}
		if child(items(factor, "levels")[0], "target") != nil {
			entries = append(entries, w.entry("target", humanize.Decimal(shares[i])))
		}
		if l.Was != "" {
			entries = append(entries, w.entry("was", w.quoteIfNeeded(l.Was)))
		}
		levels = append(levels, flowMapping(entries...))
	}
	w.replaceValue(factor, "levels", flowList(levels))
}

// rewriteGiven rewrites the conditional shares of a factor: the widened one, or one that depends on it.
func (w *widening) rewriteGiven(n *node, f *loop.Factor) {
	parent := &w.space.Factors[f.Given.Factor]
	var rows []string

	// Of holds, for each level of the parent, the index of a row of shares.
	for l, r := range f.Given.Of {
		name := parent.Levels[l].Name
		switch {
		case r == space.None: // f is absent at this level
		case f == w.factor: // each row gets entries for the new levels
			rows = append(rows, w.entry(name, shareList(w.splitShares(f.Given.Rows[r]))))
		default: // each new level of the parent gets a copy of its neighbour's row
			for _, successor := range w.successors(name) {
				rows = append(rows, successor+": "+shareList(f.Given.Rows[r]))
			}
		}
	}
	w.replaceValue(n, "given", flowMapping(w.entry(parent.Name, flowMapping(rows...))))
}

// rewriteSets adds the new levels to the level sets under the given keys that name an end level. The value of each key
// maps factors to a level or a list of levels, as in when: {weather: [rain, fog]}.
func (w *widening) rewriteSets(mapping *node, keys ...string) {
	for _, key := range keys {
		sets := child(mapping, key)
		if sets == nil || child(sets, w.factor.Name) == nil {
			continue
		}

		levelNodes := child(sets, w.factor.Name).asList()

		var names []string
		for _, level := range levelNodes {
			names = append(names, w.successors(level.text)...)
		}
		if len(names) > len(levelNodes) {
			w.replaceValue(sets, w.factor.Name, flowList(names))
		}
	}
}

// rewriteClasses rewrites the factor's shares in each class of a mixture, or the rows of a joint table.
func (w *widening) rewriteClasses(target *node) {
	g := w.factor.Given
	for k, class := range items(target, "mixture") {
		w.replaceValue(child(class, "levels"), w.factor.Name, shareList(w.splitShares(g.Rows[g.Of[k]])))
	}

	joint := child(target, "joint")
	if joint == nil {
		return
	}

	// In a joint table, a row becomes one row for each successor of its level. They divide its share, the last cell.
	column := slices.IndexFunc(items(joint, "factors"), func(n *node) bool { return n.text == w.factor.Name })
	var rows []string
	for k, row := range items(joint, "rows") {
		cells := lists.Map(row.items, func(cell *node) string { return w.quoteIfNeeded(cell.text) })
		names := w.successors(row.items[column].text)
		cells[len(cells)-1] = humanize.Decimal(w.space.Classes[k] / float64(len(names)))
		for _, name := range names {
			cells[column] = name
			rows = append(rows, flowList(cells))
		}
	}
	w.replaceValue(joint, "rows", flowList(rows))
}
