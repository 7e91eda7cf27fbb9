package experiment

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/loop/arms"
	"hone/runner/generation/results"
	"hone/runner/project"
	"hone/server/report"
	"hone/server/report/describe"

	"github.com/google/renameio/v2"
	"hone/internal/private"
)

// This file fills the folder that a run keeps. It is that of Hone's first campaign, and so already has the fitted space
// and the results of that campaign's trainings.

const verdictFile = "verdict.json"

// saveFolder writes the report, the result and the space's labels into the run's folder, and the report into the project.
func (r *experimentRun) saveFolder(ctx context.Context, result *Result, figures *report.Numbers) error {
	defer activity.Begin("Writing the report")()

	if err := r.saveReport(result, figures); err != nil {
		return err
	}
	dir := project.ResultsDir(result.Campaign)

	requests, err := r.ws.Client.LabelRequests(ctx, r.ws.BaseCampaign.Space, false)
	if err != nil {
		return err
	}
	labels, err := results.Labels(ctx, r.ws.Client, requests)
	if labels != nil {
		err = renameio.WriteFile(filepath.Join(dir, "labels.csv"), labels, 0o644)
	}
	if err != nil {
		return err
	}

	verdict, err := json.MarshalIndent(result, "", "  ")
	if err != nil {
		return err
	}
	return renameio.WriteFile(filepath.Join(dir, verdictFile), append(verdict, '\n'), 0o644)
}

// saveReport adds the run's files and commands to its result, and writes the report into the project and the folder.
func (r *experimentRun) saveReport(result *Result, figures *report.Numbers) error {
	dir := project.ResultsDir(result.Campaign)
	result.Folder = r.ws.Path(dir)
	if last := filepath.Join(dir, fmt.Sprint("round-", figures.Campaign.Round)); project.Exists(last) {
		result.Training = r.ws.Path(last)
	}
	r.addCommands(result)
	if e := result.description; e != nil {
		e.ExportCommand = result.ExportCommand
		e.AboutRun = describeRun(result)
	}

	if err := private.MkdirAll(dir, private.ChosenGroup); err != nil {
		return err
	}
	if err := r.keepOtherVerdict(dir, result); err != nil {
		return err
	}
	if err := report.Save(reportFile, figures); err != nil {
		return err
	}
	return report.Save(filepath.Join(dir, reportFile), figures)
}

// describeRun returns the section of the report with the facts that only the run has.
func describeRun(result *Result) *describe.Document {
	d := describe.New("run", "Files, commands and cost of this run")
	for field := range slices.Chunk(result.Fields(), 2) {
		d.Add(describe.Item, humanize.Optional(field[0]+": %s", field[1]))
	}
	for _, further := range result.FurtherArms {
		if steering := verdicts.SteeringText(&further); steering != "" {
			d.Addf(describe.Paragraph, "Arm %s: %s", further.Arm, steering)
		}
	}
	return d
}

// keepOtherVerdict renames the verdict and the report that a run of the same name on another server has left in dir.
// A new experiment avoids such a name, but an earlier release or another copy of the project may have chosen it.
func (r *experimentRun) keepOtherVerdict(dir string, result *Result) error {
	var earlier Result
	text, _ := os.ReadFile(filepath.Join(dir, verdictFile)) // there may be none
	isOfOther := json.Unmarshal(text, &earlier) == nil && earlier.ExportCommand != result.ExportCommand
	if !isOfOther || !r.ws.History.SharesName() {
		return nil
	}

	for n := 1; ; n++ {
		prefix := filepath.Join(dir, fmt.Sprintf("earlier-%d-", n))
		if !project.Exists(prefix + verdictFile) {
			_ = os.Rename(filepath.Join(dir, reportFile), prefix+reportFile) // the user may have moved it
			return os.Rename(filepath.Join(dir, verdictFile), prefix+verdictFile)
		}
	}
}

// addCommands adds the commands that export the run's samples, and that generate more.
func (r *experimentRun) addCommands(result *Result) {
	prefix := ""
	if r.ws.Dir != "." {
		prefix = "cd " + humanize.ShellQuote(r.ws.Dir) + " && "
	}
	dir := project.ResultsDir(result.Campaign)
	format := humanize.Optional(" --format %s", cmp.Or(r.record.format(), r.ws.Script.Format))
	if r.ws.Trainer.HasPolygons() {
		format = " --format yolo-seg"
	}

	dataset := result.Dataset
	isWorse := result.Verdict != nil && result.Conclusion == verdicts.Worse
	if isWorse && result.Before != nil {
		dataset = result.Before.Dataset
	} else if isWorse {
		dataset = result.ControlCampaign
	}
	result.ExportCommand = prefix + "hone dataset export " + dataset + format + " --to " + dir + "/samples"

	if !r.ws.IsEmbedded() {
		result.ExportCommand += " --server " + humanize.ShellQuote(cmp.Or(r.ws.SharedURL, r.ws.ServerURL))
	}

	isBetter := func(v api.Verdict) bool { return v.Conclusion == verdicts.Better && v.Arm != arms.LabelsAlone }
	if isWorse && !slices.ContainsFunc(result.FurtherArms, isBetter) {
		return
	}
	result.MakeCommand = fmt.Sprintf("%shone make --from %s -n %d", prefix, r.ws.Entry.Name, r.ws.BaseCampaign.Samples)
	if !r.ws.IsEmbedded() {
		result.MakeCommand += " --server " + humanize.ShellQuote(r.ws.SharedURL)
	}
}
