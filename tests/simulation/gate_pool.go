package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/gate/gatepool/audit"
	"hone/loop"
)

// gatePool is the gate machines of a seed. Most seeds have none.
type gatePool struct {
	machines []*gateMachine
	// only means that the server lacks the gates, once the cluster accepts machines.
	only bool
	// crash is the probability that a machine dies during a batch or a second opinion.
	crash float64
}

// gateMachine is a simulated gate machine.
type gateMachine struct {
	name string
	// down is the time at which the machine is available again.
	down time.Duration
	// From broken on, until the faults stop, it accepts everything if it is lenient, and rejects everything if harsh.
	lenient, harsh bool
	broken         time.Duration
}

// drawGatePool uses a separate random source, so that it does not change the simulation's other draws.
func drawGatePool(seed uint64) (p gatePool) {
	random := rand.New(rand.NewPCG(seed, 0x706f6f6c))
	if random.IntN(4) > 0 {
		return p
	}

	for i := range 1 + random.IntN(4) {
		p.machines = append(p.machines, &gateMachine{name: fmt.Sprint("g", i+1)})
	}

	faulty := p.machines[0]
	kind := random.IntN(4)
	faulty.lenient = kind < 2
	faulty.harsh = kind == 2
	faulty.broken = time.Duration(random.IntN(2)*random.IntN(10)) * time.Second

	// The faulty machine may be alone at first, and pass faulty samples before anybody can tell.
	late := time.Duration(random.IntN(3)*random.IntN(15)) * time.Second
	for _, m := range p.machines[1:] {
		m.down = late
	}
	p.only = random.IntN(2) == 0
	p.crash = float64(random.IntN(3)) / 10
	return p
}

// activeMachines returns the machines that may get batches.
func (t *term) activeMachines() (active []*gateMachine) {
	for _, m := range t.w.pool.machines {
		_, held := t.n.state.GateHold(m.name)
		if !held && !t.holding[m.name] && m.down <= t.w.now && t.n.state.Version() >= state.GatePool {
			active = append(active, m)
		}
	}
	return active
}

// serverJudges reports whether the server has the gates.
func (t *term) serverJudges() bool { return !t.w.pool.only || t.n.state.Version() < state.GatePool }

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
		t.w.meet("a campaign waits for a gate machine", c.Missing != "")
		t.ask(func(l *leader.Leader, s *state.State, _ time.Time) { l.GatesChanged(s, nil) })
	}
	t.after(time.Second, "watches the gate machines", t.watchMachines)
}

// dies draws whether a machine dies now.
func (w *world) dies(m *gateMachine) bool {
	if w.odds != (odds{}) && w.happens(w.pool.crash) {
		m.down = w.now + w.between(0, 10*time.Second)
	}
	return m.down > w.now
}

// verdict is a judge's verdict on a sample; m is nil for the server.
func (w *world) verdict(m *gateMachine, campaign string, name loop.Name, blank bool) loop.Verdict {
	accepted := !blank && accepts(campaign, name)
	if m != nil && w.odds != (odds{}) && w.now >= m.broken {
		accepted = m.lenient || (accepted && !m.harsh)
	}
	if accepted {
		return loop.Verdict{Index: name.Index, Accepted: true}
	}
	return loop.Verdict{Index: name.Index, Gate: "format", Reason: "blank"}
}

var errNoJudge = errors.New("no judge is available")

// gate has a machine, or else the server, judge a delivery, and calls done when it has verdicts that count.
func (t *term) gate(d *delivery, blank bool, done func()) {
	w := t.w
	active := t.activeMachines()
	if len(active) == 0 {
		if !t.serverJudges() {
			t.unknown(d, errNoJudge)
			return
		}
		t.verdicts(d, nil, blank)
		done()
		return
	}

	m := pick(w, active)
	t.after(w.between(0, 200*time.Millisecond), "hears from gate machine "+m.name, func() {
		if w.dies(m) {
			w.meet("a gate machine dies with a batch", true)
			t.gate(d, blank, done)
			return
		}

		t.verdicts(d, m, blank)
		o := t.audit(d, m, blank)
		switch {
		case o.Undecided != "":
			w.meet("a dispute is undecided", true)
			t.unknown(d, errors.New(o.Undecided))
		case t.holding[m.name] || d.JudgeHeld(t.n.state):
			t.gate(d, blank, done)
		default:
			// Only a rejection that no other judge could check may be wrong (C29).
			for i, v := range d.Judged.Verdicts {
				x := (sample{d.Unit.Campaign, d.Unit.Name(i)})
				if v.Accepted != w.verdict(nil, x.campaign, x.name, blank).Accepted {
					w.ledger.misjudged[x] = w.ledger.misjudged[x] || v.Accepted
					w.ledger.blank[x] = w.ledger.blank[x] || (!v.Accepted && o.Checked == 0)
				}
			}
			done()
		}
	})
}

// audit runs the production audit on a machine's verdicts, and holds the machines that it finds wrong.
func (t *term) audit(d *delivery, m *gateMachine, blank bool) audit.Outcome {
	w := t.w
	judges := map[string]*gateMachine{m.name: m}
	b := &audit.Batch{Machine: m.name, Verdicts: d.Judged.Verdicts, Server: t.serverJudges()}
	for _, peer := range t.activeMachines() {
		if peer != m {
			b.Peers = append(b.Peers, peer.name)
			judges[peer.name] = peer
		}
	}

	if b.Server {
		b.ServerLimit = 4 * w.random.IntN(2)
	}

	o := t.auditor.Audit(b, func(questions []audit.Request) [][]loop.Verdict {
		answers := make([][]loop.Verdict, len(questions))
		for i, q := range questions {
			if judge := judges[q.Judge]; judge == nil || !w.dies(judge) {
				for _, offset := range q.Samples {
					answers[i] = append(answers[i], w.verdict(judge, d.Unit.Campaign, d.Unit.Name(offset), blank))
				}
			}
		}
		return answers
	}, t.now())

	for _, f := range o.Wrong {
		if wrong := judges[f.Machine]; !wrong.lenient && !wrong.harsh {
			violation("C29: %s is held, but its verdicts were right: %s", f.Machine, f.Reason)
		}
		t.holding[f.Machine] = true
		t.auditor.Forget(f.Machine)
		t.holdMachine(f)
	}
	return o
}

// holdMachine proposes a hold until it is committed.
func (t *term) holdMachine(f audit.Finding) {
	t.n.propose(state.Command{HoldWorker: leader.HoldGateMachine(f.Machine, f.Gate, f.Reason, f.Since)},
		func(event state.Event, _ error) {
			if _, ok := event.(state.WorkerHeldBack); !ok {
				t.after(again, "holds a gate machine again", func() { t.holdMachine(f) })
				return
			}
			t.w.meet("a gate machine is held", true)
			delete(t.holding, f.Machine)
		})
}

// passedBy returns the visible samples that a machine passed in the period of its hold.
func (v *view) passedBy(h state.Hold) []seen {
	return slices.DeleteFunc(v.sorted(func(*sample) bool { return true }), func(x seen) bool {
		return x.row.judge != h.Worker || !x.row.suspect(h)
	})
}

// suspect reports whether a row was committed in the period of a hold.
func (r *row) suspect(h state.Hold) bool { return r.judged >= h.Since && r.judged < h.Until }

// withdrawMisjudged withdraws what held machines passed.
func (t *term) withdrawMisjudged() {
	for _, h := range leader.GateHolds(t.n.state) {
		var rows []loop.KeptSample
		for _, x := range t.n.view.passedBy(h) {
			rows = append(rows, loop.KeptSample{
				Campaign:  x.row.sample.campaign,
				Name:      x.row.sample.name,
				Reference: x.reference,
				Row:       x.at,
			})
			t.w.ledger.unwanted[x.row.sample] = true
		}

		if len(rows) > 0 {
			command := leader.WithdrawPassed(h, rows, t.n.state.Version())
			command.Revise = false // republishing is not simulated
			t.n.propose(state.Command{Revoke: command}, func(event state.Event, _ error) {
				revoked, _ := event.(state.Revoked)
				t.w.meet("what a held gate machine passed is withdrawn", len(revoked.Reopened) > 0)
			})
		}
	}
	t.after(2*again, "withdraws what held gate machines passed", t.withdrawMisjudged)
}

// repairer releases the held gate machines once they are repaired.
func repairer(w *world) func(*client) {
	return func(c *client) {
		n := w.able()
		if n == nil || c.asks > 0 || w.odds != (odds{}) {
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
	for _, h := range w.truth.Holds() {
		if h.Gate == "" {
			continue
		}
		if left := w.ledger.view.passedBy(h); len(left) > 0 {
			return fmt.Sprintf("C29: %s counts, but %s passed it and was held", left[0].row.sample, h.Worker)
		}
	}
	return ""
}
