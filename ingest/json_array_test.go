package ingest

import (
	"reflect"
	"strings"
	"testing"
)

// A JSON array of rows is equivalent to NDJSON. A malformed array is rejected with the error's position.
func TestList(t *testing.T) {
	lines := `{"example":"a","correct":true,"scenario":{"light":"low","size":12}}
{"example":"b","correct":false,"loss":1.5,"light":"high"}`
	want, _, err := decode(decodeNDJSON, []byte(lines))
	if err != nil {
		t.Fatal(err)
	}

	got, wrong, err := decode(decodeList, []byte("[\n "+strings.Replace(lines, "\n", ",\n ", 1)+"\n]\n"))
	if err != nil || len(wrong.list) > 0 || len(got.outcomes) != 2 {
		t.Fatalf("%v, %v", err, wrong.list)
	}

	for i := range got.outcomes {
		if g, w := got.outcomes[i], want.outcomes[i]; g.Example != w.Example || g.Correct != w.Correct || g.Loss != w.Loss || !reflect.DeepEqual(g.Scenario, w.Scenario) {
			t.Errorf("row %d:\n got %+v\nwant %+v", i+1, g, w)
		}
	}

	for text, says := range map[string]string{
		`{"example":"a"}`: "expected a list of rows", "": "expected a list of rows", `[{"example":"a","correct":true}`: "the list does not end",
		`[{"example":"a","correct":true},{"exa`: "row 2: the list does not end", `[{"example":"a","correct":true},x]`: "row 2: not JSON",
		`[] []`: "trailing data", `[{"example":"a","correct":1}]`: "row 1",
	} {
		_, wrong, err := decode(decodeList, []byte(text))
		said := ""
		if err != nil {
			said = err.Error()
		} else if len(wrong.list) > 0 {
			said = wrong.list[0].Location
		}
		if !strings.Contains(said, says) {
			t.Errorf("%s: %s", text, said)
		}
	}
}
