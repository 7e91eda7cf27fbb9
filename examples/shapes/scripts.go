package shapes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"hone/api"
)

// FieldExample is a labelled image from deployment.
type FieldExample struct {
	Picture Picture
	Class   int
	// Scenario has the level of each factor that is recorded.
	Scenario map[string]any
}

// NightlyJob retrains a model once for each round of a campaign, and evaluates it on that day's examples from
// deployment. It uses only the server's public API, and is not safe for concurrent use.
type NightlyJob struct {
	trainer trainer
}

// NewNightlyJob returns a job with an untrained model, which posts to a space. It ignores the options Exam, Rounds and
// Progress.
func NewNightlyJob(space string, o TrainerOptions) *NightlyJob {
	j := &NightlyJob{*newTrainer(o)}
	j.trainer.space = space
	return j
}

// Wait waits until the round of a night is published. Nights count from 1.
func (j *NightlyJob) Wait(ctx context.Context, night int) error {
	_, err := j.trainer.waitPublished(ctx, j.trainer.Campaign, night)
	return err
}

// EvaluatePrevious posts the results of the previous night's model on this night's examples. With both versions on the
// same examples, Hone can tell a worse model from harder examples. Call it before Run.
func (j *NightlyJob) EvaluatePrevious(ctx context.Context, night int, examples []FieldExample) error {
	if night == 1 {
		return nil
	}
	return j.postResults(ctx, night-1, night, examples)
}

// Run waits for the round of a night, and trains on all samples so far for the given number of steps. It then posts the
// results on the examples as the set field@NIGHT, and seals the model version.
func (j *NightlyJob) Run(ctx context.Context, night, steps int, examples []FieldExample) error {
	t := &j.trainer
	round, err := t.waitPublished(ctx, t.Campaign, night)
	if err != nil {
		return err
	}
	_, samples, err := t.fetch(ctx, round.Dataset)
	if err != nil {
		return err
	}

	for i := range samples {
		t.learner.Add(&samples[i].Picture, samples[i].Class, samples[i].Weight)
	}
	if err := t.learner.train(ctx, steps); err != nil {
		return err
	}

	if err := j.postResults(ctx, night, night, examples); err != nil {
		return err
	}
	return t.seal(ctx, strconv.Itoa(night), round.Dataset, int64(len(examples)))
}

// postResults evaluates the model on a night's examples, and posts an outcome for each under the given version.
func (j *NightlyJob) postResults(ctx context.Context, version, night int, examples []FieldExample) error {
	t := &j.trainer
	pictures := make([]Picture, len(examples))
	classes := make([]uint8, len(examples))
	for i := range examples {
		pictures[i] = examples[i].Picture
		classes[i] = uint8(examples[i].Class)
	}

	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	for i, judgement := range t.learner.Evaluate(pictures, classes) {
		err := encoder.Encode(api.OutcomeRow{
			Example:  fmt.Sprintf("night-%d/%d", night, i),
			Scenario: examples[i].Scenario,
			Origin:   "real",
			Correct:  &judgement.Correct,
		})
		if err != nil {
			return err
		}
	}

	options := api.OutcomesOptions{
		Space:   t.space,
		Model:   fmt.Sprintf("%s@%d", t.ModelLine, version),
		EvalSet: fmt.Sprintf("field@%d", night),
		Run:     t.Campaign,
	}
	if _, err := t.Client.PostOutcomes(ctx, options, bytes.NewReader(body.Bytes())); err != nil {
		return fmt.Errorf("post the outcomes of %s: %w", options.Model, err)
	}
	return nil
}
