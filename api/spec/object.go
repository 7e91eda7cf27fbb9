package spec

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/statistics"
)

// This file has the accessors with which the parsers read a tree of nodes. An accessor stores a value through a
// pointer, and leaves it unchanged if the key is missing, so the caller sets defaults first. It records errors in the
// document instead of returning them, so that one pass reports them all:
//
//	o := task.section("verdict", "metric", "whole_set") // the known keys
//	o.bool("whole_set", &c.WholeSet)                    // optional
//	o.required().text("metric", &c.Metric)
//
// reject(node, field, remedy, format, ...) records an error at the node's position. A field is a path such as
// shares.cap, and a remedy is advice to the user, or "". full reports that no more errors will be kept, so that callers
// can skip Suggest, which searches for a similar known word.

// document is the state of parsing one document: its tree, its errors, and the node of each field path.
type document struct {
	errorList
	root *node
	// nodeByPath has each node that has been read. It gives a position to the errors of a later validation, which know
	// only their field's path.
	nodeByPath map[string]*node
	// levels indexes each factor's levels by name. It is built lazily.
	levels map[int]map[string]int
	// space resolves the slices of a campaign. While it is nil, they are skipped.
	space *loop.Space
}

// failed reports whether an error has been recorded.
func (d *document) failed() bool { return len(d.errs) > 0 }

// openDocument parses a document whose root is a mapping with the known keys.
func openDocument(doc []byte, known ...string) (*document, object, error) {
	n, err := parse(doc)
	if err != nil {
		return nil, object{}, err
	}
	d := &document{root: n, nodeByPath: make(map[string]*node)}
	root := d.object(n, "", known...)
	if !root.present() {
		err = d.err()
	}
	return d, root, err
}

// object is a mapping whose keys are known.
type object struct {
	*document
	node           *node
	field          string // "" at the root
	missingIsError bool
}

// object checks that n is a mapping with only known keys. If n is not a mapping, that is the only error: the object
// has no keys, and misses none.
func (d *document) object(n *node, field string, known ...string) object {
	d.nodeByPath[field] = n
	o := object{document: d, node: n, field: field}
	if !d.expect(n, mapping, field, "known keys are "+humanize.List(known), "a mapping") {
		return o
	}

	for _, k := range n.keys {
		if slices.Contains(known, k.text) || d.full() {
			continue
		}
		if k.text == "version" { // not a misspelling: stored objects have one, but documents must not
			d.reject(k, o.path(k.text), "remove it", "the server assigns a new version for every change")
			continue
		}
		d.reject(k, o.path(k.text), Suggest(k.text, known), "unknown key")
	}
	return o
}

// section returns the object under a key. If the key is missing, the object has no keys, and misses none.
func (o object) section(key string, known ...string) object {
	if n := o.get(key); n != nil {
		return o.object(n, o.path(key), known...)
	}
	return object{document: o.document, node: &node{}}
}

// present reports whether the document has a mapping for the object.
func (o object) present() bool { return o.node.kind == mapping }

// required returns a copy of the object whose accessors record an error if their key is missing.
func (o object) required() object {
	o.missingIsError = true
	return o
}

// path returns the field path of a key, such as shares.cap.
func (o object) path(key string) string {
	if o.field == "" {
		return key
	}
	return o.field + "." + key
}

// indexPath returns the path of a list's item.
func indexPath(field string, i int) string { return invalid.Index(field, i) }

// get returns the value of a key, or nil, and records its position.
func (o object) get(key string) *node {
	n := child(o.node, key)
	if n != nil {
		o.nodeByPath[o.path(key)] = n
	} else if o.missingIsError && o.present() {
		o.reject(o.node, o.path(key), "", "%q is missing", key)
	}
	return n
}

// getRequired is like get, for a required key.
func (o object) getRequired(key string) *node { return o.required().get(key) }

// rejectKey reports a problem with the value of a key that the object has.
func (o object) rejectKey(key, remedy, format string, args ...any) {
	o.reject(child(o.node, key), o.path(key), remedy, format, args...)
}

// text reads the text of a key, and reports whether the key has one.
func (o object) text(key string, to *string) bool {
	n := o.get(key)
	return n != nil && o.readText(n, o.path(key), to)
}

// parseText sets *to to the result of convert for the key's text, and records convert's error at the value's position.
func parseText[T any](o object, key string, to *T, convert func(string) (T, error)) {
	var value string
	if !o.text(key, &value) {
		return
	}

	var err error
	*to, err = convert(value)
	if fieldErr, ok := invalid.As(err); ok {
		o.rejectKey(key, fieldErr.Remedy, "%s", fieldErr.Problem)
	}
}

// readText stores a string node in *to, or records an error. It reports whether it succeeded.
func (d *document) readText(n *node, field string, to *string) bool {
	switch {
	case n.kind == text:
		*to = n.text
		return true
	case n.isScalar():
		d.reject(n, field, "put it in quotes", "text is expected, not %s", n.kind)
	default:
		d.reject(n, field, "", "text is expected, not %s", n.kind)
	}
	return false
}

// number sets *to if the key is there.
func (o object) number(key string, to *float64) {
	if n := o.get(key); n != nil {
		o.readNumber(n, o.path(key), to)
	}
}

// positive is like number, for a value that must be above 0.
func (o object) positive(key, remedy string, to *float64) {
	n := o.get(key)
	if n != nil && o.readNumber(n, o.path(key), to) && *to <= 0 {
		o.rejectKey(key, remedy, "%s is not above 0", n.text)
	}
}

// readNumber stores a finite number in *to, or records an error. It reports whether it succeeded.
func (d *document) readNumber(n *node, field string, to *float64) bool {
	if n.kind != number {
		// For a percentage such as 15%, suggest the fraction.
		remedy := ""
		digits, isPercentage := strings.CutSuffix(n.text, "%")
		if v, ok := parseFinite(strings.TrimSpace(digits)); ok && isPercentage {
			remedy = fmt.Sprintf("write %.6g", v/100)
		}
		d.reject(n, field, remedy, "a number is expected, not %s", describe(n))
		return false
	}

	v, ok := parseFinite(n.text)
	if !ok {
		d.reject(n, field, "", "%s is not a finite number", n.text)
		return false
	}
	*to = v
	return true
}

func parseFinite(text string) (v float64, ok bool) {
	v, err := strconv.ParseFloat(text, 64)
	return v, err == nil && statistics.Finite(v)
}

// bool sets *to if the key is there.
func (o object) bool(key string, to *bool) {
	n := o.get(key)
	if n == nil {
		return
	}
	if n.kind != boolean {
		o.rejectKey(key, "", "true or false is expected, not %s", describe(n))
		return
	}
	*to = strings.EqualFold(n.text, "true")
}

// count sets *to if the key is there: a whole number from 0 to limit, which may
// be spelt as a float without a fraction, as some JSON writers do. It reports whether it set *to.
func (o object) count(key string, limit uint64, to *uint64) bool {
	n := o.get(key)
	if n == nil {
		return false
	}

	if n.kind != number {
		o.rejectKey(key, "", "a whole number is expected, not %s", describe(n))
		return false
	}

	v, err := strconv.ParseUint(strings.TrimPrefix(n.text, "+"), 10, 64)
	if err != nil {
		f, floatErr := strconv.ParseFloat(n.text, 64)
		if floatErr != nil || f != math.Trunc(f) || math.Abs(f) > 1<<53 { // a float64 is exact up to 2^53
			o.rejectKey(key, "", "%s is not a whole number, or too large", n.text)
			return false
		}
		if f < 0 {
			o.rejectKey(key, "", "%s is negative", n.text)
			return false
		}
		v = uint64(f)
	}

	if v > limit {
		o.rejectKey(key, "", "%s is too large; at most %d is allowed", n.text, limit)
		return false
	}
	*to = v
	return true
}

// smallCount is like count, for an int.
func (o object) smallCount(key string, limit uint64, to *int) {
	var v uint64
	if o.count(key, limit, &v) {
		*to = int(v)
	}
}

// list returns the entries of a list, none if the key is not there.
func (o object) list(key string) []*node {
	n := o.get(key)
	if n == nil {
		return nil
	}
	if !o.expect(n, sequence, o.path(key), "", "a list") {
		return nil
	}

	for i, item := range n.items {
		o.nodeByPath[indexPath(o.path(key), i)] = item
	}
	return n.items
}

// boundedList is like list, but records an error and truncates the list if it has more than limit entries.
func (o object) boundedList(key string, limit int) []*node {
	items := o.list(key)
	if len(items) > limit {
		o.reject(items[limit], o.path(key), "", "more than %d %s", limit, key)
		items = items[:limit]
	}
	return items
}

// items returns an iterator over the paths and items of [object.boundedList].
func (o object) items(key string, limit int) iter.Seq2[string, *node] {
	return func(yield func(string, *node) bool) {
		for i, item := range o.boundedList(key, limit) {
			if !yield(indexPath(o.path(key), i), item) {
				return
			}
		}
	}
}

// allItems is like [object.items] for a list of any length.
func (o object) allItems(key string) iter.Seq2[string, *node] { return o.items(key, math.MaxInt) }

// texts reads a list of texts.
func (o object) texts(key string, limit int) (texts []string) {
	for path, item := range o.items(key, limit) {
		var value string
		o.readText(item, path, &value)
		texts = append(texts, value)
	}
	return texts
}

// expect reports whether n is of the kind, and rejects it otherwise. expected describes the value, as in "a list".
func (d *document) expect(n *node, kind nodeKind, field, remedy, expected string) bool {
	if n.kind != kind {
		d.reject(n, field, remedy, "%s is expected, not %s", expected, n.kind)
	}
	return n.kind == kind
}

// expectLevelName is like [document.expect] for the name of a level, which is any scalar.
func (d *document) expectLevelName(n *node, field string) bool {
	return n.isScalar() || d.expect(n, text, field, "", "the name of a level")
}

// choose sets *to if the key is there, and records an error unless it names one of the values. noun describes them in
// that error, as in "a scale".
func choose[T ~string](o object, key, noun string, to *T, values ...T) {
	var name string
	if !o.text(key, &name) {
		return
	}
	*to = T(name)
	if !slices.Contains(values, *to) {
		known := lists.Map(values, func(v T) string { return string(v) })
		o.rejectKey(key, Suggest(name, known), "%q is not %s", name, noun)
	}
}

// describe returns how a message refers to a node of the wrong type.
func describe(n *node) string {
	if n.kind == text && len(n.text) <= 64 {
		return strconv.Quote(n.text)
	}
	return n.kind.String()
}

// validated returns the errors found so far or, if there are none, the error of loop's Validate.
func (d *document) validated(validate func() error) error {
	if err := d.err(); err != nil {
		return err
	}
	return withPosition(validate(), d.nodeByPath, d.root)
}
