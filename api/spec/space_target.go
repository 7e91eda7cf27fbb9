package spec

import (
	"reflect"
	"slices"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
)

// SetTarget writes next's target shares into the document of another version of the space, and preserves every other
// byte. The two versions may differ only in level shares and in which factors depend on another (given).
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

	changes, ok := e.editAllShares(&current, next)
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

// editAllShares returns the changes that turn the shares of current, the editor's document, into those of next. Shares
// are written in three places:
//
//	editShares   with a factor's levels       levels: {low: 0.2, day: 0.8}
//	editRows     for each level of a parent   given: {weather: {rain: [0.6, 0.4], clear: [0.1, 0.9]}}
//	editClasses  for the hidden classes       target: {mixture: [...]} or target: {joint: {...}}
//
// Here and below, ok is false if the document's layout does not allow the changes.
func (e *editor) editAllShares(current, next *loop.Space) (changes []textEdit, ok bool) {
	for f, factor := range items(e.root, "factors") {
		oldFactor := &current.Factors[f]
		newFactor := &next.Factors[f]
		if !sameShares(oldFactor.Levels, newFactor.Levels) {
			more, ok := e.editShares(factor, newFactor.Levels)
			if !ok {
				return nil, false
			}
			changes = append(changes, more...)
		}
		if hasParentFactor(oldFactor) && !reflect.DeepEqual(oldFactor.Given, newFactor.Given) {
			more, ok := e.editRows(factor, next, f)
			if !ok {
				return nil, false
			}
			changes = append(changes, more...)
		}
	}

	if len(next.Classes) == 0 || len(next.Classes) != len(current.Classes) {
		return changes, true
	}
	more, ok := e.editClasses(child(e.root, "target"), next)
	return append(changes, more...), ok
}

func sameShares(a, b []loop.Level) bool {
	return slices.EqualFunc(a, b, func(a, b loop.Level) bool { return a.Target == b.Target })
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
			changes = append(changes, e.addEntry(item, e.entry("target", share))...)
			continue
		default:
			item = child(item, "target")
		}

		changes = append(changes, textEdit{e.offset(item), e.endOffset(item), share})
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
	return textEdit{e.offset(item), e.endOffset(item), humanize.Decimal(share)}
}

// editClasses returns the changes that set the shares of a joint table's rows or a mixture's classes.
func (e *editor) editClasses(target *node, next *loop.Space) (changes []textEdit, ok bool) {
	if target == nil {
		return nil, false
	}
	if joint := child(target, "joint"); joint != nil {
		return e.editJoint(items(joint, "rows"), next)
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
			if f < 0 || next.Factors[f].Given == nil || next.Factors[f].Given.Factor != space.Hidden {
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

// editJoint is editClasses for a joint table. Each row is a class, and ends with its share.
func (e *editor) editJoint(rows []*node, next *loop.Space) (changes []textEdit, ok bool) {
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
