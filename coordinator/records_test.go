package coordinator_test

import (
	"slices"
	"testing"

	"hone/coordinator"
	"hone/coordinator/state"
)

func TestContentsHaveOneRowForAllVersionsThatShareAComponent(t *testing.T) {
	const rounds = 365
	const revokedIn = 100

	var versions []state.DatasetVersion
	var selection []state.Selected
	for round := 1; round <= rounds; round++ {
		selection = append(selection, state.Selected{Round: round, Indices: state.IndicesOf(0, 1)})
		if round == revokedIn {
			selection = slices.Clone(selection)
			selection[0].Indices = state.IndicesOf(0)
		}
		versions = append(versions, state.DatasetVersion{Name: "nightly", Version: round, Selection: selection})
	}

	rows := coordinator.ContentRanges(versions)
	if len(rows) >= rounds+revokedIn {
		t.Errorf("%d rows for %d rounds", len(rows), rounds)
	}
	for _, v := range versions {
		samples := uint64(0)
		for _, row := range rows {
			until, hasEnded := row["until_version"].(int)
			if row["from_version"].(int) <= v.Version && (!hasEnded || v.Version < until) {
				samples += row["samples"].(uint64)
			}
		}
		if want := state.Count(v.Selection); samples != want {
			t.Errorf("version %d has %d samples, want %d", v.Version, samples, want)
		}
	}
}
