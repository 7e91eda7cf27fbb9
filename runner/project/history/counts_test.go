package history

import (
	"cmp"
	"slices"
	"testing"

	"hone/loop"
	"hone/runner/project"
)

// steeredByPhotographs returns the history of a project whose rounds wait for no model.
func steeredByPhotographs(samples uint64) *History {
	p := &project.Project{Settings: project.Settings{Like: "photos"}, BaseCampaign: loop.Campaign{Samples: samples}}
	return New(p, "")
}

func TestALargerSampleCountExtendsTheEarlierRounds(t *testing.T) {
	earlier := steeredByPhotographs(100)
	earlier.PlanCounts("store", true)

	for name, c := range map[string]struct {
		samples     uint64
		store       string
		isNotReused bool
		want        []uint64
	}{
		"up to four times as many": {samples: 400, want: []uint64{100, 400}},
		"not for more than that":   {samples: 401, want: []uint64{401}},
		"not for fewer":            {samples: 50, want: []uint64{50}},
		"not without reuse": {
			samples:     200,
			isNotReused: true,
			want:        []uint64{200},
		},
		"not with another generator": {
			samples: 200,
			store:   "another",
			want:    []uint64{200},
		},
	} {
		h := steeredByPhotographs(c.samples)
		h.entries = []Entry{earlier.Current}

		h.PlanCounts(cmp.Or(c.store, "store"), !c.isNotReused)

		if !slices.Equal(h.Current.Counts, c.want) {
			t.Errorf("%s: got the counts %v, want %v", name, h.Current.Counts, c.want)
		}
	}
}
