package describe

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	// minUnmatchedShare is the share above which values that match no level matter: one such value then gets its own
	// row, and all of a factor's together get advice.
	minUnmatchedShare = .01
	// maxUnmatchedValues is the number of those values that are named for a factor.
	maxUnmatchedValues = 10
)

// Drift compares the observed deployment with a space's target. If all is set, it also has tables of the factors and
// slices that have not drifted.
func Drift(drift *api.Drift, all bool) *Document {
	if len(drift.Factors) == 0 {
		return nil
	}

	d := New("deployment", fmt.Sprintf("Deployment compared with the target of %s@%d", drift.Space, drift.Version))
	if len(drift.Sources) > 0 {
		d.Addf(Paragraph, "Observed by %s, %s.", humanize.List(drift.Sources), Period(drift.From, drift.Until))
	}

	addDriftTables(d, drift, true /* drifted */)
	if all {
		addDriftTables(d, drift, false /* drifted */)
	}

	var steady []string
	for _, f := range drift.Factors {
		if !f.Drifted {
			steady = append(steady, fmt.Sprintf("%s (%s observed)", f.Factor, countText(f.Things)))
		}
	}
	d.Add(Paragraph, humanize.Optional("No drift detected: %s", humanize.List(steady)))
	for _, f := range drift.Factors {
		d.Add(Paragraph, unmatchedValues(&f))
	}
	unobserved := humanize.List(drift.Unobserved)
	d.Add(Paragraph, humanize.Optional("Not observed, so drift cannot be detected: %s", unobserved))
	if CanRetarget(drift) {
		d.Add(Paragraph, humanize.Optional("These campaigns have follow_deployment, and need no retarget: %s",
			humanize.List(drift.Following)))
	}

	const columns = " Where known, the tables also give the shares that rounds requested, that were made for " +
		"training, and that models were evaluated on."
	const weekly = "Only the newest week of observations is compared. Drift is a difference beyond the usual swings."
	switch hasTables := all || drift.Any(); {
	case hasTables && drift.Weekly:
		d.Add(Note, weekly+columns)
	case hasTables:
		d.Add(Note, "Drift is a significant difference, by an anytime-valid test."+columns)
	case drift.Weekly:
		d.Add(Note, weekly)
	}
	return d
}

// Period returns the days of a window of observations, or "" if its timestamps are empty.
func Period(from, until string) string {
	lastDay := utcDate(until, -time.Microsecond) // a window's end is exclusive
	if hasNoStart := from == until; hasNoStart {
		return humanize.Optional("until %s", lastDay)
	}
	return utcDate(from, 0) + " to " + lastDay
}

// CanRetarget reports whether fitting the target to the observations would change it. It would not if only values that
// the space lacks have drifted.
func CanRetarget(drift *api.Drift) bool {
	return len(drift.Pairs) > 0 || slices.ContainsFunc(drift.Factors, getsNewTarget)
}

func getsNewTarget(f api.FactorDrift) bool { return f.Drifted && !f.OnlyNew }

// addDriftTables adds the factors, pairs of factors and slices that have drifted, or else those that have not.
func addDriftTables(d *Document, drift *api.Drift, drifted bool) {
	addTable := func(caption string, labels ...string) *Table {
		header := append(labels, "target", "observed", "difference", "requested", "made", "evaluated", "new target")
		table := d.AddTable(caption, header...)
		table.Folded = !drifted
		return table
	}
	state := " without detected drift"
	if drifted {
		state = " that have drifted"
	}

	factors := addTable("Factors"+state, "factor", "level")
	for _, f := range drift.Factors {
		if f.Drifted == drifted {
			addFactorRows(factors, &f)
		}
	}

	if drifted { // the API lists no other pairs
		for _, p := range drift.Pairs {
			pair := addTable("The dependence between "+strings.Join(p.Factors, " and ")+
				" differs from the target, regardless of their own shares", "levels")
			for _, l := range p.Levels {
				pair.AddRow(driftRow(l.Target, l.Observed, l.Uses, l.Name)...)
			}
		}
	}

	tracked := addTable("Named or boosted slices"+state, "slice")
	for _, s := range drift.Slices {
		if s.Drifted == drifted {
			tracked.AddRow(driftRow(s.Target, s.Observed, s.Uses, s.Name)...)
		}
	}
}

// driftRow returns the labels, followed by the shares. uses has the shares of the same level or slice in the training
// and evaluation data.
func driftRow(target, observed float64, uses api.Uses, labels ...any) []any {
	return append(labels, target, observed, Difference(observed-target), uses.Requested, uses.Made, uses.Evaluated)
}

// addFactorRows adds a factor's levels, and then its values that match no level.
func addFactorRows(table *Table, f *api.FactorDrift) {
	name := f.Factor
	for _, l := range f.Levels {
		row := driftRow(l.Target, l.Observed, l.Uses, name, l.Level)
		if getsNewTarget(*f) {
			row = append(row, l.Next)
		}
		table.AddRow(row...)
		name = "" // only the first row names the factor
	}

	// An unmatched value has no target share. Rare ones share one row.
	rest := 0.0
	for _, v := range f.New {
		if share := v.Things / max(v.Things, f.Things); share > minUnmatchedShare {
			table.AddRow("", v.Value, "", share, Difference(share))
		} else {
			rest += share
		}
	}
	if rest > 0 {
		table.AddRow("", "(other)", "", rest, Difference(rest))
	}
}

// unmatchedValues names a factor's most frequent values that match no level, or returns "" if there are none. If their
// share is notable, it suggests how to extend the factor.
func unmatchedValues(f *api.FactorDrift) string {
	if len(f.New) == 0 {
		return ""
	}
	values := lists.Map(f.New, func(v api.NewValue) string {
		separator := "="
		if isOutOfRange(v.Value) {
			separator = " "
		}
		return f.Factor + separator + v.Value + " (" + countText(v.Things) + ")"
	})
	text := "Values that the space lacks: " + humanize.List(humanize.Abbreviate(values, maxUnmatchedValues))

	share := lists.SumOf(f.New, func(v api.NewValue) float64 { return v.Things / f.Things })
	if share <= minUnmatchedShare {
		return text
	}
	advice := "Add levels for them to "
	if isOutOfRange(f.New[0].Value) {
		advice = "Widen the edges of "
	}
	return fmt.Sprintf("%s. They are %s of %s, and no sample can show them. %s, and put the space.",
		text, humanize.Percent(share), f.Factor, advice+f.Factor)
}

// isOutOfRange reports whether a value stands for the numbers beyond a factor's edges, as "above 10" does.
func isOutOfRange(value string) bool {
	return strings.HasPrefix(value, "above ") || strings.HasPrefix(value, "below ")
}

// countText formats an observation count, rounding a fraction of a group up to one. The cap keeps it within an int64.
func countText(n float64) string { return humanize.Thousands(int64(math.Round(min(max(n, 1), 1e18)))) }

// utcDate returns the UTC date of a server timestamp plus an offset.
func utcDate(timestamp string, offset time.Duration) string {
	t, err := time.Parse(time.RFC3339Nano, timestamp)
	if err != nil {
		return timestamp
	}
	return t.Add(offset).UTC().Format(time.DateOnly)
}
