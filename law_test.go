package hone_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// everywhere is the package of helpers for slices, which every folder may import.
const everywhere = "internal/lists"

// waits is the package of cancellable waits, which every folder that is not pure may import.
const waits = "internal/wait"

// law defines the import rules of each folder, tests included; no other place does. A new folder needs a line here and
// a row in the table in docs/architecture.md. For a folder without a line, the test fails and suggests one.
//
//   - hone: folders of this module. Any package may use loop, spec and api, and a folder may
//     import its subpackages. Siblings never import each other: a package that needs one
//     declares a small interface, and internal/server passes the sibling in.
//   - tests: folders that only its tests may import.
//   - modules: other modules, as prefixes of import paths. "*" is any but DuckDB.
//   - pure: the package decides from values alone: no clock, no global randomness, no I/O,
//     no goroutine. Its tests may read files.
//   - cgo: the package may reach DuckDB. Everything else builds without a C compiler.
var law = map[string]struct {
	hone    []string
	tests   []string
	modules []string
	pure    bool
	cgo     bool
}{
	"":                         {},
	"internal/fault":           {hone: []string{"internal/fault/faulttest"}},
	"internal/fault/faulttest": {hone: []string{"internal/fault"}},

	"loop":                   {hone: []string{"loop/decide", "loop/evidence", "loop/space", "loop/sample", "loop/statistics", "loop/internal/invalid", "loop/internal/display"}, tests: []string{"loop/internal/looptest"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"loop/decide":            {hone: []string{"loop/evidence", "loop/space", "loop/sample", "loop/statistics", "loop/internal/invalid", "loop/internal/display"}, tests: []string{"loop/internal/looptest"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"loop/evidence":          {hone: []string{"loop/space", "loop/sample", "loop/statistics", "loop/internal/invalid", "loop/internal/display"}, tests: []string{"loop/internal/looptest"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"loop/space":             {hone: []string{"loop/sample", "loop/statistics", "loop/internal/invalid", "loop/internal/display"}, tests: []string{"loop/internal/looptest", "loop/decide"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"loop/sample":            {hone: []string{"loop/internal/invalid"}, tests: []string{"loop/internal/looptest", "loop/space"}, pure: true},
	"loop/internal/invalid":  {pure: true},
	"loop/internal/display":  {pure: true},
	"loop/internal/looptest": {hone: []string{"loop/space", "loop/sample"}, modules: []string{"pgregory.net/rapid"}},
	"loop/statistics":        {modules: []string{"gonum.org/v1/gonum/"}, pure: true},

	"internal/humanize": {modules: []string{"github.com/goccy/go-yaml"}}, // its test reads what it writes

	"spec": {hone: []string{"loop"}, modules: []string{"github.com/goccy/go-yaml", "github.com/santhosh-tekuri/jsonschema/v6", "golang.org/x/text/"}},

	"api": {hone: []string{"loop"}, modules: []string{"*"}},

	"coordinator/state":               {hone: []string{"loop", "internal/fault"}, modules: []string{"github.com/RoaringBitmap/roaring/v2", "github.com/fxamacker/cbor/v2"}, pure: true},
	"coordinator/schedule":            {hone: []string{"loop", "internal/fault", "coordinator/schedule/simplex"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"coordinator/schedule/simplex":    {modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"coordinator/fleet":               {hone: []string{"loop", "spec", "coordinator/schedule", "coordinator/health"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"coordinator/health":              {hone: []string{"loop", "loop/statistics"}, modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"coordinator/leader":              {hone: []string{"loop", "internal/fault", "coordinator/state", "coordinator/schedule", "coordinator/budget", "coordinator/health", "coordinator/fleet", "internal/quality/fingerprint"}, pure: true}, // its test plays fleets
	"internal/testing/simulation":     {hone: []string{"loop", "internal/fault", "coordinator/state", "coordinator/schedule", "coordinator/leader", "coordinator/health", "internal/quality/fingerprint", "internal/gatepool/audit"}, pure: true},
	"coordinator/budget":              {hone: []string{"loop", "api", "coordinator/state"}, pure: true},
	"coordinator/webhook":             {hone: []string{"loop", "api", "coordinator/state"}},
	"coordinator/operations":          {hone: []string{"api"}},
	"coordinator/replica":             {hone: []string{"loop", "api", "internal/fault", "coordinator/state", "coordinator/replica/replicatest", "internal/filelock"}, modules: []string{"*"}},
	"coordinator/replica/replicatest": {hone: []string{"loop", "api", "coordinator/state", "coordinator/replica"}, modules: []string{"github.com/hashicorp/raft"}},
	"coordinator":                     {hone: []string{"loop", "spec", "api", "internal/fault", "coordinator/state", "coordinator/schedule", "coordinator/leader", "coordinator/operations", "coordinator/replica", "coordinator/replica/replicatest", "coordinator/coordinatortest", "internal/quality/membership"}, tests: []string{"gate", "internal/quality/fingerprint"}, modules: []string{"*"}},
	"coordinator/coordinatortest":     {hone: []string{"loop", "api", "coordinator", "coordinator/httpapi", "coordinator/state", "coordinator/schedule", "coordinator/replica"}},

	"coordinator/httpapi":                 {hone: []string{"coordinator/httpapi/assets", "coordinator/httpapi/attention", "coordinator/httpapi/budgets", "api", "coordinator", "coordinator/coordinatortest", "coordinator/httpapi/apidocs", "coordinator/httpapi/browse", "coordinator/httpapi/campaigns", "coordinator/httpapi/cluster", "coordinator/httpapi/datasets", "coordinator/httpapi/deletions", "coordinator/httpapi/models", "coordinator/httpapi/reviews", "coordinator/httpapi/route", "coordinator/httpapi/spaces", "coordinator/replica", "coordinator/replica/replicatest", "coordinator/schedule", "coordinator/state", "internal/fault", "loop", "spec"}, tests: []string{"coordinator/leader"}, modules: []string{"*"}},
	"coordinator/httpapi/route":           {hone: []string{"coordinator/operations", "coordinator/budget", "coordinator/webhook", "api", "coordinator", "coordinator/replica", "coordinator/state", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/route/routetest": {hone: []string{"api"}},
	"coordinator/httpapi/access":          {hone: []string{"api", "coordinator", "coordinator/httpapi/route", "coordinator/replica", "coordinator/state", "internal/ca", "internal/sso", "loop"}, tests: []string{"coordinator/coordinatortest", "coordinator/httpapi"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/apidocs":         {hone: []string{"api", "coordinator/httpapi/route"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/spaces":          {hone: []string{"coordinator/httpapi/assets", "api", "coordinator/httpapi/route", "coordinator/replica", "coordinator/state", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/campaigns":       {hone: []string{"internal/comparison", "coordinator/httpapi/assets", "coordinator/budget", "api", "coordinator", "coordinator/httpapi/route", "coordinator/httpapi/route/routetest", "coordinator/httpapi/spaces", "coordinator/leader", "coordinator/replica", "coordinator/state", "internal/humanize", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/budgets":         {hone: []string{"api", "coordinator", "coordinator/budget", "coordinator/httpapi/route", "coordinator/state", "loop"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/attention":       {hone: []string{"api", "coordinator", "coordinator/budget", "coordinator/httpapi/campaigns", "coordinator/httpapi/reviews", "coordinator/httpapi/route", "coordinator/leader", "coordinator/state", "coordinator/webhook", "internal/humanize", "loop"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/models":          {hone: []string{"api", "coordinator", "coordinator/httpapi/route", "coordinator/httpapi/route/routetest", "coordinator/state", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/reviews":         {hone: []string{"api", "coordinator/httpapi/route", "coordinator/leader", "coordinator/replica", "coordinator/state", "loop"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/deletions":       {hone: []string{"coordinator/operations", "api", "coordinator", "coordinator/httpapi/route", "coordinator/state", "loop"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/browse":          {hone: []string{"api", "coordinator/httpapi/campaigns", "coordinator/httpapi/reviews", "coordinator/httpapi/route", "coordinator/state", "internal/report", "internal/resultcache", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/datasets":        {hone: []string{"internal/comparison", "coordinator/httpapi/assets", "internal/asset/license", "api", "coordinator", "coordinator/httpapi/route", "coordinator/operations", "coordinator/replica", "coordinator/state", "loop", "loop/statistics", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"coordinator/httpapi/cluster":         {hone: []string{"coordinator/budget", "api", "coordinator", "coordinator/httpapi/campaigns", "coordinator/httpapi/route", "coordinator/leader", "coordinator/schedule", "coordinator/state", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2", "github.com/prometheus/"}},

	"gpuworker":               {hone: []string{"internal/asset/cache", "loop", "spec", "api", "internal/fault", "internal/filelock", "internal/wire", "internal/leadersocket"}, modules: []string{"*"}},
	"internal/gatepool":       {hone: []string{"loop", "api", "gate", "internal/fault", "internal/lake", "internal/leadersocket", "internal/gatepool/audit"}, modules: []string{"*"}},
	"internal/gatepool/audit": {hone: []string{"loop", "internal/fault"}, pure: true},
	"internal/leadersocket":   {hone: []string{"loop", "api"}, modules: []string{"github.com/gorilla/websocket"}},
	"internal/wire":           {hone: []string{"loop", "internal/flatbuffer"}, modules: []string{"github.com/apache/arrow-go/v18", "github.com/fxamacker/cbor/v2"}},

	"gate": {hone: []string{"loop", "spec", "api", "internal/fault", "internal/annotation", "internal/imagefile", "internal/quality/artifacts", "internal/quality/membership", "internal/quality/neighbours", "internal/quality/fastpng", "internal/quality/fingerprint"}, modules: []string{"*"}},

	"internal/annotation": {hone: []string{"loop", "internal/imagefile", "internal/quality/fastpng"}, modules: []string{"golang.org/x/image/"}},
	"internal/imagefile":  {hone: []string{"internal/quality/fastpng"}, modules: []string{"golang.org/x/image/"}, pure: true},

	"internal/chat": {pure: true},

	"internal/quality/fingerprint": {modules: []string{"golang.org/x/text/", "golang.org/x/sys/cpu"}, pure: true},

	"internal/quality/fastpng": {modules: []string{"github.com/klauspost/compress/"}, pure: true},

	"internal/quality/artifacts": {pure: true},

	"internal/quality/neighbours": {modules: []string{"gonum.org/v1/gonum/"}, pure: true},
	"internal/quality/membership": {modules: []string{"gonum.org/v1/gonum/"}, pure: true},

	"program": {hone: []string{"api", "loop", "internal/child", "internal/annotation", "internal/filelock"}, modules: []string{"*"}},

	"coordinator/httpapi/assets": {hone: []string{"coordinator/operations", "api", "coordinator/httpapi/route", "coordinator/state", "internal/asset/license", "loop", "spec"}, modules: []string{"github.com/danielgtaylor/huma/v2"}},
	"internal/asset/license":     {hone: []string{"loop"}, modules: []string{"github.com/github/go-spdx/v2/"}},
	"internal/asset/inspect":     {hone: []string{"loop", "internal/imagefile", "internal/quality/fingerprint"}, modules: []string{"golang.org/x/image/", "github.com/mewkiz/flac", "golang.org/x/text/"}},
	"internal/asset/source":      {hone: []string{"loop", "internal/humanize", "internal/asset/inspect"}, modules: []string{"golang.org/x/text/"}},
	"internal/asset/importer":    {hone: []string{"loop", "api", "internal/asset/inspect", "internal/asset/license", "internal/asset/source", "internal/quality/fingerprint"}, tests: []string{"internal/asset/cache"}, modules: []string{"golang.org/x/sync/"}},
	"internal/asset/cache":       {hone: []string{"loop", "internal/humanize"}, modules: []string{"golang.org/x/sync/"}},
	"internal/cli/assetcmd":      {hone: []string{"*"}, modules: []string{"*"}, cgo: true},

	"internal/filelock": {},
	"internal/child":    {hone: []string{"api"}},

	"internal/flatbuffer": {pure: true},

	everywhere: {pure: true},
	waits:      {},

	"internal/ca": {hone: []string{"loop", "api"}},

	"internal/gpu": {hone: []string{"loop", "internal/child"}},

	"internal/lake":          {hone: []string{"loop", "spec", "api", "internal/fault", "internal/lake/laketest"}, modules: []string{"*"}},
	"internal/lake/laketest": {modules: []string{"github.com/minio/minio-go/v7"}},

	"ingest": {hone: []string{"loop", "spec", "api", "internal/fault", "internal/flatbuffer"}, modules: []string{"*"}},

	"analytics":          {hone: []string{"loop", "spec", "api", "internal/fault", "internal/humanize", "internal/duck", "internal/filelock"}, modules: []string{"*", duckdb}, cgo: true},
	"internal/tablefile": {hone: []string{"loop", "spec", "api", "internal/humanize", "internal/duck"}, modules: []string{"*", duckdb}, cgo: true},
	"internal/duck":      {modules: []string{"github.com/apache/arrow-go/v18", duckdb}, cgo: true},

	"internal/flight": {hone: []string{"loop", "api"}, modules: []string{"github.com/apache/arrow-go/v18", "google.golang.org/grpc"}},

	"internal/export": {hone: []string{"loop", "api", "internal/humanize", "internal/annotation", "internal/chat", "internal/filelock"}, modules: []string{"*"}},

	"internal/report":            {hone: []string{"internal/comparison", "loop", "spec", "api", "internal/humanize", "internal/annotation", "internal/imagefile", "internal/chat", "internal/quality/neighbours", "loop/statistics", "internal/report/reporttest"}, modules: []string{"*"}},
	"internal/report/reporttest": {modules: []string{"golang.org/x/net/html"}},

	"internal/resultcache": {hone: []string{"loop", "api"}},
	"internal/sqlconsole":  {hone: []string{"api"}},

	"internal/comparison": {hone: []string{"loop", "loop/statistics", "spec", "api", "internal/humanize"}, modules: []string{"gonum.org/v1/gonum/"}},

	"internal/web": {hone: []string{"internal/sqlconsole", "internal/comparison", "internal/resultcache", "loop", "spec", "api", "internal/humanize", "internal/report"}, modules: []string{"golang.org/x/net/html"}},

	// Wiring and commands may import any package. Those without cgo stay cheap to test.
	"internal/sso":         {hone: []string{"api"}, tests: []string{"internal/sso/ssotest"}, modules: []string{"github.com/coreos/go-oidc/v3/", "github.com/goccy/go-yaml", "golang.org/x/oauth2"}},
	"internal/sso/ssotest": {modules: []string{"github.com/coreos/go-oidc/v3/", "golang.org/x/oauth2"}},

	"internal/server":          {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/demo":            {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli":             {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/accesscmd":   {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/analysiscmd": {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/budgetcmd":   {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/campaigncmd": {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/datacmd":     {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/fleetcmd":    {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/servercmd":   {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/runcmd":      {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/spacecmd":    {hone: []string{"*"}, modules: []string{"*"}, cgo: true},
	"internal/cli/reviewcmd":   {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/deletecmd":   {hone: []string{"*"}, modules: []string{"*"}},
	"internal/cli/sqlcmd":      {hone: []string{"*"}, modules: []string{"*"}},

	"internal/buildinfo":      {hone: []string{""}},
	"internal/cli/cmdutil":    {hone: []string{"loop", "spec", "api", "internal/humanize", "internal/cli/worker"}, modules: []string{"*"}},
	"internal/cli/tableinput": {hone: []string{"loop", "api", "internal/humanize", "internal/tablefile", "internal/cli/cmdutil", "internal/cli/outcomes"}, modules: []string{"github.com/urfave/cli/v2"}, cgo: true},
	"internal/cli/spacediff":  {hone: []string{"loop", "spec", "api", "internal/humanize", "internal/cli/cmdutil"}, modules: []string{"github.com/urfave/cli/v2"}},
	"internal/cli/outcomes":   {hone: []string{"loop", "api"}},
	"internal/cli/draft":      {hone: []string{"loop", "spec", "api", "internal/humanize"}},
	// internal/cli/worker is wiring, like internal/server, for two programs.
	"internal/cli/worker":           {hone: []string{"api", "examples/shapes", "internal/child", "internal/gpu", "internal/humanize", "gpuworker", "loop", "program"}, modules: []string{"github.com/urfave/cli/v2"}},
	"cmd/honeworker":                {hone: []string{"api", "internal/cli/worker"}, modules: []string{"github.com/urfave/cli/v2"}},
	"internal/cli/request":          {hone: []string{"loop", "spec", "api", "internal/humanize"}},
	"internal/cli/importing":        {hone: []string{"loop", "spec", "api", "internal/humanize", "internal/cli/importing/folder", "internal/annotation", "internal/imagefile", "internal/quality/neighbours"}, modules: []string{"golang.org/x/image/", "golang.org/x/sync/"}},
	"internal/cli/importing/folder": {hone: []string{"loop", "internal/annotation"}, modules: []string{"github.com/goccy/go-yaml", "golang.org/x/text/"}},
	"internal/cli/gatetrial":        {hone: []string{"loop", "spec", "gate", "internal/humanize", "internal/cli/cmdutil", "internal/quality/fingerprint"}, modules: []string{"golang.org/x/sync/"}},
	"internal/cli/findings":         {hone: []string{"loop", "internal/humanize"}},

	"internal/testing/released": {hone: []string{"loop", "spec", "api", "gpuworker", "gate", "program"}},

	"examples/shapes": {hone: []string{"loop", "spec", "api", "gpuworker"}, modules: []string{"*"}},

	"bench":       {hone: []string{"*"}, modules: []string{"*", duckdb}, cgo: true},
	"bench/gates": {hone: []string{"*"}, modules: []string{"*", duckdb}, cgo: true},

	"internal/testing/powerloss": {modules: []string{"github.com/hanwen/go-fuse/v2", "github.com/hashicorp/raft"}},
	"cmd/hone":                   {hone: []string{"*"}, modules: []string{"*", duckdb}, cgo: true},
}

const (
	module = "hone"
	duckdb = "github.com/duckdb/"
)

// forTests are the modules and folders that every test may import.
var forTests = []string{"pgregory.net/rapid", "github.com/anishathalye/porcupine", "hone/internal/fault/faulttest"}

// forAll are the folders that most packages may import; a suggested line begins with them.
var forAll = []string{"loop", "spec", "api", "internal/fault", "internal/humanize", "internal/filelock"}

// worldly are the standard packages that do I/O or are nondeterministic.
var worldly = []string{"os", "net", "log", "io/ioutil", "syscall", "plugin", "database/sql", "math/rand", "crypto/rand"}

// clocks are the functions of package time that read a clock or wait for one.
var clocks = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// seeded are the names in math/rand/v2 that belong to seeded sources. All others use the global source, which is not
// reproducible.
var seeded = []string{"New", "NewPCG", "NewChaCha8", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf"}

// vague names do not say what a package owns.
var vague = []string{"util", "utils", "common", "helper", "helpers", "manager", "handler", "processor", "engine", "misc", "base"}

func TestImportLaw(t *testing.T) {
	all := sources(t)
	for _, folder := range slices.Sorted(maps.Keys(all)) {
		rule, known := law[folder]
		if !known {
			t.Error(missing(folder, all[folder]))
			continue
		}
		if slices.Contains(vague, path.Base(folder)) {
			t.Errorf("%s: the name does not say what the package owns", folder)
		}
		for _, s := range all[folder] {
			for _, imported := range s.imports() {
				if other, ok := own(imported); ok {
					if other != folder && other != everywhere && (other != waits || rule.pure) && !slices.Contains(rule.hone, other) && !slices.Contains(rule.hone, "*") && !(s.test && (allowed(forTests, imported) || slices.Contains(rule.tests, other))) {
						t.Errorf("%s imports %s, which the law in law_test.go does not allow it. Siblings never import each other: declare the interface that is needed and let internal/server pass it in", s.path, imported)
					}
					continue
				}
				switch {
				case imported == "C":
					t.Errorf("%s uses cgo itself", s.path)
				case standard(imported):
					if rule.pure && !s.test && outside(imported) {
						t.Errorf("%s imports %s: the package is pure, and takes what it needs to know as values", s.path, imported)
					}
				case !allowed(rule.modules, imported) && !(s.test && allowed(forTests, imported)):
					t.Errorf("%s imports %s: if its folder needs that module, add it to modules in law_test.go, and say why in the commit", s.path, imported)
				}
			}
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(law)) {
		if all[folder] == nil {
			t.Errorf("law_test.go has a line for %q, where no Go file is: take it out", folder)
		}
	}
}

// missing returns the failure message for a folder that has no line in law.
func missing(folder string, files []source) string {
	var hone, modules []string
	for _, s := range files {
		for _, imported := range s.imports() {
			if other, ok := own(imported); ok {
				if other != folder {
					hone = append(hone, other)
				}
			} else if !standard(imported) && !(s.test && allowed(forTests, imported)) {
				modules = append(modules, imported)
			}
		}
	}
	line := fmt.Sprintf("%q: {", folder)
	for _, list := range []struct {
		name  string
		paths []string
	}{{"hone", hone}, {"modules", modules}} {
		if slices.Sort(list.paths); len(list.paths) > 0 {
			line += fmt.Sprintf("%s: %#v, ", list.name, slices.Compact(list.paths))
		}
	}
	text := fmt.Sprintf("%s is a new folder, and the import law has no line for it. Add this to law in law_test.go, where the meaning of each field stands:\n\n\t%s},\n",
		folder, strings.TrimSuffix(line, ", "))
	siblings := slices.DeleteFunc(slices.Compact(hone), func(other string) bool {
		return slices.Contains(forAll, other) || strings.HasPrefix(other, folder+"/")
	})
	if len(siblings) > 0 {
		text += fmt.Sprintf("\nFirst look at %s: siblings never import each other. Declare the interface that is needed, and let internal/server pass it in.\n", strings.Join(siblings, ", "))
	}
	return text + "\nThen add a row to the table of packages in docs/architecture.md."
}

// Only packages that may use cgo depend on DuckDB, even transitively, so the rest builds and is tested without a C
// compiler.
func TestOnlyAnalyticsNeedsCgo(t *testing.T) {
	all := sources(t)
	var reaches func(folder string, seen map[string]bool) bool
	reaches = func(folder string, seen map[string]bool) bool {
		if seen[folder] {
			return false
		}
		seen[folder] = true
		for _, s := range all[folder] {
			for _, imported := range s.imports() {
				if strings.HasPrefix(imported, duckdb) {
					return true
				}
				if other, ok := own(imported); ok && reaches(other, seen) {
					return true
				}
			}
		}
		return false
	}
	for folder := range all {
		if !law[folder].cgo && reaches(folder, make(map[string]bool)) {
			t.Errorf("%s reaches DuckDB, and with it cgo", folder)
		}
	}
}

func TestPurePackagesTakeTheWorldAsValues(t *testing.T) {
	for folder, files := range sources(t) {
		for _, s := range files {
			if s.test || !law[folder].pure {
				continue
			}
			ast.Inspect(s.file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.GoStmt:
					t.Errorf("%s: a goroutine in a pure package", s.at(n))
				case *ast.SelectorExpr:
					switch {
					case s.selects(n, "time", clocks):
						t.Errorf("%s: time.%s in a pure package; time comes in as a value", s.at(n), n.Sel.Name)
					case s.selects(n, "math/rand/v2", nil) && !slices.Contains(seeded, n.Sel.Name):
						t.Errorf("%s: rand.%s in a pure package; draw from a seeded source", s.at(n), n.Sel.Name)
					}
				}
				return true
			})
			for _, of := range []string{"time", "math/rand/v2"} {
				if s.called(of) == "." {
					t.Errorf("%s imports all names of %s, so that nobody sees which it uses", s.path, of)
				}
			}
		}
	}
}

// A test that sleeps is either slower than necessary or flaky. Inside testing/synctest a sleep is free and
// deterministic.
func TestNoTestSleeps(t *testing.T) {
	for _, files := range sources(t) {
		for _, s := range files {
			if !s.test || s.called("testing/synctest") != "" {
				continue
			}
			ast.Inspect(s.file, func(n ast.Node) bool {
				if sel, ok := n.(*ast.SelectorExpr); ok && s.selects(sel, "time", []string{"Sleep"}) {
					t.Errorf("%s: time.Sleep in a test; wait for a signal, or use testing/synctest", s.at(n))
				}
				return true
			})
		}
	}
}

// C34: the product starts every process through package child, which withholds credentials by default.
func TestChildProcessesStartInOnePlaceC34(t *testing.T) {
	exempt := []string{"internal/child/", "analytics/child.go", // it builds its environment from nothing
		"bench/", "internal/fault/faulttest/", "internal/lake/laketest/", "internal/testing/"}
	starters := map[string][]string{"os/exec": {"Command", "CommandContext"}, "os": {"StartProcess"}, "syscall": {"Exec", "ForkExec", "StartProcess"}}
	for _, files := range sources(t) {
		for _, s := range files {
			if s.test || slices.ContainsFunc(exempt, func(prefix string) bool { return strings.HasPrefix(s.path, prefix) }) {
				continue
			}
			for n := range ast.Preorder(s.file) {
				for imported, names := range starters {
					if sel, ok := n.(*ast.SelectorExpr); ok && s.selects(sel, imported, names) {
						t.Errorf("%s: the process would inherit the caller's token and the lake's credentials; use child.Command", s.at(n))
					}
				}
			}
		}
	}
}

// source is a Go file of the module.
type source struct {
	path string // relative to the module root, with slashes
	test bool
	file *ast.File
}

func (s source) imports() []string {
	out := make([]string, len(s.file.Imports))
	for i, spec := range s.file.Imports {
		out[i], _ = strconv.Unquote(spec.Path.Value)
	}
	return out
}

// called returns the file's name for a standard package, or "" if the file does not import it.
func (s source) called(imported string) string {
	i := slices.Index(s.imports(), imported)
	switch {
	case i < 0:
		return ""
	case s.file.Imports[i].Name != nil:
		return s.file.Imports[i].Name.Name
	}
	return path.Base(strings.TrimSuffix(imported, "/v2"))
}

// selects reports whether an expression selects one of names from a package, or any name if names is nil.
func (s source) selects(e *ast.SelectorExpr, imported string, names []string) bool {
	from, ok := e.X.(*ast.Ident)
	return ok && (names == nil || slices.Contains(names, e.Sel.Name)) && from.Name == s.called(imported)
}

var positions = token.NewFileSet()

func (s source) at(n ast.Node) token.Position { return positions.Position(n.Pos()) }

// sources returns the module's Go files by folder, regardless of build tags.
func sources(t *testing.T) map[string][]source {
	t.Helper()
	found, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(found["loop"]) == 0 {
		t.Fatal("package loop was not found: the test looks in the wrong place")
	}
	return found
}

var parsed = sync.OnceValues(func() (map[string][]source, error) {
	found := make(map[string][]source)
	return found, filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			base := entry.Name()
			// Skip the same folders as the go command. A folder with its own go.mod (bench/peers) is another module.
			hidden := name != "." && (strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_")) || base == "testdata" || base == "python"
			if nested, _ := filepath.Glob(filepath.Join(name, "go.mod")); hidden || name != "." && len(nested) > 0 {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		folder := path.Dir(name)
		if folder == "." {
			folder = ""
		}
		found[folder] = append(found[folder], source{path: name, test: strings.HasSuffix(name, "_test.go"), file: file})
		return nil
	})
})

// own reports whether an import is of this module, and its folder.
func own(imported string) (folder string, ok bool) {
	if imported == module {
		return "", true
	}
	return strings.CutPrefix(imported, module+"/")
}

func standard(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return !strings.Contains(first, ".") && first != module
}

func outside(imported string) bool {
	return slices.ContainsFunc(worldly, func(w string) bool { return imported == w || strings.HasPrefix(imported, w+"/") }) &&
		imported != "math/rand/v2" // its seeded sources are pure; its global functions are checked by name
}

func allowed(prefixes []string, imported string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool {
		return p == "*" && !strings.HasPrefix(imported, duckdb) || strings.HasPrefix(imported, p)
	})
}
