//go:build duckdb_arrow && cgo

package tablefile

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"

	"hone/internal/humanize"
	"hone/loop"
)

// exampleName matches the names of columns that identify or contain the evaluated example.
var exampleName = regexp.MustCompile(`(?i)(^|[_ .-])(example|sample|question|qid|doc|document|image|img|filename|prompt|input|query|problem|item|instance|key|utterance)$`)

// namesRows reports whether the column's name and type suggest an identifier.
func (p *profile) namesRows() bool {
	return (p.sort == textual || p.sort == integral) && (idName.MatchString(p.Name) || groupName.MatchString(p.Name) || exampleName.MatchString(p.Name))
}

// leastGroups is the minimum number of distinct values of a grouping column.
const leastGroups = 30

// repeats describes the groups of rows that share a value in a column.
type repeats struct {
	column                    string
	groups, smallest, largest float64
	// effect is the design effect: by how much the groups multiply the variance of a mean error.
	// It is 1 unless errors within a group correlate significantly.
	effect float64
}

// measureRepeats is a one-way analysis of variance of the errors by a column.
func (c *Coded) measureRepeats(ctx context.Context, p *profile) (r repeats, err error) {
	var n, pairs, sum, squares, between float64
	err = c.table.conn.QueryRowContext(ctx, fmt.Sprintf("SELECT count(*), min(n), max(n), sum(n)::DOUBLE, sum(n * n)::DOUBLE, sum(s), sum(q), sum(s * s / n) FROM "+
		"(SELECT count(*) AS n, sum(e) AS s, sum(e * e) AS q FROM (SELECT %s AS k, %s AS e FROM evals) WHERE k IS NOT NULL AND isfinite(e) GROUP BY k)", p.value, c.errorSQL)).
		Scan(&r.groups, orZero{&r.smallest}, orZero{&r.largest}, orZero{&n}, orZero{&pairs}, orZero{&sum}, orZero{&squares}, orZero{&between})
	r.column, r.effect = p.Name, 1
	if err != nil || r.groups < leastGroups || n <= r.groups {
		return r, err
	}
	among, within := (between-sum*sum/n)/(r.groups-1), max(0, squares-between)/(n-r.groups)
	if among > within*(1+3*math.Sqrt(2/(r.groups-1)+2/(n-r.groups))) {
		r.effect += (pairs/n - 1) * (among - within) / (among + (n/r.groups-1)*within)
	}
	return r, nil
}

// groupByRepeats looks for a column that repeats in rows whose errors correlate, as a question
// does in a log with one row per model or filter. Such rows, counted as independent, give false
// findings. If the column is clearly an identifier it is returned, to group by; if it is
// searched as a factor, or its meaning is unclear, a note names --group.
func (c *Coded) groupByRepeats(ctx context.Context, profiles []profile, asked []string) (string, error) {
	const leastEffect = 1.15
	var best, doubtful repeats
	for i := range profiles {
		p := &profiles[i]
		if p.sort != textual && p.sort != integral || p.distinct < leastGroups || p.distinct == p.known {
			continue
		}
		r, err := c.measureRepeats(ctx, p)
		if err != nil {
			return "", err
		}
		at := slices.IndexFunc(c.factors, func(f coded) bool { return f.column.Name == p.Name })
		searched := at >= 0 && c.factors[at].factor.Kind != loop.Numeric || slices.Contains(asked, p.Name)
		balanced := r.smallest == r.largest
		switch {
		case r.effect < leastEffect || r.largest*10 > float64(p.known):
		case !searched && (p.namesRows() || balanced && at < 0):
			if r.effect > best.effect {
				best = r
			}
		case (p.namesRows() || balanced || at < 0) && r.groups >= 100 && r.effect > doubtful.effect:
			doubtful = r
		}
	}
	switch {
	case best.column != "":
		c.factors = slices.DeleteFunc(c.factors, func(f coded) bool { return f.column.Name == best.column })
		c.Left = append(slices.DeleteFunc(c.Left, func(l LeftOut) bool { return l.Column == best.column }), LeftOut{best.column, "the rows are grouped by it", true})
		c.Notes = append(c.Notes, fmt.Sprintf("%s: %.0f values repeat in %d rows, and rows with the same value fail together, so they are grouped as by --group %s; --ignore %[4]s counts them as independent",
			best.column, best.groups, c.table.Rows, humanize.ShellWord(best.column)))
	case doubtful.column != "":
		c.Notes = append(c.Notes, fmt.Sprintf("Warning: rows with the same %s fail together (%.0f values). If it identifies an example, findings may be chance: add --group %s",
			doubtful.column, doubtful.groups, humanize.ShellWord(doubtful.column)))
	}
	return best.column, nil
}
