package runner

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/verdicts/promotion"
)

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// readPredictions returns the photographs a, b and c in the order of their doubt, each with its class. It omits those without
// a margin.
func readPredictions(t *testing.T, reader files.Predictions, name, table string, urgent ...string) string {
	t.Helper()
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{name: table})
	photographs := plan.Log{{Path: "a.png"}, {Path: "b.png"}, {Path: "c.png"}}
	predictions, err := reader.Read(filepath.Join(dir, name), photographs)
	if err != nil {
		t.Fatal(err)
	}

	ranked := plan.ByDoubt(photographs, func(p *plan.Photograph) plan.Prediction { return predictions[p] }, urgent)
	return strings.Join(lists.Map(photographs[:ranked], func(p *plan.Photograph) string {
		return p.Path[:1] + "=" + predictions[p].Class
	}), " ")
}

func TestATableGivesEachPhotographAClassAndAMargin(t *testing.T) {
	animals := files.Predictions{Classes: []string{"cat", "dog", "fox"}}
	for name, c := range map[string]struct {
		reader      files.Predictions
		table, want string
	}{
		"classes.csv":    {animals, "file,cat,dog,fox\n/x/a.png,.5,.1,.4\n/x/b.png,.1,.9,0\n/x/c.png,.25,.3,.45\n", "a=cat c=fox b=dog"},
		"prefixes.csv":   {animals, "id,prediction,p_0,p_1\na,0,.9,.1\nb,1,.45,.55\nc,1,.3,.7\n", "b=dog c=dog a=cat"},
		"confidence.csv": {animals, "image,prediction,Confidence\nC:\\x\\a.png,Cat,0.7\nc.png,bird,0.6\n", "c= a=cat"},
		"list.jsonl":     {animals, `{"file":"a.png","probs":[0.9,0.1]}` + "\n" + `{"file":"b.png","probs":[0.4,0.6]}`, "b=dog a=cat"},
		"stated.jsonl":   {animals, `{"file":"a.png","prediction":"fox","probs":[0.9,0.1]}`, "a=fox"},
		"none.csv":       {animals, "file,prediction\na.png,cat\n", ""},
		"renamed.csv": {
			files.Predictions{Classes: animals.Classes, Rename: map[string]string{"y_hat": "prediction"}},
			"file,y_hat,margin\na,dog,.2\n", "a=dog",
		},
		"digits.csv": {files.Predictions{Classes: []string{"1", "10", "2"}}, "file,prediction,margin\na,2,.2\n", "a=2"},
		"numbered.csv": {
			files.Predictions{Classes: []string{"1", "10", "2"}, Numbering: map[int]string{0: "1", 1: "2", 2: "10"}},
			"file,prediction,margin\na,2,.2\n", "a=10",
		},
		"coco.json": {
			files.Predictions{IsDetector: true},
			`[{"image_id":"a","bbox":[1,1,1,1],"score":0.01},{"image_id":"b","bbox":[0,5,1,9],"score":0.99},` +
				`{"image_id":"b","bbox":[0,5,1,9],"score":0.45}]`, "b= a=",
		},
	} {
		if got := readPredictions(t, c.reader, name, c.table); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestPhotographsOfALostClassComeFirst(t *testing.T) {
	reader := files.Predictions{Classes: []string{"cat", "dog"}}

	got := readPredictions(t, reader, "names.csv", "file,prediction,margin\na,cat,.1\nb,dog,.9\nc,dog,.5\n", "dog")

	if got != "c=dog b=dog a=cat" {
		t.Errorf("got %q, want the dogs by their margins, and then the cat", got)
	}
}

func TestProductionHasOnlyAWholeRecordedModelC51(t *testing.T) {
	results := files.Results{Dir: filepath.Join(t.TempDir(), "hone-results", "m-nightly")}
	var entries []api.LoopEntry
	train := func(number int) *api.Night {
		day := fmt.Sprintf("2025-03-%02d", number)
		writeFiles(t, results.OfNight(day), map[string]string{"saved/config": day, "epoch-9": day})
		_ = os.Symlink("../epoch-9", filepath.Join(results.OfNight(day), "saved/weights"))
		model, err := results.FindModel(day, "sav*/")
		if err != nil {
			t.Fatal(err)
		}
		night := &api.Night{Day: day, Number: number, State: api.NightPromoted, Model: model}
		entries = append(entries, api.LoopEntry{Night: night})
		if err := results.SaveClasses(day, files.Classes{Trained: map[int]string{0: day}}); err != nil {
			t.Fatal(err)
		}
		return night
	}
	requireProduction := func(day string) {
		t.Helper()
		for _, file := range []string{"saved/config", "saved/weights"} {
			if content, err := os.ReadFile(filepath.Join(results.Production(), file)); string(content) != day {
				t.Errorf("%s has %q (%v), want %s", file, content, err, day)
			}
		}
	}

	writeFiles(t, results.Dir, map[string]string{"2020-01-01/notes": "the user's"})
	for number := 1; number <= 9; number++ {
		if err := results.Publish(train(number)); err != nil {
			t.Fatal(err)
		}
	}
	if err := results.Prune(promotion.Replay(entries)); err != nil {
		t.Fatal(err)
	}
	requireProduction("2025-03-09")
	if _, err := os.Stat(filepath.Join(results.Dir, "2020-01-01/notes")); err != nil {
		t.Error(err)
	}

	for day, want := range map[string]string{"2025-03-02": "", "2025-03-03": "2025-03-03"} {
		if classes, err := results.Classes(day); classes.Trained[0] != want || err != nil {
			t.Errorf("the model of %s has the classes %v (%v), but they must last as long as its copy", day, classes, err)
		}
	}

	changed := train(10)
	writeFiles(t, results.OfNight(changed.Day), map[string]string{"epoch-9": "overwritten"})
	for want, night := range map[string]*api.Night{"has changed": changed, "no longer has": entries[1].Night} {
		if err := results.Publish(night); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	requireProduction("2025-03-09")

	if err := results.Publish(entries[2].Night); err != nil {
		t.Fatal(err)
	}
	requireProduction("2025-03-03")
}

// fakePython stands in for the interpreter. It embeds each image as the number 1, and notes the size of the folder.
const fakePython = `#!/bin/sh
[ $# -gt 2 ] || exit 0
[ "$4" != missing ] || { echo "the encoder missing cannot be loaded" >&2; exit 1; }
for name in $(tr -c 'a-z\n' ' '); do
	[ "$name" = png ] || printf '\0\0\200\77' >"$5/$name"
done
cat "$5"/* | wc -c >>"$0.calls"
`

func TestAnImageIsEmbeddedOnceAndForgottenWithItsPhotographC35(t *testing.T) {
	dir := t.TempDir()
	python := filepath.Join(dir, "python")
	if err := os.WriteFile(python, []byte(fakePython), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HONE_PYTHON", python)
	update := func(encoder string, names ...string) (map[string][]float32, error) {
		images := map[string]string{}
		for _, name := range names {
			images[name] = name + ".png"
		}
		return files.Embeddings{Dir: filepath.Join(dir, "embeddings"), Encoder: encoder}.Update(t.Context(), images, io.Discard)
	}

	for _, names := range [][]string{{"a", "b"}, {"b"}, {"b", "c", "d"}} {
		if vectors, err := update("some/model", names...); err != nil || len(vectors) != len(names) || vectors["b"][0] != 1 {
			t.Fatalf("%v: %v, %v", names, vectors, err)
		}
	}
	// The first call has left two embeddings of four bytes, and the only further call three.
	if calls, _ := os.ReadFile(python + ".calls"); !slices.Equal(strings.Fields(string(calls)), []string{"8", "12"}) {
		t.Errorf("after each call of the encoder, the folder had %q bytes", calls)
	}

	_, err := update("missing", "b")
	left, _ := filepath.Glob(filepath.Join(dir, "embeddings/*/*"))
	if err == nil || !strings.Contains(err.Error(), "cannot be loaded") || len(left) != 1 {
		t.Errorf("with a misspelt encoder, the error is %v, and the folder has %v", err, left)
	}
}
