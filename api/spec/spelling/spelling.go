// Package spelling reads YAML in which the names of classes and levels keep their spelling. The YAML library alone
// turns 007 into 7, 1.10 into 1.1 and null into nothing, even for a field that is a string.
package spelling

import (
	"fmt"
	"regexp"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Levels matches the paths at which a campaign or a policy names a level.
var Levels = regexp.MustCompile(`/(hold|slice|where)/[^/]+$`)

// Unmarshal is like that of the YAML library, but a scalar is text if names matches its path, and its value would print
// differently. In {a: {b: [c]}}, the path of c is "/a/b/-". That of any key is "key".
func Unmarshal(doc []byte, to any, names *regexp.Regexp, options ...yaml.DecodeOption) error {
	file, err := parser.ParseBytes(doc, 0)
	if err != nil {
		return err
	}

	for _, document := range file.Docs {
		if document.Body != nil && document.Body.Type() != ast.DirectiveType {
			w := walker{names: names, anchors: map[string]*ast.AnchorNode{}}
			return yaml.NodeToValue(w.visit(document.Body, ""), to, options...)
		}
	}
	return nil
}

// ToJSON converts a document as [Unmarshal] reads it.
func ToJSON(doc []byte, names *regexp.Regexp) ([]byte, error) {
	var value any
	if err := Unmarshal(doc, &value, names, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}
	return yaml.MarshalWithOptions(value, yaml.JSON())
}

type walker struct {
	names   *regexp.Regexp
	anchors map[string]*ast.AnchorNode
	// isInAlias keeps the walk from following nested aliases, which may form a cycle.
	isInAlias bool
}

// visit returns the node that takes the place of n.
func (w walker) visit(n ast.Node, path string) ast.Node {
	switch n := n.(type) {
	case *ast.MappingNode:
		for _, entry := range n.Values {
			w.visit(entry, path)
		}
	case *ast.MappingValueNode:
		if key, ok := w.visit(n.Key, "key").(ast.MapKeyNode); ok {
			n.Key = key
		}
		if !n.Key.IsMergeKey() {
			path += "/" + n.Key.GetToken().Value
		}
		n.Value = w.visit(n.Value, path)
	case *ast.SequenceNode:
		for i, item := range n.Values {
			n.Values[i] = w.visit(item, path+"/-")
		}
	case *ast.TagNode:
		if n.Start.Value == string(token.StringTag) {
			n.Value = w.visit(n.Value, path)
		}
	case *ast.AnchorNode:
		n.Value = w.visit(n.Value, path)
		w.anchors[n.Name.GetToken().Value] = n
	case *ast.AliasNode:
		if anchor := w.anchors[n.Value.GetToken().Value]; anchor != nil && !w.isInAlias {
			w.isInAlias = true
			w.visit(anchor, path)
		}
	case *ast.NullNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		if w.names.MatchString(path) && losesSpelling(n.(ast.ScalarNode)) {
			return ast.String(n.GetToken())
		}
	}
	return n
}

func losesSpelling(n ast.ScalarNode) bool {
	written := n.GetToken()
	return written.Type != token.ImplicitNullType && written.Value != fmt.Sprint(n.GetValue())
}
