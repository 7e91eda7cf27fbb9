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
	actor
	w *world
	// pending counts the pending requests.
	pending int
}

// startClients starts a trainer per campaign, and clients that approve, compact, revoke, steer and garbage-collect.
func (w *world) startClients() {
	// start adds a client that acts at random intervals. Several clients limit their number of actions to a product of
	// two random numbers, which is often 0, so that many runs lack that kind of action.
	start := func(name string, minInterval, maxInterval time.Duration, act func(c *client)) {
		c := &client{actor: actor{name: name, incarnation: 1}, w: w}
		w.clients = append(w.clients, c)
		var tick func()
		tick = func() {
			act(c)
			w.after(w.between(minInterval, maxInterval), &c.actor, "looks again", tick)
		}
		w.after(w.between(0, maxInterval), &c.actor, "looks", tick)
	}

	for _, c := range w.campaigns {
		start("trainer", time.Second/2, 3*time.Second, (&trainer{campaign: c}).train)
	}

	start("approver", time.Second, 8*time.Second, (*client).approve)
	start("compactor", time.Second, 10*time.Second, compactor(w))

	// Revocations, steering and epoch changes are drawn like faults, and stop when the faults do.
	start("auditor", time.Second/2, 4*time.Second, revoker(w))
	start("operator", time.Second, 10*time.Second, steerer(w))
	start("maintainer", time.Second, 15*time.Second, maintainer(w))
	start("earlyOpener", time.Second/2, 4*time.Second, earlyOpener(w))
	start("editor", time.Second/2, 4*time.Second, spaceEditor(w))
	start("planner", time.Second/2, 4*time.Second, continuer(w))
	start("treasurer", time.Second, 6*time.Second, treasurer(w))
	if len(w.pool.machines) > 0 {
		start("repairer", time.Second, 5*time.Second, repairer(w))
	}
}

// response is a node's response: an event, or the result of a post.
type response any

// request sends a request to the leader, and retries until it gets a successful response. serve runs on the node that
// receives the request, possibly more than once. done runs once, on the client.
func (c *client) request(what string, serve func(n *node, reply func(response, error)), done func(response)) {
	w := c.w
	c.pending++
	finished := false // some attempt has succeeded
	var try func()
	try = func() {
		// Sometimes try a random node, as a client with outdated knowledge does.
		n := w.leader
		if n == nil || w.chance(0.2) {
			n = pick(w, w.nodes)
		}

		// An attempt ends with its first response or with its timeout. Later responses to it are ignored.
		attemptEnded := false
		retry := func() {
			w.after(w.between(100*time.Millisecond, 2*time.Second), &c.actor, "asks again: "+what, func() {
				if !finished {
					try()
				}
			})
		}
		reply := func(result response, err error) {
			w.send(&c.actor, "an answer to "+what, func() {
				switch {
				case finished || attemptEnded: // a late or duplicated response
				case err != nil:
					attemptEnded = true
					retry()
				default:
					finished = true
					attemptEnded = true
					c.pending--
					done(result)
				}
			})
		}

		w.send(&n.actor, what, func() {
			if !n.leads() {
				reply(nil, errNotLeader)
				return
			}
			serve(n, reply)
		})

		w.after(8*time.Second, &c.actor, "has no answer to "+what, func() {
			if !attemptEnded && !finished {
				attemptEnded = true
				retry()
			}
		})
	}
	try()
}

// command asks the leader to propose a command.
func (c *client) command(what string, command state.Command, done func(state.Event)) {
	c.request(what, func(n *node, reply func(response, error)) {
		n.propose(command, func(e state.Event, err error) { reply(e, err) })
	}, func(a response) { done(a.(state.Event)) })
}

// randomLiveNode picks a random node for a read, however stale; it returns nil if that node is down.
func (w *world) randomLiveNode() *node {
	if n := pick(w, w.nodes); !n.down {
		return n
	}
	return nil
}

// revoker revokes or erases a few samples at a time, chosen from a possibly stale view (C13).
func revoker(w *world) func(*client) {
	revocationsLeft := w.random.IntN(3) * w.random.IntN(10)
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || revocationsLeft == 0 || w.faultsStopped() {
			return
		}

		all := n.view.sorted(func(*sample) bool { return true })
		if len(all) == 0 {
			return
		}

		revocationsLeft--
		command := &state.Revoke{}
		for range 1 + w.random.IntN(4) {
			x := pick(w, all)
			command.Samples = append(command.Samples, state.RevokedSample{
				Campaign:  x.row.sample.campaign,
				Name:      x.row.sample.name,
				Reference: x.reference,
				Row:       x.position,
			})
			w.ledger.revokeRequested[x.row.sample] = true
		}

		request := state.Command{Revoke: command}

		// Erasing a published sample leads to republishing, which is not simulated.
		if n.state.PublishedVersions() == 0 && w.chance(0.5) {
			id := fmt.Sprint("erasure ", revocationsLeft)
			request = state.Command{Delete: &state.Delete{
				ID:       id,
				Kind:     state.DeleteSamples,
				Reason:   "on request",
				Withdraw: *command,
			}}
			w.ledger.erasures[id] = command.Samples
		}
		c.command("a revoke", request, func(e state.Event) { w.ledger.checkRevocation(command, e) })
	}
}

// steerer pauses, resumes and extends campaigns, changes their gates, priorities and deadlines, and rarely closes one.
func steerer(w *world) func(*client) {
	changesLeft := w.random.IntN(3) * w.random.IntN(4)
	mayClose := w.chance(0.3)
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || c.pending > 0 {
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

		// Once the faults have stopped, only resume, so that the run can finish.
		faultsStopped := w.faultsStopped()
		switch {
		case campaign.Steered.To == state.Paused && (faultsStopped || w.chance(0.5)):
			steer(state.Running)
		case faultsStopped || changesLeft == 0 || campaign.State != state.Running:
			// Change nothing.
		case w.chance(0.3):
			changesLeft--
			c.command("other gates", state.Command{ChangeGates: &state.ChangeGates{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Gates:    pick(w, [][]string{nil, {"format"}, {"blank"}}),
			}}, func(state.Event) {})
		case w.chance(0.3):
			changesLeft--

			// Some deadlines are in the past, and clocks jump; that must affect only the scheduling order.
			c.command("other terms", state.Command{ChangeTerms: &state.ChangeTerms{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Priority: new(loop.PriorityLow + loop.Priority(w.random.IntN(3))),
				Deadline: new(pick(w, []int64{
					0, // none
					1, // long past
					startTime.Add(w.now + time.Minute).UnixMicro(),
					startTime.Add(w.now + 24*time.Hour).UnixMicro(),
				})),
			}}, func(state.Event) {})
		case mayClose && w.chance(0.3):
			changesLeft--
			steer(state.Closed)
		case w.chance(0.5):
			changesLeft--
			steer(state.Paused)
		default:
			changesLeft--
			c.command("more", state.Command{ExtendCampaign: &state.ExtendCampaign{
				Campaign: campaign.Campaign.Name,
				Version:  campaign.Version,
				Samples:  campaign.Campaign.Samples + uint64(1+w.random.IntN(10)),
				Rounds:   campaign.Campaign.Rounds + 1,
			}}, func(state.Event) {})
		}
	}
}

// approve approves most pending proposals of rounds and rejects the others (C8). After a rejection it asks for another.
func (c *client) approve() {
	w := c.w
	n := c.w.randomLiveNode()
	if n == nil || c.pending > 0 {
		return
	}

	for _, campaign := range w.campaigns {
		p, _, ok := n.state.Proposed(campaign.Name)
		if !ok {
			continue
		}

		if p.Ruling == nil {
			c.command("a ruling", state.Command{RuleProposal: &state.RuleProposal{
				Campaign: campaign.Name,
				Serial:   p.Serial,
				Digest:   p.Digest,
				Approve:  w.faultsStopped() || w.chance(0.7),
				Author:   c.name,
			}}, func(state.Event) {})
		} else if p.Ruling.To == state.ProposalRejected {
			c.request("another proposal", func(n *node, reply func(response, error)) {
				n.term.proposeAgain(campaign.Name, c.name, reply)
			}, func(response) {})
		}
	}
}

// proposeAgain decides a round again at a client's request.
func (t *term) proposeAgain(name, author string, reply func(response, error)) {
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
	compactionsLeft := w.random.IntN(3) * w.random.IntN(8)
	return func(c *client) {
		if compactionsLeft == 0 || c.pending > 0 || w.faultsStopped() {
			return
		}
		compactionsLeft--
		c.request("a compaction", (*node).compact, func(response) {})
	}
}

// maintainer raises the cluster version, closes lake epochs and runs garbage collection (C18).
func maintainer(w *world) func(*client) {
	epochRaisesLeft := w.random.IntN(2) * w.random.IntN(6)
	versionRaised := w.chance(0.3) // if set from the start, the old version stays until the faults stop
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil {
			return
		}

		faultsStopped := w.faultsStopped() // by then every node runs the latest build
		mustRaiseVersion := faultsStopped && n.state.Version() < state.LatestVersion
		if c.pending == 0 && (!versionRaised || mustRaiseVersion) {
			versionRaised = true
			c.command("a version", state.Command{RaiseVersion: &state.RaiseVersion{To: state.LatestVersion}},
				func(state.Event) {})
		}

		if faultsStopped {
			return
		}

		w.collectGarbage(n)
		if w.chance(0.1) {
			w.copyDirectory(n)
		}
		if epochRaisesLeft == 0 || c.pending > 0 {
			return
		}

		epochRaisesLeft--
		c.command("another epoch", state.Command{RaiseEpoch: &state.RaiseEpoch{Closes: n.state.Epoch()}},
			func(e state.Event) {
				if r, ok := e.(state.Refused); ok && !errors.Is(r, loop.ErrConflict) {
					violation("C18: raising the epoch is refused: %v", r)
				}
			})
	}
}
