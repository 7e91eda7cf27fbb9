package coordinator

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// SlottedGates is a gate stage in which some gates have slots of their own, as gate programs do. A slot judges one
// sample at a time.
type SlottedGates interface {
	// Slots returns how many samples each of those gates judges concurrently.
	Slots() map[string]int
	// Interval is the inverse of a gate's throughput for a generator's samples; 0 if it is not known.
	Interval(gate, generator string) time.Duration
}

// lanes queue the deliveries of campaigns with slotted gates or with gate machines, apart from all others: one lane for
// each set of such gates. So a slow gate delays only the campaigns that name it. A gate machine is a separate machine
// that runs gates for the server; together they are the pool.
type lanes struct {
	// slotted and pool are the gate stage, or nil if it does not implement that interface.
	slotted     SlottedGates
	slotsByGate map[string]int
	pool        PooledGates
	// wake is signalled when a delivery has arrived or a batch has ended, and changed when the pool has changed.
	wake, changed chan struct{}

	mu    sync.Mutex
	byKey map[laneKey]*lane
}

// laneKey identifies a lane. gates is the names of its gates, joined by commas.
type laneKey struct {
	gates  string
	pooled bool
}

// lane is the queue for one set of gates.
type lane struct {
	gates []string
	// pooled means that gate machines judge the lane's batches. Otherwise slots is the total of its gates' slots on the
	// server.
	pooled bool
	slots  int
	// waiting are deliveries by campaign, the oldest first.
	waiting map[string][]*delivery
	// running are the batches that are being judged, and nextBatchAt is when a small batch may start.
	running     []*laneBatch
	nextBatchAt time.Time
}

// laneBatch has deliveries of one campaign.
type laneBatch struct {
	deliveries        []*delivery
	samples, priority int
}

// batchTime is how long the gates should take for a batch, which is committed as a whole.
const batchTime = time.Second

// rerouteEvery is how often deliveries that wait for a gate machine are routed again, since a user may have changed
// their campaign.
const rerouteEvery = time.Second

func newLanes(gates Gates) *lanes {
	l := &lanes{wake: make(chan struct{}, 1), changed: make(chan struct{}, 1), byKey: make(map[laneKey]*lane)}
	if slotted, ok := gates.(SlottedGates); ok {
		l.slotted = slotted
		l.slotsByGate = slotted.Slots()
	}
	l.pool, _ = gates.(PooledGates)
	return l
}

// poolCapacity describes the gate machines that offer a list of gates. The zero value means that the server runs them.
func (l *lanes) poolCapacity(gates []string, generator string) loop.GateCapacity {
	if l.pool == nil {
		return loop.GateCapacity{}
	}
	return l.pool.Capacity(gates, generator)
}

// route puts deliveries into their lanes. Those that need no lane go to the inbox, the queue that all campaigns share.
func (t *term) route(deliveries []*delivery) {
	var unlaned []*delivery
	var gates []string
	campaign := ""
	pooled := false
	for _, d := range deliveries {
		// Look the gates up once for consecutive deliveries of a campaign.
		if d.Unit.Campaign != campaign {
			campaign = d.Unit.Campaign
			t.node.View(func(s *state.State) { gates, _ = s.Gates(campaign) })
			pooled = t.lanes.poolCapacity(gates, d.Generator.Name).Pooled()
		}
		if !t.lanes.put(d, gates, pooled) {
			unlaned = append(unlaned, d)
		}
	}

	if len(unlaned) > 0 {
		t.inbox.put(unlaned)
	}
}

// put queues a delivery, and reports whether it did. It does not if the server judges the delivery and none of its
// gates is slotted.
func (l *lanes) put(d *delivery, gates []string, pooled bool) bool {
	if !pooled {
		// On the server, only the slotted gates identify the lane.
		gates = lists.Filter(gates, func(name string) bool { return l.slotsByGate[name] > 0 })
		if len(gates) == 0 {
			return false
		}
		slices.Sort(gates)
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	key := laneKey{strings.Join(gates, ","), pooled}
	target := l.byKey[key]
	if target == nil {
		target = &lane{gates: gates, pooled: pooled, waiting: make(map[string][]*delivery)}
		for _, name := range gates {
			target.slots += l.slotsByGate[name]
		}
		l.byKey[key] = target
	}

	target.waiting[d.Unit.Campaign] = append(target.waiting[d.Unit.Campaign], d)
	wait.Signal(l.wake)
	return true
}

// takeAll removes the waiting deliveries of all lanes.
func (l *lanes) takeAll() (all []*delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lane := range l.byKey {
		for _, waiting := range lane.waiting {
			all = append(all, waiting...)
		}
		clear(lane.waiting)
	}
	return all
}

// judgeLanes starts the batches of all lanes, each in its own goroutine, until the term ends.
func (t *term) judgeLanes(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()

	// Each timer is nil unless a lane waits for it: spacingTimer after tooSmall, and rerouteTimer after noMachine.
	var spacingTimer, rerouteTimer <-chan time.Time
	for {
		select {
		case <-t.lanes.wake:
		case <-spacingTimer:
			spacingTimer = nil
		case <-t.lanes.changed:
			// A gate may need certain members (files) in every sample, and the pool's gates have changed.
			members := t.options.Gates.Members()
			t.withLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.GatesChanged(s, members) })
			t.reroute()
		case <-rerouteTimer:
			rerouteTimer = nil
			t.reroute()
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		t.lanes.mu.Lock()
		all := slices.Collect(maps.Values(t.lanes.byKey))
		t.lanes.mu.Unlock()

		// Start at most one batch per lane. If a lane must wait for something that sends no signal, set a timer.
		for _, lane := range all {
			batch, reason := t.nextBatch(lane)
			if reason == tooSmall && spacingTimer == nil {
				spacingTimer = time.After(t.options.Linger)
			} else if reason == noMachine && rerouteTimer == nil {
				rerouteTimer = time.After(rerouteEvery)
			}

			if batch == nil {
				continue
			}

			wait.Signal(t.lanes.wake) // there may be capacity for another batch
			running.Go(func() {
				t.judgeBatch(ctx, batch.deliveries)
				t.lanes.mu.Lock()
				lane.running = slices.DeleteFunc(lane.running, func(b *laneBatch) bool { return b == batch })
				t.lanes.mu.Unlock()
				wait.Signal(t.lanes.wake)
			})
		}
	}
}

// delayReason is why a lane starts no batch.
type delayReason int

const (
	noDelay   delayReason = iota
	laneEmpty             // no delivery waits
	laneBusy              // it waits for a running batch to end
	tooSmall              // a small batch waits for more deliveries
	noMachine             // the lane has no gate machine
)

// nextBatch dequeues deliveries of a lane's first campaign if the lane has capacity. A campaign with a higher priority
// than all running batches is always admitted, and the stage gives it the next free slots.
func (t *term) nextBatch(lane *lane) (batch *laneBatch, reason delayReason) {
	t.lanes.mu.Lock()
	campaigns := slices.Collect(maps.Keys(lane.waiting))
	t.lanes.mu.Unlock()
	if len(campaigns) == 0 {
		return nil, laneEmpty
	}

	// Ranking takes the leader's lock, so the lanes are unlocked meanwhile. Only this goroutine removes waiting
	// deliveries, so the first campaign still has some afterwards.
	batch = new(laneBatch)
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.RankAtGates(s, campaigns, now) // sorts campaigns in place; the first is served
		priority, _ := s.Terms(campaigns[0])
		batch.priority = int(priority)
	})

	t.lanes.mu.Lock()
	defer t.lanes.mu.Unlock()
	waiting := lane.waiting[campaigns[0]]
	capacity := t.lanes.laneCapacity(lane, waiting[0].Generator.Name)
	if capacity.Machines == 0 {
		return nil, noMachine
	}

	if lane.isBusy(capacity, batch.priority) {
		return nil, laneBusy
	}

	// Take the oldest n deliveries: enough to reach the batch size, but no more than fit in a pack.
	size := batchSize(capacity)
	n := 0
	for _, d := range waiting {
		if batch.samples >= size || batch.samples+d.Unit.Count > sample.MaxUnit {
			break
		}
		batch.samples += d.Unit.Count
		n++
	}

	// A batch that is not full waits until nextBatchAt for more deliveries, unless another campaign is waiting too.
	now := time.Now()
	isPartial := n == len(waiting) && batch.samples < size
	if isPartial && len(campaigns) == 1 && now.Before(lane.nextBatchAt) {
		return nil, tooSmall
	}

	batch.deliveries = slices.Clone(waiting[:n])
	for _, d := range batch.deliveries {
		d.Priority = batch.priority
	}
	lane.waiting[campaigns[0]] = waiting[n:]
	if n == len(waiting) {
		delete(lane.waiting, campaigns[0])
	}

	lane.running = append(lane.running, batch)
	lane.nextBatchAt = now.Add(t.batchSpacing() / time.Duration(capacity.Machines)) // one spacing for each machine
	return batch, noDelay
}

// isBusy reports whether enough work of at least a priority is running: two batches per machine and four samples per
// slot. It needs that surplus because a batch ends with its slowest sample, and the other batches must keep all slots
// busy meanwhile.
func (l *lane) isBusy(capacity loop.GateCapacity, priority int) bool {
	batches := 0
	samples := 0
	for _, b := range l.running {
		if b.priority >= priority {
			batches++
			samples += b.samples
		}
	}
	return batches >= 2*capacity.Machines && samples >= 4*capacity.Slots
}

// laneCapacity returns the capacity of a lane's gate machines, or that of the server as one machine with the interval
// of its slowest gate.
func (l *lanes) laneCapacity(lane *lane, generator string) loop.GateCapacity {
	if lane.pooled {
		return l.pool.Capacity(lane.gates, generator)
	}
	c := loop.GateCapacity{Machines: 1, Slots: lane.slots}
	for _, gate := range lane.gates {
		c.Interval = max(c.Interval, l.slotted.Interval(gate, generator))
	}
	return c
}

// batchSize is how many samples an average machine judges in batchTime, and at least one for each of its slots.
func batchSize(c loop.GateCapacity) int {
	size := c.Slots
	if c.Interval > 0 {
		size = max(size, int(batchTime/c.Interval))
	}
	return min(size/c.Machines, sample.MaxUnit)
}
