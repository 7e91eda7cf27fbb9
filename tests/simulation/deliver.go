package simulation

import (
	"errors"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// This file is the leader's pipeline for a finished unit. Each stage schedules the next:
//
//	deliver   checks the unit against the state, and queues it
//	judge     runs the gates
//	pack      writes the accepted samples to the lake
//	commit    writes the rows of a batch of units, proposes one entry for them, and responds
//
// A delivery ends with the status of its samples, with errRejected, or with errUnknown, after which the worker retries.
// Each call of the leader is mirrored in t.model, the reference model of leases.
//
// t is one node's term as leader, t.n that node, and t.w the simulated world. A unit is a batch of samples that one
// worker generates. Its standing counts its samples by status, of which Fresh means still needed. t.w.cover counts a
// situation that the simulation should reach, and t.w.sweep removes a unit's staged bytes.

// errRejected means that a delivery does not match its description, or can never pass through the gates.
var errRejected = errors.New("refused")

// delivery is a delivery in progress through the gates and the commit.
type delivery struct {
	leader.Delivery
	reply func(loop.Standing, error)
}

// deliver passes a finished unit through the gates and commits it (C9). Reporting a unit as settled requires a
// linearizable read, like every response that a user may act on: a deposed or lagging node may not know the attempt or
// the round, and the worker would then drop needed samples.
func (t *term) deliver(session string, finished loop.Delivery, reply func(loop.Standing, error)) {
	s := t.n.state
	u := finished.Unit
	t.session(session) // counts as a heartbeat

	_, known := s.Round(u.Campaign, u.Round)
	standing := s.ClassifyUnit(u)
	d := &delivery{Delivery: leader.Delivery{Delivery: finished, Session: session}, reply: reply}
	needsNoCommit := !known || standing.Fresh == 0
	stateIsCurrent := t.w.leader == t.n && t.n.applied >= len(t.w.log.entries) // stands for a linearizable read

	switch {
	case needsNoCommit && !stateIsCurrent:
		t.w.cover("a deposed leader settles nothing", true)
		reply(loop.Standing{}, errUnknown)
	case !known:
		t.recordMeters([]*loop.Meter{finished.Meter})
		reply(loop.Standing{}, errRejected)
	case standing.Fresh == 0: // none of the samples is still needed
		t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Settled(s, &d.Delivery, standing, now)
			t.model.forgetFailure(d)
			t.model.remove(u)
		})
		t.w.sweep(finished.Worker, u)
		reply(standing, nil)
	case t.w.injectFault(t.w.rates.failWrite):
		t.w.cover("staging a unit fails", true)
		t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			if t.sessionOfWorker(finished.Worker) != nil {
				d.Session = t.sessionOfWorker(finished.Worker).id
				t.model.gatesFailed(d)
			}
			l.StagingFailed(s, finished.Worker, u, errLakeUnavailable, now)
		})
		reply(loop.Standing{}, errUnknown)
	default:
		t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Uploading(finished.Worker, now)
			l.Staged(s, &d.Delivery, now)
			t.model.staged(u, finished.Worker)
			if from := t.session(session); from != nil {
				delete(from.leased, u)
			}
		})

		t.inbox = append(t.inbox, d)
		if len(t.inbox) == 1 { // later deliveries join the batch that the first one has scheduled
			t.after(t.w.between(0, maxStepDelay), "judges", t.judge)
		}
	}
}

// judge runs the gates on the queued deliveries and packs the accepted samples.
func (t *term) judge() {
	batch := t.inbox
	t.inbox = nil
	for _, d := range batch {
		staged, ok := t.w.lake.staged[stagingKey(d.Worker, d.Unit)]
		switch {
		case !ok:
			t.w.cover("the bytes of a unit are gone", true)
			var standing loop.Standing
			t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
				standing = l.DeliveryLost(s, &d.Delivery, now)
				t.model.forgetFailure(d)
				t.model.remove(d.Unit)
			})
			d.reply(standing, nil)
			continue
		case staged.corrupt:
			t.w.cover("a delivery is refused", true)
			t.callLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.ProbeInconclusive(d.Unit.Campaign) })
			t.reject(d)
			continue
		case t.skipsGates(d):
			continue
		case t.w.gatesAreDown():
			t.respondUnknown(d, errGateOutage)
			continue
		}

		_, d.GateChanges = t.n.state.Gates(d.Unit.Campaign)
		t.runGates(d, staged.blank, func() { t.pack(d) })
	}
}

// pack writes the accepted samples of a delivery to the lake.
func (t *term) pack(d *delivery) {
	pack := content{text: "pack of " + d.Worker + d.Unit.ID()}
	t.put("packs", pack, int64(len(d.Judged.Samples)), func(o loop.Object, err error) {
		if err != nil {
			t.respondUnknown(d, err)
			return
		}

		for i := range d.Judged.Samples {
			d.Judged.Samples[i].Address.Key = o.Key
		}
		if len(d.Judged.Samples) > 0 {
			d.Judged.Packs = []loop.Object{o}
		}
		t.queueCommit(d)
	})
}

// recordVerdicts records a judge's verdict on each sample of a delivery; machine is nil for the server. blank says that
// a faulty worker made the samples.
func (t *term) recordVerdicts(d *delivery, machine *gateMachine, blank bool) {
	d.Judged = loop.Judged{Delivery: d.Delivery.Delivery}
	judge := ""
	if machine != nil {
		judge = machine.name
	}

	for i := range d.Unit.Count {
		name := d.Unit.Name(i)
		if blank {
			t.w.ledger.blank[sample{d.Unit.Campaign, name}] = true
		}

		v := t.w.verdict(machine, d.Unit.Campaign, name, blank)
		d.Judged.Verdicts = append(d.Judged.Verdicts, v)
		if v.Accepted {
			d.Judged.Samples = append(d.Judged.Samples, loop.SampleRow{
				Campaign:    d.Unit.Campaign,
				Name:        name,
				Worker:      d.Worker,
				Judge:       judge,
				Fingerprint: t.w.fingerprintOf(d.Unit.Campaign, name),
			})
		} else {
			d.Judged.Rejected = append(d.Judged.Rejected, loop.VerdictRow{
				Campaign: d.Unit.Campaign,
				Name:     name,
				Worker:   d.Worker,
				Gate:     v.Gate,
				Reason:   v.Reason,
				Judge:    judge,
			})
		}
	}
}

// queueCommit queues a gated delivery for a group commit: one part and one log entry.
func (t *term) queueCommit(d *delivery) {
	t.judged = append(t.judged, d)
	if len(t.judged) == 1 {
		t.after(t.w.between(0, maxStepDelay), "commits", t.commit)
	}
}

// reject rejects a whole delivery.
func (t *term) reject(d *delivery) {
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.Rejected(s, &d.Delivery, "it is not what it says", now)
		t.model.forgetFailure(d)
		t.model.remove(d.Unit)
	})
	d.reply(loop.Standing{}, errRejected)
}

// respondUnknown responds that a delivery's result is unknown.
func (t *term) respondUnknown(d *delivery, cause error) {
	giveUp := false
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		t.model.gatesFailed(d)
		giveUp = l.InDoubt(s, &d.Delivery, cause, now)
		if !giveUp {
			t.model.keepOrRelease(d.Unit, d.Worker)
		}
	})
	t.retryOrReject(d, giveUp)
}

// skipsGates reports whether a delivery must skip the gates because they are failing, and if so responds to it.
func (t *term) skipsGates(d *delivery) bool {
	allowed := false
	giveUp := false
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		allowed = l.BreakerAllows(d.Unit.Campaign, now)
		if allowed {
			return
		}
		t.model.gatesSkipped(d)
		giveUp, _ = l.ShortCircuited(s, &d.Delivery, now)
		if !giveUp {
			t.model.keepOrRelease(d.Unit, d.Worker)
		}
	})

	if !allowed {
		t.w.cover("a delivery skips the failing gates", true)
		t.retryOrReject(d, giveUp)
	}
	return !allowed
}

// retryOrReject tells a worker to retry a delivery, or rejects it if giveUp is set.
func (t *term) retryOrReject(d *delivery, giveUp bool) {
	if !giveUp {
		d.reply(loop.Standing{}, errUnknown)
		return
	}
	t.w.cover("a unit is never judged", true)
	t.w.ledger.neverJudged[d.Unit] = true
	t.reject(d)
}

// fail releases a unit on which a generator crashed or, if problem is empty, that its worker will not finish.
func (t *term) fail(session string, u loop.Unit, problem string) {
	from := t.session(session)
	if from == nil {
		return
	}

	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		rejection, _ := l.Fail(s, session, u, problem, now)
		t.model.failed(u, from.worker)
		delete(from.leased, u)
		if rejection != nil {
			t.w.cover("a sample that crashes the generator is rejected", true)
			t.model.staged(u, "")
			t.queueCommit(&delivery{Delivery: *rejection, reply: func(loop.Standing, error) {}})
		}
	})
}

// rowsOf returns the content of a part.
func rowsOf(samples []loop.SampleRow, verdicts []loop.VerdictRow, now int64) (c content) {
	for i := range samples {
		r := &samples[i]
		c.rows = append(c.rows, row{
			sample:      sample{r.Campaign, r.Name},
			worker:      r.Worker,
			pack:        r.Address.Key,
			fingerprint: string(r.Fingerprint),
		})
		if r.Judge != "" {
			c.rows[i].judge = r.Judge
			c.rows[i].judgedAt = now
		}
	}

	for i := range verdicts {
		r := &verdicts[i]
		c.rows = append(c.rows, row{sample: sample{r.Campaign, r.Name}, worker: r.Worker})
	}
	return c
}

// commit writes the rows of the gated deliveries to the lake, proposes the commit, and responds (C17).
func (t *term) commit() {
	// Verdicts do not count if their gate machine was put on hold in the meantime (C29).
	deliveries := slices.DeleteFunc(t.judged, func(d *delivery) bool {
		held := d.JudgeHeld(t.n.state)
		if held {
			t.respondUnknown(d, errNoJudge)
		}
		return held
	})

	t.judged = nil
	if len(deliveries) == 0 {
		return
	}

	leaderDeliveries := make([]*leader.Delivery, len(deliveries))
	for i, d := range deliveries {
		leaderDeliveries[i] = &d.Delivery
	}

	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.RecordVerdicts(s, leaderDeliveries, now) })
	for _, d := range leaderDeliveries {
		for _, row := range d.Judged.Rejected {
			if row.Gate == "" { // rejected by the leader, not by a gate
				t.w.ledger.blank[sample{row.Campaign, row.Name}] = true
			}
		}
	}

	batch := leader.BatchOf(leaderDeliveries)
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.FillCommit(s, &batch.Commit, leaderDeliveries, now)
	})

	// respond reports the proposal's result to the leader, and then to the workers.
	respond := func(event state.Event, err error) {
		if t.n.term != t { // the node has lost its leadership in the meantime
			for _, d := range deliveries {
				d.reply(loop.Standing{}, errUnknown)
			}
			return
		}

		committed, ok := event.(state.Committed)
		if err != nil || !ok {
			t.w.note("cannot commit: %v %v", event, err)
			for _, d := range deliveries {
				t.respondUnknown(d, errUnknown)
			}
			return
		}

		t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Accounted(s, batch.Commit.Meters)
			for i, d := range deliveries {
				l.Committed(s, &d.Delivery, committed.Deliveries[i], now)
				t.model.remove(d.Unit)
				t.model.judged(d, committed.Deliveries[i])
			}
			l.Halted(s, committed.Halted)
		})

		for i, d := range deliveries {
			t.w.sweep(d.Worker, d.Unit)
			d.reply(committed.Deliveries[i], nil)
		}
	}

	// writePart passes nil to then if there are no rows.
	writePart := func(rows content, then func(*loop.Object)) {
		if len(rows.rows) == 0 {
			then(nil)
			return
		}

		t.put("parts", rows, int64(len(rows.rows)), func(o loop.Object, err error) {
			if err != nil {
				respond(nil, err)
				return
			}
			then(&o)
		})
	}

	// Write the samples' part, then the rejections' part, and only then propose the commit that refers to them.
	writePart(rowsOf(batch.Samples, nil, t.n.state.Time()), func(o *loop.Object) {
		batch.Commit.Samples = o
		writePart(rowsOf(nil, batch.Verdicts, t.n.state.Time()), func(o *loop.Object) {
			batch.Commit.Verdicts = o
			t.n.propose(state.Command{Commit: &batch.Commit}, respond)
		})
	})
}
