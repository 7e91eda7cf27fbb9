package promotion_test

import (
	"slices"
	"testing"

	"hone/analytics/verdicts/promotion"
	"hone/api"
)

func TestAPhotographReachesModelsThroughGuessesAndWarmStarts(t *testing.T) {
	var entries []api.LoopEntry
	add := func(day string, guesses int, startedFrom string) {
		night := &api.Night{Day: day, Number: len(entries) + 1, State: api.NightWaiting}
		night.Photographs = &api.NightPhotographs{Dataset: "photographs of " + day}
		night.Model = &api.NightModel{Name: day, Guesses: guesses, StartedFrom: startedFrom}
		entries = append(entries, api.LoopEntry{Night: night})
	}
	add("2025-03-01", 9, "")
	add("2025-03-02", 9, "")
	add("2025-03-03", 0, "2025-03-01")
	add("2025-03-15", 9, "")
	add("2025-03-16", 9, "")
	add("2025-03-17", 0, "2025-03-15")
	add("2025-03-18", 0, "2025-03-17")
	add("2025-03-19", 0, "on its label")

	got := promotion.Replay(entries).WithIndirect([]string{"on its label"}, []string{"photographs of 2025-03-02"})

	want := []string{"on its label", "2025-03-02", "2025-03-15", "2025-03-17", "2025-03-18", "2025-03-19"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
