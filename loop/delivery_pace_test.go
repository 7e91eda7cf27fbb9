package loop

import (
	"fmt"
	"testing"
)

func TestPaceRefuses(t *testing.T) {
	for _, c := range []struct {
		pace Pace
		ok   bool
	}{
		{Pace{Generator: "g", Samples: 50, Millis: 1, Loading: 90_000}, true},
		{Pace{Samples: 50, Millis: 1}, false},
		{Pace{Generator: "g", Millis: 1}, false},
		{Pace{Generator: "g", Samples: 50}, false},
		{Pace{Generator: "g", Samples: 50, Millis: 1, Loading: -1}, false},
		{Pace{Generator: "g", Samples: 50, Millis: 1, Settings: Settings{"../x": "1"}}, false},
	} {
		if err := c.pace.Validate(); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c.pace, err)
		}
	}
}

// A worker remembers how fast it was of late, apart by settings, and no more than it may say.
func TestPaces(t *testing.T) {
	var paces Paces
	draft, final := Settings{"fidelity": "draft"}, Settings{"fidelity": "final"}
	for range 30 {
		paces.Add("g", draft, 1, 1000, 0)
	}

	paces.Add("g", final, 50, 5_000_000, 9000)
	for range 30 {
		paces.Add("g", draft, 1, 2000, 0)
	}

	if len(paces) != 2 || paces[0].Each() != 100_000 || paces[0].Loading != 9000 || paces[1].Each() < 1950 || paces[1].Each() > 2000 {
		t.Errorf("remembers %+v", paces)
	}
	if of := paces.Latest("g"); of.Milliseconds() != int64(paces[1].Each()) || paces.Latest("h") != 0 {
		t.Errorf("%v, %v of late", of, paces.Latest("h"))
	}

	for i := range 100 {
		paces.Add(fmt.Sprint("g", i), nil, 50, 0, 0)
		if err := paces[len(paces)-1].Validate(); err != nil {
			t.Fatal(err)
		}
	}
	if len(paces) != MaxPaces || paces[MaxPaces-1].Generator != "g99" {
		t.Errorf("remembers %d, the last of %s", len(paces), paces[len(paces)-1].Generator)
	}
}
