package sqlcmd

import (
	"strings"
	"testing"

	"hone/api"
)

// The suffix of a duplicate column does not repeat the name of another column.
func TestObjectKeysAreUnique(t *testing.T) {
	var out strings.Builder
	err := writeObjects(&out, &api.Table{Columns: []string{"a", "a", "a_2"}, Rows: [][]any{{1, 2, 3}}})
	if want := `{"a":1,"a_2":2,"a_2_2":3}`; err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got %s, %v; want %s", out.String(), err, want)
	}
}
