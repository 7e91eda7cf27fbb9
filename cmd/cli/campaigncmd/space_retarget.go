package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/server/report/describe"
)

// SpaceRetargetCommand returns `hone space retarget`.
func SpaceRetargetCommand() *cli.Command {
	return &cli.Command{
		Name:      "retarget",
		Usage:     "create the next version of a space with its target fitted to observations",
		ArgsUsage: "NAME",
		Flags: slices.Concat([]cli.Flag{
			flags.StringWithDefault("from", "observations", "the data to fit the target to: `observations`"),
		}, cmdutil.ObservationFlags(), cmdutil.WithAuditFlags(
			flags.Bool("approve", "approve the change, for a space with approve: required"),
		)),
		Description: `Factors that have drifted get their observed shares, shrunk towards the old shares if there are few
observations. If the dependence between two factors has drifted, the later factor gets shares for
each level of the earlier one (key given). The rest of the document is unchanged. Campaigns with
follow_target: true use the new target from their next round on; switch other campaigns with hone
campaign space. Campaigns with follow_deployment need no retarget.

The period and the test are those of hone space drift: by default, the newest week. If deployment
has changed within that week, only the days since then give the shares.

Example:
   hone space retarget shapes --from observations --since 30d`,
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			if from := cmd.String("from"); from != "observations" {
				return usage.Errorf("--from is observations, not %q", from)
			}

			audit := cmdutil.AuditInfo(cmd)
			out, err := cmdutil.NewClient(cmd).Retarget(ctx, name, api.Retarget{
				Since:   cmd.String("since"),
				Source:  cmd.String("source"),
				Approve: cmd.Bool("approve"),
				Because: api.Because{Author: audit.Author, Reason: audit.Reason},
			})
			return cmdutil.ShowResult(cmd, out, err, func(w io.Writer, out *api.Retargeted) {
				writeText(w, out.Diff)
				cmdutil.Paragraph(w, "", out.Note)

				unfitted := slices.Collect(strings.Lines(out.Unfitted))
				cmdutil.WriteSection(w, describe.List("unfitted", "Not followed", unfitted))
				fmt.Fprintln(w)
				fmt.Fprint(w, humanize.Optional("Fitted to the observations, %s.\n", describe.Period(out.From, out.Until)))
				if out.Waits {
					fmt.Fprintf(w,
						"Nothing was changed: the space requires approval. Repeat the command with --approve.\n")
					return
				}

				writeSpacePut(w, &api.SpacePut{Put: out.Put, Campaigns: out.Campaigns})
			})
		}),
	}
}

// adoptSpaceCommand switches a campaign to another version of its space.
func adoptSpaceCommand() *cli.Command {
	return &cli.Command{
		Name:      "space",
		Usage:     "switch a campaign to another version of its space from its next round on",
		ArgsUsage: "NAME SPACE[@VERSION]",
		Description: `VERSION defaults to the latest, and may have other factors, levels, ranges and shares. The campaign
keeps its dataset and its evidence, and decided rounds keep their version. An experiment's arm accepts
only other shares. Repeating the command has no effect.

Example:
   hone campaign space loop shapes@4 --reason "the night shift began"`,
		Flags: cmdutil.WithAuditFlags(
			flags.String("retired-samples", "the `CHOICE` for the samples of retired levels in later dataset versions: keep or drop"),
		),
		Action: cmdutil.TwoArgs("NAME", "SPACE", func(
			ctx context.Context, cmd *cli.Command, campaign, versioned string,
		) error {
			space, version, err := usage.ParseVersioned(versioned)
			if err != nil {
				return err
			}

			current, err := cmdutil.NewClient(cmd).Campaign(ctx, campaign)
			if err != nil {
				return err
			}
			if name := humanize.Unversioned(current.Space); name != space {
				return usage.Errorf("campaign %s uses space %s, not %s", campaign, name, space)
			}

			current, err = cmdutil.NewClient(cmd).AdoptSpace(ctx, campaign, api.AdoptSpace{
				RetiredSamples: cmd.String("retired-samples"),
				Version:        version,
				Steer:          cmdutil.AuditInfo(cmd),
			})
			return cmdutil.ShowResult(cmd, current, err, writeCampaign)
		}),
	}
}

// writeTargetChange describes how a round's target differs from the previous round's.
func writeTargetChange(w io.Writer, d *api.Decision) {
	if len(d.Moved) == 0 {
		return
	}

	// The moved levels of a factor are consecutive, and form one clause: "light: low from 10% to 20%, high from ...".
	var byFactor []string
	factor := ""
	for _, m := range d.Moved {
		if m.Factor != factor {
			factor = m.Factor
			byFactor = append(byFactor, factor+": ")
		} else {
			byFactor[len(byFactor)-1] += ", "
		}
		byFactor[len(byFactor)-1] += fmt.Sprintf("%s from %s to %s",
			m.Level, humanize.Percent(m.From), humanize.Percent(m.To))
	}

	cmdutil.Paragraphf(w, "",
		"The target has changed since the previous round (space version %d). The base and the samples drawn from the target use the new one. %s.",
		d.SpaceVersion, strings.Join(byFactor, "; "))
}
