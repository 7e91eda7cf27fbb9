package userdata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"hone/dataset/files/labelled"
	"hone/dataset/files/records"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/userdata/baseline"
)

// This file connects the key before with a run.

// openBefore sets d.Before, if the project has the key, and says what the control trains on.
func (d *Data) openBefore(ctx context.Context) (err error) {
	if d.ws.Before == "" {
		return nil
	}
	d.Before = d.NewBeforeCommand()
	d.ws.Trainer.DatasetOf = d.Before.DatasetOf

	if dir := d.ws.BeforeFolder(); dir != "" {
		d.Before.Folder, err = d.readBeforeFolder(ctx, dir)
		if err != nil {
			return d.ws.KeyErrorf("before: %w", err)
		}
		return nil
	}

	d.ws.Notef("before: Hone is compared with your own command, which is called once for each seed.")
	if !strings.Contains(d.ws.Before, "{seed}") {
		d.ws.Notef("That command gets no {seed}. If its own is fixed, all seeds train on the same samples of before.")
	}
	return nil
}

// NewBeforeCommand returns the data of the key before, which its command supplies unless they get a folder.
func (d *Data) NewBeforeCommand() *baseline.Data {
	worker := &embedded.Worker{
		Project: d.ws.Project,
		Client:  d.ws.Client,
		PassEnv: d.ws.Options.PassEnv,
		Logger:  d.ws.Logger,
		Warn:    func(warning string) { d.ws.WarnNow("before: " + warning) },
	}
	return &baseline.Data{Follower: &d.ws.Follower, Worker: worker}
}

func (d *Data) readBeforeFolder(ctx context.Context, dir string) (*labelled.Set, error) {
	defer activity.Begin("Reading the data of the key before")()

	if !project.Exists(dir) {
		if err := d.ws.RunSetup(ctx); err != nil {
			return nil, err
		}
	}
	if !project.Exists(dir) {
		return nil, fmt.Errorf("there is no folder %q; a command needs {dir} for its output, and {count}", d.ws.Before)
	}

	options := d.ws.Reading("")
	options.Format = cmp.Or(options.Format, "files")
	set, err := labelled.Read(dir, options)
	if errors.Is(err, labelled.ErrNoLabels) && !d.ws.IsScript && records.IsTable(dir) {
		options.Format = "jsonl"
		set, err = labelled.Read(dir, options)
	}
	if err != nil {
		return nil, err
	}
	d.showSet("before", dir, set.Source)
	if size := d.ws.BaseCampaign.Samples - d.ws.BaseCampaign.SearchSamples; size != uint64(len(set.Examples)) {
		remedy := fmt.Sprintf(`For equal sizes, write "samples: %d" in %s.`, len(set.Examples), d.ws.CampaignFile.Name)
		if len(set.Examples) < request.MinTilted {
			remedy += " Photographs steer so few samples only after a search."
		}
		d.ws.Notef("Hone's arm has %s. %s", humanize.Count(size, "sample"), remedy)
	}

	err = d.refuseTestImages(ctx, set.Paths())
	if err != nil {
		return set, err
	}
	return set, d.Tests.CheckRows(ctx, set)
}
