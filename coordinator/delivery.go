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
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// This file receives deliveries and responds to them. A delivery with an open index is queued for the gates; any other
// is settled, and is answered at once. A pack's worth of samples, which the gates get as one batch, is sample.MaxUnit.

// delivery is one delivery on its way through gates and commit.
type delivery struct {
	leader.Delivery
	request *deliveryRequest
	// index is the delivery's position in its request.
	index int
	// deletionsSeen is the number of deletions in the state when the delivery last had an open index. If there are more
	// later, its samples may have been erased: see isErased.
	deletionsSeen int
}

// respond sets the delivery's final response. Later calls are ignored.
func (d *delivery) respond(a loop.Answer) { d.request.respond(d.index, a) }

// deliveryRequest is a group of deliveries that arrived together and get their responses together.
type deliveryRequest struct {
	inbox *inbox
	// onResponses is called once every delivery has a response.
	onResponses func([]loop.Answer)
	// deliveries are as the worker sent them, and are never modified.
	deliveries []loop.Delivery

	// mu guards the rest. responses and responded are parallel to deliveries; pending counts those without a response.
	mu        sync.Mutex
	responses []loop.Answer
	responded []bool
	pending   int
}

// respond sets the response to one delivery, unless it has one. The last response completes the request.
func (r *deliveryRequest) respond(index int, a loop.Answer) {
	r.mu.Lock()
	if r.responded[index] {
		r.mu.Unlock()
		return
	}

	r.responses[index] = a
	r.responded[index] = true
	r.pending--
	complete := r.pending == 0
	r.mu.Unlock()

	if complete {
		r.inbox.unregister(r)
		r.onResponses(r.responses)
	}
}

// failAll fails all deliveries that have no response yet.
func (r *deliveryRequest) failAll(err error) {
	for i := range r.responses {
		r.respond(i, loop.Answer{Err: err})
	}
}

// inbox tracks a term's unanswered deliveries, and queues those that wait for the gates.
type inbox struct {
	// arrived is signalled when deliveries are waiting.
	arrived chan struct{}

	mu          sync.Mutex
	waiting     []*delivery
	samples     int                       // total over waiting
	perCampaign map[string]int            // waiting deliveries by campaign
	open        map[*deliveryRequest]bool // requests that lack a response
	closeErr    error                     // set once the inbox is closed
}

func newInbox() *inbox {
	return &inbox{
		arrived:     make(chan struct{}, 1),
		open:        make(map[*deliveryRequest]bool),
		perCampaign: make(map[string]int),
	}
}

// newRequest registers a request. If the inbox is closed, it fails the request at once.
func (b *inbox) newRequest(deliveries []loop.Delivery, onResponses func([]loop.Answer)) *deliveryRequest {
	request := &deliveryRequest{
		inbox:       b,
		onResponses: onResponses,
		deliveries:  deliveries,
		responses:   make([]loop.Answer, len(deliveries)),
		responded:   make([]bool, len(deliveries)),
		pending:     len(deliveries),
	}

	b.mu.Lock()
	closeErr := b.closeErr
	b.open[request] = true
	b.mu.Unlock()

	if closeErr != nil {
		request.failAll(closeErr)
	}
	return request
}

func (b *inbox) unregister(request *deliveryRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, request)
}

// deliveries returns the deliveries of all requests that await a response.
func (b *inbox) deliveries() (all []loop.Delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for request := range b.open {
		all = append(all, request.deliveries...)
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
		b.perCampaign[d.Unit.Campaign]++
	}

	// Wake the consumer only for the first delivery and for a full pack: a thousand wakeups a second would cost more
	// than the work itself.
	if first || b.samples >= sample.MaxUnit {
		wait.Signal(b.arrived)
	}
}

// fillsPack reports whether the waiting samples fill a pack.
func (b *inbox) fillsPack() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.samples >= sample.MaxUnit
}

// take dequeues up to a pack's worth of samples: by campaign in the order given by rank, then oldest first. Ranking is
// skipped if everything fits. rank sorts its argument in place.
func (b *inbox) take(rank func(campaigns []string)) []*delivery {
	b.mu.Lock()
	if len(b.perCampaign) > 1 && b.samples > sample.MaxUnit {
		campaigns := slices.Collect(maps.Keys(b.perCampaign))

		// rank takes the leader's lock, so it must not run under the inbox's.
		b.mu.Unlock()
		rank(campaigns)
		b.mu.Lock()

		// Campaigns that arrived during ranking sort last: they have position 0, and the ranked ones are negative.
		position := make(map[string]int, len(campaigns))
		for i, name := range campaigns {
			position[name] = i - len(campaigns)
		}
		slices.SortStableFunc(b.waiting, func(c, d *delivery) int {
			return position[c.Unit.Campaign] - position[d.Unit.Campaign]
		})
	}
	defer b.mu.Unlock()

	n := 0
	samples := 0
	for n < len(b.waiting) && samples < sample.MaxUnit {
		d := b.waiting[n]
		samples += d.Unit.Count
		b.perCampaign[d.Unit.Campaign]--
		if b.perCampaign[d.Unit.Campaign] == 0 {
			delete(b.perCampaign, d.Unit.Campaign)
		}
		n++
	}

	taken := slices.Clone(b.waiting[:n])
	b.waiting = b.waiting[n:]
	if len(b.waiting) == 0 {
		b.waiting = nil
	} else {
		wait.Signal(b.arrived)
	}

	b.samples -= samples
	return taken
}

// failAll closes the inbox and fails all unanswered deliveries.
func (b *inbox) failAll(err error) {
	b.mu.Lock()
	b.closeErr = err
	open := slices.Collect(maps.Keys(b.open))
	b.mu.Unlock()
	for _, request := range open {
		request.failAll(err)
	}
}

// Deliver runs finished units through the gates and commits them (C9). It does not block: onResponses is called once,
// when every delivery has a response. The session may have ended, and a unit may be leased to another worker, because
// samples are identified by name alone (I5). onStaged is called before Deliver returns if it has queued any delivery
// for the gates.
func (c *Coordinator) Deliver(
	session string, deliveries []loop.Delivery, onStaged func(), onResponses func([]loop.Answer),
) {
	t, err := c.currentTerm()
	if err != nil {
		responses := make([]loop.Answer, len(deliveries))
		for i := range responses {
			responses[i].Err = err
		}
		onResponses(responses)
		return
	}

	request := t.inbox.newRequest(slices.Clone(deliveries), onResponses)
	received := make([]delivery, len(deliveries))
	valid := make([]*delivery, 0, len(deliveries))
	for i := range deliveries {
		if err := deliveries[i].Validate(); err != nil {
			request.respond(i, loop.Answer{Err: err})
			continue
		}
		received[i] = delivery{
			Delivery: leader.Delivery{Delivery: deliveries[i], Session: session},
			request:  request,
			index:    i,
		}
		valid = append(valid, &received[i])
	}

	// Responding to settled deliveries needs a barrier, which must not block the caller.
	open, settled := t.partition(valid)
	if len(settled) > 0 {
		go t.respondSettled(settled)
	}

	if len(open) > 0 {
		t.enqueue(open)
		fault.Point("deliver-staged")
		onStaged()
	}
}

// enqueue submits deliveries for judging.
func (t *term) enqueue(deliveries []*delivery) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		for _, d := range deliveries {
			l.Staged(s, &d.Delivery, now)
		}
	})
	t.route(deliveries)
}

// partition splits deliveries into those with open indices, which the state calls fresh, and the rest. It updates the
// deletionsSeen of the former.
func (t *term) partition(deliveries []*delivery) (open, settled []*delivery) {
	open = make([]*delivery, 0, len(deliveries))
	t.node.View(func(s *state.State) {
		deletions, _ := s.Deletions()
		for _, d := range deliveries {
			if s.ClassifyUnit(d.Unit).Fresh > 0 {
				open = append(open, d)
				d.deletionsSeen = len(deletions)
			} else {
				settled = append(settled, d)
			}
		}
	})
	return open, settled
}

// respondSettled responds to deliveries that appear to have no open indices. The response is final, so it needs a
// Raft barrier first, which confirms that this node leads and has applied all earlier entries: a deposed or lagging
// leader may not know the round or the attempt yet.
func (t *term) respondSettled(deliveries []*delivery) {
	if !fault.Planted("settle a unit by what a deposed leader has") {
		if err := t.node.Barrier(); err != nil {
			for _, d := range deliveries {
				d.respond(loop.Answer{Err: fmt.Errorf("deliver: %w: %w", err, loop.ErrUnavailable)})
			}
			return
		}
	}

	open, settled := t.partition(deliveries)
	if len(open) > 0 {
		t.enqueue(open)
	}

	for _, d := range settled {
		known, status := t.unitStatus(d.Unit)
		if !known {
			t.coordinator.Metered(d.Meter) // still report the worker's meter; the campaign may have been deleted
			d.respond(loop.Answer{Err: invalid.Errorf("unit", "%s is not a unit of this cluster", d.Unit.ID())})
			continue
		}
		// Its bytes may have been swept already, and the gates do not need them.
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Settled(s, &d.Delivery, status, now) })
		t.sweep(t.ctx, d)
		d.respond(loop.Answer{Standing: status})
	}
}

// unitStatus returns the result that committing a unit now would have; known is false if its round does not exist.
func (t *term) unitStatus(u loop.Unit) (known bool, status loop.Standing) {
	t.node.View(func(s *state.State) {
		_, known = s.Round(u.Campaign, u.Round)
		status = s.ClassifyUnit(u)
	})
	return known, status
}
