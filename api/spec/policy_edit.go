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

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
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

// listOp is what an edit does to a list of overrides.
type listOp int

const (
	appendEntry listOp = iota
	replaceEntry
	removeEntry
)

// listEdit is a change to one entry of a list.
type listEdit struct {
	op listOp
	// index is the entry to replace or remove, or the one to append after: the last.
	index int
	// override is the new entry, unless op is removeEntry.
	override *space.Override
}

// SetOverride writes a pin or a ban into a policy document and preserves every other byte, including comments, order
// and style. It replaces an existing entry for the same slice. An invalid result is a *loop.Error.
func SetOverride(doc []byte, list string, o space.Override) ([]byte, error) {
	return editOverrides(doc, list, func(overrides *[]space.Override) (listEdit, error) {
		if index := indexOfOverride(*overrides, o.Slice); index >= 0 {
			(*overrides)[index] = o
			return listEdit{replaceEntry, index, &o}, nil
		}
		last := len(*overrides) - 1
		*overrides = append(*overrides, o)
		return listEdit{appendEntry, last, &o}, nil
	})
}

// RemoveOverride takes a pin or a ban out of a policy document.
func RemoveOverride(doc []byte, list string, slice map[string]string) ([]byte, error) {
	return editOverrides(doc, list, func(overrides *[]space.Override) (listEdit, error) {
		index := indexOfOverride(*overrides, slice)
		if index < 0 {
			return listEdit{}, overrideNotFound(list, slice, *overrides)
		}
		*overrides = slices.Delete(*overrides, index, index+1)
		return listEdit{op: removeEntry, index: index}, nil
	})
}

func indexOfOverride(overrides []space.Override, slice map[string]string) int {
	return slices.IndexFunc(overrides, func(o space.Override) bool { return maps.Equal(o.Slice, slice) })
}

func overrideNotFound(list string, slice map[string]string, overrides []space.Override) error {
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
	wanted := space.Override{Slice: slice}
	return loop.NotFound(list, "%s is not %s (%s)", wanted.Words(), verb, remedy)
}

// editOverrides edits one of a policy's lists, Pins or Bans. editParsed changes the parsed list, which gives the
// intended policy, and returns what it did. The same is then done to the text, which must parse to that policy.
func editOverrides(doc []byte, list string, editParsed func(*[]space.Override) (listEdit, error)) ([]byte, error) {
	want, err := ParsePolicy(doc)
	if err != nil {
		return nil, err
	}

	overrides := &want.Pins
	if list == Bans {
		overrides = &want.Bans
	}

	*overrides = slices.Clone(*overrides)
	change, err := editParsed(overrides)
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

	edited, ok := e.editList(list, change)
	got, err := ParsePolicy(edited)
	if !ok || err != nil || !reflect.DeepEqual(normalised(got), normalised(want)) {
		return nil, invalid.Errorf(list, "the document's layout cannot be edited automatically").
			WithRemedy("edit it by hand and put it; write one entry per line: - {slice: {light: low}, share: 0.1}")
	}
	return edited, nil
}

// normalised replaces empty lists with nil, for comparison.
func normalised(p decide.Policy) decide.Policy {
	if len(p.Pins) == 0 {
		p.Pins = nil
	}
	if len(p.Bans) == 0 {
		p.Bans = nil
	}
	return p
}

// editList returns the text with the change applied. Here and below, ok is false if the layout is not supported.
func (e *editor) editList(list string, change listEdit) (out []byte, ok bool) {
	flow := e.startsWithBracket(e.root) // JSON is all flow
	value := child(e.root, list)
	entry := ""
	if change.op != removeEntry {
		entry = formatOverride(change.override, list, flow)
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
		return e.editFlow(value, change, entry)
	}
	return e.editBlock(value, change, entry)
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
func (e *editor) editFlow(value *node, change listEdit, entry string) ([]byte, bool) {
	item := value.items[change.index]
	from := e.offset(item)
	if !e.startsWithBracket(item) {
		return nil, false
	}

	last, ok := e.closingBracket(from)
	to := last + 1
	switch {
	case !ok:
		return nil, false
	case change.op == appendEntry:
		// Append after the last entry: on a new line with the same indentation, if that entry starts its line.
		separator := ", "
		if before := e.text[e.lines[e.line(from)]:from]; len(bytes.TrimSpace(before)) == 0 {
			separator = "," + e.newline() + string(before)
		}
		return e.replace(to, to, separator+entry), true
	case change.op == replaceEntry:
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

// editBlock edits a list whose entries each start a line with a dash.
func (e *editor) editBlock(value *node, change listEdit, entry string) ([]byte, bool) {
	item := value.items[change.index]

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
	if change.op == replaceEntry && e.startsWithBracket(item) {
		last, ok := e.closingBracket(e.offset(item))
		return e.replace(e.offset(item), last+1, entry), ok
	}

	from := e.lines[first]
	to := e.lineEnd(e.lastLineOfEntry(first, indent))
	line := indent + "- " + entry + e.newline()
	switch {
	case change.op == appendEntry:
		if to > 0 && e.text[to-1] != '\n' { // the document ends without a line break
			line = e.newline() + line
		}
		return e.replace(to, to, line), true
	case change.op == replaceEntry:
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

// lastLineOfEntry returns the last line of the block entry that starts on the line first, with indent before its dash.
// The entry ends before the next line that is not indented further. Empty lines at its end are not part of it.
func (e *editor) lastLineOfEntry(first int, indent string) int {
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
	return last
}

// formatOverride formats an override as a list entry. If quoted is set, all keys and strings are in quotes, as JSON
// requires.
func formatOverride(o *space.Override, list string, quoted bool) string {
	scalar := formatText
	if quoted {
		scalar = jsonString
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
