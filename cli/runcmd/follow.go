package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/request"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/comparison"
)

const (
	pollEvery = 200 * time.Millisecond
	// reportEvery is the time after which the progress of a long round is printed again.
	reportEvery = 30 * time.Second
)

// watch prints a campaign's progress until ctx ends, or until the campaign ends if untilEnd is set. It returns an error
// if the campaign cannot go on.
func (r *run) watch(ctx context.Context, name string, untilEnd bool) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()

	var reportedRound int
	var lastState string
	var reportedAt time.Time
	announced := map[string]bool{} // the requests for labels that the user has been told of
	for {
		c, err := r.liveCampaign(ctx, name)
		if err != nil {
			return err
		}
		if untilEnd && c.Ended() {
			return nil
		}

		// Print a line for each new round, and a detailed one within a round if it takes long or has just been paused.
		isNewRound := c.Round != reportedRound
		justPaused := c.State == api.CampaignPaused && lastState != c.State
		reportDue := isNewRound || justPaused || time.Since(reportedAt) > reportEvery
		if reportDue && c.Round > 0 && !c.Ended() {
			r.notef("%s", r.progress(ctx, &c, !isNewRound))
			reportedRound = c.Round
			reportedAt = time.Now()
		}

		lastState = c.State
		r.announceLabels(ctx, &c, announced)
		if !wait.For(ctx, tick.C) {
			return ctx.Err()
		}
	}
}

// progress describes a running campaign. The detailed form says what it waits for.
func (r *run) progress(ctx context.Context, c *api.Campaign, detailed bool) string {
	text := fmt.Sprintf("%s: round %d of %d", c.Name, c.Round, c.Rounds)
	if c.Round > 0 && c.Round <= c.SearchRounds {
		text += " (search)"
	}

	switch {
	case c.State == api.CampaignPaused:
		return text + " is paused; to continue: hone campaign resume " + c.Name
	case !detailed:
		return text
	}

	if requests := r.openRequests(ctx, c); len(requests) > 0 { // the training job has asked the user for labels
		return text + " waits for " + cmdutil.CountNoun(requests[0].Open, "label")
	}

	if round, err := r.client.Round(ctx, c.Name, c.Round, 0); err == nil && round.State == api.RoundPublished {
		missing, err := r.missingRound(ctx, c.Name)
		lacksModel := err == nil && missing > 0 && missing <= c.Round
		if lacksModel && r.Train != "" {
			return text + " is generated; waiting for the training job"
		}
	}
	return text + fmt.Sprintf(", %s of %s samples", humanize.Thousands(c.Committed), humanize.Thousands(c.Requested)) +
		humanize.Optional("; waiting for %s", c.Waiting)
}

// liveCampaign returns a campaign, or an error if it cannot go on: the server has paused it, or a user has closed it.
func (r *run) liveCampaign(ctx context.Context, name string) (api.Campaign, error) {
	c, err := r.client.Campaign(ctx, name)
	switch {
	case err != nil:
	case request.Halted(&c):
		err = fmt.Errorf("campaign %s cannot go on: %s", c.Name, c.Steered.Reason)
	case c.State == api.CampaignClosed:
		err = loop.Conflict("", "campaign %s was closed: change the campaign's name or seed to start again", c.Name)
	}
	return c, err
}

// warnOfShortfalls records a warning for each campaign that has ended with fewer samples than it requested.
func (r *run) warnOfShortfalls(ctx context.Context, name string) error {
	for seed := range r.seeds {
		for _, campaign := range r.campaignsOf(comparison.SeedName(name, seed)) {
			c, err := r.client.Campaign(ctx, campaign)
			if err != nil {
				return err
			}
			if c.Abandoned > 0 {
				r.warnf("Campaign %s has only %s of %s samples: %s", c.Name, humanize.Thousands(c.Committed),
					humanize.Thousands(c.Requested), strings.Join(c.Reasons, "; "))
			}
		}
	}
	return nil
}

// train runs the training job for an arm, unless an earlier run has completed it.
func (r *run) train(ctx context.Context, campaign, arm string, seed int) error {
	missing, err := r.missingRound(ctx, campaign)
	if err != nil || missing == 0 {
		return err
	}

	// The arms are comparable only if the same code trains them, so check for edits and record the job in the history.
	if err := r.checkSources(); err != nil {
		return err
	}
	fromScratch := missing == 1
	if err := r.recordJob(campaign, fromScratch); err != nil {
		return err
	}

	r.trained = true

	// Report progress during the job, and stop the run if the campaign halts.
	stop := r.background(ctx, "campaign", func(ctx context.Context) error { return r.watch(ctx, campaign, false) })
	defer stop()

	j := job{
		Server:   cmp.Or(r.remoteURL, r.serverURL),
		Campaign: campaign,
		Arm:      arm,
		Seed:     fmt.Sprint((r.baseCampaign.Seed + uint64(seed)) % (1 << 31)), // many libraries accept only 31 bits
	}
	switch {
	case r.trainsByScript(): // one command for each round
		err = r.runScript(ctx, j)
	case r.external: // the user starts the job
		err = r.awaitJob(ctx, j)
	default:
		err = r.runJob(ctx, j, r.Train)
	}
	r.sources.afterJob() // notes which of the project's files the job wrote
	if err != nil {
		return err
	}

	// A job that exits successfully must have sealed a model for every round.
	missing, err = r.missingRound(ctx, campaign)
	if err != nil || missing == 0 {
		return err
	}
	return fmt.Errorf(
		`the training job (%s) exited without posting a model for round %d of %s. It must take the placeholders {data} and {results}, or follow every round:
   for round in hone.Client().rounds():
       with round.run() as run:
           run.log(outcomes, eval_set="held-out")`, r.Train, missing, campaign)
}

// requireOutcomes fails as soon as an arm has ended without outcomes, and not only after the other has trained too.
func (r *run) requireOutcomes(ctx context.Context, campaign string) error {
	models, err := r.client.Models(ctx)
	hasOutcomes := slices.ContainsFunc(models, func(m api.Model) bool { return m.ModelLine == campaign && m.Rows > 0 })
	if err != nil || hasOutcomes {
		return err
	}
	return noVerdictError(invalid.Errorf("", "the training job of %s posted no outcomes", campaign))
}

// missingRound returns the first round of a campaign that has no sealed model version, or 0 if all have one and no
// further round will come. A campaign's models are in the model line of the same name.
func (r *run) missingRound(ctx context.Context, campaign string) (int, error) {
	c, err := r.liveCampaign(ctx, campaign)
	if err != nil {
		return 0, err
	}

	models, err := r.client.Models(ctx)
	sealed := lists.Count(models, func(m api.Model) bool { return m.ModelLine == campaign && m.Sealed })

	// Each round yields one sealed version, so the versions can be counted instead of matched to rounds. c.Round is the
	// latest round, and c.Rounds the planned number, which a campaign that ends early does not reach.
	if sealed >= c.Round && (c.Ended() || sealed >= c.Rounds) {
		return 0, err
	}
	return sealed + 1, err
}
