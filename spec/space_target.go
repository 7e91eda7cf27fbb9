package spec

import (
	"reflect"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
)

// SetTarget writes next's target shares into the document of another version of the space, and preserves every other
// byte. The two versions may differ only in level shares and in which factors depend on another (given).
//
// Shares are written in three places: with a factor's levels; in its rows, one for each level of the parent factor that
// it depends on; and under the key target, which lists hidden classes. Each edit method below returns the text edits
// for one of these, and false if the document's layout does not allow them.
func SetTarget(doc []byte, next *loop.Space) ([]byte, error) {
	current, err := ParseSpace(doc)
	if err != nil {
		return nil, err
	}

	uneditable := invalid.Errorf("target", "the document's layout does not allow editing its shares automatically").
		WithRemedy("edit it by hand and put it")

	// First change the document's structure, so that every new share has a place in it.
	if len(current.Factors) != len(next.Factors) {
		return nil, uneditable
	}
	doc, ok := restructure(doc, &current, next)
	current, err = ParseSpace(doc)
	if err != nil || !ok {
		return nil, uneditable
	}

	e, err := newEditor(doc)
	if err != nil {
		return nil, err
	}

	// Then collect the edits of the numbers: levels, conditional rows, and classes. ok turns false if the layout does
	// not allow one of them, and add is then not called again. e.root is the document's tree.
	var changes []textEdit
	add := func(more []textEdit, editable bool) {
		changes = append(changes, more...)
		ok = editable
	}
	for f, factor := range items(e.root, "factors") {
		oldFactor := &current.Factors[f]
		newFactor := &next.Factors[f]
		if ok && !sameShares(oldFactor.Levels, newFactor.Levels) {
			add(e.editShares(factor, newFactor.Levels))
		}
		if ok && hasParentFactor(oldFactor) && !reflect.DeepEqual(oldFactor.Given, newFactor.Given) {
			add(e.editRows(factor, next, f))
		}
	}

	if ok && len(next.Classes) > 0 && len(next.Classes) == len(current.Classes) {
		add(e.editClasses(child(e.root, "target"), next))
	}
	if !ok {
		return nil, uneditable
	}

	// The edited document must parse to next, apart from what the server adds: the version and the lists of assets.
	edited := applyEdits(doc, changes)
	got, err := ParseSpace(edited)
	want := *next.Unfrozen()
	want.Version = 0
	if err != nil || !reflect.DeepEqual(got, want) {
		return nil, uneditable
	}
	return edited, nil
}

func sameShares(a, b []loop.Level) bool {
	return slices.EqualFunc(a, b, func(a, b loop.Level) bool { return a.Target == b.Target })
}

// textEdit replaces the bytes between two offsets with text.
type textEdit struct {
	from, to int
	text     string
}

// applyEdits returns the document with non-overlapping changes applied. It starts with the last, so that the offsets of
// the others stay valid.
func applyEdits(doc []byte, changes []textEdit) []byte {
	slices.SortFunc(changes, func(a, b textEdit) int { return b.from - a.from })
	edited := slices.Clone(doc)
	for _, c := range changes {
		edited = slices.Concat(edited[:c.from], []byte(c.text), edited[c.to:])
	}
	return edited
}

// child returns the value of a mapping's key, or nil.
func child(n *node, key string) *node {
	if i := n.keyIndex(key); i >= 0 {
		return n.items[i]
	}
	return nil
}

// keyIndex returns the position of a key in a mapping, or -1.
func (n *node) keyIndex(key string) int {
	return slices.IndexFunc(n.keys, func(k *node) bool { return k.text == key })
}

// editShares returns the changes that set a factor's level shares, in any of the forms {low: 0.2}, a list of shares
// with edges, {name: low, target: 0.2}, or names only.
func (e *editor) editShares(factor *node, levels []loop.Level) (changes []textEdit, ok bool) {
	// written is the node with an item for each level: the list of shares if there is one, and else the levels.
	written := child(factor, "levels")
	list := child(factor, "target")
	if list != nil {
		written = list
	}
	if written == nil || len(written.items) != len(levels) {
		return nil, false
	}

	for l, item := range written.items {
		share := humanize.Decimal(levels[l].Target)

		// A bare name becomes a mapping with the share. Any other scalar is the share, and a mapping has it under
		// target.
		switch {
		case list == nil && written.kind == sequence && item.isScalar():
			share = "{name: " + e.sourceText(item) + ", target: " + share + "}"
		case item.isScalar(): // the item itself is replaced below
		case child(item, "target") == nil:
			changes = append(changes, e.addEntry(item, e.quote("target")+": "+share)...)
			continue
		default:
			item = child(item, "target")
		}

		from := e.offset(item)
		changes = append(changes, textEdit{from, from + len(e.sourceText(item)), share})
	}

	return changes, true
}

// editRows returns the changes that set a factor's conditional shares for each level of its parent.
func (e *editor) editRows(factor *node, next *loop.Space, f int) (changes []textEdit, ok bool) {
	// The document has given: {PARENT: {LEVEL: ROW, ...}}. g.Factor is negative if the parent is the hidden class.
	// g.Of maps a level of the parent to its index in g.Rows, and is negative where the factor is absent.
	given := child(factor, "given")
	g := next.Factors[f].Given
	if given == nil || g == nil || len(given.items) != 1 || g.Factor < 0 {
		return nil, false
	}

	table := given.items[0]
	for i, key := range table.keys {
		level := next.Factors[g.Factor].Level(key.text)
		if level < 0 || g.Of[level] < 0 {
			return nil, false
		}
		more, ok := e.editRow(table.items[i], &next.Factors[f], g.Rows[g.Of[level]])
		if !ok {
			return nil, false
		}
		changes = append(changes, more...)
	}
	return changes, true
}

// editRow returns the changes that set one row of level shares, written as a mapping or a list.
func (e *editor) editRow(written *node, factor *loop.Factor, shares []float64) (changes []textEdit, ok bool) {
	for j, item := range written.items {
		// In a list, the position gives the level. In a mapping, the key does.
		l := j
		if written.keys != nil {
			l = factor.Level(written.keys[j].text)
		}
		if l < 0 || l >= len(shares) || !item.isScalar() {
			return nil, false
		}
		changes = append(changes, e.editNumber(item, shares[l]))
	}
	return changes, true
}

// editNumber returns the change that replaces a scalar with a share.
func (e *editor) editNumber(item *node, share float64) textEdit {
	from := e.offset(item)
	return textEdit{from, from + len(e.sourceText(item)), humanize.Decimal(share)}
}

// editClasses returns the changes that set the shares of a mixture's classes or a joint table's rows.
func (e *editor) editClasses(target *node, next *loop.Space) (changes []textEdit, ok bool) {
	if target == nil {
		return nil, false
	}

	// Each row of a joint table is a class, and ends with its share.
	if joint := child(target, "joint"); joint != nil {
		rows := items(joint, "rows")
		if len(rows) != len(next.Classes) {
			return nil, false
		}

		for k, row := range rows {
			if len(row.items) == 0 || !row.items[len(row.items)-1].isScalar() {
				return nil, false
			}
			changes = append(changes, e.editNumber(row.items[len(row.items)-1], next.Classes[k]))
		}
		return changes, true
	}

	// Each class of a mixture has a share, and a row of level shares for each factor that depends on the class.
	mixture := items(target, "mixture")
	if len(mixture) != len(next.Classes) {
		return nil, false
	}

	for k, class := range mixture {
		share := child(class, "share")
		levels := child(class, "levels")
		if share == nil || levels == nil || !share.isScalar() {
			return nil, false
		}

		changes = append(changes, e.editNumber(share, next.Classes[k]))
		for i, key := range levels.keys {
			f := next.Factor(key.text)
			if f < 0 || next.Factors[f].Given == nil || next.Factors[f].Given.Factor != loop.Hidden {
				return nil, false
			}
			g := next.Factors[f].Given
			more, ok := e.editRow(levels.items[i], &next.Factors[f], g.Rows[g.Of[k]])
			if !ok {
				return nil, false
			}
			changes = append(changes, more...)
		}
	}

	return changes, true
}

// sourceText returns a scalar as it is written in the document.
func (e *editor) sourceText(n *node) string {
	from := e.offset(n)
	rest := string(e.text[from:])

	// A quoted scalar ends at its closing quote, and a plain one at the next delimiter.
	if rest != "" && (rest[0] == '"' || rest[0] == '\'') {
		if end := strings.IndexByte(rest[1:], rest[0]); end >= 0 {
			return rest[:end+2]
		}
	}

	if end := strings.IndexAny(rest, ",]}#\r\n"); end >= 0 {
		rest = rest[:end]
	}
	return strings.TrimRight(rest, " \t")
}
