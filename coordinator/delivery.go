package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// delivery is one delivery on its way through gates and commit.
type delivery struct {
	leader.Delivery
	// at is its index in the request that it arrived in.
	request *deliveryRequest
	at      int
	// deletions is the number of deletions when it last had an open index.
	deletions int
}

// answer sets the delivery's final response. Later calls are ignored.
func (d *delivery) answer(a loop.Answer) { d.request.answer(d.at, a) }

// deliveryRequest is a group of deliveries that arrived together and get their responses together.
type deliveryRequest struct {
	of *inbox
	// answered is called once every delivery has a response.
	answered func([]loop.Answer)
	// deliveries are as the worker sent them, and are never modified.
	deliveries []loop.Delivery

	mu      sync.Mutex
	answers []loop.Answer
	said    []bool
	left    int
}

func (p *deliveryRequest) answer(at int, a loop.Answer) {
	p.mu.Lock()
	if p.said[at] {
		p.mu.Unlock()
		return
	}
	p.answers[at], p.said[at] = a, true
	p.left--
	whole := p.left == 0
	p.mu.Unlock()
	if whole {
		p.of.close(p)
		p.answered(p.answers)
	}
}

// end fails all deliveries that have no response yet.
func (p *deliveryRequest) end(err error) {
	for i := range p.answers {
		p.answer(i, loop.Answer{Err: err})
	}
}

// inbox tracks a term's unanswered deliveries, and queues those that wait for the gates.
type inbox struct {
	// came is signalled when deliveries are waiting.
	came chan struct{}

	mu      sync.Mutex
	waiting []*delivery
	samples int            // total over waiting
	of      map[string]int // waiting deliveries by campaign
	open    map[*deliveryRequest]bool
	over    error // set once the inbox is closed
}

func newInbox() *inbox {
	return &inbox{came: make(chan struct{}, 1), open: make(map[*deliveryRequest]bool), of: make(map[string]int)}
}

// newRequest registers a request.
func (b *inbox) newRequest(deliveries []loop.Delivery, answered func([]loop.Answer)) *deliveryRequest {
	p := &deliveryRequest{of: b, answered: answered, deliveries: deliveries, answers: make([]loop.Answer, len(deliveries)), said: make([]bool, len(deliveries)), left: len(deliveries)}
	b.mu.Lock()
	over := b.over
	b.open[p] = true
	b.mu.Unlock()
	if over != nil {
		p.end(over)
	}
	return p
}

func (b *inbox) close(p *deliveryRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, p)
}

// deliveries returns those of all requests that await a response.
func (b *inbox) deliveries() (all []loop.Delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for p := range b.open {
		all = append(all, p.deliveries...)
	}
	return all
}

// put queues deliveries for the gates.
func (b *inbox) put(deliveries []*delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := len(b.waiting) == 0
	b.waiting = append(b.waiting, deliveries...)
	for _, d := range deliveries {
		b.samples += d.Unit.Count
		b.of[d.Unit.Campaign]++
	}
	// Wake the consumer only for the first delivery and for a full pack: a thousand wakeups a second would cost more
	// than the work itself.
	if first || b.samples >= loop.MaxUnit {
		poke(b.came)
	}
}

// enough reports whether the waiting samples fill a pack.
func (b *inbox) enough() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.samples >= loop.MaxUnit
}

// take dequeues up to a pack's worth of samples: by campaign in the order given by rank, then oldest first. Ranking is
// skipped if everything fits.
func (b *inbox) take(rank func(campaigns []string)) []*delivery {
	b.mu.Lock()
	if len(b.of) > 1 && b.samples > loop.MaxUnit {
		campaigns := slices.Collect(maps.Keys(b.of))
		b.mu.Unlock()
		rank(campaigns)
		b.mu.Lock()
		// Campaigns that arrived during ranking sort last.
		at := make(map[string]int, len(campaigns))
		for i, name := range campaigns {
			at[name] = i - len(campaigns)
		}
		slices.SortStableFunc(b.waiting, func(c, d *delivery) int { return at[c.Unit.Campaign] - at[d.Unit.Campaign] })
	}
	defer b.mu.Unlock()
	n, samples := 0, 0
	for n < len(b.waiting) && samples < loop.MaxUnit {
		d := b.waiting[n]
		samples += d.Unit.Count
		if b.of[d.Unit.Campaign]--; b.of[d.Unit.Campaign] == 0 {
			delete(b.of, d.Unit.Campaign)
		}
		n++
	}
	taken := slices.Clone(b.waiting[:n])
	if b.waiting = b.waiting[n:]; len(b.waiting) == 0 {
		b.waiting = nil
	} else {
		poke(b.came)
	}
	b.samples -= samples
	return taken
}

// end closes the inbox and fails all unanswered deliveries.
func (b *inbox) end(err error) {
	b.mu.Lock()
	b.over = err
	open := make([]*deliveryRequest, 0, len(b.open))
	for p := range b.open {
		open = append(open, p)
	}
	b.mu.Unlock()
	for _, p := range open {
		p.end(err)
	}
}

// Deliver runs finished units through the gates and commits them (C9). It does not block: answered is called once,
// when every delivery has a response. The session may have ended, and a unit may be leased to another worker, because
// samples are identified by name alone (I5).
func (c *Coordinator) Deliver(session string, deliveries []loop.Delivery, staged func(), answered func([]loop.Answer)) {
	t, err := c.leading()
	if err != nil {
		answers := make([]loop.Answer, len(deliveries))
		for i := range answers {
			answers[i].Err = err
		}
		answered(answers)
		return
	}
	p := t.inbox.newRequest(slices.Clone(deliveries), answered)
	came := make([]delivery, len(deliveries))
	valid := make([]*delivery, 0, len(deliveries))
	for i := range deliveries {
		if err := deliveries[i].Validate(); err != nil {
			p.answer(i, loop.Answer{Err: err})
			continue
		}
		came[i] = delivery{Delivery: leader.Delivery{Delivery: deliveries[i], Session: session}, request: p, at: i}
		valid = append(valid, &came[i])
	}
	open, settled := t.partition(valid)
	if len(settled) > 0 {
		go t.settled(settled)
	}
	if len(open) > 0 {
		t.queue(open)
		fault.Point("deliver-staged")
		staged()
	}
}

// queue submits deliveries for judging.
func (t *term) queue(deliveries []*delivery) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		for _, d := range deliveries {
			l.Staged(s, &d.Delivery, now)
		}
	})
	t.route(deliveries)
}

// partition splits deliveries into those with open indices and the rest.
func (t *term) partition(deliveries []*delivery) (open, settled []*delivery) {
	open = make([]*delivery, 0, len(deliveries))
	t.c.node.View(func(s *state.State) {
		deletions, _ := s.Deletions()
		for _, d := range deliveries {
			if _, known := s.Round(d.Unit.Campaign, d.Unit.Round); known && s.JudgeUnit(d.Unit).Fresh > 0 {
				open, d.deletions = append(open, d), len(deletions)
			} else {
				settled = append(settled, d)
			}
		}
	})
	return open, settled
}

// settled responds to deliveries that appear to have no open indices. The response is final, so it needs a barrier
// first: a deposed or lagging leader may not know the round or the attempt yet.
func (t *term) settled(deliveries []*delivery) {
	if !fault.Planted("settle a unit by what a deposed leader has") {
		if err := t.c.node.Barrier(); err != nil {
			for _, d := range deliveries {
				d.answer(loop.Answer{Err: fmt.Errorf("deliver: %w: %w", err, loop.ErrUnavailable)})
			}
			return
		}
	}
	open, settled := t.partition(deliveries)
	if len(open) > 0 {
		t.queue(open)
	}
	for _, d := range settled {
		known, standing := t.unitStatus(d.Unit)
		if !known {
			t.c.Metered(d.Meter) // its campaign may have been deleted
			d.answer(loop.Answer{Err: &loop.Error{Field: "unit", Problem: fmt.Sprintf("%s is not a unit of this cluster", d.Unit.ID())}})
			continue
		}
		// Its bytes may have been swept already, and the gates do not need them.
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Settled(s, &d.Delivery, standing, now) })
		t.sweep(t.ctx, d)
		d.answer(loop.Answer{Standing: standing})
	}
}

// unitStatus returns the result that committing a unit now would have; known is false if its round does not exist.
func (t *term) unitStatus(u loop.Unit) (known bool, standing loop.Standing) {
	t.c.node.View(func(s *state.State) {
		if _, known = s.Round(u.Campaign, u.Round); known {
			standing = s.JudgeUnit(u)
		}
	})
	return known, standing
}
