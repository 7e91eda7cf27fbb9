package spec

// Locate adds the position in doc to a validation error raised outside this package, such as an unknown reference. An
// error that is not a *loop.Error, or any error for a document that does not parse, is returned unchanged.
func Locate(doc []byte, err error) error {
	if err == nil {
		return nil
	}
	root, parseErr := parse(doc)
	if parseErr != nil {
		return err
	}
	nodeByPath := make(map[string]*node)
	indexNodes(nodeByPath, root, "")
	return withPosition(err, nodeByPath, root)
}

// indexNodes records every descendant of a node under its field path.
func indexNodes(nodeByPath map[string]*node, n *node, path string) {
	for i, item := range n.items {
		childPath := indexPath(path, i)
		if n.kind == mapping {
			childPath = n.keys[i].text
			if path != "" {
				childPath = path + "." + childPath
			}
		}
		nodeByPath[childPath] = item
		indexNodes(nodeByPath, item, childPath)
	}
}
