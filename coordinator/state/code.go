package state

import (
	"fmt"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop/sample"
)

// Code is a version of a project's generator (C44). The lake has its manifest, and perhaps its files.
type Code struct {
	Space     string `cbor:"1,keyasint"`
	Generator string `cbor:"2,keyasint"`
	// Owner is that of the space when the files were sent, or "" without files. A later owner does not answer for them.
	Owner string `cbor:"3,keyasint,omitempty"`
	// List is the key of the manifest, with the addresses of the files in Packs.
	List  string   `cbor:"4,keyasint"`
	Packs []string `cbor:"5,keyasint,omitempty"`
	At    int64    `cbor:"6,keyasint,omitempty"`
}

// PutCode stores a generator's code, or replaces that of the same name. Code.At is ignored. Result: Configured.
type PutCode struct {
	Code Code `cbor:"1,keyasint"`
	// Reason names the files, for the audit log.
	Reason string `cbor:"2,keyasint,omitempty"`
}

const (
	// maxUnusedCode is how many versions without a campaign a space keeps.
	maxUnusedCode = 20
	// codeAwaitsCampaign is how long a deletion spares code whose run may yet create a campaign.
	codeAwaitsCampaign = time.Hour
)

func (c *Code) keys() []string { return append([]string{c.List}, c.Packs...) }

func (s *State) putCode(c *PutCode) Event {
	next := c.Code
	old, exists := s.Code(next.Generator)
	switch {
	case len(s.spaces[next.Space]) == 0:
		return *notFound("space", next.Space)
	case !sample.ValidName(next.Generator) || (exists && old.Space != next.Space):
		return *refused(Invalid, "generator", "%q is not a generator of space %q", next.Generator, next.Space)
	case next.Owner != "" && next.Owner != s.SpaceOwner(next.Space):
		return *refused(Conflict, "owner", "the owner of space %q has changed", next.Space)
	case exists && old.List == next.List && old.Owner == next.Owner:
		return Configured{Duplicate: true}
	}
	for _, key := range next.keys() {
		if r := s.admitKey("code", key); r != nil {
			return *r
		}
	}

	s.beginWrite()
	unused := s.unusedCode(next.Space)
	s.dropCode(append(unused[:max(0, len(unused)+1-maxUnusedCode)], old))
	next.At = s.logTime
	s.addCode(&next)
	return Configured{}
}

func (s *State) addCode(c *Code) {
	for _, key := range c.keys() {
		s.retainKey(key)
	}
	s.code = append(s.code, *c)
}

// dropCode copies the list, which snapshots share.
func (s *State) dropCode(dropped []Code) {
	names := lists.Set(lists.Map(dropped, func(c Code) string { return c.Generator }))
	for _, c := range s.code {
		if names[c.Generator] {
			for _, key := range c.keys() {
				s.releaseKey(key)
			}
		}
	}
	s.code = lists.Filter(s.code, func(c Code) bool { return !names[c.Generator] })
}

// unusedCode returns the code of a space that no campaign names, oldest first.
func (s *State) unusedCode(space string) []Code {
	used := s.generatorsOf(func(c *campaign) bool { return !c.deleted })
	return lists.Filter(s.code, func(c Code) bool { return c.Space == space && !used[c.Generator] })
}

func (s *State) generatorsOf(selects func(*campaign) bool) map[string]bool {
	generators := map[string]bool{}
	for _, c := range s.campaigns {
		if selects(c) {
			generators[c.spec.Generator] = true
		}
	}
	return generators
}

// dropCodeOf removes the code of a deleted campaign unless another needs it, and the unused code of the same space.
func (s *State) dropCodeOf(deleted *campaign) {
	own, ok := s.Code(deleted.spec.Generator)
	if !ok {
		return
	}
	s.dropCode(lists.Filter(s.unusedCode(own.Space), func(c Code) bool {
		return c.Generator == own.Generator || s.logTime-c.At > codeAwaitsCampaign.Microseconds()
	}))
}

// AllCode returns the stored code, oldest first. The slice must not be modified.
func (s *State) AllCode() []Code { return slices.Clip(s.code) }

// Code returns the code of a generator.
func (s *State) Code(generator string) (Code, bool) {
	return lists.First(s.code, func(c Code) bool { return c.Generator == generator })
}

// HidesCode reports whether a partial state leaves out the code of a generator.
func (s *State) HidesCode(generator string) bool {
	if !s.Partial() {
		return false
	}
	c, exists := s.whole.Code(generator)
	return exists && s.Hides(SpaceKind, c.Space)
}

// RunningGenerators returns the generators of the running campaigns.
func (s *State) RunningGenerators() map[string]bool {
	return s.generatorsOf(func(c *campaign) bool { return c.state() == Running })
}

func (b *builder) addCode(c *Code) error {
	if b.s.version < SendingCode || len(b.s.spaces[c.Space]) == 0 {
		return fmt.Errorf("the code of generator %q is malformed", c.Generator)
	}
	b.s.addCode(c)
	return nil
}
