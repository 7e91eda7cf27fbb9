package state

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"testing"

	"hone/loop"
)

// applyChecked applies an entry. It also verifies that Check of the entry's first command changes nothing, and predicts
// a rejection if and only if Apply rejects the command (C33).
func applyChecked(t failer, s *State, e Entry) []Event {
	if len(e.Commands) == 0 {
		return s.Apply(e)
	}

	c := e.Commands[0]
	c.Attribute(Request{Claim: c.Claim})
	isCheckable := c.Append != nil || slices.Contains(checkable, c.By.Command)
	tooSlow := c.ProposeRound != nil && c.ProposeRound.Serial > 20 // digests are slow near the limit on proposals
	if !isCheckable || tooSlow {
		return s.Apply(e)
	}

	digest := s.Digest()
	references := maps.Clone(s.referenced)
	encoded := must(encoding.Marshal(&c))

	predicted := s.Check(&c, e.At)

	sameState := s.Digest() == digest && reflect.DeepEqual(s.referenced, references)
	sameCommand := bytes.Equal(must(encoding.Marshal(&c)), encoded)
	if !sameState || !sameCommand {
		t.Fatalf("Check changed the state or the command: %s must call beginWrite before it writes", c.By.Command)
	}

	events := s.Apply(e)

	anyRejection := isRefusal(events[0]) || predicted != nil
	if anyRejection && !reflect.DeepEqual(predicted, events[0]) {
		t.Fatalf("%s: got %+v from Check, want %+v as from Apply", c.By.Command, predicted, events[0])
	}
	return events
}

// The assertions are those of applyChecked.
func TestCheckPredictsARegistrationOfClassesWithoutNumberingThemC33(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	register := func(name string) Command {
		return Command{RegisterClasses: &RegisterClasses{Space: "lab", Classes: []loop.ObjectClass{{Name: name}}}}
	}

	wantRefused(t, s, Invalid, register(""))
	mustApply[ClassesRegistered](t, s, register("nut"))
}
