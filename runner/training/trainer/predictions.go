package trainer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"hone/api"
	"hone/dataio/evalfile"
	"hone/dataio/export"
	"hone/dataio/summary"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file posts a sealed model's results on real examples outside the project's evaluation data.

// Labelled are real examples outside the project's evaluation data.
type Labelled struct {
	// GroundTruth is their folder.
	GroundTruth string
	EvalSet     string
	// Classes has the classes by the numbers that the models use.
	Classes map[int]string
	// DayOf returns the day on which an example was captured, or "".
	DayOf func(example string) string
	// Has reports whether a name in a table of results is that of one of the examples.
	Has func(example string) bool
}

// PostPredictions posts the result of [Runner.RunPredict] as the outcomes of a sealed model.
func (t *Runner) PostPredictions(ctx context.Context, model, path string, on *Labelled) error {
	if _, err := t.postLabelled(ctx, model, path, t.labelledOptions(on), on); err != nil {
		return t.KeyErrorf("predict: %w", err)
	}
	return nil
}

// PostFurtherTests posts the rows about the FurtherTests of a [Night], from its folder {results}. It returns their number,
// which is 0 if the training has not read {data}/val.
func (t *Runner) PostFurtherTests(ctx context.Context, model, resultsDir string, on *Labelled) (rows int64, _ error) {
	outputs := scriptResults{Runner: t, resultsDir: resultsDir}
	sets := t.Script.Sets()
	for _, set := range lists.SortedKeys(sets) {
		if t.Script.GroundTruthOf(set) != t.Script.Validation || summary.IsPattern(sets[set]) {
			continue
		}
		source, err := outputs.followNote(set, sets[set])
		if err != nil {
			return 0, err
		}

		options := t.labelledOptions(on)
		options.Training.SkipsExample = func(name string) bool { return !on.Has(name) }
		path, err := outputs.findFile(source, &options)
		if err != nil {
			return 0, err
		}
		if rows, err := t.postLabelled(ctx, model, path, options, on); err != nil || rows > 0 {
			return rows, err
		}
	}
	return 0, nil
}

func (t *Runner) labelledOptions(on *Labelled) evalfile.Options {
	outputs := scriptResults{Runner: t, modelLine: "predictions"}
	outputs.dataFolder = &export.Folder{Format: t.Script.Format, Classes: on.Classes, ClassFactor: t.ClassFactor()}
	options := outputs.readOptions()
	options.GroundTruth = on.GroundTruth
	return options
}

func (t *Runner) postLabelled(
	ctx context.Context, model, path string, options evalfile.Options, on *Labelled,
) (rows int64, _ error) {
	defer os.Remove(options.Output)
	results, err := evalfile.Read(ctx, path, options)
	if err != nil {
		return 0, err
	}
	defer results.NDJSON.Close()
	if options.Training.SkipsExample != nil && !results.NamesImages {
		return 0, nil
	}

	dated, err := withDays(options.Output, on.DayOf)
	if err != nil {
		return 0, err
	}
	post := api.OutcomesOptions{Space: t.BaseCampaign.Space, Model: model, EvalSet: on.EvalSet}
	if task := space.VerdictTask(&t.Space); task != nil {
		post.Task = task.Name
	}
	if _, err := t.Client.PostOutcomes(ctx, post, dated); err != nil {
		return 0, fmt.Errorf("the results of %s: %w", model, err)
	}
	return results.Rows, nil
}

// withDays returns the outcomes of a file, with the column captured_at.
func withDays(path string, dayOf func(example string) string) (io.Reader, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	var dated bytes.Buffer
	encoder := json.NewEncoder(&dated)
	for row, err := range api.DecodeLines[map[string]any](bytes.NewReader(content)) {
		if err != nil {
			return nil, err
		}
		if example, _ := row["example"].(string); dayOf(example) != "" {
			row["captured_at"] = dayOf(example)
		}
		if err := encoder.Encode(row); err != nil {
			return nil, err
		}
	}
	return bytes.NewReader(dated.Bytes()), nil
}
