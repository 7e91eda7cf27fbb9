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

		valid := old.without(indicesAt(v.Advisory, selected))
		added := selected.Indices.without(valid)
		kept := selected.Indices.without(added)
		if added.Count() > 0 {
			onlyAdded := selected
			onlyAdded.Indices = added
			fresh = append(fresh, onlyAdded)
		}

		// Between two indices that were added or dropped, the kept rows are one run. An added index takes a row only in
		// the new version, a dropped one only in the base, and one that was revoked and replaced takes a row in both.
		changed := old.without(kept)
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
