package history

import (
	"slices"
	"sort"
	"time"

	"hone/internal/lists"
)

// This file finds the days on which a line's examples were captured.

// day is a day of capture, with the number of its rows and a checksum of their posts.
type day struct{ start, rows, checksum int64 }

func (d day) plus(other day) day {
	return day{other.start, d.rows + other.rows, d.checksum + other.checksum}
}

// versionDay has one version's rows of a day.
type versionDay struct {
	day
	firstPost int64
}

// datedVersion is a version with its dated results. Its At is that of their first post, or of an earlier seal.
type datedVersion struct {
	versionRows
	days []versionDay
}

// daysFrom returns the version's days that begin at start or later.
func (v *datedVersion) daysFrom(start int64) []versionDay {
	return v.days[sort.Search(len(v.days), func(i int) bool { return v.days[i].start >= start }):]
}

// datedVersions returns the versions that have dated results, in order.
func (h *History) datedVersions() (all []datedVersion) {
	for _, v := range slices.Concat(h.line.Versions, h.line.Open) {
		if h.inventories[v] == nil || len(h.inventories[v].days) == 0 {
			continue
		}

		dated := datedVersion{versionRows{Version: v.Version}, h.inventories[v].days}
		for _, d := range dated.days {
			dated.rows += d.rows
			if dated.At == 0 || d.firstPost < dated.At {
				dated.At = d.firstPost
			}
		}
		all = append(all, dated)
	}
	lists.SortBy(all, func(v datedVersion) int64 { return v.At })
	return all
}

// daysOf returns the days of all versions, in order.
func daysOf(versions []datedVersion) []day {
	all := map[int64]day{}
	for _, v := range versions {
		for _, d := range v.days {
			all[d.start] = all[d.start].plus(d.day)
		}
	}
	return lists.SortedValues(all)
}

// capturedBetween returns the SQL condition that an example was captured on or between two days.
func capturedBetween(first, last int64) string {
	const layout = "2006-01-02 15:04:05-07"
	from := time.UnixMicro(first).UTC()
	until := time.UnixMicro(last).UTC().AddDate(0, 0, 1)
	return queries.Text("capturedBetween", from.Format(layout), until.Format(layout))
}
