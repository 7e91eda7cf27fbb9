package runcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/runcmd/trainer"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/program/decline"
)

const (
	pollEvery = 200 * time.Millisecond
	// reportEvery is the time after which the progress of a long round is printed again.
	reportEvery = 30 * time.Second
	// maxRetrying is how long a run waits for a stalled campaign whose steps or units keep failing.
	maxRetrying = 5 * time.Minute
)

// watch prints a campaign's progress until ctx ends, or until poll reports that it is done. It returns an error if the
// campaign cannot go on.
func (r *run) watch(ctx context.Context, name string, poll func(*api.Campaign) (done bool, _ error)) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()

	var reportedRound int
	var lastState string
	reportedAt := time.Now()
	lastUnstalled := time.Now()
	announced := map[string]bool{} // the requests for labels that the user has been told of
	for {
		c, err := r.trainer.LiveCampaign(ctx, name)
		if err != nil {
			return err
		}
		if done, err := poll(&c); done || err != nil {
			return err
		}

		keepsFailing := c.Halt != "" && strings.HasPrefix(c.Waiting, "another try")
		if !keepsFailing {
			lastUnstalled = time.Now()
		} else if time.Since(lastUnstalled) >= maxRetrying {
			return fmt.Errorf("campaign %s is stalled: %s", c.Name, c.Halt)
		}

		// Print a line for each round that a model is trained on, and a detailed one if a round takes long or has just
		// been paused.
		isNewRound := c.Round != reportedRound && !trainer.TrainsOnce(&c) && len(c.ModelLines) > 0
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

// awaitSamples waits until a campaign has published the round that its job trains on first. If the campaign waits for
// no models, that is its last round.
func (r *run) awaitSamples(ctx context.Context, name string) error {
	return r.watch(ctx, name, func(c *api.Campaign) (bool, error) {
		if !c.Ended() {
			if trainer.TrainsOnce(c) || len(c.ModelLines) == 0 {
				return false, nil
			}
			round, err := r.client.Round(ctx, name, 1, pollEvery)
			if errors.Is(err, loop.ErrNotFound) { // it is not decided yet
				return false, nil
			}
			return round.State == api.RoundPublished, err
		}

		next := r.entry.nextCount(c.Samples)
		if next == 0 {
			return true, nil
		}
		extension := api.Extend{Samples: &next, Rounds: new(c.Rounds + 1), Version: c.Version}
		extension.Author = author
		_, err := r.client.ExtendCampaign(ctx, name, extension)
		return false, err
	})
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
		missing, err := r.trainer.MissingRound(ctx, c.Name)
		lacksModel := err == nil && missing > 0 && missing <= c.Round
		if lacksModel && r.Train != "" && !trainer.TrainsOnce(c) {
			return text + " is generated; waiting for the training job"
		}
	}
	return text + fmt.Sprintf(", %s of %s samples", humanize.Thousands(c.Committed), humanize.Thousands(c.Requested)) +
		humanize.Optional("; waiting for %s", c.Waiting)
}

// warnOfShortfalls records a warning for each campaign that has ended with fewer samples than it requested.
func (r *run) warnOfShortfalls(ctx context.Context) error {
	for _, name := range r.allCampaigns() {
		c, err := r.client.Campaign(ctx, name)
		if err != nil {
			return err
		}
		ranOutOfMoney := c.Money > 0 && !r.BaseCampaign.ByMoney && c.Committed < r.BaseCampaign.Samples
		if c.Abandoned > 0 || ranOutOfMoney {
			r.warnf("Campaign %s has only %s of %s samples: %s", c.Name, humanize.Thousands(c.Committed),
				humanize.Thousands(max(c.Requested, r.BaseCampaign.Samples)), strings.Join(c.Reasons, "; "))
		}
		if c.Abandoned > 0 {
			if err := r.warnOfDeclinedLevels(ctx, &c); err != nil {
				return err
			}
		}
	}
	return nil
}

// warnOfDeclinedLevels names, for each factor, the levels that have lost the largest share of their samples because the
// generator declined them.
func (r *run) warnOfDeclinedLevels(ctx context.Context, c *api.Campaign) error {
	status, err := r.client.Status(ctx)
	if err != nil {
		return err
	}

	type declinedLevel struct {
		Factor, Level       string
		Declined, Requested int
	}
	isDrawn := func(f loop.Factor) bool { return len(f.Levels) > 1 }
	columns := lists.Map(lists.Filter(r.Space.Factors, isDrawn), func(f loop.Factor) string {
		return api.LevelColumn(&f) + "::VARCHAR AS " + api.SQLName(f.Name)
	})
	if len(columns) == 0 {
		return nil
	}

	levels, err := queryRows[declinedLevel](ctx, r, status.Sequence, func(schema string) string {
		return queries.Text("declined_levels", schema, c.Name, strings.Join(columns, ", "),
			decline.Prefix, r.BaseCampaign.MaxAttempts-1)
	})
	if len(levels) > 0 {
		r.warnf("The generator of %s declined samples, most of all at %s.", c.Name,
			humanize.List(lists.Map(levels, func(l declinedLevel) string {
				return fmt.Sprintf("%s=%s (%d of %d)", l.Factor, l.Level, l.Declined, l.Requested)
			})))
	}
	return err
}
