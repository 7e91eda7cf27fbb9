package spec

import (
	"reflect"
	"slices"

	"hone/internal/invalid"
	"hone/loop"
)

// SetFormerNames writes the former names (key was) of next's factors and levels into the document of a space that has
// the same factors and levels. Bins that follow from edges get none, because they match by their values.
// It returns a *loop.Error if the document's layout does not allow that.
func SetFormerNames(doc []byte, next *loop.Space) ([]byte, error) {
	want, err := ParseSpace(doc)
	if err != nil {
		return nil, err
	}
	uneditable := invalid.Errorf("was", "the document's layout does not allow adding former names automatically").
		WithRemedy("give each renamed factor and level its other name as was, and put the document")
	sameSize := func(a, b loop.Factor) bool { return len(a.Levels) == len(b.Levels) }
	if !slices.EqualFunc(want.Factors, next.Factors, sameSize) {
		return nil, uneditable
	}

	original, err := newEditor(doc)
	if err != nil {
		return nil, err
	}

	// Each edit moves the text, so the document is parsed again for the next. The last check finds a failed edit.
	edit := func(f int, change func(e *editor, factor *node) []textEdit) {
		if e, err := newEditor(doc); err == nil && f < len(items(e.root, "factors")) {
			doc = applyEdits(doc, change(e, items(e.root, "factors")[f]))
		}
	}
	for f, declared := range items(original.root, "factors") {
		factor := &next.Factors[f]
		written := &want.Factors[f]
		if written.Was != factor.Was {
			written.Was = factor.Was
			edit(f, func(e *editor, n *node) []textEdit { return e.setFormerName(n, factor.Was) })
		}
		for l, level := range factor.Levels {
			if written.Levels[l].Was != level.Was && child(declared, "levels") != nil {
				written.Levels[l].Was = level.Was
				edit(f, func(e *editor, n *node) []textEdit { return e.listLevels(n, factor.Levels) })
				edit(f, func(e *editor, n *node) []textEdit { return e.setFormerLevelName(n, l, level.Was) })
			}
		}
	}

	got, err := ParseSpace(doc)
	if err != nil || !reflect.DeepEqual(got, want) {
		return nil, uneditable
	}
	return doc, nil
}

// listLevels writes a factor's levels as a list, if they are a mapping from name to share.
func (e *editor) listLevels(factor *node, levels []loop.Level) []textEdit {
	written := child(factor, "levels")
	if written == nil || written.kind != mapping || len(written.items) != len(levels) {
		return nil
	}

	var list []string
	for l, level := range levels {
		name := e.entry("name", e.quoteIfNeeded(level.Name))
		list = append(list, flowMapping(name, e.entry("target", e.sourceText(written.items[l]))))
	}
	return []textEdit{e.rewriteEntry(factor, "levels", "levels", flowList(list))}
}

func (e *editor) setFormerLevelName(factor *node, level int, was string) []textEdit {
	if levels := items(factor, "levels"); level < len(levels) {
		return e.setFormerName(levels[level], was)
	}
	return nil
}

// setFormerName sets the key was of a factor or level. A bare name becomes a mapping.
func (e *editor) setFormerName(n *node, was string) []textEdit {
	name := e.quoteIfNeeded(was)
	switch {
	case n.isScalar():
		text := flowMapping(e.entry("name", e.quoteIfNeeded(n.text)), e.entry("was", name))
		return []textEdit{{e.offset(n), e.endOffset(n), text}}
	case child(n, "was") == nil:
		return e.addEntry(n, e.entry("was", name))
	}
	return []textEdit{e.rewriteEntry(n, "was", "was", name)}
}
