package datacmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
)

func modelCompareCommand() *cli.Command {
	return &cli.Command{
		Name:      "compare",
		Usage:     "compare two model versions on the same examples, with an exit code for a deployment gate",
		ArgsUsage: "OLD NEW",
		Flags: []cli.Flag{
			cmdutil.EvalSetFlag("every real set that both models share"),
			flags.OptionalString("space", "the `SPACE` of the outcomes", "the one that both models have outcomes in"),
			allSlicesFlag(),
		},
		Description: `OLD and NEW are model versions, as LINE@VERSION. Tests for a loss in accuracy or in a declared
metric, on every real set that both share: overall, and in each level, class and source. Of a
version that is not sealed, only the dated results count.

Exit codes: 0 NEW is not significantly worse, 7 it is worse overall or in a slice, 1 the outcomes
cannot decide, for example because NEW lacks a set of OLD, or the examples of a set do not pair.

Example:
   hone model compare detector@7 detector@8`,
		Action: compareModels,
	}
}

func compareModels(ctx context.Context, cmd *cli.Command) error {
	if cmd.NArg() != 2 {
		return usage.Errorf("two model versions are required: hone model compare LINE@OLD LINE@NEW")
	}
	names := [2]string(cmd.Args().Slice())
	for i, name := range names {
		// A command that is copied from a chat message has a zero-width space after each @.
		names[i] = strings.ReplaceAll(name, "@\u200b", "@")
		if _, _, err := cmdutil.ParseModelVersion(names[i]); err != nil {
			return err
		}
	}

	scope := verdicts.Scope{Space: cmd.String("space"), EvalSet: cmd.String("eval-set")}
	gate, err := verdicts.Versions(ctx, cmdutil.RetryingClient(cmd), names, scope)
	if err != nil {
		return err
	}
	if err := cmdutil.Show(cmd, gate, func(w io.Writer) { writeGate(w, gate, cmd.Bool("all")) }); err != nil {
		return err
	}
	if gate.Conclusion == verdicts.Worse {
		return cmdutil.SilentExit(cmdutil.ExitWorse)
	}
	return gate.WhyUndecided
}

func writeGate(w io.Writer, g *verdicts.Gate, showAll bool) {
	sets := g.Sets
	if len(sets) == 0 {
		sets = []verdicts.GatedSet{{DatasetImpact: g.DatasetImpact}}
	}
	for _, set := range sets {
		cmdutil.WriteFields(w, "evaluation set", describeExamples(&set.DatasetImpact))
		if set.Metric == "" {
			writeImpact(w, &set.DatasetImpact, showAll, true /* showIntervals */)
		} else {
			writeMetric(w, &set, showAll)
		}
		fmt.Fprintln(w)
	}

	cmdutil.WriteOptional(w, "Not compared, because the models share no test examples there: %s.\n\n", shortList(g.Omitted))
	if g.Conclusion == verdicts.NotWorse {
		fmt.Fprintf(w, "%s is not significantly worse than %s, overall or in a slice.\n", g.B, g.A)
	}
	for _, set := range lists.Filter(sets, func(s verdicts.GatedSet) bool { return len(s.Worse) > 0 }) {
		where := humanize.Optional(" by %s", set.Metric)
		if !slices.Contains(set.Worse, set.Everything.Name) {
			where += " in " + shortList(set.Worse)
		}
		if len(sets) > 1 {
			where += " on the set " + describeExamples(&set.DatasetImpact)
		}
		fmt.Fprintf(w, "%s is worse than %s%s.\n", g.B, g.A, where)
	}
}

func shortList(names []string) string {
	return humanize.Printable(humanize.List(humanize.Abbreviate(names, impactRows)))
}

// writeMetric is like writeImpact, for the values of a metric.
func writeMetric(w io.Writer, set *verdicts.GatedSet, showAll bool) {
	shown := set.Slices
	if !showAll {
		shown = lists.Head(lists.Filter(shown, func(s api.ImpactSlice) bool { return s.Differs }), impactRows)
	}

	fmt.Fprintln(w)
	header := []string{"slice", "examples", set.A + " " + set.Metric, set.B + " " + set.Metric, "gain"}
	cmdutil.WriteList(w, header, append([]api.ImpactSlice{set.Everything}, shown...), func(s api.ImpactSlice) []string {
		examples := ""
		gain := fmt.Sprintf("%+.3g", 0-s.Difference.Expected) // unlike a negation, this never gives -0
		if s.Examples > 0 {
			examples = humanize.Thousands(s.Examples)
			gain += fmt.Sprintf(" (%+.3g to %+.3g)", 0-s.Difference.Upper, 0-s.Difference.Lower)
		}
		return []string{s.Name, examples, fmt.Sprintf("%.4g", s.A), fmt.Sprintf("%.4g", s.B), gain}
	}, "examples")
	for _, note := range set.Notes {
		cmdutil.NewParagraph(w, note)
	}
}
