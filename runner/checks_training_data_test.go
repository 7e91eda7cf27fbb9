package runner_test

import (
	"errors"
	"fmt"
	"image/png"
	"slices"
	"strings"
	"testing"

	"hone/dataset/files/export"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/training/checks"
)

// judge checks training data against a validation set, and returns what follows for a model that is tested on it.
func judge(t *testing.T, validation string, examples ...export.Example) string {
	t.Helper()
	p := new(project.Project)
	p.Script.Validation = validation
	outcome := "held out"
	tests := checks.NewTests(p, func(_, _ string) { outcome = "warning" })

	err := tests.CheckData(t.Context(), "model", slices.Values(examples))
	if errors.Is(err, checks.ErrTrainsOnTest) {
		return "error"
	}
	foldertest.Must(t, err)

	// Without a client, this also shows that the dataset is not downloaded again.
	sets, err := checks.NewChecker(tests, nil, t.Logf).OverlappingSets(t.Context(), "model", []checks.Example{{Example: "x"}}, []string{"d"})
	foldertest.Must(t, err)
	if len(sets) > 0 {
		return "not held out"
	}
	return outcome
}

const (
	longText    = "How long does transfer %d to another country usually take?"
	shortText   = "block card %d"
	instruction = "You answer the questions of a bank's customers, briefly and politely."
)

func lines(format string) string {
	return strings.Join(lists.Tabulate(40, func(i int) string { return fmt.Sprintf(format, i) }), "\n")
}

func rows(format string, count int) []export.Example {
	return lists.Tabulate(count, func(i int) export.Example {
		row := map[string]any{"input": fmt.Sprintf(format, i), "topic": "fees", "system": instruction, "name": fmt.Sprint("n", i)}
		return export.Example{Key: "sample", Row: row}
	})
}

func TestATestRowIsRecognisedByItsOwnTextInAnyTable(t *testing.T) {
	for file, content := range map[string]string{
		"test.csv":        "text,name,topic\n" + lines(longText+",n%[1]d,fees"),
		"test.txt":        lines(longText),
		"real/test.txt":   lines(longText + "\tfees"),
		"real/test.jsonl": lines(`{"text": "` + longText + `", "id": "n%[1]d", "topic": "fees"}`),
		"chat.jsonl":      lines(`{"messages": [{"content": "` + instruction + `"}, {"content": "` + longText + `"}]}`),
		"test.json":       "[" + lines(`{"text": "`+longText+`"},`) + `{"text": "x"}]`,
	} {
		foldertest.EnterEmptyProject(t)
		foldertest.AppendTo(t, file, content)
		foldertest.AppendTo(t, "real/train.jsonl", lines(`{"text": "another question %d"}`))
		foldertest.AppendTo(t, "real/README.md", "The data")
		validation, _, _ := strings.Cut(file, "/")

		if got := judge(t, validation, rows("  how"+longText[3:]+"\n", 1)...); got != "not held out" {
			t.Errorf("%s, with a copy: %s", file, got)
		}
		if got := judge(t, validation, rows("another question %d", 40)...); got != "held out" {
			t.Errorf("%s, with only the same IDs, classes and instruction: %s", file, got)
		}
	}
}

func TestAFewShortCoincidencesOnlyWarn(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.AppendTo(t, "test.txt", lines(shortText))

	for count, want := range map[int]string{3: "warning", 20: "not held out"} {
		if got := judge(t, "test.txt", rows(shortText, count)...); got != want {
			t.Errorf("%d equal texts: got %q, want %q", count, got, want)
		}
	}
}

func TestACopiedFileIsAnErrorOnlyAmongTheRealExamples(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	writeImage(t, "png/a/0.png", 1, png.BestCompression)
	writeImage(t, "copy.png", 1, png.NoCompression)
	writeImage(t, "other.png", 2, png.NoCompression)
	for _, kind := range []string{"wav", "txt"} {
		for name, number := range map[string]int{kind + "/a/0.": 0, kind + "/a/1.": 1, "copy.": 1, "other.": 2} {
			foldertest.AppendTo(t, name+kind, fmt.Sprintf(longText, number))
		}
	}

	for _, kind := range []string{"png", "wav", "txt"} {
		for want, example := range map[string]export.Example{
			"held out":     {Key: "sample", Files: []string{"other." + kind}},
			"not held out": {Key: "sample", Files: []string{"copy." + kind}},
			"error":        {Key: "real", Files: []string{"copy." + kind}, IsReal: true},
		} {
			if got := judge(t, kind, example); got != want {
				t.Errorf("%s: got %q, want %q", kind, got, want)
			}
		}
	}
}

func TestSharedTokensAndStockAnswersAreNoCopies(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	for i := range 40 {
		foldertest.AppendTo(t, "test.jsonl", fmt.Sprintf(`{"words": ["block", "card%d"], "answer": "`+longText+`"}`+"\n", i, i%30))
	}

	for verb, want := range map[string]string{"order": "held out", "block": "not held out"} {
		samples := lists.Tabulate(40, func(i int) export.Example {
			row := map[string]any{"words": []any{verb, fmt.Sprint("card", i)}, "answer": fmt.Sprintf(longText, i)}
			return export.Example{Key: "sample", Row: row}
		})
		if got := judge(t, "test.jsonl", samples...); got != want {
			t.Errorf("%s: got %q, want %q", verb, got, want)
		}
	}
}

func TestASetDecidesNothingIfTheSamplesCopyDataThatOnlyTheCommandNames(t *testing.T) {
	for name, c := range map[string]struct{ copied, named, want string }{
		"a test folder":            {"real/test", "real/test", "[held-out validation]"},
		"the folder above it":      {"real/test", "real", "[held-out validation]"},
		"a folder of another name": {"photographs", "photographs", "[held-out validation]"},
		"the test of two folders":  {"real/test", "real/val real/test", "[held-out]"},
		"the other of two folders": {"real/val", "real/val real/test", "[validation]"},
		"data for training":        {"real/train", "real/train real/test", "[]"},
	} {
		foldertest.EnterEmptyProject(t)
		for i, dir := range lists.Filter(strings.Fields(c.named), func(dir string) bool { return dir != "real" }) {
			writeImage(t, dir+"/a/0.png", 2+uint8(i), png.BestCompression)
		}
		writeImage(t, c.copied+"/a/1.png", 1, png.BestCompression)
		writeImage(t, "copy.png", 1, png.NoCompression)
		p := &project.Project{IsScript: true}
		p.Script.Outcomes = map[string]string{"held-out": "a", "validation": "b"}
		p.Terms.LearnFrom = []loop.LearnFrom{}
		tests := checks.NewTests(p, func(_, _ string) {})
		checker := checks.NewChecker(tests, withoutDatasets(t), t.Logf)
		foldertest.Must(t, checker.Load(t.Context(), "", "", strings.Fields(c.named)))

		samples := []export.Example{{Key: "sample", Files: []string{"copy.png"}}}
		foldertest.Must(t, tests.CheckData(t.Context(), "model", slices.Values(samples)))

		totals := []checks.Example{{EvalSet: "held-out", Example: "(whole set)"}, {EvalSet: "validation", Example: "(whole set)"}}
		ofRun, err := checker.OverlappingSets(t.Context(), "model", totals, nil)
		foldertest.Must(t, err)
		if ofNight := tests.CopiedSets("model"); fmt.Sprint(ofRun) != c.want || fmt.Sprint(ofNight) != c.want {
			t.Errorf("%s: a run has %v and a night %v, want %s", name, ofRun, ofNight, c.want)
		}
	}
}
