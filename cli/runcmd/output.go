package runcmd

import (
	"fmt"
	"io"
	"slices"

	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/report"
	"hone/runner"
	"hone/verdicts"
)

// writeResult prints the result, with the verdict as its last line.
func writeResult(w io.Writer, result *runner.Result) {
	writeFiles := func() {
		fmt.Fprintln(w)
		cmdutil.WriteFields(w,
			"took", result.Cost.String(),
			"dataset", result.Dataset,
			"report", result.Report,
			"folder", result.Folder,
			"last training", result.Training,
			"fitted space", result.FittedSpace,
			"to export", result.ExportCommand,
			"to make more", result.MakeCommand)
	}

	WriteTilt(w, result.Tilt)
	cmdutil.WriteAdvice(w, result.Advice)
	for _, warning := range result.Warnings {
		cmdutil.NewParagraph(w, "Warning: "+warning)
	}
	if result.Verdict == nil {
		writeFiles()
		cmdutil.NewParagraph(w, "The project has no training job, so there is no verdict.")
		return
	}

	if steering := verdicts.SteeringText(result.Verdict); steering != "" {
		cmdutil.NewParagraph(w, steering)
	}
	for _, further := range result.FurtherArms {
		if steering := verdicts.SteeringText(&further); steering != "" {
			cmdutil.NewParagraph(w, "Arm "+further.Arm+": "+steering)
		}
	}
	for _, finding := range result.Findings {
		cmdutil.NewParagraph(w, finding)
	}
	if rows := verdicts.RunRows(result.Metric, result.Runs); rows != nil {
		fmt.Fprintln(w)
		cmdutil.WriteTable(w, []string{"seed", "Hone", verdicts.ControlArm(result.Verdict), "gain"}, rows)
	}
	cmdutil.NewParagraph(w, result.Scope+" "+result.Outlook)
	writeFiles()
	for _, verdict := range append(slices.Clone(result.FurtherArms), *result.Verdict) {
		fmt.Fprintf(w, "\n%s\n", verdicts.LastLine(&verdict))
		if verdict.Arm == arms.LabelsAlone {
			fmt.Fprintln(w, verdicts.WorthOfSamples(verdict.Conclusion))
		}
	}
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

// WriteTilt prints what a gate's tilt has done, except for the advice. t may be nil.
func WriteTilt(w io.Writer, t *report.GateTilt) {
	if t == nil {
		return
	}
	for _, sentence := range t.Sentences() {
		cmdutil.NewParagraph(w, sentence)
	}
}
