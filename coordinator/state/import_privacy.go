package state

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
)

// An owner's imports are private until the owner shares them (C39). The unit of privacy is the space, so the first
// import makes its space private, unless the space's document states a visibility.

// privateByImport returns the owner to whom an import has made a space private, or "".
func (s *State) privateByImport(name string) string {
	latest, ok := s.Space(name, 0)
	if !ok || latest.Space.Visibility != "" || latest.ImportedBy == "" {
		return ""
	}
	return cmp.Or(s.SpaceOwner(name), latest.ImportedBy)
}

// PublicByDefault returns the space that needs a visibility before an import can go into a space, or "" if that is
// private or is stated to be public. The result differs from name for a camera's space, which follows its base.
func (s *State) PublicByDefault(name string) string {
	deciding := cmp.Or(s.BaseOf(name), name)
	latest, ok := s.Space(deciding, 0)
	if !ok || latest.Space.Visibility != "" || s.PrivateTo(SpaceKind, name) != "" {
		return ""
	}
	return deciding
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

// CheckPrivateImport rejects an owner's import if it would hide the data of a space from those who may rely on them:
// stored datasets of a space that is not marked YieldsToImports, real data that are public already, and other owners'
// campaigns.
func (s *State) CheckPrivateImport(space, owner string) *Refused {
	name := s.PublicByDefault(space)
	if name == "" {
		return nil
	}

	latest, _ := s.Space(name, 0)
	datasets := s.publicDatasets()[name]
	hasEarlierData := !latest.YieldsToImports && datasets != nil
	hasRealData := slices.ContainsFunc(datasets, (*DatasetVersion).hasReadableRealData)
	isInUse := hasEarlierData || hasRealData || s.foreignCampaign(name, owner) != ""
	if !isInUse && s.SpaceOwner(name) == owner {
		return nil
	}
	return refused(Conflict, "visibility", "every token can read space %q, and so could read this import", name).
		remedy("in the space's document, add visibility: public to share the import, or visibility: private with its owner")
}

// hideByImport makes the space of an import private.
func (s *State) hideByImport(c *Import) {
	name := s.PublicByDefault(c.Space)
	if name == "" || c.PrivateTo == "" {
		return
	}
	versions := slices.Clone(s.spaces[name]) // snapshots share the list
	versions[len(versions)-1].ImportedBy = c.PrivateTo
	s.spaces[name] = versions
}
