package integration

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/tests/await"
	"hone/tests/long"
)

var privacySeed = flag.Uint64("privacy-seed", 1, "the seed of TestPrivateDataChangesNoResponseC39")

// installation is a server with the teams alpha, which has a private space, and beta.
type installation struct {
	*guarded
	// tokens are those of the tuners alpha, beta, both and ownerless, and of the operator.
	tokens map[string]string
	// secrets fills in the private data, in which two installations differ.
	secrets *strings.Replacer
}

func newInstallation(t *testing.T, secret string, count int) *installation {
	t.Helper()
	g := newGuarded(t)
	var rows []string
	for i := range count {
		rows = append(rows, fmt.Sprintf(`{"example":"%s%d","correct":true}`, secret, i))
	}

	return &installation{
		guarded: g,
		tokens: map[string]string{
			"operator":  g.client.Token,
			"alpha":     g.token("alpha", api.RoleTuner, "alpha"),
			"beta":      g.token("beta", api.RoleTuner, "beta"),
			"both":      g.token("both", api.RoleTuner, "beta", "alpha"),
			"ownerless": g.token("ownerless", api.RoleTuner),
		},
		secrets: strings.NewReplacer("SECRET", secret, "COUNT", fmt.Sprint(count), "ROWS", "["+strings.Join(rows, ",")+"]"),
	}
}

// run runs a line of a script: "TOKEN PATH BODY" for a POST, or "TOKEN import SPACE DATASET CONTENT".
func (x *installation) run(step string) {
	x.t.Helper()
	words := strings.Fields(x.secrets.Replace(step))
	token := x.tokens[words[0]]
	if words[1] == "import" {
		folder := x.t.TempDir()
		noError(x.t, os.WriteFile(folder+"/"+words[4]+".txt", []byte(words[4]), 0o600))
		x.output(token, "import", folder, "--space", words[2], "--name", words[3], "--split", "train")
	} else {
		x.wants(200, token, "POST "+words[1], strings.Join(words[2:], " "))
	}
	x.settle()
}

var leaderIsBusy = regexp.MustCompile(`"waiting":"(its first round|the units in flight|round \d+ to be published)`)

// settle waits until the leader has done what the last change requires.
func (x *installation) settle() {
	x.t.Helper()
	x.await("the leader's next step", func() error {
		campaigns := x.wants(200, x.client.Token, "GET /v1/campaigns?progress=true", "")
		return await.That(!leaderIsBusy.MatchString(campaigns), campaigns)
	})
}

const (
	lightFactor = `"factors":[{"name":"light","levels":["low","day"]}]`
	twoRounds   = `"generator":"none","seed":1,"samples":40,"rounds":2`
	publicRow   = `[{"example":"a","correct":true}]`
)

// bothInstallations creates the public data, and the private resources whose names the outsiders try. That a name is
// taken is no secret, so these differ only in their contents.
const bothInstallations = `
beta /v1/spaces {"name":"street","visibility":"public",` + lightFactor + `}
beta /v1/policies {"name":"common"}
beta /v1/policies {"name":"lent"}
beta /v1/campaigns {"name":"day","space":"street","policy":"common",` + twoRounds + `,"learn_from":[{"model_line":"net"}]}
beta import street photos photo
beta /v1/outcomes?space=street&model=net@1 ` + publicRow + `
beta /v1/outcomes?space=street&model=lent@1 ` + publicRow + `
alpha /v1/spaces {"name":"closed","owner":"alpha","visibility":"private","factors":[{"name":"SECRET","levels":["a","SECRET"]}]}
alpha /v1/campaigns {"name":"demo","space":"street","policy":"common",` + twoRounds + `,"learn_from":[{"model_line":"detector"}]}
alpha /v1/outcomes?space=street&model=detector@1 [{"example":"a","correct":true,"origin":"synthetic"}]
alpha /v1/policies?reason=SECRET {"name":"closed"}
alpha /v1/campaigns {"name":"closed","space":"closed","policy":"closed","generator":"other","samples":COUNT0}
alpha /v1/campaigns {"name":"SECRET","space":"closed","policy":"lent","generator":"other","samples":COUNT0,"rounds":2,"learn_from":[{"model_line":"lent"}]}
alpha import closed SECRETset SECRET
alpha import closed gone SECRET
alpha import closed reused SECRET
both /v1/outcomes?space=closed&model=net@2 ROWS
both /v1/models/net/1/trained-on {"datasets":["SECRETset@1"]}
alpha /v1/datasets/gone/delete {"reason":"SECRET"}
alpha /v1/datasets/reused/delete {"reason":"SECRET"}
ownerless import street reused scan
operator /v1/budgets {"owner":"alpha","limit_micros":COUNT000000,"currency":"USD","per":"year","gpu_hour":1}
operator /v1/budgets {"limit_micros":99000000000,"currency":"USD","per":"year","gpu_hour":1}
`

// oneInstallation is private work that only one installation has. It runs between the outsiders' requests.
const oneInstallation = `
alpha /v1/spaces {"name":"annex","owner":"alpha","visibility":"private",` + lightFactor + `}
alpha /v1/outcomes?space=annex&model=detector@7 ROWS
alpha /v1/models/detector/7/seal {"rows":COUNT}
alpha /v1/models/detector/7/unseal {"reason":"SECRET"}
alpha import annex extra SECRET
alpha /v1/models/detector/1/trained-on {"datasets":["extra@1"]}
alpha /v1/models/detector/8/trained-on {"datasets":["extra@1"]}
both /v1/outcomes?space=annex&model=fresh@1 ROWS
alpha /v1/spaces/annex/label-requests {"name":"SECRET","examples":["SECRET","open"]}
alpha /v1/spaces/annex/labels {"author":"x","labels":[{"example":"SECRET","class":"SECRET"}]}
alpha /v1/observations?space=annex [{"light":"low"}]
alpha /v1/campaigns/closed/pause {"reason":"SECRET"}
alpha /v1/datasets/extra/1/retire {"reason":"SECRET"}
operator /v1/samples/erase {"space":"annex","where":"true","reason":"SECRET"}
alpha /v1/datasets/extra/delete {"reason":"SECRET"}
`

// pathValues has the values of path parameters. Every combination is tried; other parameters are "1".
var pathValues = map[string][]string{
	"campaigns/{name}": {"campaigns/day", "campaigns/demo", "campaigns/closed"},
	"spaces/{name}":    {"spaces/street", "spaces/closed"},
	"policies/{name}":  {"policies/common", "policies/lent", "policies/closed"},
	"datasets/{name}":  {"datasets/photos", "datasets/gone", "datasets/reused"},
	"{line}/{version}": {"net/1", "net/2", "lent/1", "detector/1"},
}

// fieldValues has the values from which query parameters and the fields of bodies are drawn, by name.
var fieldValues = map[string][]any{
	"space":     {"street", "street", "street", "closed", "anex"},
	"campaign":  {"day", "closed"},
	"model":     {"net@3", "detector@3"},
	"policy":    {"common", "closed"},
	"with":      {"photos@1", "gone@1", "reused@2"},
	"datasets":  {[]string{"photos@1"}, []string{"gone@1"}},
	"slice":     {map[string]string{"light": "low"}, map[string]string{"light": "day"}},
	"share":     {0.1},
	"reason":    {"because"},
	"dry_run":   {true},
	"samples":   {60},
	"generator": {"none"},
	"priority":  {"low"},
	"deadline":  {"2099-01-01T00:00:00Z"},
}

// documents has the bodies that cannot be drawn from a schema. Each is tried.
var documents = map[string][]string{
	"/v1/spaces":       {`{"name":"road",` + lightFactor + `}`, `{"name":"Closed",` + lightFactor + `}`},
	"/v1/policies":     {`{"name":"lent","minimum_rows":30}`, `{"name":"closed"}`},
	"/v1/outcomes":     {publicRow, `[{"example":"b","correct":false}]`},
	"/v1/observations": {`[{"light":"low"}]`},
	"/v1/datasets":     {`{"name":"mix","sources":["photos@1","reused@2"]}`, `{"name":"copy","from":"gone@1"}`},
	"/v1/campaigns": {
		`{"name":"new","space":"street","policy":"common","generator":"none","seed":1,"samples":9}`,
		`{"name":"big","space":"street","owner":"alpha","money":900,"learn_from":[{"model_line":"net"}],` + twoRounds + `}`,
		`{"name":"typo","space":"anex","generator":"none","samples":9}`,
	},
}

// routeSchema is the part of a JSON Schema from which values are drawn.
type routeSchema struct {
	Ref        string `json:"$ref"`
	Type       any
	Enum       []any
	Required   []string
	Properties map[string]routeSchema
}

// routeTable is /openapi.json.
type routeTable struct {
	Components struct{ Schemas map[string]routeSchema }
	Paths      map[string]map[string]struct {
		Parameters []struct {
			Name, In string
			Required bool
		}
		RequestBody struct {
			Content map[string]struct{ Schema routeSchema }
		}
	}
}

// draw returns a value for a field. An object gets its required fields, and those in fieldValues.
func (table *routeTable) draw(random *rand.Rand, name string, schema routeSchema) any {
	if schema.Ref != "" {
		schema = table.Components.Schemas[strings.TrimPrefix(schema.Ref, "#/components/schemas/")]
	}
	switch {
	case fieldValues[name] != nil:
		return fieldValues[name][random.IntN(len(fieldValues[name]))]
	case schema.Enum != nil:
		return schema.Enum[random.IntN(len(schema.Enum))]
	case schema.Type == "string":
		return "a"
	case schema.Type == "integer", schema.Type == "number":
		return 1
	case strings.Contains(fmt.Sprint(schema.Type), "array"):
		return []any{}
	}

	object := map[string]any{}
	for _, field := range slices.Sorted(maps.Keys(schema.Properties)) {
		if slices.Contains(schema.Required, field) || fieldValues[field] != nil {
			object[field] = table.draw(random, field, schema.Properties[field])
		}
	}
	return object
}

// outsiderRequest is a request to a route, with the token of an outsider. line is "METHOD URL".
type outsiderRequest struct{ token, route, line, body string }

func (r outsiderRequest) reads() bool { return strings.HasPrefix(r.line, "GET") }

// requests returns a token's requests to one route.
func (table *routeTable) requests(random *rand.Rand, token, method, path string) (all []outsiderRequest) {
	paths := []string{path}
	for pattern, values := range pathValues { // at most one matches
		if strings.Contains(path, pattern) {
			paths = nil
			for _, value := range values {
				paths = append(paths, strings.Replace(path, pattern, value, 1))
			}
		}
	}

	operation := table.Paths[path][method]
	for _, filled := range paths {
		query := url.Values{}
		for _, p := range operation.Parameters {
			if p.In == "query" && fieldValues[p.Name] != nil && (p.Required || random.IntN(2) > 0) {
				query.Set(p.Name, fmt.Sprint(table.draw(random, p.Name, routeSchema{})))
			}
		}

		bodies := documents[path]
		if method == "get" {
			bodies = []string{""}
		} else if bodies == nil {
			body, _ := json.Marshal(table.draw(random, "", operation.RequestBody.Content["application/json"].Schema))
			bodies = []string{string(body)}
		}
		verb := strings.ToUpper(method) + " "
		for _, body := range bodies {
			all = append(all, outsiderRequest{token, verb + path, verb + filled + "?" + query.Encode(), body})
		}
	}
	return all
}

// incomparable lists the routes whose responses differ between any two servers. TestPrivateSpaceC39 searches them for
// private names.
var incomparable = map[string]string{
	"/metrics":                   "totals, and the state of the process",
	"/v1/disk":                   "totals",
	"/v1/node":                   "the node's identity",
	"/readyz":                    "the node's identity",
	"/v1/cluster":                "the node's identity",
	"/v1/session/code":           "a random code",
	"/v1/campaigns/{name}/watch": "repeats GET /v1/campaigns/{name} without end",
}

// outsiderRequests returns requests to every route, in random order.
func outsiderRequests(x *installation, random *rand.Rand) (all []outsiderRequest) {
	var table routeTable
	noError(x.t, json.Unmarshal([]byte(x.wants(200, "", "GET /openapi.json", "")), &table))
	for _, path := range slices.Sorted(maps.Keys(table.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(table.Paths[path])) {
			if incomparable[path] != "" {
				continue
			}
			all = append(all, table.requests(random, "beta", method, path)...)
			if method != "get" { // both outsiders read the same, but this one may also change alpha's public resources
				all = append(all, table.requests(random, "ownerless", method, path)...)
			}
		}
	}
	digest := anyDigest.FindString(x.wants(200, x.tokens["beta"], "GET /v1/datasets/photos/1/manifest", ""))
	for i := range all {
		all[i].line = pathParameter.ReplaceAllString(strings.Replace(all[i].line, "{digest}", digest, 1), "1")
	}

	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })

	// A closed campaign refuses most requests, so campaigns are closed last.
	var closing, others []outsiderRequest
	for _, r := range all {
		if strings.HasSuffix(r.route, "/close") {
			closing = append(closing, r)
		} else {
			others = append(others, r)
		}
	}
	return append(others, closing...)
}

// everyTable returns a query for the rows of all tables, except the view's bookkeeping, which counts all changes.
func everyTable(x *installation) outsiderRequest {
	const listing = `SELECT string_agg(format('SELECT ''{1}'', to_json(t)::VARCHAR FROM "{0}"."{1}" t', table_schema, table_name),
		' UNION ALL ') FROM information_schema.tables WHERE NOT starts_with(table_name, '_') AND table_name <> 'parts'`
	union, err := api.NewWithToken("", x.tokens["beta"]).SQL(x.ctx, listing, 0)
	noError(x.t, err)

	query := url.QueryEscape(fmt.Sprint(union.Rows[0][0]))
	return outsiderRequest{token: "beta", route: "SQL", line: "GET /v1/sql?format=ndjson&q=" + query}
}

// incidental matches what may differ: times, random IDs, and the totals and counters that docs/security.md lists.
var incidental = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:[\d:.+Z-]+|,"disk":.*|` +
	`"(\w*sequence|\w*seconds|token_id|id|duplicate_of|_reference|_row|_added)":("[^"]*"|[\d.e-]+)`)

// respond returns the status and the comparable part of a response.
func (x *installation) respond(r outsiderRequest) string {
	response, text := x.send(x.tokens[r.token], r.line, r.body)
	if response.StatusCode == http.StatusInternalServerError {
		x.t.Errorf("%v: %s", r, text)
	}
	if strings.Contains(text, `"age_seconds":`) { // the repeated reads below would outwait it
		x.t.Errorf("%v: an outdated summary, although the request accepts none: %s", r, text)
	}
	if response.StatusCode == http.StatusOK && !r.reads() {
		x.settle()
		if strings.Contains(text, `"in_flight"`) {
			text = "" // a campaign's status races with the leader's next step; later reads compare it
		}
	}

	text = strings.ReplaceAll(text, `\"`, `"`) // rows of tables are JSON in JSON
	lines := strings.Split(incidental.ReplaceAllString(text, "_"), "\n")
	slices.Sort(lines) // the rows of a table have no order
	return fmt.Sprint(response.StatusCode, " ", strings.Join(lines, "\n"))
}

// firstDifference returns both texts from shortly before the first byte in which they differ.
func firstDifference(a, b string) string {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	from := max(0, i-100)
	return fmt.Sprintf("%.300s\n%.300s", a[from:], b[from:])
}

// C39: two installations that differ only in one team's private data give other teams the same responses.
func TestPrivateDataChangesNoResponseC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(*privacySeed, 0))
	one := newInstallation(t, "apple", 3)
	other := newInstallation(t, "walnut", 17)
	for step := range strings.Lines(strings.TrimSpace(bothInstallations)) {
		one.run(step)
		other.run(step)
	}

	succeeded := map[string]bool{}
	compare := func(r outsiderRequest) {
		if strings.HasPrefix(r.line, "GET ") {
			other.send(other.tokens["alpha"], r.line, "") // an insider fills the caches
		}

		// Views and caches may lag, so a read is repeated for a while.
		deadline := time.Now().Add(30 * time.Second)
		var a, b string
		one.await("equal responses", func() error {
			a = one.respond(r)
			b = other.respond(r)
			return await.That(a == b || !r.reads() || time.Now().After(deadline), a, b)
		})
		if a != b {
			t.Fatalf("%s: %.200s %s\n%s", r.token, r.line, r.body, firstDifference(a, b))
		}
		if strings.HasPrefix(a, "200") {
			succeeded[r.route] = true
		}
	}

	requests := outsiderRequests(one, random)
	private := strings.Split(strings.TrimSpace(oneInstallation), "\n")
	for i, step := range private {
		other.run(step)
		for _, r := range requests[i*len(requests)/len(private) : (i+1)*len(requests)/len(private)] {
			compare(r)
		}
	}
	for _, r := range requests {
		if r.reads() && !strings.Contains(r.route, "{") { // the lists
			compare(r)
		}
	}

	compare(everyTable(other))

	t.Logf("%d requests; %d routes succeeded", len(requests), len(succeeded))
	if len(succeeded) < 60 || !succeeded["SQL"] {
		t.Errorf("only %d routes succeeded: the test compares little but errors", len(succeeded))
	}
}
