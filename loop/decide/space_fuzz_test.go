package decide

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// Any document that decodes to a space: judged without a panic, and where it is
// accepted, a round of it can be decided and drawn.
func FuzzSpaceValidate(f *testing.F) {
	for _, s := range []*space.Space{looptest.Shapes(), looptest.Rig(), looptest.OneFactor(1)} {
		b, err := json.Marshal(s)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
		f.Add([]byte(strings.ReplaceAll(string(b), `"target":0.`, `"target":1e300,"low":0.`)))
		f.Add([]byte(strings.ReplaceAll(string(b), `"factor":1`, `"factor":-1`)))
	}

	f.Add([]byte(`{"name":"x","factors":[{"name":"a","kind":"ordinal","levels":[{"name":"l","target":1}],"when":{"factor":0,"levels":[0]}}]}`))
	f.Add([]byte(`{"name":"x","factors":[{"name":"a","kind":"ordinal","levels":[{"name":"l","target":1}]}],"constraints":[{"when":[{"factor":0,"levels":[0]}]}]}`))
	f.Add([]byte(`{"name":"x","factors":[{"name":"a","kind":"ordinal","levels":[{"name":"l","target":1},{"name":"m","target":5e-324}]}],"constraints":[{}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		var s space.Space
		if json.Unmarshal(b, &s) != nil {
			return
		}
		checkSpace(t, &s)
	})
}

// Likewise for spaces made to be nearly valid.
func FuzzSpaceStructured(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte("0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"))
	f.Fuzz(rapid.MakeFuzz(func(t *rapid.T) { checkSpace(t, looptest.DrawSpace(t, 8, 6)) }))
}

// checkSpace: the space is refused as an *Error, or a round of it can be decided
// and drawn.
func checkSpace(t rapid.TB, s *space.Space) {
	if err := s.Validate(); err != nil {
		var refused *invalid.Error
		if !errors.As(err, &refused) || refused.Problem == "" {
			t.Fatalf("%v is not a refusal", err)
		}
		return
	}

	p := DefaultPolicy()
	p.Name = "default"
	r, err := Decide(s, &p, nil, nil, space.Budget{Campaign: "fuzz", Number: 1, Train: 100, Evaluation: space.EvaluationPlan{Target: 5}}, 1)
	if err != nil {
		var refused *invalid.Error
		if !errors.As(err, &refused) || refused.Field != "floor" && refused.Field != "constraints" {
			t.Fatal(err)
		}
		return
	}

	sampler, err := space.NewSampler(s, &r)
	if err != nil {
		t.Fatal(err)
	}

	for index := range uint64(8) {
		x, err := sampler.Scenario(sample.Train, 0, index)
		if err != nil {
			t.Fatal(err)
		}
		if !space.Feasible(s, x.Codes) || !(sampler.Density(x.Codes) > 0) {
			t.Fatalf("%v was drawn, of density %v", x.Codes, sampler.Density(x.Codes))
		}
	}
}
