package history

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"sync"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// History is the index of a line's results at one revision. It is safe for concurrent use.
type History struct {
	reader   *Reader
	line     *Line
	revision string
	measures []monitoring.Measure
	*contents
}

// contents is what a history has read.
type contents struct {
	schema      string
	inventories map[Version]*inventory

	// dated has the versions with dated results, by name.
	dated map[string]*datedVersion
	days  []day
	// undatedPairs has an entry for each sealed version.
	undatedPairs, datedPairs []versionPair
	parts                    *parts

	sources  []*Source
	outlines func() []monitoring.Outline
}

// Source is a camera or site. The results without captured_by are a source without a name.
type Source struct {
	Name string
	// Revision changes whenever the source's series may. It is valid only within this process.
	Revision uint64

	rows       int64
	hasUndated bool
	// entries has the entries that count, in the order of their versions.
	entries []sourceEntry
}

// sourceEntry is an entry with the position of its version: among the sealed ones, followed by the open ones.
type sourceEntry struct {
	*entry
	version int
}

var seed = maphash.MakeSeed()

// arrange derives the other contents from the inventories.
func (h *History) arrange() {
	dated := h.datedVersions()
	h.dated = map[string]*datedVersion{}
	for i := range dated {
		h.dated[dated[i].Name] = &dated[i]
	}
	h.days = daysOf(dated)
	h.undatedPairs = h.pairSealedVersions()
	h.datedPairs = pairDatedVersions(dated)
	h.parts = &parts{lists.Set(h.days), lists.Set(slices.Concat(h.undatedPairs, h.datedPairs))}
	h.sources = h.listSources()
	h.outlines = sync.OnceValue(h.listOutlines)
}

func (h *History) listSources() []*Source {
	// A dated series depends only on its own versions and their predecessors. An undated one ends after some versions
	// without results, so it depends on all.
	ofSpace := maphash.Comparable(seed, [2]int64{int64(h.line.Space.Version), h.line.SpaceAt})
	var ofSealed uint64
	for _, p := range h.undatedPairs {
		ofSealed = mix(ofSealed, maphash.Comparable(seed, [2]any{p.newer.Version, p.newer.sealSequence}))
		ofSealed = mix(ofSealed, maphash.String(seed, p.older.Name))
	}
	predecessors := map[string]monitoring.Version{}
	for _, p := range h.datedPairs {
		predecessors[p.newer.Name] = p.older.Version
	}

	byName := map[string]*Source{}
	var all []*Source
	for position, v := range slices.Concat(h.line.Versions, h.line.Open) {
		own := h.inventories[v]
		if own == nil {
			continue
		}
		var ofDated uint64
		if dated := h.dated[v.Name]; dated != nil {
			ofDated = maphash.Comparable(seed, [2]monitoring.Version{dated.Version, predecessors[v.Name]})
		}

		for i := range own.entries {
			e := &own.entries[i]
			kind := e.kind.Value()
			if !kind.isDated && position >= len(h.line.Versions) {
				continue
			}

			s := byName[kind.source]
			if s == nil {
				s = &Source{Name: kind.source, Revision: ofSpace}
				byName[s.Name] = s
				all = append(all, s)
			}
			ofVersions := ofDated
			if !kind.isDated {
				ofVersions = ofSealed
				s.hasUndated = true
			}
			s.Revision += mix(mix(ofVersions, uint64(e.rows)), uint64(e.checksum))
			s.rows += e.rows
			s.entries = append(s.entries, sourceEntry{e, position})
		}
	}
	slices.SortFunc(all, func(a, b *Source) int {
		return cmp.Or(cmp.Compare(b.rows, a.rows), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// Sources returns the sources that have results, the largest first. The list must not be modified.
func (h *History) Sources() []*Source { return h.sources }

// Outlines names the series of all sources, in the order of [monitoring.Records.Series]. It reads no rows. The list
// must not be modified.
func (h *History) Outlines() []monitoring.Outline { return h.outlines() }

func (h *History) listOutlines() (all []monitoring.Outline) {
	for _, s := range h.sources {
		records := h.emptyRecords(s)
		for _, e := range s.entries {
			kind := e.kind.Value()
			for m, measure := range h.measures {
				if kind.hasMeasures[m] == 0 {
					continue
				}

				sketch := monitoring.Evaluation{EvalSet: kind.evalSet, Day: e.lastDay}
				sketch.Stream = monitoring.Stream{Task: kind.task, Source: s.Name, IsDated: kind.isDated}
				sketch.Measure = measure
				sketch.Fresh.Rows = float64(e.rows)
				if kind.isDated {
					records.Dated = append(records.Dated, sketch)
				} else {
					sketch.IsLate = kind.isLate
					records.Undated[e.version] = append(records.Undated[e.version], sketch)
				}
			}
		}
		all = append(all, monitoring.Outlines(records.Series())...)
	}
	monitoring.Rank(all)
	return all
}

// emptyRecords returns records that have a place for each of a source's evaluations.
func (h *History) emptyRecords(s *Source) (records monitoring.Records) {
	if s.hasUndated {
		records.Sealed = lists.Map(h.line.Versions, func(v Version) monitoring.Version { return v.Version })
		records.Undated = make([][]monitoring.Evaluation, len(records.Sealed))
	}
	return records
}

// minSourceRows is the least size of a source in a batch. It bounds the number of names in a query.
const minSourceRows = 20

// Batches divides some of the sources into groups that Read can have in memory together.
func (h *History) Batches(sources []*Source) [][]*Source {
	// A day with a single row still has an evaluation for each measure.
	limit := h.reader.batchRows / int64(len(h.measures))
	return batches(sources, limit, func(s *Source) int64 { return max(s.rows, minSourceRows) })
}

// Read passes the model of each source of a batch to a function. It has the counts of all levels, and of the slices of
// the space's failure limits. onlyDays leaves out the undated results, and the comparisons of versions.
func (h *History) Read(
	ctx context.Context, batch []*Source, onlyDays bool, each func(*Source, *monitoring.Model),
) error {
	all, err := h.count(ctx, batch, onlyDays)
	if err != nil {
		return err
	}
	for i, s := range batch {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		records := h.records(s, all[i], onlyDays)
		all[i] = nil
		each(s, h.model(records))
	}
	return nil
}

// records lists a source's counts.
func (h *History) records(s *Source, c *counts, onlyDays bool) *monitoring.Records {
	records := h.emptyRecords(s)
	for _, evaluations := range c.days {
		for _, e := range evaluations {
			e.Version = h.dated[e.Version.Name].Version
			records.Dated = append(records.Dated, e)
		}
	}
	if onlyDays || len(c.pairs) == 0 {
		return &records
	}

	for v := range records.Undated {
		records.Undated[v] = c.pairs[h.undatedPairs[v]].evaluations
	}
	for _, p := range slices.Concat(h.undatedPairs, h.datedPairs) {
		records.Comparisons = append(records.Comparisons, c.pairs[p].comparisons...)
	}
	return &records
}

func (h *History) model(records *monitoring.Records) *monitoring.Model {
	m := &monitoring.Model{
		Name:         h.line.Name,
		Series:       records.Series(),
		Limits:       limitsOf(h.line.Space),
		Space:        h.line.Space.Name,
		SpaceVersion: h.line.Space.Version,
		SpaceAt:      h.line.SpaceAt,
	}
	if len(h.sources) > 1 {
		m.LineOutlines = h.outlines
	}
	return m
}
