package decide

import (
	"slices"
	"testing"

	"hone/loop/space"
)

// twoPolicyVersions returns versions that differ in their owner, two settings, a pin, a ban and the order of the pins.
func twoPolicyVersions() (older, newer Policy) {
	override := func(share float64, pairs ...string) space.Override {
		return space.Override{Slice: levelsByName(pairs...), Share: share, Author: "ann", Reason: "why not"}
	}
	older = DefaultPolicy()
	older.Name = "p"
	older.Version = 1
	older.Pins = []space.Override{override(.1, "light", "low"), override(.2, "light", "day")}

	newer = older
	newer.Version = 2
	newer.Owner = "ann"
	newer.Shares.Cap = .2
	newer.Damping.Samples = 300
	newer.Pins = []space.Override{override(.25, "light", "day"), override(.1, "light", "low")}
	newer.Bans = []space.Override{override(0, "glove", "yes", "light", "dusk")}
	return older, newer
}

func describeChanges(from, to Policy) (descriptions []string) {
	for _, change := range from.Changes(&to) {
		descriptions = append(descriptions, change.String())
	}
	return descriptions
}

func TestChangesListEveryAddedAndChangedSetting(t *testing.T) {
	older, newer := twoPolicyVersions()

	got := describeChanges(older, newer)

	want := []string{
		"owner: ann",
		"shares.cap 0.15 → 0.2",
		"damping.samples 100 → 300",
		"pins[light=day] 20% by ann (why not) → 25% by ann (why not)",
		"bans[glove=yes ∧ light=dusk]: banned by ann (why not)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChangesListRemovedSettings(t *testing.T) {
	older, newer := twoPolicyVersions()

	got := describeChanges(newer, older)

	if len(got) != 5 {
		t.Fatalf("got %q, want 5 changes", got)
	}
	checkEqual(t, "first change", got[0], "owner removed")
	checkEqual(t, "last change", got[4], "bans[glove=yes ∧ light=dusk] removed")
}

func TestAPolicyHasNoChangesFromItself(t *testing.T) {
	p, _ := twoPolicyVersions()

	if got := describeChanges(p, p); len(got) != 0 {
		t.Errorf("got %q, want no changes", got)
	}
}
