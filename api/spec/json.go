package spec

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"unicode/utf8"
)

// jsonReader reads a JSON document token by token, to check the depth on the way and record each value's position.
type jsonReader struct {
	errorList
	doc     []byte
	decoder *json.Decoder
	// offset, line and column track the start of the last token, so that all positions take one pass over the document.
	offset, line, column int
}

// parseJSON parses a document to a tree of nodes, each with its line and column.
func parseJSON(doc []byte) (*node, error) {
	r := &jsonReader{doc: doc, decoder: json.NewDecoder(bytes.NewReader(doc)), line: 1, column: 1}

	// Check the syntax of the whole document first, for the offset of an error.
	var raw json.RawMessage
	if err := json.Unmarshal(doc, &raw); err != nil {
		offset := len(doc)
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok && int(syntax.Offset) < len(doc) {
			offset = max(int(syntax.Offset)-1, 0) // Offset includes the offending byte
		}
		return nil, errorAt(position(doc, offset), "", "this is not JSON: %s", err)
	}

	r.decoder.UseNumber()
	root, err := r.value(0)
	if err != nil && r.errs == nil { // an error that value has not recorded itself
		r.reject(position(doc, int(r.decoder.InputOffset())), "", "", "this is not JSON: %s", err)
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	return root, nil
}

// skipToToken advances the position to the start of the next token: past what the decoder has consumed, and then past
// white space and separators.
func (r *jsonReader) skipToToken() {
	end := int(r.decoder.InputOffset())
	for r.offset < end {
		r.step()
	}
	for r.offset < len(r.doc) && bytes.IndexByte([]byte(" \t\r\n,:"), r.doc[r.offset]) >= 0 {
		r.step()
	}
}

// step advances the position by one character.
func (r *jsonReader) step() {
	c, size := utf8.DecodeRune(r.doc[r.offset:])
	r.offset += size
	r.column++
	if c == '\n' {
		r.line++
		r.column = 1
	}
}

func (r *jsonReader) position() *node { return &node{line: r.line, column: r.column} }

// errTooDeep only ends the recursion. The error for the user is recorded in the reader's errorList.
var errTooDeep = errors.New("too deep")

// value reads the next value and all that it contains. depth is the number of lists and mappings around it.
func (r *jsonReader) value(depth int) (*node, error) {
	r.skipToToken()
	n := r.position()
	token, err := r.decoder.Token()
	if err != nil {
		return nil, err
	}

	switch token := token.(type) {
	case nil:
		n.kind = null
	case bool:
		n.kind = boolean
		n.text = strconv.FormatBool(token)
	case json.Number:
		n.kind = number
		n.text = token.String()
	case string:
		n.kind = text
		n.text = token
	case json.Delim:
		if depth == maxDepth {
			r.reject(n, "", "", "lists and mappings nest more than %d deep", maxDepth)
			return nil, errTooDeep
		}

		n.kind = sequence
		if token == '{' {
			n.kind = mapping
		}

		for r.decoder.More() {
			if n.kind == mapping {
				key, err := r.value(depth + 1)
				if err != nil {
					return nil, err
				}
				n.keys = append(n.keys, key)
			}

			item, err := r.value(depth + 1)
			if err != nil {
				return nil, err
			}
			n.items = append(n.items, item)
		}

		// Consume the closing bracket.
		if _, err := r.decoder.Token(); err != nil {
			return nil, err
		}
		if n.kind == mapping {
			r.rejectDuplicateKeys(n)
		}
	}

	return n, nil
}
