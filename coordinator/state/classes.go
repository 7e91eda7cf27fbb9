package state

import (
	"slices"

	"hone/loop"
)

// RegisterClasses appends new object classes to a space, numbering them after the existing ones. Result:
// ClassesRegistered.
type RegisterClasses struct {
	Space   string             `cbor:"1,keyasint"`
	Classes []loop.ObjectClass `cbor:"2,keyasint"`
}

// ClassesRegistered is the result of RegisterClasses: all classes of the space. The slice is shared.
type ClassesRegistered struct{ Classes []loop.ObjectClass }

func (ClassesRegistered) event() {}

func (s *State) registerClasses(c *RegisterClasses) Event {
	if len(s.spaces[c.Space]) == 0 {
		return *refused(NotFound, "space", "there is no space %q", c.Space)
	}
	for i := range c.Classes {
		if err := c.Classes[i].Validate(); err != nil {
			return *refused(Invalid, "classes", "%v", err)
		}
	}
	all, changed := loop.WithClasses(s.classes[c.Space], c.Classes)
	if len(all) > loop.MaxObjectClasses || slices.ContainsFunc(all, func(k loop.ObjectClass) bool { return len(k.Keypoints) > loop.MaxKeypoints }) {
		return *refused(Conflict, "classes", "space %q would have more than %d classes, or a class more than %d keypoints", c.Space, loop.MaxObjectClasses, loop.MaxKeypoints)
	}
	if changed {
		s.accept()
		s.classes[c.Space] = all
	}
	return ClassesRegistered{all}
}

// Classes returns the object classes of a space, ordered by number. The slice is shared and must not be modified.
func (s *State) Classes(space string) []loop.ObjectClass { return s.classes[space] }
