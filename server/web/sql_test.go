package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/server/sqlconsole"
	"hone/tests/long"
)

// newSQLUI returns a UI whose API has the given number of tables, and gives any other query the response of respond.
// queries collects those queries.
func newSQLUI(tables int, respond func(*http.Request) any) (h *Handler, f *fakeAPI, queries *[]api.Query) {
	var schema api.Table
	for i := range tables {
		columns := []any{map[string]any{"name": fmt.Sprintf("column_%d_", i), "type": "VARCHAR", "comment": nil}}
		schema.Rows = append(schema.Rows, []any{map[string]any{"name": fmt.Sprintf("s%d.samples", i), "comment": nil, "columns": columns}})
	}

	queries = new([]api.Query)
	h, f = newUI(map[string]any{"POST /v1/sql": func(_ http.ResponseWriter, r *http.Request) any {
		var q api.Query
		if _ = json.NewDecoder(r.Body).Decode(&q); q.Query == sqlconsole.SchemaQuery {
			return schema
		}
		*queries = append(*queries, q)
		return respond(r)
	}})
	return h, f, queries
}

func oneRow(*http.Request) any { return api.Table{Columns: []string{"n"}, Rows: [][]any{{1}}} }

func sqlPage(query string) string { return "/sql?q=" + url.QueryEscape(query) }

func TestAQueryRunsOncePerPageLoadAndSeesTheLatestSequence(t *testing.T) {
	h, f, queries := newSQLUI(1, oneRow)
	f.set("GET /v1/node", api.Node{Name: "n1", Leader: "n1", Sequence: 7})
	expect(t, visit(h, sqlPage("SELECT\r\n1"), nil), http.StatusOK, "<h2>1 row</h2>", "!data-live")
	expect(t, visit(h, sqlPage("SELECT 1"), nil, "Accept", eventStream), http.StatusOK, "event: reload")
	if want := []api.Query{{Query: "SELECT\n1", AtLeast: 7}}; !slices.Equal(*queries, want) {
		t.Errorf("the queries are %v, want %v", *queries, want)
	}
}

func TestALinkOnAnotherSiteDoesNotRunItsQuery(t *testing.T) {
	for site, want := range map[string]int{"cross-site": 0, "same-site": 0, "same-origin": 1, "none": 1} {
		h, _, queries := newSQLUI(1, oneRow)
		expect(t, visit(h, sqlPage("SELECT 1"), nil, "Sec-Fetch-Site", site), http.StatusOK, ">SELECT 1</textarea>", []string{"has not been run", "1 row"}[want])
		if len(*queries) != want {
			t.Errorf("%s: %d queries, want %d", site, len(*queries), want)
		}
	}
}

func TestAQueryWithoutAResultSaysWhyAndIsKept(t *testing.T) {
	for want, respond := range map[string]func(*http.Request) any{
		"This role may not read": func(*http.Request) any { return api.NewProblem(http.StatusForbidden, "this role may not read") },
		"It ran for longer than 30s": func(r *http.Request) any {
			time.Sleep(31 * time.Second) // longer than other pages wait
			if r.Context().Err() != nil {
				return api.ProblemFrom(r.Context().Err())
			}
			return api.NewProblem(http.StatusUnprocessableEntity, "query: it ran for longer than 30s")
		},
		"The server did not finish the query in time": func(r *http.Request) any {
			<-r.Context().Done()
			return api.ProblemFrom(r.Context().Err())
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, _, _ := newSQLUI(1, respond)
			expect(t, visit(h, sqlPage("SELECT 1"), nil), http.StatusOK, want, ">SELECT 1</textarea>", "s0.samples", "!Download CSV", "!data-live")
		})
	}
}

func TestWithoutALeaderAQueryReadsTheNodesOwnTables(t *testing.T) {
	h, f, _ := newSQLUI(1, oneRow)
	f.set("GET /v1/node", api.Node{Name: "n2"})
	expect(t, visit(h, sqlPage("SELECT 1"), nil), http.StatusOK, "The cluster has no leader", "1 row")
}

func TestALargeResultGivesASmallPage(t *testing.T) {
	long.Medium(t)
	for name, test := range map[string]struct {
		rows, columns, characters int
		want                      string
	}{
		"many rows":    {10_000, 1, 1, "The first 1,000 of 10,000 rows"},
		"many columns": {200, 2000, 1, "The first 13 of 200 rows"},
		"long values":  {200, 1, 20_000, "The CSV file has the rest."},
	} {
		row := slices.Repeat([]any{strings.Repeat("é", test.characters)}, test.columns)
		h, _, _ := newSQLUI(1, func(*http.Request) any {
			return api.Table{Columns: slices.Repeat([]string{"c"}, test.columns), Rows: slices.Repeat([][]any{row}, test.rows)}
		})
		w := visit(h, sqlPage("SELECT 1"), nil)
		if expect(t, w, http.StatusOK, test.want, "Download the CSV file for the rest.", "!\uFFFD"); w.Body.Len() > 1_200_000 {
			t.Errorf("%s: the page has %d bytes", name, w.Body.Len())
		}
	}
}

func TestOfManyTablesOnlyThoseInTheQueryListTheirColumns(t *testing.T) {
	h, _, _ := newSQLUI(150, oneRow)
	expect(t, visit(h, "/sql", nil), http.StatusOK, "column_149_", "!<details open")
	h, _, _ = newSQLUI(151, oneRow)
	expect(t, visit(h, sqlPage("FROM (FROM s10.samples)"), nil), http.StatusOK, "s150.samples", "column_10_", "!column_0_", "<details open")
}

func TestAQueryIsShownAsACommandOnlyIfThatDoesTheSame(t *testing.T) {
	h, _, _ := newSQLUI(1, oneRow)
	expect(t, visit(h, sqlPage("SELECT 1"), nil), http.StatusOK, "<code>hone sql &#39;SELECT 1&#39;<")
	expect(t, visit(h, sqlPage("SELECT 1 -- one\n+ 1"), nil), http.StatusOK, "<code>hone sql<")
}
