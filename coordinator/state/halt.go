package state

import (
	"fmt"
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// To halt a campaign is to pause it automatically, because its gates reject everything. The cause is then usually a
// broken generator or gate, and not the samples. Each index has a limited number of attempts, so a halt also refunds
// the attempts that were used: they no longer count towards the limit, and the campaign can finish after a fix (C4).

// haltAfterRejections is the number of rejections after which a campaign without any accepted sample is halted, to
// avoid wasting more work.
const haltAfterRejections = 64

// rejectionStreak counts the rejections of a campaign whose gates have not accepted any sample yet. After the first
// acceptance it is reset by every commit, and only tells haltFailingCampaigns that the commit has rejected something.
type rejectionStreak struct {
	Rejected uint64 `cbor:"1,keyasint"`
	// Name, Gate and Reason describe the first rejection; Alike counts the rejections with that gate and reason.
	Alike  uint64    `cbor:"2,keyasint"`
	Name   loop.Name `cbor:"3,keyasint"`
	Gate   string    `cbor:"4,keyasint,omitempty"`
	Reason string    `cbor:"5,keyasint,omitempty"`
}

func (t *rejectionStreak) record(name loop.Name, r *Rejected) {
	reason := r.Reason[:min(len(r.Reason), maxReasonLength)]
	if t.Rejected == 0 {
		t.Name = name
		t.Gate = r.Gate
		t.Reason = reason
	}
	t.Rejected++
	if t.Gate == r.Gate && t.Reason == reason {
		t.Alike++
	}
}

// haltReason returns the reason for halting the campaign. verb is the result of [State.rejectionVerb].
func (t *rejectionStreak) haltReason(verb string) string {
	if t.Alike == t.Rejected {
		return fmt.Sprintf("%s %s all of the first %d samples: %s (one of them is %s)",
			rejecterName(t.Gate), verb, t.Rejected, t.Reason, t.Name.Key())
	}
	return fmt.Sprintf("all of the first %d samples were %s, %d of them by %s: %s (one of them is %s)",
		t.Rejected, verb, t.Alike, rejecterName(t.Gate), t.Reason, t.Name.Key())
}

// rejectionVerb returns the verb for a rejection in the reason for a halt. That reason is replicated state, so it must
// equal the reason that older builds compute for as long as one of them may apply the same log (C25).
func (s *State) rejectionVerb() string {
	if s.version < RewordedHalts {
		return "sent back"
	}
	return "rejected"
}

// rejecterName describes who rejected a sample. A rejection without a gate's name is the generator's own.
func rejecterName(name string) string {
	if name == "" {
		return "the generator"
	}
	return "gate " + name
}

// reject records the rejection of a fresh sample (C4). The rejection does not use up an attempt if the worker is
// suspect, or if the campaign is halted: the sample was already in flight when the halt began.
func (s *State) reject(comp *component, d *Delivered, r *Rejected) {
	// The campaign may be modified in place: mutableComponent has made it mutable along with comp.
	c := s.campaigns[d.Unit.Campaign]
	name := d.Unit.Name(int(r.Offset))

	// A refund needs a next attempt, and no sample name has one beyond sample.MaxAttempt.
	suspectWorker := d.Doubted
	if (c.steered.Halt || suspectWorker) && name.Attempt < sample.MaxAttempt {
		refunded := comp.refunded.get(name.Index) + 1
		if c.steered.Halt {
			refunded = name.Attempt + 1 // refund all earlier attempts too
		}
		comp.rejectRefunding(name.Index, name.Attempt, refunded)
		return
	}

	if s.version >= Halting {
		c.streak.record(name, r)
	}
	comp.reject(name.Index, name.Attempt, c.spec.MaxAttempts, r.Gate, r.Reason)
}

// NeedsReasons reports whether the state may keep the reasons of a unit's rejections: to explain an index that has used
// its last attempt, or a halt before any sample is accepted. hasAccepted is set if the unit has accepted samples too.
func (s *State) NeedsReasons(u loop.Unit, hasAccepted bool) bool {
	c := s.campaigns[u.Campaign]
	if c == nil {
		return false
	}
	lastAttempt := u.Attempt+1 >= c.spec.MaxAttempts
	return lastAttempt || (!hasAccepted && !c.accepted())
}

// haltFailingCampaigns is a circuit breaker. It pauses each campaign of a commit whose gates have rejected all of the
// first samples, or every sample of a dataset version, and refunds the attempts of the rejected samples.
func (s *State) haltFailingCampaigns(commit *Commit) (halted []Halted) {
	if s.version < Halting {
		return nil
	}

	for i := range commit.Deliveries {
		name := commit.Deliveries[i].Unit.Campaign
		c := s.campaigns[name]
		if c == nil || c.streak.Rejected == 0 || c.steered.Halt || c.steered.To == Closed {
			continue
		}

		c = s.mutableCampaign(name)
		reason, affected := c.haltCause(s.rejectionVerb(), slices.Contains(commit.Awaited, name))
		if c.accepted() {
			c.streak = rejectionStreak{}
		}
		if reason == "" {
			continue
		}

		// Refund the attempts of the affected components. Rounds are numbered from 1.
		for n, r := range c.rounds {
			for i, comp := range r.components {
				if comp.rejected > 0 && affected(n+1, comp) {
					c.mutableRound(n + 1).mutableComponent(i).refundAttempts(c.spec.MaxAttempts)
				}
			}
		}

		c.streak = rejectionStreak{}
		s.halt(c, reason)
		halted = append(halted, Halted{name, reason})
	}

	return halted
}

// componentFilter selects the components whose attempts a halt refunds.
type componentFilter func(round int, comp *component) bool

// haltCause returns why the campaign must halt, or "" if it need not. A long streak halts it, unless other workers are
// still generating their first samples. So does a dataset version that would be empty.
func (c *campaign) haltCause(verb string, awaitsOtherWorkers bool) (reason string, affected componentFilter) {
	if !c.accepted() && c.streak.Rejected >= haltAfterRejections && !awaitsOtherWorkers {
		return c.streak.haltReason(verb), func(int, *component) bool { return true }
	}
	return c.emptyVersionReason(verb)
}

// halt pauses a campaign because of its gates' rejections; c must come from mutableCampaign.
func (s *State) halt(c *campaign, reason string) {
	c.steered = Steered{
		To:       Paused,
		At:       s.logTime,
		Author:   SystemAuthor,
		Reason:   reason,
		Advances: c.steered.Advances + 1, // commands in flight become stale
		Halt:     true,
	}
}

// accepted reports whether a sample of the campaign has ever passed its gates: one is committed, or was and has been
// revoked.
func (c *campaign) accepted() bool {
	return c.lastRevoke > 0 || c.anyComponent(func(k *component) bool { return k.committed.count > 0 })
}

// emptyVersionReason explains why a dataset version of the latest round would be empty, and returns a filter for that
// version's components. reason is empty if the version has samples or is still being generated.
func (c *campaign) emptyVersionReason(verb string) (reason string, affected componentFilter) {
	// refundAttempts does not work after a revoke.
	if c.lastRevoke > 0 {
		return "", nil
	}

	var empty [3]bool // by domain
	for _, domain := range [...]sample.Domain{sample.Evaluation, sample.Train} {
		if domainReason := c.emptyDomainReason(domain, verb); domainReason != "" {
			empty[domain] = true
			reason = fmt.Sprintf("no %s sample of round %d has passed: %s", domain, len(c.rounds), domainReason)
		}
	}
	return reason, func(round int, comp *component) bool {
		return empty[comp.domain] && c.inLatestVersion(round, comp.domain)
	}
}

// inLatestVersion reports whether a round's samples belong to the latest round's dataset version. A training version
// includes all rounds from the campaign's datasetStart on; an evaluation version only its own.
func (c *campaign) inLatestVersion(round int, domain sample.Domain) bool {
	if domain == sample.Train {
		return round >= c.datasetStart(len(c.rounds))
	}
	return round == len(c.rounds)
}

// emptyDomainReason returns the gates' most frequent reason for abandoning the samples of a domain's latest version. It
// is empty if the version has a sample or an open index, or if no gate is the cause.
func (c *campaign) emptyDomainReason(domain sample.Domain, verb string) (reason string) {
	largest := uint64(0)
	for n, r := range c.rounds {
		for _, comp := range r.components {
			if comp.domain != domain || !c.inLatestVersion(n+1, domain) {
				continue
			}
			if comp.committed.count > 0 || !comp.terminal() {
				return ""
			}

			for _, group := range comp.reasons {
				if group.indices.count > largest && group.gate != "" {
					largest = group.indices.count
					reason = fmt.Sprintf("%s %s %d, at every attempt: %s",
						rejecterName(group.gate), verb, group.indices.count, group.reason)
				}
			}
		}
	}

	return reason
}

// refundAttempts reopens the indices that gates abandoned, and stops all attempts so far from counting towards the
// limit.
//
// An abandoned index does not store its attempt, so the next one is inferred. With maxAttempts 3 and 2 refunded, it was
// abandoned after the attempts 0 to 4, and continues at 5. A revoke also advances the attempt, and breaks this
// inference. So no sample of the component may ever have been committed.
func (k *component) refundAttempts(maxAttempts int) {
	// k.reasons groups the abandoned indices by gate and reason. Reopen and drop the groups that gates caused. The group
	// otherReasons has no gate, but collects the overflow of their reasons.
	k.reasons = slices.DeleteFunc(k.reasons, func(group abandonedGroup) bool {
		if group.gate == "" && group.reason != otherReasons {
			return false
		}

		for index := range group.indices.all() {
			// Continue after the index's last attempt, so that no sample name is reused (C5).
			next := min(maxAttempts+k.refunded.get(index), sample.MaxAttempt)
			invariant(k.abandoned.remove(index) && k.open.add(index), "index %d is open again but was not abandoned",
				index)
			k.setAttempt(index, 0, next)
		}
		return true
	})

	// An index at attempt n has had n earlier attempts, and all are refunded.
	k.refunded = nil
	for _, group := range k.attempts {
		k.refunded = append(k.refunded, attemptIndices{group.attempt, group.indices.clone()})
	}
}
