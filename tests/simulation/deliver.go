package simulation

import (
	"errors"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// errRefused means that a delivery does not match its description, or can never pass through the gates.
var errRefused = errors.New("refused")

// delivery is a delivery in progress through the gates and the commit.
type delivery struct {
	leader.Delivery
	reply func(loop.Standing, error)
}

// deliver passes a finished unit through the gates and commits it (C9). Reporting a unit as settled requires a
// linearizable read, like every response that a user may act on: a deposed or lagging node may not know the attempt or
// the round, and the worker would then drop needed samples.
func (t *term) deliver(session string, made loop.Delivery, reply func(loop.Standing, error)) {
	s := t.n.state
	u := made.Unit
	t.session(session) // counts as a heartbeat

	_, known := s.Round(u.Campaign, u.Round)
	standing := s.ClassifyUnit(u)
	d := &delivery{Delivery: leader.Delivery{Delivery: made, Session: session}, reply: reply}
	switch {
	case (!known || standing.Fresh == 0) && (t.w.leader != t.n || t.n.applied < len(t.w.log.entries)):
		t.w.meet("a deposed leader settles nothing", true)
		reply(loop.Standing{}, errUnknown)
	case !known:
		t.read([]*loop.Meter{made.Meter})
		reply(loop.Standing{}, errRefused)
	case standing.Fresh == 0:
		t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Settled(s, &d.Delivery, standing, now)
			t.model.forgotten(d)
			t.model.over(u)
		})
		t.w.sweep(made.Worker, u)
		reply(standing, nil)
	case t.w.happens(t.w.odds.unput):
		t.w.meet("staging a unit fails", true)
		t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
			if t.of(made.Worker) != nil {
				d.Session = t.of(made.Worker).id
				t.model.unjudged(d)
			}
			l.StagingFailed(s, made.Worker, u, errDisk, now)
		})
		reply(loop.Standing{}, errUnknown)
	default:
		t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Uploading(made.Worker, now)
			l.Staged(s, &d.Delivery, now)
			t.model.staged(u, made.Worker)
			if from := t.session(session); from != nil {
				delete(from.leased, u)
			}
		})

		t.inbox = append(t.inbox, d)
		if len(t.inbox) == 1 {
			t.after(t.w.between(0, linger), "judges", t.judge)
		}
	}
}

// judge runs the gates on the queued deliveries and packs the accepted samples.
func (t *term) judge() {
	batch := t.inbox
	t.inbox = nil
	for _, d := range batch {
		staged, ok := t.w.lake.staged[stagingOf(d.Worker, d.Unit)]
		switch {
		case !ok:
			t.w.meet("the bytes of a unit are gone", true)
			var standing loop.Standing
			t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
				standing = l.DeliveryLost(s, &d.Delivery, now)
				t.model.forgotten(d)
				t.model.over(d.Unit)
			})
			d.reply(standing, nil)
			continue
		case staged.false:
			t.w.meet("a delivery is refused", true)
			t.ask(func(l *leader.Leader, _ *state.State, _ time.Time) { l.ProbeInconclusive(d.Unit.Campaign) })
			t.refuse(d)
			continue
		case t.spares(d):
			continue
		case t.w.hangs():
			t.unknown(d, errHangs)
			continue
		}

		_, d.GateChanges = t.n.state.Gates(d.Unit.Campaign)
		t.gate(d, staged.blank, func() { t.pack(d) })
	}
}

// pack writes the accepted samples of a delivery to the lake.
func (t *term) pack(d *delivery) {
	t.put("packs", content{text: "pack of " + d.Worker + d.Unit.ID()},
		int64(len(d.Judged.Samples)), func(o loop.Object, err error) {
			if err != nil {
				t.unknown(d, err)
				return
			}

			for i := range d.Judged.Samples {
				d.Judged.Samples[i].Address.Key = o.Key
			}
			if len(d.Judged.Samples) > 0 {
				d.Judged.Packs = []loop.Object{o}
			}
			t.pass(d)
		})
}

// verdicts records a judge's verdict on each sample of a delivery; by is nil for the server.
func (t *term) verdicts(d *delivery, by *gateMachine, blank bool) {
	d.Judged = loop.Judged{Delivery: d.Delivery.Delivery}
	judge := ""
	if by != nil {
		judge = by.name
	}

	for i := range d.Unit.Count {
		name := d.Unit.Name(i)
		if blank {
			t.w.ledger.blank[sample{d.Unit.Campaign, name}] = true
		}

		v := t.w.verdict(by, d.Unit.Campaign, name, blank)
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

// pass queues a gated delivery for a group commit: one part and one log entry.
func (t *term) pass(d *delivery) {
	t.judged = append(t.judged, d)
	if len(t.judged) == 1 {
		t.after(t.w.between(0, linger), "commits", t.commit)
	}
}

// refuse rejects a whole delivery.
func (t *term) refuse(d *delivery) {
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
		l.Rejected(s, &d.Delivery, "it is not what it says", now)
		t.model.forgotten(d)
		t.model.over(d.Unit)
	})
	d.reply(loop.Standing{}, errRefused)
}

// unknown responds that a delivery's result is unknown.
func (t *term) unknown(d *delivery, why error) {
	hopeless := false
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
		t.model.unjudged(d)
		hopeless = l.InDoubt(s, &d.Delivery, why, now)
		if !hopeless {
			t.model.kept(d.Unit, d.Worker)
		}
	})
	t.later(d, hopeless)
}

// spares reports whether a delivery must skip the gates because they are failing, and if so responds to it.
func (t *term) spares(d *delivery) bool {
	tries := false
	hopeless := false
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
		tries = l.BreakerAllows(d.Unit.Campaign, now)
		if tries {
			return
		}
		t.model.spared(d)
		hopeless, _ = l.ShortCircuited(s, &d.Delivery, now)
		if !hopeless {
			t.model.kept(d.Unit, d.Worker)
		}
	})

	if !tries {
		t.w.meet("a delivery skips the failing gates", true)
		t.later(d, hopeless)
	}
	return !tries
}

// later tells a worker to retry a delivery, or rejects it if hopeless is set.
func (t *term) later(d *delivery, hopeless bool) {
	if !hopeless {
		d.reply(loop.Standing{}, errUnknown)
		return
	}
	t.w.meet("a unit is never judged", true)
	t.w.ledger.hopeless[d.Unit] = true
	t.refuse(d)
}

// fail releases a unit on which a generator crashed or, if problem is empty, that its worker will not finish.
func (t *term) fail(session string, u loop.Unit, problem string) {
	from := t.session(session)
	if from == nil {
		return
	}

	t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
		rejection, _ := l.Fail(s, session, u, problem, now)
		t.model.failed(u, from.worker)
		delete(from.leased, u)
		if rejection != nil {
			t.w.meet("a sample that crashes the generator is rejected", true)
			t.model.staged(u, "")
			t.pass(&delivery{Delivery: *rejection, reply: func(loop.Standing, error) {}})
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
			c.rows[i].judged = now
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
	deliveries := slices.DeleteFunc(t.judged, func(d *delivery) bool {
		held := d.JudgeHeld(t.n.state)
		if held {
			t.unknown(d, errNoJudge)
		}
		return held
	})

	t.judged = nil
	if len(deliveries) == 0 {
		return
	}

	known := make([]*leader.Delivery, len(deliveries))
	for i, d := range deliveries {
		known[i] = &d.Delivery
	}

	t.ask(func(l *leader.Leader, s *state.State, now time.Time) { l.RecordVerdicts(s, known, now) })
	for _, d := range known {
		for _, row := range d.Judged.Rejected {
			if row.Gate == "" { // rejected by the leader, not by a gate
				t.w.ledger.blank[sample{row.Campaign, row.Name}] = true
			}
		}
	}

	batch := leader.BatchOf(known)
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) { l.FillCommit(s, &batch.Commit, known, now) })
	settle := func(event state.Event, err error) {
		if t.n.term != t {
			for _, d := range deliveries {
				d.reply(loop.Standing{}, errUnknown)
			}
			return
		}

		committed, ok := event.(state.Committed)
		if err != nil || !ok {
			t.w.note("cannot commit: %v %v", event, err)
			for _, d := range deliveries {
				t.unknown(d, errUnknown)
			}
			return
		}

		t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
			l.Accounted(s, batch.Commit.Meters)
			for i, d := range deliveries {
				l.Committed(s, &d.Delivery, committed.Deliveries[i], now)
				t.model.over(d.Unit)
				t.model.judged(d, committed.Deliveries[i])
			}
			l.Halted(s, committed.Halted)
		})

		for i, d := range deliveries {
			t.w.sweep(d.Worker, d.Unit)
			d.reply(committed.Deliveries[i], nil)
		}
	}

	part := func(of content, then func(*loop.Object)) {
		if len(of.rows) == 0 {
			then(nil)
			return
		}

		t.put("parts", of, int64(len(of.rows)), func(o loop.Object, err error) {
			if err != nil {
				settle(nil, err)
				return
			}
			then(&o)
		})
	}

	part(rowsOf(batch.Samples, nil, t.n.state.Time()), func(o *loop.Object) {
		batch.Commit.Samples = o
		part(rowsOf(nil, batch.Verdicts, t.n.state.Time()), func(o *loop.Object) {
			batch.Commit.Verdicts = o
			t.n.propose(state.Command{Commit: &batch.Commit}, settle)
		})
	})
}
