package spec

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// restructure rewrites the factors whose new shares cannot be edited in place: those with a new or changed dependence
// (given), and those with edges but no target. It reports false if it cannot.
func restructure(doc []byte, now, next *loop.Space) ([]byte, bool) {
	for f := range next.Factors {
		is, was := &next.Factors[f], &now.Factors[f]
		var steps []func(e *editor, factor *node) []targetChange
		switch {
		case is.Given != nil && is.Given.Factor != loop.Hidden && (was.Given == nil || was.Given.Factor != is.Given.Factor || !slices.Equal(was.Given.Of, is.Given.Of)):
			steps = append(steps, (*editor).unshare,
				func(e *editor, factor *node) []targetChange { return e.remove(factor, "target") },
				func(e *editor, factor *node) []targetChange { return e.remove(factor, "given") },
				func(e *editor, factor *node) []targetChange { return e.given(factor, next, f) })
		case !sameShares(was.Levels, is.Levels):
			steps = append(steps, func(e *editor, factor *node) []targetChange {
				if child(factor, "levels") != nil || child(factor, "target") != nil {
					return nil
				}
				return e.add(factor, e.quote("target")+": "+shareList(targetShares(is.Levels)))
			})
		}
		for _, step := range steps {
			e, err := newEditor(doc)
			if err != nil {
				return nil, false
			}
			factors := child(e.root, "factors")
			if factors == nil || len(factors.items) != len(next.Factors) {
				return nil, false
			}
			doc = applyChanges(doc, step(e, factors.items[f]))
		}
	}
	return doc, true
}

// unshare removes the shares from a factor's levels.
func (e *editor) unshare(factor *node) (changes []targetChange) {
	levels := child(factor, "levels")
	if levels == nil {
		return nil
	}
	if levels.kind == sequence {
		for _, level := range levels.items {
			changes = append(changes, e.remove(level, "target")...)
		}
		return changes
	}
	names := lists.Map(levels.keys, func(key *node) string { return e.quote(key.text) })
	key := factor.keys[slices.Index(factor.items, levels)]
	return []targetChange{{e.offset(key), e.after(levels), e.quote("levels") + ": [" + strings.Join(names, ", ") + "]"}}
}

// given adds a factor's conditional shares for each level of its parent.
func (e *editor) given(factor *node, next *loop.Space, f int) []targetChange {
	g := next.Factors[f].Given
	parent := &next.Factors[g.Factor]
	var rows []string
	for l, r := range g.Of {
		if r != loop.None {
			rows = append(rows, e.quote(parent.Levels[l].Name)+": "+shareList(g.Rows[r]))
		}
	}
	if e.flows(factor) {
		return e.add(factor, e.quote("given")+": {"+e.quote(parent.Name)+": {"+strings.Join(rows, ", ")+"}}")
	}
	return e.add(factor, "given:\n  "+e.quote(parent.Name)+":\n    "+strings.Join(rows, "\n    "))
}

func shareList(shares []float64) string {
	return flowList(lists.Map(shares, func(share float64) string { return strconv.FormatFloat(share, 'f', -1, 64) }))
}

func targetShares(levels []loop.Level) []float64 {
	return lists.Map(levels, func(l loop.Level) float64 { return l.Target })
}

// add appends an entry to a mapping. In block style, the entry may have several lines.
func (e *editor) add(mapping *node, entry string) []targetChange {
	at := e.after(mapping.items[len(mapping.items)-1])
	if e.flows(mapping) {
		return []targetChange{{at, at, ", " + entry}}
	}
	at += len(bytes.TrimRight(e.text[at:e.end(e.line(at))], "\r\n")) // after any trailing comment
	indent := e.newline() + strings.Repeat(" ", mapping.keys[0].column-1)
	return []targetChange{{at, at, strings.ReplaceAll("\n"+entry, "\n", indent)}}
}

// remove deletes an entry from a mapping, unless it is the only one.
func (e *editor) remove(mapping *node, key string) []targetChange {
	at := slices.IndexFunc(mapping.keys, func(k *node) bool { return k.text == key })
	switch {
	case at < 0 || len(mapping.keys) < 2:
		return nil
	case at+1 < len(mapping.keys):
		return []targetChange{{e.offset(mapping.keys[at]), e.offset(mapping.keys[at+1]), ""}}
	case e.flows(mapping):
		return []targetChange{{e.after(mapping.items[at-1]), e.after(mapping.items[at]), ""}}
	}
	return []targetChange{{e.lines[mapping.keys[at].line-1], e.end(e.line(e.after(mapping.items[at]))), ""}}
}

// flows reports whether a mapping or list is written in brackets.
func (e *editor) flows(n *node) bool { return !n.scalar() && e.opens(n) }

// after is the offset at which a value ends.
func (e *editor) after(n *node) int {
	at := e.offset(n)
	if n.scalar() || n.kind == null {
		return at + len(e.sourceText(n))
	}
	if len(n.items) > 0 {
		at = e.after(n.items[len(n.items)-1])
	}
	if !e.flows(n) {
		return at
	}
	for ; at < len(e.text) && e.text[at] != '}' && e.text[at] != ']'; at++ {
		if e.text[at] == '#' {
			at = e.end(e.line(at)) - 1
		}
	}
	return min(at+1, len(e.text))
}

var plainName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]*$`)

// quote quotes a name if the document would not otherwise read it as that string.
func (e *editor) quote(name string) string {
	if plainName.MatchString(name) && !strings.EqualFold(name, "null") && !json.Valid(bytes.TrimPrefix(e.text, byteOrderMark)) {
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
