package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/report/describe"
)

func campaignForecastCommand() *cli.Command {
	return &cli.Command{
		Name:      "forecast",
		Usage:     "forecast the gain from more samples or money, by slice",
		ArgsUsage: "[CAMPAIGN]",
		Flags: []cli.Flag{
			&cli.Uint64Flag{
				Name:        "samples",
				Usage:       "forecast the effect of `N` more training samples",
				DefaultText: "1000",
			},
			flags.OptionalFloat("money", "forecast the effect of spending `X` more; the campaign must have a price",
				"the cost of the samples"),
		},
		Description: `Fits the learning curve err(n) = c + a·n^-b to the campaign's sealed model versions, for every slice
that the campaign has boosted, and extrapolates it with 90% intervals. MORE is the slice's number of
additional samples under the latest round's mixture; THEN is its predicted failure rate afterwards.

A slice has plateaued if even 1,000 samples of it alone would remove less than 5% of its failures,
or less than 0.5% of its rows. Costs are based on the samples so far and on the price in the
campaign document.

Examples:
   hone campaign forecast loop
   hone campaign forecast loop --money 100`,
		Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, name string) error {
			horizon := api.Ahead{Samples: cmd.Uint64("samples"), Money: cmd.Float("money")}
			switch {
			case cmd.IsSet("samples") && cmd.IsSet("money"):
				return usage.Errorf("%s takes --samples or --money, not both", cmd.FullName())
			case cmd.IsSet("samples") && (horizon.Samples < 1 || horizon.Samples >= sample.MaxQuota):
				return usage.Errorf("--samples must be from 1 to %d, not %d", sample.MaxQuota-1, horizon.Samples)
			case cmd.IsSet("money") && !(horizon.Money > 0 && horizon.Money <= loop.MaxMoney):
				return usage.Errorf("--money must be above 0, not %v", horizon.Money)
			}

			forecast, err := cmdutil.NewClient(cmd).Forecast(ctx, name, horizon)
			return cmdutil.ShowResult(cmd, forecast, err, writeForecast)
		}),
	}
}

func writeForecast(w io.Writer, f *api.Forecast) {
	if text := spentText(f.Spent); text != "" {
		cmdutil.Paragraph(w, "", text)
		fmt.Fprintln(w)
	}

	if len(f.Slices) == 0 {
		fmt.Fprintf(w, "Campaign %s learns from no model line, so there is no curve to extrapolate.\n",
			humanize.Printable(f.Campaign))
		return
	}

	d := describe.Forecast(f, f.Slices)
	fmt.Fprintln(w, humanize.Printable(d.Title)+":")
	cmdutil.WriteDocument(w, d)
	writePlateaus(w, f.Flat)
	writeUnlearnable(w, f.Slices, math.MaxInt) // the server limits the examples
}

// spentText describes what a campaign has spent, and whether money or samples limit it.
func spentText(spent *api.Spent) string {
	if spent == nil {
		return ""
	}

	text := costText(&spent.Cost)
	if moneyLimit := spent.Most; moneyLimit > 0 {
		limit := api.Cost{Money: &moneyLimit, Currency: spent.Currency}
		text += " of " + limit.Text()
	}

	if spent.Money != nil {
		text += " (" + humanize.Seconds(spent.GPUSeconds) + " of generator time)"
	} else {
		text += " of generator time"
	}

	text += fmt.Sprintf(" went into %s training and %s evaluation samples",
		humanize.Thousands(spent.Samples), humanize.Thousands(spent.Evaluation))
	// Binds names the limit that the campaign will reach first.
	if affordable, requested := spent.Pays, spent.Left; affordable != nil && requested != nil && *requested > 0 {
		text += fmt.Sprintf(
			"; the remaining budget pays for about %s more training samples, and the campaign requests %s: %s",
			humanize.Thousands(*affordable), humanize.Thousands(*requested), map[string]string{"money": "money is the limit", "samples": "the sample count is the limit"}[spent.Binds])
	}
	return text + "."
}

// writePlateaus lists the slices that have plateaued, with their past cost and the saving per round.
func writePlateaus(w io.Writer, list []api.FlatSlice) {
	for i, s := range list {
		if i == 0 {
			fmt.Fprint(w, "\nThese slices have not improved with more samples:\n")
		}

		text := fmt.Sprintf("%s: %s.", s.Name, s.Why)
		if s.Samples > 0 {
			text += fmt.Sprintf(" Since round %d, %s samples for this slice have cost %s.",
				s.Since, humanize.Thousands(s.Samples), s.Cost.Text())
		}
		if peakQuota, latestQuota := s.Most, s.Latest; peakQuota > latestQuota {
			text += fmt.Sprintf(" Round %d generated %s and the latest round %s, which saves about %s per round.",
				s.MostRound, humanize.Thousands(peakQuota), humanize.Thousands(latestQuota), s.Saved.Text())
		}
		cmdutil.Paragraph(w, "   ", text)
	}
}

// writeUnlearnable lists the slices that look unlearnable, each with some failures to inspect.
func writeUnlearnable(w io.Writer, list []api.SliceForecast, maxExamples int) {
	for _, s := range list {
		if s.Outlook != loop.Unlearnable {
			continue
		}
		cmdutil.NewParagraph(w, s.Sentence)
		for _, e := range lists.Head(s.Examples, maxExamples) {
			example := joinWords(e.EvalSet, e.Example, cmp.Or(e.URI, e.Sample))
			fmt.Fprintf(w, "   %s\n", humanize.Printable(example))
		}
	}
}

// Limits for `campaign show`: the number of slices, and the number of failures per unlearnable slice.
const (
	shownOutlooks = 8
	shownFailures = 3
)

// writeOutlook prints the forecast in `campaign show`. It omits slices without a learning curve.
func writeOutlook(w io.Writer, f *api.Forecast) {
	if text := spentText(f.Spent); text != "" {
		cmdutil.NewParagraph(w, text)
	}

	var shown []api.SliceForecast
	for _, s := range f.Slices {
		if s.Now != nil && (len(shown) < shownOutlooks || s.Outlook == loop.Unlearnable) {
			shown = append(shown, s)
		}
	}

	if d := describe.Forecast(f, shown); d != nil {
		d.Add(describe.Paragraph, "Details: hone campaign forecast "+f.Campaign)
		cmdutil.WriteSection(w, d)
	}
	writePlateaus(w, f.Flat)
	writeUnlearnable(w, shown, shownFailures)
}
