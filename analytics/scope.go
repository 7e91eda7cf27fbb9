package analytics

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// Scope limits a reader to some of the spaces and assets (C39).
//
// SQL can name any table of its database, and read its statistics. The queries of a limited reader therefore run on
// copies of the view that never had the other spaces.
type Scope struct {
	// Audience identifies the readers that share copies. They always see the same spaces. It is not empty.
	Audience string
	// Spaces are the sorted names of the spaces that the audience sees at Sequence.
	Spaces   []string
	Sequence uint64
	// Public are those of Spaces that every audience sees, sorted. Audiences share one copy of them.
	Public []string
	// Owners are those whose private assets the audience sees. They are the same for all scopes of an audience.
	Owners []string
	// Records replaces Options.Records.
	Records func() loop.Records

	// private is set in the part of a scope that is read beside the public copy.
	private bool
	// lag, if set, replaces QueryLimits.Lag.
	lag time.Duration
}

// preparedLag is how far [View.Prepare] lets a copy fall behind.
const preparedLag = time.Minute

// subscopes returns the scopes of the copies that a query reads: one, or the public and then the private one.
func (s *Scope) subscopes() []*Scope {
	if s == nil || len(s.Public) == 0 {
		return []*Scope{s}
	}

	public := &Scope{Spaces: s.Public, Sequence: s.Sequence, lag: s.lag}
	private := &Scope{
		Audience: s.Audience,
		Spaces:   without(s.Spaces, s.Public),
		Owners:   s.Owners,
		Sequence: s.Sequence,
		lag:      s.lag,
		private:  true,
	}
	if len(private.Spaces) == 0 && len(private.Owners) == 0 {
		return []*Scope{public}
	}

	// Each copy names its schemas by itself. If two would get the same name, one copy must have all spaces.
	// Each space has one schema, so a shorter difference means that a name occurs in both.
	if len(without(private.schemas(), public.schemas())) < len(private.Spaces) {
		return []*Scope{s}
	}
	return []*Scope{public, private}
}

// schemas returns the names of the schemas in the scope's copy, in lower case.
func (s *Scope) schemas() (names []string) {
	taken := map[string]*layout{}
	for _, space := range s.Spaces {
		taken[space] = &layout{schema: schemaName(space, taken)}
		names = append(names, strings.ToLower(taken[space].schema))
	}
	return names
}

// scope returns the scope of a context's reader, or nil if it sees everything.
func (v *View) scope(ctx context.Context) *Scope {
	if v.o.Scope == nil {
		return nil
	}
	return v.o.Scope(ctx)
}

// excludes reports whether a space is outside the scope, which may be nil.
func (s *Scope) excludes(space string) bool {
	if s == nil {
		return false
	}
	_, found := slices.BinarySearch(s.Spaces, space)
	return !found
}

// holdsAssetsOf reports whether the scope's file has the assets that are private to an owner or, for "", the public ones.
func (s *Scope) holdsAssetsOf(owner string) bool {
	if s == nil {
		return true
	}
	if owner == "" {
		return !s.private // the public copy has them
	}
	return slices.Contains(s.Owners, owner)
}

// equal reports whether two scopes of one audience have the same spaces.
func (s *Scope) equal(other *Scope) bool { return s == nil || slices.Equal(s.Spaces, other.Spaces) }

// layouts returns the layouts of the scope's spaces.
func (s *Scope) layouts(all map[string]*layout) map[string]*layout {
	if s == nil {
		return all
	}
	visible := maps.Clone(all)
	maps.DeleteFunc(visible, func(space string, _ *layout) bool { return s.excludes(space) })
	return visible
}

var errScope = errors.New("a space has become private or public")

// matches reports whether a file that has reached the scope's sequence has exactly its spaces. It does not if a space
// has become private or public since the file was begun.
func (s *Scope) matches(file *store) bool {
	return s == nil || slices.Equal(s.Spaces, lists.SortedKeys(file.spaces))
}

// suffix returns the part of a file name that distinguishes the scope's copies from those of other audiences.
func (s *Scope) suffix() string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf("-%.8x", sha256.Sum256(fmt.Append(nil, s.private, s.Audience)))
}

// skips reports whether a change does not belong in the scope's file. That includes the later changes of a space whose
// first version the file has skipped: such a file does not match the scope, and is rebuilt.
func (b *batch) skips(c *loop.Change) bool {
	var space string
	switch {
	case b.scope == nil:
		return false
	case c.Space != nil:
		skippedFirstVersion := c.Space.Version > 1 && b.spaces[c.Space.Name] == nil
		return b.scope.excludes(c.Space.Name) || skippedFirstVersion
	case c.Round != nil:
		space = c.Round.Space
	case c.Part != nil:
		space = c.Part.Space
	case c.Replace != nil:
		space = c.Replace.Part.Space
	case c.Trial != nil:
		space = c.Trial.Space
	case c.Withdrawn != nil:
		space = c.Withdrawn.Space
	default:
		return false
	}

	return b.scope.excludes(space) || b.spaces[space] == nil
}
