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

func writeGaps(w io.Writer, g *api.Gaps) {
	deployment := "as " + g.Space + " says"
	if len(g.Sources) > 0 {
		deployment = "as observed (source: " + humanize.Printable(humanize.List(g.Sources)) + ")"
	}

	fmt.Fprintf(w, "Deployment is %s. Campaign %s has %s training %s",
		deployment, g.Campaign, humanize.Thousands(g.Samples), humanize.Plural(g.Samples, "sample"))
	if g.Boosted > 0 {
		fmt.Fprintf(w, ", %s of them for failing slices", humanize.Percent(g.Boosted))
	}

	fmt.Fprintf(w, ".\n\nWhich scenarios are under-represented?\n")
	if len(g.Underrepresented) > 0 {
		cmdutil.WriteList(w, []string{"  slice", "deployment", "made", "evaluated"},
			g.Underrepresented, func(u api.Underrepresented) []string {
				return []string{
					"  " + humanize.Printable(u.Name),
					humanize.Percent(u.Deployment),
					cmdutil.Share(u.Made),
					cmdutil.Share(u.Evaluated),
				}
			})
	} else if g.Samples > 0 || g.Examples > 0 {
		fmt.Fprintln(w, "  None: every scenario seen in deployment has enough samples.")
	} else {
		fmt.Fprintln(w, "  No samples have been generated yet.")
	}

	fmt.Fprintf(w, "\nWhich combinations break the model?\n")
	for i, b := range g.Breaking {
		line := humanize.Optional("%s: ", b.Of) + b.Sentence
		if b.Uncertain {
			line += " Less certain."
		}
		fmt.Fprintf(w, "%3d. %s\n", i+1, humanize.Printable(line))
	}

	switch {
	case g.Examples == 0:
		fmt.Fprintln(w, "  Not known yet: the campaign has no outcomes of a sealed model to learn from.")
	case len(g.Breaking) == 0:
		fmt.Fprintf(w, "  None: %s has no slice with a significantly higher failure rate.\n",
			humanize.Printable(humanize.List(g.Models)))
	}

	fmt.Fprintf(w, "\nWhich are rare, but costly?\n")
	if len(g.Costly) == 0 {
		fmt.Fprintln(w, "  None known.")
		return
	}

	var rows [][]string
	for _, k := range g.Costly {
		risk := ""
		if k.Risk >= 1.1 || k.Risk <= .9 {
			risk = fmt.Sprintf("%.3g times", k.Risk)
		}

		rows = append(rows, []string{
			"  " + humanize.Printable(k.Name),
			humanize.Percent(k.Deployment),
			humanize.Percent(k.Rate),
			risk,
			fmt.Sprintf("%.1f", k.PerThousand),
		})
	}

	rows = append(rows, []string{
		"  everything", "100%", humanize.Percent(g.Rate), "", fmt.Sprintf("%.1f", g.PerThousand),
	})
	cmdutil.WriteTable(w, []string{"  slice", "deployment", "fails", "a failure counts", "cost"}, rows)
	fmt.Fprintf(w, "  Failure rates are for deployment; the evaluation rows above oversample failures.\n")
	fmt.Fprintf(w, "  Cost: failures in the slice per 1,000 cases in deployment, weighted by the space's risks.\n")
}
