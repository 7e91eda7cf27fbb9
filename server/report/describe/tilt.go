package describe

import (
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/lists"
)

// Limits on the tables of a tilt.
const (
	tiltExtremes = 8 // rising levels, and as many falling ones
	// FewStrata is the number of strata that suits a screen.
	FewStrata = 12
)

// DrawingProbability qualifies the probabilities of a tilt, wherever they are shown.
const DrawingProbability = "They are not shares of the samples: they apply to the base, before constraints. " +
	"For a conditional factor, they are conditional on the factor being present."

// TiltOptions adapt [Tilt] to the place where it is shown.
type TiltOptions struct {
	// Round names the tilt's round within a sentence, such as "the latest round".
	Round string
	// MaxStrata limits the table of strata to those that change most.
	MaxStrata int
	// Links optionally returns the URLs of a level's stratum and of its samples.
	Links func(api.TiltedLevel) (stratumURL, levelURL string)
}

// Tilt describes which levels the sample scores made more or less likely in a round.
func Tilt(t *api.Tilt, o TiltOptions) *Document {
	if t == nil {
		return nil
	}
	names := func(l api.TiltedLevel) (stratum, level Cell) {
		stratum.Text = l.Stratum
		level.Text = l.Factor + "=" + l.Level
		if o.Links != nil {
			stratum.URL, level.URL = o.Links(l)
		}
		return stratum, level
	}

	d := New("tilt", "Levels favoured by the sample scores")
	d.Add(Paragraph, t.Sentence)
	caption := "Drawing probabilities in " + o.Round
	levels := d.AddTable(caption+", of the levels that changed most",
		"level", "untilted", "tilted", "mean score percentile")
	for _, l := range t.Extremes(tiltExtremes) {
		_, level := names(l)
		levels.AddRow(level, l.From, l.To, fmt.Sprintf("%.0f", 100*l.Rank))
	}

	within := slices.Clone(t.Within)
	omitted := len(within) - o.MaxStrata
	if omitted > 0 {
		lists.SortByDescending(within, func(l api.TiltedLevel) float64 { return l.To - l.From })
	}
	strata := d.AddTable(caption+", within each level of "+t.By,
		"within", "favours more than others", "untilted", "tilted")
	for _, l := range lists.Head(within, o.MaxStrata) {
		stratum, level := names(l)
		strata.AddRow(stratum, level, l.From, l.To)
	}
	strata.Folded = len(strata.Rows) > FewStrata
	if omitted > 0 {
		d.Addf(Note, "And %d more that change less; the SQL table tilts lists them all.", omitted)
	}

	d.Add(Note, "Untilted and tilted are the probabilities of drawing a level, "+
		"without and with the influence of the sample scores. "+DrawingProbability)
	return d
}

// Advice describes the ranges of a space that look too wide or too narrow. If more than maxExplained are too narrow, a
// table replaces their sentences and edits.
func Advice(a *api.Advice, maxExplained int) *Document {
	if a == nil {
		return nil
	}
	span := func(low, high float64) string { return fmt.Sprintf("%g to %g", low, high) }

	d := New("advice", "Advice on the space")
	wide := d.AddTable("", "too wide", "range", "narrow it to", "preferred values that it keeps")
	for _, r := range a.Wide {
		wide.AddRow(r.Factor, span(r.PresentLow, r.PresentHigh), span(r.Low, r.High), r.Share)
	}

	if len(a.Narrow) > maxExplained {
		narrow := d.AddTable("", "piles up at an end", "change it to")
		for _, r := range a.Narrow {
			narrow.AddRow(r.Factor, span(r.Low, r.High))
		}
		d.Add(Note, "Extend a range only if the generator supports such values. The report lists the edits.")
	} else {
		for _, r := range a.Narrow {
			d.Add(Paragraph, r.Sentence)
			for _, edit := range r.Edits {
				d.Addf(Code, "line %d:  %s", edit.Line, edit.Text)
			}
		}
	}

	d.Add(Paragraph, a.CameraSentence(), a.Apply)
	return d
}
