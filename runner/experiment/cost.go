package experiment

import (
	"context"
	"fmt"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/request"
	"hone/runner/generation/reuse"
	"hone/runner/userdata/photos"
)

// This file tells the user what a run will need, and what it has used.

// Cost is what one execution of hone run has used. It leaves out the work of earlier ones.
type Cost struct {
	// Generated counts the generator's attempts, rejected ones included, and Reused those taken from earlier runs
	// or other arms.
	Generated uint64 `json:"generated_samples"`
	Reused    uint64 `json:"reused_samples"`
	// Checked counts the samples that were generated only to compare them with stored ones.
	Checked   int `json:"checked_samples"`
	Trainings int `json:"trainings"`
	// GeneratorSeconds and TrainingSeconds are summed over all slots. Seconds is the elapsed time.
	GeneratorSeconds float64 `json:"generator_seconds"`
	TrainingSeconds  float64 `json:"training_seconds"`
	Seconds          float64 `json:"elapsed_seconds"`
	// Money is the cost of the samples, if the campaign has a price.
	Money    float64 `json:"money,omitempty"`
	Currency string  `json:"currency,omitempty"`
}

func (c *Cost) String() string {
	text := fmt.Sprintf("%s in all; %s samples generated in %s (summed over all slots)", humanize.Seconds(c.Seconds),
		humanize.Thousands(c.Generated), humanize.Seconds(c.GeneratorSeconds))
	if c.Money > 0 {
		price := loop.Price{Currency: c.Currency}
		text += " for " + price.Amount(c.Money)
	}
	if c.Reused > 0 {
		text += fmt.Sprintf(", and %s reused", humanize.Thousands(c.Reused))
	}
	if c.Checked > 0 {
		text += fmt.Sprintf("; %s generated again as a check", humanize.Thousands(c.Checked))
	}
	if c.Trainings > 0 {
		text += "; " + humanize.Count(c.Trainings, "training") + " in " + humanize.Seconds(c.TrainingSeconds)
	}
	if c.Trainings > 1 {
		text += " (summed)"
	}
	return text
}

// totalCost returns what the run's campaigns have used so far, in all executions.
func (r *experimentRun) totalCost(ctx context.Context) (total Cost, _ error) {
	names := append(r.ws.Campaigns.Names(r.seeds), photos.RendersName(r.ws.BaseCampaign.Space, r.ws.Entry.Suffix))
	for _, name := range append(names, reuse.CheckNames(r.ws.Entry.Suffix)...) {
		c, found, err := r.ws.Campaigns.Find(ctx, name)
		if err != nil && !request.IsGone(err) {
			return total, err
		}
		if !found {
			continue
		}

		attempts := c.Committed + c.Rejected
		if c.Evaluation != nil && c.Samples > 0 { // otherwise the counts above are those of the evaluation samples
			attempts += c.Evaluation.Committed + c.Evaluation.Rejected
		}
		if reuse.IsCheck(name) {
			total.Checked += int(attempts)
		} else {
			total.Generated += attempts
		}
		reused, _ := lists.First(c.Usage, func(u api.Usage) bool { return u.Name == code.ReusedSamples })
		total.Reused += min(reused.Amount, attempts) // two workers may have had the same unit

		total.GeneratorSeconds += c.Spent
		if c.Cost != nil && c.Cost.Money != nil {
			total.Money += *c.Cost.Money
			total.Currency = c.Cost.Currency
		}
		if r.ws.Train != "" {
			models, err := r.ws.Trainer.SealedModels(ctx, name)
			if err != nil {
				return total, err
			}
			total.Trainings += len(models)
		}
	}
	return total, nil
}

// costSince returns what the run has used since totalCost returned earlier.
func (r *experimentRun) costSince(ctx context.Context, earlier Cost) (*Cost, error) {
	cost, err := r.totalCost(ctx)
	reused, checked := r.ws.Reuse.Counts()
	cost.Reused = reused + cost.Reused - min(cost.Reused, earlier.Reused)
	cost.Checked += checked - earlier.Checked
	cost.Generated -= min(cost.Generated, earlier.Generated+cost.Reused)
	cost.Trainings -= earlier.Trainings + r.ws.Trainer.TakenOver()
	cost.GeneratorSeconds -= earlier.GeneratorSeconds
	cost.Money -= earlier.Money
	if r.data.Before != nil {
		samples, elapsed := r.data.Before.Cost()
		cost.Generated += samples
		cost.GeneratorSeconds += elapsed.Seconds()
	}
	cost.TrainingSeconds = r.ws.Trainer.Elapsed().Seconds()
	cost.Seconds = time.Since(r.began).Seconds()
	return &cost, err
}

// printPlan says how many samples and trainings the run has yet to do.
func (r *experimentRun) printPlan(ctx context.Context) error {
	samples, trainings, err := r.ws.Campaigns.Remaining(ctx, r.seeds)
	if err != nil {
		return err
	}
	if r.data.Before != nil && trainings > 0 {
		samples += r.data.Before.Remaining(ctx, r.seeds)
	}
	if r.needsCameraFit() {
		campaign := r.ws.Campaigns.FirstCampaign()
		samples += photos.RenderCount(&campaign)
	}

	plan := humanize.Thousands(samples) + " samples"
	if r.ws.BaseCampaign.ByMoney {
		plan = "as many samples as its money buys"
	}
	if r.ws.Train != "" {
		plan += fmt.Sprintf(" and %s, %d at a time, for %s", humanize.Count(trainings, "training"), r.ws.Options.Jobs,
			humanize.Count(r.seeds, "seed"))
	}
	if samples > 0 || (r.ws.Train != "" && trainings > 0) {
		r.ws.Notef("This run needs %s.", plan)
	}
	return nil
}
