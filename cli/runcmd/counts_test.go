package runcmd

import (
	"cmp"
	"slices"
	"testing"

	"hone/cli/runcmd/project"
	"hone/loop"
)

// runSteeredByPhotographs returns a run whose rounds wait for no model.
func runSteeredByPhotographs(samples uint64) *run {
	return &run{
		Project: &project.Project{Settings: project.Settings{Like: "photos"}, BaseCampaign: loop.Campaign{Samples: samples}},
	}
}

func TestALargerSampleCountExtendsTheEarlierRounds(t *testing.T) {
	earlier := runSteeredByPhotographs(100)
	earlier.planCounts("store", true)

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
		r := runSteeredByPhotographs(c.samples)
		r.history = []historyEntry{earlier.entry}

		r.planCounts(cmp.Or(c.store, "store"), !c.isNotReused)

		if !slices.Equal(r.entry.Counts, c.want) {
			t.Errorf("%s: got the counts %v, want %v", name, r.entry.Counts, c.want)
		}
	}
}
