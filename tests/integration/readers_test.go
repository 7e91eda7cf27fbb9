package integration

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"hone/server/web"
)

// statedReaders returns the lines of testdata/readers.txt: who may read each route, page and table.
func statedReaders(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("testdata/readers.txt")
	noError(t, err)

	stated := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			stated[strings.Join(words[1:], " ")] = words[0]
		}
	}
	return stated
}

// servedRoutes returns the server's routes and pages, as "METHOD PATH".
func servedRoutes(g *guarded) (routes []string) {
	var document struct{ Paths map[string]map[string]any }
	noError(g.t, json.Unmarshal([]byte(g.wants(200, "", "GET /openapi.json", "")), &document))
	for path, methods := range document.Paths {
		for method := range methods {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	for _, page := range web.Pages() {
		routes = append(routes, "GET "+strings.TrimSuffix(page, "{$}"))
	}
	slices.Sort(routes)
	return routes
}

// servedTables returns the tables that an operator sees: those of a team's space as SPACE.NAME, and those of all spaces.
func servedTables(g *guarded, x *team) (tables []string) {
	const query = `SELECT replace(table_schema, '~space', 'SPACE') || '.' || table_name FROM information_schema.tables
		WHERE table_schema IN ('main', '~space') AND NOT starts_with(table_name, '_')`
	listed, err := g.client.SQL(g.ctx, x.expand(query), 0)
	noError(g.t, err)
	for _, row := range listed.Rows {
		tables = append(tables, fmt.Sprint(row[0]))
	}
	return tables
}

// checkStatedReaders requires a line in testdata/readers.txt for all that the server offers, and checks that the line is
// true. findsNothing searches all of them for private data, which is all that filtered promises.
func checkStatedReaders(g *guarded, outsider string, private, public *team) {
	g.t.Helper()
	stated := statedReaders(g.t)
	for _, name := range append(servedRoutes(g), servedTables(g, private)...) {
		readers, _, _ := strings.Cut(stated[name], ",")
		delete(stated, name)

		request := private.url(name)
		namesResource := request != public.url(name)
		if !strings.Contains(name, " ") { // a table
			request = "GET /v1/sql?q=FROM+" + strings.Replace(name, "SPACE", private.expand("~space"), 1)
			namesResource = strings.HasPrefix(name, "SPACE.")
		}
		body := "{}"
		if strings.HasPrefix(request, "GET") {
			body = ""
		}

		var isTrue bool
		switch readers {
		case "owner":
			response, _ := g.send(outsider, request, body)
			isTrue = namesResource && response.StatusCode >= http.StatusBadRequest
		case "filtered":
			isTrue = !namesResource
		case "staff":
			response, _ := g.send(private.token, request, body)
			isTrue = response.StatusCode == http.StatusForbidden
		case "everybody":
			_, text := g.send(private.token, request, body)
			isTrue = !namesResource && !hush.MatchString(text)
		default:
			g.t.Errorf("who may read %s? State it in testdata/readers.txt", name)
			continue
		}
		if !isTrue {
			g.t.Errorf("testdata/readers.txt states %q for %s, which does not hold", readers, name)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(stated)) {
		g.t.Errorf("the server has no %s: remove it from testdata/readers.txt", name)
	}
}
