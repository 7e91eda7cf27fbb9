package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
	"hone/tests/long"
)

// C11, C13, C18, C20, C21: commands and the garbage collector's deletions arrive at any time, any number of times, or
// never, while views read the catalogue at their own speed.
func TestCompactionAndGarbageCollectionLoseNoSample(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		l := newLakeSimulation(t)
		actions := actionSet{
			"commit":  l.proposeCommit,
			"compact": l.proposeCompaction,
			"revoke":  l.proposeRevoke,
			"arrive":  l.applyInFlight,
			"raise":   l.proposeEpoch,
			"collect": l.findGarbage,
			"delete":  l.deleteGarbage,
			"follow":  l.advanceView,
			"restore": l.restore,
		}

		for range 120 {
			action := drawOne(t, "action", weightedLakeActions...)
			actions[action](t)

			l.checkObjects(t)
			l.checkViews(t)
		}
	})
}

// weightedLakeActions repeats an action to make it more frequent.
var weightedLakeActions = []string{
	"commit", "commit", "compact", "compact", "compact", "revoke",
	"arrive", "arrive", "arrive", "arrive", "arrive",
	"raise", "collect", "delete", "follow", "follow", "restore",
}

const (
	simulatedSamples  = 6
	simulatedAttempts = 20
)

// lakeSimulation is a state with a lake, a garbage collector and views.
type lakeSimulation struct {
	state    *State
	inFlight []Command
	views    []*simulatedView

	parts   map[string][]lakeRow // by key
	packs   map[string]bool      // by key
	objects int                  // counts the objects ever stored, and makes their contents unique
	garbage []string             // keys that the collector may delete at any later time

	// committedAt holds, for each sequence, the sorted names of the samples that were committed then.
	committedAt map[uint64][]string
}

// lakeRow is a sample's row in a part.
type lakeRow struct {
	name loop.Name
	pack string
	// sequence is that of the change that first added the row. It is stored only in compacted parts.
	sequence uint64
}

func newLakeSimulation(t *rapid.T) *lakeSimulation {
	c := testCampaign("c", simulatedSamples, 1)
	c.MaxAttempts = simulatedAttempts
	s := newSized("cluster", rememberedKeys)
	wantNoRefusals(t, s.Apply(Entry{Commands: append(preparation(c), firstRound(simulatedSamples, simulatedSamples))}))

	return &lakeSimulation{
		state:       s,
		views:       []*simulatedView{newSimulatedView(), newSimulatedView()},
		parts:       map[string][]lakeRow{},
		packs:       map[string]bool{},
		committedAt: map[uint64][]string{},
	}
}

// drawEpoch may draw a closed epoch, which a slow proposer would still use.
func (l *lakeSimulation) drawEpoch(t *rapid.T) int {
	return drawInt(t, "epoch", 1, int(l.state.Epoch()))
}

func (l *lakeSimulation) newObject(kind string, epoch, rows int) loop.Object {
	l.objects++
	return object(kind, epoch, fmt.Sprint(kind, l.objects), rows)
}

func (l *lakeSimulation) proposeCommit(t *rapid.T) {
	first := drawInt(t, "index", 0, simulatedSamples-1)
	u := retry(drawInt(t, "attempt", 0, 2), first, drawInt(t, "count", 1, simulatedSamples-first))
	epoch := l.drawEpoch(t)

	pack := l.newObject("packs", epoch, u.Count)
	part := l.newObject("parts", epoch, u.Count)
	l.packs[pack.Key] = true
	for i := range u.Count {
		l.parts[part.Key] = append(l.parts[part.Key], lakeRow{name: u.Name(i), pack: pack.Key})
	}

	c := delivered(u)
	c.Commit.Packs = []loop.Object{pack}
	c.Commit.Samples = &part
	l.inFlight = append(l.inFlight, c)
}

// liveRows returns the rows of a part that are not void, by position.
func liveRows(rows []lakeRow, void []uint32, reference uint64) map[int]lakeRow {
	live := map[int]lakeRow{}
	for i, r := range rows {
		if slices.Contains(void, uint32(i)) {
			continue
		}
		if r.sequence == 0 {
			r.sequence = reference
		}
		live[i] = r
	}
	return live
}

func (l *lakeSimulation) proposeCompaction(t *rapid.T) {
	parts := l.state.Parts(loop.SampleParts, "lab")
	if len(parts) == 0 {
		return
	}
	first := drawInt(t, "first", 0, len(parts)-1)
	end := drawInt(t, "end", first+1, len(parts))

	var merged []lakeRow
	var references []uint64
	for _, p := range parts[first:end] {
		references = append(references, p.Reference)
		live := liveRows(l.parts[p.Part.Object.Key], p.Part.Void, p.Reference)
		for _, position := range slices.Sorted(maps.Keys(live)) {
			merged = append(merged, live[position])
		}
	}
	if len(merged) == 0 {
		return
	}

	c := compact(l.state, "", references...)
	c.Compact.Part = l.newObject("parts", l.drawEpoch(t), len(merged))
	l.parts[c.Compact.Part.Key] = merged
	l.inFlight = append(l.inFlight, c)
}

func (l *lakeSimulation) proposeRevoke(t *rapid.T) {
	parts := l.state.Parts(loop.SampleParts, "lab")
	if len(parts) == 0 {
		return
	}

	p := drawOne(t, "part", parts...)
	rows := l.parts[p.Part.Object.Key]
	row := uint32(drawInt(t, "row", 0, len(rows)-1))
	if !slices.Contains(p.Part.Void, row) {
		l.inFlight = append(l.inFlight, revoke(p.Reference, row, rows[row].name))
	}
}

func (l *lakeSimulation) proposeEpoch(*rapid.T) {
	l.inFlight = append(l.inFlight, closeEpoch(l.state.Epoch()))
}

func (l *lakeSimulation) applyInFlight(t *rapid.T) {
	if len(l.inFlight) == 0 {
		return
	}

	i := drawInt(t, "command", 0, len(l.inFlight)-1)
	applyDirectly(l.state, l.inFlight[i])
	duplicated := oneIn(t, "duplicated", 4)
	if !duplicated {
		l.inFlight = slices.Delete(l.inFlight, i, i+1)
	}
}

// findGarbage lists the unreferenced objects of closed epochs.
func (l *lakeSimulation) findGarbage(t *rapid.T) {
	live := map[string]bool{}
	for key := range l.state.Referenced() {
		live[key] = true
	}
	for _, part := range l.state.PackLists() {
		for _, r := range l.parts[part] {
			live[r.pack] = true
		}
	}

	keys := slices.Concat(slices.Sorted(maps.Keys(l.packs)), slices.Sorted(maps.Keys(l.parts)))
	for _, key := range keys {
		var kind string
		var epoch uint64
		_, err := fmt.Sscanf(key, "%5s/%d/", &kind, &epoch)
		wantNoError(t, err)
		if epoch < l.state.Epoch() && !live[key] {
			l.garbage = append(l.garbage, key)
		}
	}
}

func (l *lakeSimulation) deleteGarbage(t *rapid.T) {
	if len(l.garbage) == 0 {
		return
	}

	key := drawOne(t, "key", l.garbage...)
	delete(l.packs, key)
	delete(l.parts, key)
}

func (l *lakeSimulation) advanceView(t *rapid.T) {
	view := drawOne(t, "view", l.views...)
	l.readChanges(t, view, drawInt(t, "changes", 1, 5))
}

func (l *lakeSimulation) restore(t *rapid.T) { l.state = restored(t, l.state) }

// readChanges applies up to limit changes to a view. A view that finds a part missing starts again.
func (l *lakeSimulation) readChanges(t *rapid.T, v *simulatedView, limit int) {
	for _, c := range l.state.Changes(v.sequence, limit) {
		found := v.apply(t, &c, l.parts)
		if !found {
			*v = *newSimulatedView()
			return
		}
	}
}

// checkObjects checks that the referenced parts and their packs exist (I1).
func (l *lakeSimulation) checkObjects(t *rapid.T) {
	for _, key := range l.state.PackLists() {
		rows, ok := l.parts[key]
		if !ok {
			t.Fatalf("the referenced part %s was deleted (I1)", key)
		}
		for _, r := range rows {
			if !l.packs[r.pack] {
				t.Fatalf("the pack %s, with the bytes of %s, was deleted (I1)", r.pack, r.name.Key())
			}
		}
	}
}

// checkViews checks that every complete view, including a new one, shows what was committed at its sequence (C20).
func (l *lakeSimulation) checkViews(t *rapid.T) {
	l.committedAt[l.state.Sequence()] = l.committedNames()
	rebuilt := newSimulatedView()
	l.readChanges(t, rebuilt, 1<<20)

	for _, v := range append(l.views, rebuilt) {
		if v.completeFrom > l.state.Sequence() {
			t.Fatalf("a view is complete from sequence %d, want at most %d", v.completeFrom, l.state.Sequence())
		}
		want, known := l.committedAt[v.sequence]
		if known && v.sequence >= v.completeFrom {
			wantSlice(t, "samples in a view (C20)", v.names(), want)
		}
	}
}

func (l *lakeSimulation) committedNames() (names []string) {
	for index := range simulatedSamples {
		for attempt := range simulatedAttempts {
			if name := sampleName(index, attempt); l.state.Classify("c", name) == JudgedDuplicate {
				names = append(names, name.Key())
			}
		}
	}
	slices.Sort(names)
	return names
}

// simulatedView is a minimal consumer of the catalogue.
type simulatedView struct {
	sequence uint64 // of the last applied change
	// completeFrom is the sequence from which the view lacks no rows, after it has crossed a gap.
	completeFrom uint64
	rows         map[uint64]map[int]lakeRow // by reference and position
}

func newSimulatedView() *simulatedView { return &simulatedView{rows: map[uint64]map[int]lakeRow{}} }

// apply applies a change, and reports whether the lake still has its part.
func (v *simulatedView) apply(t *rapid.T, c *loop.Change, parts map[string][]lakeRow) (found bool) {
	if c.Sequence != v.sequence+1 {
		if c.Whole == 0 {
			t.Fatalf("change %d follows a gap, but does not say when the view is complete again", c.Sequence)
		}
		v.completeFrom = max(v.completeFrom, c.Whole)
	}

	if c.Replace != nil {
		for _, rows := range v.rows {
			maps.DeleteFunc(rows, func(_ int, r lakeRow) bool {
				return r.sequence >= c.Replace.First && r.sequence <= c.Replace.Last
			})
		}
	}
	if part := partOf(c); part != nil && part.Kind == loop.SampleParts {
		rows, ok := parts[part.Object.Key]
		if !ok {
			return false
		}
		v.rows[c.Sequence] = liveRows(rows, part.Void, c.Sequence)
	}
	if c.Void != nil {
		for _, row := range c.Void.Rows {
			delete(v.rows[c.Void.Reference], int(row))
		}
	}

	v.sequence = c.Sequence
	return true
}

func (v *simulatedView) names() (names []string) {
	for _, rows := range v.rows {
		for _, r := range rows {
			names = append(names, r.name.Key())
		}
	}
	slices.Sort(names)
	return names
}
