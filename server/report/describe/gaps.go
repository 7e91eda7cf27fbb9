package describe

import (
	"fmt"

	"hone/api"
	"hone/internal/humanize"
)

// Gaps describes a campaign's under-represented scenarios, the slices in which its model fails, and the rare but costly
// ones. If tilted is set, it omits the first: a tilt makes scenarios rare on purpose.
func Gaps(gaps *api.Gaps, tilted bool) *Document {
	if gaps.Campaign == "" {
		return nil
	}

	d := New("gaps", "Gaps")
	deployment := "as " + gaps.Space + " says"
	if len(gaps.Sources) > 0 {
		deployment = "as observed (source: " + humanize.List(gaps.Sources) + ")" +
			humanize.Optional(", %s", Period(gaps.From, gaps.Until))
	}
	boosted := ""
	if gaps.Boosted > 0 {
		boosted = ", " + humanize.Percent(gaps.Boosted) + " of them for failing slices"
	}
	d.Addf(Paragraph, "Deployment is %s. Campaign %s has %s training %s%s.%s", deployment, gaps.Campaign,
		humanize.Thousands(gaps.Samples), humanize.Plural(gaps.Samples, "sample"), boosted,
		humanize.Optional(" Failures are those of %s.", humanize.List(gaps.Models)))

	d.Add(Heading, "Which scenarios are under-represented?")
	switch {
	case tilted:
		d.Add(Item, "Not listed: sample scores tilt this campaign, so Hone made some scenarios rare on purpose.")
	case len(gaps.Underrepresented) > 0:
		table := d.AddTable("", "slice", "share of deployment", "of training samples", "of evaluated examples")
		for _, u := range gaps.Underrepresented {
			table.AddRow(u.Name, u.Deployment, u.Made, u.Evaluated)
		}
	case gaps.Samples > 0 || gaps.Examples > 0:
		d.Add(Item, "None: every scenario seen in deployment has enough samples.")
	default:
		d.Add(Item, "No samples have been generated yet.")
	}

	d.Add(Heading, "Which combinations break the model?")
	if gaps.Examples == 0 {
		d.Add(Item, "Not known: only the outcomes of sealed models that the campaign learns from are examined "+
			"for failing and costly slices, and it has none.")
		return d
	}
	if len(gaps.Breaking) == 0 {
		d.Add(Item, "None: no slice has a significantly higher failure rate.")
	}
	for i, breaking := range gaps.Breaking {
		line := humanize.Optional("%s: ", breaking.Of) + breaking.Sentence
		if breaking.Uncertain {
			line += " Less certain."
		}
		d.Addf(Item, "%d. %s", i+1, line)
	}

	addCostlySlices(d, gaps)
	return d
}

func addCostlySlices(d *Document, gaps *api.Gaps) {
	d.Add(Heading, "Which are rare, but costly?")
	if len(gaps.Costly) == 0 {
		d.Add(Item, "None found.")
		return
	}

	table := d.AddTable("", "slice", "share of deployment", "fails", "risk weight", "cost per 1,000")
	for _, costly := range gaps.Costly {
		risk := ""
		if costly.Risk >= 1.1 || costly.Risk <= .9 { // a weight near 1 is not worth showing
			risk = fmt.Sprintf("%.3g times", costly.Risk)
		}
		table.AddRow(costly.Name, costly.Deployment, costly.Rate, risk, fmt.Sprintf("%.1f", costly.PerThousand))
	}
	table.AddRow("everything", "100%", gaps.Rate, "", fmt.Sprintf("%.1f", gaps.PerThousand))
	d.Add(Note, "Failure rates are for deployment; the evaluation rows above oversample failures. "+
		"Cost: failures in the slice per 1,000 cases in deployment, weighted by the space's risks.")
}
