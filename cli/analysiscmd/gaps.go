package analysiscmd

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
)

// GapsCommand returns `hone gaps`.
func GapsCommand() *cli.Command {
	return &cli.Command{
		Name:      "gaps",
		Usage:     "show a campaign's under-represented, failing, and rare but costly scenarios",
		ArgsUsage: "[CAMPAIGN]",
		Description: `Analyzes the campaign's samples and its newest model. The deployment distribution comes from
observations (hone observations push), or from the space's target if there are too few. The SQL view gaps
has the same data for every pair of levels, and hone report includes it.

Example:
   hone gaps loop`,
		Action: cmdutil.OnCampaign(func(c *cli.Context, campaign string) error {
			gaps, err := cmdutil.NewClient(c).Gaps(c.Context, campaign)
			return cmdutil.ShowResult(c, gaps, err, writeGaps)
		}),
	}
}

// writeGaps prints a summary line and three sections: the under-represented scenarios, the slices in which the model
// fails, and the rare but costly slices. gaps.Samples counts the campaign's training samples, and gaps.Examples the
// outcomes of its newest models that were searched for failures.
func writeGaps(w io.Writer, gaps *api.Gaps) {
	deployment := "as " + gaps.Space + " says"
	if len(gaps.Sources) > 0 {
		deployment = "as observed (source: " + humanize.Printable(humanize.List(gaps.Sources)) + ")"
	}

	fmt.Fprintf(w, "Deployment is %s. Campaign %s has %s training %s",
		deployment, gaps.Campaign, humanize.Thousands(gaps.Samples), humanize.Plural(gaps.Samples, "sample"))
	if gaps.Boosted > 0 {
		fmt.Fprintf(w, ", %s of them for failing slices", humanize.Percent(gaps.Boosted))
	}

	fmt.Fprintf(w, ".\n\nWhich scenarios are under-represented?\n")
	if len(gaps.Underrepresented) > 0 {
		cmdutil.WriteList(w, []string{"  slice", "deployment", "made", "evaluated"},
			gaps.Underrepresented, func(u api.Underrepresented) []string {
				return []string{
					"  " + humanize.Printable(u.Name),
					humanize.Percent(u.Deployment),
					cmdutil.Share(u.Made),
					cmdutil.Share(u.Evaluated),
				}
			})
	} else if gaps.Samples > 0 || gaps.Examples > 0 {
		fmt.Fprintln(w, "  None: every scenario seen in deployment has enough samples.")
	} else {
		fmt.Fprintln(w, "  No samples have been generated yet.")
	}

	fmt.Fprintf(w, "\nWhich combinations break the model?\n")
	for i, breaking := range gaps.Breaking {
		line := humanize.Optional("%s: ", breaking.Of) + breaking.Sentence
		if breaking.Uncertain {
			line += " Less certain."
		}
		fmt.Fprintf(w, "%3d. %s\n", i+1, humanize.Printable(line))
	}

	switch {
	case gaps.Examples == 0:
		fmt.Fprintln(w, "  Not known yet: the campaign has no outcomes of a sealed model to learn from.")
	case len(gaps.Breaking) == 0:
		fmt.Fprintf(w, "  None: %s has no slice with a significantly higher failure rate.\n",
			humanize.Printable(humanize.List(gaps.Models)))
	}

	fmt.Fprintf(w, "\nWhich are rare, but costly?\n")
	if len(gaps.Costly) == 0 {
		fmt.Fprintln(w, "  None known.")
		return
	}

	var rows [][]string
	for _, costly := range gaps.Costly {
		// Risk is the weight of a failure in this slice. A weight near 1 is not worth showing.
		risk := ""
		if costly.Risk >= 1.1 || costly.Risk <= .9 {
			risk = fmt.Sprintf("%.3g times", costly.Risk)
		}

		rows = append(rows, []string{
			"  " + humanize.Printable(costly.Name),
			humanize.Percent(costly.Deployment),
			humanize.Percent(costly.Rate),
			risk,
			fmt.Sprintf("%.1f", costly.PerThousand),
		})
	}

	rows = append(rows, []string{
		"  everything", "100%", humanize.Percent(gaps.Rate), "", fmt.Sprintf("%.1f", gaps.PerThousand),
	})
	cmdutil.WriteTable(w, []string{"  slice", "deployment", "fails", "a failure counts", "cost"}, rows)
	fmt.Fprintf(w, "  Failure rates are for deployment; the evaluation rows above oversample failures.\n")
	fmt.Fprintf(w, "  Cost: failures in the slice per 1,000 cases in deployment, weighted by the space's risks.\n")
}
