package history

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/aggregate"
	"hone/loop/monitoring"
	"hone/verdicts"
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

func (p versionPair) size() int64 { return p.newer.rows }

func (p versionPair) hasOlder() bool { return p.older.Name != "" }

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

// undatedPairs returns a pair for each sealed version.
func (r *reading) undatedPairs() []versionPair {
	versions := lists.Map(r.Versions, func(v Version) versionRows {
		undated, _ := lists.First(r.cache.days[v], func(d versionDay) bool { return !d.IsDated })
		isAmended := v.lateSequence > 0 || undated.IsCorrected
		return versionRows{v.Version, v.Sequence, undated.Rows, undated.Checksum, isAmended}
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
	first := func(v *datedVersion) int64 { return v.days[0].Start }
	last := func(v *datedVersion) int64 { return v.days[len(v.days)-1].Start }
	for _, v := range dated {
		if n := len(kept); n == 0 || first(&v) >= first(&kept[n-1]) || last(&v) >= last(&kept[n-1]) {
			kept = append(kept, v)
		}
	}
	return kept
}

// datedPairs pairs each version with its predecessor on the days that both have.
func datedPairs(dated []datedVersion) (pairs []versionPair) {
	dated = withoutImported(dated)
	versions := lists.Map(dated, func(v datedVersion) versionRows { return v.versionRows })
	for v := 1; v < len(dated); v++ {
		older := &dated[predecessor(versions, v)]
		ofOlder := make(map[int64]day, len(older.days))
		for _, d := range older.days {
			ofOlder[d.Start] = d.day()
		}

		p := versionPair{isDated: true}
		p.older.Version = older.Version
		p.newer.Version = dated[v].Version
		for _, d := range dated[v].days {
			shared, isShared := ofOlder[d.Start]
			if !isShared {
				continue
			}

			if p.newer.rows == 0 {
				p.firstDay = d.Start
			}
			p.lastDay = d.Start
			p.older.rows += shared.Rows
			p.older.checksum += shared.Checksum
			p.newer.rows += d.Rows
			p.newer.checksum += d.Checksum
		}
		pairs = append(pairs, p)
	}
	return pairs
}

// outcomesOf returns the query for the rows of some pairs, and the pairs as SQL values.
func (r *reading) outcomesOf(pairs []versionPair) (query, values string) {
	versions := map[string]bool{}
	var rows []string
	var period *versionPair
	var conditions []string
	table := sealedOutcomes
	for _, p := range pairs {
		if p.isDated || p.older.isAmended || p.newer.isAmended {
			table = currentOutcomes
		}
		versions[p.older.Name] = true
		versions[p.newer.Name] = true
		rows = append(rows, fmt.Sprintf("(%s, %s, %d, %d, %t)",
			api.SQLText(p.older.Name), api.SQLText(p.newer.Name),
			p.older.sealSequence, p.newer.sealSequence, p.isDated))

		switch {
		case !p.isDated:
			conditions = []string{isUndated}
		case period == nil:
			period = &p
		default:
			period.firstDay = min(period.firstDay, p.firstDay)
			period.lastDay = max(period.lastDay, p.lastDay)
		}
	}

	if period != nil {
		conditions = append(conditions, capturedBetween(period.firstDay, period.lastDay))
	}
	query = r.realOutcomes(table, lists.SortedKeys(versions), strings.Join(conditions, " OR "))
	return query, strings.Join(rows, ", ")
}

// pairRow is a row of the query pairs.
type pairRow struct {
	Version, Task, Source, EvalSet string
	IsDated                        bool
	Measure                        int
	monitoring.Pair
	monitoring.Match
}

func (r *reading) readPairs(ctx context.Context, pairs []versionPair) ([][]pairRow, error) {
	outcomes, values := r.outcomesOf(pairs)
	measures := measuresOf(r.Space)
	query := queries.Text("pairs",
		outcomes, values, scenarioOf(r.Space), aggregate.CountedPrefix, lossesOf(measures), len(measures))
	rows, err := verdicts.Rows[pairRow](ctx, r.source, query)
	return lists.Map(pairs, func(p versionPair) []pairRow {
		return lists.Filter(rows, func(row pairRow) bool {
			return row.Version == p.newer.Name && row.IsDated == p.isDated
		})
	}), err
}

func (p versionPair) comparisons(rows []pairRow, measures []monitoring.Measure) []monitoring.Comparison {
	return lists.Map(rows, func(row pairRow) monitoring.Comparison {
		stream := monitoring.Stream{Task: row.Task, Source: row.Source, IsDated: row.IsDated}
		stream.Measure = measures[row.Measure]
		return monitoring.Comparison{
			Stream:  stream,
			Older:   p.older.Version,
			Newer:   p.newer.Version,
			EvalSet: row.EvalSet,
			Pair:    row.Pair,
			Match:   row.Match,
		}
	})
}
