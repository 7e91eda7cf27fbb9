package state

import (
	"cmp"
	"strings"

	"hone/loop"
	"hone/loop/space"
)

// A camera's space is a copy of another space, its base, with the factors of a fitted camera. It has the owner and the
// privacy of its base (C39). The link is computed from the stored versions, so it also holds for earlier releases'
// data.

// BaseOf returns the space from which a camera's space was derived, or "" for any other space. The first version
// decides, so no edit separates the two. The base is the older space, so there are no cycles.
func (s *State) BaseOf(name string) string {
	first, ok := s.Space(name, 1)
	if !ok {
		return ""
	}
	base, ok := s.Space(space.CameraBase(first.Space), 1)
	if !ok {
		return ""
	}
	isOlder := cmp.Or(cmp.Compare(base.At, first.At), cmp.Compare(len(base.Space.Name), len(name))) < 0
	if !isOlder {
		return ""
	}
	return base.Space.Name
}

// SpaceOwner returns the effective owner of a space, or "". That of a camera's space is its base's, if that has one.
func (s *State) SpaceOwner(name string) string {
	v, ok := s.Space(name, 0)
	if !ok {
		return ""
	}
	return cmp.Or(s.SpaceOwner(s.BaseOf(name)), v.Space.Owner, s.AssignedOwner(SpaceKind, name))
}

// CameraSpace returns the name of a space's camera space: the first choice that no unrelated or hidden space has.
func (s *State) CameraSpace(base string) string {
	taken := map[string]bool{}
	for name := range s.spaces {
		taken[strings.ToLower(name)] = true
	}
	for r := range s.hidden {
		if r.kind == SpaceKind {
			taken[strings.ToLower(r.name)] = true
		}
	}

	for n := 1; ; n++ {
		name := space.CameraSpace(base, n)
		if !taken[strings.ToLower(name)] || s.BaseOf(name) == base {
			return name
		}
	}
}

// checkAgainstBase rejects the next version of a camera's space if it contradicts the owner or the privacy of its base.
func (s *State) checkAgainstBase(next *loop.Space) *Refused {
	if s.version < CameraPrivacy {
		return nil
	}
	base := s.BaseOf(next.Name)
	if !s.Has(SpaceKind, next.Name) {
		base = space.CameraBase(next)
	}

	owner := s.SpaceOwner(base)
	followsImport := next.Visibility == "" && s.privateByRealData(base) != "" // neither document states a visibility
	switch {
	case owner != "" && next.Owner != "" && next.Owner != owner:
		return refused(Conflict, "owner", "space %q is derived from %q, which belongs to %s", next.Name, base, owner).
			remedy("name that owner, or change the owner of " + base)
	case s.PrivateTo(SpaceKind, base) != "" && next.Visibility != private && !followsImport:
		return refused(Conflict, "visibility", "space %q is derived from %q, which is private", next.Name, base).
			remedy("write visibility: private, or make " + base + " public")
	}
	return nil
}
