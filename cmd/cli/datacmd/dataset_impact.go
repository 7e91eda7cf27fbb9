package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/loop"
)

func datasetImpactCommand() *cli.Command {
	return &cli.Command{
		Name:      "impact",
		Usage:     "compare the models that were trained on two dataset versions, slice by slice",
		ArgsUsage: "A[@VERSION] B[@VERSION]",
		Flags: []cli.Flag{
			flags.String("model", "include only versions of this model `LINE`"),
			cmdutil.EvalSetFlag(realByDefault),
			allSlicesFlag(),
		},
		Description: `Uses the sealed models that are recorded as trained on either version. hone.Run in Python records
that automatically; hone model trained-on does it manually. To compare two model versions,
use hone model compare.

Example:
   hone dataset impact loop@3 loop@4`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			name, version, second, err := twoVersions(ctx, cmd)
			if err != nil {
				return err
			}
			d, err := cmdutil.RetryingClient(cmd).DatasetImpact(ctx, name, version, api.ImpactOptions{
				With:       second,
				Line:       cmd.String("model"),
				EvalSet:    cmd.String("eval-set"),
				PreferReal: true,
			})
			return cmdutil.ShowResult(cmd, d, err, func(w io.Writer, d *api.DatasetImpact) {
				cmdutil.WriteFields(w,
					d.A, "trained "+humanize.List(d.Models[0]),
					d.B, "trained "+humanize.List(d.Models[1]),
					"evaluation set", describeExamples(d),
				)
				cmdutil.WriteOptional(w, "\n%s\n", d.Verdict)

				// With one model per version, an interval would omit the variation between runs.
				hasRuns := len(d.Models[0])+len(d.Models[1]) > 2
				writeImpact(w, d, cmd.Bool("all"), hasRuns)
			})
		},
	}
}

// impactRows is the maximum number of differing slices shown.
const impactRows = 15

const realByDefault = "real examples, if there are any"

func allSlicesFlag() cli.Flag {
	return flags.Bool("all", "also show slices with no significant difference")
}

// describeExamples names a comparison's evaluation set, the origin of its examples, and whether they are paired.
func describeExamples(d *api.DatasetImpact) string {
	text := d.EvalSet
	if text == loop.NoEvalSet {
		text = "unnamed"
	}
	text += humanize.Optional(" (%s examples)", verdicts.OriginText(d.Origin))
	if !d.Paired {
		text += ", but different examples: not paired"
	}
	return text
}

// writeImpact writes a comparison's table of slices, and its notes. The server reports failure rates, and the table
// shows accuracies.
func writeImpact(w io.Writer, d *api.DatasetImpact, showAll, showIntervals bool) {
	fmt.Fprintln(w)

	var insignificant []api.ImpactSlice
	omitted := 0
	var rows [][]string
	for _, slice := range append([]api.ImpactSlice{d.Everything}, d.Slices...) {
		// The first row, for all examples, is always shown. Without --all, only the first slices that differ follow it.
		switch {
		case showAll, len(rows) == 0:
		case !slice.Differs:
			insignificant = append(insignificant, slice)
			continue
		case len(rows) > impactRows:
			omitted++
			continue
		}

		gain := cmdutil.Points(-slice.Difference.Expected)
		if showIntervals {
			gain = cmdutil.Gain(slice.Difference)
		}

		rows = append(rows, []string{
			slice.Name,
			humanize.Thousands(slice.Examples),
			humanize.Percent(1 - slice.A),
			humanize.Percent(1 - slice.B),
			gain,
		})
	}

	cmdutil.WriteTable(w, []string{"slice", "examples", d.A + " accuracy", d.B + " accuracy", "gain"}, rows)
	if omitted > 0 {
		fmt.Fprintf(w, "\n%d more slices differ", omitted)
	}
	if len(insignificant) > 0 {
		fmt.Fprint(w, "\n", describeInsignificant(insignificant))
	}
	if omitted+len(insignificant) > 0 {
		fmt.Fprint(w, " (--all shows them)\n")
	}

	for _, note := range d.Notes {
		cmdutil.NewParagraph(w, note)
	}
}

// describeInsignificant names the largest fall, because in a small slice even a complete loss is not significant.
func describeInsignificant(all []api.ImpactSlice) string {
	text := "The difference is not significant in " + humanize.Count(len(all), "slice")
	worst := slices.MaxFunc(all, func(a, b api.ImpactSlice) int { return cmp.Compare(a.B-a.A, b.B-b.A) })
	if worst.B <= worst.A {
		return text
	}
	return fmt.Sprintf("%s.\nThe largest fall there is from %s to %s, on %s of %s",
		text, humanize.Percent(1-worst.A), humanize.Percent(1-worst.B),
		cmdutil.CountNoun(worst.Examples, "example"), humanize.Printable(worst.Name))
}
