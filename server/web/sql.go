package web

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/server/sqlconsole"
)

const (
	// queryTimeout exceeds the API's time limit of a query, whose message names a remedy. It is below the usual timeout
	// of a proxy.
	queryTimeout = 50 * time.Second

	// A result is shown up to maxResultRows rows or about maxResultBytes of HTML, of which a cell's tags count as
	// cellBytes.
	maxResultRows  = 1000
	maxResultBytes = 1 << 20
	cellBytes      = 40
	// A value of more than briefValue characters is folded, and one of more than maxValue is cut.
	briefValue = 80
	maxValue   = 10_000
)

type sqlView struct {
	Query string
	// Foreign is set if the query was not run, because another site linked to it.
	Foreign bool
	Result  *sqlResult
	// CSV is the URL of all rows.
	CSV string
	// Problem says why there is no Result.
	Problem string
	// Schema is the result of [sqlconsole.SchemaQuery].
	Schema deferred[api.Table]
}

// Mentions reports whether the query contains a table's name.
func (v *sqlView) Mentions(table string) bool {
	return slices.Contains(strings.FieldsFunc(v.Query, func(r rune) bool {
		return strings.ContainsRune(" \t\n(),;", r)
	}), table)
}

// sqlResult is the part of a query's result that the page shows.
type sqlResult struct {
	api.Table
	Shown [][]sqlCell
	// Numeric marks the columns that have numbers.
	Numeric []bool
}

type sqlCell struct {
	// Brief is the beginning of Text, if that is long or has several lines.
	Text, Brief string
	Null, Cut   bool
}

// loadSQL runs the query in the parameter q, and lists the tables.
func loadSQL(r *request) (page, error) {
	// No update follows, so the page waits for its deferred parts.
	ctx, cancel := context.WithTimeout(r.transport.visitor.Context(), queryTimeout)
	loader := &deferredLoader{ctx: ctx, cancel: cancel}
	defer loader.wait()

	v := sqlView{Query: strings.ReplaceAll(r.query("q"), "\r\n", "\n")} // a form sends line breaks as CRLF
	p := page{Title: "SQL", Script: "sql.js", Command: command("sql"), Data: &v}
	v.Schema.load(loader, func(ctx context.Context) (api.Table, error) {
		return cached(ctx, r, revisionAt(r.node.Sequence), []any{"schema"},
			func(ctx context.Context) (api.Table, error) {
				return r.API.SQL(ctx, sqlconsole.SchemaQuery, r.node.Sequence)
			})
	})

	// The origin check admits every link. Another site could otherwise keep the server busy with the visitor's
	// credentials, or infer data from the time that its queries take.
	site := r.Header.Get("Sec-Fetch-Site")
	v.Foreign = v.Query != "" && (site == "cross-site" || site == "same-site")
	if v.Foreign || v.Query == "" {
		return p, nil
	}

	table, err := r.API.SQL(ctx, v.Query, r.node.Sequence)
	if err != nil {
		v.Problem = strings.TrimPrefix(api.ProblemFrom(err).Detail, "query: ")
		if ctx.Err() != nil {
			v.Problem = "the server did not finish the query in time, because it is busy: try again later"
		}
		return p, nil
	}

	route := "/v1/sql?q=" + url.QueryEscape(v.Query)
	v.Result = firstRows(table)
	v.CSV = route + "&format=csv"
	p.JSON = route + "&format=json"
	if table.Truncated {
		p.JSON = route + "&format=ndjson"
	}

	// A command has one line, on which a comment would hide the rest of the query, and a leading one would be a flag.
	if v.Query == humanize.Printable(v.Query) && v.Query[0] != '-' {
		p.Command = command("sql", v.Query)
	}
	return p, nil
}

// The last byte of a response of serveCSV.
const (
	csvComplete   = "0"
	csvIncomplete = "1"
)

// serveCSV sends all rows of the query q to the page's script, and then a byte that says whether they are complete. The
// API aborts a result that fails, and a browser then discards the last line, which has the reason.
func (h *Handler) serveCSV(w http.ResponseWriter, r *http.Request) {
	query := r.Clone(r.Context())
	query.Method = http.MethodGet
	query.URL = &url.URL{Path: "/v1/sql", RawQuery: r.URL.RawQuery}
	query.RequestURI = query.URL.RequestURI()
	query.Header.Del("Accept-Encoding")

	defer func() {
		switch cause := recover(); cause {
		case nil:
			_, _ = io.WriteString(w, csvComplete) // the client may have disconnected
		case http.ErrAbortHandler:
			_, _ = io.WriteString(w, csvIncomplete)
		default:
			panic(cause)
		}
	}()
	h.serveAPI(withoutLength{w}, query)
}

// withoutLength lets a response grow beyond the length that a relayed one has declared.
type withoutLength struct{ http.ResponseWriter }

func (w withoutLength) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

func (w withoutLength) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// firstRows formats as many rows as fit on a page, and at least one.
func firstRows(table api.Table) *sqlResult {
	result := &sqlResult{Table: table, Numeric: make([]bool, len(table.Columns))}
	size := 0
	for _, row := range table.Rows {
		if len(result.Shown) == maxResultRows || size > maxResultBytes {
			break
		}

		cells := make([]sqlCell, len(row))
		for i, value := range row {
			if _, ok := value.(json.Number); ok {
				result.Numeric[i] = true
			}
			cells[i] = newSQLCell(value)
			size += cellBytes + len(cells[i].Text)
		}
		result.Shown = append(result.Shown, cells)
	}

	return result
}

func newSQLCell(value any) sqlCell {
	text := sqlconsole.Format(value)
	c := sqlCell{Text: fmt.Sprintf("%.*s", maxValue, text), Null: value == nil}
	c.Cut = len(c.Text) < len(text)
	if brief := fmt.Sprintf("%.*s", briefValue, text); brief != text || strings.Contains(text, "\n") {
		c.Brief = brief + "…"
	}
	return c
}
