package repository

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// seesEverything lists the packages, files and functions of the server that may read the unfiltered state, and why.
var seesEverything = map[string]string{
	"server/httpapi/route/erased.go":    "an erasure holds for every importer, who learns only that its own file was erased",
	"server/httpapi/access":             "decides what a caller may see",
	"server/httpapi/route/server.go":    "checks single names, without the cost of a view",
	"server/httpapi/route/real_data.go": "reads only spaces that are public",
	"server/scopes.go":                  "decides which spaces a caller's SQL has",
	"server/lake_tables.go":             "serves no request",
	"server/access.go":                  "serves no request",
	"server/tls_peers.go":               "serves no request",
	"server/alerts/monitor.go":          "serves no request",
	"server/restore.go":                 "serves no request",
	"server/purge.go":                   "serves no request",

	"server/httpapi/cluster/metrics.go:collectCampaigns": "totals; labels come from the caller's view",
	"server/httpapi/cluster/probes.go:demand":            "a total, for autoscalers",
	"server/adapters.go:Locate":                          "only omits the samples that have expired",
	"server/httpapi/campaigns/campaigns.go:applyPrice":   "a hidden budget still sets the price",
	"server/httpapi/deletions/routes.go:delete":          "a request's ID must differ from those of all deletions",
	"server/httpapi/deletions/erase.go":                  "only operators erase",
	"server/httpapi/deletions/condition.go":              "only operators erase",
	"server/httpapi/deletions/record.go":                 "writes only to the lake",
	"server/httpapi/deletions/replay.go":                 "serves no request",
	"server/httpapi/deletions/copies.go":                 "only operators erase",

	"server/httpapi/assets/freeze.go:CheckLicenses":        "SQL on a space from the caller's view",
	"server/httpapi/attention/public_data.go:publicAssets": "SQL on public assets",
	"server/httpapi/deletions/rows.go:schemaOf":            "SQL on a space from the caller's view",
	"server/httpapi/datasets/reuse.go":                     "SQL on campaigns from the caller's view",
	"server/httpapi/campaigns/forecast.go":                 "SQL on a campaign from the caller's view",
	"server/httpapi/campaigns/spending.go":                 "SQL on a campaign from the caller's view",
	"server/httpapi/campaigns/round_origin.go":             "SQL on a campaign from the caller's view",
	"server/httpapi/datasets/licences.go":                  "SQL on campaigns from the caller's view",

	"server/httpapi/spaces/drift_alerts.go:DriftAlerts": "serves no request; an alert names only its own space",
}

// stateAccessors returns the names of the exported functions that hand out a *state.State without knowing the caller,
// which a context would identify.
func stateAccessors(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	all := sources(t)
	for _, s := range slices.Concat(all["coordinator"], all["coordinator/replica"], all["server/httpapi/route"]) {
		for _, declaration := range s.file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok || s.test || !f.Name.IsExported() || strings.Contains(types.ExprString(f.Type), "context.Context") {
				continue
			}

			// A parameter that is itself a state hands out nothing.
			mentions := strings.Count(types.ExprString(f.Type), "*state.State")
			for _, parameter := range f.Type.Params.List {
				if types.ExprString(parameter.Type) == "*state.State" {
					mentions--
				}
			}
			if mentions > 0 {
				names[f.Name.Name] = true
			}
		}
	}

	if !names["View"] {
		t.Fatal("replica.Node.View was not found: the test looks in the wrong place")
	}
	return names
}

// readsEverything reports whether an expression reaches data that is not filtered for the caller.
func readsEverything(n ast.Node, accessors map[string]bool) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return n.Sel.Name == "TrustedQueries" || n.Sel.Name == "Assignments"
	case *ast.CallExpr:
		method, ok := n.Fun.(*ast.SelectorExpr)
		if !ok {
			return false
		}
		// A new context, such as context.Background(), has no caller.
		passesCaller := len(n.Args) > 1 && strings.HasSuffix(strings.ToLower(types.ExprString(n.Args[0])), "ctx")
		return (accessors[method.Sel.Name] || method.Sel.Name == "ViewAs") && !passesCaller
	}
	return false
}

// C39: code that builds a response, an error or a stream reaches only the caller's view of the state.
func TestHandlersReadTheCallersViewC39(t *testing.T) {
	t.Chdir(root)
	accessors := stateAccessors(t)
	unused := maps.Clone(seesEverything)
	for folder, files := range sources(t) {
		for _, s := range files {
			if s.test || !under(folder, "server", "ingest") {
				continue
			}

			for _, declaration := range s.file.Decls {
				places := []string{folder, s.path}
				if f, ok := declaration.(*ast.FuncDecl); ok {
					places = append(places, s.path+":"+f.Name.Name)
				}
				allowed := slices.IndexFunc(places, func(place string) bool { return seesEverything[place] != "" })

				for n := range ast.Preorder(declaration) {
					switch {
					case !readsEverything(n, accessors):
					case allowed >= 0:
						delete(unused, places[allowed])
					default:
						t.Errorf("%s reads every team's data: use View(ctx, ...) or ViewAs(ctx, ...)", s.at(n))
					}
				}
			}
		}
	}

	for place := range unused {
		t.Errorf("%s no longer reads the whole state: remove it from seesEverything", place)
	}
}
