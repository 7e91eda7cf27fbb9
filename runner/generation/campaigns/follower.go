package campaigns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/request"
	"hone/server/experiments"
)

const (
	pollEvery = 200 * time.Millisecond
	// reportEvery is the time after which the progress of a long round is printed again.
	reportEvery = 30 * time.Second
	// firstReportAfter is the silence after which the first line comes early. It doubles with each line.
	firstReportAfter = 4 * time.Second
	// maxRetrying is how long a run waits for a stalled campaign whose steps or units keep failing.
	maxRetrying = 5 * time.Minute
)

// Follower waits for campaigns, and prints their progress.
type Follower struct {
	*Set
	*console.Console
	// Pace measures the run's own generator program. It is nil without one.
	Pace *console.Pace
}

// Watch prints a campaign's progress until ctx ends, or until poll reports that it is done. It returns an error if the
// campaign cannot go on.
func (f Follower) Watch(ctx context.Context, name string, poll func(*api.Campaign) (done bool, _ error)) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()

	var reportedRound int
	var lastLine string
	var earlierSamples *uint64 // those of the campaign that this run has not generated
	var lastState string
	reportedAt := time.Now()
	maxSilence := firstReportAfter
	lastUnstalled := time.Now()
	announced := map[string]bool{} // the requests for labels that the user has been told of
	for {
		c, err := f.Trainer.LiveCampaign(ctx, name)
		if err != nil {
			return err
		}
		if done, err := poll(&c); done || err != nil {
			return err
		}

		made := f.Pace.Count(name)
		if earlierSamples == nil {
			earlierSamples = new(c.Committed - min(c.Committed, made))
		}

		isRetrying := c.Wait.Code == api.WaitStepRetry || c.Wait.Code == api.WaitUnitRetry
		keepsFailing := c.Halt != "" && isRetrying
		if !keepsFailing {
			lastUnstalled = time.Now()
		} else if time.Since(lastUnstalled) >= maxRetrying {
			return fmt.Errorf("campaign %s is stalled: %s", c.Name, c.Halt)
		}

		// Print a line for each round that a model is trained on, and a detailed one if a round takes long or has just
		// been paused.
		isNewRound := c.Round != reportedRound && !request.TrainsOnce(&c) && len(c.ModelLines) > 0
		justPaused := c.State == api.CampaignPaused && lastState != c.State
		isSilent := min(f.Silence(), time.Since(reportedAt)) > maxSilence
		reportDue := isNewRound || isSilent || justPaused || time.Since(reportedAt) > reportEvery
		if reportDue && c.Round > 0 && !c.Ended() {
			// The samples of an unfinished unit count too, unless gates may have rejected enough to finish with them.
			done := max(c.Committed, min(*earlierSamples+made, max(1, c.Requested)-1))
			if line := f.progress(ctx, &c, done, !isNewRound); line != lastLine {
				f.Notef("%s", line)
				lastLine = line
				maxSilence = min(2*maxSilence, reportEvery)
			}
			reportedRound = c.Round
			reportedAt = time.Now()
		}

		lastState = c.State
		f.announceLabels(ctx, &c, announced)
		if !wait.For(ctx, tick.C) {
			return ctx.Err()
		}
	}
}

// AwaitSamples waits until a campaign has published the round that its job trains on first. If the campaign waits for
// no models, that is its last round. A job that chooses the scenarios must start before any round.
func (f Follower) AwaitSamples(ctx context.Context, name string) error {
	return f.Watch(ctx, name, func(c *api.Campaign) (bool, error) {
		if awaitsScenarios(c) {
			return true, f.checkCanSubmit(c)
		}
		if !c.Ended() {
			if request.TrainsOnce(c) || len(c.ModelLines) == 0 {
				return false, nil
			}
			return f.hasFirstRound(ctx, name)
		}

		next := f.nextCount(c)
		if next == 0 {
			return true, nil
		}
		extension := api.Extend{Samples: &next, Rounds: new(c.Rounds + 1), Version: c.Version}
		extension.Steer = api.Steer{Author: author, Reason: experiments.GrowthReason}
		_, err := f.Client.ExtendCampaign(ctx, name, extension)
		return false, err
	})
}

func awaitsScenarios(c *api.Campaign) bool {
	return c.Proposal != nil && c.Proposal.AwaitedScenarios > 0
}

// checkCanSubmit returns an error if no job of the run could submit a campaign's scenarios.
func (f Follower) checkCanSubmit(c *api.Campaign) error {
	switch {
	case f.Train == "" || f.IsScript:
		return fmt.Errorf("campaign %s has the strategy submitted, so train must be a Python job that calls "+
			"hone.Client().rounds(sampler=...): see docs/campaigns.md", c.Name)
	case request.TrainsOnce(c):
		return fmt.Errorf(`campaign %s has the strategy submitted, so its job must run in every round: `+
			`set "train_once: control" in hone.yaml`, c.Name)
	}
	return nil
}

// AwaitFirstRound waits until a campaign has published its first round, unless a job has yet to choose its scenarios.
func (f Follower) AwaitFirstRound(ctx context.Context, name string) (isPublished bool, err error) {
	err = f.Watch(ctx, name, func(c *api.Campaign) (done bool, err error) {
		isPublished, err = f.hasFirstRound(ctx, name)
		return isPublished || awaitsScenarios(c), err
	})
	return isPublished, err
}

func (f Follower) hasFirstRound(ctx context.Context, name string) (bool, error) {
	round, err := f.Client.Round(ctx, name, 1, pollEvery)
	if errors.Is(err, loop.ErrNotFound) { // it is not decided yet
		return false, nil
	}
	return round.State == api.RoundPublished, err
}

// AwaitEnd waits until a campaign has all its samples.
func (f Follower) AwaitEnd(ctx context.Context, name string) error {
	return f.Watch(ctx, name, func(c *api.Campaign) (bool, error) { return c.Ended(), nil })
}

// progress describes a running campaign. The detailed form says what it waits for. done is its number of samples so far.
func (f Follower) progress(ctx context.Context, c *api.Campaign, done uint64, detailed bool) string {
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

	// Such a campaign has one sample in a round, which is not what its model trains on.
	if arm := c.Name[strings.LastIndex(c.Name, ".")+1:]; f.Train != "" && !f.TrainsOnCampaign(arm) {
		return text + "; its model trains on " + f.dataOf(arm)
	}

	if requests := f.openRequests(ctx, c); len(requests) > 0 { // the training job has asked the user for labels
		return text + " waits for " + humanize.Count(requests[0].Open, "label")
	}

	if round, err := f.Client.Round(ctx, c.Name, c.Round, 0); err == nil && round.State == api.RoundPublished {
		missing, err := f.Trainer.MissingRound(ctx, c.Name)
		lacksModel := err == nil && missing > 0 && missing <= c.Round
		if lacksModel && f.Train != "" && !request.TrainsOnce(c) {
			return text + " is generated; waiting for the training job"
		}
	}

	text += fmt.Sprintf(", %s of %s samples", humanize.Thousands(done), humanize.Thousands(c.Requested))
	return text + cmp.Or(f.Pace.Describe(c.Requested-min(done, c.Requested)), humanize.Optional("; waiting for %s", c.Waiting))
}

// dataOf describes the data of an arm that does not train on its campaign.
func (f Follower) dataOf(arm string) string {
	if arm == arms.LabelsAlone {
		return "your real labels"
	}
	samples := humanize.Count(f.BaseCampaign.Samples-f.BaseCampaign.SearchSamples, "sample")
	return cmp.Or(f.BeforeFolder(), samples+" of your command")
}

// openRequests returns the campaign's label requests that have examples without a label.
func (f Follower) openRequests(ctx context.Context, c *api.Campaign) []api.LabelRequest {
	space := humanize.Unversioned(c.Space)
	// The error is ignored, because Watch notices an outage.
	requests, _ := f.Client.LabelRequests(ctx, space, true)
	return lists.Filter(requests, func(request api.LabelRequest) bool { return request.Campaign == c.Name })
}

// announceLabels says how to answer each open request of the campaign that is not yet in announced, and adds it.
func (f Follower) announceLabels(ctx context.Context, c *api.Campaign, announced map[string]bool) {
	for _, request := range f.openRequests(ctx, c) {
		if announced[request.Name] {
			continue
		}
		announced[request.Name] = true

		server, _, _ := strings.Cut(f.Client.Servers.String(), ",") // this form of the address has no password
		f.Notef(`The training job waits for %s. Open %s/labels/%s/%s, or fill in a spreadsheet:
   hone label export %[4]s %[4]s.csv --server %[2]s
   hone label import %[4]s %[4]s.csv --server %[2]s`,
			humanize.Count(request.Open, "label"), server, request.Space, request.Name)
	}
}
