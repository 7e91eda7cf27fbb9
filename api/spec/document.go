package spec

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/loop/space"
)

// Bounds of a document, checked before a tree is built.
const (
	// MaxBytes is the size of the largest document, 4 MiB.
	MaxBytes = 4 << 20
	// maxDepth is how deep mappings and sequences may nest; a space needs 6.
	maxDepth = 32
	// maxTokens and maxKeys bound the time of the YAML parser, which grows with
	// the square of the keys of one mapping. A JSON document needs no such bound.
	maxTokens = 250_000
	maxKeys   = space.MaxLevels
)

// nodeKind is the type of a node.
type nodeKind uint8

const (
	null nodeKind = iota
	boolean
	number
	text
	sequence
	mapping
)

func (s nodeKind) String() string {
	return [...]string{"null", "a boolean", "a number", "text", "a list", "a mapping"}[s]
}

// node is one value of a document, with its position.
type node struct {
	kind         nodeKind
	line, column int
	// text is the value of a string, or the spelling of a number or boolean.
	text string
	// items are the entries of a sequence, or the values of a mapping.
	items []*node
	// keys are parallel to the items of a mapping, in the order of the document.
	keys []*node
}

// isScalar reports whether the node is a string, number or boolean.
func (n *node) isScalar() bool { return n.kind == boolean || n.kind == number || n.kind == text }

// documentStart is the position of errors that concern the whole document.
var documentStart = &node{line: 1, column: 1}

// parse parses a document into a tree. It rejects input that is too large, not UTF-8 or too deeply nested, or that has
// several documents or a duplicate key.
func parse(doc []byte) (*node, error) {
	if len(doc) > MaxBytes {
		return nil, errorAt(documentStart, "at most 4 MiB are allowed", "the document has %d bytes", len(doc))
	}

	doc = bytes.TrimPrefix(doc, byteOrderMark)
	if i := firstInvalid(doc); i >= 0 {
		return nil, errorAt(position(doc, i), "save it as UTF-8", "the document is not UTF-8")
	}
	if i := bytes.IndexFunc(doc, isControl); i >= 0 {
		return nil, errorAt(position(doc, i), "remove it, or write it as an escape in quotes",
			"there is a control character, %#02x", doc[i])
	}

	// A document that starts with { is JSON or flow-style YAML. If it is neither, report the JSON error if its first
	// key is quoted, and the YAML error otherwise.
	// Parsing it as JSON again is what produces that error.
	rest, flow := bytes.CutPrefix(bytes.TrimLeft(doc, whiteSpace), []byte("{"))
	if flow && json.Valid(doc) {
		return parseJSON(doc)
	}
	root, err := parseYAML(doc)
	if err != nil && flow && bytes.HasPrefix(bytes.TrimLeft(rest, whiteSpace), []byte(`"`)) {
		return parseJSON(doc)
	}
	return root, err
}

// isControl reports whether c is a control character that YAML and JSON allow only as an escape.
func isControl(c rune) bool {
	isSpace := c == '\t' || c == '\n' || c == '\r'
	return (c < ' ' && !isSpace) || c == 0x7F
}

// firstInvalid returns the offset of the first byte that is not UTF-8, or -1.
func firstInvalid(doc []byte) int {
	for i := 0; i < len(doc); {
		c, size := utf8.DecodeRune(doc[i:])
		if c == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
	return -1
}

// position is the line and column of a byte of the document.
func position(doc []byte, offset int) *node {
	before := lists.Head(doc, offset)
	line := bytes.Count(before, []byte("\n"))
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	return &node{line: line + 1, column: utf8.RuneCount(before[lineStart:]) + 1}
}

// rejectDuplicateKeys rejects duplicate keys in a mapping, because it is unclear which value was intended.
func (r *errorList) rejectDuplicateKeys(n *node) {
	seen := make(map[string]*node, len(n.keys))
	for _, k := range n.keys {
		if first := seen[k.text]; first != nil {
			r.reject(k, k.text, "keep one of them", "duplicate key, first used in line %d", first.line)
			continue
		}
		seen[k.text] = k
	}
}

// whiteSpace is the white space of JSON and YAML.
const whiteSpace = " \t\r\n"
