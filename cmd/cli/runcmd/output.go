package runcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/runner"
	"hone/runner/experiment"
)

// writeResult prints the answer with its reasons, the warnings and the next step, and the verdict as the last line. All
// else is in the report.
func writeResult(w io.Writer, result *experiment.Result) {
	description := result.Description()
	if description != nil {
		cmdutil.NewParagraph(w, description.Answer())
		cmdutil.Paragraph(w, "", strings.Join(description.Reasons(), " "))
	}
	if tilt := result.Tilt; tilt != nil && !tilt.Objects.Steers() { // the user expects labelled objects to steer
		cmdutil.Paragraph(w, "", strings.Join(tilt.Objects.Sentences(), " "))
	}
	for _, warning := range result.Warnings {
		cmdutil.NewParagraph(w, "Warning: "+warning)
	}

	if description != nil {
		writeNextStep(w, result)
	} else { // the report does not list the run's files
		fmt.Fprintln(w)
		cmdutil.WriteFields(w, result.Fields()...)
	}

	if result.Verdict == nil {
		cmdutil.NewParagraph(w, "The project has no training job, so there is no verdict.")
		return
	}
	for _, verdict := range append(slices.Clone(result.FurtherArms), *result.Verdict) {
		fmt.Fprintf(w, "\n%s\n", verdicts.LastLine(&verdict))
		if verdict.Arm == arms.LabelsAlone {
			fmt.Fprintln(w, verdicts.WorthOfSamples(verdict.Conclusion))
		}
	}
}

// writeNextStep prints the report's next step, and says where the report is.
func writeNextStep(w io.Writer, result *experiment.Result) {
	writeCommand := func(command string) {
		fmt.Fprint(w, humanize.Optional("   %s\n", humanize.Printable(command)))
	}

	next := result.Description().Next()
	cmdutil.NewParagraph(w, "Next: "+next.Text)
	writeCommand(next.Command)
	if result.Conclusion != verdicts.Undecided && result.MakeCommand != "" {
		fmt.Fprintln(w, "To generate more of the best samples:")
		writeCommand(result.MakeCommand)
	}

	if result.Conclusion == verdicts.Better && result.NightlyKeys != "" {
		fmt.Fprintf(w, "To keep a better model in production, add this to hone.yaml, and run hone night every night:\n   %s\n",
			result.NightlyKeys)
	}

	contents := "The details are"
	if result.Advice != nil {
		contents = "The details, and advice on your ranges, are"
	}
	fmt.Fprintf(w, "%s in %s.\n", contents, humanize.Printable(result.Report))
}

func writeCheckResult(w io.Writer, result *runner.CheckResult) {
	rows := lists.Map(result.Results, func(set runner.SetResult) []string {
		metrics := lists.Map(lists.SortedKeys(set.Metrics), func(name string) string {
			return fmt.Sprintf("%s %.4g", name, set.Metrics[name])
		})
		heldOut := "no"
		if set.HeldOut {
			heldOut = "yes"
		}
		return []string{set.EvalSet, heldOut, humanize.Optional("%d", set.Examples), humanize.List(metrics)}
	})
	if len(rows) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteTable(w, []string{"set", "held out", "examples", "results"}, rows)
	}

	for _, warning := range result.Warnings {
		cmdutil.NewParagraph(w, "Warning: "+warning)
	}
	cmdutil.NewParagraph(w, fmt.Sprintf("The check ran on %s, and left no experiment. To run the project, omit --check.",
		humanize.Count(result.Generated, "sample")))
}
