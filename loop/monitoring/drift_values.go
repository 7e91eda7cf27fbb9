package monitoring

import (
	"fmt"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

const (
	// A value that the space lacks needs minLackingItems, and significantly more than minLackingShare. It lasts while
	// it has half of that share.
	minLackingShare = .01
	minLackingItems = 5
)

// lackingInObservations counts only the observations whose value got no samples when they were posted. A user who
// retires a level knows that deployment has had it.
func (d *DriftingSpace) lackingInObservations(f *space.FactorDrift) []driftDifference {
	const rows = "observations"
	if d.Observed.ByVersion == nil || !LacksValues(*f) {
		return lackingValues(d.Space, f, f.Things, rows)
	}

	total := 0.0
	unexpected := map[string]float64{}
	for _, posts := range d.Observed.ByVersion {
		hadShare := valuesWithShare(posts.Space, &d.Space.Factors[f.Factor])
		for _, v := range posts.Values {
			if v.Factor != f.Factor || v.Value == space.AbsentName {
				continue
			}
			total += v.Things
			if !hadShare(v.Value) {
				unexpected[v.Value] += v.Things
			}
		}
	}

	again, err := d.Space.Drift(lists.Map(lists.SortedKeys(unexpected), func(value string) space.Sighting {
		return space.Sighting{Factor: f.Factor, Value: value, Things: unexpected[value]}
	}))
	if err != nil || len(again.Factors) == 0 {
		return nil
	}
	return lackingValues(d.Space, &again.Factors[0], total, rows)
}

// LacksValues reports whether a factor was observed with a value that gets no samples.
func LacksValues(f space.FactorDrift) bool {
	isUnexpected := func(l space.LevelDrift) bool { return l.Target == 0 && l.Observed > 0 }
	return len(f.New) > 0 || slices.ContainsFunc(f.Levels, isUnexpected)
}

// valuesWithShare returns a test of whether a version of the space has a share for a value of a present factor.
func valuesWithShare(version *space.Space, present *space.Factor) func(value string) bool {
	f := version.Factor(present.Name)
	shares, err := version.TargetShares()
	return func(value string) bool {
		if f < 0 || err != nil {
			return false
		}
		l := version.Factors[f].Held(value)
		return l >= 0 && shares[f][l] > 0
	}
}

// lackingInOutcomes returns the values that recent real outcomes name, and that the space still lacks.
func (d *DriftingSpace) lackingInOutcomes() (all []driftDifference) {
	for i, factor := range d.Space.Factors {
		f := space.FactorDrift{Factor: i}
		for _, row := range d.OutcomeValues {
			if row.Factor == factor.Name && factor.Held(row.Value) < 0 {
				f.Things = row.Total
				f.New = append(f.New, space.NewValue{Value: row.Value, Things: row.Examples})
			}
		}
		if f.New != nil {
			all = append(all, lackingValues(d.Space, &f, f.Things, "real outcomes")...)
		}
	}

	for i := range all {
		all[i].period = "in the latest evaluations"
		all[i].command = "hone sql " + humanize.ShellQuote(d.OutcomeQuery)
	}
	return all
}

// lackingValues has a difference for each frequent value that gets no samples, and one for all rare values together.
// Their shares are of total items.
func lackingValues(s *space.Space, f *space.FactorDrift, total float64, rows string) (all []driftDifference) {
	factor := &s.Factors[f.Factor]
	add := func(name string, items float64) {
		lower, _ := statistics.Wilson(items, total)
		share := items / total
		all = append(all, driftDifference{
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
	withLevel := f.Things - lists.SumOf(f.New, func(v space.NewValue) float64 { return v.Things })
	for l, level := range f.Levels {
		if level.Target == 0 {
			values = append(values, space.NewValue{Value: factor.Levels[l].Name, Things: level.Observed * withLevel})
		}
	}

	const maxValueBytes = 40
	rare := 0.0
	for _, v := range values {
		if v.Things/total > minLackingShare/2 {
			add(factor.Name+"="+humanize.Clip(humanize.Printable(v.Value), maxValueBytes), v.Things)
		} else {
			rare += v.Things
		}
	}
	add("various rare values of "+factor.Name, rare)
	return all
}
