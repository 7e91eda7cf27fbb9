package ingest

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"encoding/json/jsontext"
)

// jsonSpace has the bytes that JSON allows between tokens.
const jsonSpace = " \t\r\n"

// rowDecoder reads the JSON of one row at a time. It rejects invalid UTF-8 and lone surrogates.
type rowDecoder struct {
	jsontext.Decoder
	row   []byte
	input bytes.Buffer // jsontext reads this type in place
}

// allowDuplicates leaves duplicate keys to the builder, which finds them without allocating.
var allowDuplicates = jsontext.AllowDuplicateNames(true)

// begin starts to read a row.
func (d *rowDecoder) begin(row []byte) {
	d.row = row
	d.input = *bytes.NewBuffer(row)
	d.Reset(&d.input, allowDuplicates)
}

// readObject calls readValue for each key of the next object. That function must read the key's value.
func (d *rowDecoder) readObject(readValue func(key []byte) error) error {
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != '}' {
		key, err := d.ReadValue()
		if err != nil {
			return err
		}
		if err := readValue(unquote(key)); err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return err
}

// expectEnd returns an error if data follows the row.
func (d *rowDecoder) expectEnd() error {
	if rest := bytes.TrimLeft(d.row[d.InputOffset():], jsonSpace); len(rest) > 0 {
		return fmt.Errorf("not JSON: expected the end of the line at byte %d", len(d.row)-len(rest)+1)
	}
	return nil
}

// explain words a syntax error for the client, and returns any other error as it is.
func (d *rowDecoder) explain(err error) error {
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	if !isSyntax {
		return err
	}
	position := syntax.ByteOffset + 1
	rest := bytes.TrimPrefix(d.row[syntax.ByteOffset:], []byte("-"))
	if bytes.HasPrefix(rest, []byte("NaN")) || bytes.HasPrefix(rest, []byte("Infinity")) {
		return fmt.Errorf("NaN and Infinity are not JSON at byte %d (write null where there is no number)", position)
	}
	return fmt.Errorf("not JSON: %w at byte %d", syntax.Err, position)
}

// unquote returns the text of a valid string. It allocates only for a string with escapes.
func unquote(value jsontext.Value) []byte {
	if bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, value) // the decoder has validated it
	return text
}

// numberOf returns a valid number. Overflow gives an infinity, which the builder rejects.
func numberOf(value jsontext.Value) float64 {
	number, _ := strconv.ParseFloat(string(value), 64)
	return number
}
