package loop

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"sync"
	"testing"
)

// together runs all parts at the same time.
func together(n int, do func(i int)) {
	var parts sync.WaitGroup
	for i := range n {
		parts.Go(func() { do(i) })
	}
	parts.Wait()
}

// The findings of a survey do not depend on how many parts of the search run concurrently.
func TestSearchAtOnce(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	rows := clips(rng, 2000, 1, 8, 5, func(codes []Code, _ float64) float64 {
		if codes[0] == 1 && codes[3] == 2 {
			return bernoulli(rng, .6)
		}
		return bernoulli(rng, .1)
	})
	var results [2][]byte
	for i, each := range []Executor{nil, together} {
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

// A round does not depend on how many parts of the search run concurrently.
func TestDecideAtOnce(t *testing.T) {
	s := shapes()
	e := sized(t, s, 3000, .05, map[string]float64{"background=metal light=low": .7, "occlusion=strong rotation=r225": .6})
	var results [2][]byte
	for i, each := range []Executor{nil, together} {
		round, err := Arms{Stable: policy()}.DecideBy(each, s, nil, e, Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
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
