package monitoring

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/internal/lists"
)

// This file builds histories in memory.

func times[T any](n int, value T) []T { return slices.Repeat([]T{value}, n) }

func atNight(night int) int64 { return time.Date(2030, 1, 1+night, 0, 0, 0, 0, time.UTC).UnixMicro() }

// uniform returns results without levels.
func uniform(failures, rows float64) (r Results) {
	r.addCell(failed(failures, rows))
	return r
}

// undated returns the records of versions 1, 2 and so on, of which one is sealed each night.
func undated(versions [][]Evaluation) *Records {
	r := &Records{}
	for i, evaluations := range versions {
		version := Version{Name: fmt.Sprint(i + 1), At: atNight(i)}
		r.Sealed = append(r.Sealed, version)
		r.Undated = append(r.Undated, lists.Map(evaluations, func(e Evaluation) Evaluation {
			e.Version = version
			e.PostedAt = version.At
			return e
		}))
	}
	return r
}

func eachAlone(all []Evaluation) [][]Evaluation {
	return lists.Map(all, func(e Evaluation) []Evaluation { return []Evaluation{e} })
}

// retrained returns the records of a line that has a new version, and new examples, every night.
func retrained(nights ...[]Results) *Records {
	return undated(eachAlone(lists.Map(slices.Concat(nights...), func(r Results) Evaluation { return Evaluation{Fresh: r} })))
}

// dated returns the successive days of one source and version.
func dated(source string, firstDay int, days []Results) []Evaluation {
	return lists.Tabulate(len(days), func(i int) Evaluation {
		return Evaluation{
			Stream:   Stream{Source: source, IsDated: true},
			Version:  Version{Name: "1", At: atNight(0)},
			Day:      atNight(firstDay + i),
			PostedAt: atNight(firstDay + i + 1),
			Fresh:    days[i],
		}
	})
}

// deployed returns the records of a version that is never retrained.
func deployed(days ...[]Results) *Records {
	return &Records{Dated: dated("", 0, slices.Concat(days...))}
}

// alertsOf returns the alerts of the line net just after its last night.
func alertsOf(r *Records, limits ...Limit) []ModelAlert {
	m := Model{Name: "net", Series: r.Series(), Limits: limits}
	var now int64
	for i := range m.Series {
		now = max(now, m.Series[i].last().At)
	}
	return m.Alerts(now)
}

// wantAlerts checks that there is one alert for each text, and that its summary has that text.
func wantAlerts(t *testing.T, alerts []ModelAlert, texts ...string) {
	t.Helper()
	summaries := lists.Map(alerts, func(a ModelAlert) string { return a.Summary })
	if !slices.EqualFunc(summaries, texts, strings.Contains) {
		t.Fatalf("the alerts are %q, want %q", summaries, texts)
	}
}

func failed(failures, rows float64) Count { return Count{rows, failures, failures} }

// addCell adds outcomes that have the given levels.
func (r *Results) addCell(count Count, levels ...Level) {
	if count.Rows == 0 {
		return
	}
	cell := Cell{Count: count}
	for _, level := range levels {
		if r.position(level) < 0 {
			r.Levels = append(r.Levels, LevelCount{Level: level})
		}
		i := r.position(level)
		r.Levels[i].Count = r.Levels[i].Plus(count)
		cell.Levels = append(cell.Levels, i)
	}
	r.Count = r.Count.Plus(count)
	r.Cells = append(r.Cells, cell)
}

func resultsOf(nights []Night) []Results {
	return lists.Map(nights, func(n Night) Results { return n.Results })
}
