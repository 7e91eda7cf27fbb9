package spec

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/humanize"
)

// This file has the tools for editing a document as text, which keeps the user's comments and layout. An entry is a key
// with its value. A mapping or list is written in flow style, in brackets, or in block style, by indentation. An editor
// never changes its text: its methods return an edited copy, or values of textEdit for applyEdits.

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

// textEdit replaces the bytes between two offsets with text.
type textEdit struct {
	from, to int
	text     string
}

// applyEdits returns the document with non-overlapping changes applied. It starts with the last, so that the offsets of
// the others stay valid.
func applyEdits(doc []byte, changes []textEdit) []byte {
	slices.SortFunc(changes, func(a, b textEdit) int { return b.from - a.from })
	edited := slices.Clone(doc)
	for _, c := range changes {
		edited = slices.Concat(edited[:c.from], []byte(c.text), edited[c.to:])
	}
	return edited
}

// child returns the value of a mapping's key, or nil.
func child(n *node, key string) *node {
	if i := n.keyIndex(key); i >= 0 {
		return n.items[i]
	}
	return nil
}

// keyIndex returns the position of a key in a mapping, or -1.
func (n *node) keyIndex(key string) int {
	return slices.IndexFunc(n.keys, func(k *node) bool { return k.text == key })
}

// asList returns the items of a list. Any other node stands for the list that has only that node.
func (n *node) asList() []*node {
	if n.kind == sequence {
		return n.items
	}
	return []*node{n}
}

// items returns the items of the list under a key, which may be missing.
func items(mapping *node, key string) []*node {
	if n := child(mapping, key); n != nil {
		return n.items
	}
	return nil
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

// skipSpaceBack returns the offset at which the white space before pos begins.
func (e *editor) skipSpaceBack(pos int) int { return len(bytes.TrimRight(e.text[:pos], whiteSpace)) }

// skipSpace returns the offset at which the white space from pos on ends.
func skipSpace(text []byte, pos int) int {
	return len(text) - len(bytes.TrimLeft(text[pos:], whiteSpace))
}

// sourceText returns a scalar as it is written in the document.
func (e *editor) sourceText(n *node) string {
	from := e.offset(n)
	rest := string(e.text[from:])

	// A quoted scalar ends at its closing quote, and a plain one at the next delimiter.
	if rest != "" && (rest[0] == '"' || rest[0] == '\'') {
		if end := strings.IndexByte(rest[1:], rest[0]); end >= 0 {
			return rest[:end+2]
		}
	}

	if end := strings.IndexAny(rest, ",]}#\r\n"); end >= 0 {
		rest = rest[:end]
	}
	return strings.TrimRight(rest, " \t")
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

// rewriteEntry returns the change that replaces a mapping's entry with newKey and value.
func (e *editor) rewriteEntry(mapping *node, key, newKey, value string) textEdit {
	i := mapping.keyIndex(key)
	return textEdit{e.offset(mapping.keys[i]), e.endOffset(mapping.items[i]), e.entry(newKey, value)}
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

var plainName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]*$`)

// quoteIfNeeded quotes a name if the document is JSON, or would not otherwise read the name as that string.
func (e *editor) quoteIfNeeded(name string) string {
	isPlain := plainName.MatchString(name) && !strings.EqualFold(name, "null")
	if isPlain && !json.Valid(bytes.TrimPrefix(e.text, byteOrderMark)) {
		return name
	}
	return jsonString(name)
}

// entry returns the source text of a mapping's entry. value is source text already.
func (e *editor) entry(key, value string) string { return e.quoteIfNeeded(key) + ": " + value }

// jsonString returns text as a JSON string, which is also valid YAML.
func jsonString(text string) string {
	quoted, _ := humanize.JSON(text) // a string always encodes
	return string(quoted)
}

// flowList and flowMapping format YAML's one-line (flow) style.
func flowList(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

func flowMapping(entries ...string) string { return "{" + strings.Join(entries, ", ") + "}" }
