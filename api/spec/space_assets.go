package spec

import (
	"encoding/json"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// readAssets reads a factor's query: an SQL condition, or a mapping with one. s holds the preceding factors.
//
// The key match names factors with which the drawn asset must agree. A mapping gives, for each, the SQL expression of
// an asset's level. With a list, that level is the asset's attribute of the factor's name.
func (d *document) readAssets(s *loop.Space, n *node, field string) *space.AssetQuery {
	q := &space.AssetQuery{}
	if n.isScalar() {
		q.Where = n.text
		return q
	}

	o := d.object(n, field, "where", "match")
	o.required().text("where", &q.Where)
	match := o.get("match")
	if match == nil {
		return q
	}

	if match.kind != sequence && match.kind != mapping {
		o.rejectKey("match", "for example [material]",
			"a list of factors is expected, or a mapping from factor to SQL expression")
		return q
	}

	for i, item := range match.items {
		var m space.AssetMatch
		if match.kind == mapping {
			m.Factor = d.resolveFactor(s, match.keys[i], o.path("match"))
			d.readText(item, o.path("match"), &m.Level)
		} else {
			// A factor's name needs no escaping.
			m.Factor = d.resolveFactor(s, item, o.path("match"))
			m.Level = "attributes['" + item.text + "']"
		}

		if m.Factor >= 0 {
			q.Match = append(q.Match, m)
		}
	}

	return q
}

// setAssetLevels returns a valid space document with these levels inserted into an asset factor, keeping comments
// and layout. ok is false if the factor names levels already, or the document's form does not allow the edit.
func setAssetLevels(doc []byte, factor int, names []string) (edited []byte, ok bool) {
	root, err := parse(doc)
	if err != nil {
		return nil, false
	}

	n := child(root, "factors").items[factor]
	i := n.keyIndex("assets")
	lines := strings.SplitAfter(string(doc), "\n")
	if i < 0 || child(n, "levels") != nil || n.keys[i].line > len(lines) {
		return nil, false
	}

	// Lines and columns count from 1, and columns count characters.
	key := n.keys[i]
	line := []rune(lines[key.line-1])
	if key.column > len(line) {
		return nil, false
	}

	list := flowList(lists.Map(names, func(name string) string {
		b, _ := json.Marshal(name) // cannot fail
		return string(b)
	}))

	// Insert levels before the key assets. The factor is a block mapping or a flow mapping, so try the syntax of each;
	// only one parses.
	for _, entry := range []string{
		"levels: " + list + "\n" + strings.Repeat(" ", key.column-1),
		`"levels": ` + list + ", ",
	} {
		lines[key.line-1] = string(line[:key.column-1]) + entry + string(line[key.column-1:])
		edited = []byte(strings.Join(lines, ""))
		if s, err := ParseSpace(edited); err == nil && slices.Equal(space.LevelNames(&s.Factors[factor]), names) {
			return edited, true
		}
	}
	return nil, false
}
