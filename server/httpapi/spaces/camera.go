package spaces

import (
	"cmp"
	"context"
	"fmt"

	"hone/api/spec"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// A camera's space has the owner and the privacy of its base (C39). The state enforces both from the moment at which
// the base changes. This file makes responses and the space's document agree with that.

// futureOwner returns the owner that a space will have once it is stored, or "" if the caller may claim it.
func (c *routes) futureOwner(ctx context.Context, next *loop.Space) (owner string) {
	c.View(ctx, func(s *state.State) { owner = cmp.Or(next.Owner, s.SpaceOwner(space.CameraBase(next))) })
	return owner
}

// shownOwner returns the owner that the document of a space's base names, or else that of its own.
func shownOwner(s *state.State, version *loop.Space) string {
	if base, ok := s.Space(s.BaseOf(version.Name), 0); ok {
		return cmp.Or(base.Space.Owner, version.Owner)
	}
	return version.Owner
}

// otherCameraSpace returns the name for a space's camera, or "" if that is the usual one.
func otherCameraSpace(s *state.State, base string) string {
	if name := s.CameraSpace(base); name != space.CameraSpace(base, 1) {
		return name
	}
	return ""
}

// updateCameraSpaces copies the owner and the visibility of a base into its camera's spaces. If it is interrupted,
// such a space may stay private for too long, but not public.
func (c *routes) updateCameraSpaces(ctx context.Context, base string) error {
	var updates []*state.PutSpace
	c.View(ctx, func(s *state.State) {
		for _, v := range s.Spaces() {
			if s.BaseOf(v.Space.Name) != base {
				continue
			}
			if next := withAccessOf(s, base, v); next.Owner != v.Space.Owner || next.Visibility != v.Space.Visibility {
				updates = append(updates, &state.PutSpace{Space: next, Document: v.Document, Next: next.Version + 1})
			}
		}
	})

	for _, put := range updates {
		document, err := spec.SetAccess([]byte(put.Document), put.Space.Owner, put.Space.Visibility)
		if err == nil {
			put.Document = string(document)
			_, err = c.Node.Propose(ctx, state.Command{PutSpace: put})
		}
		if err != nil {
			return fmt.Errorf("space %s is stored, but not the document of %s; put it again: %w",
				base, put.Space.Name, replica.StaleAsConflict(err))
		}
	}
	return nil
}

// withAccessOf returns a camera's space with the owner and the visibility of its base. One that a user has made private
// stays so, until the base changes from private to public.
func withAccessOf(s *state.State, base string, camera state.SpaceVersion) loop.Space {
	latest, _ := s.Space(base, 0)
	previous, _ := s.Space(base, max(1, latest.Space.Version-1))
	wasPrivate := previous.Space.Visibility == "private" && latest.At > camera.At

	next := *camera.Space
	if latest.Space.Owner != "" || next.Owner != "" {
		next.Owner = s.SpaceOwner(next.Name)
	}
	if latest.Space.Visibility == "private" || wasPrivate {
		next.Visibility = latest.Space.Visibility
	}
	return next
}
