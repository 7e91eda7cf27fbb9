package simulation

import (
	"fmt"
	"maps"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// everything is a limit that is never reached.
const everything = 1 << 30

// entered checks the reference state after an entry is applied.
func (l *ledger) entered(e *state.Entry, events []state.Event) {
	s := l.w.truth
	for i := range e.Commands {
		if needs := e.Commands[i].RequiredVersion(); needs > l.inForce {
			violation("C25: the log has an entry of version %d, but the cluster version is %d", needs, l.inForce)
		}
	}

	l.inForce = s.Version()
	if s.Time() < l.time || s.Time() < e.At {
		violation("C24: state's time is %d; it was %d, and the entry's time is %d", s.Time(), l.time, e.At)
	}

	l.time = s.Time()
	for i := range events {
		if event, ok := events[i].(state.Deduplicated); ok {
			l.deduplicating(e.Commands[i].Deduplicate, event)
		}
	}

	l.view.follow(l.w, s, everything) // the reference state's catalogue has no gaps
	for i := range events {
		l.answered(&e.Commands[i], events[i], events[i+1:])
	}

	l.counts()
	l.w.checkCharges()
	for _, x := range l.view.samples {
		if j := s.Classify(x.row.sample.campaign, x.row.sample.name); j != state.JudgedDuplicate {
			violation("I2: %s is visible, and is judged %d", x.row.sample, j)
		}
	}

	for i := range l.acks {
		l.stands(&l.acks[i])
	}
}

// answered checks the event that Apply returned for a command. then holds the events of the later commands in the same
// entry, which the view has already applied.
func (l *ledger) answered(c *state.Command, event state.Event, then []state.Event) {
	w := l.w
	switch event := event.(type) {
	case state.GivenUp:
		l.ended[event.Name] = true
		w.meet("open samples are abandoned", event.Indices > 0)
	case state.Accounted:
		l.metered(c.Account.Meters)
	case state.Committed:
		l.metered(c.Commit.Meters)
		for i, j := range event.Deliveries {
			d := &c.Commit.Deliveries[i]
			w.meet("a sample is committed", j.Fresh > j.Rejected)
			w.meet("a sample is rejected", j.Rejected > 0)
			w.meet("a sample is a duplicate", j.Duplicate > 0)
			w.meet("a sample is stale", j.Stale > 0)
			w.meet("a sample is closed", j.Closed > 0)
			if _, gatings := w.truth.Gates(d.Unit.Campaign); d.Gates != gatings {
				violation("I7: %s was judged by gates %d of %s, which has gates %d",
					d.Unit.ID(), d.Gates, d.Unit.Campaign, gatings)
			}
			if n := j.Fresh + j.Duplicate + j.Stale + j.Closed; n != d.Accepted.Count()+len(d.Rejected) {
				violation("C10: %d samples of %s are judged %+v", d.Unit.Count, d.Unit.ID(), j)
			}
		}

		w.meet("a campaign is halted", len(event.Halted) > 0)
		for _, h := range event.Halted { // its abandoned samples are reopened
			maps.DeleteFunc(l.abandoned, func(at schedule.Place, _ uint64) bool { return at.Campaign == h.Campaign })
		}
	case state.GatesChanged:
		w.meet("a campaign has other gates", !event.Duplicate)
	case state.TermsChanged:
		w.meet("a campaign has other terms", !event.Duplicate)
	case state.RoundOpened:
		w.meet("a round is opened once more", event.Duplicate)
	case state.ProposalRuled:
		w.meet("a proposal is "+string(event.To), !event.Duplicate)
	case state.Compacted:
		w.meet("parts are compacted", !event.Duplicate)
		w.meet("parts are compacted once more", event.Duplicate)
	case state.Revoked:
		w.meet("a sample is revoked", len(event.Reopened) > 0)
		w.meet("a revoke comes too late", len(event.Reopened) == 0)
		w.meet("a published version gets an advisory", len(event.Advisories) > 0)
	case state.Deleted:
		w.meet("a sample is erased", !event.Duplicate)
		w.meet("an erasure is repeated", event.Duplicate)
	case state.CampaignSteered:
		w.meet("a campaign is "+string(event.To), !event.Duplicate)
	case state.CampaignExtended:
		w.meet("a campaign is extended", !event.Duplicate)
	case state.EpochRaised:
		w.meet("an epoch is closed", !event.Duplicate)
	case state.VersionRaised:
		w.meet("a version is raised", !event.Duplicate)
	case state.Appended:
		for i, a := range event.Posts {
			l.judgedPost(&c.Append.Posts[i], a)
		}
	case state.Published:
		l.version(c.Publish, event, then)
	}
}

func (l *ledger) judgedPost(p *state.Posted, a state.PostResult) {
	id := (&post{post: p.Post}).id()
	l.w.meet("a post is a duplicate", a.DuplicateOf > 0)
	l.w.meet("a key is used for another body", a.Refused != nil)
	if a.Accepted == 0 {
		return
	}
	if l.counted[id] != nil || l.asks[id] == nil {
		violation("C22: %s is counted twice, or was never posted", id)
	}

	l.counted[id] = l.asks[id]
	if a.Accepted != uint64(p.Rows) || l.view.posts[id] != int(p.Rows) {
		violation("C22: %d of %d rows of %s are accepted, and %d count", a.Accepted, p.Rows, id, l.view.posts[id])
	}
}

// version checks a newly published dataset version, and that it never changes (I8, C26).
func (l *ledger) version(c *state.Publish, event state.Published, then []state.Event) {
	v, ok := l.w.truth.Dataset(event.Name, event.Version)
	id := fmt.Sprintf("%s@%d", event.Name, event.Version)
	if before, ok := l.published[id]; (ok && before != v.Manifest.Digest) || (!ok && event.Duplicate) {
		violation("I8: %s was %s, and is %s", id, before, v.Manifest.Digest)
	}
	if !ok {
		violation("I1: %s is published, but missing from state", id)
	}

	l.w.meet("a version is published once more", event.Duplicate)
	if event.Duplicate {
		return
	}

	l.published[id] = v.Manifest.Digest
	l.refer(v.Manifest.Key)
	l.refer(v.Addresses.Key)

	since := make(map[sample]bool)
	for _, e := range then {
		if deleted, ok := e.(state.Deleted); ok {
			for _, x := range l.erasures[deleted.ID] {
				since[sample{x.Campaign, x.Name}] = true
			}
		}
		if revoked, ok := e.(state.Revoked); ok {
			for _, x := range revoked.Reopened {
				since[sample{x.Campaign, x.Name}] = true
			}
		}
	}

	rows := l.w.lake.objects[v.Manifest.Key].rows
	l.distinct(c, rows)
	for _, r := range rows {
		l.refer(r.pack)
		if there, ok := l.view.samples[anyAttempt(r.sample)]; (!ok || there.row.sample != r.sample) &&
			!since[r.sample] {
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

// counts checks that the visible rows match the counters in state, and that the counters add up.
func (l *ledger) counts() {
	s := l.w.truth
	for _, c := range l.w.campaigns {
		train := uint64(0)
		for _, round := range s.Rounds(c.Name) {
			l.opened(&round)
			for i := range round.Components {
				p := &round.Components[i]
				at := schedule.Place{
					Campaign:  c.Name,
					Round:     round.Decided.Round.Number,
					Domain:    p.Domain,
					Component: p.Component,
				}
				l.component(s, at, p)
				if p.Domain == loop.Train {
					train += p.Quota
				}
			}
		}

		now, ok := s.Campaign(c.Name)
		if !ok {
			continue
		}
		if spent, _ := s.Spent(c.Name); spent.Millis != l.spent[c.Name] {
			violation("C14: %s has spent %d by its meters, and %d in state", c.Name, l.spent[c.Name], spent.Millis)
		}
		if train > now.Campaign.Samples {
			violation("C3: the quotas of %s sum to %d, and %d were asked for", c.Name, train, now.Campaign.Samples)
		}
	}
}

// opened checks that a new round's evidence sequence does not decrease (C15).
func (l *ledger) opened(r *state.Round) {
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
	l.rounds[campaign] = number
	l.evidence[campaign] = r.Decided.Sequence
	l.refer(r.Decided.EvidenceKey)
}

func (l *ledger) component(s *state.State, at schedule.Place, p *state.Progress) {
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

	given := p.Abandoned > l.abandoned[at]
	if before, ok := l.quotas[at]; ok {
		l.w.meet("a quota is cut", p.Quota < before)
		l.cut[at.Campaign] = l.cut[at.Campaign] || p.Quota < before
	}

	l.reserved[at] = p.Reserved
	l.quotas[at] = p.Quota
	l.abandoned[at] = p.Abandoned
	open := l.open(s, at)
	if p.Quota != l.visible[at]+p.Abandoned+open+(p.Quota-p.Reserved) || p.Pending != open+p.Quota-p.Reserved {
		violation("I3: in %+v the quota is %d: %d visible, %d abandoned, %d open, %d not reserved, %d pending",
			at, p.Quota, l.visible[at], p.Abandoned, open, p.Quota-p.Reserved, p.Pending)
	}
	if given {
		l.givenUp(s, at, p.Abandoned)
	}
}

// open counts the open indices, and checks that each is fresh and at a justified attempt.
func (l *ledger) open(s *state.State, at schedule.Place) (open uint64) {
	for _, u := range s.OpenRuns(at.Campaign, at.Round, at.Domain, at.Component, 0, everything) {
		for i := range u.Count {
			x := sample{u.Campaign, u.Name(i)}
			if j := s.Classify(x.campaign, x.name); j != state.JudgedFresh {
				violation("C1: %s is to be leased, and is judged %d", x, j)
			}
			if s == l.w.truth {
				l.attempt(x)
			}
		}
		open += uint64(u.Count)
	}
	return open
}

// attempt checks that every earlier attempt of an index was rejected by the gates or revoked (C4, C13).
func (l *ledger) attempt(x sample) {
	index := anyAttempt(x)
	known := l.attempts[index]
	if x.name.Attempt < known {
		violation("C4: %s is open, and was at attempt %d", x, known)
	}

	for ; known < x.name.Attempt; known++ {
		before := x
		before.name.Attempt = known
		if accepts(x.campaign, before.name) && !l.revoked[before] &&
			!l.blank[before] && !l.w.kills(x.campaign, before.name) {
			violation("C4: %s is open, but %s was neither rejected nor revoked", x, before)
		}
	}
	l.attempts[index] = known
}

// givenUp checks that every abandoned index has used up its attempts, or that its campaign has ended (C4).
func (l *ledger) givenUp(s *state.State, at schedule.Place, count uint64) {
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
			last.name.Attempt = l.attempts[last]
			switch {
			case s.Classify(last.campaign, last.name) != state.JudgedClosed:
				violation("C4: %s is abandoned, and is judged otherwise", last)
			case a.Gate == "" && (campaign.State == state.Closed || l.ended[at.Campaign]):
			case a.Gate == loop.DuplicatesGate && campaign.State == state.Closed && l.duplicates[last]:
			case accepts(last.campaign, last.name) && !l.blank[last] && !l.duplicates[last] &&
				!l.w.kills(last.campaign, last.name), last.name.Attempt+1 < campaign.Campaign.MaxAttempts:
				violation("C4: %s is abandoned at attempt %d, but the gates had not rejected it %d times",
					last, last.name.Attempt, campaign.Campaign.MaxAttempts)
			}
		}
	}

	if seen != count {
		violation("I3: %+v has %d abandoned indices, but %d with a recorded reason", at, count, seen)
	}
}
