package report

import (
	"fmt"
	"math"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/roundnote"
	"hone/server/report/describe"
)

// The sections that consist of text and tables only. A document is nil if the report has no such section.

// AccuracyTables returns the data of the accuracy charts. Like them, it has intervals only without a control.
func (p *page) AccuracyTables() *describe.Document {
	d := new(describe.Document)
	for _, s := range p.Accuracy {
		table := d.AddTable(s.Name, "model version", "samples", "accuracy", "95 % interval", "rows")
		for _, point := range s.Campaign {
			interval := ""
			if p.Control == nil {
				interval = humanize.Percent(point.Lower) + " to " + humanize.Percent(point.Upper)
			}
			table.AddRow(point.ModelVersion, point.Samples, point.Accuracy, interval, point.Rows)
		}
		if p.Control == nil {
			continue
		}
		for _, point := range s.Control {
			table.AddRow(p.Control.Name+": "+point.ModelVersion, point.Samples, point.Accuracy, "", point.Rows)
		}
	}
	return d
}

// Findings returns the tilt, the advice and the gaps.
func (p *page) Findings() []*describe.Document {
	tilted := p.Tilt != nil || (p.GateTilt != nil && p.GateTilt.Tilted > 0)
	advice := p.Advice
	if p.experiment != nil { // its description has the advice
		advice = nil
	}
	return []*describe.Document{
		describe.Tilt(p.Tilt, describe.TiltOptions{Round: "the latest round", MaxStrata: math.MaxInt}),
		describe.Advice(advice, math.MaxInt),
		describe.Gaps(&p.Gaps, tilted),
	}
}

// TwinTest returns the comparison of real and synthetic failures.
func (p *page) TwinTest() *describe.Document { return describe.Twins(p.Twins) }

// DampedSlices returns the slices that the latest round damps or quarantines.
func (p *page) DampedSlices() *describe.Document { return describe.Damped(p.Damped) }

// Outlook returns the latest round's notes, and the forecast if any slice has enough outcomes for one.
func (p *page) Outlook() []*describe.Document {
	notes := roundnote.Show(p.Notes, p.codedNotes, roundnote.Context{Tilted: p.Tilt != nil, HasControl: p.Control != nil})
	documents := []*describe.Document{describe.List("notes", "Notes on the latest round", notes)}
	if slices.ContainsFunc(p.Forecast.Slices, func(s api.SliceForecast) bool { return s.Now != nil }) {
		documents = append(documents, describe.Forecast(&p.Forecast, p.Forecast.Slices))
	}
	return documents
}

// Checks returns the drift, the gates, the alignment and the cost.
func (p *page) Checks() []*describe.Document {
	return []*describe.Document{
		describe.Drift(&p.Drift, true /* all */),
		p.describeGates(),
		describeAlignment(p.Alignment),
		p.describeCost(),
	}
}

func (p *page) describeGates() *describe.Document {
	if p.experiment != nil && p.Campaign.Rejected == 0 {
		return nil
	}
	d := describe.New("gates", "Gates")
	d.Add(describe.Note,
		"All attempts, for training and evaluation. A rejected sample is generated again with a different seed.")
	addRates := func(label string, rates []PassRate) {
		table := d.AddTable("By "+label, label, "attempts", "rejected", "passed")
		for _, r := range lists.Head(rates, maxRows) {
			row := []any{r.Name, r.Attempts, r.Rejected}
			if r.Attempts > 0 {
				row = append(row, r.Rate)
			}
			table.AddRow(row...)
		}
	}
	addRates("gate", p.Gates)
	addRates("worker", p.Workers)
	addRates("slice", p.Slices)

	held := d.AddTable(
		"Workers that were held (cordoned), manually or because their samples were worse than those of other workers",
		"worker", "since", "until", "doubtful samples", "why")
	for _, h := range p.Held {
		held.AddRow(h.Worker, humanize.UTC(h.Since), humanize.UTC(h.Until), h.Doubtful, h.Why)
	}
	return d
}

func describeAlignment(a *Alignment) *describe.Document {
	if a == nil {
		return nil
	}
	d := describe.New("alignment", "Alignment with "+a.Reference)
	d.Addf(describe.Note, "The maximum mean discrepancy (MMD) between the pixels of each round's training images and "+
		"%s. Samples count by their importance weights, so a boost alone is no difference. A round differs if its "+
		"images look different, or if the reference does not follow the space's target; about 1%% of rounds differ by "+
		"chance. No sample is rejected for it.", humanize.Count(a.References, "reference image"))

	table := d.AddTable("", "round", "images", "effective", "MMD²", "threshold", "result")
	for _, r := range a.Rounds {
		result := "no difference found"
		if r.Differs {
			result = "differs"
		}
		table.AddRow(r.Round, int64(r.Samples), fmt.Sprintf("%.0f", r.Effective),
			fmt.Sprintf("%.4f", r.MMD), fmt.Sprintf("%.4f", r.Threshold), result)
	}
	return d
}

func (p *page) describeCost() *describe.Document {
	cost := &p.Cost
	price := loop.Price{Currency: cost.Currency}
	money := func(amount float64) string {
		if cost.Price == 0 {
			return ""
		}
		return price.Amount(amount)
	}

	d := describe.New("cost", "Cost")
	if total := p.Total; total != nil && total.Money != nil {
		d.Addf(describe.Paragraph, "The campaign took %s of generator time, summed over all slots, and cost %s.",
			humanize.Seconds(total.GPUSeconds), total.Text())
	} else if total != nil {
		d.Addf(describe.Paragraph, "The campaign took %s of generator time, summed over all slots.",
			humanize.Seconds(total.GPUSeconds))
	}

	if len(cost.ByRound) == 0 {
		d.Add(describe.Note, "No sample has been committed.")
	} else {
		d.Addf(describe.Note,
			"The tables cover only its committed samples, without loading or rejected attempts: %s%s%s. "+
				"Training samples took %s.",
			humanize.Seconds(cost.Seconds), humanize.Optional(", or %s", money(cost.Money)),
			humanize.Optional(" at %s an hour", money(cost.Price)), humanize.Seconds(cost.Training))
	}

	addShares := func(caption, label string, shares []CostShare) {
		table := d.AddTable(caption, label, "samples", "time", "cost")
		for _, s := range shares {
			table.AddRow(s.Name, s.Samples, humanize.Seconds(s.Seconds), money(s.Money))
		}
	}
	addShares("By round, evaluation samples included", "round", cost.ByRound)
	if !p.OnlyBase() {
		addShares("By component, training samples only", "spent on", cost.BySlice)
	}

	usage := d.AddTable("Usage, rejected samples included", "usage", "amount", "cost")
	for _, u := range p.Campaign.Usage {
		usage.AddRow(u.Name, u.Amount, u.CostText())
	}
	return d
}
