package specfile

import (
	"bytes"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"hone/internal/lists"
)

// Position is a place in a document. Both numbers count from 1.
type Position struct{ Line, Column int }

var documentStart = Position{Line: 1, Column: 1}

func positionOf(t *token.Token) Position {
	return Position{Line: t.Position.Line, Column: t.Position.Column}
}

// withLineFeeds replaces CRLF, which the YAML library counts as two lines after a comment.
func withLineFeeds(doc []byte) []byte { return bytes.ReplaceAll(doc, []byte("\r\n"), []byte("\n")) }

// FindKey follows a path of keys as far as a document has them, and returns the position of the last. It follows no
// alias. If the document lacks the first key, the position is its start.
func FindKey(doc []byte, path []string) (at Position, found bool) {
	at = documentStart
	file, err := parser.ParseBytes(withLineFeeds(doc), 0)
	if err != nil {
		return at, false
	}

	var entries []*ast.MappingValueNode
	for _, part := range file.Docs { // a directive is a part of its own
		entries = append(entries, entriesOf(part.Body)...)
	}

	for _, key := range path {
		entry, hasKey := lists.First(entries, func(e *ast.MappingValueNode) bool { return e.Key.GetToken().Value == key })
		if !hasKey {
			break
		}
		at = positionOf(entry.Key.GetToken())
		found = true
		entries = entriesOf(entry.Value)
	}
	return at, found
}

// entriesOf returns the entries of a mapping, or nil for any other node.
func entriesOf(n ast.Node) []*ast.MappingValueNode {
	switch n := n.(type) {
	case *ast.AnchorNode:
		return entriesOf(n.Value)
	case *ast.MappingNode:
		return n.Values
	}
	return nil
}
