package loader

import (
	"encoding/json"
	"testing"
)

// Each way to read is compared by itself, turn by turn.
func TestCompared(t *testing.T) {
	var turns []loaderRun
	if err := json.Unmarshal([]byte(`[["samples",200,100],["batches",50,100],["samples",600,300],["batches",150,300]]`), &turns); err != nil {
		t.Fatal(err)
	}
	m := compareLoaders(turns)
	if len(m) != 2 || m[0].Name != "loader/samples" || m[0].Value != 400 || *m[0].Ratio != 2 || m[1].Value != 100 || *m[1].Ratio != .5 {
		t.Errorf("%+v", m)
	}
}
