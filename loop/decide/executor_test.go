package decide

import (
	"bytes"
	"encoding/json"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// A round does not depend on how many parts of the search run concurrently.
func TestDecideAtOnce(t *testing.T) {
	s := looptest.Shapes()
	e := sized(t, s, 3000, .05, map[string]float64{"background=metal light=low": .7, "occlusion=strong rotation=r225": .6})
	var results [2][]byte
	for i, each := range []evidence.Executor{nil, looptest.Together} {
		round, err := Arms{Stable: policy()}.DecideBy(each, s, nil, e, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
		if err != nil {
			t.Fatal(err)
		}
		if len(round.Components) < 2 {
			t.Fatalf("nothing was found: %d components", len(round.Components))
		}
		if results[i], err = json.Marshal(round); err != nil {
			t.Fatal(err)
		}
	}

	if !bytes.Equal(results[0], results[1]) {
		t.Errorf("sequential: %s\nconcurrent: %s", results[0], results[1])
	}
}
