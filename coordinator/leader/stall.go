package leader

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// How long a campaign may make no progress before it is stalled.
const (
	// stepFailureTimeout: its steps between rounds keep failing.
	stepFailureTimeout = 10 * time.Second
	// stepTimeout: one step does not return. A step may read every sample, so each adds stepPerSample.
	stepTimeout   = 10 * time.Minute
	stepPerSample = 60 * time.Microsecond
	// unitFailureTimeout: its units keep failing, at the generator, the gates or the lake.
	unitFailureTimeout = time.Minute
	// rateLimitTimeout: its generator waits for an outside service.
	rateLimitTimeout = 5 * time.Minute
	// idleTimeout: the cause is unknown. firstCommitTimeout applies instead until its first commit.
	idleTimeout        = 15 * time.Minute
	firstCommitTimeout = time.Hour
	// slowUnits extends the limits on units for a slow generator, to this many times the duration of a unit.
	slowUnits = 5
)

// stepStatus describes a campaign's steps since the last one that succeeded.
type stepStatus struct {
	// action is the step in progress, which began at began.
	action Action
	began  time.Time
	// lastError is the error of the last step. The first step failed at firstFailure.
	lastError                 string
	firstFailure, lastFailure time.Time
}

// progress describes a campaign's units since the last commit.
type progress struct {
	// at is the time of that commit or, if later, when the campaign last had a good reason to commit nothing.
	at time.Time
	// firstFailure and lastFailure are zero if no unit has failed since.
	firstFailure, lastFailure time.Time
}

// stepNames completes the sentence "it has been ... for an hour".
var stepNames = map[Action]string{
	FindModels:  "looking up its models",
	CheckStop:   "checking its stopping conditions",
	Publish:     "publishing a version",
	Open:        "opening a round",
	Propose:     "proposing a round",
	GiveUp:      "ending",
	Deduplicate: "checking for duplicates",
}

// StepStarted records that a campaign begins a step.
func (l *Leader) StepStarted(campaign string, action Action, now time.Time) {
	step := l.steps[campaign]
	step.action = action
	step.began = now
	l.steps[campaign] = step
}

// StepFailed records why a campaign's last step failed. No retry fixes an error in the campaign's field tilt_by, so
// [Leader.PauseCommands] pauses that campaign.
func (l *Leader) StepFailed(campaign string, cause error, now time.Time) {
	last := l.steps[campaign]
	if last.lastError != cause.Error() {
		l.logLine("cannot advance campaign; retrying", "campaign", campaign, "error", cause)
	}

	l.steps[campaign] = stepStatus{
		lastError:    cause.Error(),
		firstFailure: cmp.Or(last.firstFailure, now),
		lastFailure:  now,
	}

	invalid, ok := errors.AsType[*loop.Error](cause)
	if ok && invalid.Field == "tilt_by" && l.campaignInfos[campaign] != nil {
		// 250 characters of up to 4 bytes fit the state's limit on a reason.
		l.campaignInfos[campaign].pauseReason = fmt.Sprintf("%.250s", invalid)
	}
}

// StepSucceeded records that a campaign's last step succeeded.
func (l *Leader) StepSucceeded(campaign string) { delete(l.steps, campaign) }

// recordFailure records that a unit could not be generated, judged or stored.
func (l *Leader) recordFailure(u loop.Unit, problem string, now time.Time) {
	l.failures[u.Campaign] = failure{unit: u, problem: problem}
	if info := l.campaignInfos[u.Campaign]; info != nil {
		info.progress.firstFailure = cmp.Or(info.progress.firstFailure, now)
		info.progress.lastFailure = now
	}
}

// resetIdleTimer restarts the clock of a campaign that is not expected to commit: it has no open round, is paused,
// lacks a worker, or its workers serve other campaigns first.
func (l *Leader) resetIdleTimer(s *state.State, info *campaignInfo, now time.Time) {
	c := info.campaign
	p := &info.progress
	steered, _ := s.Steered(c.Name)
	switch {
	case p.at.IsZero(), len(info.open) == 0, steered.To == state.Paused, !l.hasWorkerFor(c.Generator):
		// The clock has not started yet, or nothing can be generated. Earlier failures are forgotten too.
		*p = progress{at: now}
	case p.lastFailure.IsZero() && l.InFlight(s, c.Name) == [3]uint64{} && l.busy(c.Generator):
		// Nothing has failed or is in flight in any domain, and workers are busy: the campaign waits for its turn.
		p.at = now
	}
}

// busy reports whether a worker that has a generator is working on a unit.
func (l *Leader) busy(generator string) bool {
	for _, sess := range l.sessions {
		if len(sess.leased)+len(sess.judging) > 0 && hasGenerator(&sess.worker, generator) {
			return true
		}
	}
	return false
}

// Stalled says why a campaign makes no progress, or returns "" if it does, if it is paused, or if it waits for
// training, for a person or for its turn. Status, the attention list, webhooks, metrics and ETAs all depend on this one
// answer. kind classifies the cause for a metric label: step, gates, workers, rate_limit, units or unknown.
func (l *Leader) Stalled(s *state.State, c *state.Campaign, now time.Time) (kind, cause string) {
	name := c.Campaign.Name
	step := l.steps[name]
	info := l.campaignInfos[name]

	// First look at the steps between rounds, then at known obstacles, and last at the time since the latest commit.
	stepTime := now.Sub(step.began)
	switch {
	case c.State == state.Paused:
		return "", ""
	case step.lastFailure.Sub(step.firstFailure) >= stepFailureTimeout:
		return "step", step.lastError
	case stepNames[step.action] != "" && stepTime >= stepTimeout+time.Duration(c.Total.Committed)*stepPerSample:
		return "step", fmt.Sprintf("it has been %s for %d min; check the leader's access to the lake",
			stepNames[step.action], stepTime/time.Minute)
	case c.State != state.Running || c.Total.Pending == 0 || info == nil:
		return "", ""
	}

	obstacles := l.Obstacles(s, c.Campaign)
	switch {
	case obstacles.MissingGate != "":
		return "gates", obstacles.MissingGate
	case obstacles.Incompatible != "":
		return "workers", obstacles.Incompatible
	case obstacles.BreakerOpen != "":
		return "gates", "its gates cannot run: " + obstacles.BreakerOpen
	case !obstacles.HasWorker:
		return "workers", "no connected worker has generator " + c.Campaign.Generator
	}

	// idleLimit is how long the campaign may commit nothing without a known cause.
	units := info.progress
	unitTime := info.unitTime
	idleLimit := firstCommitTimeout

	// A new leader has timed no unit, but knows the mean time per sample, and a unit takes at least that long.
	if attempts := c.Total.Committed + c.Total.Rejected; attempts > 0 {
		unitTime = max(unitTime, time.Duration(c.Spent.Millis/attempts)*time.Millisecond)
		idleLimit = idleTimeout
	}

	idle := now.Sub(cmp.Or(units.at, now))
	if info.failureStreak != nil { // the problem includes the generator's output
		obstacles.Problem = summarise(obstacles.Problem)
	}

	noProgress := fmt.Sprintf("no sample was committed for %d min", idle/time.Minute)

	// Units count as failing once they have failed for a while, unless a worker that has not failed yet is trying one.
	failing := units.lastFailure.Sub(units.firstFailure) >= unitFailureTimeout
	if failing && info.failureStreak != nil {
		failing = !l.newWorkerIsTrying(name, info.failureStreak)
	}

	switch {
	case idle < slowUnits*unitTime: // too early to tell, for a generator this slow
	case obstacles.RateLimit != "" && idle >= rateLimitTimeout:
		return "rate_limit", noProgress + ", because a service limits the rate of its generator: " + obstacles.RateLimit
	case obstacles.FullDisk != "" && idle >= unitFailureTimeout:
		return "units", noProgress + ", and " + obstacles.FullDisk
	case failing || (!units.lastFailure.IsZero() && idle >= idleLimit):
		return "units", noProgress + "; the last failure: " + obstacles.Problem
	case idle >= idleLimit:
		return "unknown", fmt.Sprintf(
			"%s, and no error was reported (%d samples are in flight, %d of them at the gates)",
			noProgress, lists.Sum(obstacles.InFlight[:]), info.queued)
	}
	return "", ""
}
