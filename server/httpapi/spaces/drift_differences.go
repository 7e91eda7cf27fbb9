package spaces

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/drifting"
	"hone/loop/statistics"
	"hone/report/describe"
	"hone/server/alerts"
	"hone/server/httpapi/route"
)

// The thresholds for an alert to last are lower than those that raise it, so that a share near one of them does not
// raise an alert every few days.
const (
	// A level must differ by minDifference, or a factor's levels by minMoved in all.
	minDifference = .05
	minMoved      = .15
	// A difference lasts while it exceeds lastingDifference, or while the factor's levels differ by minMoved.
	lastingDifference = .03
	// A value that the space lacks needs minLackingItems, and significantly more than minLackingShare. It lasts while
	// it has half of that share.
	minLackingShare = .01
	minLackingItems = 5
)

// difference is a level, a combination of two, or a value that the space lacks, with its share in deployment.
type difference struct {
	// name is as in light=low. An alert has one difference of a topic: a factor, a pair of factors, or a lacking value.
	name, topic     string
	isLacking       bool
	share, expected float64
	// raises is set if the difference needs an alert, and lasts if it continues one.
	raises, lasts bool
	// These are parts of the alert's text.
	figures, period, command string
}

// observedDifferences compares the present week with the target or, if campaigns follow deployment, with the week
// before.
func (c *routes) observedDifferences(ctx context.Context, d *deployment) (all []difference, _ error) {
	if !d.hasObservations {
		return nil, nil
	}
	drift, err := c.measureDrift(ctx, d.Space, &driftRequest{}, d.sequence)
	if _, isTooComplex := invalid.As(err); isTooComplex {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	week := drift.period.week
	follows := len(d.followers) > 0
	if week != nil && follows { // measureDrift has read the history of drifted factors only
		q := &driftQueries{view: c.Queries, space: d.Space, schema: drift.schema, atLeast: d.sequence}
		names := lists.Map(d.Space.Factors, func(f loop.Factor) string { return f.Name })
		history, err := q.count(ctx, drift.period.history, subjects{factors: names})
		if err != nil {
			return nil, err
		}
		week.Days = history.days
	}

	least := leastDifference(week, drift.span)
	for i := range drift.Factors {
		f := &drift.Factors[i]
		compared := againstTarget(f)
		if week != nil && follows {
			if shifts, hasShifted := week.Shifts(d.Space, f.Factor); shifts != nil {
				compared = comparedShares{shifts, hasShifted, "a week before"}
			}
		}
		all = append(all, compared.differences(d.Space, f.Factor, least)...)
		all = append(all, lackingValues(d.Space, f, "observations")...)
	}
	if !follows { // a target that follows keeps the dependence of its factors, so such an alert would never end
		all = append(all, pairDifferences(d.Space, &drift.Findings, least)...)
	}

	period := describe.Period(drift.response.From, drift.response.Until)
	command := "hone space drift " + humanize.ShellQuote(d.Space.Name)
	if follows || !drift.response.Any() { // the factor need not differ from the target
		command += " --all"
	}
	for i := range all {
		all[i].period = "observed " + period
		all[i].command = command
	}
	return all, nil
}

// leastDifference returns the difference that one level needs. It is larger in the first days, whose swings are not
// known yet. span is that of the compared observations.
func leastDifference(week *drifting.Week, span int64) float64 {
	switch {
	case span > 6*microsPerDay:
		return minDifference
	case week == nil || len(week.Days) < 4:
		return 4 * minDifference
	case len(week.Days) < 7:
		return 2 * minDifference
	}
	return minDifference
}

// comparedShares has the shares of a factor's levels, and says what they are compared with.
type comparedShares struct {
	levels     []drifting.Shift
	hasDrifted bool
	reference  string
}

func againstTarget(f *loop.FactorDrift) comparedShares {
	levels := lists.Map(f.Levels, func(l loop.LevelDrift) drifting.Shift {
		return drifting.Shift{From: l.Target, To: l.Observed}
	})
	hasOnlyNewValues := !slices.ContainsFunc(levels, func(s drifting.Shift) bool { return s.To > 0 })
	if hasOnlyNewValues {
		levels = nil
	}
	return comparedShares{levels, f.Drifted && !f.OnlyNew, "in the target"}
}

// differences has one for each level, the largest first. A gain counts a little more, because of two levels that
// differ equally, the one that has gained tells more.
func (c comparedShares) differences(space *loop.Space, factor int, least float64) (all []difference) {
	moved := lists.SumOf(c.levels, func(s drifting.Shift) float64 { return max(0, s.Difference()) })
	hasLarge := slices.ContainsFunc(c.levels, func(s drifting.Shift) bool { return math.Abs(s.Difference()) > least })
	areLargeTogether := least == minDifference && moved > minMoved
	raises := c.hasDrifted && (hasLarge || areLargeTogether)

	for l, shift := range c.levels {
		size := math.Abs(shift.Difference())
		x := difference{
			name:     space.Describe(loop.Slice{{Factor: factor, Level: l}}),
			topic:    space.Factors[factor].Name,
			share:    shift.To,
			expected: shift.From,
			raises:   raises,
			lasts:    raises || size > max(lastingDifference, shift.Limit/2) || (size > 0 && moved > minMoved),
		}
		x.figures = fmt.Sprintf("%s has %s, against %s %s",
			x.name, humanize.Percent(x.share), humanize.Percent(x.expected), c.reference)
		if moved > 2*size {
			x.figures += fmt.Sprintf(", and the levels of %s differ by %.0f points in all", x.topic, 100*moved)
		}
		all = append(all, x)
	}

	const gainWeight = 1.5
	lists.SortByDescending(all, func(x difference) float64 {
		return max(gainWeight*(x.share-x.expected), x.expected-x.share)
	})
	return all
}

// pairDifferences raises nothing for a pair with a drifted factor. In a week in which two factors shift, the days
// before and after the shift would make them look dependent.
func pairDifferences(space *loop.Space, found *drifting.Findings, least float64) (all []difference) {
	for _, pair := range found.Pairs {
		hasDriftedFactor := slices.ContainsFunc(found.Factors, func(f loop.FactorDrift) bool {
			return f.Drifted && slices.Contains(pair.Factors[:], f.Factor)
		})
		for _, cell := range pair.Cells {
			size := math.Abs(cell.Observed - cell.Explained)
			if size <= lastingDifference {
				continue
			}

			name := space.Describe(loop.Slice{
				{Factor: pair.Factors[0], Level: cell.Levels[0]},
				{Factor: pair.Factors[1], Level: cell.Levels[1]},
			})
			all = append(all, difference{
				name:     name,
				topic:    fmt.Sprint(pair.Factors),
				share:    cell.Observed,
				expected: cell.Explained,
				raises:   pair.Drifted && !hasDriftedFactor && size > least,
				lasts:    true,
				figures: fmt.Sprintf("%s has %s, where the shares of its two levels explain %s",
					name, humanize.Percent(cell.Observed), humanize.Percent(cell.Explained)),
			})
		}
	}
	return all
}

// lackingValues has a difference for each frequent value that gets no samples, and one for all rare values together.
func lackingValues(space *loop.Space, f *loop.FactorDrift, rows string) (all []difference) {
	factor := &space.Factors[f.Factor]
	add := func(name string, items float64) {
		lower, _ := statistics.Wilson(items, f.Things)
		share := items / f.Things
		all = append(all, difference{
			name:      name,
			topic:     name,
			isLacking: true,
			share:     share,
			raises:    items >= minLackingItems && lower > minLackingShare,
			lasts:     share > minLackingShare/2,
			figures:   fmt.Sprintf("%s in %s of the %s", name, humanize.Percent(share), rows),
		})
	}

	values := slices.Clone(f.New)
	withLevel := f.Things - lists.SumOf(f.New, func(v loop.NewValue) float64 { return v.Things })
	for l, level := range f.Levels {
		if level.Target == 0 {
			values = append(values, loop.NewValue{Value: factor.Levels[l].Name, Things: level.Observed * withLevel})
		}
	}

	const maxValueBytes = 40
	rare := 0.0
	for _, v := range values {
		if v.Things/f.Things > minLackingShare/2 {
			add(factor.Name+"="+humanize.Clip(humanize.Printable(v.Value), maxValueBytes), v.Things)
		} else {
			rare += v.Things
		}
	}
	add("various rare values of "+factor.Name, rare)
	return all
}

// outcomeValue is a row of the query newValuesOfOutcomes.
type outcomeValue struct {
	Factor, Value   string
	Examples, Total float64
}

// valuesInOutcomes returns the values that recent real outcomes name, and that the space still lacks.
func (c *routes) valuesInOutcomes(ctx context.Context, d *deployment) (all []difference, _ error) {
	// A factor or a metric of that name would have taken the column's.
	const column = "new_values"
	isRenamed := d.Space.Factor(column) >= 0 || slices.ContainsFunc(d.Space.Metrics(), func(m loop.Metric) bool {
		return m.Name == column
	})
	if !d.hasOutcomes || isRenamed {
		return nil, nil
	}

	schema, err := api.Schema(ctx, c.Queries.Query, d.Space.Name, d.sequence)
	if err != nil {
		return nil, err
	}
	since := time.Now().Add(-alerts.MaxSilence).UTC().Format(time.RFC3339)
	query := queries.Text("newValuesOfOutcomes", schema, since)
	rows, err := route.Select[outcomeValue](ctx, c.Queries, query, d.sequence)
	if err != nil {
		return nil, err
	}

	for i, factor := range d.Space.Factors {
		f := loop.FactorDrift{Factor: i}
		for _, row := range rows {
			if row.Factor == factor.Name && factor.Held(row.Value) < 0 {
				f.Things = row.Total
				f.New = append(f.New, loop.NewValue{Value: row.Value, Things: row.Examples})
			}
		}
		if f.New != nil {
			all = append(all, lackingValues(d.Space, &f, "real outcomes")...)
		}
	}

	for i := range all {
		all[i].period = "in the latest evaluations"
		all[i].command = "hone sql " + humanize.ShellQuote(queries.Text("listNewValues", schema))
	}
	return all, nil
}
