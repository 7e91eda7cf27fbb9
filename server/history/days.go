package history

import (
	"context"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/verdicts"
)

// This file finds the days on which a line's examples were captured, and tells when their rows have changed.

// day is a day of capture, with the number of its rows and a checksum of their posts.
type day struct{ Start, Rows, Checksum int64 }

func (d day) size() int64 { return d.Rows }

func (d day) plus(other day) day {
	return day{other.Start, d.Rows + other.Rows, d.Checksum + other.Checksum}
}

// versionDay is a row of the query days.
type versionDay struct {
	Version               string
	IsDated, IsCorrected  bool
	Start, Rows, Checksum int64
	FirstPost             int64
}

func (d *versionDay) day() day { return day{d.Start, d.Rows, d.Checksum} }

func (r *reading) readDays(ctx context.Context, versions []Version) ([][]versionDay, error) {
	names := lists.Map(versions, func(v Version) string { return v.Name })
	query := queries.Text("days", r.source.Schema, r.Name, sqlTexts(names))
	rows, err := verdicts.Rows[versionDay](ctx, r.source, query)

	found := map[string][]versionDay{}
	for _, row := range rows {
		found[row.Version] = append(found[row.Version], row)
	}
	return lists.Map(names, func(name string) []versionDay { return found[name] }), err
}

// days returns the days of all versions, in order.
func (r *reading) days() []day {
	all := map[int64]day{}
	for _, ofVersion := range r.cache.days {
		for _, d := range ofVersion {
			if d.IsDated {
				all[d.Start] = all[d.Start].plus(d.day())
			}
		}
	}
	return lists.SortedValues(all)
}

// datedVersion is a version with its dated results. Its At is that of their first post, or of an earlier seal.
type datedVersion struct {
	versionRows
	days []versionDay
}

// datedVersions returns the versions that have dated results, in order.
func (r *reading) datedVersions() (all []datedVersion) {
	for _, v := range slices.Concat(r.Versions, r.Open) {
		days := lists.Filter(r.cache.days[v], func(d versionDay) bool { return d.IsDated })
		if len(days) == 0 {
			continue
		}

		dated := datedVersion{versionRows{Version: v.Version}, days}
		for _, d := range days {
			dated.rows += d.Rows
			if dated.At == 0 || d.FirstPost < dated.At {
				dated.At = d.FirstPost
			}
		}
		all = append(all, dated)
	}
	lists.SortBy(all, func(v datedVersion) int64 { return v.At })
	return all
}

// capturedBetween returns the SQL condition that an example was captured on or between two days.
func capturedBetween(first, last int64) string {
	const layout = "2006-01-02 15:04:05-07"
	from := time.UnixMicro(first).UTC()
	until := time.UnixMicro(last).UTC().AddDate(0, 0, 1)
	return queries.Text("capturedBetween", from.Format(layout), until.Format(layout))
}
