package runner

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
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

func TestPhotographsOfALostClassComeFirst(t *testing.T) {
	photographs := plan.Log{
		{Path: "a", Production: plan.Prediction{Class: "cat", Margin: new(0.1)}},
		{Path: "b", Production: plan.Prediction{Class: "dog", Margin: new(0.9)}},
		{Path: "c", Production: plan.Prediction{Class: "dog", Margin: new(0.5)}},
	}

	plan.ByDoubt(photographs, func(p *plan.Photograph) plan.Prediction { return p.Production }, []string{"dog"})

	if got := strings.Join(lists.Map(photographs, func(p *plan.Photograph) string { return p.Path }), ""); got != "cba" {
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
