package spec

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file edits the pins and bans of a policy document as text, because decoding and encoding it would lose the
// user's comments and layout. YAML writes a list in one of two styles, and each needs its own edit:
//
//	pins: [{slice: {light: low}, share: 0.1}]  # flow style, which includes JSON
//	pins:                                      # block style
//	  - {slice: {light: low}, share: 0.1}
//
// The edits need not handle every layout: the result is parsed again, and rejected unless it is the intended policy.

// The lists of overrides that a policy document may have.
const (
	Pins = "pins"
	Bans = "bans"
)

// SetOverride writes a pin or a ban into a policy document and preserves every other byte, including comments, order
// and style. It replaces an existing entry for the same slice. An invalid result is a *loop.Error.
func SetOverride(doc []byte, list string, o loop.Override) ([]byte, error) {
	return editOverrides(doc, list, &o, func(overrides *[]loop.Override) (int, error) {
		index := indexOfOverride(*overrides, o.Slice)
		if index < 0 {
			*overrides = append(*overrides, o)
		} else {
			(*overrides)[index] = o
		}
		return index, nil
	})
}

// RemoveOverride takes a pin or a ban out of a policy document.
func RemoveOverride(doc []byte, list string, slice map[string]string) ([]byte, error) {
	return editOverrides(doc, list, nil, func(overrides *[]loop.Override) (int, error) {
		index := indexOfOverride(*overrides, slice)
		if index < 0 {
			return 0, overrideNotFound(list, slice, *overrides)
		}
		*overrides = slices.Delete(*overrides, index, index+1)
		return index, nil
	})
}

func indexOfOverride(overrides []loop.Override, slice map[string]string) int {
	return slices.IndexFunc(overrides, func(o loop.Override) bool { return maps.Equal(o.Slice, slice) })
}

func overrideNotFound(list string, slice map[string]string, overrides []loop.Override) error {
	remedy := "there is none"
	if len(overrides) > 0 {
		names := lists.Tabulate(min(len(overrides), 5), func(i int) string { return overrides[i].Words() })
		remedy = "there is " + strings.Join(names, ", ")
		if more := len(overrides) - len(names); more > 0 {
			remedy += fmt.Sprintf(" and %d more", more)
		}
	}

	verb := "pinned"
	if list == Bans {
		verb = "banned"
	}
	wanted := loop.Override{Slice: slice}
	return loop.NotFound(list, "%s is not %s (%s)", wanted.Words(), verb, remedy)
}

// editOverrides edits one of a policy's lists, Pins or Bans, in two ways. change edits the parsed list, which gives the
// intended policy, and returns the index of the entry that it changed. Then that entry is replaced with override in the
// text, or removed if override is nil; a negative index appends it. The text is parsed again to verify that it is the
// intended policy.
func editOverrides(
	doc []byte, list string, override *loop.Override, change func(*[]loop.Override) (int, error),
) ([]byte, error) {
	want, err := ParsePolicy(doc)
	if err != nil {
		return nil, err
	}

	overrides := &want.Pins
	if list == Bans {
		overrides = &want.Bans
	}

	*overrides = slices.Clone(*overrides)
	index, err := change(overrides)
	if err != nil {
		return nil, err
	}
	if err := want.Validate(); err != nil {
		return nil, err
	}

	e, err := newEditor(doc)
	if err != nil {
		return nil, err
	}

	edited, ok := e.edit(list, index, override)
	got, err := ParsePolicy(edited)
	if !ok || err != nil || !reflect.DeepEqual(normalised(got), normalised(want)) {
		return nil, invalid.Errorf(list, "the document's layout cannot be edited automatically").
			WithRemedy("edit it by hand and put it; write one entry per line: - {slice: {light: low}, share: 0.1}")
	}
	return edited, nil
}

// normalised replaces empty lists with nil, for comparison.
func normalised(p loop.Policy) loop.Policy {
	if len(p.Pins) == 0 {
		p.Pins = nil
	}
	if len(p.Bans) == 0 {
		p.Bans = nil
	}
	return p
}

// editor edits a document's text in place, using the positions in its tree.
type editor struct {
	text []byte
	root *node
	// lines are the offsets at which lines begin.
	lines []int
}

var byteOrderMark = []byte("\xEF\xBB\xBF")

func newEditor(doc []byte) (*editor, error) {
	root, err := parse(doc)
	if err != nil {
		return nil, err
	}

	e := &editor{text: doc, root: root, lines: []int{0}}
	for i, c := range doc {
		if c == '\n' {
			e.lines = append(e.lines, i+1)
		}
	}
	if bytes.HasPrefix(doc, byteOrderMark) {
		e.lines[0] = len(byteOrderMark)
	}
	return e, nil
}

// offset returns the byte at which a node begins. A node's line and column count from 1, the column in characters.
func (e *editor) offset(n *node) int {
	pos := e.lines[min(n.line, len(e.lines))-1]
	for range n.column - 1 {
		_, size := utf8.DecodeRune(e.text[pos:])
		pos += size
	}
	return min(pos, len(e.text))
}

// line returns the zero-based line number of an offset.
func (e *editor) line(offset int) int {
	line, found := slices.BinarySearch(e.lines, offset)
	if found {
		return line
	}
	return line - 1
}

// lineEnd is where a line ends, its line break included.
func (e *editor) lineEnd(line int) int {
	if line+1 < len(e.lines) {
		return e.lines[line+1]
	}
	return len(e.text)
}

// replace returns a copy of the text with the bytes between two offsets replaced.
func (e *editor) replace(from, to int, replacement string) []byte {
	return slices.Concat(e.text[:from], []byte(replacement), e.text[to:])
}

// newline returns the line break that the document uses.
func (e *editor) newline() string {
	if bytes.Contains(e.text, []byte("\r\n")) {
		return "\r\n"
	}
	return "\n"
}

// startsWithBracket reports whether a node is written in flow style, in brackets.
func (e *editor) startsWithBracket(n *node) bool {
	pos := e.offset(n)
	return pos < len(e.text) && (e.text[pos] == '{' || e.text[pos] == '[')
}

// edit applies the change; ok is false if the document's layout is not supported. Here and in the methods below, a
// negative index appends the entry, and an empty entry removes the one at index.
func (e *editor) edit(list string, index int, override *loop.Override) (out []byte, ok bool) {
	flow := e.startsWithBracket(e.root) // JSON is all flow
	value := child(e.root, list)
	entry := ""
	if override != nil {
		entry = formatOverride(override, list, flow)
	}

	switch {
	case value == nil && flow:
		return e.addKey(list, entry)
	case value == nil: // append the key to a block-style document
		text := strings.TrimRight(string(e.text), whiteSpace) + e.newline()
		return []byte(text + e.newline() + list + ":" + e.newline() + "  - " + entry + e.newline()), true
	case len(value.items) == 0:
		return e.fillEmptyList(value, entry, flow)
	case e.startsWithBracket(value):
		return e.editFlow(value, index, entry)
	}
	return e.editBlock(value, index, entry)
}

// addKey adds a key with a one-entry list to a flow-style root mapping.
func (e *editor) addKey(list, entry string) ([]byte, bool) {
	end, ok := e.closingBracket(e.offset(e.root))
	if !ok {
		return nil, false
	}

	last := e.skipSpaceBack(end)

	// If the closing bracket is on a line of its own, give the new key a line too, indented like the first key.
	separator := ", "
	if first := e.offset(e.root.keys[0]); bytes.ContainsRune(e.text[last:end], '\n') {
		separator = "," + e.newline() + string(e.text[e.lines[e.line(first)]:first])
	}
	return e.replace(last, last, separator+strconv.Quote(list)+": ["+entry+"]"), true
}

// fillEmptyList puts the first entry into an empty list: []. flow says whether the whole document is in flow style.
func (e *editor) fillEmptyList(value *node, entry string, flow bool) ([]byte, bool) {
	from := e.offset(value)
	if !e.startsWithBracket(value) {
		return nil, false
	}

	to, ok := e.closingBracket(from)
	if !ok {
		return nil, false
	}
	if flow {
		return e.replace(from, to+1, "["+entry+"]"), true
	}

	// In a block-style document the list becomes a block; text after [] on its line is kept.
	end := e.lineEnd(e.line(to))
	rest := strings.TrimRight(string(e.text[to+1:end]), "\r\n")
	head := strings.TrimRight(string(e.text[:from]), " ")
	return []byte(head + rest + e.newline() + "  - " + entry + e.newline() + string(e.text[end:])), true
}

// editFlow edits a list that is written in brackets. Its entries must be in brackets too.
func (e *editor) editFlow(value *node, index int, entry string) ([]byte, bool) {
	item := itemOrLast(value, index)
	from := e.offset(item)
	if !e.startsWithBracket(item) {
		return nil, false
	}

	last, ok := e.closingBracket(from)
	to := last + 1
	switch {
	case !ok:
		return nil, false
	case index < 0:
		// Append after the last entry: on a new line with the same indentation, if that entry starts its line.
		separator := ", "
		if before := e.text[e.lines[e.line(from)]:from]; len(bytes.TrimSpace(before)) == 0 {
			separator = "," + e.newline() + string(before)
		}
		return e.replace(to, to, separator+entry), true
	case entry != "": // replace the entry
		return e.replace(from, to, entry), true
	}

	// Remove the entry together with the following comma, or else the preceding one.
	if after := skipSpace(e.text, to); after < len(e.text) && e.text[after] == ',' {
		return e.replace(from, skipSpace(e.text, after+1), ""), true
	}
	if before := e.skipSpaceBack(from); before > 0 && e.text[before-1] == ',' {
		from = before - 1
	}
	return e.replace(from, to, ""), true
}

// skipSpace returns the offset at which the white space from pos on ends.
func skipSpace(text []byte, pos int) int {
	return len(text) - len(bytes.TrimLeft(text[pos:], whiteSpace))
}

// editBlock edits a list whose entries each start a line with a dash.
func (e *editor) editBlock(value *node, index int, entry string) ([]byte, bool) {
	item := itemOrLast(value, index)

	// Find the entry's dash, which only spaces may precede on its line.
	dash := e.skipSpaceBack(e.offset(item)) - 1
	if dash < 0 || e.text[dash] != '-' {
		return nil, false
	}

	first := e.line(dash)
	indent := string(e.text[e.lines[first]:dash])
	if strings.Trim(indent, " ") != "" {
		return nil, false
	}

	// To replace an entry in brackets, replace only those, so that a comment after them stays.
	if index >= 0 && entry != "" && e.startsWithBracket(item) {
		last, ok := e.closingBracket(e.offset(item))
		return e.replace(e.offset(item), last+1, entry), ok
	}

	// An entry ends before the next line that is not indented by more than its dash.
	last := first
	for next := first + 1; next < len(e.lines); next++ {
		text := strings.TrimRight(string(e.text[e.lines[next]:e.lineEnd(next)]), " \r\n")
		if text == "" {
			continue
		}
		if len(text)-len(strings.TrimLeft(text, " ")) <= len(indent) {
			break
		}
		last = next
	}

	from := e.lines[first]
	to := e.lineEnd(last)
	line := indent + "- " + entry + e.newline()
	switch {
	case index < 0: // append, after a line break if the document ends without one
		if to > 0 && e.text[to-1] != '\n' {
			line = e.newline() + line
		}
		return e.replace(to, to, line), true
	case entry != "": // replace
		return e.replace(from, to, line), true
	case len(value.items) > 1: // remove one of several
		return e.replace(from, to, ""), true
	}

	// Removing the only entry: keep the key and its comments, and write [] after its colon. A mapping's keys and items
	// are parallel lists.
	key := e.root.keys[slices.Index(e.root.items, value)]
	colon := e.offset(key) + len(key.text)
	if !bytes.HasPrefix(e.text[colon:], []byte(":")) {
		return nil, false
	}
	return slices.Concat(e.text[:colon+1], []byte(" []"), e.text[colon+1:from], e.text[to:]), true
}

// closingBracket is the offset of the bracket that closes the one at an offset. It skips quoted strings and comments,
// which start only where the preceding character allows it.
func (e *editor) closingBracket(open int) (int, bool) {
	depth := 0
	before := byte(' ')
	for pos := open; pos < len(e.text); pos++ {
		c := e.text[pos]
		startsString := (c == '"' || c == '\'') && strings.IndexByte("{[,:"+whiteSpace, before) >= 0
		startsComment := c == '#' && strings.IndexByte(whiteSpace, before) >= 0
		switch {
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
			if depth == 0 {
				return pos, true
			}
		case startsString: // skip to the closing quote; only double quotes have escapes
			for pos++; pos < len(e.text) && e.text[pos] != c; pos++ {
				if c == '"' && e.text[pos] == '\\' {
					pos++
				}
			}
		case startsComment: // skip to the end of the line
			for pos+1 < len(e.text) && e.text[pos+1] != '\n' {
				pos++
			}
		}
		before = c
	}

	return 0, false
}

// formatOverride formats an override as a list entry. If quoted is set, all keys and strings are in quotes, as JSON
// requires.
func formatOverride(o *loop.Override, list string, quoted bool) string {
	// A string such as true or 12 needs quotes too, or it would not be read as text.
	scalar := func(s string) string {
		if !quoted && plainScalar.MatchString(s) && scalarKind(s) == text {
			return s
		}
		return jsonString(s)
	}
	where := lists.Map(lists.SortedKeys(o.Slice), func(factor string) string {
		return scalar(factor) + ": " + scalar(o.Slice[factor])
	})
	fields := []string{scalar("slice") + ": " + flowMapping(where...)}
	if list == Pins {
		fields = append(fields, scalar("share")+": "+humanize.Decimal(o.Share))
	}

	addOptional := func(key, value string) {
		if value != "" {
			fields = append(fields, scalar(key)+": "+scalar(value))
		}
	}
	addOptional("author", o.Author)
	addOptional("reason", o.Reason)
	addOptional("expires", o.Expires)
	return flowMapping(fields...)
}

// plainScalar matches strings that need no quotes in flow or block style.
var plainScalar = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_ ./()%-]*[A-Za-z0-9_./)%])?$`)

// itemOrLast returns the list's item at index, or its last item if index is negative.
func itemOrLast(list *node, index int) *node {
	if index < 0 {
		index = len(list.items) - 1
	}
	return list.items[index]
}

// skipSpaceBack returns the offset at which the white space before pos begins.
func (e *editor) skipSpaceBack(pos int) int { return len(bytes.TrimRight(e.text[:pos], whiteSpace)) }
