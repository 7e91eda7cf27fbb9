package trainer

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/dataset/files/export"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

// training is a call of a project's script.
type training struct {
	// tasks is that key of space.yaml, and keys has further lines of hone.yaml.
	tasks, keys string
	// results has the files that the script has left in {results}.
	results map[string]string
}

// post posts the results to a server without datasets. It returns the outcomes that the server got, and the notes for the user.
func (c training) post(t *testing.T) (outcomes []map[string]any, notes string, err error) {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.AppendTo(t, "space.yaml", "name: s\nfactors: [{name: kind, levels: [big_cat, dog]}]\ntasks: ["+c.tasks+"]")
	foldertest.AppendTo(t, "campaign.yaml", "{name: c, space: s, generator: g, samples: 8, rounds: 2, quota_by: kind}")
	foldertest.AppendTo(t, "hone.yaml", "train: fit {data} {results}\nformat: jsonl\n"+c.keys)
	for name, content := range c.results {
		foldertest.AppendTo(t, filepath.Join("results", name), content)
	}
	p, err := project.Open(".")
	foldertest.Must(t, err)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			http.NotFound(w, r)
			return
		}
		for rows := json.NewDecoder(r.Body); strings.HasSuffix(r.URL.Path, "/outcomes") && rows.More(); {
			var outcome map[string]any
			if err := rows.Decode(&outcome); err != nil {
				t.Error(err)
				break
			}
			outcomes = append(outcomes, outcome)
		}
		_, _ = io.WriteString(w, "{}")
	}))

	var printed strings.Builder
	runner := &Runner{Project: p, Client: api.New(server.URL), Stderr: &printed}
	runner.Warn = runner.printWarning
	results := scriptResults{Runner: runner, resultsDir: "results", dataFolder: new(export.Folder), modelLine: "c", modelVersion: "1"}
	err = results.post(t.Context(), "c@1")
	server.Close() // waits for the handler
	return outcomes, printed.String(), err
}

func TestUnusableResultsAreRejectedWithTheirCause(t *testing.T) {
	for want, results := range map[string]map[string]string{
		"left 0 files that match outcomes.*":  {outputFile: ""},
		"Give them Hone's names in hone.yaml": {"outcomes.csv": "a,b\nx,y\n"},
		`line 3: the example "a" is repeated`: {"outcomes.csv": "example,correct\na,true\na,false\n"},
	} {
		outcomes, _, err := training{results: results}.post(t)

		if err == nil || !strings.Contains(err.Error(), want) || len(outcomes) > 0 {
			t.Errorf("got the outcomes %v and the error %v, want only an error with %q", outcomes, err, want)
		}
	}
}

func TestATrainersLogGivesItsLastEvaluation(t *testing.T) {
	for trainer, c := range map[string]training{
		"Hugging Face": {
			keys: "outcomes: {test: 'checkpoint-*/trainer_state.json'}\nrename: {eval_score: score}",
			results: map[string]string{
				"checkpoint-90/trainer_state.json": `{"log_history": [{"eval_score": 0.1, "step": 90}]}`,
				"checkpoint-180/trainer_state.json": `{"best_metric": null, "log_history": [
					{"eval_score": NaN, "step": 90}, {"eval_score": 0.75, "eval_loss": 1, "step": 180}, {"loss": 0.3, "step": 180}]}`,
			},
		},
		"Keras": {
			keys:    "rename: {val_score: score}",
			results: map[string]string{"outcomes.csv": "epoch,Score,val_score\r\n0,0.5,NA\r\n1,0.8,0.75\r\n2,0.9,NA\r\n"},
		},
	} {
		c.tasks = "{name: t, metrics: [{name: score, better: higher}], verdict: {metric: score, whole_set: true}}"

		outcomes, notes, err := c.post(t)

		if err != nil || len(outcomes) != 1 || outcomes[0]["score"] != 0.75 {
			t.Errorf("%s: got %v and the error %v, want only the score 0.75", trainer, outcomes, err)
		}
		if strings.Contains(notes, "--rename") {
			t.Errorf("%s: the notes name a flag that hone run lacks: %s", trainer, notes)
		}
	}
}

func TestOneSummaryCannotBothSteerAndGiveTheVerdict(t *testing.T) {
	const reports = `Validation
         precision recall f1-score support
 big_cat      0.54   0.95     0.69     100
     dog      0.80   0.20     0.32     100
Test
         precision recall f1-score support
 big_cat      1.00   0.50     0.67      50
     dog      0.67   1.00     0.80      50
`
	postWithVerdictFrom := func(pattern string) error {
		keys := `outcomes: {validation: "Validation {table}", held-out: "` + pattern + `"}`
		_, _, err := training{keys: keys, results: map[string]string{outputFile: reports}}.post(t)
		return err
	}

	foldertest.Must(t, postWithVerdictFrom("Test {table}"))
	err := postWithVerdictFrom("Valid {table}")

	if err == nil || !strings.Contains(err.Error(), "a set that steers cannot give the verdict") {
		t.Errorf("got %v for two patterns that match the same report", err)
	}
}
