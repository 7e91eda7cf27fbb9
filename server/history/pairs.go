package history

import (
	"cmp"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// Where campaigns share a line, a predecessor from the same campaign is searched among interleavedVersions.
const interleavedVersions = 8

// versionRows identifies the present content of some of a version's rows.
type versionRows struct {
	monitoring.Version
	sealSequence   uint64
	rows, checksum int64
	// isAmended is set if results have arrived after its seal.
	isAmended bool
}

// versionPair is a version with its predecessor, which is zero if there is none. It stands for their undated rows, or
// for those of the days from firstDay to lastDay.
type versionPair struct {
	older, newer      versionRows
	isDated           bool
	firstDay, lastDay int64
}

// predecessor returns the index of the version that another one is compared with, or -1. It is the previous version
// with outcomes, preferably of the same campaign.
func predecessor(versions []versionRows, version int) int {
	previous := -1
	for i := version - 1; i >= max(0, version-interleavedVersions); i-- {
		switch {
		case versions[i].rows == 0:
		case versions[i].Campaign == versions[version].Campaign:
			return i
		case previous < 0:
			previous = i
		}
	}
	return previous
}

// pairSealedVersions returns a pair for each sealed version.
func (h *History) pairSealedVersions() []versionPair {
	versions := lists.Map(h.line.Versions, func(v Version) versionRows {
		own := cmp.Or(h.inventories[v], new(inventory))
		isAmended := v.lateSequence > 0 || own.isCorrected
		return versionRows{v.Version, v.Sequence, own.undated.rows, own.undated.checksum, isAmended}
	})
	return lists.Tabulate(len(versions), func(v int) versionPair {
		p := versionPair{newer: versions[v]}
		if older := predecessor(versions, v); older >= 0 {
			p.older = versions[older]
		}
		return p
	})
}

// withoutImported leaves out each version whose days both begin and end before those of the previous version. It is an
// older model, whose results were imported afterwards.
func withoutImported(dated []datedVersion) (kept []datedVersion) {
	first := func(v *datedVersion) int64 { return v.days[0].start }
	last := func(v *datedVersion) int64 { return v.days[len(v.days)-1].start }
	for _, v := range dated {
		if n := len(kept); n == 0 || first(&v) >= first(&kept[n-1]) || last(&v) >= last(&kept[n-1]) {
			kept = append(kept, v)
		}
	}
	return kept
}

// pairDatedVersions pairs each version with its predecessor on the days that both have.
func pairDatedVersions(dated []datedVersion) (pairs []versionPair) {
	dated = withoutImported(dated)
	versions := lists.Map(dated, func(v datedVersion) versionRows { return v.versionRows })
	for v := 1; v < len(dated); v++ {
		older := &dated[predecessor(versions, v)]
		ofOlder := make(map[int64]day, len(older.days))
		for _, d := range older.days {
			ofOlder[d.start] = d.day
		}

		p := versionPair{isDated: true}
		p.older.Version = older.Version
		p.newer.Version = dated[v].Version
		for _, d := range dated[v].days {
			shared, isShared := ofOlder[d.start]
			if !isShared {
				continue
			}

			if p.newer.rows == 0 {
				p.firstDay = d.start
			}
			p.lastDay = d.start
			p.older.rows += shared.rows
			p.older.checksum += shared.checksum
			p.newer.rows += d.rows
			p.newer.checksum += d.checksum
		}
		pairs = append(pairs, p)
	}
	return pairs
}
