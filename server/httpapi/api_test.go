package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/loop"
	"hone/server/httpapi"
	"hone/server/httpapi/route"
	"hone/tests/await"
	"hone/tests/coordinatortest"
)

// Every route's happy path, and its main errors, each of which is a problem
// document with the status that it promises.
func TestRoutes(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound + "gates: [blank]\n")
		w.Work(w.Join("ann"), "ann")
		w.View.Set(func(v *coordinatortest.View) { v.Tables = map[string]api.Table{"_tallies": {}} })
		digest := coordinatortest.SampleDigest("c", loop.Name{Round: 1, Index: 17})
		other := coordinatortest.SampleDigest("c", loop.Name{Round: 1, Index: 3})

		unknown := loop.Digest{1}
		unit := loop.Unit{Campaign: "c", Round: 1, First: 0, Count: 10}.ID()
		wanted := func(digests ...loop.Digest) string {
			b, _ := json.Marshal(api.Wanted{Digests: digests})
			return string(b)
		}
		campaign := func(line string) string {
			return "space: lab\npolicy: plain\ngenerator: shapes\nsamples: 10\nname: d\n" + line
		}
		for _, c := range []struct {
			method, path, body string
			status             int
			want               string // a part of the body
		}{
			{"POST", "/v1/spaces", coordinatortest.SpaceDocument, 200, `{"name":"lab","version":1,"created":false}`},
			{"POST", "/v1/spaces", strings.Replace(coordinatortest.SpaceDocument, "0.25", "0.26", 1), 422, `"location":"4:`},
			{"POST", "/v1/spaces", "name: lab\nfactors: [", 422, `"location":"2:`},
			{"POST", "/v1/spaces", "", 400, "body"},
			{"POST", "/v1/spaces", strings.Replace(coordinatortest.SpaceDocument, "lab", "LAB", 1), 409, "upper and lower case"},
			{"POST", "/v1/spaces", strings.Repeat("#", route.MaxDocument+1), 413, ""},
			{"GET", "/v1/spaces", "", 200, `{"spaces":[{"name":"lab","version":1}]}`},
			{"GET", "/v1/spaces/lab", "", 200, `"document":"\nname: lab\n`},
			{"GET", "/v1/spaces/lab?version=1", "", 200, `"versions":1`},
			{"GET", "/v1/spaces/lab?version=2", "", 404, `there is no version 2 of space \"lab\"`},
			{"GET", "/v1/spaces/lab?version=-1", "", 422, "query.version"},
			{"GET", "/v1/spaces/lab?version=x", "", 422, "query.version"},
			{"GET", "/v1/spaces/none", "", 404, `there is no space \"none\"`},
			{"POST", "/v1/policies", coordinatortest.PolicyDocument, 200, `{"name":"plain","version":1,"created":false}`},
			{"POST", "/v1/policies", coordinatortest.PolicyDocument + "floor: 2\n", 422, `"location":"3:8 floor"`},
			{"POST", "/v1/policies", coordinatortest.PolicyDocument + "flor: 0.5\n", 422, `"location":"3:1 flor"`},
			{"POST", "/v1/policies", coordinatortest.PolicyDocument + "floor: .nan\n", 422, `"location":"3:`},
			{"GET", "/v1/policies", "", 200, `{"policies":[{"name":"plain","version":1}]}`},
			{"GET", "/v1/policies/plain", "", 200, `"document":"name: plain`},
			{"GET", "/v1/policies/none", "", 404, `there is no policy \"none\"`},
			{"POST", "/v1/campaigns", campaign("samples: 1\n"), 422, `"location":"6:1`},
			{"POST", "/v1/campaigns", campaign("gates: [sharp]\n"), 422, `"location":"6:9 gates[0]","message":"there is no gate \"sharp\"`},
			{"POST", "/v1/campaigns", strings.Replace(campaign(""), "lab", "none", 1), 422, `"location":"1:8 space"`},
			{"POST", "/v1/campaigns", strings.Replace(campaign(""), "plain", "plian", 1), 422, `"location":"2:9 policy","message":"there is no policy \"plian\" (did you mean \"plain\"?; hone policy put FILE stores one)"`},
			{"POST", "/v1/campaigns", campaign("rounds: 3\n"), 422, "no model line to learn from"},
			{"POST", "/v1/campaigns", strings.Replace(campaign(""), "name: d", "name: c", 1), 409, `there is another campaign \"c\"`},
			{"GET", "/v1/campaigns", "", 200, `"state":"done","space":"lab","requested":100,"committed":100`},
			{"GET", "/v1/campaigns/c", "", 200, `"name":"c","state":"done","requested":100,"committed":100,"rejected":0,"replaced":0,"abandoned":0,"in_flight":0,"pending":0,"round":1`},
			{"GET", "/v1/campaigns/none", "", 404, `there is no campaign \"none\"`},
			{"GET", "/v1/campaigns/c/forecast", "", 200, `"more":1000,"cost":{"gpu_seconds":1},"sequence":`},
			{"GET", "/v1/campaigns/none/forecast", "", 404, `there is no campaign \"none\"`},
			{"GET", "/v1/campaigns/c/rounds/1/suspects", "", 200, `"slices":[],"sequence":`},
			{"GET", "/v1/campaigns/c/rounds/2/suspects", "", 404, `has no round 2`},
			{"GET", "/v1/campaigns/none/rounds/1/suspects", "", 404, `there is no campaign \"none\"`},
			{"GET", "/v1/campaigns/c/rounds/1/suspects?where=light", "", 422, `is not factor=level`},
			{"GET", "/v1/campaigns/c/rounds/1/suspects?top=1001", "", 422, `query.top`},
			{"GET", "/v1/campaigns/c/rounds", "", 200, `"rounds":[{"campaign":"c","round":1,"state":"published"`},
			{"GET", "/v1/campaigns/none/rounds", "", 404, "campaign"},
			{"GET", "/v1/campaigns/c/rounds/1", "", 200, `"name":"everything"`},
			{"GET", "/v1/campaigns/c/rounds/1?wait=30s", "", 200, `"dataset":"c@1"`},
			{"GET", "/v1/campaigns/c/rounds/1?wait=soon", "", 422, `\"soon\" is not a duration`},
			{"GET", "/v1/campaigns/c/rounds/1?wait=-1s", "", 422, "duration"},
			{"GET", "/v1/campaigns/c/rounds/2?wait=30s", "", 404, "has only 1 rounds"},
			{"GET", "/v1/campaigns/c/rounds/0", "", 422, "path.number"},
			{"GET", "/v1/campaigns/c/rounds/x", "", 422, "path.number"},
			{"GET", "/v1/campaigns/none/rounds/1?wait=30s", "", 404, "campaign"},
			{"GET", "/v1/campaigns/c/rounds/1/canonical", "", 200, `{"campaign":"c","number":1`},
			{"GET", "/v1/campaigns/c/rounds/7/canonical", "", 404, "has no round 7"},
			{"POST", "/v1/models/net/1/seal", `{"rows":0}`, 200, `{"model_line":"net","version":"1","rows":0,"sealed":true`},
			{"POST", "/v1/models/net/2/seal", `{"rows":7}`, 409, "7 rows, but 0 were posted"},
			{"POST", "/v1/models/net/2/seal", `{"rows":-7}`, 422, "body.rows"},
			{"POST", "/v1/models/net/2/seal", `{"rows":`, 400, "unexpected end"},
			{"POST", "/v1/models/net/2/seal", `{}`, 422, "rows"},
			{"POST", "/v1/models/-/2/seal", `{"rows":0}`, 422, "is not a name"},
			{"POST", "/v1/models/net/1/trained-on", `{"datasets":["c"]}`, 200, `{"datasets":["c@1"]}`},
			{"POST", "/v1/models/net/1/trained-on", `{"datasets":["c@7"]}`, 404, "there is no dataset c@7"},
			{"POST", "/v1/models/net/1/trained-on", `{"datasets":["c@x"]}`, 422, "datasets[0]"},
			{"GET", "/v1/models", "", 200, `{"models":[{"model_line":"net","version":"1","rows":0,"sealed":true`},
			{"GET", "/v1/datasets", "", 200, `{"datasets":[{"name":"c","version":1,"samples":100`},
			{"GET", "/v1/datasets/c", "", 200, `"split":"train"`},
			{"GET", "/v1/datasets/none", "", 404, "dataset"},
			{"GET", "/v1/datasets/c/1", "", 200, `"campaign":"c"`},
			{"GET", "/v1/datasets/c/2", "", 404, "there is no dataset c@2"},
			{"GET", "/v1/datasets/c/0", "", 422, "path.version"},
			{"GET", "/v1/datasets/c/1/manifest", "", 200, `"index":99,"attempt":0`},
			{"GET", "/v1/datasets/c/2/manifest", "", 404, "c@2"},
			{"POST", "/v1/datasets", `{"name":"d","from":"c@1","where":{"light":"low"}}`, 200, `"name":"d","version":1,"samples":50`},
			{"POST", "/v1/datasets", `{"name":"d","from":"c@2"}`, 404, "c@2"},
			{"GET", "/v1/datasets/c/1/diff?with=d@1", "", 200, `{"name":"light=low","a":0.5,"b":1}`},
			{"GET", "/v1/datasets/c/1/diff", "", 422, "with"},
			{"GET", "/v1/datasets/c/1/impact?with=d@1", "", 422, "no sealed model is known to be trained on c@1 but not on the other"},
			{"GET", "/v1/datasets/c/1/impact?with=d@7", "", 404, "there is no dataset d@7"},
			{"POST", "/v1/datasets/d/1/retire", `{"author":"ann","reason":"too dark"}`, 200, "it is retired by ann: too dark"},
			{"POST", "/v1/datasets/d/2/retire", `{}`, 404, "d@2"},
			{"GET", "/v1/datasets/c/1/rows", "", 200, `{"hone":"rows/1","dataset":"c@1"`},
			{"GET", "/v1/datasets/c/1/rows?from=99", "", 200, `"key":"r1-t0-i99-a0","seed":`},
			{"GET", "/v1/datasets/c/1/rows?from=100", "", 200, `"samples":100`},
			{"GET", "/v1/datasets/c/1/rows?from=101", "", 422, "c@1 has only 100 rows"},
			{"GET", "/v1/datasets/c/1/rows?from=-1", "", 422, "query.from"},
			{"GET", "/v1/datasets/c/2/rows", "", 404, "c@2"},
			{"GET", "/v1/datasets/c/2/provenance", "", 404, "c@2"},
			{"POST", "/v1/spaces/lab/classes", `{"classes":[{"name":"nut"}]}`, 200, `[{"name":"nut"}]`},
			{"POST", "/v1/spaces/lab/classes", `{"classes":[{"name":"bolt"},{"name":"nut"}]}`, 200, `[{"name":"nut"},{"name":"bolt"}]`},
			{"GET", "/v1/samples/" + digest.String(), "", 500, "is damaged: restore that file"}, // the fake's samples are no tar entries
			{"GET", "/v1/samples/" + unknown.String(), "", 404, "no committed sample"},
			{"GET", "/v1/samples/" + digest.String() + "/why", "", 200, `"datasets":["c@1","d@1"],"models":["net@1"]`},
			{"GET", "/v1/samples/" + unknown.String() + "/why", "", 404, "no committed sample"},
			{"POST", "/v1/samples/withdraw", `{"digests":["` + unknown.String() + `"]}`, 404, "no committed sample"},
			{"GET", "/v1/samples/17", "", 422, "is not a digest"},
			{"POST", "/v1/samples", wanted(digest, other, digest), 200, "c/r1-t0-i17-a0c/r1-t0-i3-a0c/r1-t0-i17-a0\x00"},
			{"POST", "/v1/samples", wanted(digest, unknown), 404, unknown.String()},
			{"POST", "/v1/samples", `{"digests":[]}`, 422, "body.digests"},
			{"POST", "/v1/samples", `{"digests":null}`, 422, "no samples were requested"},
			{"POST", "/v1/samples", wanted(make([]loop.Digest, 513)...), 422, "body.digests"},
			{"POST", "/v1/samples", `{"digests":["sha256:17"]}`, 422, "digest"},
			{"POST", "/v1/samples", `{"dataset":"c@1","rows":[17,3,17]}`, 200, "c/r1-t0-i17-a0c/r1-t0-i3-a0c/r1-t0-i17-a0\x00"},
			{"POST", "/v1/samples", `{"dataset":"c@1","rows":[99,100]}`, 422, "c@1 has no row 100 (it has 100, counted from 0)"},
			{"POST", "/v1/samples", `{"dataset":"c@1","rows":[-1]}`, 422, "c@1 has no row -1"},
			{"POST", "/v1/samples", `{"dataset":"c@1","rows":[]}`, 422, "body.rows"},
			{"POST", "/v1/samples", `{"dataset":"c@1"}`, 422, "no samples were requested"},
			{"POST", "/v1/samples", `{"dataset":"c@2","rows":[0]}`, 404, "there is no dataset c@2"},
			{"POST", "/v1/samples", `{"dataset":"c","rows":[0]}`, 422, "has no version"},
			{"POST", "/v1/samples", `{"dataset":"c@x","rows":[0]}`, 422, "is not NAME or NAME@VERSION"},
			{"POST", "/v1/samples", `{"rows":[0]}`, 422, "has no version"},
			{"POST", "/v1/samples", `{"rows":[0],"digests":["` + digest.String() + `"]}`, 422, "both digests and dataset rows"},
			{"GET", "/v1/status", "", 200, `"role":"leader"`},
			{"POST", "/v1/sql", `{"query":"select 1"}`, 200, `{"columns":["1"],"rows":[[1]]`},
			{"GET", "/v1/sql?format=json&q=select+1", "", 200, `{"columns":["1"],"rows":[[1]]`},
			{"GET", "/v1/sql?format=json&q=selec", "", 422, "syntax error"},
			{"POST", "/v1/sql", `{"query":"selec"}`, 422, "syntax error"},
			{"POST", "/v1/sql", `{"query":""}`, 422, "body.query"},
			{"POST", "/v1/sql", `{"query":"select 1","at_least":1000000}`, 422, "there is no sequence 1000000 yet; the newest is "},
			{"POST", "/v1/sql", `{"query":"select fire"}`, 500, "its log says why"},
			{"PUT", "/v1/staging/ann/" + unit + "/samples.tar", "bytes", 200, `{"bytes":5}`},
			{"PUT", "/v1/staging/ann/" + unit + "/samples.tar", strings.Repeat("x", 1<<20), 200, `{"bytes":1048576}`},
			{"PUT", "/v1/staging/ann/" + unit + "/samples.tar", strings.Repeat("x", 1<<20+1), 422, "more than 1 MiB"},
			{"PUT", "/v1/staging/ann/nobody.1-t0-0-0-10/samples.tar", "bytes", 422, `there is no round 1 of campaign \"nobody\"`},
			{"PUT", "/v1/staging/ann/c.9-t0-0-0-10/samples.tar", "bytes", 422, "there is no round 9"},
			{"PUT", "/v1/staging/ann/unit/samples.tar", "bytes", 422, "is not a unit"},
		} {
			name := c.method + " " + c.path + " " + c.body[:min(len(c.body), 60)]
			answer := w.Request(c.method, c.path, c.body)
			if answer.Code != c.status || !strings.Contains(answer.Body.String(), c.want) {
				t.Errorf("%s: %d %.400s\nwant %d with %s", name, answer.Code, answer.Body, c.status, c.want)
				continue
			}

			kind := answer.Header().Get("Content-Type")
			if c.status == 200 {
				if strings.HasPrefix(kind, api.ProblemType) {
					t.Errorf("%s: 200 as %s", name, kind)
				}
				continue
			}

			var p api.Problem
			if err := json.Unmarshal(answer.Body.Bytes(), &p); err != nil || kind != api.ProblemType || p.Status != c.status || p.Detail == "" {
				t.Errorf("%s: %s %s", name, kind, answer.Body)
			}
		}

		if log := w.Log.String(); !strings.Contains(log, "on fire") || strings.Contains(log, "error=<nil>") {
			t.Errorf("the log has the cause of each 500, and of nothing else:\n%s", log)
		}
	})
}

// The types that bodies are sent as.
func TestContentTypes(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Work(w.Join("ann"), "ann")
		for path, want := range map[string]string{
			"/v1/datasets/c/1/manifest":             api.NDJSON,
			"/v1/campaigns/c/rounds/1/canonical":    "application/json",
			"/v1/status":                            "application/json",
			"/v1/datasets/none":                     api.ProblemType,
			"/v1/campaigns/c/rounds/2/canonical":    api.ProblemType,
			"/v1/samples/" + loop.Digest{}.String(): api.ProblemType,
		} {
			if got := w.Request("GET", path, "").Header().Get("Content-Type"); got != want {
				t.Errorf("%s is sent as %q, want %q", path, got, want)
			}
		}

		// JSON is YAML; what else it is called does not matter.
		for _, kind := range []string{"application/yaml", "application/json", "text/plain", ""} {
			if answer := w.Request("POST", "/v1/policies", `{"name":"plain","strategy":"uniform"}`, "Content-Type", kind); answer.Code != 200 {
				t.Errorf("a policy as %q: %d %s", kind, answer.Code, answer.Body)
			}
		}
		if answer := w.Request("POST", "/v1/sql", `query: select 1`, "Content-Type", "application/yaml"); answer.Code != 415 {
			t.Errorf("SQL as YAML: %d %s", answer.Code, answer.Body)
		}
	})
}

func digestOfFirst() string { return coordinatortest.SampleDigest("c", loop.Name{Round: 1}).String() }

// A long poll returns when the round is published, or when its wait ends, with
// what there is (C8).
func TestRoundWait(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		poll := func(n int, wait string) (answer chan *httptest.ResponseRecorder, began time.Time) {
			answer = make(chan *httptest.ResponseRecorder, 1)
			began = time.Now()
			go func() {
				answer <- w.Request("GET", fmt.Sprintf("/v1/campaigns/c/rounds/%d?wait=%s", n, wait), "")
			}()
			return answer, began
		}
		answer, began := poll(1, "30s")
		if r := <-answer; r.Code != 200 || !strings.Contains(r.Body.String(), `"state":"open"`) || time.Since(began) != 30*time.Second {
			t.Errorf("after %v: %d %s", time.Since(began), r.Code, r.Body)
		}

		answer, began = poll(1, "1h")
		if r := <-answer; r.Code != 200 || time.Since(began) != route.MaxWait {
			t.Errorf("after %v: %d %s", time.Since(began), r.Code, r.Body)
		}
		answer, began = poll(2, "10s")
		if r := <-answer; r.Code != 404 || !strings.Contains(r.Body.String(), "no round 2 yet") || time.Since(began) != 10*time.Second {
			t.Errorf("after %v: %d %s", time.Since(began), r.Code, r.Body)
		}

		answer, began = poll(1, "30s")
		w.Settle()
		w.Work(w.Join("ann"), "ann")
		if r := <-answer; r.Code != 200 || !strings.Contains(r.Body.String(), `"eval_dataset":"c.eval@1"`) || time.Since(began) > 2*time.Second {
			t.Errorf("after %v: %d %s", time.Since(began), r.Code, r.Body)
		}

		// A server that stops does not wait for its pollers.
		answer, _ = poll(2, "1m")
		w.Settle()
		if err := w.Stop(); err != nil {
			t.Error(err)
		}
		<-answer
	})
}

// Every route is described, with every error that it may answer.
func TestOpenAPI(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		var document struct {
			OpenAPI string `json:"openapi"`
			Paths   map[string]map[string]struct {
				OperationID string                     `json:"operationId"`
				Summary     string                     `json:"summary"`
				Responses   map[string]json.RawMessage `json:"responses"`
				RequestBody *struct {
					Content map[string]any `json:"content"`
				} `json:"requestBody"`
			} `json:"paths"`
		}
		if err := json.Unmarshal([]byte(w.Must("GET", "/openapi.json", "")), &document); err != nil {
			t.Fatal(err)
		}

		if !strings.HasPrefix(document.OpenAPI, "3.1") {
			t.Errorf("OpenAPI %s", document.OpenAPI)
		}

		want := map[string][]string{
			"/v1/spaces": {"get", "post"}, "/v1/spaces/{name}": {"get"}, "/v1/spaces/{name}/drift": {"get"}, "/v1/campaigns/{name}/gaps": {"get"}, "/v1/spaces/{name}/retarget": {"post"}, "/v1/campaigns/{name}/space": {"post"}, "/v1/policies": {"get", "post"}, "/v1/policies/{name}": {"get"},
			"/v1/spaces/{name}/history": {"get"}, "/v1/spaces/{name}/rollback": {"post"},
			"/v1/policies/{name}/history": {"get"}, "/v1/policies/{name}/diff": {"get"}, "/v1/policies/{name}/rollback": {"post"}, "/v1/policies/{name}/canary": {"get"}, "/v1/policies/{name}/promote": {"post"}, "/v1/policies/{name}/withdraw": {"post"}, "/v1/policies/{name}/pin": {"post"},
			"/v1/policies/{name}/unpin": {"post"}, "/v1/policies/{name}/ban": {"post"}, "/v1/policies/{name}/unban": {"post"}, "/v1/campaigns/{name}/policy": {"post"},
			"/v1/budgets": {"delete", "get", "post"}, "/v1/costs": {"get"}, "/v1/attention": {"get"},
			"/v1/alerts": {"get"}, "/v1/alerts/{id}": {"post"}, "/v1/loops": {"get"}, "/v1/loops/{name}": {"get", "post"},
			"/v1/webhooks": {"get"}, "/v1/webhooks/{name}": {"delete", "post"}, "/v1/webhooks/{name}/test": {"post"},
			"/v1/campaigns": {"get", "post"}, "/v1/campaigns/{name}": {"get"},
			"/v1/fleet": {"get"}, "/v1/workers/{name}": {"get"}, "/v1/disk": {"get"},

			"/v1/workers/{name}/hold": {"post"}, "/v1/workers/{name}/drain": {"post"}, "/v1/workers/{name}/release": {"post"},
			"/v1/campaigns/{name}/pause": {"post"}, "/v1/campaigns/{name}/resume": {"post"}, "/v1/campaigns/{name}/close": {"post"},
			"/v1/campaigns/{name}/keys": {"post"}, "/v1/campaigns/{name}/extend": {"post"}, "/v1/campaigns/{name}/gates": {"post"}, "/v1/campaigns/{name}/priority": {"post"}, "/v1/campaigns/{name}/deadline": {"post"}, "/v1/gates": {"get"}, "/v1/campaigns/{name}/watch": {"get"}, "/v1/campaigns/{name}/forecast": {"get"}, "/v1/campaigns/{name}/simulate": {"post"}, "/v1/campaigns/{name}/rounds": {"get"},
			"/v1/campaigns/{name}/rounds/{number}": {"get"}, "/v1/campaigns/{name}/rounds/{number}/canonical": {"get"},
			"/v1/campaigns/{name}/rounds/{number}/replay": {"post"}, "/v1/campaigns/{name}/rounds/{number}/preview": {"get"},
			"/v1/campaigns/{name}/rounds/{number}/suspects": {"get"},
			"/v1/campaigns/{name}/proposals":                {"get"}, "/v1/campaigns/{name}/propose": {"post"},
			"/v1/campaigns/{name}/rounds/{number}/approve": {"post"}, "/v1/campaigns/{name}/rounds/{number}/reject": {"post"},
			"/v1/campaigns/{name}/rounds/{number}/amend": {"post"},
			"/v1/models": {"get"}, "/v1/models/{line}/{version}/outcomes": {"get"}, "/v1/experiments": {"get", "post"}, "/v1/experiments/{name}": {"get"}, "/v1/experiments/{name}/verdict": {"get"}, "/v1/experiments/{name}/terms": {"get"}, "/v1/repetitions": {"post"}, "/v1/models/{line}/{version}/seal": {"post"}, "/v1/models/{line}/{version}/trained-on": {"post"}, "/v1/datasets": {"get", "post"}, "/v1/datasets/{name}": {"get"},
			"/v1/datasets/{name}/{version}/provenance": {"get"}, "/v1/spaces/{name}/classes": {"post"},
			"/v1/assets": {"get", "post"}, "/v1/assets/withdraw": {"post"}, "/v1/assets/withdrawals": {"get"}, "/v1/assets/{digest}/content": {"get"}, "/v1/assets/{digest}/thumbnail": {"get"},
			"/v1/spaces/{name}/{version}/assets": {"get"}, "/v1/datasets/{name}/{version}/assets": {"get"},
			"/v1/datasets/{name}/import":         {"post"},
			"/v1/datasets/{name}/{version}/diff": {"get"}, "/v1/datasets/{name}/{version}/impact": {"get"}, "/v1/datasets/{name}/{version}/retire": {"post"},
			"/v1/datasets/{name}/delete": {"post"}, "/v1/campaigns/{name}/delete": {"post"}, "/v1/outcomes/delete": {"post"}, "/v1/samples/erase": {"post"},
			"/v1/models/{line}/{version}/unseal": {"post"}, "/v1/deletions": {"get"}, "/v1/deletions/fingerprints": {"get"},
			"/v1/datasets/{name}/{version}": {"get"}, "/v1/datasets/{name}/{version}/manifest": {"get"}, "/v1/datasets/{name}/{version}/rows": {"get"}, "/v1/datasets/{name}/{version}/weights": {"get"}, "/v1/samples": {"post"},
			"/v1/samples/{digest}": {"get"}, "/v1/samples/{digest}/why": {"get"}, "/v1/samples/withdraw": {"post"}, "/v1/status": {"get"}, "/healthz": {"get"}, "/readyz": {"get"}, "/metrics": {"get"}, "/v1/demand": {"get"}, "/v1/machines": {"get"}, "/v1/node": {"get"}, "/v1/cluster": {"get"}, "/v1/cluster/members": {"post"}, "/v1/cluster/members/{name}": {"delete"},
			"/v1/cluster/members/{name}/vote": {"post"}, "/v1/cluster/ca": {"post"}, "/v1/cluster/transfer": {"post"}, "/v1/cluster/verify": {"post"}, "/v1/cluster/clock": {"post"}, "/v1/cluster/snapshot": {"get"}, "/v1/sql": {"get", "post"}, "/v1/lake/collect": {"post"}, "/v1/staging/{worker}/{unit}/{name}": {"get", "put"},
			"/v1/campaigns/{name}/review": {"get", "post"}, "/v1/campaigns/{name}/review/{sample}": {"get"}, "/v1/campaigns/{name}/review/{sample}/files": {"get"},
			"/v1/label-requests": {"get"}, "/v1/spaces/{name}/labels": {"post"}, "/v1/datasets/{name}/answers": {"post"},
			"/v1/spaces/{name}/label-requests": {"post"}, "/v1/spaces/{name}/label-requests/{request}/examples": {"get"},
			"/v1/spaces/{name}/label-requests/{request}/reservations": {"post"},
			"/v1/campaigns/{name}/rates":                              {"get"}, "/v1/campaigns/{name}/pass-rates": {"get"}, "/v1/campaigns/{name}/coverage": {"get"}, "/v1/campaigns/{name}/accuracy": {"get"},
			"/v1/campaigns/{name}/samples": {"get"}, "/v1/samples/{digest}/preview": {"get"}, "/v1/samples/{digest}/thumbnail": {"get"},
			"/v1/campaigns/{name}/rounds/{number}/visits": {"post"},
			"/v1/models/{line}/{version}/training":        {"post"}, "/v1/models/{line}/{version}/choose": {"post"},
			"/v1/samples/{digest}/clip":          {"get"},
			"/v1/spaces/{name}/code/{generator}": {"post"}, "/v1/spaces/{name}/code/{generator}/workers": {"get"}, "/v1/workers/{name}/code": {"post"},
			"/v1/spaces/{name}/code/{generator}/manifest": {"get"}, "/v1/spaces/{name}/code/{generator}/files/{digest}": {"get"},
			"/v1/staging/{worker}/{unit}/{name}/content": {"get"},
			"/v1/models/{line}/history":                  {"get"},
			"/v1/workers/{name}/withdraw":                {"post"},
			"/v1/samples/descriptions":                   {"post"},
			"/v1/units/{unit}/reusable":                  {"get"},
			"/v1/operations":                             {"get", "post"}, "/v1/operations/{id}": {"get"},
		}

		ids := map[string]bool{}
		for path, methods := range want {
			for _, method := range methods {
				o, ok := document.Paths[path][method]
				if !ok || o.Summary == "" || o.OperationID == "" || ids[o.OperationID] {
					t.Errorf("%s %s is described as %+v", method, path, o)
				}

				ids[o.OperationID] = true
				if _, ok := o.Responses["200"]; !ok {
					t.Errorf("%s %s: no 200", method, path)
				}

				statuses := []string{"500"}
				if strings.Contains(path, "{") {
					statuses = append(statuses, "404", "422")
				}
				if method != "get" {
					statuses = append(statuses, "400", "409", "413", "422", "503")
				}

				for _, status := range statuses {
					if !strings.Contains(string(o.Responses[status]), api.ProblemType) {
						t.Errorf("%s %s: %s is described as %s", method, path, status, o.Responses[status])
					}
				}
				takesNothing := method == "get" || method == "delete" || strings.HasSuffix(path, "/replay") || strings.HasSuffix(path, "/test") || strings.HasSuffix(path, "/vote") || strings.HasSuffix(path, "/verify") || strings.HasSuffix(path, "/clock") || strings.HasSuffix(path, "/answers") || strings.HasSuffix(path, "/choose")
				if takesNothing != (o.RequestBody == nil) {
					t.Errorf("%s %s: request body %+v", method, path, o.RequestBody)
				}
			}
		}

		for path, methods := range document.Paths {
			for method := range methods {
				if !slices.Contains(want[path], method) {
					t.Errorf("%s %s is described, but not tested", method, path)
				}
			}
		}
	})
}

// Over a real connection: bodies are streamed, and one that cannot be sent whole
// is seen to be broken rather than taken for the whole.
func TestStreaming(t *testing.T) {
	var handler http.Handler
	var dir string
	var store *coordinatortest.Lake
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		dir, store = w.Dir, w.Lake
		w.Campaign(coordinatortest.OneRound)
		w.Work(w.Join("ann"), "ann")
		if err := w.Stop(); err != nil {
			t.Fatal(err)
		}
	})
	// The same directory again, in real time.
	node, err := replica.New(replica.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	view := &coordinatortest.View{Node: node, Lake: store}
	gates := &coordinatortest.Gates{Lake: store}
	coord := coordinator.New(coordinator.Options{Node: node, Gates: gates, Parts: store, Staging: store, View: view})
	mux := http.NewServeMux()
	httpapi.Register(httpapi.NewAPI(mux, "test", bodyMemory), httpapi.Options{
		Coordinator: coord, Gates: gates, Staging: store, Objects: store,
		Samples: view, Queries: view, Version: "test", Started: time.Now(),
	})
	handler = mux
	done := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { done <- coord.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	await.Receive(t, coord.Ready())
	server := httptest.NewServer(handler)
	defer server.Close()
	client := api.New(server.URL)
	client.Patience = 0

	rows := 0
	for row, err := range client.Manifest(t.Context(), "c", 1) {
		if err != nil {
			t.Fatal(err)
		}
		if row.Index != uint64(rows) || row.Digest != coordinatortest.SampleDigest("c", loop.Name{Round: 1, Index: row.Index}) {
			t.Fatalf("row %d is %+v", rows, row)
		}
		rows++
	}
	if rows != 100 {
		t.Errorf("%d rows", rows)
	}
	digest := digestOfFirst()
	get := func() (string, error) {
		answer, err := http.Post(server.URL+"/v1/samples", "application/json",
			strings.NewReader(fmt.Sprintf(`{"digests":[%[1]q,%[1]q]}`, digest)))
		if err != nil {
			return "", err
		}
		defer answer.Body.Close()
		b, err := io.ReadAll(answer.Body)
		return string(b), err
	}
	if body, err := get(); err != nil || !strings.HasPrefix(body, "c/r1-t0-i0-a0c/r1-t0-i0-a0\x00") {
		t.Errorf("%q, %v", body, err)
	}
	// The response names a pack that is gone from the lake.
	store.Mu.Lock()
	for key := range store.Bytes {
		if strings.HasPrefix(key, "packs/") {
			delete(store.Bytes, key)
		}
	}
	store.Mu.Unlock()
	if body, err := get(); err != nil || !strings.Contains(body, ".bin in the server's lake is missing") {
		t.Errorf("a sample that cannot be read was sent as %q, %v", body, err)
	}
	// A body that breaks off is not staged.
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, server.URL+"/v1/staging/ann/"+loop.Unit{Campaign: "c", Round: 1, Count: 3}.ID()+"/samples.tar",
		io.MultiReader(strings.NewReader("half"), brokenReader{}))
	if err != nil {
		t.Fatal(err)
	}
	if answer, err := http.DefaultClient.Do(request); err == nil {
		answer.Body.Close()
		t.Errorf("a broken body was answered %s", answer.Status)
	}
	if store.IsStaged("ann", loop.Unit{Campaign: "c", Round: 1, Count: 3}) {
		t.Error("half a body was staged")
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errors.New("broken") }

// bodyMemory is the budget for request bodies of a server with 4 GiB.
var bodyMemory = httpapi.BodyMemory{Shared: 512 << 20, Single: 1 << 30}
