package spec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	spaces "hone/loop/space"
)

// The keys, other than factors, that a scenario in a list may have.
const (
	scenarioWhere = "where"
	scenarioCount = "count"
)

// PredicatesOf converts a map from factor names to level names to a slice of the space. Unlike SliceOf, it allows any
// number of predicates, including none.
func PredicatesOf(space *loop.Space, field string, names map[string]string) (loop.Slice, error) {
	return readNamed(names, func(d *document, n *node) loop.Slice { return d.readPredicates(space, n, field) })
}

// readNamed wraps a map from factor names to level names in a mapping node, so that read, a reader of documents, can
// resolve it. There is no text behind the node, so an error has no line and column.
func readNamed(names map[string]string, read func(*document, *node) loop.Slice) (loop.Slice, error) {
	n := &node{kind: mapping}
	for _, factor := range lists.SortedKeys(names) {
		n.keys = append(n.keys, &node{kind: text, text: factor})
		n.items = append(n.items, &node{kind: text, text: names[factor]})
	}

	var d document
	slice := read(&d, n)
	if fieldErr, ok := invalid.As(d.err()); ok {
		return nil, fieldErr
	}
	return slice, nil
}

// ParseScenarios parses a list of partial scenarios of a space, each with a sample count (default 1). The input is a
// YAML or JSON list, NDJSON, or CSV with one column per factor. An entry is a mapping from factor to level with an
// optional count, or {where: {...}, count: N} as in a campaign. Omitted, null and empty factors are unconstrained. A
// number is the exact value of a numeric factor.
//
// Duplicate scenarios are merged into the first, and their counts added. Validation failures are Errors, with line and
// column.
func ParseScenarios(doc []byte, space *loop.Space) ([]spaces.Request, error) {
	list, err := scenarioList(doc)
	if err != nil {
		return nil, err
	}

	d := &document{root: list, nodeByPath: make(map[string]*node)}
	const example = "for example [{light: low, count: 100}]"
	if list.kind != sequence {
		d.reject(list, "", example, "a list of scenarios is expected, not %s", list.kind)
	} else if len(list.items) == 0 {
		d.reject(list, "", example, "no scenario is listed")
	}

	var requests []spaces.Request
	seen := make(map[string]int) // the index in requests of each scenario
	for i, n := range list.items {
		r, ok := d.readScenario(space, n, indexPath("scenarios", i))
		if !ok {
			continue
		}

		key := fmt.Sprint(r.Slice, r.Values)
		if first, duplicate := seen[key]; duplicate {
			requests[first].Count += r.Count
			continue
		}
		seen[key] = len(requests)
		requests = append(requests, r)
	}

	if err := d.err(); err != nil {
		return nil, err
	}
	return requests, nil
}

// readScenario reads one entry: {where: {...}, count: N}, or the factors beside an optional count. If the space has a
// factor named where or count, that key is the factor.
func (d *document) readScenario(space *loop.Space, n *node, field string) (spaces.Request, bool) {
	r := spaces.Request{Count: 1}
	if !d.expect(n, mapping, field, "for example {light: low, count: 100}", "a mapping from factor to level") {
		return r, false
	}

	// where is the mapping from factor to level: the value of the key where, or else the entry without its count.
	where := n
	o := object{document: d, node: n, field: field}
	if inner := o.get(scenarioWhere); inner != nil && space.Factor(scenarioWhere) < 0 {
		d.object(n, field, scenarioWhere, scenarioCount).count(scenarioCount, sample.MaxQuota, &r.Count)
		where = inner
	} else if space.Factor(scenarioCount) < 0 {
		o.count(scenarioCount, sample.MaxQuota, &r.Count)
		where = &node{kind: mapping, line: n.line, column: n.column}
		for i, k := range n.keys {
			if k.text != scenarioCount && n.items[i].kind != null {
				where.keys = append(where.keys, k)
				where.items = append(where.items, n.items[i])
			}
		}
	}

	d.readWhere(space, where, field, &r)
	if r.Count == 0 {
		d.reject(n, field+"."+scenarioCount, "leave the scenario out", "the count is 0")
	}
	return r, true
}

// readWhere reads what a request fixes: levels, ranges of levels and exact values.
func (d *document) readWhere(space *loop.Space, n *node, field string, r *spaces.Request) {
	levels := *n // n without the exact values
	levels.keys = nil
	levels.items = nil

	var exact spaces.Request
	for i, key := range n.keys {
		if !d.readExactValue(space, key.text, n.items[i], field, &exact) {
			levels.keys = append(levels.keys, key)
			levels.items = append(levels.items, n.items[i])
		}
	}

	r.Slice = d.readPredicates(space, &levels, field)
	for _, bin := range exact.Slice {
		r.Slice = r.Slice.With(bin)
	}
	r.Values = exact.Values
}

// readExactValue adds n to a request if it is a number for a numeric factor, and reports whether it is.
func (d *document) readExactValue(space *loop.Space, factor string, n *node, field string, r *spaces.Request) bool {
	f := space.Factor(factor)
	if f < 0 || !n.isScalar() {
		return false
	}

	isNumber, err := spaces.AddExactValue(space, r, field+"."+factor, f, n.text)
	if fieldErr, ok := invalid.As(err); ok && !d.full() {
		d.reject(n, fieldErr.Field, fieldErr.Remedy, "%s", fieldErr.Problem)
	}
	return isNumber
}

// scenarioList parses the list, in the format that its first line suggests: NDJSON if that is a whole object, JSON or
// YAML if it starts with their punctuation, and otherwise CSV.
func scenarioList(doc []byte) (*node, error) {
	content := bytes.TrimLeft(bytes.TrimPrefix(doc, byteOrderMark), whiteSpace)
	first, _, _ := bytes.Cut(content, []byte("\n"))
	line := strings.TrimSpace(string(first))
	switch {
	case strings.HasPrefix(line, "{") && strings.HasSuffix(line, "}"):
		return ndjsonList(doc)
	case strings.IndexAny(line, "{[-#%") == 0:
		return parse(doc)
	default:
		return csvList(doc)
	}
}

// ndjsonList parses NDJSON into a list node, keeping each object's line number.
func ndjsonList(doc []byte) (*node, error) {
	list := &node{kind: sequence, line: 1, column: 1}
	if len(doc) > MaxBytes {
		return parse(doc) // reports the size error
	}

	lineNumber := 0
	for line := range bytes.Lines(doc) {
		lineNumber++
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}

		n, err := parse(line)
		if err == nil && !json.Valid(line) && bytes.HasPrefix(bytes.TrimSpace(line), []byte(`{"`)) {
			n, err = parseJSON(line) // as YAML, a truncated value would be null and leave the factor unconstrained
		}

		if errs, ok := errors.AsType[Errors](err); ok {
			for i := range errs {
				errs[i].Line = lineNumber
			}
			return nil, errs
		}

		if err != nil {
			return nil, err
		}
		n.shiftLines(lineNumber - 1)
		list.items = append(list.items, n)
	}

	return list, nil
}

// shiftLines shifts a tree's positions down by some lines.
func (n *node) shiftLines(lines int) {
	n.line += lines
	for _, k := range n.keys {
		k.shiftLines(lines)
	}
	for _, k := range n.items {
		k.shiftLines(lines)
	}
}
