package userdata

import (
	"context"
	"fmt"

	"hone/api"
	"hone/dataset/files/export"
	"hone/internal/activity"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/runner/training/checks"
	"hone/runner/userdata/photos"
)

// CheckTrainingData has all checks of the folder {data}. It runs before each training of every arm, once the folder has
// the samples up to a round, and the real examples.
func (d *Data) CheckTrainingData(ctx context.Context, campaign string, round int, folder *export.Folder) error {
	defer activity.Begin("Checking the training data")()

	if err := d.ws.Sources.CheckFilesOfCalls(); err != nil {
		return err
	}
	d.Tests.LoadNamed(ctx, d.ws.Sources.TrainingPaths)
	if err := d.Tests.CheckData(ctx, campaign, folder.Examples()); err != nil {
		return fmt.Errorf("labels: %w", err)
	}

	sizes, err := d.blockSizes(ctx, campaign, round)
	if err != nil {
		return err
	}
	warnings := checks.LabelWarnings(&checks.TrainingData{
		Format:      folder.Format,
		ClassFactor: folder.ClassFactor,
		Examples:    folder.Examples(),
		BlockSizes:  sizes,
		GetsLines:   d.ws.GetsLines(),
	})
	for _, problem := range lists.SortedKeys(warnings) {
		d.ws.WarnOnce(problem, warnings[problem])
	}
	return nil
}

// blockSizes returns the size of the blocks in each of a campaign's first rounds.
func (d *Data) blockSizes(ctx context.Context, campaign string, rounds int) (map[int]int, error) {
	base := &d.ws.BaseCampaign
	sizes := map[int]int{}
	for number := 1; number <= rounds && base.Block != 0; number++ {
		round, err := d.ws.Client.Round(ctx, campaign, number, 0)
		if err != nil || round.Decision == nil {
			return sizes, err
		}

		budget := space.Budget{Block: base.Block, QuotaBy: base.QuotaBy, Evaluation: base.Evaluation}
		for _, component := range round.Decision.Components {
			if component.Domain == sample.Train.String() {
				budget.Train += component.Quota
			}
		}
		sizes[number] = space.BlockSize(&d.ws.Space, &budget)
	}
	return sizes, nil
}

// WarnOfSamples warns of labels that the camera may have made false and, unless an export has, of defective samples.
func (d *Data) WarnOfSamples(ctx context.Context, dataset api.Dataset, wasExported bool) {
	warn := func(warnings []string, err error) {
		if err != nil {
			d.ws.Warnf("The samples were not checked: %v.", err)
		}
		d.ws.Keep(warnings...)
	}

	warn(photos.CameraWarnings(ctx, d.ws.Client, dataset, d.ws.BaseCampaign.QuotaBy))
	if !wasExported {
		warn(export.SpotCheck(ctx, d.ws.Client, dataset))
	}
}
