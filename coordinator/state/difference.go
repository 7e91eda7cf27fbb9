package state

import (
	"iter"
	"slices"

	"hone/loop"
)

// A dataset version's manifest has one row per sample, in the order of its selection: by component, and then by index.
// Row numbers therefore follow from the index sets alone, and this file computes them without reading a manifest. An
// advisory lists the samples of a version that were revoked after it was published.

// Copied is a run of Count rows that a new version takes unchanged from its base. It begins at row Row of the new
// version, and at row From of the base. Package lake declares the same type.
type Copied = struct{ Row, From, Count int64 }

// Difference splits a selection of the version's campaign into the runs of rows that the version already has, and the
// fresh samples, which need new rows. A sample without an advisory is still committed with the same attempt (C13), so
// its row can be copied. Every sample is fresh for the zero version.
//
// For example, if v has the indices 0, 1, 2 and 3, of which 1 was revoked, and the selection has 0 to 4, then row 0 and
// rows 2 to 3 are copied, and the indices 1 and 4 are fresh.
func (v *DatasetVersion) Difference(selection []Selected) (copies []Copied, fresh []Selected) {
	// Walk both manifests in step. cursor has the current row of each: Row in the new version, and From in the base.
	// copyRows advances both, and extends the last run if the rows continue it.
	var cursor Copied
	copyRows := func(count uint64) {
		last := len(copies) - 1
		if last >= 0 && copies[last].Row+copies[last].Count == cursor.Row &&
			copies[last].From+copies[last].Count == cursor.From {
			copies[last].Count += int64(count)
		} else if count > 0 {
			copies = append(copies, Copied{cursor.Row, cursor.From, int64(count)})
		}
		cursor.Row += int64(count)
		cursor.From += int64(count)
	}

	base := v.Selection
	for _, selected := range selection {
		// Skip the base's components that the selection lacks.
		for ; len(base) > 0 && compareSelected(base[0], selected) < 0; base = base[1:] {
			cursor.From += int64(base[0].Indices.Count())
		}

		var old Indices // the base's indices in this component
		if len(base) > 0 && compareSelected(base[0], selected) == 0 {
			old = base[0].Indices
			base = base[1:]
		}

		// Nearly all components of a long campaign are unchanged, and need no copies of their sets.
		revoked := indicesAt(v.Advisory, selected)
		if revoked.Count() == 0 && old.Equal(selected.Indices) {
			copyRows(old.Count())
			continue
		}

		valid := old.Without(revoked)
		added := selected.Indices.Without(valid)
		kept := selected.Indices.Without(added)
		if added.Count() > 0 {
			onlyAdded := selected
			onlyAdded.Indices = added
			fresh = append(fresh, onlyAdded)
		}

		// Between two indices that were added or dropped, the kept rows are one run. An added index takes a row only in
		// the new version, a dropped one only in the base, and one that was revoked and replaced takes a row in both.
		changed := old.Without(kept)
		changed.set.merge(&added.set)

		from := uint64(0)
		for index := range changed.All() {
			copyRows(kept.set.countBetween(from, index))
			from = index
			if added.Contains(index) {
				cursor.Row++
			}
			if old.Contains(index) {
				cursor.From++
			}
		}
		copyRows(kept.set.countBetween(from, kept.set.end()))
	}

	return copies, fresh
}

// RevokedRows yields the row number and the manifest's name, without the attempt, of each sample that was revoked after
// the version was published. It reads no manifest: the rows are in the order of the selections.
func (v *DatasetVersion) RevokedRows() iter.Seq2[uint64, loop.Name] {
	// Treat a version that is no mixture as a mixture of one source.
	sources := v.Sources
	if len(sources) == 0 {
		sources = []Mixed{{Source: Source{Selection: v.Selection}, Advisory: v.Advisory}}
	}

	return func(yield func(uint64, loop.Name) bool) {
		var end uint64 // the row after the components visited so far
		for i, source := range sources {
			sourceStart := end
			for _, selected := range source.Selection {
				row := end
				from := uint64(0)
				end += selected.Indices.Count()

				for index := range indicesAt(source.Advisory, selected).All() {
					// Each selected index since the previous revoked one takes a row.
					row += selected.Indices.Between(from, index)
					from = index
					name := loop.Name{
						Domain:    selected.Domain,
						Round:     selected.Round,
						Component: selected.Component,
						Index:     index,
					}
					if len(v.Sources) > 0 { // a mixture renames its samples: see Source
						name = loop.Name{Domain: selected.Domain, Round: i + 1, Index: row - sourceStart}
					}
					if !yield(row, name) {
						return
					}
				}
			}
		}
	}
}

// Names yields the row number and the name, without the attempt, of each sample of a version that is no mixture.
func (v *DatasetVersion) Names() iter.Seq2[uint64, loop.Name] {
	return func(yield func(uint64, loop.Name) bool) {
		row := uint64(0)
		for _, x := range v.Selection {
			for index := range x.Indices.All() {
				if !yield(row, loop.Name{Domain: x.Domain, Round: x.Round, Component: x.Component, Index: index}) {
					return
				}
				row++
			}
		}
	}
}

// Count returns the number of samples in a selection.
func Count(selection []Selected) (n uint64) {
	for _, x := range selection {
		n += x.Indices.Count()
	}
	return n
}

// indicesAt returns a selection's indices in the component of x.
func indicesAt(selection []Selected, x Selected) Indices {
	if at, ok := slices.BinarySearchFunc(selection, x, compareSelected); ok {
		return selection[at].Indices
	}
	return Indices{}
}

// Shared is the beginning of a selection that equals a part of an earlier version's: Count components, from position
// From in the selection of Version. A campaign's version has nearly all rounds of its predecessor, so commands and
// snapshots store this reference and only the components that follow. In memory, the versions share one array. The
// state would otherwise grow quadratically with the number of rounds.
type Shared struct {
	Version int `cbor:"1,keyasint"`
	From    int `cbor:"2,keyasint,omitempty"`
	Count   int `cbor:"3,keyasint"`
}

// sharedWithLatest returns what a selection shares with the last of some versions, or nil, and the rest of it.
func sharedWithLatest(selection []Selected, versions []*DatasetVersion) (_ *Shared, rest []Selected) {
	if len(versions) == 0 || len(selection) == 0 {
		return nil, selection
	}

	latest := versions[len(versions)-1]
	from, _ := slices.BinarySearchFunc(latest.Selection, selection[0], compareSelected)
	count := CommonPrefix(latest.Selection[from:], selection)
	if count == 0 {
		return nil, selection
	}
	return &Shared{Version: latest.Version, From: from, Count: count}, selection[count:]
}

// CommonPrefix returns the number of equal components with which two selections begin.
func CommonPrefix(a, b []Selected) (count int) {
	limit := min(len(a), len(b))
	if isSameArray := limit > 0 && &a[0] == &b[0]; isSameArray {
		return limit
	}
	for count < limit && compareSelected(a[count], b[count]) == 0 && a[count].Indices.Equal(b[count].Indices) {
		count++
	}
	return count
}

// ShareSelection replaces the beginning of a command's selection by a reference to the dataset's latest version.
func (f *Snapshot) ShareSelection(c *Publish) {
	if f.state.version >= SharedSelections {
		c.Shared, c.Selection = sharedWithLatest(c.Selection, f.state.datasets[c.Name])
	}
}

// in returns the shared components, or false if the last of the versions does not have them. A nil Shared has none.
func (shared *Shared) in(versions []*DatasetVersion) ([]Selected, bool) {
	if shared == nil {
		return nil, true
	}
	if len(versions) == 0 {
		return nil, false
	}

	latest := versions[len(versions)-1]
	inRange := shared.From >= 0 && shared.Count > 0 && shared.Count <= len(latest.Selection)-shared.From
	if latest.Version != shared.Version || !inRange {
		return nil, false
	}
	return latest.Selection[shared.From:][:shared.Count], true
}

// appendSelection returns a part of a stored selection followed by rest, in the same array if no other version uses
// the following elements. Rounds are numbered from 1, so an element with round 0 is unused.
func appendSelection(stored, rest []Selected) []Selected {
	following := stored[len(stored):cap(stored)]
	if len(following) > 0 && following[0].Round != 0 {
		stored = slices.Clip(stored)
	}
	return append(stored, rest...)
}

// storedSelection returns an equal selection that shares as much memory as it can with the last of the versions.
func storedSelection(selection []Selected, versions []*DatasetVersion) []Selected {
	shared, rest := sharedWithLatest(selection, versions)
	beginning, _ := shared.in(versions)
	reuseIndices(rest, versions)
	return appendSelection(beginning, rest)
}
