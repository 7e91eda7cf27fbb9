package runner

import (
	"context"
	"fmt"

	"hone/dataio/export"
	"hone/internal/activity"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/runner/training/checks"
)

// checkTrainingData has all checks of the folder {data}. It runs before each training of every arm, once the folder has
// the samples up to a round, and the real examples.
func (d *realData) checkTrainingData(ctx context.Context, campaign string, round int, folder *export.Folder) error {
	defer activity.Begin("Checking the training data")()

	if err := d.sources.CheckFilesOfCalls(); err != nil {
		return err
	}
	d.tests.LoadNamed(ctx, d.sources.TrainingPaths)
	if err := d.tests.CheckData(ctx, campaign, folder.Examples()); err != nil {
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
		GetsLines:   d.GetsLines(),
	})
	for _, problem := range lists.SortedKeys(warnings) {
		d.WarnOnce(problem, warnings[problem])
	}
	return nil
}

// checkAndRecordData is like checkTrainingData, and also records the classes of the data.
func (r *experimentRun) checkAndRecordData(
	ctx context.Context, campaign string, round int, folder *export.Folder,
) error {
	if err := r.checkTrainingData(ctx, campaign, round, folder); err != nil {
		return err
	}
	r.record.noteClasses(campaign, folder.Numbering())
	return nil
}

// blockSizes returns the size of the blocks in each of a campaign's first rounds.
func (s *session) blockSizes(ctx context.Context, campaign string, rounds int) (map[int]int, error) {
	base := &s.BaseCampaign
	sizes := map[int]int{}
	for number := 1; number <= rounds && base.Block != 0; number++ {
		round, err := s.client.Round(ctx, campaign, number, 0)
		if err != nil || round.Decision == nil {
			return sizes, err
		}

		budget := space.Budget{Block: base.Block, QuotaBy: base.QuotaBy, Evaluation: base.Evaluation}
		for _, component := range round.Decision.Components {
			if component.Domain == sample.Train.String() {
				budget.Train += component.Quota
			}
		}
		sizes[number] = space.BlockSize(&s.Space, &budget)
	}
	return sizes, nil
}
