package state

import (
	"testing"

	"hone/internal/lists"
)

func TestALoopKeepsOneEntryForEachDayAndItsDecisionC51(t *testing.T) {
	s := atVersion(t, NightlyLoops)
	change := func(revision int, entry LoopEntry) Command {
		return Command{ChangeLoop: &ChangeLoop{Name: "lab", Revision: revision, Entry: entry, Terms: "terms"}}
	}
	running := LoopEntry{Day: "monday", Body: "running"}
	mustApply[Configured](t, s, change(0, running))
	wantEqual(t, "a retry is a duplicate", mustApply[Configured](t, s, change(0, running)).Duplicate, true)
	wantRefused(t, s, Conflict, change(0, LoopEntry{Day: "monday", Body: "of another command"}))

	frozen := s.Snapshot()
	digest := frozen.Digest()
	mustApply[Configured](t, s, change(1, LoopEntry{Body: "hold"}))
	mustApply[Configured](t, s, change(2, LoopEntry{Day: "monday", Body: "waiting", IsFinal: true}))
	wantRefused(t, s, Conflict, change(3, running))
	wantEqual(t, "an earlier snapshot", frozen.Digest(), digest)

	l, _ := restored(t, s).Loop("lab")
	wantSlice(t, "entries", lists.Map(l.Entries, func(e LoopEntry) string { return e.Body }), []string{"hold", "waiting"})
	wantEqual(t, "terms", l.Terms, "terms")
	wantRefused(t, s, NotFound, Command{ChangeLoop: &ChangeLoop{Name: "nowhere", Entry: running}})
}
