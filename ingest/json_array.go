package ingest

import (
	"encoding/json"
	"errors"
	"io"
)

// decodeList reads a JSON array of rows, each in the same form as an NDJSON line. It returns the reader's error,
// errTooManyRows, or a *malformedError.
func decodeList(r io.Reader, b *builder) error {
	limit := &rowLimitReader{r: r}
	decoder := json.NewDecoder(limit)
	if first, err := decoder.Token(); err != nil || first != json.Delim('[') {
		return listError(err, "expected a list of rows: [{...}, {...}]")
	}

	var rows rowDecoder
	for row := 1; decoder.More(); row++ {
		var text json.RawMessage
		err := decoder.Decode(&text)
		if errors.Is(err, errLongRow) || len(text) > maxLine {
			return longRowError(row)
		}
		if err != nil {
			return listError(err, location(row, "")+": not JSON")
		}

		limit.start = decoder.InputOffset()
		if err := b.addJSONRow(&rows, text, row); err != nil {
			return err
		}
	}

	if _, err := decoder.Token(); err != nil {
		return listError(err, "the list does not end")
	}
	if _, err := decoder.Token(); err != io.EOF {
		return listError(err, "trailing data after the list")
	}
	return nil
}

// listError returns a *malformedError with the given message, unless err is an I/O error.
func listError(err error, message string) error {
	_, syntax := errors.AsType[*json.SyntaxError](err)
	if err == nil || syntax || errors.Is(err, errLongRow) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) {
		return malformedf("body", "%s", message)
	}
	return err
}
