package state

import (
	"iter"
	"slices"

	"hone/loop"
)

// Copied is a run of Count rows that a new version takes unchanged from its base. It begins at row Row of the new
// version, and at row From of the base. Package lake declares the same type.
type Copied = struct{ Row, From, Count int64 }

// Difference splits a selection of the version's campaign into the runs of rows that the version already has, and the
// other samples. A sample without an advisory is still committed with the same attempt (C13), so no row is read. Every
// sample is fresh for the zero version.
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
		cursor.Row = cursor.Row + int64(count)
		cursor.From = cursor.From + int64(count)
	}

	base := v.Selection
	for _, x := range selection {
		var old Indices

		// Skip the base's components that the selection lacks. old is the base's indices in the component of x.
		for ; len(base) > 0 && compareSelected(base[0], x) < 0; base = base[1:] {
			cursor.From += int64(base[0].Indices.Count())
		}

		if len(base) > 0 && compareSelected(base[0], x) == 0 {
			old = base[0].Indices
			base = base[1:]
		}

		valid := old.without(indicesAt(v.Advisory, x))
		added := x.Indices.without(valid)
		kept := x.Indices.without(added)
		if added.Count() > 0 {
			fresh = append(fresh, Selected{Round: x.Round, Domain: x.Domain, Component: x.Component, Indices: added})
		}

		// Between two indices that were added or dropped, the kept rows are one run. An added index takes a row only in
		// the new version, a dropped one only in the base, and one that was revoked and replaced takes a row in both.
		changed := old.without(kept)
		from := uint64(0)
		changed.set.merge(&added.set)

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
	sources := v.Sources
	if len(sources) == 0 {
		sources = []Mixed{{Source: Source{Selection: v.Selection}, Advisory: v.Advisory}}
	}

	return func(yield func(uint64, loop.Name) bool) {
		var end uint64
		for i, source := range sources {
			first := end
			for _, x := range source.Selection {
				row := end
				from := uint64(0)
				end += x.Indices.Count()

				for index := range indicesAt(source.Advisory, x).All() {
					row = row + x.Indices.set.countBetween(from, index)
					from = index
					name := loop.Name{Domain: x.Domain, Round: x.Round, Component: x.Component, Index: index}
					if len(v.Sources) > 0 { // see Source
						name = loop.Name{Domain: x.Domain, Round: i + 1, Index: row - first}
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
