package spec

import (
	"encoding/binary"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file reads the three ways in which a space's document makes factors depend on each other:
//
//	given: {weather: {rain: {low: 0.6, day: 0.4}, clear: [0.1, 0.9]}}       # in a factor
//	target: {mixture: [{share: 0.3, levels: {light: [0.6, 0.4]}}, ...]}
//	target: {joint: {factors: [weather, light], rows: [[rain, low, 0.2], ...]}}
//
// All three become a [space.Given]: the distinct rows of shares over a factor's levels, and for each level of its parent
// the index of a row. For a mixture or a joint table, the parent is the space's hidden class.
//
// The readers record errors in the document and continue; a name that does not resolve gives -1. d.nodeByPath maps a
// field of the resulting space to the node that it came from, so that an error of the later validation gets a line and
// column. Checks of completeness are skipped once d.failed(), because an earlier error may be their cause.

// readGiven reads the conditional target distribution of factor i, the last one read: an earlier factor, and a row of
// shares for each of its levels.
func (d *document) readGiven(s *loop.Space, i int, n *node) {
	f := &s.Factors[i]
	if n.kind != mapping || len(f.Levels) == 0 {
		return // readFactor has recorded an error, or Validate will
	}

	o := object{document: d, node: n, field: indexPath("factors", i)}
	n = o.get("given")
	if n == nil {
		return
	}

	field := o.path("given")
	if n.kind != mapping || len(n.keys) != 1 {
		d.reject(n, field, "for example given: {weather: {rain: {low: 0.6, day: 0.4}, clear: {low: 0.1, day: 0.9}}}",
			"one factor and its levels are expected")
		return
	}

	g := &space.Given{Factor: d.resolveFactor(s, n.keys[0], field)}
	if g.Factor < 0 {
		return
	}
	if g.Factor == i {
		d.reject(n.keys[0], field, "", "the factor cannot depend on itself")
		return
	}
	if !d.requireNoShares(s, i, field) {
		return
	}

	parent := &s.Factors[g.Factor]
	table := n.items[0] // a mapping's items are the values of its keys
	if table.kind != mapping {
		d.reject(table, field, "a mapping from each level to shares", "the levels of factor %q are expected, not %s",
			parent.Name, table.kind)
		return
	}

	d.nodeByPath[field] = n
	d.nodeByPath[field+".of"] = table
	rows := rowSet{given: g}
	g.Of = slices.Repeat([]int{space.None}, len(parent.Levels))
	for r, key := range table.keys {
		subfield := field + "." + key.text
		l := d.resolveLevel(s, g.Factor, key, subfield)
		if l < 0 {
			continue
		}
		if space.AbsentAt(f.When, g.Factor, l) {
			d.reject(key, subfield, "remove it", "factor %q is absent where %s is %s", f.Name, parent.Name, key.text)
			continue
		}
		if row := d.readRow(s, i, table.items[r], subfield); row != nil {
			g.Of[l] = rows.add(row)
			d.nodeByPath[indexPath(field+".of", l)] = table.items[r]
		}
	}

	// Every level of the parent needs a row, unless the factor is absent there. After any other error this is not
	// reported, because that error may be why the row is missing.
	for l, r := range g.Of {
		if r != space.None || d.failed() || space.AbsentAt(f.When, g.Factor, l) {
			continue
		}
		d.reject(table, field, "every level needs its shares", "no shares are given for factor %q where %s is %s",
			f.Name, parent.Name, parent.Levels[l].Name)
	}
	f.Given = g
}

// requireNoShares checks that a factor whose shares are defined elsewhere has none of its own, and clears its default
// shares.
func (d *document) requireNoShares(s *loop.Space, i int, field string) bool {
	f := &s.Factors[i]
	for l := range f.Levels {
		path := indexPath(indexPath("factors", i)+".levels", l) + ".target"
		if share := d.nodeByPath[path]; share != nil { // the document gives this level a share
			d.reject(share, path, "list only its level names: levels: [a, b]",
				"factor %q has its shares in %s already", f.Name, field)
			return false
		}
	}

	for l := range f.Levels {
		f.Levels[l].Target = 0
	}
	return true
}

// readRow reads the shares of a factor's levels: a mapping, in which omitted levels have share 0, or a list in level
// order.
func (d *document) readRow(s *loop.Space, i int, n *node, field string) []float64 {
	f := &s.Factors[i]
	row := make([]float64, len(f.Levels))
	switch n.kind {
	case mapping:
		for j, key := range n.keys {
			if l := d.resolveLevel(s, i, key, field); l >= 0 {
				d.readShare(n.items[j], field+"."+key.text, &row[l])
			}
		}
	case sequence:
		if len(n.items) != len(row) {
			d.reject(n, field, "one share per level", "a list of %d shares is expected, not of %d",
				len(row), len(n.items))
			return nil
		}
		for l, item := range n.items {
			d.readShare(item, indexPath(field, l), &row[l])
		}
	default:
		d.reject(n, field, "a mapping from level to share, or a list of shares",
			"the shares of factor %q are expected, not %s", f.Name, n.kind)
		return nil
	}

	if !d.checkSum(n, field, row) {
		return nil
	}
	return row
}

// checkSum checks that shares sum to 1, unless an error has already been recorded. It reports whether the whole
// document is still free of errors.
func (d *document) checkSum(n *node, field string, shares []float64) bool {
	if sum := lists.Sum(shares); math.Abs(sum-1) > 1e-6 && !d.failed() {
		d.reject(n, field, "they must sum to 1", "the shares sum to %.8g", sum)
	}
	return !d.failed()
}

// rowSet deduplicates rows of shares.
type rowSet struct {
	given   *space.Given
	indexOf map[string]int
}

// add returns the index of the row in given.Rows, appending it unless an equal row is there.
func (r *rowSet) add(row []float64) int {
	key := make([]byte, 0, 8*len(row))
	for _, share := range row {
		key = binary.BigEndian.AppendUint64(key, math.Float64bits(share))
	}

	i, ok := r.indexOf[string(key)]
	if !ok {
		if r.indexOf == nil {
			r.indexOf = make(map[string]int)
		}
		i = len(r.given.Rows)
		r.indexOf[string(key)] = i
		r.given.Rows = append(r.given.Rows, row)
	}
	return i
}

// readTarget reads a target whose factors are not independent: a mixture of product distributions, or a joint table of
// some factors.
func (d *document) readTarget(s *loop.Space, n *node) {
	o := d.object(n, "target", "mixture", "joint")
	if !o.present() {
		return
	}

	mixture := o.get("mixture")
	joint := o.get("joint")
	switch {
	case mixture != nil && joint != nil:
		o.rejectKey("joint", "give one of them", "the target is a mixture already")
	case mixture != nil:
		d.nodeByPath["classes"] = mixture
		classes := o.boundedList("mixture", space.MaxClasses)
		if mixture.kind == sequence && len(classes) == 0 {
			o.rejectKey("mixture", "name at least one, or leave target out", "there are no classes")
		}
		d.readMixture(s, classes)
	case joint != nil:
		d.readJoint(s, joint)
	default:
		d.reject(n, "target", "give mixture or joint", "the target is empty")
	}
}

// readMixture reads the mixture's classes. Each has its own share and level shares for some factors, which must be the
// same factors in every class.
func (d *document) readMixture(s *loop.Space, classes []*node) {
	// rows holds the rows of each factor that depends on the class. The first class determines which factors do.
	rows := make(map[int]*rowSet)
	for class, n := range classes {
		o := d.object(n, indexPath("target.mixture", class), "share", "levels")
		share := 0.0
		if n := o.getRequired("share"); n != nil {
			d.nodeByPath[indexPath("classes", class)] = n
			d.readShare(n, o.path("share"), &share)
		}

		s.Classes = append(s.Classes, share)
		levels := o.getRequired("levels")
		if levels == nil {
			continue
		}

		if levels.kind != mapping || len(levels.keys) == 0 {
			o.rejectKey("levels", "for example levels: {light: {low: 0.6, day: 0.4}}",
				"factors and the shares of their levels are expected")
			continue
		}

		for j, key := range levels.keys {
			subfield := o.path("levels") + "." + key.text
			f := d.resolveFactor(s, key, subfield)
			if f < 0 {
				continue
			}
			if class == 0 {
				rows[f] = d.dependOnClass(s, f, key)
			}

			if rows[f] == nil {
				if !d.failed() {
					d.reject(key, subfield, "list the same factors in every class",
						"the first class does not list factor %q", key.text)
				}
				continue
			}

			if row := d.readRow(s, f, levels.items[j], subfield); row != nil {
				g := rows[f].given
				g.Of = append(g.Of, rows[f].add(row))
			}
		}

		// Each of those factors must now have a row for this class.
		for f := range s.Factors {
			r := rows[f]
			if r != nil && len(r.given.Of) <= class && !d.failed() {
				o.rejectKey("levels", "list the same factors in every class",
					"factor %q is missing here, but other classes list it", s.Factors[f].Name)
			}
		}
	}
}

// dependOnClass makes a factor depend on the mixture's latent class (space.Hidden). It returns the factor's rows, still
// empty, or nil after recording an error.
func (d *document) dependOnClass(s *loop.Space, f int, key *node) *rowSet {
	field := indexPath("factors", f) + ".given"
	if s.Factors[f].Given != nil {
		d.reject(key, "target", "remove the one or the other", "factor %q already depends on another factor", key.text)
		return nil
	}
	if !d.requireNoShares(s, f, "the target") {
		return nil
	}

	d.nodeByPath[field] = key
	s.Factors[f].Given = &space.Given{Factor: space.Hidden}
	return &rowSet{given: s.Factors[f].Given}
}

// readJoint reads a joint table: each row has a level of every factor that it names, and the share of that
// combination. It is stored as a mixture, with a class for each row in which every factor has all its share on one
// level.
func (d *document) readJoint(s *loop.Space, n *node) {
	o := d.object(n, "target.joint", "factors", "rows")
	o.getRequired("factors")
	o.getRequired("rows")

	// Every factor of the table depends on the class. rowSets is parallel to factors.
	var factors []int
	var rowSets []*rowSet
	for path, key := range o.items("factors", space.MaxFactors) {
		f := d.resolveFactor(s, key, path)
		if f < 0 {
			return
		}
		r := d.dependOnClass(s, f, key)
		if r == nil {
			return
		}
		factors = append(factors, f)
		rowSets = append(rowSets, r)
	}

	list := o.get("factors")
	if list != nil && list.kind == sequence && len(factors) == 0 {
		o.rejectKey("factors", "list the correlated factors", "the table has no factors")
	}

	d.nodeByPath["classes"] = o.node
	seen := make(map[string]bool)
	for class, n := range o.boundedList("rows", space.MaxClasses) {
		field := indexPath(o.path("rows"), class)
		d.nodeByPath[indexPath("classes", class)] = n
		if n.kind != sequence || len(n.items) != len(factors)+1 {
			d.reject(n, field, "the levels in the order of factors, then their share",
				"a list of %d levels and a share is expected", len(factors))
			continue
		}

		// cell encodes the row's levels, to detect a repeated combination.
		cell := make([]byte, 0, 2*len(factors))
		for j, f := range factors {
			l := d.resolveLevel(s, f, n.items[j], indexPath(field, j))
			if l < 0 {
				continue
			}
			row := make([]float64, len(s.Factors[f].Levels))
			row[l] = 1
			rowSets[j].given.Of = append(rowSets[j].given.Of, rowSets[j].add(row))
			cell = binary.BigEndian.AppendUint16(cell, uint16(l))
		}

		share := 0.0
		d.readShare(n.items[len(factors)], indexPath(field, len(factors)), &share)
		s.Classes = append(s.Classes, share)
		if seen[string(cell)] && !d.failed() {
			d.reject(n, field, "give each once", "this combination has a row already")
		}
		seen[string(cell)] = true
	}

	if rows := o.get("rows"); rows != nil && rows.kind == sequence {
		d.checkSum(rows, o.path("rows"), s.Classes)
	}
}
