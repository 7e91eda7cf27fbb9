package simulation

import (
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	loopsample "hone/loop/sample"
)

// checkDerivedState checks the state that a node derives after a restore, because snapshots omit it: the open indices,
// and the set of referenced objects.
func (l *ledger) checkDerivedState(n *node) {
	for _, c := range l.w.campaigns {
		for _, round := range n.state.Rounds(c.Name) {
			for i := range round.Components {
				p := &round.Components[i]
				at := schedule.Place{
					Campaign:  c.Name,
					Round:     round.Decided.Round.Number,
					Domain:    p.Domain,
					Component: p.Component,
				}
				// Each index of the quota is committed, abandoned, open, or not reserved yet.
				open := l.countOpen(n.state, at)
				unreserved := p.Quota - p.Reserved
				if p.Quota != p.Committed+p.Abandoned+open+unreserved {
					violation("I3: on %s the quota of %+v is %d: %+v, %d open", n.name, at, p.Quota, *p, open)
				}
			}
		}
	}

	for _, c := range n.state.Changes(0, noLimit) {
		if key := keyOf(&c); key != "" && !n.state.References(key) {
			violation("C18: %s does not know that %s is referenced", n.name, key)
		}
	}

	// Only a node that has applied the whole log can be compared with the reference state.
	if n.applied == len(l.w.log.entries) {
		for _, key := range l.w.lake.keys {
			if n.state.References(key) != l.w.reference.References(key) {
				violation("I6: %s disagrees with the others on whether %s is referenced", n.name, key)
			}
		}
	}
}

// afterApply periodically runs the checks of [ledger.checkDerivedState] on a node that has applied an entry.
func (l *ledger) afterApply(n *node) {
	if n.applied%digestEvery == 0 {
		l.checkDerivedState(n)
	}
}

// checkView checks a view that has caught up with its node's state (I7).
func (l *ledger) checkView(v *view, s *state.State) {
	committed := uint64(0)
	for _, c := range s.Campaigns() {
		committed += c.Total.Committed
	}
	if uint64(len(v.samples)) != committed {
		violation("I7: a view shows %d samples at %d, and state counts %d", len(v.samples), v.sequence, committed)
	}
}

// checkFinalState checks, once all campaigns have ended, that every requested sample is committed or abandoned (I3),
// that all rows of acknowledged posts count (I1), and that all nodes have the same state (I6).
func (l *ledger) checkFinalState() {
	w := l.w
	s := l.w.reference
	for _, c := range w.campaigns {
		campaign, _ := s.Campaign(c.Name)
		w.cover("a campaign ends "+string(campaign.State), true)
		for d, requested := range campaign.Requested {
			counts := campaign.Domains[d]
			if loopsample.Domain(d) == loopsample.Evaluation && l.cut[c.Name] {
				requested = counts.Quota // a superseded round has fewer evaluation samples
			}
			if requested != counts.Committed+counts.Abandoned || requested != counts.Quota || counts.Pending != 0 {
				violation("I3: in the end %s was asked for %d %s samples, and has %+v",
					c.Name, requested, loopsample.Domain(d), counts)
			}
		}

		wronglyDone := campaign.State == state.Done && campaign.Total.Abandoned > 0
		wronglyShort := campaign.State == state.DoneShort && len(campaign.Abandoned) == 0
		if wronglyDone || wronglyShort {
			violation("I3: in the end %s is %s, with %d abandoned", c.Name, campaign.State, campaign.Total.Abandoned)
		}
	}

	for id := range l.acked {
		if l.view.posts[id] != l.sentPosts[id].rows {
			violation("I1: %s was acknowledged, and %d of %d rows count", id, l.view.posts[id], l.sentPosts[id].rows)
		}
	}

	want := s.Digest()
	for _, n := range w.nodes {
		if n.state.Digest() != want {
			violation("I6: in the end node %s has diverged from the others", n.name)
		}
		l.checkDerivedState(n)
	}
}
