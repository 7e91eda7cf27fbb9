package decide

import (
	"reflect"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/roundnote"
	"hone/loop/space"
)

var (
	notesWith = looptest.NotesWith
	checkNote = looptest.CheckNote
)

func checkNoNote(t testing.TB, r *space.Round, text string) {
	t.Helper()
	if got := notesWith(r, text); len(got) > 0 {
		t.Errorf("round %d: got notes %q, want none with %q", r.Number, got, text)
	}
}

// decideWithABan decides a round whose only note is about a ban.
func decideWithABan(t *testing.T) *space.Round {
	t.Helper()
	p := newPolicy()
	p.Bans = []space.Override{banOf("light", "low")}
	b := newBudget(1, 100)
	return mustDecide(t, pressSpace(), p, nil, nil, b)
}

func TestARoundStoresItsNotesAsCodesWithArguments(t *testing.T) {
	r := decideWithABan(t)

	want := []roundnote.Note{{Code: "banned", Args: []string{"light=low", ""}}}
	if !reflect.DeepEqual(r.CodedNotes, want) {
		t.Errorf("got the coded notes %q, want %q", r.CodedNotes, want)
	}
}

func TestEachArmHasItsOwnCodedNotes(t *testing.T) {
	canary := newPolicy()
	canary.Version = 2
	canary.Strategy = StrategyStratified
	arms := Arms{Stable: newPolicy(), Canary: canary, Share: 200_000}
	b := newBudget(1, 100)

	r, err := arms.Decide(pressSpace(), nil, nil, b, 1)
	if err != nil {
		t.Fatal(err)
	}

	checkEqual(t, "coded notes of the stable arm", len(r.Arm(false).CodedNotes), 0)
	want := []roundnote.Note{{Code: "strategy_stratified"}}
	if got := r.Arm(true).CodedNotes; !reflect.DeepEqual(got, want) {
		t.Errorf("got the canary's coded notes %q, want %q", got, want)
	}
}
