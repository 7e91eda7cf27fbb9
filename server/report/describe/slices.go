package describe

import (
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/humanize"
)

// Twins compares the failure rates of slices on real examples and on synthetic samples.
func Twins(twins []api.Twin) *Document {
	if len(twins) == 0 {
		return nil
	}
	failures := func(rate, rows float64) string {
		if rows == 0 {
			return "no rows"
		}
		return fmt.Sprintf("%s of %.0f", humanize.Percent(rate), rows)
	}

	d := New("twins", "Real and synthetic failures compared")
	table := d.AddTable("", "slice", "real failures", "synthetic failures", "result")
	for _, t := range twins {
		name := t.Name + humanize.Optional(" (%s)", t.Of)
		table.AddRow(name, failures(t.RealRate, t.RealRows), failures(t.SyntheticRate, t.SyntheticRows), t.Verdict)
	}
	d.Add(Note, "Each slice fails on real examples. If synthetic samples of it do not fail, the generator lacks what "+
		"makes the real examples hard: fix the generator, since more samples will not help.")
	return d
}

// Damped lists the slices whose boost is reduced (damped) or suspended (quarantined). A decision's memory has all
// slices that were boosted at some time; one that is not quarantined is damped if it has a Sentence.
func Damped(memory []api.Memory) *Document {
	var items []string
	for _, m := range memory {
		state := "damped to " + humanize.Percent(m.Damping)
		if m.Quarantined {
			state = "quarantined"
		} else if m.Sentence == "" {
			continue
		}
		items = append(items, fmt.Sprintf(
			"%s: %s; since round %d it has received %s, including this round's. %s",
			m.Name, state, m.Since, humanize.Count(m.Samples, "sample"), Reword(m.Sentence)))
	}
	return List("damped", "Damped or quarantined", items)
}

// Forecast describes the failure rates of the shown slices: now, after their part of the forecast's further samples,
// and after 1,000 samples of each slice alone.
func Forecast(f *api.Forecast, shown []api.SliceForecast) *Document {
	if len(shown) == 0 {
		return nil
	}
	d := New("ahead", "Expected gain from the next "+humanize.Thousands(f.More)+" samples")
	if f.Cost != nil {
		d.Title += " (about " + f.Cost.Text() + ")"
	}

	// If the slices belong to several models, each row names its model. Learned gives the model line, task and metric.
	severalModels := slices.ContainsFunc(shown, func(s api.SliceForecast) bool {
		return s.Learned() != shown[0].Learned()
	})
	caption := "Failure rates"
	if !severalModels {
		caption += " of " + shown[0].Learned()
	}
	table := d.AddTable(caption,
		"slice", "samples", "more", "outlook", "failure rate", "predicted rate", "gain, points", "after 1,000 targeted")
	for _, s := range shown {
		name := s.Name
		if severalModels {
			name += " (" + s.Learned() + ")"
		}
		samples := humanize.Thousands(s.Samples)
		if s.Estimated {
			samples = "about " + samples
		}

		row := []any{name, samples, "+" + humanize.Thousands(s.More), s.Outlook}
		if hasCurve := s.Now != nil && s.Then != nil && s.Gain != nil && s.Best != nil; hasCurve {
			gain := fmt.Sprintf("%.2f (%.2f to %.2f)", 100*s.Gain.Expected, 100*s.Gain.Lower, 100*s.Gain.Upper)
			row = append(row, s.Now.Expected, s.Then.Expected, gain, Interval(s.Best))
		}
		table.AddRow(row...)
	}

	d.Add(Note, "An extrapolation, with 90% intervals: it assumes that failure rates keep following the power law "+
		"fitted to the sealed model versions. The outlook is for the best case: 1,000 samples targeted at the slice.")
	return d
}
