package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/workspace"
	"hone/server"
)

// This file implements --from. The arm's campaign supplies the defaults of the flags, and the server its distribution.

// produce runs a request with --from.
func (m *makeRun) produce(ctx context.Context, cmd *cli.Command) error {
	fixed := []string{"space", "where", "scenarios", "quota-by", "camera", "camera-set"}
	if flag, isSet := lists.First(fixed, cmd.IsSet); isSet {
		return usage.Errorf("--from takes the space, the scenarios and the camera from the experiment; omit --%s", flag)
	}
	if cmd.String("from") == "" || cmd.Int64("samples") < 1 {
		return usage.Errorf("--from needs an experiment and a number of samples, as in --from signs -n 10000")
	}

	terminal := cmdutil.NewTerminal(ctx, cmd)
	options := workspace.Options{Stderr: m.stderr, Terminal: terminal}
	m.inProject = runner.IsProject() && !cmdutil.NamesServer(cmd) && project.Exists(embedded.ServerDir)
	if !m.inProject {
		options.Client = cmdutil.NewClient(cmd)
		options.ServerURL = cmp.Or(flags.Servers(cmd), options.Client.Servers.String())
	} else if cmd.IsSet("generator") {
		return usage.Errorf("the project's own server has only the project's generator: omit --generator")
	}

	return runner.Produce(ctx, options, cmd.String("from"), func(hosted *runner.Hosted) error {
		ctx := terminal.Context()
		m.hosted = *hosted
		if err := m.applyOrigin(ctx, cmd); err != nil {
			return err
		}
		return m.execute(ctx, cmd)
	})
}

// applyOrigin sets the flags that the user has omitted from the arm's campaign.
func (m *makeRun) applyOrigin(ctx context.Context, cmd *cli.Command) error {
	arm := *m.hosted.Campaign
	if reason := m.hosted.Origin.Reason; reason != "" {
		m.notef("Using %s, %s.", arm.Name, reason)
	}
	if arm.Money > 0 {
		m.notef("Warning: the spending limit of %s does not apply to these samples. Its owner's budget does.", arm.Name)
	}

	// The gate likeness has only steered, and its photographs may be erased by now.
	arm.Gates = lists.Filter(arm.Gates, func(gate string) bool { return gate != loop.LikenessGate })
	arm.Hold = nil // the request takes it from its origin
	defaults, err := projectFlags(ctx, cmd, &arm)
	if err != nil {
		return err
	}

	delete(defaults, "seed") // the samples are to differ from the arm's
	delete(defaults, "search")
	defaults["generator"] = m.hosted.Generator
	defaults["format"] = m.hosted.Numbering.Format
	defaults["price-per-hour"] = fmt.Sprint(arm.Price.GPUHour)
	return setDefaults(cmd, defaults, arm.Settings)
}

// fetchSpace returns the arm's version of the space or, without --from, the latest.
func (m *makeRun) fetchSpace(ctx context.Context, cmd *cli.Command) (*loop.Space, error) {
	if origin := m.hosted.Origin; origin != nil {
		return origin.Space, nil
	}
	return cmdutil.FetchSpace(ctx, cmd, m.client, cmd.String("space"), 0)
}

// realExamples returns the real examples for an export. It warns if the training had some, and the export cannot.
func (m *makeRun) realExamples(options *export.Options) *export.Mixing {
	if m.hosted.Origin == nil || m.hosted.Origin.Experiment.Training.Labels == 0 {
		return nil
	}

	format := m.hosted.Numbering.Format
	isLikeTraining := export.FolderFormat(options.Format) == export.FolderFormat(format)
	if m.hosted.Mixing != nil && isLikeTraining && !strings.Contains(options.Dir, "://") {
		return m.hosted.Mixing
	}
	m.notef("Warning: the models also trained on %s, which these data lack. To add them, repeat the command in the "+
		"project's folder, with the key labels, and export into a directory in the training's format.",
		humanize.Count(m.hosted.Origin.Experiment.Training.Labels, "real example"))
	return nil
}

// addValidation gives an export in the training's format the validation data, or says what a trainer will miss.
func (m *makeRun) addValidation(options *export.Options) {
	if m.hosted.Origin == nil || options.Dir == "" {
		return
	}

	validation := m.hosted.Validation
	isLikeTraining := options.Format == m.hosted.Numbering.Format
	switch {
	case isLikeTraining && options.Format == "jsonl":
		m.notef("The export has shards. For a trainer that reads train.jsonl, concatenate its *.jsonl files.")
	case isLikeTraining && project.Exists(validation):
		options.Validation = validation
		m.notef("%s will link to a copy of the validation data in %s.", filepath.Join(options.Dir, "val"), validation)
	case export.FolderFormat(options.Format) == "yolo":
		m.notef("Warning: the export has no validation data, so val in its data.yaml names the training images. " +
			"Before you train, set val to your real images.")
	case isLikeTraining && validation != "":
		m.notef("Warning: the export has no validation data, because %s is missing.", validation)
	}
}

func (m *makeRun) measure(ctx context.Context, samples uint64, price float64) (request.Estimate, error) {
	c := &m.request.Campaign
	if origin := m.hosted.Origin; origin != nil {
		return origin.Measure(ctx, m.client, c.Generator, c.Settings, samples, price)
	}
	return request.Measure(ctx, m.client, m.space, c.Generator, c.Settings, samples, price)
}

// noteDiskSpace states the space that samples of a total size need, and warns of a disk that lacks it.
func (m *makeRun) noteDiskSpace(ctx context.Context, cmd *cli.Command, size int64) {
	if size == 0 {
		return
	}
	dir := cmd.String("to")
	m.notef("It needs about %s of disk space in the lake%s.",
		humanize.Size(size), humanize.Optional(", and as much in %s", dir))

	check := func(place string, needed, free, capacity int64) {
		if capacity > 0 && free < needed {
			m.notef("Warning: %s has only %s free, and needs %s. Free some space, or ask for fewer samples.",
				place, humanize.Size(free), humanize.Size(needed))
		}
	}

	var lakeCapacity int64
	if status, err := m.client.Status(ctx); err == nil && status.Disk != nil { // not every role may see it
		lakeCapacity = status.Disk.LakeCapacity
		check("the lake's disk", size, status.Disk.LakeFree, lakeCapacity)
	}
	if dir == "" || strings.Contains(dir, "://") {
		return
	}

	for !project.Exists(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	free, capacity := server.FreeSpace(dir)
	if m.inProject && capacity == lakeCapacity { // both are on one disk
		size *= 2
	}
	check("the export's disk", size, free, capacity)
}
