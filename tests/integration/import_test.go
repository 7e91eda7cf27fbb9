package integration

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/loop"
	"hone/loop/sample"
)

const labSpace = `
name: lab
factors:
  - {name: light, levels: {low: 0.3, high: 0.7}}
  - {name: distance, kind: numeric, edges: [0, 1, 4]}
`

// Only what the server lacks is sent: all at first, what a new leader has not, and nothing where the
// latest version may be the same.
func TestImportSendsWhatIsLacking(t *testing.T) {
	s := newService(t)
	s.answer("GET /v1/spaces/lab", api.Definition{Name: "lab", Version: 1, Document: labSpace})
	versions := api.DatasetList{}
	s.mux.HandleFunc("GET /v1/datasets/eval", func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(versions) })
	staged := map[string]loop.Digest{} // by path; the command asks one at a time
	var sent []string
	s.mux.HandleFunc("GET /v1/staging/", func(w http.ResponseWriter, r *http.Request) {
		digest, ok := staged[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		json.NewEncoder(w).Encode(api.Staged{Digest: digest})
	})

	s.mux.HandleFunc("PUT /v1/staging/", func(w http.ResponseWriter, r *http.Request) {
		staged[r.URL.Path] = sha256.Sum256(s.body)
		sent = append(sent, path.Base(path.Dir(r.URL.Path)))
		io.WriteString(w, "{}")
	})

	const units = 3
	dies := true // the leader, once, with what was staged first
	s.mux.HandleFunc("POST /v1/operations", func(w http.ResponseWriter, _ *http.Request) {
		done := api.Operation{State: api.OperationDone, Result: api.OperationResult{Imported: &api.Imported{Dataset: api.Dataset{Name: "eval", Version: 1}}}}
		if dies {
			dies = false
			maps.DeleteFunc(staged, func(name string, _ loop.Digest) bool { return strings.Contains(name, "-0-512/") })
		}
		if len(staged) < 2*units && len(versions.Datasets) == 0 {
			done = api.Operation{State: api.OperationFailed, Problem: api.NewProblem(http.StatusConflict, "it is not staged", api.Mistake{Location: "units"})}
		}
		json.NewEncoder(w).Encode(done)
	})

	table := "example,light\n"
	for n := range sample.MaxUnit*(units-1) + 1 {
		table += fmt.Sprintf("%d,low\n", n)
	}

	for _, x := range []struct {
		what string
		sent int
	}{{"all, and one unit twice", 2 * (units + 1)}, {"nothing again", 0}, {"nothing that may be a version", 0}} {
		sent = nil
		code, _, stderr := hone(t, table, "import", "-", "--space", "lab", "--name", "eval", "--server", s.URL)
		if code != cmdutil.ExitOK || len(sent) != x.sent {
			t.Errorf("%s: exit code %d, %d files were sent: %v\n%s", x.what, code, len(sent), sent, stderr)
		}
		if x.sent == 0 {
			versions.Datasets = []api.Dataset{{Name: "eval", Version: 1, Origin: "real", Samples: sample.MaxUnit*(units-1) + 1}}
			clear(staged)
		}
	}
}

// Tables of any format become the rows that package importing expects: levels and numbers
// of the factors, and everything else as it was written.
func TestImportOfTables(t *testing.T) {
	s := newService(t)
	s.answer("GET /v1/spaces/lab", api.Definition{Name: "lab", Version: 1, Document: labSpace})
	s.answer("GET /v1/datasets/eval", api.NewProblem(http.StatusNotFound, "there is no dataset"))
	s.answer("POST /v1/operations", api.Operation{State: api.OperationDone, Result: api.OperationResult{Imported: &api.Imported{Dataset: api.Dataset{Name: "eval", Version: 1}, Created: true}}})
	s.mux.HandleFunc("GET /v1/staging/", http.NotFound)
	var mu sync.Mutex
	var rows []string
	s.mux.HandleFunc("PUT /v1/staging/", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}

		io.WriteString(w, "{}")
		mu.Lock()
		defer mu.Unlock()

		for line := range strings.Lines(string(body)) {
			var row api.ImportRow
			if json.Unmarshal([]byte(line), &row) == nil && row.Example != "" {
				scenario, _ := json.Marshal(row.Scenario)
				rows = append(rows, row.Example+" "+string(scenario))
			}
		}
	})

	dir := t.TempDir()
	for name, x := range map[string]struct{ content, rows, refusal string }{
		"t.parquet": {"select '1.png' as image, 'one' as example, 'low' as light, 0.5::float as distance, 'nan'::double as x", `one {"distance":0.5,"light":"low"}`, ""},
		"t.tsv":     {"path\tlight\tdistance\n\"1.png\"\tHIGH\t2,5\n", `1.png {"distance":2.5,"light":"high"}`, ""},
		"t.jsonl":   {`{"file":"1.png","light":null,"distance":3}` + "\n", `1.png {"distance":3}`, ""},
		"b.parquet": {"select 'a'::blob as picture, '1' as example", "", `column "picture" holds binary data`},
		"t.pdf":     {"%PDF", "", "the file is a PDF"},
		"t.csv":     {"", "", "the file is empty"},
	} {
		path := filepath.Join(dir, name)
		if strings.HasSuffix(name, ".parquet") {
			copyTable(t, x.content, path)
		} else if err := os.WriteFile(path, []byte(x.content), 0o600); err != nil {
			t.Fatal(err)
		}

		if err := os.WriteFile(filepath.Join(dir, "1.png"), []byte("P"), 0o600); err != nil {
			t.Fatal(err)
		}

		rows = nil
		code, _, stderr := hone(t, "", "import", path, "--space", "lab", "--name", "eval", "--server", s.URL)
		if got := strings.Join(rows, "\n"); got != x.rows || (code == cmdutil.ExitOK) != (x.refusal == "") || !strings.Contains(stderr, x.refusal) {
			t.Errorf("%s: exit code %d, rows %s, want %s\n%s", name, code, got, x.rows, stderr)
		}
	}

	if code, _, stderr := hone(t, "", "import", dir, "--space", "lab", "--name", "eval", "--root", dir, "--server", s.URL); code != cmdutil.ExitUsage || !strings.Contains(stderr, "hone: --root applies to a table, and ") {
		t.Errorf("--root of a folder: exit code %d: %s", code, stderr)
	}
	if text := datacmd.UnlistedText(map[string]int64{"a": 1, "b": 2000, "c": 3, "d": 3}); text != `"b" 2,000×, "c" 3×, "d" 3×, and 1 more` {
		t.Error(text)
	}
}
