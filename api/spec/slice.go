package spec

import (
	"strings"
	"unicode/utf8"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
)

// ParseSlice parses a slice as users type it: "light=low & speed=40..60". "∧", which package loop prints, may replace
// "&". The error is a *loop.Error.
func ParseSlice(space *loop.Space, input string) (loop.Slice, error) {
	names, err := ParsePredicates(input)
	if err != nil {
		return nil, err
	}
	return SliceOf(space, names)
}

// ParsePredicates parses the syntax of ParseSlice into a mapping from factor to level or range of levels, without a
// space or a length limit.
func ParsePredicates(input string) (map[string]string, error) {
	names := make(map[string]string, loopspace.MaxOrder)
	for _, part := range splitPredicates(input) {
		factor, level, ok := strings.Cut(part, "=")
		if !ok {
			return nil, invalid.Errorf("slice", "\"%s\" is not factor=level", strings.TrimSpace(part)).
				WithRemedy("for example light=low & glove=yes")
		}
		factor = strings.TrimSpace(factor)
		if _, duplicate := names[factor]; duplicate {
			return nil, invalid.Errorf("slice."+factor, "duplicate factor").WithRemedy("name it once")
		}
		names[factor] = strings.TrimSpace(level)
	}
	return names, nil
}

// splitPredicates splits a slice at each & or ∧, except where no = follows: the character is then part of a level, as
// in team=R&D.
func splitPredicates(input string) (parts []string) {
	separator := "" // the one before the current part
	for {
		end := strings.IndexAny(input, "&∧")
		if end < 0 {
			end = len(input)
		}

		part := input[:end]
		continuesLevel := len(parts) > 0 && !strings.Contains(part, "=") && strings.TrimSpace(part) != ""
		if continuesLevel {
			parts[len(parts)-1] += separator + part
		} else {
			parts = append(parts, part)
		}

		if end == len(input) {
			return parts
		}
		_, size := utf8.DecodeRuneInString(input[end:])
		separator = input[end : end+size]
		input = input[end+size:]
	}
}

// SliceOf converts a mapping from factor to level, or range of levels, into a slice. It is the inverse of
// [loop.Space.Names]. The error is a *loop.Error.
func SliceOf(space *loop.Space, names map[string]string) (loop.Slice, error) {
	slice, err := readNamed(names, func(d *document, n *node) loop.Slice { return d.readSlice(space, n, "slice") })
	if err != nil {
		return nil, err
	}
	if err := space.ValidateSlice("slice", slice); err != nil {
		return nil, err
	}
	return slice, nil
}

// slice reads the slice under a key. It returns nil if the key is missing, or the space is unknown.
func (o object) slice(key string, space *loop.Space) loop.Slice {
	if n := o.get(key); n != nil && space != nil {
		return o.readSlice(space, n, o.path(key))
	}
	return nil
}

// readSlice reads a mapping from factor to level or range of levels. The caller must run ValidateSlice, directly or by
// validating the enclosing value.
func (d *document) readSlice(space *loop.Space, n *node, field string) loop.Slice {
	if n.kind == mapping && len(n.keys) > loopspace.MaxOrder {
		d.reject(n, field, "", "the slice has %d predicates; at most %d are allowed", len(n.keys), loopspace.MaxOrder)
		return nil
	}
	return d.readPredicates(space, n, field)
}

// readPredicates is like readSlice, without a length limit.
func (d *document) readPredicates(space *loop.Space, n *node, field string) loop.Slice {
	if !d.expect(n, mapping, field, "for example {light: low, glove: yes}", "a mapping from factor to level") {
		return nil
	}

	slice := make(loop.Slice, 0, len(n.keys))
	for i, key := range n.keys {
		subfield := field + "." + key.text
		f := d.resolveFactor(space, key, subfield)
		if f < 0 {
			continue
		}
		if p, ok := d.predicate(space, f, n.items[i], subfield); ok {
			slice = append(slice, p)
		}
	}

	lists.SortBy(slice, func(p loopspace.Predicate) int { return p.Factor })
	return slice
}

// predicate reads a level of a factor, or a range of levels: "low..high".
func (d *document) predicate(space *loop.Space, f int, n *node, field string) (loopspace.Predicate, bool) {
	if n.isScalar() && strings.Contains(n.text, "..") {
		p, err := space.Predicate(field, f, n.text)
		fieldErr, isInvalid := invalid.As(err)
		if isInvalid && !d.full() { // full: the document has its maximum number of errors
			d.reject(n, field, fieldErr.Remedy, "%s", fieldErr.Problem)
		}
		return p, !isInvalid
	}
	l := d.resolveLevel(space, f, n, field)
	return loopspace.Predicate{Factor: f, Level: l}, l >= 0
}
