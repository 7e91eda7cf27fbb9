package datacmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/internal/humanize"
	"hone/spec/usage"
	"hone/verdicts"
)

func modelCompareCommand() *cli.Command {
	return &cli.Command{
		Name:      "compare",
		Usage:     "compare two model versions on the same examples, with an exit code for a deployment gate",
		ArgsUsage: "OLD NEW",
		Flags: []cli.Flag{
			cmdutil.EvalSetFlag(realByDefault),
			flags.OptionalString("space", "the `SPACE` of the outcomes", "the one that both models have outcomes in"),
			allSlicesFlag(),
		},
		Description: `OLD and NEW are sealed versions, as LINE@VERSION. Shows the gain in accuracy with its interval,
overall and for each level of a factor in which the models differ significantly.

Exit codes: 0 NEW is not significantly worse, 7 it is worse overall or in a slice, 1 the outcomes
cannot decide, for example because the models share too few examples.

Example:
   hone model compare detector@7 detector@8`,
		Action: compareModels,
	}
}

// modelComparison is the result of hone model compare.
type modelComparison struct {
	api.DatasetImpact
	// Conclusion is worse, not_worse or undecided.
	Conclusion string `json:"conclusion"`
}

func compareModels(c *cli.Context) error {
	if c.NArg() != 2 {
		return usage.Errorf("two model versions are required: hone model compare LINE@OLD LINE@NEW")
	}
	names := [2]string(c.Args().Slice())
	for i, name := range names {
		// A command that is copied from a chat message has a zero-width space after each @.
		names[i] = strings.ReplaceAll(name, "@\u200b", "@")
		if _, _, err := cmdutil.ParseModelVersion(names[i]); err != nil {
			return err
		}
	}

	impact, err := verdicts.Versions(c.Context, cmdutil.RetryingClient(c), names, c.String("space"),
		c.String("eval-set"))
	if err != nil {
		return err
	}
	conclusion, whyUndecided := impact.Gate()

	result := modelComparison{impact.DatasetImpact, conclusion}
	if err := cmdutil.Show(c, result, func(w io.Writer) { writeComparison(w, &result, c.Bool("all")) }); err != nil {
		return err
	}
	if conclusion == verdicts.Worse {
		return cmdutil.SilentExit(cmdutil.ExitWorse)
	}
	return whyUndecided
}

func writeComparison(w io.Writer, m *modelComparison, showAll bool) {
	cmdutil.WriteFields(w, "evaluation set", describeExamples(&m.DatasetImpact))
	writeImpact(w, &m.DatasetImpact, showAll, true /* showIntervals */)

	switch {
	case m.Conclusion == verdicts.NotWorse:
		fmt.Fprintf(w, "\n%s is not significantly worse than %s, overall or in a slice.\n", m.B, m.A)
	case m.Conclusion == verdicts.Worse && m.Everything.Difference.Lower > 0:
		fmt.Fprintf(w, "\n%s is worse than %s.\n", m.B, m.A)
	case m.Conclusion == verdicts.Worse:
		var worse []string
		for _, slice := range m.Slices {
			if slice.Difference.Lower > 0 {
				worse = append(worse, slice.Name)
			}
		}
		fmt.Fprintf(w, "\n%s is worse than %s in %s.\n", m.B, m.A, humanize.List(worse))
	}
}
