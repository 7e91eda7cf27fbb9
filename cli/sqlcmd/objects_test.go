package sqlcmd

import (
	"encoding/json"
	"strings"
	"testing"
)

// The suffix of a duplicate column does not repeat the name of another column.
func TestObjectKeysAreUnique(t *testing.T) {
	objects := newObjectList([]string{"a", "a", "a_2"})
	err := objects.addRows([][]any{{1, 2, 3}})
	if got, want := string(objects.finish()), "[\n"+`  {"a":1,"a_2":2,"a_2_2":3}`+"\n]\n"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestALongResultHasTheKeysAndValuesOfAShortOne(t *testing.T) {
	short := newObjectList([]string{"a", "a"})
	short.addRows([][]any{{json.Number("18446744073709551615"), map[string]any{"b": []any{"}"}}}, {nil, "{"}})

	long := newObjectList([]string{"a", "a"})
	err := long.addLines(strings.NewReader(`{"a":18446744073709551615,"a_1":{"b":["}"]}}` + "\n" + `{"a":null,"a_1":"{"}` + "\n"))
	if got, want := string(long.finish()), string(short.finish()); err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestRowsThatAreCutOffAreAnError(t *testing.T) {
	for _, lines := range []string{`{"a":1`, `{"a"`, `{"a":1}` + "\n#hone: the result is incomplete: {}\n"} {
		if newObjectList([]string{"a"}).addLines(strings.NewReader(lines)) == nil {
			t.Errorf("%q is taken for a whole result", lines)
		}
	}
}
