package campaigncmd

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

func suspectsCommand() *cli.Command {
	return &cli.Command{
		Name:      "suspects",
		Usage:     "list possibly mislabelled failures in quarantined, damped or seemingly unlearnable slices",
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: `More samples have not improved these slices, which can mean either wrong labels or a hard slice. For
each slice, lists failures of the newest sealed model version, one per group, highest loss first.
Each failure has a location: the posted uri, or the server path of a generated sample. N defaults to
the latest round.

Examples:
   hone round suspects loop
   hone round suspects loop 3 --top 50 --output json
   hone round suspects loop --where 'light=low & glove=yes'`,
		Flags: []cli.Flag{
			flags.Int("top", 20, "list at most `N` failures per slice"),
			flags.String("where",
				"list this `SLICE` instead, even if it is not damped, such as 'light=low & glove=yes'"),
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if top := cmd.Int("top"); top < 1 || top > 1000 {
				return usage.Errorf("--top must be from 1 to 1000, not %d", top)
			}
			name, n, err := latestRoundArguments(ctx, cmd)
			if err != nil {
				return err
			}
			s, err := cmdutil.NewClient(cmd).Suspects(ctx, name, n, cmd.Int("top"), cmd.String("where"))
			return cmdutil.ShowResult(cmd, s, err, writeSuspects)
		},
	}
}

func writeSuspects(w io.Writer, s *api.Suspects) {
	if len(s.Slices) == 0 {
		fmt.Fprintf(w, "Round %d of campaign %s has no slice that is quarantined, damped or seemingly unlearnable.\n",
			s.Round, humanize.Printable(s.Campaign))
		return
	}

	for i := range s.Slices {
		if i > 0 {
			fmt.Fprintln(w)
		}
		writeSuspectSlice(w, &s.Slices[i])
	}
	if s.LeftOut > 0 {
		fmt.Fprintf(w, "\nAnd %s more.\n", cmdutil.CountNoun(s.LeftOut, "slice"))
	}
}

// writeSuspectSlice prints why a slice is suspect, and its failures. A slice that more samples do not improve is damped
// (its value to the policy is multiplied by Damping, which is otherwise 1), or is quarantined.
func writeSuspectSlice(w io.Writer, s *api.SuspectSlice) {
	sentence := s.Sentence
	switch {
	case sentence != "": // the server's explanation takes precedence
	case s.Quarantined:
		sentence = s.Name + " is in quarantine."
	case s.Damping < 1:
		sentence = s.Name + " is damped to " + humanize.Percent(s.Damping) + "."
	default:
		sentence = s.Name + " is not damped."
	}

	cmdutil.Paragraph(w, "", sentence)
	switch {
	case s.ModelVersion == "":
		fmt.Fprintf(w, "   no version of %s is sealed yet\n", humanize.Printable(s.ModelLine))
		return
	case len(s.Examples) == 0:
		fmt.Fprintf(w, "   %s has no failures in this slice\n", humanize.Printable(s.Learned()))
		return
	}

	fmt.Fprintf(w, "   %s of %s failed; review these:\n",
		cmdutil.CountNoun(s.Failures, "group"), humanize.Printable(s.Learned()))

	cmdutil.WriteList(w, []string{"EVAL SET", "EXAMPLE", "LOSS", "OPEN"}, s.Examples, func(e api.Failure) []string {
		loss := ""
		if e.Loss != nil {
			loss = fmt.Sprintf("%.4g", *e.Loss)
		}
		return []string{e.EvalSet, failureName(&e), loss, failureLocation(&e)}
	})
}

// failureName returns a failure's display name. A sample that was posted only by its digest has that digest in both
// Example and Sample, so it is shown by Made, its name in the campaign.
func failureName(f *api.Failure) string {
	if f.Made != "" && f.Example == f.Sample {
		return f.Made
	}
	return f.Example + humanize.Optional("/%s", f.Object)
}

// failureLocation returns the URI posted with a failure, or else the sample's path on the server.
func failureLocation(f *api.Failure) string {
	if f.URI == "" && f.Sample != "" {
		return "/v1/samples/" + f.Sample
	}
	return f.URI
}
