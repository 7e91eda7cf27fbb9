package integration

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	honecli "hone/cmd/cli"
	"hone/coordinator"
	"hone/ingest"
	"hone/server"
	"hone/server/httpapi"
	"hone/server/httpapi/access"
)

// commandRoutes are the routes that each command is made of; one that asks no
// server has none.
var commandRoutes = map[string][]string{
	"space put":             {"POST /v1/spaces"},
	"asset import":          {"POST /v1/assets", "GET /v1/assets/withdrawals", "GET /v1/whoami", "POST /v1/sql"},
	"asset list":            {"POST /v1/sql"},
	"asset rank":            {"GET /v1/campaigns/{name}", "POST /v1/sql"},
	"asset withdraw":        {"POST /v1/assets/withdraw", "POST /v1/sql"},
	"space show":            {"GET /v1/spaces/{name}"},
	"space list":            {"GET /v1/spaces"},
	"space diff":            {"GET /v1/spaces/{name}", "GET /v1/campaigns", "GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},
	"token create":          {"GET /v1/cluster", "POST /v1/tokens"},
	"token recover":         {"GET /v1/cluster", "POST /v1/tokens"},
	"token apply":           {"POST /v1/tokens"},
	"token list":            {"GET /v1/tokens"},
	"token revoke":          {"POST /v1/tokens/{token}/revoke"},
	"token show":            {"GET /v1/whoami"},
	"owner list":            {"GET /v1/owners"},
	"owner set":             {"POST /v1/owners"},
	"login":                 {"POST /v1/sso", "GET /v1/cluster"},
	"logout":                {"DELETE /v1/session"},
	"open":                  {"GET /v1/whoami", "POST /v1/session/code", "POST /v1/session", "DELETE /v1/session"},
	"gaps":                  {"GET /v1/campaigns/{name}/gaps"},
	"space drift":           {"GET /v1/spaces/{name}", "GET /v1/spaces/{name}/drift", "GET /v1/campaigns", "GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},
	"space history":         {"GET /v1/spaces/{name}/history"},
	"space rollback":        {"POST /v1/spaces/{name}/rollback"},
	"space retarget":        {"POST /v1/spaces/{name}/retarget"},
	"campaign space":        {"POST /v1/campaigns/{name}/space"},
	"policy put":            {"POST /v1/policies"},
	"policy show":           {"GET /v1/policies/{name}"},
	"policy list":           {"GET /v1/policies"},
	"policy simulate":       {"GET /v1/campaigns/{name}", "GET /v1/policies/{name}", "POST /v1/campaigns/{name}/simulate"},
	"policy history":        {"GET /v1/policies/{name}/history"},
	"policy diff":           {"GET /v1/policies/{name}/diff", "GET /v1/policies/{name}"},
	"policy rollback":       {"POST /v1/policies/{name}/rollback"},
	"policy canary":         {"GET /v1/policies/{name}/canary"},
	"policy promote":        {"POST /v1/policies/{name}/promote"},
	"policy withdraw":       {"POST /v1/policies/{name}/withdraw"},
	"policy pin":            {"POST /v1/policies/{name}/pin"},
	"policy unpin":          {"POST /v1/policies/{name}/unpin"},
	"policy ban":            {"POST /v1/policies/{name}/ban"},
	"policy unban":          {"POST /v1/policies/{name}/unban"},
	"campaign policy":       {"POST /v1/campaigns/{name}/policy"},
	"campaign create":       {"POST /v1/campaigns", "GET /v1/campaigns/{name}"},
	"campaign show":         {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/forecast", "POST /v1/sql"},
	"campaign list":         {"GET /v1/campaigns", "POST /v1/sql"},
	"campaign delete":       {"POST /v1/campaigns/{name}/delete"},
	"dataset delete":        {"POST /v1/datasets/{name}/delete"},
	"outcomes delete":       {"POST /v1/outcomes/delete"},
	"sample erase":          {"POST /v1/samples/erase"},
	"model unseal":          {"POST /v1/models/{line}/{version}/unseal"},
	"experiment delete":     {"POST /v1/campaigns/{name}/delete"},
	"lake deletions":        {"GET /v1/deletions"},
	"campaign pause":        {"POST /v1/campaigns/{name}/pause"},
	"campaign resume":       {"POST /v1/campaigns/{name}/resume"},
	"campaign close":        {"POST /v1/campaigns/{name}/close"},
	"campaign extend":       {"POST /v1/campaigns/{name}/extend"},
	"campaign gates":        {"POST /v1/campaigns/{name}/gates"},
	"campaign prioritize":   {"POST /v1/campaigns/{name}/priority"},
	"campaign set":          {"POST /v1/campaigns/{name}/keys"},
	"campaign deadline":     {"POST /v1/campaigns/{name}/deadline"},
	"review":                {"GET /v1/campaigns/{name}/review", "POST /v1/campaigns/{name}/review", "GET /v1/campaigns/{name}/review/{sample}", "GET /v1/campaigns/{name}/review/{sample}/files"},
	"label list":            {"GET /v1/label-requests"},
	"label export":          {"GET /v1/label-requests", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples", "GET /v1/spaces/{name}/label-requests/{request}/examples"},
	"label import":          {"GET /v1/label-requests", "GET /v1/datasets/{name}", "GET /v1/spaces/{name}/label-requests/{request}/examples", "POST /v1/spaces/{name}/labels"},
	"gate list":             {"GET /v1/gates"},
	"campaign watch":        {"GET /v1/campaigns/{name}/watch"},
	"campaign forecast":     {"GET /v1/campaigns/{name}/forecast"},
	"experiment create":     {"POST /v1/experiments", "GET /v1/spaces/{name}", "GET /v1/policies/{name}", "POST /v1/policies", "POST /v1/campaigns"},
	"experiment list":       {"GET /v1/experiments", "GET /v1/campaigns"},
	"experiment show":       {"GET /v1/experiments/{name}", "POST /v1/sql"},
	"round list":            {"GET /v1/campaigns/{name}/rounds"},
	"round show":            {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},
	"policy explain":        {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},
	"round explain":         {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},
	"round preview":         {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}/preview"},
	"round proposals":       {"GET /v1/campaigns/{name}/proposals"},
	"round propose":         {"POST /v1/campaigns/{name}/propose"},
	"round approve":         {"GET /v1/campaigns/{name}/proposals", "POST /v1/campaigns/{name}/rounds/{number}/approve"},
	"round reject":          {"GET /v1/campaigns/{name}/proposals", "POST /v1/campaigns/{name}/rounds/{number}/reject"},
	"round amend":           {"GET /v1/campaigns/{name}/proposals", "POST /v1/campaigns/{name}/rounds/{number}/amend"},
	"round suspects":        {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}/suspects"},
	"round replay":          {"GET /v1/campaigns/{name}/rounds", "POST /v1/campaigns/{name}/rounds/{number}/replay"},
	"outcomes push":         {"POST /v1/models/{line}/{version}/trained-on", "POST /v1/outcomes", "POST /v1/scores", "POST /v1/observations"},
	"observations push":     {"GET /v1/spaces/{name}", "POST /v1/observations"},
	"tag learn":             {"GET /v1/datasets/{name}", "GET /v1/datasets/{name}/{version}", "GET /v1/datasets/{name}/{version}/manifest", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples", "GET /v1/campaigns/{name}"},
	"outcomes show":         {"GET /v1/models/{line}/{version}/outcomes"},
	"model show":            {"GET /v1/models"},
	"model history":         {"GET /v1/models/{line}/history"},
	"model compare":         {"GET /v1/models", "GET /v1/spaces/{name}", "POST /v1/sql"},
	"model list":            {"GET /v1/models"},
	"model choose":          {"POST /v1/models/{line}/{version}/choose"},
	"model trained-on":      {"POST /v1/models/{line}/{version}/trained-on"},
	"model seal":            {"POST /v1/models/{line}/{version}/seal"},
	"dataset list":          {"GET /v1/datasets"},
	"dataset show":          {"GET /v1/datasets/{name}", "GET /v1/datasets/{name}/{version}", "GET /v1/datasets/{name}/{version}/provenance"},
	"dataset verify":        {"GET /v1/datasets/{name}/{version}/manifest", "POST /v1/samples"},
	"dataset export":        {"GET /v1/datasets/{name}/{version}/weights", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples", "GET /v1/datasets/{name}/{version}/provenance", "POST /v1/spaces/{name}/classes", "GET /v1/datasets/{name}/{version}/assets"},
	"dataset publish":       {"POST /v1/operations", "GET /v1/operations/{id}"},
	"sample why":            {"GET /v1/samples/{digest}/why"},
	"sample withdraw":       {"POST /v1/samples/withdraw"},
	"dataset diff":          {"GET /v1/datasets/{name}/{version}", "GET /v1/datasets/{name}/{version}/diff"},
	"dataset impact":        {"GET /v1/datasets/{name}/{version}", "GET /v1/datasets/{name}/{version}/impact"},
	"gate work":             {"GET /v1/gate-machines", "GET /v1/staging/{worker}/{unit}/{name}/content", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples"},
	"gate test":             {"GET /v1/spaces/{name}", "GET /v1/datasets/{name}/{version}", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples"},
	"dataset retire":        {"POST /v1/datasets/{name}/{version}/retire"},
	"import":                {"GET /v1/spaces/{name}", "GET /v1/staging/{worker}/{unit}/{name}", "PUT /v1/staging/{worker}/{unit}/{name}", "POST /v1/operations", "GET /v1/operations/{id}"},
	"run":                   {"GET /v1/deletions/fingerprints", "POST /v1/experiments", "GET /v1/experiments/{name}/verdict", "GET /v1/experiments/{name}/terms", "POST /v1/spaces", "POST /v1/policies", "POST /v1/campaigns", "GET /v1/campaigns/{name}", "POST /v1/campaigns/{name}/pause", "POST /v1/campaigns/{name}/resume", "GET /v1/models", "POST /v1/sql"},
	"make":                  {"POST /v1/repetitions", "GET /v1/budgets", "GET /v1/whoami", "GET /v1/spaces/{name}", "POST /v1/campaigns", "GET /v1/campaigns/{name}", "POST /v1/campaigns/{name}/priority", "POST /v1/campaigns/{name}/deadline", "GET /v1/datasets/{name}/{version}/rows", "POST /v1/samples"},
	"report":                {"GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds", "POST /v1/sql", "GET /v1/samples/{digest}", "POST /v1/samples/descriptions"},
	"worker run":            {"GET /v1/workers", "POST /v1/workers/{name}/withdraw", "PUT /v1/staging/{worker}/{unit}/{name}"},
	"work":                  {"GET /v1/units/{unit}/reusable", "GET /v1/workers", "PUT /v1/staging/{worker}/{unit}/{name}"},
	"sql":                   {"GET /v1/status", "POST /v1/sql"},
	"night":                 {"GET /v1/loops", "GET /v1/loops/{name}", "POST /v1/loops/{name}"},
	"model promote":         {"POST /v1/loops/{name}"},
	"model rollback":        {"POST /v1/loops/{name}"},
	"model audit":           {"POST /v1/spaces/{name}/label-requests"},
	"model hold":            {"POST /v1/loops/{name}"},
	"model release":         {"POST /v1/loops/{name}"},
	"model deploy":          {"POST /v1/loops/{name}"},
	"alert list":            {"GET /v1/alerts"},
	"alert show":            {"GET /v1/alerts", "POST /v1/sql"},
	"alert acknowledge":     {"POST /v1/alerts/{id}"},
	"alert silence":         {"POST /v1/alerts/{id}"},
	"alert reopen":          {"POST /v1/alerts/{id}"},
	"status":                {"GET /v1/status", "GET /v1/attention", "POST /v1/sql"},
	"budget set":            {"GET /v1/budgets", "POST /v1/budgets"},
	"budget list":           {"GET /v1/budgets"},
	"budget delete":         {"GET /v1/budgets", "DELETE /v1/budgets"},
	"budget report":         {"GET /v1/costs"},
	"webhook set":           {"POST /v1/webhooks/{name}"},
	"webhook list":          {"GET /v1/webhooks"},
	"webhook test":          {"POST /v1/webhooks/{name}/test"},
	"webhook delete":        {"GET /v1/webhooks", "DELETE /v1/webhooks/{name}"},
	"lake gc":               {"POST /v1/operations", "GET /v1/operations/{id}"},
	"operation list":        {"GET /v1/operations"},
	"cluster status":        {"GET /v1/cluster"},
	"cluster add":           {"POST /v1/cluster/members/{name}/vote"},
	"cluster remove":        {"DELETE /v1/cluster/members/{name}"},
	"cluster transfer":      {"POST /v1/cluster/transfer", "GET /v1/cluster"},
	"cluster verify":        {"POST /v1/cluster/verify"},
	"cluster confirm-clock": {"POST /v1/cluster/clock"},
	"cluster snapshot":      {"GET /v1/cluster/snapshot"},
	"serve":                 {"GET /v1/node", "POST /v1/cluster/members", "POST /v1/cluster/ca"},
	"cluster ca":            nil, // GET /ca.pem is outside the API
	"worker list":           {"GET /v1/status"},
	"worker show":           {"GET /v1/status", "POST /v1/sql"},
	"worker hold":           {"POST /v1/workers/{name}/hold"},
	"worker drain":          {"POST /v1/workers/{name}/drain"},
	"worker release":        {"POST /v1/workers/{name}/release"},
	"fleet rent":            {"GET /v1/machines"},
	"fleet draft":           {"GET /v1/status", "GET /v1/campaigns", "GET /v1/campaigns/{name}", "GET /v1/gates"},
	"watch":                 {"GET /v1/status", "GET /v1/campaigns/{name}", "GET /v1/campaigns/{name}/rounds/{number}"},

	"demo": nil, "cluster restore": nil, "init": nil, "slices": nil, "schema": nil, "space init": nil, "space check": nil, "policy check": nil, "space preview": nil, "fleet simulate": nil,
	"generator check": nil, "gate check": nil, "tag check": nil, "tag apply": nil,
	"completion bash": nil, "completion zsh": nil, "completion fish": nil, "completion words": nil, "version": nil,
}

// programRoutes are for programs, and no command's.
var programRoutes = []string{
	"POST /v1/models/{line}/{version}/training", "POST /v1/campaigns/{name}/rounds/{number}/visits",
	"POST /v1/spaces/{name}/code/{generator}", "GET /v1/spaces/{name}/code/{generator}/workers", "POST /v1/workers/{name}/code",
	"GET /v1/spaces/{name}/code/{generator}/manifest", "GET /v1/spaces/{name}/code/{generator}/files/{digest}",
	"GET /v1/assets", "GET /v1/assets/{digest}/thumbnail", "GET /v1/assets/{digest}/content", "GET /v1/spaces/{name}/{version}/assets",
	"GET /v1/fleet", "GET /v1/workers/{name}", "GET /v1/disk",
	"GET /v1/campaigns/{name}/rates", "GET /v1/campaigns/{name}/pass-rates", "GET /v1/campaigns/{name}/coverage", "GET /v1/campaigns/{name}/accuracy",
	"GET /v1/campaigns/{name}/samples", "GET /v1/samples/{digest}/preview", "GET /v1/samples/{digest}/thumbnail", "GET /v1/samples/{digest}/clip",
	"POST /v1/spaces/{name}/label-requests", "POST /v1/spaces/{name}/label-requests/{request}/reservations", "POST /v1/datasets/{name}/answers",
	"POST /v1/datasets", "POST /v1/datasets/{name}/import", "POST /v1/lake/collect", "GET /v1/campaigns/{name}/rounds/{number}/canonical", "GET /healthz", "GET /readyz", "GET /metrics", "GET /v1/demand", "GET /v1/sql"}

// openAPI is the document by which a server describes its routes.
func openAPI(t *testing.T) []byte {
	mux := http.NewServeMux()
	routes := httpapi.NewAPI(mux, "test", httpapi.BodyMemory{Shared: 512 << 20, Single: 1 << 30})
	httpapi.Register(routes, httpapi.Options{Coordinator: coordinator.New(coordinator.Options{})})
	access.New(access.Options{Coordinator: coordinator.New(coordinator.Options{})}).Register(routes)
	ingest.New(ingest.Options{}).Register(routes)
	server.RegisterWorkers(routes, http.NotFoundHandler())
	server.RegisterGateMachines(routes, http.NotFoundHandler())
	answer := httptest.NewRecorder()
	mux.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/openapi.json", nil))
	return answer.Body.Bytes()
}

// Generated clients send JSON, most of them nothing else: every route takes it but that for files.
func TestEveryBodyMayBeJSON(t *testing.T) {
	var document struct {
		Paths map[string]map[string]struct {
			RequestBody *struct{ Content map[string]any }
		}
	}
	if err := json.Unmarshal(openAPI(t), &document); err != nil {
		t.Fatal(err)
	}

	for path, methods := range document.Paths {
		for method, o := range methods {
			if o.RequestBody != nil && o.RequestBody.Content["application/json"] == nil && !strings.HasPrefix(path, "/v1/staging/") && path != "/v1/assets" && !strings.HasSuffix(path, "/code/{generator}") {
				t.Errorf("%s %s takes no JSON", method, path)
			}
		}
	}
}

// Any program can do what a command does: each route of a command is documented, and every documented route belongs to
// a command or a program.
func TestEveryCommandsRoute(t *testing.T) {
	var document struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(openAPI(t), &document); err != nil {
		t.Fatal(err)
	}
	described := map[string]bool{}
	for path, methods := range document.Paths {
		for method := range methods {
			described[strings.ToUpper(method)+" "+path] = true
		}
	}

	commandsThere := map[string]bool{}
	var walk func(path string, all []*cli.Command)
	walk = func(path string, all []*cli.Command) {
		for _, c := range all {
			here := strings.TrimSpace(path + " " + c.Name)
			if len(c.Commands) > 0 {
				walk(here, c.Commands)
				continue
			}
			commandsThere[here] = true
			if _, ok := commandRoutes[here]; !ok {
				t.Errorf("hone %s: say in commandRoutes which routes it is made of", here)
			}
		}
	}
	for _, g := range honecli.CommandGroups() {
		walk("", g.Commands)
	}

	used := map[string]bool{}
	for command, of := range commandRoutes {
		if !commandsThere[command] {
			t.Errorf("there is no command %q", command)
		}
		for _, route := range of {
			if used[route] = true; !described[route] {
				t.Errorf("hone %s asks %s, which is not described", command, route)
			}
		}
	}
	for _, route := range programRoutes {
		used[route] = true
	}
	for route := range described {
		if !used[route] {
			t.Errorf("%s is neither a command's nor a program's", route)
		}
	}
}
