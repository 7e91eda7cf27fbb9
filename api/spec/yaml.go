package spec

import (
	"errors"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// parseYAML parses a document with the YAML library, and converts the library's syntax tree to nodes.
func parseYAML(doc []byte) (*node, error) {
	// The parser recurses and copies, but the lexer does neither, so check the tokens before parsing them. The lexer
	// counts a CRLF after a comment as two lines, which would misplace errors and edits.
	tokens, err := tokenize(strings.ReplaceAll(string(doc), "\r\n", "\n"))
	if err != nil {
		return nil, err
	}
	if err := checkTokens(tokens); err != nil {
		return nil, err
	}

	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		if yamlErr, ok := errors.AsType[yaml.Error](err); ok && yamlErr.GetToken() != nil {
			return nil, errorAt(tokenPosition(yamlErr.GetToken()), "", "this is not YAML: %s", yamlErr.GetMessage())
		}
		return nil, errorAt(documentStart, "", "this is not YAML: %s", strings.SplitN(err.Error(), "\n", 2)[0])
	}

	// The file must hold exactly one document that is not empty.
	var body ast.Node
	for _, d := range file.Docs {
		if d.Body == nil {
			continue
		}
		if body != nil {
			return nil, errorAt(tokenPosition(d.Body.GetToken()),
				"one document at a time", "a second document starts here")
		}
		body = d.Body
	}

	if body == nil {
		return nil, errorAt(documentStart, "", "the document is empty")
	}

	var r errorList
	root := r.convert(body)
	if err := r.err(); err != nil {
		return nil, err
	}
	return root, nil
}

// tokenPosition returns a node at a token's position.
func tokenPosition(t *token.Token) *node {
	if t == nil || t.Position == nil {
		return new(*documentStart) // a copy, because callers fill the node in
	}
	return &node{line: t.Position.Line, column: t.Position.Column}
}

// convert converts a node of the YAML library's syntax tree, and its descendants, to a node of this package.
func (r *errorList) convert(n ast.Node) *node {
	out := tokenPosition(n.GetToken())
	switch n := n.(type) {
	case *ast.MappingNode:
		out.kind = mapping
		for _, entry := range n.Values {
			r.addEntry(out, entry)
		}
		if len(n.Values) > 0 && !n.IsFlowStyle { // a block mapping starts at its first key
			out.line = out.keys[0].line
			out.column = out.keys[0].column
		}
		r.rejectDuplicateKeys(out)
	case *ast.MappingValueNode: // a single entry that stands for a whole mapping
		out.kind = mapping
		r.addEntry(out, n)
		out.line = out.keys[0].line
		out.column = out.keys[0].column
	case *ast.SequenceNode:
		out.kind = sequence
		for _, v := range n.Values {
			out.items = append(out.items, r.convert(v))
		}
	case *ast.StringNode:
		out.kind = text
		out.text = n.Value
		if n.Token.Type == token.StringType { // not quoted, so it may be a number such as 1e3
			out.kind = scalarKind(n.Value)
		}
	case *ast.LiteralNode:
		out.kind = text
		out.text = n.Value.Value
	case *ast.NullNode:
		out.kind = null
	case *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		// Resolve the original spelling again: YAML 1.1 would read 017 as fifteen.
		out.text = n.GetToken().Value
		out.kind = scalarKind(out.text)
	default:
		r.reject(out, "", "", "%s is not supported", n.Type())
	}

	return out
}

// addEntry converts a key and its value, and appends them to the mapping out.
func (r *errorList) addEntry(out *node, entry *ast.MappingValueNode) {
	key := r.convert(entry.Key)
	if !key.isScalar() {
		r.reject(key, "", "a word, or text in quotes", "%s cannot be a key", key.kind)
	}
	out.keys = append(out.keys, key)
	out.items = append(out.items, r.convert(entry.Value))
}

// The scalars of the YAML 1.2 core schema. Octal and hexadecimal numbers are strings here, as are numbers with leading
// zeros, on which parsers disagree.
var (
	nulls    = regexp.MustCompile(`^(~|null|Null|NULL|)$`)
	booleans = regexp.MustCompile(`^(true|True|TRUE|false|False|FALSE)$`)
	numbers  = regexp.MustCompile(
		`^[-+]?((0|[1-9][0-9]*)(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)?$|^[-+]?\.(inf|Inf|INF)$|^\.(nan|NaN|NAN)$`)
)

// scalarKind returns the type of a scalar that is written without quotes.
func scalarKind(plain string) nodeKind {
	switch {
	case nulls.MatchString(plain):
		return null
	case booleans.MatchString(plain):
		return boolean
	case numbers.MatchString(plain):
		return number
	default:
		return text
	}
}
