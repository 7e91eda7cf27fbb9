package integration

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/examples/shapes"
)

// newMaker serves what `make` needs before it starts anything.
func newMaker(t *testing.T) *service {
	t.Helper()
	s := newService(t)
	s.answer("GET /v1/spaces/shapes", api.Definition{Name: "shapes", Version: 3, Versions: 3, Document: string(shapes.SpaceDocument)})
	s.answer("GET /v1/spaces/none", api.NewProblem(http.StatusNotFound, `there is no space "none"`))
	s.answer("GET /v1/campaigns/taken", api.Campaign{Name: "taken", Document: "name: taken\n"})
	s.answer("GET /v1/campaigns/", api.NewProblem(http.StatusNotFound, "there is no campaign"))
	s.answer("GET /v1/status", api.Status{Workers: []api.Worker{{Name: "a", Slots: 3, Generators: []string{"shapes@1"}}, {Name: "b", Slots: 9, Generators: []string{"shapes2@1"}}}})
	s.mux.HandleFunc("POST /v1/sql", func(w http.ResponseWriter, _ *http.Request) {
		measured := api.Table{Columns: []string{"samples", "millis", "rejected"}, Rows: [][]any{{1000, 250., 250}}}
		if strings.Contains(string(s.body), "main.spaces") {
			measured = api.Table{Columns: []string{"schema"}, Rows: [][]any{{"shapes"}}}
		}
		json.NewEncoder(w).Encode(measured)
	})
	s.answer("POST /v1/campaigns", api.NewProblem(http.StatusConflict, "enough of the test"))
	return s
}

func TestMakeEstimatesTheCostAtThePriceOfTheCallersBudget(t *testing.T) {
	s := newMaker(t)
	s.answer("GET /v1/whoami", api.Identity{Caller: api.Caller{Owners: []string{"vision"}}})
	s.answer("GET /v1/budgets", api.BudgetList{Budgets: []api.Budget{
		{BudgetTerms: api.BudgetTerms{GPUHour: 1}},
		{BudgetTerms: api.BudgetTerms{GPUHour: 7.2, Owner: "vision"}},
		{BudgetTerms: api.BudgetTerms{GPUHour: 9, Owner: "warehouse"}},
	}})

	_, _, stderr := hone(t, "", "make", "--server", s.URL, "--space", "shapes", "--generator", "shapes", "-n", "5000")

	requireOutput(t, stderr, "It costs about 3.12: 0.434 slot hours at 7.2.")
}

// The submitted document is as expected, and its name depends only on the request.
func TestMakeRequest(t *testing.T) {
	s := newMaker(t)
	list := filepath.Join(t.TempDir(), "wanted.csv")
	if err := os.WriteFile(list, []byte("light,background,count\nlow,metal,7\nday,,3\nlow,metal,1\n"), 0o666); err != nil {
		t.Fatal(err)
	}

	posted := func(args ...string) (document string, stderr string) {
		t.Helper()
		code, _, stderr := hone(t, "", append([]string{"make", "--server", s.URL, "--space", "shapes", "--generator", "shapes"}, args...)...)
		if code != cmdutil.ExitConflict || !strings.Contains(stderr, "enough of the test") {
			t.Fatalf("%q: exit code %d, %s", args, code, stderr)
		}
		return string(s.body), stderr
	}
	first, stderr := posted("--where", "light=low & background = metal", "-n", "5000", "--price-per-hour", "7.2")
	want := `,"space":"shapes","generator":"shapes","make":[{"where":{"background":"metal","light":"low"},"count":5000}]}`
	if !strings.HasSuffix(first, want) || !strings.HasPrefix(first, `{"name":"make-shapes-`) {
		t.Errorf("%s\nwant ...%s", first, want)
	}

	// 4 samples per second, of which 1 in 5 is rejected: 3.2 per slot.
	for _, says := range []string{"5,000 samples of background=metal ∧ light=low, from space shapes, by generator shapes, gates: none.",
		"It takes about 9 minutes on the 3 slots that are connected", "3.2 accepted samples per second and slot (1,000 measured, 20.0% rejected)", "It costs about 3.12: 0.434 slot hours at 7.2."} {
		if !strings.Contains(stderr, says) {
			t.Errorf("%s\nwant %s", stderr, says)
		}
	}

	if again, _ := posted("-n", "5000", "--where", "background=metal ∧ light=low", "--yes"); again != first {
		t.Errorf("the same again: %s", again)
	}

	names := map[string]bool{name(t, first): true}
	for _, other := range [][]string{{"-n", "5001", "--where", "light=low & background=metal"}, {"-n", "5000", "--where", "light=low"}, {"-n", "5000"},
		{"-n", "5000", "--where", "light=low & background=metal", "--seed", "0"}, {"-n", "5000", "--where", "light=low & background=metal", "--gates", "format, blank"},
		{"-n", "5000", "--where", "light=low & background=metal", "--quota-by", "shape"}, {"--scenarios", list}} {
		document, _ := posted(other...)
		if n := name(t, document); names[n] {
			t.Errorf("%q has the name %s, too", other, n)
		} else {
			names[n] = true
		}
	}

	table, _ := posted("--scenarios", list, "--name", "mine", "--gates", "format, blank", "--unit-size", "5", "--seed", "9")
	if want := `{"name":"mine","space":"shapes","generator":"shapes","seed":9,"make":[{"where":{"background":"metal","light":"low"},"count":8},{"where":{"light":"day"},"count":3}],"gates":["format","blank"],"unit_size":5}`; table != want {
		t.Errorf("%s\nwant %s", table, want)
	}
}

func name(t *testing.T, document string) string {
	t.Helper()
	var d struct{ Name string }
	if err := json.Unmarshal([]byte(document), &d); err != nil {
		t.Fatal(err)
	}
	return d.Name
}

func TestMakeRefusesOnTheCommandLine(t *testing.T) {
	s := newMaker(t)
	list := filepath.Join(t.TempDir(), "wanted.yaml")
	if err := os.WriteFile(list, []byte("- {light: low}\n- {light: lo}\n"), 0o666); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"--space", "shapes", "-n", "5"}, cmdutil.ExitUsage, "needs --generator"},
		{[]string{"--space", "shapes", "--generator", "g"}, cmdutil.ExitUsage, "needs -n, a number of samples from 1"},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "0"}, cmdutil.ExitUsage, "needs -n"},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--scenarios", list}, cmdutil.ExitUsage, "omit --where and --samples"},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--to", "x", "--format", "zip"}, cmdutil.ExitUsage,
			"webdataset, parquet, jsonl, imagefolder, files, coco, yolo or yolo-seg"},
		{[]string{"--space", "none", "--generator", "g", "-n", "5"}, cmdutil.ExitNotFound, "there is no space"},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--where", "lihgt=low"}, cmdutil.ExitFailure, `--where.lihgt: there is no factor "lihgt" (did you mean "light"?)`},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--where", "light=lo"}, cmdutil.ExitFailure, `--where.light: factor "light" has no level "lo" (did you mean "low"?)`},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--where", "light"}, cmdutil.ExitFailure, "is not factor=level"},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--where", "background=foliage & occlusion=light & occluder_side=bottom"}, cmdutil.ExitFailure, "the constraints exclude almost all of it"},
		{[]string{"--space", "shapes", "--generator", "g", "--scenarios", list}, cmdutil.ExitFailure, `wanted.yaml:2:11: scenarios[1].light: factor "light" has no level "lo"`},
		{[]string{"--space", "shapes", "--generator", "g", "-n", "5", "--name", "taken"}, cmdutil.ExitConflict, `a different campaign "taken" already exists`},
	} {
		code, _, stderr := hone(t, "", append([]string{"make", "--server", s.URL}, c.args...)...)
		if code != c.code || !strings.Contains(stderr, c.says) {
			t.Errorf("%q: exit code %d, want %d and %s\n%s", c.args, code, c.code, c.says, stderr)
		}
	}
}

func TestConfirmed(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, "YES": true, "\n": false, "": false, "no\n": false} {
		var asked strings.Builder
		if got, err := datacmd.Confirmed(strings.NewReader(answer), &asked); got != want || err != nil || !strings.HasPrefix(asked.String(), "Make them? [y/N] ") {
			t.Errorf("%q: %v, %v, %q", answer, got, err, asked.String())
		}
	}
}
