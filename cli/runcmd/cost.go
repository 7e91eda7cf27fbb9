package runcmd

import (
	"context"
	"fmt"
	"math"
	"os"
	"runtime"
	"time"

	"hone/cli/cmdutil"
	"hone/cli/like"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
	"hone/spec"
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
		text += "; " + cmdutil.CountNoun(c.Trainings, "training") + " in " + humanize.Seconds(c.TrainingSeconds)
	}
	if c.Trainings > 1 {
		text += " (summed)"
	}
	return text
}

// totalCost returns what the run's campaigns have used so far, in all executions.
func (r *run) totalCost(ctx context.Context) (total Cost, _ error) {
	for _, name := range append(r.allCampaigns(), like.RendersName(r.BaseCampaign.Space, r.entry.Suffix)) {
		c, found, err := r.findCampaign(ctx, name)
		if err != nil && !cmdutil.IsGone(err) {
			return total, err
		}
		if !found {
			continue
		}

		total.Generated += c.Committed + c.Rejected
		if c.Evaluation != nil && c.Samples > 0 { // otherwise the counts above are those of the evaluation samples
			total.Generated += c.Evaluation.Committed + c.Evaluation.Rejected
		}
		total.GeneratorSeconds += c.Spent
		if c.Cost != nil && c.Cost.Money != nil {
			total.Money += *c.Cost.Money
			total.Currency = c.Cost.Currency
		}
		if r.Train != "" {
			models, err := r.trainer.SealedModels(ctx, name)
			if err != nil {
				return total, err
			}
			total.Trainings += len(models)
		}
	}
	return total, nil
}

// costSince returns what the run has used since totalCost returned before.
func (r *run) costSince(ctx context.Context, before Cost) (*Cost, error) {
	cost, err := r.totalCost(ctx)
	cost.Reused, cost.Checked = r.reuse.Counts()
	cost.Generated -= min(cost.Generated, before.Generated+cost.Reused)
	cost.Trainings -= before.Trainings
	cost.GeneratorSeconds -= before.GeneratorSeconds
	cost.Money -= before.Money
	cost.TrainingSeconds = r.trainer.Elapsed().Seconds()
	cost.Seconds = time.Since(r.began).Seconds()
	return &cost, err
}

// printPlan says how many samples and trainings the run has yet to do.
func (r *run) printPlan(ctx context.Context) error {
	documents, err := r.documents(r.entry.Name, 0)
	if err != nil {
		return err
	}

	var samples uint64
	var trainings int
	for i, name := range r.allCampaigns() {
		planned, err := spec.ParseCampaign(documents[i%len(documents)], func(string) (*loop.Space, error) {
			return &r.Space, nil
		})
		if err != nil {
			return r.explainCreateError(err)
		}
		c, _, err := r.findCampaign(ctx, name) // zero for a campaign that does not exist yet
		if err != nil {
			return err
		}
		models, err := r.trainer.SealedModels(ctx, name)
		if err != nil {
			return err
		}

		if !c.Ended() || r.entry.nextCount(c.Samples) > 0 {
			wanted := r.BaseCampaign.Samples + planned.Evaluation.Samples()*uint64(planned.Rounds)
			samples += wanted - min(wanted, c.Committed)
		}
		if planned.Advance == loop.AdvancePublished {
			planned.Rounds = 1
		}
		trainings += max(0, planned.Rounds-len(models))
	}
	if r.needsCameraFit() {
		campaign := r.firstCampaign()
		samples += like.RenderCount(&campaign)
	}

	plan := humanize.Thousands(samples) + " samples"
	if r.BaseCampaign.ByMoney {
		plan = "as many samples as its money buys"
	}
	if r.Train != "" {
		plan += fmt.Sprintf(" and %s, %d at a time, for %s", cmdutil.CountNoun(trainings, "training"), r.jobs,
			cmdutil.CountNoun(r.seeds, "seed"))
	}
	if samples > 0 || (r.Train != "" && trainings > 0) {
		r.notef("This run needs %s.", plan)
	}
	return nil
}

// suggestSlots says once if cores have been idle while the generator was busy. It returns when ctx ends.
func (r *run) suggestSlots(ctx context.Context) {
	const enoughSeconds = 10
	var idleSeconds float64 // of all cores, during the busy seconds
	for busySeconds := 0; busySeconds < enoughSeconds; {
		before := idleTime()
		wasBusy := r.busyUnits.Load() > 0
		if !wait.Sleep(ctx, time.Second) {
			return
		}
		if wasBusy && r.busyUnits.Load() > 0 {
			busySeconds++
			idleSeconds += idleTime() - before
		}
	}

	// In a container, most of the machine's idle cores may be out of reach.
	slots := min(1+int(math.Round(idleSeconds/enoughSeconds)), runtime.GOMAXPROCS(0))
	if slots > 1 {
		r.notef("Cores are idle while the generator runs in one process. Unless it waits for a GPU or a rate limit, "+
			`--slots %d or "slots: %[1]d" in hone.yaml makes it faster. After Ctrl-C, the run resumes with either.`,
			slots)
	}
}

// idleTime returns the seconds that all cores have been idle, or 0 on a system that does not say.
func idleTime() (seconds float64) {
	var uptime float64
	text, _ := os.ReadFile("/proc/uptime")
	_, _ = fmt.Sscan(string(text), &uptime, &seconds)
	return seconds
}
