package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// marker is in every name and text of the person whose data is erased. It begins every result of markerOf.
const marker = "person-of-"

// markerCarriers send the marker through every route that takes data about a person. They run in order.
var markerCarriers = []struct {
	routes []string
	send   func(e erasing)
}{
	{
		routes: []string{"PUT /v1/staging/{worker}/{unit}/{name}", "POST /v1/operations", "POST /v1/datasets/{name}/import"},
		send:   func(e erasing) { e.load("field") }, // as the name and as the content of a file
	},
	{
		routes: []string{"GET /v1/workers", "GET /v1/gate-machines"},
		send: func(e erasing) { // in a generated sample, and in a gate's reason
			e.generate("made", "")
			e.generate("abandoned", "max_attempts: 1, gates: [{names: {reference: field}}]")
		},
	},
	{
		routes: []string{"POST /v1/datasets"},
		send:   func(e erasing) { e.expect("dataset publish mixture --from field@1 --from made@1", 0) },
	},
	{
		routes: []string{"POST /v1/outcomes", "POST /v1/models/{line}/{version}/seal"},
		send: func(e erasing) {
			byName := fmt.Sprintf(`{"example": %q, "correct": false}`, markerOf("field"))
			e.post("/v1/outcomes?space=people&model=net@1&eval_set=field@1&observed_by=line", byName)

			byGroup := `{"example": "clip-7-frame", "group": "person-of-clip", "correct": true}`
			others := `{"example": "other-frame", "group": "another", "correct": true}`
			for _, run := range []string{"first", "second"} { // the seal voids the first post
				e.post("/v1/outcomes?space=people&model=net@1&eval_set=clips&observed_by=line&run="+run, byGroup, others)
			}
			e.post("/v1/outcomes?space=people&model=net@2&eval_set=clips", `{"example": "clip-7-frame", "correct": true}`)
			e.expect("model seal net@1 --rows 3", 0)
		},
	},
	{
		routes: []string{"POST /v1/scores"},
		send: func(e erasing) {
			score := `{"sample": %q, "example": %q, "score": 1}`
			e.post("/v1/scores?space=people&model=net@3", fmt.Sprintf(score, digestOfMarker("field"), markerOf("field")))
			other := e.query("SELECT min(digest) FROM people.samples WHERE example = 'a of field'")
			e.post("/v1/scores?space=people&model=net@4", fmt.Sprintf(score, other, markerOf("score")))
		},
	},
	{
		routes: []string{"POST /v1/observations"},
		send: func(e erasing) {
			e.post("/v1/observations?space=people",
				`{"example": "person-of-visit", "light": "person-of-a-new-value"}`,
				`{"example": "visit", "group": "person-of-site", "light": "low"}`,
				`{"example": "other-visit", "light": "low"}`)
		},
	},
	{
		routes: []string{"POST /v1/spaces/{name}/label-requests", "POST /v1/spaces/{name}/labels", "POST /v1/datasets/{name}/answers"},
		send: func(e erasing) {
			e.requestLabels(api.LabelQuestion{Name: "plain"}, markerOf("label"), "clip-7-frame", "other-frame")
			e.requestLabels(api.LabelQuestion{Name: "queued", Dataset: "field", Version: 1}, markerOf("field"), "a of field")
			note := json.RawMessage(`{"note": "person-of-note"}`)
			_, err := e.client.RecordLabels(e.ctx, "people", api.Labels{Author: "ann", Labels: []api.Label{
				{Example: markerOf("label"), Class: "x"},
				{Example: "clip-7-frame", Annotation: note},
				{Example: "other-frame", Class: "x"},
				{Example: markerOf("field") + "@field@1", Class: "x"},
				{Example: "a of field@field@1", Class: "x"},
			}})
			noError(e.t, err)
			_, err = e.client.PublishAnswers(e.ctx, "field")
			noError(e.t, err)
		},
	},
	{
		routes: []string{"POST /v1/assets"},
		send: func(e erasing) {
			dir := e.t.TempDir()
			noError(e.t, os.WriteFile(filepath.Join(dir, "letter.txt"), []byte(markerOf("asset")), 0o600))
			e.expect("asset import "+dir+" --license CC0-1.0", 0)
		},
	},
	{
		routes: []string{"POST /v1/sql", "POST /v1/outcomes/delete", "POST /v1/samples/erase"},
		send: func(e erasing) { // in conditions, also in those of failed requests
			e.query("SELECT count(*) FROM people.outcomes WHERE example = 'person-of-query'")
			e.send(http.MethodPost, "/v1/sql", `{"query": "SELECT \"person-of-mistake\""}`)
			e.send(http.MethodPost, "/v1/outcomes/delete", `{"space": "people", "where": "\"person-of-mistake\"", "reason": "r"}`)
			e.send(http.MethodPost, "/v1/samples/erase", `{"space": "people", "where": "example = 'person-of-no'", "reason": "r"}`)
		},
	},
}

// routesWithoutPersonalData are the other routes that take data, each under the reason why an erasure need not reach it.
var routesWithoutPersonalData = map[string][]string{
	"it stores nothing": {
		"POST /v1/samples", "POST /v1/samples/descriptions", "POST /v1/repetitions", "POST /v1/campaigns/{name}/simulate",
		"POST /v1/campaigns/{name}/rounds/{number}/replay", "POST /v1/cluster/verify", "POST /v1/webhooks/{name}/test",
		"POST /v1/spaces/{name}/label-requests/{request}/reservations",
	},
	"it takes a definition or a setting": {
		"POST /v1/spaces", "POST /v1/spaces/{name}/classes", "POST /v1/policies", "POST /v1/campaigns", "POST /v1/experiments",
		"POST /v1/campaigns/{name}/keys", "POST /v1/campaigns/{name}/propose", "POST /v1/campaigns/{name}/rounds/{number}/amend",
		"POST /v1/budgets", "POST /v1/webhooks/{name}", "POST /v1/models/{line}/{version}/trained-on",
		"POST /v1/models/{line}/{version}/training", "POST /v1/models/{line}/{version}/choose",
		"POST /v1/campaigns/{name}/rounds/{number}/visits",
	},
	"it takes names of resources, and a reason, which must not name a person": {
		"POST /v1/assets/withdraw", "POST /v1/samples/withdraw", "POST /v1/lake/collect",
		"POST /v1/alerts/{id}", "POST /v1/loops/{name}",
		"POST /v1/campaigns/{name}/close", "POST /v1/campaigns/{name}/deadline", "POST /v1/campaigns/{name}/delete",
		"POST /v1/campaigns/{name}/extend", "POST /v1/campaigns/{name}/gates", "POST /v1/campaigns/{name}/pause",
		"POST /v1/campaigns/{name}/policy", "POST /v1/campaigns/{name}/priority", "POST /v1/campaigns/{name}/resume",
		"POST /v1/campaigns/{name}/review", "POST /v1/campaigns/{name}/space",
		"POST /v1/campaigns/{name}/rounds/{number}/approve", "POST /v1/campaigns/{name}/rounds/{number}/reject",
		"POST /v1/datasets/{name}/delete", "POST /v1/datasets/{name}/{version}/retire", "POST /v1/models/{line}/{version}/unseal",
		"POST /v1/policies/{name}/ban", "POST /v1/policies/{name}/unban", "POST /v1/policies/{name}/pin",
		"POST /v1/policies/{name}/unpin", "POST /v1/policies/{name}/promote", "POST /v1/policies/{name}/rollback",
		"POST /v1/policies/{name}/withdraw", "POST /v1/spaces/{name}/retarget", "POST /v1/spaces/{name}/rollback",
		"POST /v1/workers/{name}/drain", "POST /v1/workers/{name}/hold", "POST /v1/workers/{name}/release",
		"POST /v1/workers/{name}/withdraw", "POST /v1/workers/{name}/code",
	},
	"it is about the cluster's nodes or users": {
		"POST /v1/cluster/ca", "POST /v1/cluster/clock", "POST /v1/cluster/members", "POST /v1/cluster/members/{name}/vote",
		"POST /v1/cluster/transfer", "POST /v1/owners", "POST /v1/session", "POST /v1/session/code", "POST /v1/sso",
		"POST /v1/tokens", "POST /v1/tokens/{token}/revoke",
	},
	"docs/reference/deletion.md says how to delete it": {"POST /v1/spaces/{name}/code/{generator}"},
}

// post posts rows as NDJSON.
func (e erasing) post(path string, rows ...string) {
	e.t.Helper()
	body := strings.NewReader(strings.Join(rows, "\n"))
	response, err := http.Post(e.server+path, "application/x-ndjson", body)
	noError(e.t, err)
	defer response.Body.Close()

	if response.StatusCode/100 != 2 {
		e.t.Fatalf("POST %s: %v", path, api.ReadProblem(response))
	}
}

func (e erasing) requestLabels(question api.LabelQuestion, examples ...string) {
	e.t.Helper()
	_, err := e.client.RequestLabels(e.ctx, "people", api.NewLabelRequest{LabelQuestion: question, Examples: examples})
	noError(e.t, err)
}

// C35: a new route that takes data must either carry the marker, or have a reason not to.
func TestEveryRouteThatTakesDataIsClassifiedForErasureC35(t *testing.T) {
	unused := map[string]bool{}
	for _, carrier := range markerCarriers {
		for _, route := range carrier.routes {
			unused[route] = true
		}
	}
	for _, routes := range routesWithoutPersonalData {
		for _, route := range routes {
			unused[route] = true
		}
	}

	var document struct{ Paths map[string]map[string]any }
	noError(t, json.Unmarshal(openAPI(t), &document))
	for path, methods := range document.Paths {
		for method := range methods {
			route := strings.ToUpper(method) + " " + path
			if !unused[route] && !slices.Contains([]string{"get", "head", "delete"}, method) {
				t.Errorf("%s: add it to markerCarriers or to routesWithoutPersonalData", route)
			}
			delete(unused, route)
		}
	}
	if len(unused) > 0 {
		t.Errorf("these routes do not exist: %q", lists.SortedKeys(unused))
	}
}

// C35: after the commands of docs/retention.md, no byte of the lake, of the node or of its log has the person's data.
func TestAnErasedMarkerIsInNoFileC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := newErasing(t, "--snapshot-every", "1s")
	for _, carrier := range markerCarriers {
		carrier.send(e)
	}

	search := func() []string {
		// The second name is known to be the person's only through the group of its outcomes.
		files := filesWith(t, marker, e.data("server"), e.data("server")+".log")
		return append(files, filesWith(t, "clip-7", e.data("server"))...)
	}
	e.await("the search to find every kind of file", func() error {
		found := strings.Join(search(), "\n")
		isMissing := func(kind string) bool { return !strings.Contains(found, kind) }
		return await.That(!slices.ContainsFunc([]string{".tar", ".parquet", ".duckdb", ".wal", ".snapshot", "tables.sql"}, isMissing), found)
	})

	erase := func(args ...string) { e.try("", 0, "", append(args, "--reason", "request 7", "--yes")...) }
	erase("sample", "erase", "--space", "people", "--where", `example LIKE 'person-of-%' OR "index" = 1 AND attempt = 0 AND example IS NULL`)
	erase("outcomes", "delete", "--space", "people", "--where", `"group" LIKE 'person-of-%'`)
	e.try("", 0, "", "asset", "withdraw", "letter", "--delete", "--reason", "request 7")
	e.expect("lake gc", 0)

	var left []string
	deadline := time.Now().Add(30 * time.Second) // the gates follow the purge within a second
	e.await("the purge", func() error {
		left = search()
		return await.That(len(left) == 0 || time.Now().After(deadline), left)
	})
	if len(left) > 0 {
		t.Errorf("these files still have the person's data: %q", left)
	}

	e.holds("list(example) = ['other-frame'] FROM people.outcomes")
	e.holds("list(DISTINCT example ORDER BY example) = ['other-frame', 'other-visit'] FROM people.observations")
	e.holds("list(example ORDER BY example) = ['a of field@field@1', 'other-frame'] FROM labels")
	e.kill("server")
	e.start("server")
	e.expect("dataset verify field@1", 0, "2 of 3", "verdict good")
}

// C35: an observation that was derived from an outcome has the evaluation set in its group.
func TestObservationsAreDeletedByTheirPostedGroupC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := erasing{signals{newCrew(t, patient(t))}}
	e.start("server")
	e.put([]byte("{name: people, factors: [{name: light, levels: [low, day]}]}"), nil, nil)
	e.post("/v1/outcomes?space=people&model=net@1&eval_set=field-1&observed_by=line",
		`{"example": "a", "group": "site/17", "correct": true}`, `{"example": "b", "group": "18", "correct": true}`)
	e.post("/v1/observations?space=people", `{"group": "site/18", "light": "low"}`)
	e.holds("count(*) = 3 FROM people.observations")

	for where, want := range map[string]int64{
		`"group" = 'site/17'`:          1,
		`"group" = 'field-1/site/17'`:  1,
		`"group" IN ('site/17', '18')`: 2,
		`"group" <> 'field-1/18'`:      2,
		`"group" NOT LIKE 'field-1/%'`: 1,
	} {
		request := api.DeleteRows{Space: "people", Table: "observations", Where: where, Delete: api.Delete{DryRun: true}}
		if d, err := e.client.DeleteRows(e.ctx, request); err != nil || d.Rows != want {
			t.Errorf("%s selects %d rows, want %d: %v", where, d.Rows, want, err)
		}
	}
}
