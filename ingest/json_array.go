package ingest

import (
	"encoding/json/jsontext"
	"errors"
	"io"
)

// decodeList reads a JSON array of rows, each in the same form as an NDJSON line. It returns the reader's error,
// errTooManyRows, or a *malformedError.
func decodeList(r io.Reader, b *builder) error {
	limit := &rowLimitReader{r: r}
	decoder := jsontext.NewDecoder(limit, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if first, err := decoder.ReadToken(); err != nil || first.Kind() != '[' {
		return listError(err, "expected a list of rows: [{...}, {...}]")
	}

	var rows rowDecoder
	for row := 1; decoder.PeekKind() != ']'; row++ {
		text, err := decoder.ReadValue()
		switch {
		case errors.Is(err, errLongRow), len(text) > maxLine:
			return longRowError(row)
		case errors.Is(err, io.ErrUnexpectedEOF):
			return listError(err, location(row, "")+": the list does not end")
		case err != nil:
			return listError(err, location(row, "")+": not JSON")
		}

		limit.start = decoder.InputOffset()
		if err := b.addJSONRow(&rows, text, row); err != nil {
			return err
		}
	}

	_, _ = decoder.ReadToken() // PeekKind has seen it
	if _, err := decoder.ReadToken(); err != io.EOF {
		return listError(err, "trailing data after the list")
	}
	return nil
}

// listError returns a *malformedError with the given message, unless err is an I/O error.
func listError(err error, message string) error {
	_, syntax := errors.AsType[*jsontext.SyntacticError](err)
	if err == nil || syntax || errors.Is(err, errLongRow) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) {
		return malformedf("body", "%s", message)
	}
	return err
}
