package leader

import (
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/loop/sample"
	"hone/loop/space"
)

// Reconciler decides the successive steps of one campaign. [Reconciler.Next] uses the Leader, so calls must be
// serialised with the Leader's methods.
//
// A round passes through these states, and then the next is opened:
//
//	generating  samples are missing
//	settled     no sample is missing, except replacements for those that reviewers have rejected (see [Settled])
//	complete    it has its replacements too, and all samples are checked for duplicates
//	published   its dataset versions exist; after ReplacementGrace, this may come before it has its replacements
//
// A published version never changes, so replacements that arrive later go into a revision: a further version that
// repeats it with them.
type Reconciler struct {
	leader *Leader
	name   string
	// round is the latest round that was seen.
	round int
	// lastCheckKey identifies the last inputs for which no stopping condition held.
	lastCheckKey string
	// endingSince is when the campaign was first seen to be closed or out of budget.
	endingSince time.Time
	// awaitingReplacementsSince is when the latest round was first seen to be settled, but to lack replacements.
	awaitingReplacementsSince time.Time
	// probed is the number of samples that the last probe for copies has covered.
	probed uint64
}

// NewReconciler returns a Reconciler for a campaign.
func (l *Leader) NewReconciler(campaign string) *Reconciler {
	return &Reconciler{leader: l, name: campaign}
}

// Action is the kind of a campaign's next step.
type Action int

// Actions. After all but the first two the caller asks for the next step at once.
const (
	// Wait: do nothing until the campaign or a model changes (see [Touched]), or until Step.Until.
	Wait Action = iota
	// WaitBriefly: like Wait, but poll again soon, because the end of a lease is not a log entry.
	WaitBriefly
	// FindModels: look up which model versions count, and call Next again with them.
	FindModels
	// CheckStop: read the evidence for Step.StopCheck, and check the campaign's stopping conditions against it.
	CheckStop
	// Publish: make a dataset version of Step.Domain: the latest round's, or the revision of Step.Revises.
	Publish
	// Open: decide the next round, and open it.
	Open
	// Propose: decide the next round, and submit it for approval (C8).
	Propose
	// GiveUp: propose Step.GiveUp, which ends the campaign.
	GiveUp
	// Deduplicate: perform Step.DedupPass with the campaign's [Deduplicator] (C28).
	Deduplicate
)

// Step is a campaign's next action, with the state from which it was derived. Wait is the zero Action, so a Step whose
// Action was not set, including the zero Step, means that there is nothing to do.
type Step struct {
	Action   Action
	Campaign state.Campaign
	// Round is the campaign's latest; nil before the first.
	Round  *state.Round
	Domain sample.Domain
	// Revises is the version to publish again with replacements; 0 for none.
	Revises int
	// Until ends a Wait, unless it is zero.
	Until     time.Time
	GiveUp    *state.GiveUp
	StopCheck *StopCheck
	Proposal  Proposal
	DedupPass *DedupPass
}

// Proposal holds the metadata of a proposed round.
type Proposal struct {
	// Serial is the number that the proposal gets.
	Serial         int
	Author, Reason string
	// Pins and Bans are a user's overrides for this round only.
	Pins, Bans []space.Override
}

// Next returns the campaign's next step. The caller passes nil for models, unless the last step was FindModels: looking
// them up is I/O, so Next asks for them only when a decision depends on them.
//
// In order of priority, it finishes an interrupted pass for duplicates, ends a campaign that cannot go on, begins the
// first round, waits until the campaign is settled, moves towards the next round, and moves towards publishing.
func (c *Reconciler) Next(s *state.State, models *Models, now time.Time) Step {
	// Catch up with the rounds that were opened since the last call.
	for {
		if _, exists := s.Round(c.name, c.round+1); !exists {
			break
		}
		c.round++
		c.awaitingReplacementsSince = time.Time{}
	}

	c.leader.updateAllowance(s, c.name)
	steered, _ := s.Steered(c.name)
	outOfBudget := c.leader.meters.exhausted[c.name]
	mustEnd := steered.To == state.Closed || outOfBudget
	if !mustEnd {
		c.endingSince = time.Time{}
	}

	// started is false before the first round, and after the campaign is deleted.
	round, started := s.Round(c.name, c.round)
	dedup := s.Deduplication(c.name)

	// Wait while the latest round is being generated, unless the campaign must end, or a pass for duplicates was left
	// half done. This is the common case, so it comes before s.Campaign, which sums all rounds.
	isGenerating := started && !roundSettled(s, c.name, &round)
	if isGenerating && !mustEnd && dedup.Partial == 0 {
		if dedup.Checked == 0 && dedup.Due() && steered.To == "" {
			return c.probe(s, &round)
		}
		return Step{}
	}

	campaign, exists := s.Campaign(c.name)
	if !exists { // it was deleted
		return Step{}
	}

	step := Step{Campaign: campaign}
	if c.round > 0 {
		step.Round = &round
	}

	// Finish an interrupted pass, end a campaign that cannot go on, or begin the first round.
	switch {
	case dedup.Partial != 0:
		step.Action = Deduplicate
		step.DedupPass = passOf(s, &campaign)
		return step
	case campaign.State == state.Closed && campaign.Total.Pending > 0:
		return c.giveUp(s, &step, &state.GiveUp{Campaign: c.name}, now)
	case campaign.State == state.Running && outOfBudget && campaign.Total.Pending > 0:
		price := &campaign.Campaign.Price
		return c.giveUp(s, &step, &state.GiveUp{
			Campaign: c.name,
			Version:  campaign.Version, // whose cost limit was reached; a user may raise it meanwhile (C15)
			Reason: fmt.Sprintf("money: %s of %s are spent",
				price.Amount(float64(campaign.Spent.Micros)/1e6), price.Amount(campaign.Campaign.Money)),
		}, now)
	case c.round == 0 && campaign.State != state.Running:
		return step
	case c.round == 0:
		return c.decide(s, &step, models)
	case !Settled(s, &campaign):
		return step // a revoke may have opened an index of an earlier round, too
	}

	// The next round comes before replacements and revisions (C32). An empty Unpublished does not imply Published: a
	// round that has no samples yet has nothing to publish.
	nothingToPublish := len(Unpublished(s, c.name, &round)) == 0
	isComplete := campaign.Total.Pending == 0 && !dedup.Due()
	if nothingToPublish && !steered.Withheld && (isComplete || Published(s, c.name, &round)) {
		next := c.towardsNextRound(s, step, models, now)
		if next.Action != Wait {
			return next
		}
		step.Until = next.Until
	}
	return c.towardsPublishing(s, step, now)
}

// Each probe covers probeGrowth times the samples of the last, within these limits.
const (
	minProbe    = 100
	maxProbe    = 200_000
	probeGrowth = 4
)

// probe returns a step that looks for copies early in the first round, if that is due, so that a generator that repeats
// itself does not make the whole round. It is due only in the round's first quarter: the copies of a larger part would
// pause the campaign again after the generator is fixed.
func (c *Reconciler) probe(s *state.State, round *state.Round) Step {
	committed := round.Total.Committed
	if committed < max(minProbe, probeGrowth*c.probed) || committed > min(maxProbe, round.Total.Pending/3) {
		return Step{}
	}

	c.probed = committed
	if gating := s.Gating(c.name); gating == nil || !gating.RejectsCopies {
		return Step{}
	}

	campaign, _ := s.Campaign(c.name)
	pass := passOf(s, &campaign)
	pass.IsProbe = true
	return Step{Action: Deduplicate, Campaign: campaign, DedupPass: pass}
}

// towardsPublishing returns the step towards a settled campaign's next dataset version, or a step that waits.
func (c *Reconciler) towardsPublishing(s *state.State, step Step, now time.Time) Step {
	campaign := &step.Campaign
	unpublished := Unpublished(s, c.name, step.Round)
	lacksReplacements := campaign.Total.Pending > 0
	if lacksReplacements && c.awaitingReplacementsSince.IsZero() {
		c.awaitingReplacementsSince = now
	}

	switch {
	case lacksReplacements && (len(unpublished) == 0 || !hasNextRound(campaign)):
		step.Action = Wait // a revision, and the campaign's last version, must have all replacements
	case lacksReplacements && now.Sub(c.awaitingReplacementsSince) < ReplacementGrace:
		step.Action = WaitBriefly
	case s.Deduplication(c.name).Due():
		step.Action = Deduplicate
		step.DedupPass = passOf(s, campaign)
	case campaign.Steered.Withheld:
		step.Action = Wait // a privacy audit has failed, and a user must resume or close the campaign (C31)
	case len(unpublished) > 0:
		// The training set is first in the list. Publish it last, so that a model trained on it is newer than all of
		// the round's versions.
		step.Action = Publish
		step.Domain = unpublished[len(unpublished)-1]
	default: // all is published, but a version may need a revision
		if v, ok := s.NextToRevise(c.name); ok {
			step.Action = Publish
			step.Domain = v.Selection[0].Domain
			step.Revises = v.Version
		}
	}

	return step
}

// hasNextRound reports whether a campaign is running and has rounds left to open.
func hasNextRound(campaign *state.Campaign) bool {
	return campaign.State == state.Running && campaign.Round < campaign.Campaign.Rounds
}

// ReplacementGrace is how long a round's training version waits for the replacements of samples that reviewers have
// rejected. Those that are still missing then are in its revision, and in the next version (C32).
const ReplacementGrace = 30 * time.Second

// towardsNextRound returns the step towards the round that follows a published round, or a step that waits.
func (c *Reconciler) towardsNextRound(s *state.State, step Step, models *Models, now time.Time) Step {
	campaign := step.Campaign
	round := *step.Round

	// A finished campaign resumes if it is extended.
	if !hasNextRound(&campaign) {
		return step
	}
	if models == nil || models.lacksVersions(s) {
		step.Action = FindModels
		return step
	}

	// Wait until every model line has a version that was sealed, which means that its evaluation is complete, after the
	// round was published. Then wait for the round's other trials.
	if awaitsModel(s, c.name, &round) {
		if len(Unsealed(s, &campaign, &round, models)) > 0 {
			return step
		}
		if awaited := TrialsAwaitedBy(s, &campaign, models, now); awaited.Any() {
			step.Until = awaited.Until
			return step
		}
	}
	if len(AwaitedPhotographs(s, &campaign, &round)) > 0 {
		return step
	}
	step.StopCheck = c.stoppingCheck(s, &campaign, models, now)
	if step.StopCheck != nil {
		step.Action = CheckStop
		return step
	}
	if AwaitedSignOff(s, &campaign) != "" { // reviewers have yet to sign off new slices (C32)
		return step
	}
	return c.decide(s, &step, models)
}

// giveUp ends a campaign that is closed or out of budget, once nothing is in flight and disconnected workers have had
// time to return with their units.
func (c *Reconciler) giveUp(s *state.State, step *Step, command *state.GiveUp, now time.Time) Step {
	if c.endingSince.IsZero() {
		c.endingSince = now
	}
	step.Action = GiveUp
	step.GiveUp = command
	anyInFlight := c.leader.InFlight(s, c.name) != [3]uint64{} // one count per domain
	if anyInFlight || now.Sub(c.endingSince) < c.leader.options.ReconnectWindow {
		step.Action = WaitBriefly
	}
	return *step
}

// decide returns the step that opens the next round or proposes it for approval (C8). A pending proposal is replaced
// when its inputs change, and keeps the user's amendments. A rejected one is replaced only when there is new evidence,
// when the campaign or its policy has changed, or on request.
func (c *Reconciler) decide(s *state.State, step *Step, models *Models) Step {
	if !s.ProposesRounds(c.name) {
		step.Action = Open
		return *step
	}
	if models == nil {
		step.Action = FindModels
		return *step
	}

	last, exists, whyOutdated := Proposed(s, &step.Campaign, models)
	if exists && whyOutdated == "" {
		return *step
	}

	step.Action = Propose
	step.Proposal = Proposal{Serial: len(s.Proposals(c.name)) + 1, Author: state.SystemAuthor, Reason: whyOutdated}

	// A proposal that no user has ruled on passes its pins and bans on to its replacement.
	if exists && last.Ruling == nil && last.Open.Budget != nil {
		step.Proposal.Pins = last.Open.Budget.Pins
		step.Proposal.Bans = last.Open.Budget.Bans
	}
	return *step
}
