package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// Join admits a worker and registers its generators' versions. The session ends with the term. The worker's leases are
// passed to sendLeases, which must not block. Join returns the session's ID, which the other methods take, and the
// term's context.
func (c *Coordinator) Join(
	ctx context.Context, w loop.Worker, sendLeases func([]loop.Lease),
) (session string, term context.Context, err error) {
	t, err := c.currentTerm()
	if err != nil {
		return "", nil, err
	}
	if !sample.ValidName(w.Name) {
		return "", nil, invalid.Errorf("name", "%q is not a worker's name", w.Name).
			WithRemedy(invalid.NameRule)
	}

	for _, g := range w.Generators {
		var command state.Command
		c.node.View(func(s *state.State) { command.RegisterGenerator = s.Registration(g) })
		if command.RegisterGenerator == nil {
			continue
		}

		if _, err := c.node.Propose(ctx, command); err != nil {
			return "", nil, fmt.Errorf("register generator %s: %w", g.Name, err)
		}
	}

	t.sweepLeftovers(ctx, &w)
	id := strconv.FormatUint(c.sessionCounter.Add(1), 36)
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.Join(s, id, w, now)
		t.senders[w.Name] = sendLeases
	})
	c.log.Info("worker connected", "worker", w.Name, "slots", w.Slots, "holds", len(w.Holds))
	return id, t.ctx, nil
}

// errSessionEnded is returned for a session that was replaced by a newer session or term. The worker reconnects.
var errSessionEnded = fmt.Errorf("the session has ended: %w", loop.ErrUnavailable)

// Ask records a worker's request for free more units; 0 cancels its outstanding requests.
func (c *Coordinator) Ask(id string, free int) error {
	t, err := c.currentTerm()
	if err != nil {
		return err
	}

	t.mu.Lock()
	assignment, ok := t.leader.RequestUnits(id, free, time.Now())
	send := t.senders[assignment.Worker]
	t.unlock()
	if !ok {
		return errSessionEnded
	}
	if len(assignment.Leases) > 0 {
		send(assignment.Leases)
	}
	return nil
}

// dispatch leases work to waiting workers as it becomes available.
func (t *term) dispatch(ctx context.Context) error {
	for wait.For(ctx, t.workAvailable) {
		t.mu.Lock()
		assignments := t.leader.Dispatch(time.Now())
		senders := make([]func([]loop.Lease), len(assignments))
		for i := range assignments {
			senders[i] = t.senders[assignments[i].Worker]
		}
		t.unlock()

		for i, send := range senders {
			send(assignments[i].Leases)
		}
	}
	return context.Cause(ctx)
}

// Definition returns the round definition from which a worker expands units.
func (c *Coordinator) Definition(_ context.Context, campaign string, round int) (loop.Definition, error) {
	return c.definition(campaign, round)
}

func (c *Coordinator) definition(campaign string, round int) (d loop.Definition, err error) {
	c.node.View(func(s *state.State) {
		var ok bool
		d, ok = s.Definition(campaign, round)
		if ok {
			d.Earlier = s.EarlierSamples(campaign, round)
		}
		if !ok {
			err = loop.NotFound("round", "campaign %q has no round %d", campaign, round)
		}
	})
	return d, err
}

// gateLookup caches what the gates need for one batch: the last round definition, since most of a batch belongs to one
// round, and each campaign's gate names, which must not change within the batch. A batch is the deliveries that the
// gates judge together.
type gateLookup struct {
	t          *term
	last       *loop.Definition
	byCampaign map[string]campaignGates
}

// campaignGates is a campaign's list of gates and its change count.
type campaignGates struct {
	gates []string
	// changes is how often the list has been changed. A delivery is committed only if it is still current (I7).
	changes int
	// setup is the gates' parameters and calibration, and how much of the rejected samples they may keep.
	setup *loop.Gating
}

// lookup returns a round's definition, with the gates' setup filled in, and the names of the campaign's gates.
func (g *gateLookup) lookup(campaign string, round int) (*loop.Definition, []string, error) {
	if g.last == nil || g.last.Campaign != campaign || g.last.Round.Number != round {
		d, err := g.t.coordinator.definition(campaign, round)
		if err != nil {
			return nil, nil, err
		}
		g.last = &d
	}

	entry, known := g.byCampaign[campaign]
	if !known {
		g.t.withLeader(func(l *leader.Leader, s *state.State, _ time.Time) {
			entry.gates, entry.changes = s.Gates(campaign)
			entry.setup = s.Gating(campaign)

			// The gates may keep some rejected samples for review (C32), even if they have no other setup.
			if keepBytes := l.KeepAllowance(s, campaign); keepBytes > 0 && len(entry.gates) > 0 {
				entry.setup = cmp.Or(entry.setup, &loop.Gating{})
				entry.setup.KeepBytes = keepBytes
			}
		})
		g.byCampaign[campaign] = entry
	}

	// The condition avoids a data race: a definition that was returned before already has this setup, and the gates
	// may be reading it.
	if g.last.Gating != entry.setup {
		g.last.Gating = entry.setup
	}
	return g.last, entry.gates, nil
}

// Leave ends a session. Its leases are requeued only after the reconnect window, so that a broken connection does not
// cause duplicate work.
func (c *Coordinator) Leave(id string, cause error) {
	t, err := c.currentTerm()
	if err != nil {
		return
	}
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		if worker, ok := l.Leave(s, id, now); ok { // otherwise a newer term or session has replaced it
			delete(t.senders, worker)
			c.log.Info("worker left", "worker", worker, "cause", cause)
		}
	})
}

// Used records the usage of a unit that a worker returns through Fail.
func (c *Coordinator) Used(_ string, unit loop.Unit, used loop.Usage) {
	c.ifLeading(func(l *leader.Leader, s *state.State, _ time.Time) { l.RecordUsage(s, unit.Campaign, used) })
}

// Metered records a reading of a worker's meter.
func (c *Coordinator) Metered(reading *loop.Meter) {
	c.ifLeading(func(l *leader.Leader, s *state.State, _ time.Time) { l.RecordMeter(s, reading) })
}

// RateLimited records that a worker's generator waits for an outside service.
func (c *Coordinator) RateLimited(session string, unit loop.Unit, reason string) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, now time.Time) { l.RateLimited(session, unit, reason, now) })
}

// Fail records that a worker could not generate a unit. An empty problem means that the worker is stopping.
func (c *Coordinator) Fail(_ context.Context, id string, unit loop.Unit, problem string) error {
	t, err := c.currentTerm()
	if err != nil {
		return err
	}

	var rejection *leader.Delivery
	var ok bool
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		rejection, ok = l.Fail(s, id, unit, problem, now)
	})
	if !ok {
		return errSessionEnded
	}

	// If the leader gives up on a sample that cannot be generated (C4), it returns a delivery that rejects the sample.
	// That is committed like a judged one, but bypasses the gates, and no worker awaits the response.
	if rejection != nil {
		d := &delivery{
			Delivery: *rejection,
			request:  t.inbox.newRequest([]loop.Delivery{rejection.Delivery}, func([]loop.Answer) {}),
		}
		go wait.Send(t.ctx, t.judged, []*delivery{d})
	}
	return nil
}
