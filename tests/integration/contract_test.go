package integration

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/coordinator/gate/gatepool"
	"hone/coordinator/state"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/internal/ports"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// contract is /openapi.json, against which answers are held.
type contract struct {
	t        *testing.T
	compiler *jsonschema.Compiler
	paths    map[string]map[string]struct {
		Responses map[string]struct {
			Content map[string]struct {
				Schema map[string]any `json:"schema"`
			} `json:"content"`
		} `json:"responses"`
	}
	// succeeded and refused are the operations of which such an answer was held.
	succeeded, refused map[string]bool
}

const contractURL = "http://contract/openapi.json"

func newContract(t *testing.T, document []byte) *contract {
	t.Helper()
	c := &contract{t: t, compiler: jsonschema.NewCompiler(), succeeded: map[string]bool{}, refused: map[string]bool{}}
	c.compiler.DefaultDraft(jsonschema.Draft2020)
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(document))
	if err != nil {
		t.Fatal(err)
	}
	if err := c.compiler.AddResource(contractURL, value); err != nil {
		t.Fatal(err)
	}

	described := struct{ Paths any }{&c.paths}
	if err := json.Unmarshal(document, &described); err != nil {
		t.Fatal(err)
	}
	return c
}

// hold holds one answer against what is described of its operation.
func (c *contract) hold(operation string, status int, contentType string, body []byte) {
	c.t.Helper()
	method, path, _ := strings.Cut(operation, " ")
	code := fmt.Sprint(status)
	kind, _, _ := mime.ParseMediaType(contentType)
	response, ok := c.paths[path][strings.ToLower(method)].Responses[code]
	if !ok {
		c.t.Errorf("%s answers %s, which is not described: %.300s", operation, code, body)
		return
	}

	if status < 400 {
		c.succeeded[operation] = true
	} else {
		c.refused[operation] = true
	}

	if len(response.Content) == 0 && len(body) == 0 {
		return
	}
	content, ok := response.Content[kind]
	if !ok {
		c.t.Errorf("%s answers %s as %q; described are %v", operation, code, contentType, slices.Collect(maps.Keys(response.Content)))
		return
	}
	if !strings.HasSuffix(kind, "json") || content.Schema["type"] == "string" {
		return // bytes, of which the tests of their formats know more
	}

	escape := strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D")
	at := contractURL + "#/paths/" + escape.Replace(path) + "/" + strings.ToLower(method) + "/responses/" + code + "/content/" + escape.Replace(kind) + "/schema"
	schema, err := c.compiler.Compile(at)
	if err != nil {
		c.t.Fatalf("%s: %v", at, err)
	}

	parts := [][]byte{body}
	if kind == api.NDJSON {
		parts = bytes.Split(bytes.TrimSpace(body), []byte("\n"))
	}

	for _, part := range parts {
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(part))
		if err == nil {
			err = schema.Validate(value)
		}
		if err != nil {
			c.t.Errorf("%s answers %s with what its schema does not allow: %v\n%.600s", operation, code, err, part)
		}
	}
}

// photo is an import of one example, a, as it is staged.
type photo struct{ unit, digest, bundle, rows, request string }

func stagedPhoto(t *testing.T) photo {
	t.Helper()
	unit := api.ImportedUnit("photos", sample.Evaluation, 0, 1)
	clip, err := os.ReadFile("testdata/grey.mp4")
	noError(t, err)
	members := []loop.Member{{Ext: "mp4", Bytes: clip}, {Ext: "png", Bytes: []byte("picture")}}
	bundle, digest, err := sample.AppendSample(nil, unit.Name(0).Key(), members)
	if err != nil {
		t.Fatal(err)
	}
	rows := fmt.Sprintf(`{"example":"a","scenario":{"light":"low"},"digest":%q,"bytes":%d}`, digest, len(bundle)) + "\n"
	request := fmt.Sprintf(`{"space":"shapes","split":"evaluation","origin":"real","units":[{"samples":1,"rows_sha256":%q}]}`,
		loop.Digest(sha256.Sum256([]byte(rows))))
	return photo{unit.ID(), digest.String(), string(bundle), rows, request}
}

// Every route responds as /openapi.json describes, on success and on error. The responses come from a real server with
// real data.
func TestContract(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w", 2)
	peers := ports.Reserve(t)
	c.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--listen", strings.TrimPrefix(c.server, "http://"), "--peer-listen", peers)
	}
	c.start("server", "w")
	c.put(shapes.SpaceDocument, []string{"name: flat\nstrategy: uniform\n"}, []string{
		"name: c\nowner: ann\nspace: shapes\npolicy: flat\ngenerator: shapes\nseed: 7\nsamples: 300\nrounds: 1\n" +
			"gates: [format, blank]\nevaluation: {target: 50, pinned: [{slice: {light: low}, count: 10}]}\nlearn_from: [{model_line: net}]\n",
		"name: asks\nspace: shapes\npolicy: flat\ngenerator: none\nsamples: 100\nrounds: 2\ndecide: propose\nlearn_from: [{model_line: net}]\n",
		"name: idle\nspace: shapes\npolicy: flat\ngenerator: none\nsamples: 100\nrounds: 2\nlearn_from: [{model_line: net}]\n",
	})
	if _, err := c.client.Round(c.ctx, "c", 1, time.Minute); err != nil {
		t.Fatal(err)
	}
	var digest loop.Digest
	var key string
	for row, err := range c.client.Manifest(c.ctx, "c", 1) {
		if err != nil {
			t.Fatal(err)
		}
		digest, key = row.Digest, loop.Name{Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt}.Key()
	}
	_, rows, err := c.client.Rows(c.ctx, "c.eval", 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	var evaluated api.Row // in poor light, and drawn from the target
	for row, err := range rows {
		if err != nil {
			t.Fatal(err)
		}
		if row.Component == 0 && row.Scenario["light"] == "low" {
			evaluated = row
		}
	}

	collects := sha256.Sum256([]byte(`{"collect":{}}`)) // names the operation
	asked := `{"author":"ann","digest":"` + c.proposal("asks", 1).Digest.String() + `"`

	send := func(method, path, kind, body string) (int, string, []byte) {
		t.Helper()
		request, err := http.NewRequestWithContext(c.ctx, method, c.server+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if kind != "" {
			request.Header.Set("Content-Type", kind)
		}

		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		defer answer.Body.Close()

		text, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		return answer.StatusCode, answer.Header.Get("Content-Type"), text
	}
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer chat.Close()
	status, _, document := send("GET", "/openapi.json", "", "")
	if status != http.StatusOK {
		t.Fatal(status)
	}
	held := newContract(t, document)

	const jsonType, yamlType = "application/json", "application/yaml"
	unit := loop.Unit{Campaign: "c", Round: 1, Count: 3}.ID()
	row := `{"example":"a","scenario":{"light":"low"},"correct":false,"loss":2.5,"origin":"real","uri":"s3://field/a.png"}` + "\n"
	outcomes, observations := "/v1/outcomes?space=shapes&model=net@1", "/v1/observations?space=shapes"
	exam := ""
	for i := range 30 {
		exam += fmt.Sprintf(`{"example":"e%d","scenario":{"light":"low"},"correct":%v}`+"\n", i, i%3 > 0)
	}
	photo := stagedPhoto(t)
	asset, batch := assetBatch(t, "a seed document")
	assetPath := "/v1/assets/" + asset.Digest.String()
	node, err := c.client.Node(c.ctx)
	if err != nil {
		t.Fatal(err)
	}
	n2 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cluster":%q,"name":"n2","instance":"x"}`, node.Cluster)
	}))
	defer n2.Close()
	joins := func(cluster, name, instance string) string {
		return fmt.Sprintf(`{"cluster":%q,"node":{"name":%q,"instance":%q,"url":%q,"address":"127.0.0.1:1","sequence":0,"contact_millis":-1,"version":%d}}`, cluster, name, instance, n2.URL, state.LatestVersion)
	}
	for _, x := range []struct {
		operation, path, kind, body string
		status                      int
	}{
		{"GET /v1/spaces", "/v1/spaces", "", "", 200},
		{"POST /v1/spaces", "/v1/spaces", yamlType, string(shapes.SpaceDocument), 200},
		{"POST /v1/spaces", "/v1/spaces", yamlType, "name: x\nfactors: [", 422},
		{"POST /v1/spaces", "/v1/spaces", yamlType, "", 400},
		{"POST /v1/spaces", "/v1/spaces", yamlType, strings.Repeat("#", 5<<20), 413},
		{"POST /v1/spaces", "/v1/spaces", yamlType, strings.Replace(string(shapes.SpaceDocument), "name: shapes", "name: Shapes", 1), 409},
		{"GET /v1/spaces/{name}", "/v1/spaces/shapes", "", "", 200},
		{"GET /v1/spaces/{name}", "/v1/spaces/none", "", "", 404},
		{"GET /v1/spaces/{name}", "/v1/spaces/shapes?version=x", "", "", 422},
		{"GET /v1/policies", "/v1/policies", "", "", 200},
		{"POST /v1/policies", "/v1/policies", yamlType, "name: flat\nstrategy: uniform\n", 200},
		{"POST /v1/policies", "/v1/policies", yamlType, "name: flat\nstrategy: x\n", 422},
		{"GET /v1/policies/{name}", "/v1/policies/flat", "", "", 200},
		{"GET /v1/policies/{name}", "/v1/policies/none", "", "", 404},
		{"POST /v1/policies", "/v1/policies?expected=2&author=ann&reason=why", yamlType, "name: flat\nstrategy: uniform\nfloor: 0.5\n", 409},
		{"GET /v1/policies/{name}/history", "/v1/policies/flat/history", "", "", 200},
		{"POST /v1/policies/{name}/pin", "/v1/policies/flat/pin", jsonType, `{"slice":{"light":"low"},"share":0.1,"author":"ann","reason":"why not","expires":"2099-12-31"}`, 200},
		{"POST /v1/policies/{name}/pin", "/v1/policies/flat/pin", jsonType, `{"slice":{"light":"low"},"share":0.9,"reason":"all"}`, 422},
		{"POST /v1/policies/{name}/pin", "/v1/policies/flat/pin", jsonType, `{"slice":{"light": "dusk"},"share":0.1,"reason":"late","expected":1}`, 409},
		{"POST /v1/policies/{name}/ban", "/v1/policies/flat/ban", jsonType, `{"slice":{"light": "glare"},"reason":"why not"}`, 200},
		{"POST /v1/policies/{name}/ban", "/v1/policies/flat/ban", jsonType, `{"slice":{"light":"low"},"reason":"it is pinned"}`, 422},
		{"POST /v1/policies/{name}/unban", "/v1/policies/flat/unban", jsonType, `{"slice":{"light": "glare"}}`, 200},
		{"POST /v1/policies/{name}/unban", "/v1/policies/flat/unban", jsonType, `{"slice":{"light": "glare"},"reason":"it is not banned"}`, 404},
		{"POST /v1/policies/{name}/unpin", "/v1/policies/flat/unpin", jsonType, `{"slice":{"light":"low"}}`, 200},
		{"POST /v1/policies/{name}/unpin", "/v1/policies/none/unpin", jsonType, `{"slice":{"light":"low"}}`, 404},
		{"GET /v1/policies/{name}/history", "/v1/policies/flat/history", "", "", 200},
		{"GET /v1/policies/{name}/history", "/v1/policies/none/history", "", "", 404},
		{"GET /v1/policies/{name}/diff", "/v1/policies/flat/diff?from=1&to=2", "", "", 200},
		{"GET /v1/policies/{name}/diff", "/v1/policies/flat/diff?from=9", "", "", 404},
		{"POST /v1/campaigns/{name}/policy", "/v1/campaigns/idle/policy", jsonType, `{"policy":"flat","author":"ann","reason":"why not"}`, 200},
		{"POST /v1/campaigns/{name}/policy", "/v1/campaigns/idle/policy", jsonType, `{"policy":"none"}`, 404},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "name: d\nspace: shapes\npolicy: flat\ngenerator: none\nsamples: 10\n", 200},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "name: d\nspace: shapes\npolicy: flat\ngenerator: none\nsamples: 11\n", 409},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "{name: pair.control, space: shapes, policy: flat, generator: none, samples: 10, learn_from: [{model_line: control}]}", 200},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "{name: pair.bold, space: shapes, policy: flat, generator: none, samples: 10, learn_from: [{model_line: bold}]}", 200},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "name: arms.control\nspace: shapes\npolicy: flat\ngenerator: none\nsamples: 10\n", 200},
		{"POST /v1/campaigns", "/v1/campaigns", yamlType, "name: e\nspace: shapes\npolicy: none\ngenerator: none\nsamples: 11\n", 422},
		{"GET /v1/campaigns", "/v1/campaigns", "", "", 200},
		{"GET /v1/campaigns/{name}", "/v1/campaigns/c", "", "", 200},
		{"GET /v1/campaigns/{name}", "/v1/campaigns/idle", "", "", 200},
		{"GET /v1/campaigns/{name}", "/v1/campaigns/none", "", "", 404},
		{"POST /v1/campaigns/{name}/pause", "/v1/campaigns/idle/pause", jsonType, `{"author":"ann","reason":"lunch"}`, 200},
		{"POST /v1/campaigns/{name}/pause", "/v1/campaigns/c/pause", "", "", 409},
		{"POST /v1/campaigns/{name}/pause", "/v1/campaigns/idle/pause", jsonType, `{"because":"lunch"}`, 422},
		{"POST /v1/campaigns/{name}/pause", "/v1/campaigns/idle/pause", jsonType, `{`, 400},
		{"POST /v1/campaigns/{name}/pause", "/v1/campaigns/idle/pause", yamlType, `reason: lunch`, 415},
		{"POST /v1/campaigns/{name}/resume", "/v1/campaigns/idle/resume", "", "", 200},
		{"POST /v1/campaigns/{name}/resume", "/v1/campaigns/none/resume", "", "", 404},
		{"POST /v1/campaigns/{name}/extend", "/v1/campaigns/idle/extend", jsonType, `{"samples":200,"author":"ann"}`, 200},
		{"POST /v1/campaigns/{name}/extend", "/v1/campaigns/idle/extend", jsonType, `{"samples":1}`, 422},
		{"POST /v1/campaigns/{name}/extend", "/v1/campaigns/idle/extend", jsonType, `{"samples":300,"version":1}`, 409},
		{"POST /v1/campaigns/{name}/keys", "/v1/campaigns/idle/keys", jsonType, `{"weights":"present"}`, 200},
		{"POST /v1/campaigns/{name}/keys", "/v1/campaigns/none/keys", jsonType, `{"weights":"present"}`, 404},
		{"POST /v1/campaigns/{name}/priority", "/v1/campaigns/idle/priority", jsonType, `{"priority":"high","author":"ann"}`, 200},
		{"POST /v1/campaigns/{name}/priority", "/v1/campaigns/idle/priority", jsonType, `{"priority":"highest"}`, 422},
		{"POST /v1/campaigns/{name}/deadline", "/v1/campaigns/idle/deadline", jsonType, `{"deadline":"2099-01-01T00:00:00Z","force":true}`, 200},
		{"POST /v1/campaigns/{name}/keys", "/v1/campaigns/idle/keys", jsonType, `{"keep_rounds":30}`, 200},
		{"POST /v1/campaigns/{name}/deadline", "/v1/campaigns/idle/deadline", jsonType, `{"deadline":"2020-01-01T00:00:00Z"}`, 422},
		{"GET /v1/gates", "/v1/gates", "", "", 200},
		{"POST /v1/campaigns/{name}/gates", "/v1/campaigns/idle/gates", jsonType, `{"gates":["format"],"author":"ann"}`, 200},
		{"POST /v1/campaigns/{name}/gates", "/v1/campaigns/idle/gates", jsonType, `{"gates":["nobody"]}`, 422},
		{"POST /v1/campaigns/{name}/gates", "/v1/campaigns/idle/gates", jsonType, `{"gates":[],"version":1}`, 409},
		{"POST /v1/campaigns/{name}/close", "/v1/campaigns/idle/close", jsonType, `{"reason":"enough"}`, 200},
		{"POST /v1/campaigns/{name}/close", "/v1/campaigns/none/close", "", "", 404},
		{"GET /v1/campaigns/{name}", "/v1/campaigns/idle", "", "", 200},
		{"GET /v1/campaigns/{name}/watch", "/v1/campaigns/idle/watch", "", "", 200},
		{"GET /v1/campaigns/{name}/watch", "/v1/campaigns/none/watch", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds", "/v1/campaigns/c/rounds", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds", "/v1/campaigns/none/rounds", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds/{number}", "/v1/campaigns/c/rounds/1?wait=1s", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds/{number}", "/v1/campaigns/c/rounds/9", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds/{number}", "/v1/campaigns/c/rounds/0", "", "", 422},
		{"GET /v1/campaigns/{name}/rounds/{number}/canonical", "/v1/campaigns/c/rounds/1/canonical", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds/{number}/canonical", "/v1/campaigns/c/rounds/9/canonical", "", "", 404},
		{"POST /v1/campaigns/{name}/rounds/{number}/replay", "/v1/campaigns/c/rounds/1/replay", "", "", 200},
		{"POST /v1/campaigns/{name}/rounds/{number}/replay", "/v1/campaigns/c/rounds/9/replay", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds/{number}/preview", "/v1/campaigns/asks/rounds/1/preview", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds/{number}/preview", "/v1/campaigns/asks/rounds/2/preview", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds/{number}/preview", "/v1/campaigns/c/rounds/1/preview", "", "", 409},
		{"POST /v1/campaigns/{name}/rounds/{number}/amend", "/v1/campaigns/asks/rounds/1/amend", jsonType, asked + `,"pins":[{"slice":{"light":"low"},"share":0.25}]}`, 200},
		{"POST /v1/campaigns/{name}/rounds/{number}/amend", "/v1/campaigns/asks/rounds/1/amend", jsonType, asked + `,"bans":[{"slice":{"light":"low"}}]}`, 409},
		{"POST /v1/campaigns/{name}/rounds/{number}/amend", "/v1/campaigns/asks/rounds/1/amend", jsonType, asked + `}`, 422},
		{"POST /v1/campaigns/{name}/rounds/{number}/reject", "/v1/campaigns/asks/rounds/1/reject", jsonType, asked + `}`, 409},
		{"POST /v1/campaigns/{name}/propose", "/v1/campaigns/asks/propose", jsonType, `{"author":"ann","reason":"as it was"}`, 200},
		{"POST /v1/campaigns/{name}/propose", "/v1/campaigns/c/propose", jsonType, `{"author":"ann"}`, 409},
		{"POST /v1/campaigns/{name}/rounds/{number}/reject", "/v1/campaigns/asks/rounds/1/reject", jsonType, asked + `}`, 200},
		{"POST /v1/campaigns/{name}/propose", "/v1/campaigns/asks/propose", "", "", 200},
		{"POST /v1/campaigns/{name}/rounds/{number}/approve", "/v1/campaigns/asks/rounds/1/approve", jsonType, asked + `}`, 200},
		{"POST /v1/campaigns/{name}/rounds/{number}/approve", "/v1/campaigns/asks/rounds/2/approve", jsonType, asked + `}`, 404},
		{"GET /v1/campaigns/{name}/proposals", "/v1/campaigns/asks/proposals", "", "", 200},
		{"GET /v1/campaigns/{name}/proposals", "/v1/campaigns/none/proposals", "", "", 404},
		{"POST /v1/policies", "/v1/policies?canary=0.1&author=ann&reason=why", yamlType, "name: flat\nstrategy: target\n", 200},
		{"POST /v1/policies", "/v1/policies?canary=0.7", yamlType, "name: flat\nstrategy: target\n", 422},
		{"POST /v1/policies", "/v1/policies?canary=0.1", yamlType, "name: first\nstrategy: target\n", 409},
		{"POST /v1/policies/{name}/pin", "/v1/policies/flat/pin", jsonType, `{"slice":{"light":"low"},"share":0.1,"reason":"why not"}`, 409},
		{"GET /v1/policies/{name}/canary", "/v1/policies/flat/canary", "", "", 200},
		{"GET /v1/policies/{name}/canary", "/v1/policies/flat/canary?campaign=none", "", "", 404},
		{"GET /v1/policies/{name}/canary", "/v1/policies/none/canary", "", "", 404},
		{"GET /v1/campaigns/{name}", "/v1/campaigns/asks", "", "", 200},
		{"GET /v1/policies/{name}/history", "/v1/policies/flat/history", "", "", 200},
		{"POST /v1/policies/{name}/withdraw", "/v1/policies/flat/withdraw", jsonType, `{"reason":"enough"}`, 200},
		{"POST /v1/policies/{name}/withdraw", "/v1/policies/flat/withdraw", jsonType, `{"reason":"there is none"}`, 409},
		{"POST /v1/policies/{name}/promote", "/v1/policies/flat/promote", jsonType, `{"reason":"enough"}`, 409},
		{"POST /v1/policies/{name}/promote", "/v1/policies/none/promote", jsonType, `{}`, 404},
		{"POST /v1/policies", "/v1/policies?canary=0.25", yamlType, "name: flat\nstrategy: target\n", 200},
		{"POST /v1/policies/{name}/promote", "/v1/policies/flat/promote", jsonType, `{"reason":"it was better"}`, 200},
		{"POST /v1/policies/{name}/rollback", "/v1/policies/flat/rollback", jsonType, `{"version":2,"reason":"it was better"}`, 200},
		{"POST /v1/policies/{name}/rollback", "/v1/policies/flat/rollback", jsonType, `{"version":2,"reason":"it is there"}`, 409},
		{"POST /v1/observations", observations, api.NDJSON, `{"light":"low","count":3}`, 200},
		{"POST /v1/observations", observations + "&until=2020-01-31", api.NDJSON, `{"light":"low","count":3}`, 200},
		{"POST /v1/observations", observations + "&until=2020-01-31", api.NDJSON, `{"light":"low","count":4}`, 409},
		{"GET /v1/spaces/{name}/drift", "/v1/spaces/shapes/drift?since=30d&source=x", "", "", 200},
		{"GET /v1/spaces/{name}/drift", "/v1/spaces/shapes/drift?since=lately", "", "", 422},
		{"GET /v1/spaces/{name}/drift", "/v1/spaces/none/drift", "", "", 404},
		{"GET /v1/campaigns/{name}/gaps", "/v1/campaigns/none/gaps", "", "", 404},
		{"POST /v1/spaces/{name}/retarget", "/v1/spaces/shapes/retarget", jsonType, `{"since":"1h","source":"nobody"}`, 422},
		{"POST /v1/spaces/{name}/retarget", "/v1/spaces/none/retarget", jsonType, `{}`, 404},
		{"POST /v1/campaigns/{name}/space", "/v1/campaigns/c/space", jsonType, `{"version":1}`, 200},
		{"POST /v1/campaigns/{name}/space", "/v1/campaigns/c/space", jsonType, `{"version":9}`, 404},
		{"POST /v1/observations", observations + "&from=2999-01-01", api.NDJSON, `{"light":"low"}`, 422},
		{"POST /v1/observations", observations, api.NDJSON, "{", 400},
		{"POST /v1/observations", observations, "text/xml", "<light>low</light>", 415},
		{"POST /v1/observations", "/v1/observations?space=none", api.NDJSON, `{"light":"low"}`, 404},
		{"POST /v1/scores", "/v1/scores?space=shapes&model=net@1", api.NDJSON, `{"sample":"` + digest.String() + `","score":0.5}`, 200},
		{"POST /v1/scores", "/v1/scores?space=shapes&model=net@1", api.NDJSON, `{"sample":"` + evaluated.Digest.String() + `","score":0.5}`, 422},
		{"POST /v1/outcomes", outcomes, api.NDJSON, row, 200},
		{"POST /v1/outcomes", outcomes + "&run=r", api.NDJSON, row, 200},
		{"POST /v1/outcomes", outcomes + "&run=r", api.NDJSON, row, 200}, // a duplicate
		{"POST /v1/outcomes", outcomes, api.NDJSON, strings.Replace(row, "low", "lo", 1), 422},
		{"POST /v1/outcomes", outcomes, api.NDJSON, strings.Replace(row, "s3://", `s3:\n//`, 1), 422},
		{"POST /v1/outcomes", outcomes, api.NDJSON, "{", 400},
		{"POST /v1/outcomes", outcomes, "text/xml", row, 415},
		{"POST /v1/outcomes", "/v1/outcomes?space=none&model=net@1", api.NDJSON, row, 404},
		{"POST /v1/outcomes", outcomes + "&eval_set=c.eval@1", api.NDJSON, `{"sample":"` + evaluated.Digest.String() + `","correct":false}`, 200},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/net/1/seal", jsonType, `{"rows":7}`, 409},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/net/1/seal", jsonType, `{"rows":3}`, 200},
		{"POST /v1/outcomes", outcomes, api.NDJSON, strings.Replace(row, `"a"`, `"late"`, 1), 409},
		{"POST /v1/models/{line}/{version}/trained-on", "/v1/models/net/1/trained-on", jsonType, `{"datasets":["c@1"]}`, 200},
		{"POST /v1/models/{line}/{version}/trained-on", "/v1/models/net/1/trained-on", jsonType, `{"datasets":["c@99"]}`, 404},
		{"POST /v1/models/{line}/{version}/training", "/v1/models/net/1/training", jsonType, `{"space":"shapes"}`, 200},
		{"POST /v1/models/{line}/{version}/training", "/v1/models/net/1/training", jsonType, `{"space":"none"}`, 404},
		{"POST /v1/models/{line}/{version}/choose", "/v1/models/net/1/choose", "", "", 200},
		{"POST /v1/models/{line}/{version}/choose", "/v1/models/net/99/choose", "", "", 409},
		{"POST /v1/campaigns/{name}/rounds/{number}/visits", "/v1/campaigns/c/rounds/1/visits", jsonType, `{"job":"j","left":true}`, 200},
		{"POST /v1/campaigns/{name}/rounds/{number}/visits", "/v1/campaigns/none/rounds/1/visits", jsonType, `{"job":"j"}`, 404},
		{"GET /v1/models", "/v1/models", "", "", 200},
		{"GET /v1/models/{line}/history", "/v1/models/net/history", "", "", 200},
		{"GET /v1/models/{line}/history", "/v1/models/net/history?where=light%3Dlow&space=shapes", "", "", 200},
		{"GET /v1/models/{line}/history", "/v1/models/none/history?task=t&eval_set=e", "", "", 404},
		{"GET /v1/models/{line}/{version}/outcomes", "/v1/models/net/1/outcomes?space=shapes", "", "", 200},
		{"GET /v1/models/{line}/{version}/outcomes", "/v1/models/net/9/outcomes?space=shapes&task=t&eval_set=e", "", "", 404},
		{"GET /v1/models/{line}/{version}/outcomes", "/v1/models/net/1/outcomes", "", "", 422},
		{"GET /v1/experiments/{name}", "/v1/experiments/arms", "", "", 200},
		{"POST /v1/experiments", "/v1/experiments", "application/json", `{"experiment":"arms","space":"shapes","arms":["other"],"seeds":1}`, 200},
		{"GET /v1/experiments", "/v1/experiments", "", "", 200},
		{"GET /v1/experiments/{name}/verdict", "/v1/experiments/arms/verdict?arm=other", "", "", 422},
		{"GET /v1/experiments/{name}", "/v1/experiments/none", "", "", 404},
		{"GET /v1/campaigns/{name}/gaps", "/v1/campaigns/c/gaps", "", "", 200},
		{"GET /v1/campaigns/{name}/forecast", "/v1/campaigns/c/forecast", "", "", 200},
		{"GET /v1/campaigns/{name}/forecast", "/v1/campaigns/none/forecast", "", "", 404},
		{"GET /v1/campaigns/{name}/rounds/{number}/suspects", "/v1/campaigns/c/rounds/1/suspects", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds/{number}/suspects", "/v1/campaigns/c/rounds/1/suspects?top=2&where=light%3Dlow", "", "", 200},
		{"GET /v1/campaigns/{name}/rounds/{number}/suspects", "/v1/campaigns/c/rounds/1/suspects?where=light%3Dlo", "", "", 422},
		{"GET /v1/campaigns/{name}/rounds/{number}/suspects", "/v1/campaigns/c/rounds/1/suspects?top=0", "", "", 422},
		{"GET /v1/campaigns/{name}/rounds/{number}/suspects", "/v1/campaigns/c/rounds/9/suspects", "", "", 404},
		{"POST /v1/campaigns/{name}/simulate", "/v1/campaigns/c/simulate", jsonType, `{"policy":"name: bolder\nshares: {boosted: 0.3}\n"}`, 200},
		{"POST /v1/campaigns/{name}/simulate", "/v1/campaigns/c/simulate", jsonType, `{"policy":"name: bolder","replay":true}`, 200},
		{"POST /v1/campaigns/{name}/simulate", "/v1/campaigns/c/simulate", jsonType, `{"policy":"nam: bolder"}`, 422},
		{"POST /v1/campaigns/{name}/simulate", "/v1/campaigns/none/simulate", jsonType, `{"policy":"name: bolder"}`, 404},
		{"POST /v1/campaigns/{name}/simulate", "/v1/campaigns/d/simulate", jsonType, `{"policy":"name: bolder"}`, 200},
		{"POST /v1/datasets", "/v1/datasets", jsonType, `{"name":"dark","from":"c@1","where":{"light":"low"}}`, 200},
		{"POST /v1/datasets", "/v1/datasets", jsonType, `{"name":"dark","from":"none@1"}`, 404},
		{"PUT /v1/staging/{worker}/{unit}/{name}", "/v1/staging/" + api.ImportWorker + "/" + photo.unit + "/" + loop.Bundle, "application/octet-stream", photo.bundle, 200},
		{"PUT /v1/staging/{worker}/{unit}/{name}", "/v1/staging/" + api.ImportWorker + "/" + photo.unit + "/" + api.ImportRows, "application/octet-stream", photo.rows, 200},
		{"POST /v1/datasets/{name}/import", "/v1/datasets/photos/import", jsonType, photo.request, 200},
		{"POST /v1/datasets/{name}/import", "/v1/datasets/photos/import", jsonType, photo.request, 200}, // swept, but there
		{"POST /v1/datasets/{name}/import", "/v1/datasets/photos/import", jsonType, strings.Replace(photo.request, "real", "odd", 1), 422},
		{"POST /v1/datasets/{name}/import", "/v1/datasets/photos/import", jsonType, strings.Replace(photo.request, "real", "synthetic", 1), 409}, // not staged any more
		{"POST /v1/datasets/{name}/import", "/v1/datasets/c/import", jsonType, photo.request, 409},
		{"GET /v1/datasets/{name}/{version}", "/v1/datasets/photos/1", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/rows", "/v1/datasets/photos/1/rows", "", "", 200},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=net@2&eval_set=photos@1", api.NDJSON, `{"example":"a","correct":true}`, 200},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=net@2&eval_set=photos@1", api.NDJSON, `{"example":"b","correct":true}`, 422},
		{"GET /v1/datasets", "/v1/datasets", "", "", 200},
		{"GET /v1/datasets/{name}", "/v1/datasets/c", "", "", 200},
		{"GET /v1/datasets/{name}", "/v1/datasets/none", "", "", 404},
		{"GET /v1/datasets/{name}/{version}", "/v1/datasets/c.eval/1", "", "", 200},
		{"GET /v1/datasets/{name}/{version}", "/v1/datasets/c/9", "", "", 404},
		{"GET /v1/datasets/{name}/{version}/provenance", "/v1/datasets/c/1/provenance?shared=true", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/provenance", "/v1/datasets/c/9/provenance", "", "", 404},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", batch, 200},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", strings.Replace(batch, "a seed", "A seed", 1), 422},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", strings.Replace(batch, "CC0-1.0", "unknown", 1), 422},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", strings.Replace(batch, "seed.txt", "../s.txt", 1), 422},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", batch[:1540], 422},
		{"GET /v1/assets", "/v1/assets?q=SEED+text", "", "", 200},
		{"GET /v1/assets", "/v1/assets?limit=1001", "", "", 422},
		{"GET /v1/assets/{digest}/content", assetPath + "/content", "", "", 200},
		{"GET /v1/assets/{digest}/content", "/v1/assets/" + digest.String() + "/content", "", "", 404},
		{"GET /v1/assets/{digest}/thumbnail", assetPath + "/thumbnail", "", "", 200},
		{"GET /v1/assets/{digest}/thumbnail", "/v1/assets/" + digest.String() + "/thumbnail", "", "", 404},
		{"POST /v1/spaces", "/v1/spaces", yamlType, `{name: seeded, factors: [{name: topic, assets: "kind = 'text'"}]}`, 200},
		{"GET /v1/spaces/{name}/{version}/assets", "/v1/spaces/seeded/1/assets", "", "", 200},
		{"GET /v1/spaces/{name}/{version}/assets", "/v1/spaces/shapes/1/assets", "", "", 404},
		{"GET /v1/datasets/{name}/{version}/assets", "/v1/datasets/c/1/assets", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/assets", "/v1/datasets/c/9/assets", "", "", 404},
		{"POST /v1/assets/withdraw", "/v1/assets/withdraw", jsonType, `{"digests":["` + asset.Digest.String() + `"],"samples":true}`, 200},
		{"POST /v1/assets/withdraw", "/v1/assets/withdraw", jsonType, `{"digests":["` + digest.String() + `"]}`, 404},
		{"POST /v1/assets", "/v1/assets", "application/x-tar", batch, 409},
		{"GET /v1/assets/withdrawals", "/v1/assets/withdrawals", "", "", 200},
		{"GET /v1/assets/withdrawals", "/v1/assets/withdrawals?skip=-1", "", "", 422},
		{"POST /v1/spaces/{name}/classes", "/v1/spaces/shapes/classes", jsonType, `{"classes":[{"name":"cone"}]}`, 200},
		{"POST /v1/spaces/{name}/classes", "/v1/spaces/none/classes", jsonType, `{"classes":[{"name":"cone"}]}`, 404},
		{"POST /v1/datasets", "/v1/datasets", jsonType, `{"name":"half","sources":["c@1","photos@1"]}`, 422},
		{"POST /v1/datasets", "/v1/datasets", jsonType, `{"name":"half","sources":["c.eval@1","photos@1"],"mix":{"real":0.5},"owner":"ann","reason":"both worlds"}`, 200},
		{"GET /v1/datasets/{name}/{version}/rows", "/v1/datasets/half/1/rows", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/diff", "/v1/datasets/c.eval/1/diff?with=half", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/diff", "/v1/datasets/c/1/diff?with=none", "", "", 404},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=other@8&eval_set=exam", api.NDJSON, exam, 200},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/other/8/seal", jsonType, `{"rows":30}`, 200},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=other@9&eval_set=exam", api.NDJSON, exam, 200},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/other/9/seal", jsonType, `{"rows":30}`, 200},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=control@1&eval_set=exam", api.NDJSON, exam, 200},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/control/1/seal", jsonType, `{"rows":30}`, 200},
		{"POST /v1/outcomes", "/v1/outcomes?space=shapes&model=bold@1&eval_set=exam", api.NDJSON, exam, 200},
		{"POST /v1/models/{line}/{version}/seal", "/v1/models/bold/1/seal", jsonType, `{"rows":30}`, 200},
		{"GET /v1/experiments/{name}/verdict", "/v1/experiments/pair/verdict", "", "", 200},
		{"POST /v1/loops/{name}", "/v1/loops/shapes", jsonType, `{"revision":0,"night":{"day":"2025-03-01","number":1,"state":"promoted",` +
			`"model":{"name":"m@1","path":"m","sha256":"0","trained_on":[],"samples":1,"labels":0}}}`, 200},
		{"POST /v1/loops/{name}", "/v1/loops/shapes", jsonType, `{"revision":0,"action":"release"}`, 409},
		{"GET /v1/loops", "/v1/loops", "", "", 200},
		{"GET /v1/loops/{name}", "/v1/loops/shapes", "", "", 200},
		{"GET /v1/loops/{name}", "/v1/loops/none", "", "", 404},
		{"GET /v1/experiments/{name}/terms", "/v1/experiments/pair/terms", "", "", 200},
		{"GET /v1/experiments/{name}/terms", "/v1/experiments/none/terms", "", "", 404},
		{"POST /v1/repetitions", "/v1/repetitions?from=c@1", jsonType, `{"name":"again","space":"shapes@1","generator":"none","samples":8,"canaries":"none"}`, 200},
		{"POST /v1/repetitions", "/v1/repetitions?from=c@99", jsonType, `{"name":"never","space":"shapes@1","generator":"none","samples":8,"canaries":"none"}`, 404},
		{"GET /v1/experiments", "/v1/experiments?sort=none", "", "", 422},
		{"POST /v1/experiments", "/v1/experiments", jsonType, `{"experiment":"e","space":"none","arms":["a"],"seeds":1}`, 404},
		{"GET /v1/datasets/{name}/{version}/impact", "/v1/datasets/c.eval/1/impact?with=half", "", "", 422},
		{"POST /v1/models/{line}/{version}/trained-on", "/v1/models/other/8/trained-on", jsonType, `{"datasets":["c.eval@1"]}`, 200},
		{"POST /v1/models/{line}/{version}/trained-on", "/v1/models/other/9/trained-on", jsonType, `{"datasets":["half"]}`, 200},
		{"GET /v1/datasets/{name}/{version}/impact", "/v1/datasets/c.eval/1/impact?with=half", "", "", 200},
		{"POST /v1/datasets/{name}/{version}/retire", "/v1/datasets/half/1/retire", jsonType, `{"author":"ann","reason":"a better one is there"}`, 200},
		{"POST /v1/datasets/{name}/{version}/retire", "/v1/datasets/half/7/retire", jsonType, `{}`, 404},
		{"GET /v1/datasets/{name}/{version}/manifest", "/v1/datasets/c/1/manifest", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/manifest", "/v1/datasets/c/9/manifest", "", "", 404},
		{"GET /v1/datasets/{name}/{version}/rows", "/v1/datasets/c/1/rows", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/rows", "/v1/datasets/c/1/rows?from=999", "", "", 422},
		{"GET /v1/datasets/{name}/{version}/weights", "/v1/datasets/c/1/weights", "", "", 200},
		{"GET /v1/datasets/{name}/{version}/weights", "/v1/datasets/c/1/weights?from=999", "", "", 422},
		{"POST /v1/lake/collect", "/v1/lake/collect", jsonType, `{"dry_run":1}`, 422},
		{"POST /v1/lake/collect", "/v1/lake/collect", jsonType, `{"dry_run":true}`, 200},
		{"POST /v1/lake/collect", "/v1/lake/collect", jsonType, `{}`, 200},
		{"POST /v1/operations", "/v1/operations?wait=30s", jsonType, `{"collect":{}}`, 200},
		{"POST /v1/operations", "/v1/operations?wait=30s", jsonType, `{"publish":{"name":"dark","from":"c@1","where":{"light":"lo"}}}`, 200}, // its problem is in the answer
		{"POST /v1/operations", "/v1/operations", jsonType, `{"publish":{"name":"dark","from":"none@1"}}`, 404},
		{"POST /v1/operations", "/v1/operations", jsonType, `{}`, 422},
		{"GET /v1/operations", "/v1/operations", "", "", 200},
		{"GET /v1/operations/{id}", fmt.Sprintf("/v1/operations/%x", collects[:8]), "", "", 200},
		{"GET /v1/operations/{id}", "/v1/operations/none", "", "", 404},
		{"GET /v1/samples/{digest}", "/v1/samples/" + digest.String(), "", "", 200},
		{"GET /v1/samples/{digest}", "/v1/samples/" + loop.Digest{}.String(), "", "", 404},
		{"GET /v1/campaigns/{name}/rates", "/v1/campaigns/c/rates?by=light&window=1h", "", "", 200},
		{"GET /v1/campaigns/{name}/rates", "/v1/campaigns/c/rates?window=soon", "", "", 422},
		{"GET /v1/campaigns/{name}/pass-rates", "/v1/campaigns/c/pass-rates?where=light=low", "", "", 200},
		{"GET /v1/campaigns/{name}/pass-rates", "/v1/campaigns/c/pass-rates?where=light", "", "", 422},
		{"GET /v1/campaigns/{name}/coverage", "/v1/campaigns/c/coverage?rows=light", "", "", 200},
		{"GET /v1/campaigns/{name}/coverage", "/v1/campaigns/c/coverage?rows=lihgt", "", "", 422},
		{"GET /v1/campaigns/{name}/accuracy", "/v1/campaigns/c/accuracy", "", "", 200},
		{"GET /v1/campaigns/{name}/accuracy", "/v1/campaigns/c/accuracy?where=light=none", "", "", 422},
		{"GET /v1/campaigns/{name}/samples", "/v1/campaigns/c/samples?split=train&limit=2", "", "", 200},
		{"GET /v1/campaigns/{name}/samples", "/v1/campaigns/c/samples?after=last", "", "", 422},
		{"GET /v1/samples/{digest}/preview", "/v1/samples/" + digest.String() + "/preview", "", "", 200},
		{"GET /v1/samples/{digest}/preview", "/v1/samples/" + loop.Digest{}.String() + "/preview?campaign=c", "", "", 404},
		{"GET /v1/samples/{digest}/clip", "/v1/samples/" + photo.digest + "/clip?member=mp4", "", "", 200},
		{"GET /v1/samples/{digest}/clip", "/v1/samples/" + digest.String() + "/clip?member=video.mp4", "", "", 404},
		{"GET /v1/samples/{digest}/thumbnail", "/v1/samples/" + digest.String() + "/thumbnail", "", "", 200},
		{"GET /v1/samples/{digest}/thumbnail", "/v1/samples/" + loop.Digest{}.String() + "/thumbnail?campaign=c", "", "", 404},
		{"GET /v1/samples/{digest}/why", "/v1/samples/" + digest.String() + "/why", "", "", 200},
		{"GET /v1/samples/{digest}/why", "/v1/samples/" + loop.Digest{}.String() + "/why", "", "", 404},
		{"POST /v1/samples", "/v1/samples", jsonType, `{"digests":["` + digest.String() + `"]}`, 200},
		{"POST /v1/samples", "/v1/samples", jsonType, `{"digests":[]}`, 422},
		{"POST /v1/samples/descriptions", "/v1/samples/descriptions", jsonType, `{"digests":["` + digest.String() + `"],"method":"views1/16/0"}`, 200},
		{"POST /v1/samples/descriptions", "/v1/samples/descriptions", jsonType, `{"digests":["sha256:17"],"method":""}`, 422},
		{"POST /v1/campaigns/{name}/review", "/v1/campaigns/c/review", jsonType, `{"samples":["` + key + `"],"verdict":"accept","author":"ann"}`, 200},
		{"POST /v1/campaigns/{name}/review", "/v1/campaigns/c/review", jsonType, `{"samples":["` + key + `"],"verdict":"reject","author":"bob","reason":"dark"}`, 409},
		{"POST /v1/campaigns/{name}/review", "/v1/campaigns/c/review", jsonType, `{"samples":null,"verdict":"accept","author":"ann"}`, 422},
		{"POST /v1/spaces/{name}/label-requests", "/v1/spaces/shapes/label-requests", jsonType, `{"name":"c@1","campaign":"c","round":1,"classes":["nut"],"examples":["a","b","c"]}`, 200},
		{"POST /v1/spaces/{name}/label-requests", "/v1/spaces/none/label-requests", jsonType, `{"name":"c@1","examples":["a"]}`, 404},
		{"POST /v1/spaces/{name}/labels", "/v1/spaces/shapes/labels", jsonType, `{"author":"ann","labels":[{"example":"a","class":"nut"},{"example":"b","annotation":[{"box":[1,2,3,4]}]}]}`, 200},
		{"POST /v1/spaces/{name}/labels", "/v1/spaces/shapes/labels", jsonType, `{"author":"bob","labels":[{"example":"a","none":true}]}`, 409},
		{"POST /v1/spaces/{name}/labels", "/v1/spaces/shapes/labels", jsonType, `{"author":"bob","labels":[{"example":"c","class":"not"}]}`, 422},
		{"POST /v1/spaces/{name}/label-requests", "/v1/spaces/shapes/label-requests", jsonType, `{"name":"boxes","boxes":true,"examples":["d","e"],` +
			`"predictions":{"d":{"model":"m@1","boxes":[{"class":"nut","box":[1,2,3,4],"score":0.5}]},"e":{"model":"m@1"}}}`, 200},
		{"POST /v1/spaces/{name}/labels", "/v1/spaces/shapes/labels", jsonType, `{"author":"ann","labels":[{"example":"d","none":true,"started_from":"m@1"}]}`, 200},
		{"GET /v1/spaces/{name}/label-requests/{request}/examples", "/v1/spaces/shapes/label-requests/boxes/examples", "", "", 200},
		{"GET /v1/spaces/{name}/label-requests/{request}/examples", "/v1/spaces/shapes/label-requests/c@1/examples", "", "", 200},
		{"GET /v1/spaces/{name}/label-requests/{request}/examples", "/v1/spaces/shapes/label-requests/c@2/examples", "", "", 404},
		{"GET /v1/spaces/{name}/label-requests/{request}/examples", "/v1/spaces/shapes/label-requests/c@1/examples?list=answered&id=" + api.ExampleID("a"), "", "", 200},
		{"POST /v1/spaces/{name}/label-requests/{request}/reservations", "/v1/spaces/shapes/label-requests/boxes/reservations", jsonType, `{}`, 200},
		{"POST /v1/spaces/{name}/label-requests/{request}/reservations", "/v1/spaces/shapes/label-requests/c@2/reservations", jsonType, `{}`, 404},
		{"POST /v1/spaces/{name}/label-requests", "/v1/spaces/shapes/label-requests", jsonType, `{"name":"photos@1","dataset":"photos","version":1,"examples":[],"random":1}`, 200},
		{"GET /v1/spaces/{name}/label-requests/{request}/examples", "/v1/spaces/shapes/label-requests/photos@queue/examples?expired=true", "", "", 200},
		{"POST /v1/datasets/{name}/answers", "/v1/datasets/photos/answers", jsonType, `{}`, 200},
		{"POST /v1/datasets/{name}/answers", "/v1/datasets/none/answers", jsonType, `{}`, 404},
		{"GET /v1/label-requests", "/v1/label-requests?open=true", "", "", 200},
		{"GET /v1/label-requests", "/v1/label-requests?space=none", "", "", 404},
		{"GET /v1/campaigns/{name}/review", "/v1/campaigns/c/review?status=all&limit=5", "", "", 200},
		{"GET /v1/campaigns/{name}/review", "/v1/campaigns/c/review?after=last", "", "", 422},
		{"GET /v1/campaigns/{name}/review", "/v1/campaigns/none/review", "", "", 404},
		{"GET /v1/campaigns/{name}/review/{sample}", "/v1/campaigns/c/review/" + key, "", "", 200},
		{"GET /v1/campaigns/{name}/review/{sample}", "/v1/campaigns/c/review/r9-t0-i0-a0", "", "", 404},
		{"GET /v1/campaigns/{name}/review/{sample}/files", "/v1/campaigns/c/review/" + key + "/files", "", "", 200},
		{"GET /v1/campaigns/{name}/review/{sample}/files", "/v1/campaigns/c/review/" + key + "/files?member=image.png", "", "", 200},
		{"GET /v1/campaigns/{name}/review/{sample}/files", "/v1/campaigns/c/review/" + key + "/files?member=none", "", "", 404},
		{"POST /v1/samples", "/v1/samples", jsonType, `{"dataset":"c@1","rows":[0,1]}`, 200},
		{"POST /v1/sql", "/v1/sql", jsonType, `{"query":"select * from shapes.outcomes"}`, 200},
		{"POST /v1/sql", "/v1/sql", jsonType, `{"query":"selec"}`, 422},
		{"POST /v1/sql", "/v1/sql", yamlType, `query: select 1`, 415},
		{"GET /v1/sql", "/v1/sql?format=ndjson&q=select+*+from+shapes.outcomes", "", "", 200},
		{"GET /v1/sql", "/v1/sql?q=selec", "", "", 422},
		{"PUT /v1/staging/{worker}/{unit}/{name}", "/v1/staging/ann/" + unit + "/" + loop.Bundle, "application/octet-stream", "bytes", 200},
		{"GET /v1/staging/{worker}/{unit}/{name}", "/v1/staging/ann/" + unit + "/" + loop.Bundle, "", "", 200},
		{"GET /v1/staging/{worker}/{unit}/{name}", "/v1/staging/bob/" + unit + "/" + loop.Bundle, "", "", 404},
		{"GET /v1/staging/{worker}/{unit}/{name}/content", "/v1/staging/ann/" + unit + "/" + loop.Bundle + "/content", "", "", 200},
		{"GET /v1/staging/{worker}/{unit}/{name}/content", "/v1/staging/bob/" + unit + "/" + loop.Bundle + "/content", "", "", 404},
		{"GET /v1/units/{unit}/reusable", "/v1/units/" + unit + "/reusable", "", "", 404},
		{"PUT /v1/staging/{worker}/{unit}/{name}", "/v1/staging/ann/unit/" + loop.Bundle, "application/octet-stream", "bytes", 422},
		{"POST /v1/observations", observations + "&source=night", api.NDJSON, `{"light":"low","count":100000}`, 200},
		{"POST /v1/spaces/{name}/retarget", "/v1/spaces/shapes/retarget", jsonType, `{"source":"night","author":"ann"}`, 200},
		{"POST /v1/spaces/{name}/rollback", "/v1/spaces/shapes/rollback", jsonType, `{"version":1,"reason":"summer"}`, 200},
		{"POST /v1/spaces/{name}/rollback", "/v1/spaces/none/rollback", jsonType, `{"version":1}`, 404},
		{"GET /v1/spaces/{name}/history", "/v1/spaces/shapes/history", "", "", 200},
		{"GET /v1/spaces/{name}/history", "/v1/spaces/none/history", "", "", 404},
		{"POST /v1/samples/withdraw", "/v1/samples/withdraw", jsonType, `{"digests":["` + digest.String() + `"],"reason":"its label is mirrored"}`, 200},
		{"POST /v1/samples/withdraw", "/v1/samples/withdraw", jsonType, `{"digests":[]}`, 422},
		{"POST /v1/samples/erase", "/v1/samples/erase", jsonType, `{"digests":["` + digest.String() + `"],"dry_run":true}`, 200},
		{"POST /v1/samples/erase", "/v1/samples/erase", jsonType, `{"reason":"nothing is selected"}`, 422},
		{"POST /v1/outcomes/delete", "/v1/outcomes/delete", jsonType, `{"space":"shapes","where":"true","dry_run":true}`, 200},
		{"POST /v1/outcomes/delete", "/v1/outcomes/delete", jsonType, `{"space":"shapes","where":"true","reason":"miscounted","expect":1}`, 409},
		{"POST /v1/outcomes/delete", "/v1/outcomes/delete", jsonType, `{"space":"shapes","where":"true"}`, 422},
		{"POST /v1/outcomes/delete", "/v1/outcomes/delete", jsonType, `{"space":"shapes","where":"true); DROP TABLE spaces; --","reason":"a typo"}`, 422},
		{"POST /v1/outcomes/delete", "/v1/outcomes/delete", jsonType, `{"space":"shapes","where":"false","reason":"no rows"}`, 404},
		{"POST /v1/campaigns/{name}/delete", "/v1/campaigns/c/delete", jsonType, `{"only_rejected":true,"reason":"reviewed"}`, 200},
		{"POST /v1/campaigns/{name}/delete", "/v1/campaigns/none/delete", jsonType, `{"reason":"a typo"}`, 404},
		{"POST /v1/datasets/{name}/delete", "/v1/datasets/photos/delete", jsonType, `{"reason":"it is in a mixture"}`, 409},
		{"POST /v1/datasets/{name}/delete", "/v1/datasets/half/delete", jsonType, `{"reason":"retired","id":"once"}`, 200},
		{"POST /v1/datasets/{name}/delete", "/v1/datasets/half/delete", jsonType, `{"reason":"retired","id":"once"}`, 200},
		{"GET /v1/datasets/{name}/{version}", "/v1/datasets/half/1", "", "", 410},
		{"POST /v1/models/{line}/{version}/unseal", "/v1/models/other/9/unseal", jsonType, `{"reason":"too early"}`, 200},
		{"POST /v1/models/{line}/{version}/unseal", "/v1/models/other/9/unseal", jsonType, `{"reason":"again"}`, 409},
		{"GET /v1/deletions", "/v1/deletions", "", "", 200},
		{"GET /v1/deletions/fingerprints", "/v1/deletions/fingerprints", "", "", 200},
		{"GET /v1/node", "/v1/node", "", "", 200},
		{"GET /healthz", "/healthz", "", "", 200},
		{"GET /readyz", "/readyz?leader", "", "", 200},
		{"GET /readyz", "/readyz?leader=no", "", "", 422},
		{"GET /metrics", "/metrics", "", "", 200},
		{"POST /v1/budgets", "/v1/budgets", jsonType, `{"owner":"ann","limit_micros":1000000,"currency":"USD","per":"year"}`, 200},
		{"POST /v1/budgets", "/v1/budgets", jsonType, `{"limit_micros":1000000,"currency":"EUR","per":"year"}`, 409},
		{"GET /v1/budgets", "/v1/budgets", "", "", 200},
		{"DELETE /v1/budgets", "/v1/budgets?owner=ann", "", "", 200},
		{"GET /v1/costs", "/v1/costs?period=all&by=owner,campaign,slice,cause", "", "", 200},
		{"GET /v1/costs", "/v1/costs?period=soon", "", "", 422},
		{"GET /v1/attention", "/v1/attention", "", "", 200},
		{"POST /v1/webhooks/{name}", "/v1/webhooks/team", jsonType, `{"url":"` + chat.URL + `","secret":"whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX"}`, 200},
		{"POST /v1/webhooks/{name}", "/v1/webhooks/team", jsonType, `{"url":"` + chat.URL + `","secret":"short"}`, 422},
		{"POST /v1/webhooks/{name}/test", "/v1/webhooks/team/test", "", "", 200},
		{"POST /v1/webhooks/{name}/test", "/v1/webhooks/none/test", "", "", 404},
		{"GET /v1/webhooks", "/v1/webhooks", "", "", 200},
		{"DELETE /v1/webhooks/{name}", "/v1/webhooks/team", "", "", 200},
		{"DELETE /v1/webhooks/{name}", "/v1/webhooks/-", "", "", 422},
		{"GET /v1/demand", "/v1/demand?generator=none", "", "", 200},
		{"GET /v1/demand", "/v1/demand", "", "", 422},
		{"GET /v1/machines", "/v1/machines?pool=spot,count:3,price:1", "", "", 200},
		{"GET /v1/machines", "/v1/machines?pool=spot,costs:1", "", "", 422},
		{"GET /v1/cluster", "/v1/cluster", "", "", 200},
		{"GET /v1/cluster/snapshot", "/v1/cluster/snapshot", "", "", 200},
		{"POST /v1/cluster/members", "/v1/cluster/members", jsonType, joins(node.Cluster, "n2", "x"), 200},
		{"POST /v1/cluster/members", "/v1/cluster/members", jsonType, joins("another", "n3", "y"), 409},
		{"POST /v1/cluster/members", "/v1/cluster/members", jsonType, joins(node.Cluster, "n2", "y"), 409},
		{"POST /v1/cluster/ca", "/v1/cluster/ca", jsonType, `{"holder":"n2/0123456789abcdef"}`, 409},
		{"POST /v1/cluster/members/{name}/vote", "/v1/cluster/members/n1/vote", "", "", 200},
		{"POST /v1/cluster/members/{name}/vote", "/v1/cluster/members/n9/vote", "", "", 404},
		{"DELETE /v1/cluster/members/{name}", "/v1/cluster/members/n2", "", "", 200},
		{"DELETE /v1/cluster/members/{name}", "/v1/cluster/members/n1", "", "", 409},
		{"POST /v1/cluster/transfer", "/v1/cluster/transfer", jsonType, `{"to":"n1"}`, 200},
		{"POST /v1/cluster/transfer", "/v1/cluster/transfer", jsonType, `{}`, 409},
		{"POST /v1/cluster/transfer", "/v1/cluster/transfer?from=another", jsonType, `{}`, 200},
		{"POST /v1/cluster/clock", "/v1/cluster/clock", "", "", 200},
		{"POST /v1/cluster/verify", "/v1/cluster/verify", "", "", 200},
		{"GET /v1/status", "/v1/status", "", "", 200},
		{"GET /v1/status", "/v1/status?", "", "", 200},
		{"GET /v1/workers", "/v1/workers", "", "", 426},
		{"GET /v1/gate-machines", "/v1/gate-machines", "", "", 426},
		{"POST /v1/workers/{name}/hold", "/v1/workers/w/hold", jsonType, `{"author":"ann","reason":"its fan is loud"}`, 200},
		{"GET /v1/workers/{name}", "/v1/workers/w", "", "", 200},
		{"GET /v1/workers/{name}", "/v1/workers/nobody", "", "", 404},
		{"GET /v1/fleet", "/v1/fleet?limit=10", "", "", 200},
		{"GET /v1/fleet", "/v1/fleet?sort=colour", "", "", 422},
		{"GET /v1/campaigns", "/v1/campaigns?progress=true&sort=-rate&limit=2", "", "", 200},
		{"GET /v1/disk", "/v1/disk", "", "", 200},
		{"POST /v1/workers/{name}/hold", "/v1/workers/w/hold", jsonType, `{"because":"of it"}`, 422},
		{"POST /v1/workers/{name}/withdraw", "/v1/workers/w/withdraw", jsonType, `{"units":["none.1-t0-0-0-1"],"reason":"wrong"}`, 200},
		{"POST /v1/workers/{name}/withdraw", "/v1/workers/w/withdraw", jsonType, `{"units":["none"],"reason":"wrong"}`, 422},
		{"POST /v1/workers/{name}/drain", "/v1/workers/w/drain", "", "", 200},
		{"POST /v1/workers/{name}/drain", "/v1/workers/nobody/drain", "", "", 409},
		{"POST /v1/workers/{name}/release", "/v1/workers/w/release", "", "", 200},
		{"POST /v1/workers/{name}/release", "/v1/workers/w/release", jsonType, `{"because":"of it"}`, 422},
	} {
		method, _, _ := strings.Cut(x.operation, " ")
		code, kind, body := send(method, x.path, x.kind, x.body)
		if code != x.status {
			t.Errorf("%s %s: %d, want %d: %.300s", method, x.path, code, x.status, body)
		}
		held.hold(x.operation, code, kind, body)
	}

	for path, subprotocol := range map[string]string{"/v1/workers": gpuworker.Subprotocol, gatepool.Path: gatepool.Subprotocol} {
		dialer := websocket.Dialer{Subprotocols: []string{subprotocol}}
		conn, answer, err := dialer.DialContext(c.ctx, "ws"+strings.TrimPrefix(c.server, "http")+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		conn.Close()
		held.hold("GET "+path, answer.StatusCode, "", nil)
	}

	// To check the labels, a person is shown where to open the examples that the poster named.
	for _, x := range []struct{ more, want string }{
		{"", "Round 1 of campaign c has no slice that is quarantined, damped or seemingly unlearnable.\n"},
		{"1 --where light=low --top 1", "light=low is not damped.\n   2 groups of net@1 failed; review these:\nEVAL SET  EXAMPLE  LOSS  OPEN\n          a         2.5  s3://field/a.png\n"},
		{"1 --where light=low --output json", `"failures":2,"examples":[{"example":"a","uri":"s3://field/a.png","loss":2.5},` +
			`{"eval_set":"c.eval@1","example":"` + evaluated.Digest.String() + `","sample":"` + evaluated.Digest.String() + `","made":"c/` + evaluated.Key + `"}]}]`},
		{"--where light=low", "c.eval@1  c/" + evaluated.Key + "        /v1/samples/" + evaluated.Digest.String() + "\n"},
	} {
		code, stdout, stderr := hone(t, "", append([]string{"round", "suspects", "c", "--server", c.server}, strings.Fields(x.more)...)...)
		if code != cmdutil.ExitOK || !strings.Contains(stdout, x.want) {
			t.Errorf("suspects %s: %d\n%s\nwant\n%s\n%s", x.more, code, stdout, x.want, stderr)
		}
	}

	status, kind, body := send("GET", "/v1/units/"+unitWithASource(t, api.New(c.server))+"/reusable", "", "")
	held.hold("GET /v1/units/{unit}/reusable", status, kind, body)

	holdRequest := func(operation, path, kind, body string, want int) {
		status, kind, response := send(strings.Fields(operation)[0], path, kind, body)
		if status != want {
			t.Errorf("%s: %d, want %d: %s", path, status, want, response)
		}
		held.hold(operation, status, kind, response)
	}
	holdCodeRoutes(t, api.New(c.server), holdRequest)
	for id, want := range map[string]int{c.raiseAlert(api.New(c.server), "alerted", "public"): 200, "none": 404} {
		holdRequest("POST /v1/alerts/{id}", "/v1/alerts/"+id, jsonType, `{"status":"acknowledged","reason":"known"}`, want)
		holdRequest("GET /v1/alerts", "/v1/alerts?id="+id, "", "", want)
	}
	holdAccessRoutes(t, held)

	// These take nothing that could be wrong.
	refusesNothing := []string{"GET /v1/deletions/fingerprints",
		"GET /v1/deletions", "GET /v1/spaces", "GET /v1/policies", "GET /v1/campaigns", "GET /v1/gates", "GET /v1/datasets", "GET /v1/models", "GET /v1/status",
		"DELETE /v1/session", "GET /v1/budgets", "DELETE /v1/budgets", "GET /v1/attention", "GET /v1/webhooks", "GET /v1/disk",
		"GET /v1/loops", "GET /v1/operations", "GET /v1/node", "GET /healthz", "GET /metrics", "GET /v1/cluster", "GET /v1/cluster/snapshot", "POST /v1/cluster/verify", "POST /v1/cluster/clock"}
	for path, methods := range held.paths {
		for method := range methods {
			operation := strings.ToUpper(method) + " " + path
			if !held.succeeded[operation] {
				t.Errorf("%s is described, but no success of it was held against that: add a line above", operation)
			}
			if !held.refused[operation] && !slices.Contains(refusesNothing, operation) {
				t.Errorf("%s is described, but no refusal of it was held against that: add a line above", operation)
			}
		}
	}
	c.check()
}
