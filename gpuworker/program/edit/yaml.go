package edit

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// setYAML replaces a value. All other scalars keep their spelling, because readers disagree on what no or 1e-5 means.
func setYAML(text, path string, newValue func(kind) any) (string, error) {
	var document yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(text))
	if err := decoder.Decode(&document); err != nil {
		return "", fmt.Errorf("the file is not valid YAML: %w", err)
	}
	if !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF) {
		return "", errors.New("the file has several YAML documents: keep one")
	}

	node := document.Content[0]
	for path != "" {
		names, values := yamlChildren(node)
		index, rest, err := step(path, names)
		if err != nil {
			return "", err
		}
		node = values[index]
		path = rest
	}

	// JSON is valid YAML, and its strings have quotes. The aliases of the old value refer to the new one.
	var replacement yaml.Node
	if err := yaml.Unmarshal([]byte(jsonSyntax.format(newValue(yamlKind(node)))), &replacement); err != nil {
		return "", err
	}
	anchor := node.Anchor
	*node = *replacement.Content[0]
	node.Anchor = anchor

	prepareForEncoding(&document)
	edited, err := yaml.Marshal(&document)
	return string(edited), err
}

// yamlChildren returns the names and values in a node. The node gets its own copy of what it shares through an alias
// or a merge key, so that an edit changes only the path that it names.
func yamlChildren(node *yaml.Node) (names []string, values []*yaml.Node) {
	if node.Kind == yaml.AliasNode {
		*node = *copyNode(node.Alias)
	}
	if node.Kind == yaml.SequenceNode {
		for i := range node.Content {
			names = append(names, strconv.Itoa(i))
		}
		return names, node.Content
	}

	node.Content = withoutMerges(node.Content)
	for pair := range slices.Chunk(node.Content, 2) {
		names = append(names, pair[0].Value)
		values = append(values, pair[1])
	}
	return names, values
}

// withoutMerges returns the keys and values of a mapping, with copies of those that it inherits.
func withoutMerges(pairs []*yaml.Node) []*yaml.Node {
	var own, sources []*yaml.Node
	isTaken := map[string]bool{}
	for pair := range slices.Chunk(pairs, 2) {
		switch {
		case pair[0].ShortTag() != "!!merge":
			own = append(own, pair...)
			isTaken[pair[0].Value] = true
		case pair[1].Kind == yaml.SequenceNode:
			sources = append(sources, pair[1].Content...)
		default:
			sources = append(sources, pair[1])
		}
	}

	var inherited []*yaml.Node
	for _, source := range sources {
		if source.Kind == yaml.AliasNode {
			source = source.Alias
		}
		for pair := range slices.Chunk(withoutMerges(copyNode(source).Content), 2) {
			if !isTaken[pair[0].Value] {
				inherited = append(inherited, pair...)
				isTaken[pair[0].Value] = true
			}
		}
	}
	return append(inherited, own...)
}

// copyNode returns a deep copy without anchors.
func copyNode(node *yaml.Node) *yaml.Node {
	clone := *node
	clone.Anchor = ""
	clone.Content = nil
	for _, child := range node.Content {
		clone.Content = append(clone.Content, copyNode(child))
	}
	return &clone
}

func yamlKind(node *yaml.Node) kind {
	switch {
	case node.Kind == yaml.AliasNode:
		return yamlKind(node.Alias)
	case node.Kind == yaml.SequenceNode && len(node.Content) > 0:
		return yamlKind(node.Content[0])
	case node.Kind == yaml.ScalarNode && node.Style == 0: // without quotes
		return kindOf(node.Value)
	}
	return otherKind
}

// prepareForEncoding removes what the encoder would write differently: comments, which it can misplace, the tags of
// merge keys, and empty values within brackets, which it would turn into strings.
func prepareForEncoding(node *yaml.Node) {
	node.HeadComment = ""
	node.LineComment = ""
	node.FootComment = ""
	if node.Tag == "!!merge" {
		node.Tag = ""
	}
	if node.Tag == "!!null" && node.Value == "" {
		node.Value = "null"
	}
	for _, child := range node.Content {
		prepareForEncoding(child)
	}
}
