package api

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

func TestStreamedRowsEndWithTheServersReason(t *testing.T) {
	many := strings.Repeat("a,row\n", 100_000)
	reason := string(FailureLine(NewProblem(http.StatusUnprocessableEntity, "query: no memory"+strings.Repeat("\x01", 1<<20))))
	for name, c := range map[string]struct {
		rows, last string
		end        error
		want       string
	}{
		"a whole result":            {rows: many, end: io.EOF},
		"rows that have the marker": {rows: many + reason, end: io.EOF},
		"a failure":                 {rows: many, last: reason, end: io.ErrUnexpectedEOF, want: "query: no memory"},
		"a failure after one row":   {rows: "a,row", last: reason, end: io.ErrUnexpectedEOF, want: "query: no memory"},
		"a lost connection":         {rows: many, end: io.ErrUnexpectedEOF, want: "the connection was closed"},
		"another error":             {rows: many, end: errors.New("reset by peer"), want: "reset by peer"},
	} {
		body := io.MultiReader(iotest.HalfReader(strings.NewReader(c.rows+c.last)), iotest.ErrReader(c.end))
		rows, err := io.ReadAll(newStreamedRows(io.NopCloser(body)))
		if string(rows) != c.rows || (err == nil) != (c.want == "") || (err != nil && !strings.HasPrefix(err.Error(), c.want)) {
			t.Errorf("%s: %d of %d bytes, %.80v", name, len(rows), len(c.rows), err)
		}
	}
}
