package simulation

import (
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// ledger is the external checker. It records every acknowledgement and counts the rows in the catalogue and the lake,
// independently of the counters in state. A sample or a row "counts" if it is visible in the view. violation fails the
// run, and its messages begin with the rule of docs/rules.md that is broken.
type ledger struct {
	w *world
	// view follows the catalogue without lag.
	view *view

	acks []ack
	// revokeRequested are the samples whose revocation was requested, and revoked those that were revoked.
	revokeRequested, revoked map[sample]bool
	// erasures are the samples of each deletion that was requested, by ID.
	erasures map[string][]state.RevokedSample
	// duplicates are the samples that a pass rejected, and committedAt the change that first added each sample.
	duplicates  map[sample]bool
	committedAt map[sample]uint64
	// sentPosts are the posts that were sent, by ID, and counted those whose rows count.
	sentPosts, counted map[string]*post
	acked              map[string]bool
	// seeds maps the seed of every sample that was ever visible to that sample.
	seeds map[uint64]sample

	// visible counts rows by component. reserved and quotas are the last values seen, and attempts is the highest
	// attempt of each index.
	visible          map[schedule.Place]uint64
	reserved, quotas map[schedule.Place]uint64
	abandoned        map[schedule.Place]uint64
	attempts         map[sample]int
	rounds           map[string]int
	evidence         map[string]uint64
	published        map[string]loop.Digest
	referenced       map[string]bool // keys that stay referenced forever
	time             int64
	clusterVersion   int // the version of the encoding (C25)
	committed        int

	// meters are the highest usage readings by campaign and connection, and spent their sums by campaign.
	meters, spent map[string]uint64
	// cut are the campaigns that opened a round before the previous one had finished.
	cut map[string]bool
	// blank are the samples rejected because their worker was faulty or held.
	blank map[sample]bool
	// misjudged are the faulty samples that a gate machine passed.
	misjudged map[sample]bool
	// neverJudged are the units that were rejected because the gates could never judge them.
	neverJudged map[loop.Unit]bool
	// ended are the campaigns that abandoned their open samples when their budget ran out.
	ended map[string]bool
}

// ack is a result that a worker has received.
type ack struct {
	worker   string
	unit     loop.Unit
	standing loop.Standing
}

func newLedger(w *world) *ledger {
	l := &ledger{
		w:               w,
		revokeRequested: make(map[sample]bool),
		revoked:         make(map[sample]bool),
		sentPosts:       make(map[string]*post),
		counted:         make(map[string]*post),
		acked:           make(map[string]bool),
		seeds:           make(map[uint64]sample),
		visible:         make(map[schedule.Place]uint64),
		reserved:        make(map[schedule.Place]uint64),
		quotas:          make(map[schedule.Place]uint64),
		abandoned:       make(map[schedule.Place]uint64),
		attempts:        make(map[sample]int),
		rounds:          make(map[string]int),
		evidence:        make(map[string]uint64),
		published:       make(map[string]loop.Digest),
		referenced:      make(map[string]bool),
		meters:          make(map[string]uint64),
		spent:           make(map[string]uint64),
		ended:           make(map[string]bool),
		neverJudged:     make(map[loop.Unit]bool),
		blank:           make(map[sample]bool),
		cut:             make(map[string]bool),
		misjudged:       make(map[sample]bool),
	}
	l.duplicates = make(map[sample]bool)
	l.committedAt = make(map[sample]uint64)
	l.erasures = make(map[string][]state.RevokedSample)
	l.view = newView()
	l.view.onChange = l.recordRow
	l.clusterVersion = state.MinimumVersion
	return l
}

// recordRow records that a row appeared (delta is 1) or disappeared (-1).
func (l *ledger) recordRow(x visibleRow, delta int) {
	s := x.row.sample
	at := schedule.Place{Campaign: s.campaign, Round: s.name.Round, Domain: s.name.Domain, Component: s.name.Component}

	l.visible[at] += uint64(delta) // for -1, the unsigned addition wraps around and subtracts 1
	if delta < 0 {
		if !l.revokeRequested[s] {
			violation("C13: %s was revoked without a request", s)
		}
		l.revoked[s] = true
		return
	}

	l.committed++
	l.committedAt[s] = x.reference
	if !l.w.lake.has(x.row.pack) {
		violation("C18: %s counts, and its pack %s is not in the lake", s, x.row.pack)
	}

	switch {
	case l.revoked[s]:
		violation("C13: %s was revoked, but counts again", s)
	case !gatesAccept(s.campaign, s.name) && !l.misjudged[s]:
		violation("I7: %s counts, but the gates rejected it", s)
	}

	seed := loopsample.SampleSeed(l.campaign(s.campaign).Seed, s.name)
	if other, ok := l.seeds[seed]; ok {
		violation("C5: %s has the seed of %s", s, other)
	}
	l.seeds[seed] = s
}

func (l *ledger) campaign(name string) *loop.Campaign {
	for _, c := range l.w.campaigns {
		if c.Name == name {
			return c
		}
	}
	violation("I5: a sample counts for the unknown campaign %q", name)
	return nil
}

// recordReference records a permanent reference to a key, whose object must exist (C18).
func (l *ledger) recordReference(key string) {
	if !l.w.lake.has(key) {
		violation("C18: %s is referenced, and is not in the lake", key)
	}
	l.referenced[key] = true
}

// checkDeletion checks that nothing references an object that garbage collection deletes (C18).
func (l *ledger) checkDeletion(key string) {
	needed := l.referenced[key] || l.w.reference.References(key)
	for _, x := range l.view.samples {
		needed = needed || x.row.pack == key
	}
	if needed && l.w.lake.has(key) {
		violation("C18: %s is deleted, and referenced", key)
	}
}

// acknowledged records a result that a worker received. It must be true now and stay true (I1).
func (l *ledger) acknowledged(worker string, u loop.Unit, s loop.Standing) {
	l.w.note("%s hears of %s: %+v", worker, lazyUnitID(u), s)
	if s.Fresh+s.Duplicate+s.Stale+s.Closed != u.Count {
		violation("C10: the %d samples of %s were reported as %+v", u.Count, u.ID(), s)
	}
	a := ack{worker, u, s}
	l.acks = append(l.acks, a)
	l.checkAck(&a)
}

// checkAck checks that an acknowledgement is still true.
func (l *ledger) checkAck(a *ack) {
	// No sample may still be needed (fresh), or be an attempt that has not been reached yet.
	for i := range a.unit.Count {
		s := sample{a.unit.Campaign, a.unit.Name(i)}
		if l.w.reference.Classify(s.campaign, s.name) == state.JudgedFresh {
			violation("I1: %s was acknowledged to %s as %+v, and is open", s, a.worker, a.standing)
		}
		if s.name.Attempt > l.attempts[anyAttempt(s)] {
			violation("C9: %s was to be made, and is dropped as %+v", s, a.standing)
		}

		// A sample must count, unless it was revoked, was rejected, or may have come too late: the standing says how
		// many samples were stale or closed, but not which.
		if a.standing.Stale+a.standing.Closed > 0 || !gatesAccept(s.campaign, s.name) || l.blank[s] {
			continue
		}

		if !l.view.has(s) && !l.revoked[s] {
			violation("I1: %s was acknowledged to %s as %+v, and does not count", s, a.worker, a.standing)
		}
	}
}

// checkRejection checks that a rejected delivery came from a lying worker or could never be judged.
func (l *ledger) checkRejection(k *worker, u loop.Unit) {
	if !k.lies && !l.neverJudged[u] {
		violation("I5: %s was leased %s, made it, and is refused", k.name, u.ID())
	}
}

// recordPost records that a client has sent a post.
func (l *ledger) recordPost(p *post) { l.sentPosts[p.id()] = p }

// checkPostResponse checks the response to a post (I1, C22).
func (l *ledger) checkPostResponse(p *post, a state.PostResult) {
	l.w.note("%s is answered %+v", p.id(), a)
	if a.Refused != nil {
		violation("C22: %s is refused: %v", p.id(), a.Refused)
	}

	l.acked[p.id()] = true
	if n := l.view.posts[p.id()]; n != p.rows {
		violation("I1: %s was acknowledged, and %d of %d rows count", p.id(), n, p.rows)
	}
	if a.DuplicateOf != 0 && l.view.parts[a.DuplicateOf] == nil {
		violation("C22: %s is a duplicate of change %d, which is no part", p.id(), a.DuplicateOf)
	}
}

// checkKeyConflict checks the response to a post that reuses another post's idempotency key.
func (l *ledger) checkKeyConflict(p *post, a state.PostResult) {
	if a.Refused == nil || l.view.posts[p.id()] > 0 {
		violation("C22: %s is answered %+v, but another post has its key", p.id(), a)
	}
}

// checkRevocation checks the response to a revocation.
func (l *ledger) checkRevocation(c *state.Revoke, e state.Event) {
	if _, ok := e.(state.Deleted); ok {
		for _, x := range c.Samples {
			if s := (sample{x.Campaign, x.Name}); l.view.samples[anyAttempt(s)].row.sample == s {
				violation("C35: %s is reported as erased, but counts", s)
			}
		}
	}

	revoked, ok := e.(state.Revoked)
	if !ok {
		return // the command was rejected, so there is nothing to check
	}

	for _, x := range revoked.Reopened {
		if !l.revoked[sample{x.Campaign, x.Name}] {
			violation("I1: %s is reported as revoked, but is not", sample{x.Campaign, x.Name})
		}
	}
}

// recordMeters sums each connection's highest usage reading in the log. State must report exactly that sum.
func (l *ledger) recordMeters(readings []state.Meter) {
	for _, r := range readings {
		if key := r.Campaign + " " + r.Connection; r.Millis > l.meters[key] {
			l.spent[r.Campaign] += r.Millis - l.meters[key]
			l.meters[key] = r.Millis
		}
	}
}
