// Package usertext turns the bytes of a user's file into text. It reads UTF-8, and UTF-16 with a byte order mark.
//
// It refuses every other encoding, because the bytes do not tell which one a file has. Libraries that guess turn the
// French "pièce" of a short Windows-1252 table into the Czech "pičce", and misread UTF-8 that has few accents.
package usertext

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding matches the errors for a text in another encoding.
var ErrEncoding = errors.New(`is not UTF-8: save the file as UTF-8 (in Excel, as "CSV UTF-8"; ` +
	`in R, with fileEncoding = "UTF-8"; in PowerShell, with -Encoding utf8)`)

// Unchecked returns the text without its byte order mark, and passes on any bytes that are not UTF-8. It suits callers
// that only recognise a format, or search a log. All others use [NewReader] or [Decode].
func Unchecked(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// NewReader returns the text as UTF-8. Reading fails with [ErrEncoding] at the first line that has another encoding.
func NewReader(r io.Reader) io.Reader { return newValidator(Unchecked(r)) }

// Decode is [NewReader] for a whole file. With an error, it returns the text of [Unchecked].
func Decode(content []byte) ([]byte, error) {
	text, _ := io.ReadAll(Unchecked(bytes.NewReader(content))) // reading from memory cannot fail
	_, err := io.Copy(io.Discard, newValidator(bytes.NewReader(text)))
	return text, err
}

// validator passes on UTF-8, and counts the lines for its error.
type validator struct {
	text io.Reader
	line int
	err  error
}

func newValidator(text io.Reader) *validator {
	return &validator{text: transform.NewReader(text, encoding.UTF8Validator), line: 1}
}

// Read implements io.Reader.
func (v *validator) Read(p []byte) (int, error) {
	if v.err != nil { // a buffered reader may ask again, and must not get the rest of the text
		return 0, v.err
	}
	n, err := v.text.Read(p)

	// A zero byte is valid UTF-8, but in a text it is a part of UTF-16 that lacks its byte order mark.
	valid, _, hasZero := bytes.Cut(p[:n], []byte{0})
	v.line += bytes.Count(valid, []byte("\n"))
	switch {
	case hasZero:
		v.err = fmt.Errorf("line %d has a zero byte: remove it. If it has many, the text %w", v.line, ErrEncoding)
	case errors.Is(err, encoding.ErrInvalidUTF8):
		v.err = fmt.Errorf("line %d %w", v.line, ErrEncoding)
	default:
		return n, err
	}
	return len(valid), v.err
}
