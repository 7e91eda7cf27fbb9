package state

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"testing"

	"hone/loop"
)

// applyChecked is Apply for all tests. For an entry's first command it also demands that Check changes nothing, and
// predicts the refusal if and only if there is one (C33).
func applyChecked(t interface{ Fatalf(string, ...any) }, s *State, e Entry) []Event {
	if len(e.Commands) == 0 {
		return s.Apply(e)
	}

	c := e.Commands[0]
	c.Attribute(Request{Claim: c.Claim})
	repeats := c.ProposeRound != nil && c.ProposeRound.Serial > 20 // a test of the limit, where digests are slow
	if repeats || c.Append == nil && !slices.Contains(checkable, c.By.Command) {
		return s.Apply(e)
	}

	digest, references, command := s.Digest(), maps.Clone(s.referenced), must(encoding.Marshal(&c))
	predicted := s.Check(&c, e.At)
	if s.Digest() != digest || !reflect.DeepEqual(s.referenced, references) || !bytes.Equal(must(encoding.Marshal(&c)), command) {
		t.Fatalf("Check has changed the state or the command: %s must call accept before it writes", c.By.Command)
	}

	events := s.Apply(e)
	if _, refused := events[0].(Refused); (refused || predicted != nil) && !reflect.DeepEqual(predicted, events[0]) {
		t.Fatalf("%s: Check returned %+v, but Apply %+v", c.By.Command, predicted, events[0])
	}
	return events
}

func TestCheckNumbersNoClassesC33(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	refusedAs(t, s, Invalid, Command{RegisterClasses: &RegisterClasses{Space: "lab", Classes: []loop.ObjectClass{{}}}})
	answer[ClassesRegistered](t, s, Command{RegisterClasses: &RegisterClasses{Space: "lab", Classes: []loop.ObjectClass{{Name: "nut"}}}})
}
