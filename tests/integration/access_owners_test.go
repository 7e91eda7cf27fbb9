package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/examples/shapes"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/await"
)

// attempt is a request to a route. It replaces the parameters of the route's path by name, and adds a query.
type attempt struct{ name, query, body string }

func (a attempt) request(route string) string {
	unit := api.ImportedUnit(a.name, sample.Train, 0, 1).ID()
	path := strings.NewReplacer("{worker}/{unit}/{name}", api.ImportWorker+"/"+unit+"/"+api.ImportRows, "{name}", a.name, "{line}", a.name).Replace(route)
	return pathParameter.ReplaceAllString(path, "1") + a.query
}

const (
	oneOutcome = `[{"example":"a","scenario":{"light":"low"},"correct":true}]`
	someDigest = "sha256:0000000000000000000000000000000000000000000000000000000000000001"
	someImport = `"space":"shapes","split":"train","origin":"real","units":[{"samples":1,"rows_sha256":"` + someDigest + `"}]`
)

// foreignChanges returns, for each route that a token with owners may use, requests that would change what belongs to
// vision. An empty list means that the route changes nothing that has an owner.
func foreignChanges(digest string) map[string][]attempt {
	changes := map[string][]attempt{
		"POST /v1/assets":  {}, // each owner has assets of its own, and all share the public ones
		"POST /v1/samples": {}, "POST /v1/samples/descriptions": {}, "POST /v1/sql": {}, "POST /v1/session/code": {},
		"POST /v1/campaigns/{name}/simulate": {}, "POST /v1/campaigns/{name}/rounds/{number}/replay": {},

		"POST /v1/alerts/{id}": {}, // it needs an alert, so TestOnlyItsOwnerActsOnAnAlert tries it

		"POST /v1/loops/{name}":          {{name: "shapes", body: `{"revision":0,"action":"release"}`}},
		"POST /v1/spaces":                {{body: `{"name":"shapes","factors":[{"name":"light","levels":{"low":0.5,"high":0.5}}]}`}},
		"POST /v1/spaces/{name}/classes": {{name: "shapes", body: `{"classes":[{"name":"nut"}]}`}},
		"POST /v1/policies":              {{body: `{"name":"flat"}`}, {body: `{"name":"new","owner":"vision"}`}, {body: `{"name":"hone"}`}},
		"POST /v1/campaigns":             {{body: fmt.Sprintf(ownedCampaign, "c", "none", "")}, {body: fmt.Sprintf(ownedCampaign, "new", "none", `,"owner":"vision"`)}},
		"POST /v1/experiments":           {{body: `{"experiment":"e","space":"shapes","owner":"vision","arms":["a"],"seeds":1}`}},
		"POST /v1/repetitions":           {{query: "?from=c@1", body: fmt.Sprintf(ownedCampaign, "new", "none", `,"owner":"vision"`)}},
		"POST /v1/samples/withdraw":      {{body: `{"digests":["` + digest + `"],"reason":"mine"}`}},
		"POST /v1/observations":          {{query: "?space=shapes", body: `[{"light":"low"}]`}},
	}

	add := func(a attempt, prefix, suffixes string) {
		for suffix := range strings.SplitSeq(suffixes, " ") {
			changes[prefix+suffix] = append(changes[prefix+suffix], a)
		}
	}
	add(attempt{name: "shapes"}, "POST /v1/spaces/{name}/", "retarget rollback label-requests label-requests/{request}/reservations labels code/{generator}")
	add(attempt{name: "flat"}, "POST /v1/policies/{name}/", "ban unban pin unpin promote rollback withdraw")
	add(attempt{name: "c"}, "POST /v1/campaigns/{name}/", "close deadline delete extend gates keys pause policy priority propose resume review space")
	add(attempt{name: "c"}, "POST /v1/campaigns/{name}/rounds/{number}/", "amend approve reject visits")
	for _, line := range []string{"posted", "awaited", "ownerless"} {
		add(attempt{name: line}, "POST /v1/models/{line}/{version}/", "seal unseal trained-on training choose")
		add(attempt{query: "?space=shapes&model=" + line + "@1", body: oneOutcome}, "POST /v1/", "outcomes scores")
	}

	add(attempt{query: "?space=shapes&model=new@1&observed_by=field", body: oneOutcome}, "POST /v1/", "outcomes")
	for _, name := range []string{"photos", "field", "c", "c.eval", "c.revised", "c.eval.revised"} {
		publish := `{"name":"` + name + `","sources":["photos@1"]}`
		add(attempt{name: name}, "POST /v1/datasets/{name}/", "answers delete import {version}/retire")
		add(attempt{name: name}, "PUT /v1/staging/", "{worker}/{unit}/{name}")
		add(attempt{body: publish}, "POST /v1/", "datasets")
		add(attempt{body: `{"publish":` + publish + `}`}, "POST /v1/", "operations")
		add(attempt{body: `{"import":{"name":"` + name + `","protected":true,` + someImport + `}}`}, "POST /v1/", "operations") // the space would refuse other data first
	}
	return changes
}

// invalidChanges are requests that vision may send, and that only a handler or the state can refuse. Most use a new name.
var invalidChanges = map[string][]attempt{
	"POST /v1/spaces":                                   {{body: `{"name":"SHAPES","factors":[{"name":"light","levels":{"low":0.5,"high":0.5}}]}`}},
	"POST /v1/spaces/{name}/classes":                    {{name: "shapes", body: `{"classes":[{"name":""}]}`}},
	"POST /v1/spaces/{name}/label-requests":             {{name: "shapes", body: `{"name":"r","dataset":"none","examples":["a"]}`}},
	"POST /v1/spaces/{name}/labels":                     {{name: "shapes", body: `{"author":"ann","labels":[{"example":"a","none":true}]}`}},
	"POST /v1/policies":                                 {{query: "?canary=0.1", body: `{"name":"new"}`}},
	"POST /v1/campaigns":                                {{body: `{"name":"photos","space":"shapes","policy":"uniform","generator":"none","samples":20,"rounds":1,"learn_from":[{"model_line":"new"}]}`}},
	"POST /v1/campaigns/{name}/pause":                   {{name: "new"}},
	"POST /v1/campaigns/{name}/priority":                {{name: "c", body: `{"priority":"low","version":9}`}},
	"POST /v1/campaigns/{name}/delete":                  {{name: "c", body: `{"reason":"it still runs"}`}},
	"POST /v1/datasets":                                 {{body: `{"name":"new","from":"none@1"}`}, {body: `{"name":"c.revised","sources":["photos@1"]}`}},
	"POST /v1/datasets/{name}/import":                   {{name: "new", body: "{" + someImport + "}"}},
	"POST /v1/datasets/{name}/{version}/retire":         {{name: "new", body: `{"reason":"old"}`}},
	"POST /v1/models/{line}/{version}/seal":             {{name: "new", body: `{"rows":5}`}, {name: "new", body: `{"rows":5,"ranks":2,"rank":2}`}},
	"POST /v1/models/{line}/{version}/trained-on":       {{name: "new", body: `{"datasets":["none@1"]}`}},
	"POST /v1/outcomes":                                 {{query: "?space=none&model=new@1", body: oneOutcome}, {query: "?space=shapes&model=new@1", body: `[{"correct":7}]`}, {query: "?space=shapes&model=posted@1", body: strings.Replace(oneOutcome, `"a"`, `"b"`, 1)}},
	"PUT /v1/staging/{worker}/{unit}/{name}":            {{name: "-"}},
	"POST /v1/campaigns/{name}/rounds/{number}/approve": {{name: "c", body: "{}"}},
}

// tryWithOtherOwners tries every changing route, given with its roles, without the role, with another owner's token and
// with invalid requests. None of them may enter the Raft log, and so none claims a name or adds an audit row.
func tryWithOtherOwners(t *testing.T, g *guarded, routes map[string][]api.Role) {
	ann, bob, viewer := g.token("ann", api.RoleTuner, "vision"), g.token("bob", api.RoleTuner, "speech"), g.token("eve", api.RoleViewer)
	folder := t.TempDir()
	if err := os.WriteFile(folder+"/a.txt", []byte("a photo"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := api.NewWithToken("", ann).PutSpace(g.ctx, append([]byte("visibility: public\n"), shapes.SpaceDocument...)); err != nil {
		t.Fatal(err)
	}
	g.output(ann, "import", folder, "--space", "shapes", "--name", "photos", "--split", "train")
	g.wants(200, ann, "POST /v1/policies", `{"name":"flat","strategy":"uniform"}`)
	g.wants(200, ann, "POST /v1/outcomes?space=shapes&model=posted@1", oneOutcome)
	g.wants(200, ann, "POST /v1/models/posted/1/seal", `{"rows":1}`)
	g.wants(200, ann, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "c", "none", `,"learn_from":[{"model_line":"awaited","eval_set":"field"}]`))
	g.wants(200, g.client.Token, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "d", "none", `,"learn_from":[{"model_line":"ownerless"}]`))
	for _, name := range []string{"c", "d"} {
		g.await("round 1, after which the log rests", func() error {
			response, _ := g.send(ann, "GET /v1/campaigns/"+name+"/rounds/1", "")
			return await.That(response.StatusCode == http.StatusOK, response)
		})
	}
	lastIndex := func() uint64 {
		var node api.Node
		if err := json.Unmarshal([]byte(g.wants(200, ann, "GET /v1/node", "")), &node); err != nil || node.LastIndex == 0 {
			t.Fatal(node, err)
		}
		return node.LastIndex
	}
	foreign := foreignChanges(anyDigest.FindString(g.wants(200, ann, "GET /v1/datasets/photos/1/manifest", "")))
	for route, roles := range routes {
		if strings.HasPrefix(route, "GET ") || slices.Contains(roles, api.RoleAnyone) {
			continue
		}

		before := lastIndex()
		attempts, covered := foreign[route]
		if !slices.ContainsFunc(roles, api.RoleTuner.Includes) {
			g.wants(403, bob, attempt{name: "c"}.request(route), "{}")
		} else if !covered {
			t.Errorf("%s is not tried with another owner's token: add it to foreignChanges", route)
		}

		for _, a := range attempts {
			g.wants(403, bob, a.request(route), a.body, "may change only what belongs to speech")
			g.wants(403, viewer, a.request(route), a.body)
			g.wants(401, "", a.request(route), a.body)
		}

		for _, a := range invalidChanges[route] {
			if response, text := g.send(ann, a.request(route), a.body); !slices.Contains([]int{404, 409, 422}, response.StatusCode) {
				t.Errorf("%s: %d %s", a.request(route), response.StatusCode, text)
			}
		}
		if after := lastIndex(); after != before {
			t.Errorf("%s: refused requests added %d entries to the Raft log", route, after-before)
		}
	}

	before := lastIndex()
	g.wants(422, g.token("gpus", api.RoleWorker), "PUT /v1/staging/w/c.9-t0-0-0-1/"+loop.Bundle, "bytes")
	if err := os.WriteFile(folder+"/rows.csv", []byte("example,light,correct\na,no such level,true\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := g.command(ann, "outcomes", "push", folder+"/rows.csv", "--space", "shapes", "--model", "new@1", "--trained-on", "photos").CombinedOutput()
	if err == nil || lastIndex() != before+1 { // the worker's token
		t.Errorf("a refused upload or push has entered the Raft log: %v: %s", err, out)
	}
}
