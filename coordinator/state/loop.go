package state

import (
	"fmt"
	"slices"

	"hone/internal/lists"
)

// Loop is the history of a project's nightly loop (C51). It has the name of its space, which decides who may see and
// change it.
type Loop struct {
	Name string `cbor:"1,keyasint"`
	// Revision counts the changes.
	Revision int         `cbor:"2,keyasint"`
	Entries  []LoopEntry `cbor:"3,keyasint"`
	// Terms are opaque to the server.
	Terms string `cbor:"4,keyasint,omitempty"`
}

// LoopEntry is a night, or an action on the model in production.
type LoopEntry struct {
	// Day is empty for an action.
	Day string `cbor:"1,keyasint,omitempty"`
	// IsFinal is set for a night that has decided on its model.
	IsFinal bool `cbor:"2,keyasint,omitempty"`
	// Body is an api.LoopEntry as JSON.
	Body   string `cbor:"3,keyasint"`
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// At is set by the state.
	At int64 `cbor:"6,keyasint,omitempty"`
}

// ChangeLoop appends an entry to a loop, and removes the entry of the same day. It is idempotent. Result: Configured.
type ChangeLoop struct {
	Name string `cbor:"1,keyasint"`
	// Revision is the one that the change is based on.
	Revision int       `cbor:"2,keyasint,omitempty"`
	Entry    LoopEntry `cbor:"3,keyasint"`
	// Terms replace the loop's, unless they are empty.
	Terms string `cbor:"4,keyasint,omitempty"`
}

// maxLoopText limits the bytes of an entry's body, and of the terms.
const maxLoopText = 32 << 10

func (s *State) changeLoop(c *ChangeLoop) Event {
	if len(s.spaces[c.Name]) == 0 {
		return *notFound("space", c.Name)
	}
	if r := checkAuthorAndReason(c.Entry.Author, c.Entry.Reason); r != nil {
		return *r
	}
	if max(len(c.Entry.Body), len(c.Terms)) > maxLoopText {
		return *refused(Invalid, "night", "an entry, and the terms, have at most %d bytes", maxLoopText)
	}

	next, _ := s.Loop(c.Name)
	isSameDay := func(e LoopEntry) bool { return e.Day != "" && e.Day == c.Entry.Day }
	earlier, _ := lists.First(next.Entries, isSameDay)
	switch {
	case next.isResultOf(c):
		return Configured{Duplicate: true}
	case next.Revision != c.Revision:
		return *refused(Conflict, "revision", "another command has changed the loop %s", c.Name).remedy("repeat yours")
	case earlier.IsFinal:
		return *refused(Conflict, "night", "the night of %s has made its decision", c.Entry.Day)
	}

	s.beginWrite()
	entry := c.Entry
	entry.At = s.logTime
	next.Name = c.Name
	next.Revision++
	next.Entries = append(slices.DeleteFunc(slices.Clone(next.Entries), isSameDay), entry) // snapshots share the list
	if c.Terms != "" {
		next.Terms = c.Terms
	}

	s.loops = append(lists.Filter(s.loops, func(l Loop) bool { return l.Name != c.Name }), next)
	lists.SortBy(s.loops, func(l Loop) string { return l.Name })
	return Configured{}
}

// isResultOf reports whether a command has made the loop's last change.
func (l *Loop) isResultOf(c *ChangeLoop) bool {
	if l.Revision != c.Revision+1 || len(l.Entries) == 0 {
		return false
	}
	last := l.Entries[len(l.Entries)-1]
	last.At = c.Entry.At
	return last == c.Entry && (c.Terms == "" || c.Terms == l.Terms)
}

// Loops returns the nightly loops, by name. They must not be modified.
func (s *State) Loops() []Loop { return slices.Clip(s.loops) }

// Loop returns a nightly loop, which must not be modified.
func (s *State) Loop(name string) (Loop, bool) {
	return lists.First(s.loops, func(l Loop) bool { return l.Name == name })
}

func (b *builder) addLoop(l *Loop) error {
	if b.s.version < NightlyLoops || len(b.s.spaces[l.Name]) == 0 || len(l.Entries) == 0 {
		return fmt.Errorf("the loop %q is malformed", l.Name)
	}
	b.s.loops = append(b.s.loops, *l)
	return nil
}
