package spec

import (
	"bytes"
	"strings"

	"hone/internal/invalid"
)

// ExtendSpace returns the document of a space with another name and description, and with further factors at the end
// of its list. Each of factors is a mapping in flow style. Comments and layout stay as they are.
//
// The result is valid. ExtendSpace returns a *loop.Error if that is not possible.
func ExtendSpace(doc []byte, name, description string, factors []string) ([]byte, error) {
	if _, err := ParseSpace(doc); err != nil {
		return nil, err
	}
	doc = bytes.TrimPrefix(doc, byteOrderMark)

	edits := []func(*editor) ([]byte, bool){
		func(e *editor) ([]byte, bool) { return e.setText("name", name), true },
		func(e *editor) ([]byte, bool) { return e.setText("description", description), true },
		(*editor).spellOutConstantFactor,
	}
	for _, factor := range factors {
		edits = append(edits, func(e *editor) ([]byte, bool) { return e.appendItem(child(e.root, "factors"), factor) })
	}

	// Each edit moves the positions in the text, so the next needs a new editor.
	for _, edit := range edits {
		e, err := newEditor(doc)
		ok := false
		if err == nil {
			doc, ok = edit(e)
		}
		if !ok {
			return nil, invalid.Errorf("factors", "the layout of the space's document does not allow adding factors").
				WithRemedy("write each factor as an item of a list, without anchors")
		}
	}
	_, err := ParseSpace(doc)
	return doc, err
}

// spellOutConstantFactor writes the factor that an empty list stands for, so that further ones do not replace it.
func (e *editor) spellOutConstantFactor() ([]byte, bool) {
	list := child(e.root, "factors")
	if len(list.items) > 0 {
		return e.text, true
	}
	inside := e.offset(list) + len("[")
	return e.replace(inside, inside, constantFactor), e.startsWithBracket(list)
}

// SetAccess returns the document of a space with another owner and visibility. An empty value leaves its key unchanged.
func SetAccess(doc []byte, owner, visibility string) ([]byte, error) {
	if _, err := ParseSpace(doc); err != nil {
		return nil, err
	}
	doc = bytes.TrimPrefix(doc, byteOrderMark)

	for _, entry := range []struct{ key, value string }{{"visibility", visibility}, {"owner", owner}} {
		e, err := newEditor(doc)
		if err != nil {
			return nil, err
		}
		if entry.value != "" {
			doc = e.setText(entry.key, entry.value)
		}
	}
	_, err := ParseSpace(doc)
	return doc, err
}

// setText returns the document with a top-level key set to a string.
func (e *editor) setText(key, value string) []byte {
	entry := e.entry(key, jsonString(value))
	first := e.offset(e.root.keys[0])
	indent := strings.Repeat(" ", e.root.keys[0].column-1)

	switch i := e.root.keyIndex(key); {
	case i < 0 && e.isFlow(e.root):
		return e.replace(first, first, entry+", ")
	case i < 0:
		return e.replace(first, first, entry+e.newline()+indent)
	case e.isFlow(e.root):
		return applyEdits(e.text, []textEdit{e.rewriteEntry(e.root, key, key, jsonString(value))})
	default: // in block style, the old value may have several lines
		from := e.offset(e.root.keys[i])
		return e.replace(from, e.lineEnd(e.lastLineOfEntry(e.line(from), indent)), entry+e.newline())
	}
}

// appendItem returns the document with a further item in a list that is not empty.
func (e *editor) appendItem(list *node, item string) ([]byte, bool) {
	change := listEdit{op: appendEntry, index: len(list.items) - 1}
	if e.startsWithBracket(list) {
		return e.editFlow(list, change, item)
	}
	return e.editBlock(list, change, item)
}
