package spec

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file prepares a space's document for SetTarget (space_target.go), which replaces numbers in the text: it adds
// and removes entries until every new share has a place. An entry is a key with its value. A mapping is written either
// in flow style, in braces, or in block style, with one indented entry per line. The editor's methods change nothing
// themselves. They return values of textEdit, {from, to, text}, each of which replaces a range of bytes.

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
				return e.addEntry(factor, e.quote("target")+": "+shareList(targetShares(newFactor.Levels)))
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
func hasParentFactor(f *loop.Factor) bool { return f.Given != nil && f.Given.Factor != loop.Hidden }

// sameDependence reports whether old, which may be nil, has the same parent as next, and assigns rows to its levels in
// the same way.
func sameDependence(old, next *loop.Given) bool {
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
	names := lists.Map(levels.keys, func(key *node) string { return e.quote(key.text) })
	key := factor.keys[slices.Index(factor.items, levels)]
	return []textEdit{{e.offset(key), e.endOffset(levels), e.quote("levels") + ": " + flowList(names)}}
}

// addGiven adds a factor's conditional shares for each level of its parent.
func (e *editor) addGiven(factor *node, next *loop.Space, f int) []textEdit {
	g := next.Factors[f].Given
	parent := &next.Factors[g.Factor]
	var rows []string
	for l, r := range g.Of {
		if r != loop.None {
			rows = append(rows, e.quote(parent.Levels[l].Name)+": "+shareList(g.Rows[r]))
		}
	}

	if e.isFlow(factor) {
		return e.addEntry(factor, e.quote("given")+": {"+e.quote(parent.Name)+": {"+strings.Join(rows, ", ")+"}}")
	}
	return e.addEntry(factor, "given:\n  "+e.quote(parent.Name)+":\n    "+strings.Join(rows, "\n    "))
}

func shareList(shares []float64) string {
	return flowList(lists.Map(shares, humanize.Decimal))
}

func targetShares(levels []loop.Level) []float64 {
	return lists.Map(levels, func(l loop.Level) float64 { return l.Target })
}

// addEntry appends an entry to a mapping. In block style, the entry may have several lines.
func (e *editor) addEntry(mapping *node, entry string) []textEdit {
	pos := e.endOffset(mapping.items[len(mapping.items)-1])
	if e.isFlow(mapping) {
		return []textEdit{{pos, pos, ", " + entry}}
	}
	pos += len(bytes.TrimRight(e.text[pos:e.lineEnd(e.line(pos))], "\r\n")) // after any trailing comment
	indent := e.newline() + strings.Repeat(" ", mapping.keys[0].column-1)
	return []textEdit{{pos, pos, strings.ReplaceAll("\n"+entry, "\n", indent)}}
}

// removeEntry deletes an entry from a mapping, unless it is the only one.
func (e *editor) removeEntry(mapping *node, key string) []textEdit {
	i := mapping.keyIndex(key)

	// Cut up to the next key. The last entry is cut from the end of the previous value in flow style, and by whole
	// lines in block style.
	switch {
	case i < 0 || len(mapping.keys) < 2:
		return nil
	case i+1 < len(mapping.keys):
		return []textEdit{{e.offset(mapping.keys[i]), e.offset(mapping.keys[i+1]), ""}}
	case e.isFlow(mapping):
		return []textEdit{{e.endOffset(mapping.items[i-1]), e.endOffset(mapping.items[i]), ""}}
	}

	firstLineStart := e.lines[mapping.keys[i].line-1]
	lastLine := e.line(e.endOffset(mapping.items[i]))
	return []textEdit{{firstLineStart, e.lineEnd(lastLine), ""}}
}

// isFlow reports whether a mapping or list is written in brackets.
func (e *editor) isFlow(n *node) bool { return !n.isScalar() && e.startsWithBracket(n) }

// endOffset is the offset at which a value ends.
func (e *editor) endOffset(n *node) int {
	pos := e.offset(n)
	if n.isScalar() || n.kind == null {
		return pos + len(e.sourceText(n))
	}
	if len(n.items) > 0 {
		pos = e.endOffset(n.items[len(n.items)-1])
	}
	if !e.isFlow(n) {
		return pos
	}

	// Go on to the closing bracket, skipping comments.
	for ; pos < len(e.text) && e.text[pos] != '}' && e.text[pos] != ']'; pos++ {
		if e.text[pos] == '#' {
			pos = e.lineEnd(e.line(pos)) - 1
		}
	}
	return min(pos+1, len(e.text))
}

var plainName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]*$`)

// quote quotes a name if the document is JSON, or would not otherwise read the name as that string.
func (e *editor) quote(name string) string {
	isPlain := plainName.MatchString(name) && !strings.EqualFold(name, "null")
	if isPlain && !json.Valid(bytes.TrimPrefix(e.text, byteOrderMark)) {
		return name
	}
	return jsonString(name)
}

// jsonString returns text as a JSON string, which is also valid YAML.
func jsonString(text string) string {
	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // a string always encodes
	return strings.TrimSpace(quoted.String())
}
