package simulation

import (
	"errors"
	"fmt"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// client is a simulated user. It retries each request until it gets a response.
type client struct {
	party
	w *world
	// asks counts the pending requests.
	asks int
}

// startClients starts a trainer per campaign, and clients that approve, compact, revoke, steer and garbage-collect.
func (w *world) startClients() {
	person := func(name string, least, most time.Duration, do func(c *client)) {
		c := &client{party: party{name: name, life: 1}, w: w}
		w.clients = append(w.clients, c)
		var tick func()
		tick = func() {
			do(c)
			w.after(w.between(least, most), &c.party, "looks again", tick)
		}
		w.after(w.between(0, most), &c.party, "looks", tick)
	}

	for _, c := range w.campaigns {
		person("trainer", time.Second/2, 3*time.Second, (&trainer{campaign: c}).look)
	}

	person("approver", time.Second, 8*time.Second, (*client).approve)
	person("compactor", time.Second, 10*time.Second, compactor(w))

	// Revocations, steering and epoch changes are drawn like faults, and stop when the faults do.
	person("auditor", time.Second/2, 4*time.Second, revoker(w))
	person("operator", time.Second, 10*time.Second, steerer(w))
	person("maintainer", time.Second, 15*time.Second, maintainer(w))
	person("earlyOpener", time.Second/2, 4*time.Second, earlyOpener(w))
	person("treasurer", time.Second, 6*time.Second, treasurer(w))
	if len(w.pool.machines) > 0 {
		person("repairer", time.Second, 5*time.Second, repairer(w))
	}
}

// answer is a node's response: an event, or the result of a post.
type answer any

// ask sends a request to the leader and retries until it gets a response.
func (c *client) ask(what string, serve func(n *node, reply func(answer, error)), done func(answer)) {
	w := c.w
	c.asks++
	over := false
	var try func()
	try = func() {
		n := w.leader
		if n == nil || w.chance(0.2) {
			n = pick(w, w.nodes)
		}

		heard := false
		again := func() {
			w.after(w.between(100*time.Millisecond, 2*time.Second), &c.party, "asks again: "+what, func() {
				if !over {
					try()
				}
			})
		}
		reply := func(a answer, err error) {
			w.send(&c.party, "an answer to "+what, func() {
				switch {
				case over || heard:
				case err != nil:
					heard = true
					again()
				default:
					over = true
					heard = true
					c.asks--
					done(a)
				}
			})
		}

		w.send(&n.party, what, func() {
			if !n.leads() {
				reply(nil, errElsewhere)
				return
			}
			serve(n, reply)
		})

		w.after(8*time.Second, &c.party, "has no answer to "+what, func() {
			if !heard && !over {
				heard = true
				again()
			}
		})
	}
	try()
}

// command asks the leader to propose a command.
func (c *client) command(what string, command state.Command, done func(state.Event)) {
	c.ask(what, func(n *node, reply func(answer, error)) {
		n.propose(command, func(e state.Event, err error) { reply(e, err) })
	}, func(a answer) { done(a.(state.Event)) })
}

// able picks a random node for a read, however stale; it returns nil if that node is down.
func (w *world) able() *node {
	if n := pick(w, w.nodes); !n.down {
		return n
	}
	return nil
}

// revoker revokes or erases a few samples at a time, chosen from a possibly stale view (C13).
func revoker(w *world) func(*client) {
	left := w.random.IntN(3) * w.random.IntN(10)
	return func(c *client) {
		n := w.able()
		if n == nil || left == 0 || w.odds == (odds{}) {
			return
		}

		all := n.view.sorted(func(*sample) bool { return true })
		if len(all) == 0 {
			return
		}

		left--
		command := &state.Revoke{}
		for range 1 + w.random.IntN(4) {
			x := pick(w, all)
			command.Samples = append(command.Samples, state.RevokedSample{
				Campaign:  x.row.sample.campaign,
				Name:      x.row.sample.name,
				Reference: x.reference,
				Row:       x.at,
			})
			w.ledger.unwanted[x.row.sample] = true
		}

		request := state.Command{Revoke: command}

		// Erasing a published sample leads to republishing, which is not simulated.
		if n.state.Version() >= state.Deleting && n.state.PublishedVersions() == 0 && w.chance(0.5) {
			id := fmt.Sprint("erasure ", left)
			request = state.Command{Delete: &state.Delete{
				ID:       id,
				Kind:     state.DeleteSamples,
				Reason:   "on request",
				Withdraw: *command,
			}}
			w.ledger.erasures[id] = command.Samples
		}
		c.command("a revoke", request, func(e state.Event) { w.ledger.tookBack(command, e) })
	}
}

// steerer pauses, resumes and extends campaigns, changes their gates, priorities and deadlines, and rarely closes one.
func steerer(w *world) func(*client) {
	left := w.random.IntN(3) * w.random.IntN(4)
	closes := w.chance(0.3)
	return func(c *client) {
		n := w.able()
		if n == nil || c.asks > 0 {
			return
		}

		campaign, ok := n.state.Campaign(pick(w, w.campaigns).Name)
		if !ok {
			return
		}

		steer := func(to state.CampaignState) {
			c.command("to be "+string(to), state.Command{SteerCampaign: &state.SteerCampaign{
				Campaign: campaign.Campaign.Name,
				To:       to,
				Version:  campaign.Steered.Version(),
			}}, func(state.Event) {})
		}

		calm := w.odds == (odds{})
		switch {
		case campaign.Steered.To == state.Paused && (calm || w.chance(0.5)):
			steer(state.Running)
		case calm || left == 0 || campaign.State != state.Running:
		case n.state.Version() >= state.Halting && w.chance(0.3):
			left--
			c.command("other gates", state.Command{ChangeGates: &state.ChangeGates{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Gates:    pick(w, [][]string{nil, {"format"}, {"blank"}}),
			}}, func(state.Event) {})
		case n.state.Version() >= state.Halting && w.chance(0.3):
			left--

			// Some deadlines are in the past, and clocks jump; that must affect only the scheduling order.
			c.command("other terms", state.Command{ChangeTerms: &state.ChangeTerms{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Priority: new(loop.PriorityLow + loop.Priority(w.random.IntN(3))),
				Deadline: new(pick(w, []int64{
					0,
					1,
					begun.Add(w.now + time.Minute).UnixMicro(),
					begun.Add(w.now + 24*time.Hour).UnixMicro(),
				})),
			}}, func(state.Event) {})
		case closes && w.chance(0.3):
			left--
			steer(state.Closed)
		case w.chance(0.5):
			left--
			steer(state.Paused)
		default:
			left--
			c.command("more", state.Command{ExtendCampaign: &state.ExtendCampaign{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Samples:  campaign.Campaign.Samples + uint64(1+w.random.IntN(10)),
				Rounds:   campaign.Campaign.Rounds + 1,
			}}, func(state.Event) {})
		}
	}
}

// approve approves most pending proposals and rejects the others (C8).
func (c *client) approve() {
	w := c.w
	n := c.w.able()
	if n == nil || c.asks > 0 {
		return
	}

	for _, campaign := range w.campaigns {
		if p, _, ok := n.state.Proposed(campaign.Name); ok && p.Ruling == nil {
			c.command("a ruling", state.Command{RuleProposal: &state.RuleProposal{
				Campaign: campaign.Name,
				Serial:   p.Serial,
				Digest:   p.Digest,
				Approve:  w.odds == (odds{}) || w.chance(0.7),
				Author:   c.name,
			}}, func(state.Event) {})
		} else if ok && p.Ruling != nil && p.Ruling.To == state.ProposalRejected {
			c.ask("another proposal", func(n *node, reply func(answer, error)) {
				n.term.proposeAnew(campaign.Name, c.name, reply)
			}, func(answer) {})
		}
	}
}

// proposeAnew decides a round again at a client's request.
func (t *term) proposeAnew(name, author string, reply func(answer, error)) {
	s := t.n.state
	campaign, _ := s.Campaign(name)
	p, _, ok := s.Proposed(name)
	if !ok || p.Ruling == nil || p.Ruling.To != state.ProposalRejected {
		reply(nil, nil) // a new proposal already exists
		return
	}

	step := leader.Step{
		Action:   leader.Propose,
		Campaign: campaign,
		Proposal: leader.Proposal{Serial: len(s.Proposals(name)) + 1, Author: author},
	}
	if round, ok := s.Round(name, campaign.Round); ok {
		step.Round = &round
	}
	t.decide(&step, func(e state.Event, err error) { reply(e, err) })
}

// compactor requests compactions.
func compactor(w *world) func(*client) {
	left := w.random.IntN(3) * w.random.IntN(8)
	return func(c *client) {
		if left == 0 || c.asks > 0 || w.odds == (odds{}) {
			return
		}
		left--
		c.ask("a compaction", (*node).compact, func(answer) {})
	}
}

// maintainer raises the cluster version, closes lake epochs and runs garbage collection (C18).
func maintainer(w *world) func(*client) {
	raises := w.random.IntN(2) * w.random.IntN(6)
	raised := w.chance(0.3)
	return func(c *client) {
		n := w.able()
		if n == nil {
			return
		}

		calm := w.odds == (odds{}) // by then every node runs the latest build
		if c.asks == 0 && (!raised || (calm && n.state.Version() < state.LatestVersion)) {
			raised = true
			c.command("a version", state.Command{RaiseVersion: &state.RaiseVersion{To: state.LatestVersion}},
				func(state.Event) {})
		}

		if calm {
			return
		}

		w.collect(n)
		if w.chance(0.1) {
			w.copyDirectory(n)
		}
		if raises == 0 || c.asks > 0 {
			return
		}

		raises--
		c.command("another epoch", state.Command{RaiseEpoch: &state.RaiseEpoch{Closes: n.state.Epoch()}},
			func(e state.Event) {
				if r, ok := e.(state.Refused); ok && !errors.Is(r, loop.ErrConflict) {
					violation("C18: raising the epoch is refused: %v", r)
				}
			})
	}
}
