package simulation

import (
	"fmt"
	"maps"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// This file has the checks that the ledger runs after each log entry. They compare the reference state with the rows
// that the ledger has counted itself. doc.go defines the terms. A failed check calls violation; w.cover only counts
// that a situation has occurred. An event's field Duplicate means that its command had been applied before.
//
// State.Classify says how the state would judge a delivery of a sample now: fresh if its index is open at that attempt,
// duplicate if it is committed, stale if the index is at another attempt, and closed if it was abandoned.

// noLimit is a limit that is never reached.
const noLimit = 1 << 30

// checkEntry checks the reference state after an entry is applied.
func (l *ledger) checkEntry(e *state.Entry, events []state.Event) {
	s := l.w.reference
	// No command may need a newer encoding than the cluster had agreed on before this entry.
	for i := range e.Commands {
		if needs := e.Commands[i].RequiredVersion(); needs > l.clusterVersion {
			violation("C25: the log has an entry of version %d, but the cluster version is %d", needs, l.clusterVersion)
		}
	}

	l.clusterVersion = s.Version()
	if s.Time() < l.time || s.Time() < e.At {
		violation("C24: state's time is %d; it was %d, and the entry's time is %d", s.Time(), l.time, e.At)
	}

	l.time = s.Time()
	for i := range events {
		// This check needs the view from before the entry.
		if event, ok := events[i].(state.Deduplicated); ok {
			l.checkDeduplication(e.Commands[i].Deduplicate, event)
		}
	}

	l.view.follow(l.w, s, noLimit) // the reference state's catalogue has no gaps
	for i := range events {
		l.checkEvent(&e.Commands[i], events[i], events[i+1:])
	}

	l.checkCounts()
	l.w.checkCharges()
	for _, x := range l.view.samples {
		if j := s.Classify(x.row.sample.campaign, x.row.sample.name); j != state.JudgedDuplicate {
			violation("I2: %s is visible, and is judged %d", x.row.sample, j)
		}
	}

	// Whatever a worker was told earlier must still be true.
	for i := range l.acks {
		l.checkAck(&l.acks[i])
	}
}

// checkEvent checks the event that Apply returned for a command, and counts the situations that it covers. later holds
// the events of the later commands in the same entry, which the view has already applied.
func (l *ledger) checkEvent(c *state.Command, event state.Event, later []state.Event) {
	w := l.w
	switch event := event.(type) {
	case state.GivenUp:
		l.ended[event.Name] = true
		w.cover("open samples are abandoned", event.Indices > 0)
	case state.Accounted:
		l.recordMeters(c.Account.Meters)
	case state.Committed:
		l.recordMeters(c.Commit.Meters)
		for i, standing := range event.Deliveries {
			d := &c.Commit.Deliveries[i]
			w.cover("a sample is committed", standing.Fresh > standing.Rejected)
			w.cover("a sample is rejected", standing.Rejected > 0)
			w.cover("a sample is a duplicate", standing.Duplicate > 0)
			w.cover("a sample is stale", standing.Stale > 0)
			w.cover("a sample is closed", standing.Closed > 0)
			// Both numbers count the changes of the campaign's gates, and so identify a version of them.
			if _, gatings := w.reference.Gates(d.Unit.Campaign); d.Gates != gatings {
				violation("I7: %s was judged by gates %d of %s, which has gates %d",
					d.Unit.ID(), d.Gates, d.Unit.Campaign, gatings)
			}

			classified := standing.Fresh + standing.Duplicate + standing.Stale + standing.Closed
			if classified != d.Accepted.Count()+len(d.Rejected) {
				violation("C10: %d samples of %s are judged %+v", d.Unit.Count, d.Unit.ID(), standing)
			}
		}

		w.cover("a campaign is halted", len(event.Halted) > 0)
		for _, h := range event.Halted { // its abandoned samples are reopened
			maps.DeleteFunc(l.abandoned, func(at schedule.Place, _ uint64) bool { return at.Campaign == h.Campaign })
		}
	case state.GatesChanged:
		w.cover("a campaign has other gates", !event.Duplicate)
	case state.TermsChanged:
		w.cover("a campaign has other terms", !event.Duplicate)
	case state.RoundOpened:
		w.cover("a round is opened once more", event.Duplicate)
	case state.ProposalRuled:
		w.cover("a proposal is "+string(event.To), !event.Duplicate)
	case state.Compacted:
		w.cover("parts are compacted", !event.Duplicate)
		w.cover("parts are compacted once more", event.Duplicate)
	case state.Revoked:
		w.cover("a sample is revoked", len(event.Reopened) > 0)
		w.cover("a revoke comes too late", len(event.Reopened) == 0)
		w.cover("a published version gets an advisory", len(event.Advisories) > 0)
	case state.Deleted:
		w.cover("a sample is erased", !event.Duplicate)
		w.cover("an erasure is repeated", event.Duplicate)
	case state.CampaignSteered:
		w.cover("a campaign is "+string(event.To), !event.Duplicate)
	case state.CampaignExtended:
		w.cover("a campaign is extended", !event.Duplicate)
	case state.EpochRaised:
		w.cover("an epoch is closed", !event.Duplicate)
	case state.VersionRaised:
		w.cover("a version is raised", !event.Duplicate)
	case state.Appended:
		for i, result := range event.Posts {
			l.checkPost(&c.Append.Posts[i], result)
		}
	case state.Published:
		l.checkPublished(c.Publish, event, later)
	}
}

// checkPost checks that a post of outcomes counts at most once, and then with all its rows (C22).
func (l *ledger) checkPost(p *state.Posted, result state.PostResult) {
	id := (&post{post: p.Post}).id()
	l.w.cover("a post is a duplicate", result.DuplicateOf > 0)
	l.w.cover("a key is used for another body", result.Refused != nil)
	if result.Accepted == 0 {
		return
	}
	if l.counted[id] != nil || l.sentPosts[id] == nil {
		violation("C22: %s is counted twice, or was never posted", id)
	}

	l.counted[id] = l.sentPosts[id]
	if result.Accepted != uint64(p.Rows) || l.view.posts[id] != int(p.Rows) {
		violation("C22: %d of %d rows of %s are accepted, and %d count", result.Accepted, p.Rows, id, l.view.posts[id])
	}
}

// checkPublished checks a newly published dataset version, and that it never changes (I8, C26).
func (l *ledger) checkPublished(c *state.Publish, event state.Published, later []state.Event) {
	v, ok := l.w.reference.Dataset(event.Name, event.Version)
	id := fmt.Sprintf("%s@%d", event.Name, event.Version)
	before, wasPublished := l.published[id]
	hasChanged := wasPublished && before != v.Manifest.Digest
	isFalseDuplicate := !wasPublished && event.Duplicate
	if hasChanged || isFalseDuplicate {
		violation("I8: %s was %s, and is %s", id, before, v.Manifest.Digest)
	}
	if !ok {
		violation("I1: %s is published, but missing from state", id)
	}

	l.w.cover("a version is published once more", event.Duplicate)
	if event.Duplicate {
		return
	}

	l.published[id] = v.Manifest.Digest
	l.recordReference(v.Manifest.Key)
	l.recordReference(v.Addresses.Key)

	// A later command of the same entry may have removed samples from the view, after they were rightly published.
	withdrawnLater := make(map[sample]bool)
	for _, e := range later {
		if deleted, ok := e.(state.Deleted); ok {
			for _, x := range l.erasures[deleted.ID] {
				withdrawnLater[sample{x.Campaign, x.Name}] = true
			}
		}
		if revoked, ok := e.(state.Revoked); ok {
			for _, x := range revoked.Reopened {
				withdrawnLater[sample{x.Campaign, x.Name}] = true
			}
		}
	}

	rows := l.w.lake.objects[v.Manifest.Key].rows
	l.checkDistinct(c, rows)
	for _, r := range rows {
		l.recordReference(r.pack)
		if !l.view.has(r.sample) && !withdrawnLater[r.sample] {
			violation("C26: %s is published with %s, which is not committed", id, r.sample)
		}
		if r.sample.campaign != c.Campaign {
			violation("C26: %s is published with %s, which is another campaign's", id, r.sample)
		}
	}

	if uint64(len(rows)) != v.Samples {
		violation("I2: %s has %d samples, and %d rows in its manifest", id, v.Samples, len(rows))
	}
}

// checkCounts checks that the visible rows match the counters in state, and that the counters add up.
func (l *ledger) checkCounts() {
	s := l.w.reference
	for _, c := range l.w.campaigns {
		trainQuota := uint64(0)
		for _, round := range s.Rounds(c.Name) {
			l.checkNewRound(&round)
			for i := range round.Components {
				progress := &round.Components[i]
				at := schedule.Place{
					Campaign:  c.Name,
					Round:     round.Decided.Round.Number,
					Domain:    progress.Domain,
					Component: progress.Component,
				}
				l.checkComponent(s, at, progress)
				if progress.Domain == loopsample.Train {
					trainQuota += progress.Quota
				}
			}
		}

		campaign, ok := s.Campaign(c.Name)
		if !ok {
			continue
		}
		if spent, _ := s.Spent(c.Name); spent.Millis != l.spent[c.Name] {
			violation("C14: %s has spent %d by its meters, and %d in state", c.Name, l.spent[c.Name], spent.Millis)
		}
		if trainQuota > campaign.Campaign.Samples {
			violation("C3: the quotas of %s sum to %d, and %d were asked for",
				c.Name, trainQuota, campaign.Campaign.Samples)
		}
	}
}

// checkNewRound checks that a new round's evidence sequence does not decrease (C15).
func (l *ledger) checkNewRound(r *state.Round) {
	campaign := r.Decided.Round.Campaign
	number := r.Decided.Round.Number
	if number <= l.rounds[campaign] {
		return
	}

	if number != l.rounds[campaign]+1 || r.Decided.Sequence < l.evidence[campaign] || r.Decided.Sequence > r.Sequence {
		violation("C15: round %d of %s uses evidence at %d, after round %d used evidence at %d",
			number, campaign, r.Decided.Sequence,
			l.rounds[campaign], l.evidence[campaign])
	}
	l.checkContinuity(r)
	l.rounds[campaign] = number
	l.evidence[campaign] = r.Decided.Sequence
	l.recordReference(r.Decided.EvidenceKey)
}

// checkComponent checks the counters of one component against the visible rows, and against their previous values.
func (l *ledger) checkComponent(s *state.State, at schedule.Place, p *state.Progress) {
	if p.Committed != l.visible[at] {
		violation("I2: for %+v state counts %d, but %d rows are visible", at, p.Committed, l.visible[at])
	}
	if p.Reserved < l.reserved[at] || p.Reserved > p.Quota {
		violation("C2: %+v has %d reserved of a quota of %d; previously %d", at, p.Reserved, p.Quota, l.reserved[at])
	}
	if before, ok := l.quotas[at]; ok && p.Quota > before {
		violation("C3: the quota of %+v rises from %d to %d", at, before, p.Quota)
	}
	if p.Abandoned < l.abandoned[at] {
		violation("C3: the abandoned count of %+v fell to %d from %d", at, p.Abandoned, l.abandoned[at])
	}

	hasNewlyAbandoned := p.Abandoned > l.abandoned[at]
	if before, ok := l.quotas[at]; ok {
		l.w.cover("a quota is cut", p.Quota < before)
		l.cut[at.Campaign] = l.cut[at.Campaign] || p.Quota < before
	}

	l.reserved[at] = p.Reserved
	l.quotas[at] = p.Quota
	l.abandoned[at] = p.Abandoned

	// Each index of the quota is visible, abandoned, open or not yet reserved. The last two kinds are pending.
	open := l.countOpen(s, at)
	unreserved := p.Quota - p.Reserved
	if p.Quota != l.visible[at]+p.Abandoned+open+unreserved || p.Pending != open+unreserved {
		violation("I3: in %+v the quota is %d: %d visible, %d abandoned, %d open, %d not reserved, %d pending",
			at, p.Quota, l.visible[at], p.Abandoned, open, unreserved, p.Pending)
	}
	if hasNewlyAbandoned {
		l.checkAbandoned(s, at, p.Abandoned)
	}
}

// countOpen counts the open indices. It checks that state would accept a sample for each, and that each is at a
// justified attempt.
func (l *ledger) countOpen(s *state.State, at schedule.Place) (open uint64) {
	for _, u := range s.OpenRuns(at.Campaign, at.Round, at.Domain, at.Component, 0, noLimit) {
		for i := range u.Count {
			x := sample{u.Campaign, u.Name(i)}
			if j := s.Classify(x.campaign, x.name); j != state.JudgedFresh {
				violation("C1: %s is to be leased, and is judged %d", x, j)
			}
			if s == l.w.reference {
				l.checkAttempt(x)
			}
		}
		open += uint64(u.Count)
	}
	return open
}

// checkAttempt checks that every earlier attempt of an index was rejected by the gates or revoked (C4, C13).
func (l *ledger) checkAttempt(x sample) {
	index := anyAttempt(x)
	known := l.attempts[index] // the highest attempt so far; the earlier ones are already checked
	if x.name.Attempt < known {
		violation("C4: %s is open, and was at attempt %d", x, known)
	}

	for ; known < x.name.Attempt; known++ {
		before := x
		before.name.Attempt = known
		if !l.mayBeRejected(before) && !l.revoked[before] {
			violation("C4: %s is open, but %s was neither rejected nor revoked", x, before)
		}
	}
	l.attempts[index] = known
}

// mayBeRejected reports whether there is a reason to reject an attempt: the gates' verdict, a faulty or held worker, or
// a crash of the generator.
func (l *ledger) mayBeRejected(s sample) bool {
	return !gatesAccept(s.campaign, s.name) || l.blank[s] || l.w.crashesGenerator(s.campaign, s.name)
}

// checkAbandoned checks that every abandoned index has used up its attempts, or that its campaign has ended (C4).
func (l *ledger) checkAbandoned(s *state.State, at schedule.Place, count uint64) {
	campaign, _ := s.Campaign(at.Campaign)
	seen := uint64(0)
	for _, a := range campaign.Abandoned {
		if a.Round != at.Round || a.Domain != at.Domain || a.Component != at.Component {
			continue
		}

		seen += a.Indices.Count()
		for index := range a.Indices.All() {
			last := sample{
				at.Campaign,
				loop.Name{Domain: at.Domain, Round: at.Round, Component: at.Component, Index: index},
			}
			last.name.Attempt = l.attempts[last] // an index is keyed by its attempt 0
			wasRejected := l.mayBeRejected(last) || l.duplicates[last]
			hasAttemptsLeft := last.name.Attempt+1 < campaign.Campaign.MaxAttempts

			switch {
			case s.Classify(last.campaign, last.name) != state.JudgedClosed:
				violation("C4: %s is abandoned, and is judged otherwise", last)
			case a.Gate == "" && (campaign.State == state.Closed || l.ended[at.Campaign]):
				// No gate rejected the sample: the campaign ended first.
			case a.Gate == loop.DuplicatesGate && campaign.State == state.Closed && l.duplicates[last]:
				// A closed campaign does not replace a duplicate.
			case !wasRejected || hasAttemptsLeft:
				violation("C4: %s is abandoned at attempt %d, but the gates had not rejected it %d times",
					last, last.name.Attempt, campaign.Campaign.MaxAttempts)
			}
		}
	}

	if seen != count {
		violation("I3: %+v has %d abandoned indices, but %d with a recorded reason", at, count, seen)
	}
}
