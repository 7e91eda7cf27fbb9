package spec

import (
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/goccy/go-yaml/lexer"

	"hone/tests/long"
)

// Documents that would cost the YAML library gigabytes or minutes are refused before they do. All
// that is allocated for them, live or not, is within what a server reserves.
func TestCostlyYAMLIsRefused(t *testing.T) {
	long.Medium(t)
	r := strings.Repeat
	for name, c := range map[string]struct{ doc, says string }{
		"a dense list":             {"a: [" + r("1,", 2_000_000) + "1]", "more than 250000 tokens"},
		"a long key above a list":  {r("k", 100_000) + ": [" + r("1,", 20_000) + "1]", "keys are too long"},
		"the same in blocks":       {r("k", 100_000) + ":\n" + r("- a: 1\n", 10_000), "keys are too long"},
		"dashes in brackets":       {"a: [" + r("- ", 20_000) + "]", "nest more than"},
		"empty lines after a text": {"a: |\n b" + r("\n", 20_000) + "c: 1", "empty lines in a row"},
		"angle brackets":           {"a: " + r("<", 100_000), `"<" in a row`},
		"tabs in quotes":           {`a: "` + r("b\t", 100_000) + `"`, "tabs in long lines"},
		"empty entries":            {r("-\n", 60_000), "empty values"},
		"keys without values":      {"a: {" + r("b,", 40_000) + "}", "empty values"},
	} {
		var before, after runtime.MemStats
		doc := []byte(c.doc)
		runtime.ReadMemStats(&before)
		_, err := parse(doc)
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %.200v, want %q", name, err, c.says)
		}
		if took := int64(after.TotalAlloc - before.TotalAlloc); took > Memory(doc) {
			t.Errorf("%s: %d MiB were allocated, and %d reserved", name, took>>20, Memory(doc)>>20)
		}
	}
}

// Punctuation in text is no token, wherever a prefix ends.
func TestTokensOfPrefixes(t *testing.T) {
	long.Medium(t)
	text := strings.Repeat("é, [b]: ", maxTokens/4)
	for _, doc := range []string{`a: ["` + text + `", 1]`, "a: ['" + text + "', 1]", "a: |\n " + text + "\nb: 1", "# " + text + "\nb: 1"} {
		got, err := tokenize(doc)
		if want := lexer.Tokenize(doc); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%.10q: %d tokens, want %d: %v", doc, len(got), len(want), err)
		}
	}
}

func TestEmptyValues(t *testing.T) {
	for doc, want := range map[string]int{
		"a:\n- 1\n- b: 2\n  c:\n    d: [e, f, {g: h}, {}]\n": 0,
		"a:\nb: # none\nc: 1\n":                              2,
		"- a:\n-\n- 1\n":                                     2,
		"{a, b: , c: 1, d}":                                  3,
	} {
		if got := emptyValues(lexer.Tokenize(doc)); got != want {
			t.Errorf("%q: %d, want %d", doc, got, want)
		}
	}
}
