package state

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// datasetPosition returns the position of a version among those of its dataset, or -1.
func (s *State) datasetPosition(name DatasetName) int {
	i, found := slices.BinarySearchFunc(s.datasets[name.Name], name.Version, func(v *DatasetVersion, wanted int) int {
		return cmp.Compare(v.Version, wanted)
	})
	if !found {
		return -1
	}
	return i
}

// mutableDataset replaces an existing version by a shallow copy, and returns the copy for modification. A snapshot or
// a reader may share both the version and the slice that holds it.
func (s *State) mutableDataset(name DatasetName) *DatasetVersion {
	s.beginWrite()
	i := s.datasetPosition(name)
	versions := slices.Clone(s.datasets[name.Name])
	versions[i] = new(*versions[i])
	s.datasets[name.Name] = versions
	return versions[i]
}

func compareDatasets(a, b DatasetName) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
}

// Has reports whether a version that is no mixture has a sample with the index of the name.
func (v *DatasetVersion) Has(name loop.Name) bool { return selectionContains(v.Selection, name) }

func selectionContains(selection []Selected, name loop.Name) bool {
	i, ok := findSelected(selection, name)
	return ok && selection[i].Indices.Contains(name.Index)
}

func findSelected(selection []Selected, name loop.Name) (int, bool) {
	at := Selected{Round: name.Round, Domain: name.Domain, Component: name.Component}
	return slices.BinarySearchFunc(selection, at, compareSelected)
}

// withSelected returns a copy of selection with the named samples added.
func withSelected(selection []Selected, names []loop.Name) []Selected {
	selection = slices.Clone(selection)
	cloned := map[loop.Name]bool{} // components whose indices are no longer shared
	for _, name := range names {
		i, ok := findSelected(selection, name)
		if !ok {
			selection = slices.Insert(selection, i, Selected{
				Round:     name.Round,
				Domain:    name.Domain,
				Component: name.Component,
			})
		}

		component := loop.Name{Round: name.Round, Domain: name.Domain, Component: name.Component}
		if !cloned[component] {
			cloned[component] = true
			selection[i].Indices.set = selection[i].Indices.set.clone()
		}
		selection[i].Indices.set.add(name.Index)
	}

	return selection
}

// Dataset returns a version of a dataset; version 0 is the latest.
func (s *State) Dataset(name string, version int) (DatasetVersion, bool) {
	versions := s.datasets[name]
	i := len(versions) - 1
	if version != 0 {
		i = s.datasetPosition(DatasetName{name, version})
	}
	if i < 0 {
		return DatasetVersion{}, false
	}
	return *versions[i], true
}

// DatasetVersions returns all versions of a dataset, in order.
func (s *State) DatasetVersions(name string) []DatasetVersion {
	all := slices.Grow([]DatasetVersion(nil), len(s.datasets[name]))
	for _, v := range s.datasets[name] {
		all = append(all, *v)
	}
	return all
}

// Datasets returns the names of all datasets, in order.
func (s *State) Datasets() []string { return lists.SortedKeys(s.datasets) }

// Select returns the committed samples of one domain in a campaign's rounds first..last, in the form that Publish
// takes. It copies the sets; [Snapshot.Select] does not need to.
func (s *State) Select(campaign string, domain sample.Domain, first, last int) []Selected {
	selection := s.selected(campaign, domain, first, last)
	for i := range selection {
		selection[i].Indices.set = selection[i].Indices.set.clone()
	}
	return selection
}

// selected is Select without copying: the result shares its sets with the state.
func (s *State) selected(campaign string, domain sample.Domain, first, last int) []Selected {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}

	var selection []Selected
	for n := max(first, 1); n <= min(last, len(c.rounds)); n++ {
		for _, comp := range c.rounds[n-1].components {
			if comp.domain == domain && comp.committed.count > 0 {
				selection = append(selection, Selected{
					Round:     n,
					Domain:    domain,
					Component: comp.number,
					Indices:   Indices{comp.committed},
				})
			}
		}
	}
	return selection
}
