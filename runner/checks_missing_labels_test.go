package runner_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/dataset/files/export"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/training/checks"
)

func problemsOf(format string, blockSize int, examples []export.Example) string {
	data := checks.TrainingData{Format: format, ClassFactor: "topic", Examples: slices.Values(examples), BlockSizes: map[int]int{0: blockSize}}
	return humanize.List(lists.SortedKeys(checks.LabelWarnings(&data)))
}

func TestOnlyLabelsThatRestartWithEachBlockAreReported(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name      string
		blockSize int
		label     func(block, position int) int
		repeats   bool
	}{
		{"a list that restarts", 7, func(_, position int) int { return position }, true},
		{"a list for each language", 5, func(block, position int) int { return block%3*100 + position }, true},
		{"the same lines in another order", 5, func(block, position int) int { return (block + position) % 5 }, true},
		{"the first line in each call", 1, func(int, int) int { return 0 }, true},
		{"two samples of each line", 8, func(_, position int) int { return position / 2 }, true},
		{"five random classes", 20, func(int, int) int { return random.IntN(5) }, false},
		{"a list that continues", 5, func(block, position int) int { return 5*block + position }, false},
		{"a factor", 5, func(block, _ int) int { return block % 4 }, false},
		{"three classes in turn", 5, func(_, position int) int { return position % 3 }, false},
		{"two random classes", 2, func(int, int) int { return random.IntN(2) }, false},
		{"ten random classes", 5, func(int, int) int { return random.IntN(10) }, false},
	} {
		byFormat := map[string][]export.Example{}
		for i := range 60 {
			label := c.label(i/c.blockSize, i%c.blockSize)
			text := fmt.Sprint("word", label)
			for format, example := range map[string]export.Example{
				"files": {Text: &text, Class: "serif"},
				"jsonl": {Row: map[string]any{"text": text, "id": fmt.Sprint("row", i)}},
				"yolo":  {Objects: []annotation.Object{{Class: fmt.Sprint(i % 2), Box: annotation.Box{X: float64(label)}}}},
			} {
				example.Place = loop.Place{Index: uint64(i)}
				byFormat[format] = append(byFormat[format], example)
			}
		}

		for format, examples := range byFormat {
			if got := problemsOf(format, c.blockSize, examples); (got != "") != c.repeats {
				t.Errorf("%s, as %s: got the problems %q", c.name, format, got)
			}
		}
	}
}

func TestMissingLabelsAreReported(t *testing.T) {
	type row = map[string]any
	for _, c := range []struct {
		name, format string
		examples     []export.Example
		want         string
	}{
		{"sounds with classes", "files", []export.Example{{Class: "a"}, {Class: "b"}}, ""},
		{"one sound without", "files", []export.Example{{Class: "a"}, {}}, "no class"},
		{"only sounds", "files", []export.Example{{}, {}}, "no labels"},
		{"an empty text", "files", []export.Example{{Class: "a", Text: new("b")}, {Class: "a", Text: new("\n")}}, "no text"},
		{"some backgrounds", "yolo", []export.Example{{Objects: make([]annotation.Object, 1)}, {}}, ""},
		{"the class 0", "jsonl", []export.Example{{Row: row{"label": 0.0}}, {Row: row{"label": 1.0}}}, ""},
		{"a real row without", "jsonl", []export.Example{{Row: row{"label": 1.0}}, {IsReal: true, Row: row{"label": nil}}}, "no class"},
		{"only texts", "jsonl", []export.Example{{Row: row{"text": "a"}}}, "no labels"},
		{"a conversation", "jsonl", []export.Example{{Row: row{"messages": []any{}}}}, ""},
	} {
		if got := problemsOf(c.format, 0, c.examples); got != c.want {
			t.Errorf("%s: got the problems %q, want %q", c.name, got, c.want)
		}
	}
}
