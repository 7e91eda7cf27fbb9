package request

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/generation/codesend"
)

// Server is the part of [api.Client] that a Follower needs.
type Server interface {
	Campaign(ctx context.Context, name string) (api.Campaign, error)
	Round(ctx context.Context, campaign string, n int, wait time.Duration) (api.Round, error)
	Status(ctx context.Context) (api.Status, error)
}

// Follower polls a running campaign and tells the user about anything that blocks it.
type Follower struct {
	Server Server
	// Progress receives the number of committed samples, and Note messages for the user.
	Progress func(samples int64)
	Note     func(text string)
	// Worker is the command that starts a worker with the campaign's generator.
	Worker string

	failures []string // unit failures already reported
}

// pollInterval is the time between polls of the campaign.
const pollInterval = 500 * time.Millisecond

// maxStall is how long Follow waits for a stalled campaign.
const maxStall = 5 * time.Minute

// Follow returns when the campaign will generate nothing more: its dataset is published, a user has closed it, or the
// server has paused it. The returned campaign tells which. A campaign that is stalled for maxStall is an error, unless
// it waits for a worker.
func (f *Follower) Follow(ctx context.Context, name string) (api.Campaign, error) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()

	reported := "" // the latest message, which is not repeated while it holds
	lastUnstalled := time.Now()
	for {
		c, err := f.Server.Campaign(ctx, name)
		if err != nil {
			return c, err
		}

		f.Progress(int64(c.Committed))
		message := f.blocker(ctx, &c)
		if message != reported && f.admit(message) {
			reported = message
			if message != "" {
				f.Note(message)
			}
		}

		if ended, err := f.ended(ctx, &c); ended || err != nil {
			return c, err
		}

		stallReason := c.Halt // despite the field's name, the campaign is not halted: the server keeps trying
		if stallReason == "" || c.Wait.Code == api.WaitWorker {
			lastUnstalled = time.Now()
		} else if time.Since(lastUnstalled) >= maxStall {
			return c, loop.Conflict("",
				"campaign %s is stalled: %s\nThe server keeps trying. Repeat the command to follow it again, or end it: hone campaign close %[1]s",
				c.Name, stallReason)
		}

		if !wait.For(ctx, tick.C) {
			return c, ctx.Err()
		}
	}
}

// Halted reports whether the server has paused a campaign, for a cause that only a person can remove. Steered describes
// the pause. It is the server's if it is marked as a halt, or if its author is "hone".
func Halted(c *api.Campaign) bool {
	return c.State == api.CampaignPaused && c.Steered != nil && (c.Steered.Halt || c.Steered.Author == "hone")
}

// ended reports whether the campaign will generate nothing more. A campaign that is done has ended only once its last
// round is published.
func (f *Follower) ended(ctx context.Context, c *api.Campaign) (bool, error) {
	if c.State != api.CampaignDone && c.State != api.CampaignDoneShort {
		return c.State == api.CampaignClosed || Halted(c), nil
	}

	// The request waits for the publication. If 10 seconds are too few, Follow asks again.
	round, err := f.Server.Round(ctx, c.Name, max(1, c.Round), 10*time.Second)
	return err == nil && round.State == api.RoundPublished, err
}

// blocker describes why the campaign is blocked and what the user can do. It returns "" if there is nothing to report.
func (f *Follower) blocker(ctx context.Context, c *api.Campaign) string {
	noWorker := c.Wait.Code == api.WaitWorker
	isEncoder := func(line string) bool { return strings.HasPrefix(line, encoderLinePrefix) }
	switch {
	case Halted(c):
		return "" // Follow returns instead
	case c.State == api.CampaignPaused:
		return fmt.Sprintf("Campaign %s is paused: hone campaign resume %s", c.Name, c.Name)
	case noWorker && code.IsIdentity(c.Generator):
		return f.describeFetching(ctx, c)
	case noWorker:
		return fmt.Sprintf("No connected worker has generator %s%s; waiting for one. To start one:\n   %s",
			c.Wait.Generator, f.suggestGenerator(ctx, c.Wait.Generator), f.Worker)
	case c.Wait.Code == api.WaitUnitRetry:
		return fmt.Sprintf(unitFailed+" (hone campaign close %s would end that): %s", c.Name, c.Wait.Error)
	case c.Halt != "" && c.Waiting == "":
		return "Stalled: " + c.Halt + "."
	case slices.ContainsFunc(c.Wait.ModelLines, isEncoder):
		return "" // hone make --encoder is itself computing that model's scores
	case c.Wait.Code == api.WaitDecision || c.Wait.Code == api.WaitPublication:
		return "" // these precede or follow every round
	case c.Waiting != "":
		return "Waiting for " + c.Waiting + "."
	}

	return ""
}

// unitFailed is the prefix of a blocker that reports a failed unit.
const unitFailed = "A unit failed and is being retried"

// admit decides whether to show a message of blocker, and records the unit failures that it admits. It refuses only a
// failure with the same last line, which names the error, as an earlier one.
func (f *Follower) admit(blocker string) bool {
	if !strings.HasPrefix(blocker, unitFailed) {
		return true
	}
	last := blocker[strings.LastIndexByte(strings.TrimSpace(blocker), '\n')+1:]
	seen := slices.Contains(f.failures, last)
	if !seen {
		f.failures = append(f.failures, last)
	}
	return !seen
}

// describeFetching says why no worker offers a project's generator yet.
func (f *Follower) describeFetching(ctx context.Context, c *api.Campaign) string {
	var candidates code.Candidates
	if client, ok := f.Server.(*api.Client); ok {
		candidates, _ = client.CodeWorkers(ctx, humanize.Unversioned(c.Space), c.Generator) // the last message fits any error
	}

	willServe := func(g code.CandidateGroup) bool { return g.State == code.Preparing || g.State == code.Ready }
	if slices.ContainsFunc(candidates.Groups, willServe) {
		return "Waiting for the workers to prepare the generator."
	}
	lines := lists.Map(candidates.Groups, codesend.Describe)
	if candidates.LacksFiles && candidates.Owner != "" {
		lines = append(lines, "The generator's files are sent when a worker needs them, "+
			"provided that this command runs in the project's folder.")
	}
	lines = append(lines, "Waiting for a worker that runs this project's code: see docs/reference/sent-code.md#which-workers-generate.")
	return strings.Join(lines, "\n")
}

// suggestGenerator suggests a generator that the connected workers have, in case the name was mistyped.
func (f *Follower) suggestGenerator(ctx context.Context, generator string) string {
	status, err := f.Server.Status(ctx)
	if err != nil {
		return ""
	}

	var names []string
	for _, w := range status.Workers {
		for _, g := range w.Generators {
			names = lists.AppendUnique(names, humanize.Unversioned(g))
		}
	}

	if len(names) == 0 || slices.Contains(names, generator) { // a worker with the generator may have just connected
		return ""
	}
	slices.Sort(names)
	return " (" + spec.Suggest(generator, names) + ")"
}
