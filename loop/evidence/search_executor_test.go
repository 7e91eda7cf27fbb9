package evidence

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// The findings of a survey do not depend on how many parts of the search run concurrently.
func TestSearchAtOnce(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	rows := clips(rng, 2000, 1, 8, 5, func(codes []space.Code, _ float64) float64 {
		if codes[0] == 1 && codes[3] == 2 {
			return bernoulli(rng, .6)
		}
		return bernoulli(rng, .1)
	})

	var results [2][]byte
	for i, each := range []Executor{nil, looptest.Together} {
		rows.Each = each
		survey, err := rows.Survey(DefaultSearch())
		if err != nil {
			t.Fatal(err)
		}
		if len(survey.Findings) == 0 {
			t.Fatalf("nothing was found: %+v", survey)
		}
		if results[i], err = json.Marshal(survey); err != nil {
			t.Fatal(err)
		}
	}

	if !bytes.Equal(results[0], results[1]) {
		t.Errorf("sequential: %s\nconcurrent: %s", results[0], results[1])
	}
}
