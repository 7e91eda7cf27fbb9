package trainer

import (
	"context"
	"os"

	"hone/api"
	"hone/dataset/files/evalfile"
	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/loop/space"
)

// This file posts the results of the command predict.

// Labelled are the real examples that the command predict was given.
type Labelled struct {
	// GroundTruth has their labels, and Split chooses a split of it as [evalfile.Options].EvalSet does.
	GroundTruth, Split string
	// EvalSet is the name under which the results are posted. IsImported is set if that is a dataset.
	EvalSet    string
	IsImported bool
	// Classes has the classes by the numbers that the models use.
	Classes map[int]string
	// HasClassNames is set if Hone has written the table: with its own headings, and with the classes' names.
	HasClassNames bool
	// Original, if set, returns the file of the ground truth that a name in the table stands for.
	Original func(example string) string
}

// ProjectSet describes one of the project's evaluation sets, in the given edition of the evaluation data.
func (t *Runner) ProjectSet(ctx context.Context, set string, version int) *Labelled {
	isImported := t.isDataset(ctx, set)
	return &Labelled{
		GroundTruth: t.Script.GroundTruthOf(set),
		Split:       t.Reading(set).EvalSet,
		EvalSet:     editionOf(set, version, isImported),
		IsImported:  isImported,
	}
}

// PostPredictions posts the result of [Runner.RunPredict] as a model's outcomes. It returns their number.
func (t *Runner) PostPredictions(ctx context.Context, model, path string, on *Labelled) (examples int64, _ error) {
	outputs := scriptResults{Runner: t, modelLine: "predictions"}
	outputs.dataFolder = &export.Folder{Format: t.Script.Format, Classes: on.Classes, ClassFactor: t.ClassFactor()}
	options := outputs.readOptions()
	options.GroundTruth = on.GroundTruth
	options.SetName = on.EvalSet
	options.EvalSet = on.Split
	options.IsImported = on.IsImported
	options.Training.Original = on.Original
	if on.HasClassNames {
		options.HasClassNames = true
		options.Table.Rename = nil
	}

	defer os.Remove(options.Output)
	results, err := evalfile.Read(ctx, path, options)
	if err != nil {
		return 0, t.KeyErrorf("predict: %w", err)
	}
	defer results.NDJSON.Close()
	t.explainReading(humanize.Unversioned(on.EvalSet), "the output of predict", results)

	post := api.OutcomesOptions{Space: t.BaseCampaign.Space, Model: model, EvalSet: on.EvalSet}
	if task := space.VerdictTask(&t.Space); task != nil {
		post.Task = task.Name
	}
	if _, err := t.Client.PostOutcomes(ctx, post, results.NDJSON); err != nil {
		return 0, t.KeyErrorf("predict: the results of %s: %w", model, err)
	}
	return results.Distinct, nil
}
