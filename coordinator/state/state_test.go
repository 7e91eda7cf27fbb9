package state

import (
	"testing"

	"hone/internal/lists"
)

// C10, C15.
func TestARejectedCommandDoesNotAffectTheOthersInItsEntry(t *testing.T) {
	s := prepared(t, 4, 1, 3)

	events := s.Apply(Entry{At: s.Time(), Commands: []Command{
		firstRound(4, 4),
		{},
		publishAsOf(s, "c", 1, 99),
		delivered(unit(0, 4)),
	}})

	wantSlice(t, "rejected", lists.Map(events, isRefusal), []bool{false, true, true, false})
	wantEqual(t, "committed samples", campaignOf(t, s).Total.Committed, 4)
}
