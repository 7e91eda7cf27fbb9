package spec

import (
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file prepares a space's document for SetTarget (space_target.go), which replaces numbers in the text: it adds
// and removes entries until every new share has a place. Each step returns text edits, which it makes with the
// tools of editor.go.

// restructure rewrites the factors whose new shares cannot be edited in place: those with a new or changed dependence
// (given), and those with edges but no target. It reports false if it cannot.
func restructure(doc []byte, current, next *loop.Space) ([]byte, bool) {
	for f := range next.Factors {
		newFactor := &next.Factors[f]
		oldFactor := &current.Factors[f]

		var steps []func(e *editor, factor *node) []textEdit
		switch {
		case hasParentFactor(newFactor) && !sameDependence(oldFactor.Given, newFactor.Given):
			// Remove the old shares in all their forms, and write given anew.
			steps = append(steps, (*editor).removeShares,
				func(e *editor, factor *node) []textEdit { return e.removeEntry(factor, "target") },
				func(e *editor, factor *node) []textEdit { return e.removeEntry(factor, "given") },
				func(e *editor, factor *node) []textEdit { return e.addGiven(factor, next, f) })
		case !sameShares(oldFactor.Levels, newFactor.Levels):
			// Only the shares differ. Add the key target if the document has nowhere to put them.
			steps = append(steps, func(e *editor, factor *node) []textEdit {
				if child(factor, "levels") != nil || child(factor, "target") != nil {
					return nil
				}
				return e.addEntry(factor, e.entry("target", shareList(targetShares(newFactor.Levels))))
			})
		}

		// Each step moves the text, so the document is parsed again for the next.
		for _, step := range steps {
			e, err := newEditor(doc)
			if err != nil {
				return nil, false
			}
			factors := items(e.root, "factors")
			if len(factors) != len(next.Factors) {
				return nil, false
			}
			doc = applyEdits(doc, step(e, factors[f]))
		}
	}

	return doc, true
}

// hasParentFactor reports whether a factor's shares depend on another factor, rather than on the hidden class.
func hasParentFactor(f *loop.Factor) bool { return f.Given != nil && f.Given.Factor != space.Hidden }

// sameDependence reports whether old, which may be nil, has the same parent as next, and assigns rows to its levels in
// the same way.
func sameDependence(old, next *space.Given) bool {
	return old != nil && old.Factor == next.Factor && slices.Equal(old.Of, next.Of)
}

// removeShares removes the shares from a factor's levels.
func (e *editor) removeShares(factor *node) (changes []textEdit) {
	levels := child(factor, "levels")
	if levels == nil {
		return nil
	}

	if levels.kind == sequence {
		for _, level := range levels.items {
			changes = append(changes, e.removeEntry(level, "target")...)
		}
		return changes
	}

	// Replace a mapping from name to share by a list of the names.
	names := lists.Map(levels.keys, func(key *node) string { return e.quoteIfNeeded(key.text) })
	return []textEdit{e.rewriteEntry(factor, "levels", "levels", flowList(names))}
}

// addGiven adds a factor's conditional shares for each level of its parent.
func (e *editor) addGiven(factor *node, next *loop.Space, f int) []textEdit {
	g := next.Factors[f].Given
	parent := &next.Factors[g.Factor]
	var rows []string
	for l, r := range g.Of {
		if r != space.None {
			rows = append(rows, e.entry(parent.Levels[l].Name, shareList(g.Rows[r])))
		}
	}

	if e.isFlow(factor) {
		table := flowMapping(e.entry(parent.Name, flowMapping(rows...)))
		return e.addEntry(factor, e.entry("given", table))
	}
	return e.addEntry(factor, "given:\n  "+e.quoteIfNeeded(parent.Name)+":\n    "+strings.Join(rows, "\n    "))
}

func shareList(shares []float64) string {
	return flowList(lists.Map(shares, humanize.Decimal))
}

func targetShares(levels []loop.Level) []float64 {
	return lists.Map(levels, func(l loop.Level) float64 { return l.Target })
}
