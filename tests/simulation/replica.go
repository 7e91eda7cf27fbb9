package simulation

import (
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// restored checks the state that a node derives after a restore, because snapshots omit it. applied runs the same check
// periodically on every node.
func (l *ledger) restored(n *node) {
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
				if open := l.open(n.state, at); p.Quota != p.Committed+p.Abandoned+open+p.Quota-p.Reserved {
					violation("I3: on %s the quota of %+v is %d: %+v, %d open", n.name, at, p.Quota, *p, open)
				}
			}
		}
	}

	for _, c := range n.state.Changes(0, everything) {
		if key := keyOf(&c); key != "" && !n.state.References(key) {
			violation("C18: %s does not know that %s is referenced", n.name, key)
		}
	}

	if n.applied == len(l.w.log.entries) {
		for _, key := range l.w.lake.keys {
			if n.state.References(key) != l.w.truth.References(key) {
				violation("I6: %s disagrees with the others on whether %s is referenced", n.name, key)
			}
		}
	}
}

func (l *ledger) applied(n *node) {
	if n.applied%digestEvery == 0 {
		l.restored(n)
	}
}

// followed checks a view that has caught up with its node's state (I7).
func (l *ledger) followed(v *view, s *state.State) {
	committed := uint64(0)
	for _, c := range s.Campaigns() {
		committed += c.Total.Committed
	}
	if uint64(len(v.samples)) != committed {
		violation("I7: a view shows %d samples at %d, and state counts %d", len(v.samples), v.sequence, committed)
	}
}

// audit checks the final state.
func (l *ledger) audit() {
	w := l.w
	s := l.w.truth
	for _, c := range w.campaigns {
		now, _ := s.Campaign(c.Name)
		w.meet("a campaign ends "+string(now.State), true)
		for d, asked := range now.Requested {
			n := now.Domains[d]
			if loop.Domain(d) == loop.Evaluation && l.cut[c.Name] {
				asked = n.Quota // a superseded round has fewer evaluation samples
			}
			if asked != n.Committed+n.Abandoned || asked != n.Quota || n.Pending != 0 {
				violation("I3: in the end %s was asked for %d %s samples, and has %+v",
					c.Name, asked, loop.Domain(d), n)
			}
		}

		if (now.State == state.Done && now.Total.Abandoned > 0) ||
			(now.State == state.DoneShort && len(now.Abandoned) == 0) {
			violation("I3: in the end %s is %s, with %d abandoned", c.Name, now.State, now.Total.Abandoned)
		}
	}

	for id := range l.acked {
		if l.view.posts[id] != l.asks[id].rows {
			violation("I1: %s was acknowledged, and %d of %d rows count", id, l.view.posts[id], l.asks[id].rows)
		}
	}

	want := s.Digest()
	for _, n := range w.nodes {
		if n.state.Digest() != want {
			violation("I6: in the end node %s has diverged from the others", n.name)
		}
		l.restored(n)
	}
}
