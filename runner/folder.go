package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"hone/internal/humanize"
	"hone/runner/project"
	"hone/runner/results"
	"hone/runner/services"
	"hone/server/comparison"
	"hone/server/report"
)

// This file fills the folder that a run keeps. It is that of Hone's first campaign, and so already has the fitted space
// and the results of that campaign's trainings.

// saveFolder writes the report, the result and the space's labels into the run's folder, and the report into the project.
func (r *run) saveFolder(ctx context.Context, result *Result, figures *report.Numbers) error {
	dir := project.ResultsDir(result.Campaign)
	result.Folder = r.Path(dir)
	if last := filepath.Join(dir, fmt.Sprint("round-", figures.Campaign.Round)); project.Exists(last) {
		result.Training = r.Path(last)
	}
	r.addCommands(result)
	if e := figures.Experiment(); e != nil {
		e.ExportCommand = result.ExportCommand
	}

	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := cmp.Or(report.Save(reportFile, figures), report.Save(filepath.Join(dir, reportFile), figures)); err != nil {
		return err
	}

	// The error is ignored: an older server has no label requests.
	requests, _ := r.client.LabelRequests(ctx, r.BaseCampaign.Space, false)
	labels, err := results.Labels(ctx, r.client, requests)
	if labels != nil {
		err = renameio.WriteFile(filepath.Join(dir, "labels.csv"), labels, 0o644)
	}
	if err != nil {
		return err
	}

	verdict, err := json.MarshalIndent(result, "", "  ")
	return cmp.Or(err, renameio.WriteFile(filepath.Join(dir, "verdict.json"), append(verdict, '\n'), 0o644))
}

// addCommands adds the commands that export the run's samples, and that generate more.
func (r *run) addCommands(result *Result) {
	prefix := ""
	if r.Dir != "." {
		prefix = "cd " + humanize.ShellQuote(r.Dir) + " && "
	}
	dir := project.ResultsDir(result.Campaign)
	format := humanize.Optional(" --format %s", r.Script.Format)
	if r.trainer.HasPolygons() {
		format = " --format yolo-seg"
	}

	dataset := result.Dataset
	isWorse := result.Verdict != nil && result.Conclusion == comparison.Worse
	if isWorse && result.Before != nil {
		dataset = result.Before.Dataset
	} else if isWorse {
		dataset = result.ControlCampaign
	}
	result.ExportCommand = prefix + "hone dataset export " + dataset + format + " --to " + dir + "/samples"

	// Under --keep the project's server stays up, and other commands find it only at the default address.
	isElsewhere := r.keep && r.serverURL != "http://"+services.DefaultAddress
	if !r.isEmbedded() || isElsewhere {
		result.ExportCommand += " --server " + humanize.ShellQuote(cmp.Or(r.remoteURL, r.serverURL))
	}
	if r.isEmbedded() && result.FittedSpace != "" && !isWorse {
		fitted := filepath.Join(dir, filepath.Base(result.FittedSpace))
		result.MakeCommand = fmt.Sprintf("%shone make --space %s -n %d%s", prefix, fitted, r.BaseCampaign.Samples, format)
	}
}
