package state

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
)

// An owner's real data are private until the owner shares them (C39). The unit of privacy is the space, so the first
// real data make their space private, unless the space's document states a visibility.

// HideSpace makes a space private before real data are stored in it. Result: SpaceHidden.
type HideSpace struct {
	Space string `cbor:"1,keyasint"`
	Owner string `cbor:"2,keyasint"`
}

// SpaceHidden is the result of HideSpace. Duplicate is set if the space was not public by default.
type SpaceHidden struct{ Duplicate bool }

func (SpaceHidden) event() {}

// privateByRealData returns the owner to whom real data have made a space private, or "".
func (s *State) privateByRealData(name string) string {
	latest, ok := s.Space(name, 0)
	if !ok || latest.Space.Visibility != "" || latest.HiddenFor == "" {
		return ""
	}
	return cmp.Or(s.SpaceOwner(name), latest.HiddenFor)
}

// PublicByDefault returns the space that needs a visibility before real data can go into a space, or "" if that is
// private or is stated to be public. The result differs from name for a camera's space, which follows its base.
func (s *State) PublicByDefault(name string) string {
	deciding := cmp.Or(s.BaseOf(name), name)
	latest, ok := s.Space(deciding, 0)
	if !ok || latest.Space.Visibility != "" || s.PrivateTo(SpaceKind, name) != "" {
		return ""
	}
	return deciding
}

// PublicWith returns the spaces that are public by default together with a space: it, its base, and the camera's spaces.
func (s *State) PublicWith(name string) []string {
	deciding := s.PublicByDefault(name)
	follows := func(other string) bool { return deciding != "" && s.PublicByDefault(other) == deciding }
	return lists.Filter(lists.SortedKeys(s.spaces), follows)
}

// publicDatasets returns the latest versions of the datasets that are public by default, by the space that decides that.
func (s *State) publicDatasets() map[string][]*DatasetVersion {
	bySpace := map[string][]*DatasetVersion{}
	for _, versions := range lists.SortedValues(s.datasets) {
		latest := versions[len(versions)-1]
		if space := s.PublicByDefault(s.SpaceOf(latest)); space != "" {
			bySpace[space] = append(bySpace[space], latest)
		}
	}
	return bySpace
}

func (v *DatasetVersion) hasReadableRealData() bool {
	return v.Import != nil && v.Import.Origin == evidence.Real && !v.Protected()
}

// PublicRealData returns the real datasets that every token can read because their space states no visibility, by space.
func (s *State) PublicRealData() map[string][]string {
	names := map[string][]string{}
	for space, datasets := range s.publicDatasets() {
		for _, v := range lists.Filter(datasets, (*DatasetVersion).hasReadableRealData) {
			names[space] = append(names[space], v.Name)
		}
	}
	return names
}

// CheckHiding rejects an owner's real data if they would hide the data of a space from those who may rely on them:
// stored datasets of a space that is not marked MayBeHidden, real datasets that are public already, and other owners'
// campaigns.
func (s *State) CheckHiding(space, owner string) *Refused {
	name := s.PublicByDefault(space)
	if name == "" {
		return nil
	}

	latest, _ := s.Space(name, 0)
	datasets := s.publicDatasets()[name]
	hasEarlierData := !latest.MayBeHidden && datasets != nil
	hasRealData := slices.ContainsFunc(datasets, (*DatasetVersion).hasReadableRealData)
	isInUse := hasEarlierData || hasRealData || s.foreignCampaign(name, owner) != ""
	if !isInUse && s.SpaceOwner(name) == owner {
		return nil
	}
	return NeedsVisibility(name)
}

// NeedsVisibility is the refusal of real data by a space that is public by default, and cannot become private by itself.
func NeedsVisibility(space string) *Refused {
	return refused(Conflict, "visibility", "every token can read space %q, and so could read these real data", space).
		remedy("in the space's document, add visibility: public to share them, or visibility: private with its owner")
}

func (s *State) hideSpace(c *HideSpace) Event {
	if c.Owner == "" {
		return *refused(Invalid, "owner", "a space can only be private to an owner")
	}
	if s.PublicByDefault(c.Space) == "" {
		return SpaceHidden{Duplicate: true}
	}
	if r := s.CheckHiding(c.Space, c.Owner); r != nil {
		return *r
	}

	s.beginWrite()
	s.hide(c.Space, c.Owner)
	return SpaceHidden{}
}

// hide makes a space private if it is public by default. It does nothing for the owner "".
func (s *State) hide(space, owner string) {
	name := s.PublicByDefault(space)
	if name == "" || owner == "" {
		return
	}
	versions := slices.Clone(s.spaces[name]) // snapshots share the list
	versions[len(versions)-1].HiddenFor = owner
	s.spaces[name] = versions
}
