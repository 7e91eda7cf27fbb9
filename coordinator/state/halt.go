package state

import (
	"fmt"
	"slices"

	"hone/loop"
)

// haltAfterRejections is the number of rejections after which a campaign without any accepted sample is halted, to
// avoid wasting more work.
const haltAfterRejections = 64

// rejectionStreak counts the rejections of a campaign whose gates have not accepted any sample yet.
type rejectionStreak struct {
	Rejected uint64 `cbor:"1,keyasint"`
	// Name, Gate and Reason describe the first rejection; Alike counts the rejections with that gate and reason.
	Alike  uint64    `cbor:"2,keyasint"`
	Name   loop.Name `cbor:"3,keyasint"`
	Gate   string    `cbor:"4,keyasint,omitempty"`
	Reason string    `cbor:"5,keyasint,omitempty"`
}

func (t *rejectionStreak) note(name loop.Name, r *Rejected) {
	reason := r.Reason[:min(len(r.Reason), maxReasonLength)]
	if t.Rejected == 0 {
		t.Name, t.Gate, t.Reason = name, r.Gate, reason
	}
	t.Rejected++
	if t.Gate == r.Gate && t.Reason == reason {
		t.Alike++
	}
}

// why returns the reason for halting the campaign. verb is the result of [State.rejectionVerb].
func (t *rejectionStreak) why(verb string) string {
	if t.Alike == t.Rejected {
		return fmt.Sprintf("%s %s all of the first %d samples: %s (one of them is %s)", byGate(t.Gate), verb, t.Rejected, t.Reason, t.Name.Key())
	}
	return fmt.Sprintf("all of the first %d samples were %s, %d of them by %s: %s (one of them is %s)",
		t.Rejected, verb, t.Alike, byGate(t.Gate), t.Reason, t.Name.Key())
}

// rejectionVerb returns the verb for a rejection in the reason for a halt. That reason is replicated state, so it must
// equal the reason that older builds compute for as long as one of them may apply the same log (C25).
func (s *State) rejectionVerb() string {
	if s.version < RewordedHalts {
		return "sent back"
	}
	return "rejected"
}

func byGate(name string) string {
	if name == "" {
		return "the generator"
	}
	return "gate " + name
}

// reject records the rejection of a fresh sample (C4). The rejection does not use up an attempt if the worker is
// suspect, or if the campaign is halted: the sample was already in flight when the halt began.
func (s *State) reject(k *component, d *Delivered, r *Rejected) {
	c, name := s.campaigns[d.Unit.Campaign], d.Unit.Name(int(r.Offset)) // owned, because k is
	if (c.steered.Halt || d.Doubted) && name.Attempt < loop.MaxAttempt {
		free := k.spared.of(name.Index) + 1
		if c.steered.Halt {
			free = name.Attempt + 1 // refund all earlier attempts too
		}
		k.spare(name.Index, name.Attempt, free)
		return
	}
	if s.version >= Halting {
		c.streak.note(name, r)
	}
	k.reject(name.Index, name.Attempt, c.loop.MaxAttempts, r.Gate, r.Reason)
}

// NeedsReasons reports whether the state may keep the reasons of a unit's rejections: to explain an index that has used
// its last attempt, or a halt before any sample is accepted. accepts is set if the unit has accepted samples too.
func (s *State) NeedsReasons(u loop.Unit, accepts bool) bool {
	c := s.campaigns[u.Campaign]
	return c != nil && (u.Attempt+1 >= c.loop.MaxAttempts || !accepts && !c.accepted())
}

// halts is a circuit breaker. It pauses each campaign of a commit whose gates have rejected all of the first samples,
// or every sample of a dataset version, and refunds the attempts of the rejected samples.
func (s *State) halts(commit *Commit) (halted []Halted) {
	if s.version < Halting {
		return nil
	}
	for i := range commit.Deliveries {
		name := commit.Deliveries[i].Unit.Campaign
		c := s.campaigns[name]
		if c == nil || c.streak.Rejected == 0 || c.steered.Halt || c.steered.To == Closed {
			continue
		}
		c = s.ownCampaign(name)
		accepted := c.accepted()
		why, in := c.streak.why(s.rejectionVerb()), func(int, *component) bool { return true }
		if accepted || c.streak.Rejected < haltAfterRejections || slices.Contains(commit.Awaited, name) {
			why, in = c.emptyVersionReason(s.rejectionVerb())
		}
		if accepted {
			c.streak = rejectionStreak{}
		}
		if why == "" {
			continue
		}
		for n, r := range c.rounds {
			for i, k := range r.components {
				if k.rejected > 0 && in(n+1, k) {
					c.ownRound(n + 1).own(i).refundAttempts(c.loop.MaxAttempts)
				}
			}
		}
		c.streak = rejectionStreak{}
		s.halt(c, why)
		halted = append(halted, Halted{name, why})
	}
	return halted
}

// halt pauses a campaign because of its gates' rejections; c must be owned.
func (s *State) halt(c *campaign, why string) {
	c.steered = Steered{To: Paused, At: s.last, Author: Hone, Reason: why, Answers: c.steered.Answers + 1, Halt: true}
}

// accepted reports whether a sample of the campaign has ever passed its gates.
func (c *campaign) accepted() bool {
	return c.lastRevoke > 0 || slices.ContainsFunc(c.rounds, func(r *round) bool {
		return slices.ContainsFunc(r.components, func(k *component) bool { return k.committed.count > 0 })
	})
}

// emptyVersionReason explains why a dataset version of the latest round would be empty, and returns a filter for that
// version's components. why is empty if the version has samples or is still being generated.
func (c *campaign) emptyVersionReason(verb string) (why string, in func(round int, k *component) bool) {
	if c.lastRevoke > 0 { // an abandoned index may then have been at any attempt
		return "", nil
	}
	var empty [3]bool
	for _, domain := range [...]loop.Domain{loop.Evaluation, loop.Train} {
		if because := c.emptyDomainReason(domain, verb); because != "" {
			empty[domain] = true
			why = fmt.Sprintf("no %s sample of round %d has passed: %s", domain, len(c.rounds), because)
		}
	}
	return why, func(round int, k *component) bool { return empty[k.domain] && c.inLatestVersion(round, k.domain) }
}

// inLatestVersion reports whether a round's samples belong to the latest round's dataset version. A training version
// includes all rounds.
func (c *campaign) inLatestVersion(round int, domain loop.Domain) bool {
	return domain == loop.Train || round == len(c.rounds)
}

func (c *campaign) emptyDomainReason(domain loop.Domain, verb string) (why string) {
	most := uint64(0)
	for n, r := range c.rounds {
		for _, k := range r.components {
			if k.domain != domain || !c.inLatestVersion(n+1, domain) {
				continue
			}
			if k.committed.count > 0 || !k.terminal() {
				return ""
			}
			for _, a := range k.reasons {
				if a.indices.count > most && a.gate != "" {
					most, why = a.indices.count, fmt.Sprintf("%s %s %d, at every attempt: %s", byGate(a.gate), verb, a.indices.count, a.reason)
				}
			}
		}
	}
	return why
}

// refundAttempts reopens the indices that gates abandoned, and stops all attempts so far from counting towards the
// limit. No sample of the component may ever have been committed.
func (k *component) refundAttempts(maxAttempts int) {
	k.reasons = slices.DeleteFunc(k.reasons, func(a abandonIndices) bool {
		if a.gate == "" && a.reason != otherReasons {
			return false
		}
		for index := range a.indices.all() {
			// Continue after the index's last attempt, so that no sample name is reused (C5).
			next := min(maxAttempts+k.spared.of(index), loop.MaxAttempt)
			invariant(k.abandoned.remove(index) && k.open.add(index), "index %d is open again but was not abandoned", index)
			k.setAttempt(index, 0, next)
		}
		return true
	})
	k.spared = nil
	for _, a := range k.attempts {
		k.spared = append(k.spared, attemptIndices{a.attempt, a.indices.clone()})
	}
}
