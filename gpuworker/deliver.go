package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"hone/gpuworker/wire"
	faults "hone/internal/fault"
	"hone/internal/wait"
	"hone/loop"
)

// kind is the type of a response to a delivery.
type kind int

const (
	staged kind = iota
	committed
	again
	refused
	later
)

// reply is one response to a delivery.
type reply struct {
	link     *link
	kind     kind
	problem  string
	standing *wire.Standing
}

// held is a finished unit in the spool directory that awaits its verdict.
type held struct {
	delivery loop.Delivery
	dir      string
	size     int64
	answers  chan reply
	// queued reports that the bundle is being staged or queued for staging. The agent's lock guards it.
	queued bool
	// next is a new lease of the same unit, kept in case this delivery is lost. The agent's lock guards it.
	next *task
	// uploaded is when the direct upload of the bundle began; zero if it is staged otherwise. lost reports that the
	// gates did not find the staged bundle, which from then on goes through the leader.
	uploaded time.Time
	lost     bool
}

// deliver stages and delivers a unit, retrying across connections until it has a final response (C9). A bundle
// staged through an earlier leader is staged again, because that leader may have kept it on its own disk.
func (a *Agent) deliver(h *held) {
	u := h.delivery.Unit
	log := a.o.Logger.With("unit", u.ID())
	pause := wait.Backoff{Min: a.o.MinBackoff, Max: a.o.MaxBackoff}
	rows, err := wire.EncodeRows(h.delivery.Samples)
	if err != nil {
		a.forget(h)
		a.giveBack(u, err)
		return
	}
	finished := wire.Made{Unit: u.ID(), Millis: h.delivery.Millis, Loading: h.delivery.Loading, Usage: h.delivery.Usage, Meter: h.delivery.Meter, Errors: wire.SampleErrors(h.delivery.Samples)}
	var at *link // the connection over which the bundle was staged
	for {
		l := a.await()
		if l == nil {
			return
		}
		if from := h.delivery.Cluster; from != "" && l.cluster != "" && from != l.cluster {
			a.forget(h)
			a.giveBack(u, fmt.Errorf("it was made for cluster %s, and %s is of cluster %s", from, l.server, l.cluster))
			return
		}
		if len(finished.Errors) > 0 && !l.errors {
			first := finished.Errors[0]
			a.forget(h)
			a.giveBack(u, fmt.Errorf("sample %d: %s (the server is too old to take the rest of the unit)", first.Index, first.Error))
			return
		}
		fresh := l != at && (h.uploaded.IsZero() || !l.direct)
		if fresh {
			h.uploaded = time.Time{}
			finished.Bundle, err = a.upload(l, h)
			finished.Direct = !h.uploaded.IsZero()
		}
		if err != nil {
			switch {
			case a.life.Err() != nil:
				return
			case l.socket.ctx.Err() != nil:
				continue // stage it with the next leader
			case isRefusal(err):
				a.forget(h)
				a.giveBack(u, fmt.Errorf("stage: %w", err))
				return
			}
			log.Warn("staging failed; retrying", "error", err)
			if !a.backOff(&pause) {
				return
			}
			continue
		}
		at = l
		if l.socket.send(a.life, wire.Frame{Delivery: &wire.Delivery{Worker: a.o.Name, Generator: wire.GeneratorOf(h.delivery.Generator), Rows: rows, Made: []wire.Made{finished}}}) != nil {
			continue
		}
		r, ok := a.reply(l, h)
		if !ok {
			continue
		}
		switch r.kind {
		case committed:
			log.Debug("committed", "standing", r.standing)
			faults.Record("verdict", 0, []byte(u.ID()))
			if r.standing != nil && r.standing.Fresh > 0 {
				a.breaker.reset(h.uploaded)
			}
			a.settle(h, false)
			return
		case again:
			if finished.Direct {
				a.directFailed(h.uploaded, errors.New("the gates could not read an uploaded bundle; the server's log has the cause"))
			}
			if !fresh || finished.Direct {
				at, h.uploaded, h.lost = nil, time.Time{}, true // stage the bytes again
				continue
			}
			log.Info("the server lost the staged bytes; dropping the unit")
			a.settle(h, true)
			return
		case refused:
			log.Error("the delivery was refused", "problem", r.problem)
			a.settle(h, true)
			return
		case staged, later:
			log.Debug("delivering again", "problem", r.problem)
			if !a.backOff(&pause) {
				return
			}
		}
	}
}

// reply waits for the final response to a delivery over a link. ok is false if the link or the agent stops
// first.
func (a *Agent) reply(l *link, h *held) (r reply, ok bool) {
	for {
		select {
		case r = <-h.answers:
		case <-l.socket.ctx.Done():
			// A response that was read before the link closed still counts.
			select {
			case r = <-h.answers:
			default:
				return reply{}, false
			}
		case <-a.life.Done():
			return reply{}, false
		}
		// A "later" from an earlier link does not apply to this delivery; a verdict is valid from any link.
		if r.kind == staged || r.kind == later && r.link != l {
			continue
		}
		return r, true
	}
}

// await returns the link once the hub has welcomed it, or nil when the agent stops.
func (a *Agent) await() *link {
	for {
		a.mu.Lock()
		l, news := a.link, a.news
		ready := l != nil && l.welcome && l.socket.ctx.Err() == nil
		a.mu.Unlock()
		if a.life.Err() != nil {
			return nil
		}
		if ready {
			return l
		}
		if !wait.For(a.life, news) {
			return nil
		}
	}
}

// upload stages a unit's bundle, and is cancelled if the link closes. A small bundle is returned instead, to be
// sent inline with the delivery.
func (a *Agent) upload(l *link, h *held) (bundle []byte, err error) {
	f, err := h.open()
	if errors.Is(err, fs.ErrNotExist) {
		// The bundle is missing from the worker's own disk, so a retry cannot help.
		return nil, &loop.Error{Field: "bundle", Problem: err.Error()}
	}
	if err != nil {
		return nil, fmt.Errorf("open: %w", err) // too many open files, or an unavailable disk
	}
	defer f.Close()
	if h.size <= int64(l.small) {
		bundle = make([]byte, h.size)
		if _, err := io.ReadFull(f, bundle); err != nil {
			return nil, &loop.Error{Field: "bundle", Problem: err.Error()}
		}
		return bundle, nil
	}
	ctx, cancel := context.WithCancel(a.life)
	defer cancel()
	defer context.AfterFunc(l.socket.ctx, cancel)()
	a.queue(h, true)
	defer a.queue(h, false)
	if !wait.Send(ctx, a.uploads, struct{}{}) {
		return nil, fmt.Errorf("stage: %w", ctx.Err())
	}
	defer func() { <-a.uploads }()
	if a.tryDirect(ctx, l, h, f) {
		return nil, nil
	}
	if err := a.o.Stage(ctx, h.delivery.Unit, f, h.size); err != nil {
		return nil, fmt.Errorf("stage: %w", err)
	}
	return nil, nil
}

// queue adds a bundle to the count of pending uploads, or removes it.
func (a *Agent) queue(h *held, waits bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if h.queued == waits {
		return
	}
	h.queued = waits
	if waits {
		a.uploading++
	} else {
		a.uploading--
	}
	a.changed()
	a.ask()
}

// settle forgets a unit that has had its final response. If the unit is still open and has been leased again,
// it is made again. If it was committed, a new lease is stale and is ignored.
func (a *Agent) settle(h *held, open bool) {
	a.forget(h)
	a.mu.Lock()
	delete(a.held, h.delivery.Unit)
	next := h.next
	// A lease of an earlier connection was not announced over this one: the hub may have
	// given it to another worker.
	lives := next != nil && next.link == a.link
	a.changed()
	a.ask()
	a.mu.Unlock()
	if open && lives {
		if err := a.accept(*next); err != nil {
			a.giveBack(h.delivery.Unit, err)
		}
	}
}

// forget removes a unit from the spool. If that fails, the unit is redelivered after the next start, which is
// harmless.
func (a *Agent) forget(h *held) {
	a.queue(h, false)
	if err := a.spool.remove(h); err != nil {
		a.o.Logger.Warn("a unit's files were not removed", "unit", h.delivery.Unit.ID(), "error", err)
	}
}

// backOff waits before a delivery is retried, at most a second while the agent is stopping. It reports false if
// the agent has stopped.
func (a *Agent) backOff(pause *wait.Backoff) bool {
	if a.stop.Err() != nil {
		pause.Max = min(pause.Max, time.Second)
		return pause.Wait(a.life)
	}
	return pause.Wait(a.stop) || a.life.Err() == nil
}
