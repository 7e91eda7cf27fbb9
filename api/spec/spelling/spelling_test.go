package spelling

import (
	"regexp"
	"strings"
	"testing"
)

func TestOnlyNamesKeepTheirSpelling(t *testing.T) {
	names := regexp.MustCompile(`^/names/`)
	for doc, want := range map[string]string{
		"names: [007, 1.10, 1e3, 0x1F, 1_0, +1]": `{"names":["007","1.10","1e3","0x1F","1_0","+1"]}`,
		"names: [yes, null, ~, True, .inf]":      `{"names":["yes","null","~","True",".inf"]}`,
		"names:\r\n  00: 010 # ten\r\n  01:\r\n": `{"names":{"0":"010","1":null}}`,
		"{names: [7], share: 0.50}":              `{"names":[7],"share":0.5}`,
		"names: null":                            `{"names":null}`,
		"names: [!!str 007]":                     `{"names":["007"]}`,
		"a: &a [007]\nnames: *a":                 `{"a":["007"],"names":["007"]}`,
		"%YAML 1.2\n---\nnames: [007]\n---\na:":  `{"names":["007"]}`,
		"# nothing":                              `null`,
	} {
		got, err := ToJSON([]byte(doc), names)
		if err != nil || strings.Join(strings.Fields(string(got)), "") != want {
			t.Errorf("%q: got %s, want %s: %v", doc, got, want, err)
		}
	}
}
