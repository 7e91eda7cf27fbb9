package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hone/coordinator/gate/gatepool/audit"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// This file simulates gate machines, which run the gates in place of the server (C29). One of them may be faulty. The
// production auditor finds that machine by asking other judges for second opinions. The leader then holds the machine,
// which means that it gets no more work, and withdraws the samples that it passed. A parameter named blank says that a
// delivery's samples are blank, so that correct gates reject them all.

// gatePool is the gate machines of a seed. Most seeds have none.
type gatePool struct {
	machines []*gateMachine
	// serverLacksGates means that the server lacks the gates, once the cluster accepts machines.
	serverLacksGates bool
	// crash is the probability that a machine dies during a batch or a second opinion.
	crash float64
}

// gateMachine is a simulated gate machine.
type gateMachine struct {
	name string
	// downUntil is the time at which the machine is available again.
	downUntil time.Duration
	// From faultyFrom on, until the faults stop, it accepts everything if lenient, and rejects everything if harsh.
	lenient, harsh bool
	faultyFrom     time.Duration
}

// drawGatePool uses a separate random source, so that it does not change the simulation's other draws.
func drawGatePool(seed uint64) (p gatePool) {
	random := rand.New(rand.NewPCG(seed, 0x706f6f6c)) // "pool" in ASCII
	if random.IntN(4) > 0 {
		return p
	}

	for i := range 1 + random.IntN(4) {
		p.machines = append(p.machines, &gateMachine{name: fmt.Sprint("g", i+1)})
	}

	// The first machine is lenient in half of the seeds, harsh in a quarter, and otherwise sound. A product of two
	// draws is often 0, so a fault or a machine is often there from the start.
	faulty := p.machines[0]
	kind := random.IntN(4)
	faulty.lenient = kind < 2
	faulty.harsh = kind == 2
	faulty.faultyFrom = time.Duration(random.IntN(2)*random.IntN(10)) * time.Second

	// The faulty machine may be alone at first, and pass faulty samples before another judge can check it.
	late := time.Duration(random.IntN(3)*random.IntN(15)) * time.Second
	for _, m := range p.machines[1:] {
		m.downUntil = late
	}
	p.serverLacksGates = random.IntN(2) == 0
	p.crash = float64(random.IntN(3)) / 10
	return p
}

// activeMachines returns the machines that may get batches.
func (t *term) activeMachines() (active []*gateMachine) {
	for _, m := range t.w.pool.machines {
		_, held := t.n.state.GateHold(m.name)
		if !held && !t.pendingHolds[m.name] && m.downUntil <= t.w.now {
			active = append(active, m)
		}
	}
	return active
}

// serverJudges reports whether the server has the gates.
func (t *term) serverJudges() bool {
	return !t.w.pool.serverLacksGates
}

// watchMachines tells the leader when the pool's capacity has changed.
func (t *term) watchMachines() {
	c := loop.GateCapacity{Machines: len(t.activeMachines())}
	c.Slots = c.Machines
	if c.Machines > 0 {
		c.Interval = 100 * time.Millisecond / time.Duration(c.Slots)
	} else if !t.serverJudges() {
		c.Missing = "no gate machine"
	}

	if c != t.capacity {
		t.capacity = c
		t.w.cover("a campaign waits for a gate machine", c.Missing != "")
		t.callLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.GatesChanged(s, nil) })
	}
	t.after(time.Second, "watches the gate machines", t.watchMachines)
}

// machineDies draws whether a machine dies now.
func (w *world) machineDies(m *gateMachine) bool {
	if !w.faultsStopped() && w.injectFault(w.pool.crash) {
		m.downUntil = w.now + w.between(0, 10*time.Second)
	}
	return m.downUntil > w.now
}

// verdict is a judge's verdict on a sample; m is nil for the server.
func (w *world) verdict(m *gateMachine, campaign string, name loop.Name, blank bool) loop.Verdict {
	accepted := !blank && gatesAccept(campaign, name)
	if m != nil && !w.faultsStopped() && w.now >= m.faultyFrom {
		accepted = m.lenient || (accepted && !m.harsh)
	}
	if accepted {
		return loop.Verdict{Index: name.Index, Accepted: true}
	}
	return loop.Verdict{Index: name.Index, Gate: "format", Reason: "blank"}
}

var errNoJudge = errors.New("no judge is available")

// runGates has a machine, or else the server, judge a delivery, and calls done when it has verdicts that count.
func (t *term) runGates(d *delivery, blank bool, done func()) {
	w := t.w
	active := t.activeMachines()
	if len(active) == 0 {
		if !t.serverJudges() {
			t.respondUnknown(d, errNoJudge)
			return
		}
		t.recordVerdicts(d, nil, blank)
		done()
		return
	}

	machine := pick(w, active)
	t.after(w.between(0, 200*time.Millisecond), "hears from gate machine "+machine.name, func() {
		if w.machineDies(machine) {
			w.cover("a gate machine dies with a batch", true)
			t.runGates(d, blank, done)
			return
		}

		t.recordVerdicts(d, machine, blank)
		outcome := t.audit(d, machine, blank)
		switch {
		case outcome.Undecided != "":
			w.cover("a dispute is undecided", true)
			t.respondUnknown(d, errors.New(outcome.Undecided))
		case t.pendingHolds[machine.name] || d.JudgeHeld(t.n.state): // the verdicts do not count: start again
			t.runGates(d, blank, done)
		default:
			// Tell the ledger of the wrong verdicts. Only a rejection that no other judge could check may be wrong
			// (C29): marking it as blank excuses it.
			for i, v := range d.Judged.Verdicts {
				x := sample{d.Unit.Campaign, d.Unit.Name(i)}
				if v.Accepted != w.verdict(nil, x.campaign, x.name, blank).Accepted {
					w.ledger.misjudged[x] = w.ledger.misjudged[x] || v.Accepted
					w.ledger.blank[x] = w.ledger.blank[x] || (!v.Accepted && outcome.Checked == 0)
				}
			}
			done()
		}
	})
}

// audit runs the production audit on a machine's verdicts, and holds the machines that it finds wrong.
func (t *term) audit(d *delivery, machine *gateMachine, blank bool) audit.Outcome {
	w := t.w
	judges := map[string]*gateMachine{machine.name: machine}
	batch := &audit.Batch{Machine: machine.name, Verdicts: d.Judged.Verdicts, Server: t.serverJudges()}
	for _, peer := range t.activeMachines() {
		if peer != machine {
			batch.Peers = append(batch.Peers, peer.name)
			judges[peer.name] = peer
		}
	}

	if batch.Server {
		batch.ServerLimit = 4 * w.random.IntN(2)
	}

	// The callback gets the second opinions. A nil judge is the server, and a machine that dies gives none.
	outcome := t.auditor.Audit(batch, func(requests []audit.Request) [][]loop.Verdict {
		opinions := make([][]loop.Verdict, len(requests))
		for i, request := range requests {
			if judge := judges[request.Judge]; judge == nil || !w.machineDies(judge) {
				for _, offset := range request.Samples {
					opinions[i] = append(opinions[i], w.verdict(judge, d.Unit.Campaign, d.Unit.Name(offset), blank))
				}
			}
		}
		return opinions
	}, t.now())

	for _, finding := range outcome.Wrong {
		if wrong := judges[finding.Machine]; !wrong.lenient && !wrong.harsh {
			violation("C29: %s is held, but its verdicts were right: %s", finding.Machine, finding.Reason)
		}
		t.pendingHolds[finding.Machine] = true
		t.auditor.Forget(finding.Machine)
		t.holdMachine(finding)
	}
	return outcome
}

// holdMachine proposes a hold until it is committed.
func (t *term) holdMachine(f audit.Finding) {
	t.n.propose(state.Command{HoldWorker: leader.HoldGateMachine(f.Machine, f.Gate, f.Reason, f.Since)},
		func(event state.Event, _ error) {
			if _, ok := event.(state.WorkerHeldBack); !ok {
				t.after(retryDelay, "holds a gate machine again", func() { t.holdMachine(f) })
				return
			}
			t.w.cover("a gate machine is held", true)
			delete(t.pendingHolds, f.Machine)
		})
}

// passedBy returns the visible samples that a machine passed in the period of its hold.
func (v *view) passedBy(h state.Hold) []visibleRow {
	return slices.DeleteFunc(v.sorted(func(*sample) bool { return true }), func(x visibleRow) bool {
		return x.row.judge != h.Worker || !x.row.suspect(h)
	})
}

// suspect reports whether a row was committed in the period of a hold.
func (r *row) suspect(h state.Hold) bool { return r.judgedAt >= h.Since && r.judgedAt < h.Until }

// withdrawMisjudged withdraws what held machines passed.
func (t *term) withdrawMisjudged() {
	for _, h := range leader.GateHolds(t.n.state) {
		var rows []loop.KeptSample
		for _, x := range t.n.view.passedBy(h) {
			rows = append(rows, loop.KeptSample{
				Campaign:  x.row.sample.campaign,
				Name:      x.row.sample.name,
				Reference: x.reference,
				Row:       x.position,
			})
			t.w.ledger.revokeRequested[x.row.sample] = true
		}

		if len(rows) > 0 {
			command := leader.WithdrawPassed(h, rows)
			command.Revise = false // republishing is not simulated
			t.n.propose(state.Command{Revoke: command}, func(event state.Event, _ error) {
				revoked, _ := event.(state.Revoked)
				t.w.cover("what a held gate machine passed is withdrawn", len(revoked.Reopened) > 0)
			})
		}
	}
	t.after(2*retryDelay, "withdraws what held gate machines passed", t.withdrawMisjudged)
}

// repairer releases the held gate machines once they are repaired.
func repairer(w *world) func(*client) {
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || c.pending > 0 || !w.faultsStopped() {
			return
		}

		for _, m := range w.pool.machines {
			if _, held := n.state.GateHold(m.name); held {
				c.command("a release", state.Command{SteerWorker: &state.SteerWorker{
					Worker:  m.name,
					Version: n.state.SteeredWorker(m.name).Version,
				}}, func(state.Event) {})
			}
		}
	}
}

// unwithdrawn describes a sample that still counts although the machine that passed it was held, or returns "".
func (w *world) unwithdrawn() string {
	for _, h := range w.reference.Holds() {
		if h.Gate == "" {
			continue
		}
		if left := w.ledger.view.passedBy(h); len(left) > 0 {
			return fmt.Sprintf("C29: %s counts, but %s passed it and was held", left[0].row.sample, h.Worker)
		}
	}
	return ""
}
