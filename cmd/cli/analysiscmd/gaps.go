package analysiscmd

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/server/report/describe"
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
		Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, campaign string) error {
			gaps, err := cmdutil.NewClient(cmd).Gaps(ctx, campaign)
			return cmdutil.ShowResult(cmd, gaps, err, func(w io.Writer, gaps *api.Gaps) {
				cmdutil.WriteDocument(w, describe.Gaps(gaps, false /* tilted */))
			})
		}),
	}
}
