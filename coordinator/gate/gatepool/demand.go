package gatepool

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/gate"
	"hone/internal/lists"
	"hone/loop"
)

// This file estimates how many slots the campaigns need, which an autoscaler reads from [Pool.Describe]. A slot judges
// one sample at a time, and a sample's slot time is how long it occupies one. The demand is
//
//	slots in use / utilisation + queued samples × slot time / drainTime

// load measures how much slot time a machine's samples get, assuming that they share its slots equally. The slot time
// of a sample is the increase of served between its request and its response. For example, with 8 samples in flight on
// 4 slots, served grows by half a second each second.
type load struct {
	// samples counts those in flight.
	samples int
	// served is the slot time that a sample would have had if it had been in flight from the start until at.
	served time.Duration
	at     time.Time
}

// advance updates served, and returns it. It must be called before samples changes.
func (l *load) advance(now time.Time, slots int) time.Duration {
	if l.samples > 0 {
		l.served += time.Duration(float64(now.Sub(l.at)) * min(1, float64(slots)/float64(l.samples)))
	}
	l.at = now
	return l.served
}

// costKey identifies a kind of batch: its comma-separated gates and its generator.
type costKey struct{ gates, generator string }

func keyOf(gates []string, generator string) costKey {
	return costKey{strings.Join(gates, ","), generator}
}

// cost is what samples of one generator with one list of gates take on machines, including reading and packing.
type cost struct {
	gates []string
	// perSample is the moving average of a sample's slot time, and batches counts the batches in that average. Only
	// warm batches count (see account). Until the first, perSample comes from a batch that included loading the gates.
	perSample time.Duration
	batches   int
	// busy is the moving average of the slots in use, as of at.
	busy float64
	at   time.Time
}

const (
	// busyWindow is the time constant of cost.busy.
	busyWindow = 30 * time.Second
	// drainTime is the time within which the wanted slots judge the queue, and utilisation the share of them that is
	// busy without a queue.
	drainTime   = 15 * time.Second
	utilisation = 0.8
	// serverBacklog is the queue at the server's own gates beyond which machines are wanted.
	serverBacklog = 5 * time.Second
	// idleSlots is the use below which no slot is wanted.
	idleSlots = 0.01
)

// busyAt returns busy, decayed exponentially until now.
func (c *cost) busyAt(now time.Time) float64 {
	return c.busy * math.Exp(-now.Sub(c.at).Seconds()/busyWindow.Seconds())
}

// account records a machine's result, and the slot time that it took per sample. warm means that the machine had
// finished a batch of the same kind before it got this one, so that the time includes no loading.
func (p *Pool) account(s *session, j *job, judged []loop.Judged, perSample time.Duration, warm bool) {
	samples := 0
	rejected := 0
	for i := range judged {
		samples += len(judged[i].Verdicts)
		rejected += len(judged[i].Rejected)
	}

	if samples == 0 {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	s.judged += uint64(samples)
	s.rejected += uint64(rejected)

	key := keyOf(j.gates, j.generator())
	now := time.Now()
	c := p.costs[key]
	if c == nil {
		c = &cost{gates: j.gates, perSample: perSample}
		p.costs[key] = c
	}

	s.warm[key] = true
	if warm {
		c.batches++
		// The plain mean of the first 16 batches, and from then on an exponential moving average.
		c.perSample += (perSample - c.perSample) / time.Duration(min(c.batches, 16))
	}

	// Adding each batch's slot time over busyWindow to a value that decays at that rate gives slot time per second.
	c.busy = c.busyAt(now) + float64(samples)*perSample.Seconds()/busyWindow.Seconds()
	c.at = now
}

// serverInterval is the inverse of the throughput of the server's own gates; 0 if it is not known.
func (p *Pool) serverInterval(gates []string, generator string) (sum time.Duration) {
	for _, name := range gates {
		sum += p.Interval(name, generator)
	}
	return sum
}

// slotTime returns how long a queue's sample occupies a slot of a machine, or else of the server; 0 if that is not
// known. The caller holds the lock.
func (p *Pool) slotTime(q loop.GateQueue) (sum time.Duration) {
	if cost := p.costs[keyOf(q.Gates, q.Generator)]; cost != nil && cost.batches > 0 {
		return cost.perSample
	}

	for _, name := range q.Gates {
		// A gate's latency is its interval times its concurrent calls. For example, a gate that judges 32 samples at a
		// time in batches of 8 has 4 calls, so an interval of 5 ms means 20 ms. One without slots has a call per CPU.
		samplesAtOnce := p.Slots()[name]
		concurrentCalls := cmp.Or(samplesAtOnce/max(1, p.serverGates[name].Batch), runtime.GOMAXPROCS(0))
		sum += p.Interval(name, q.Generator) * time.Duration(concurrentCalls)
	}
	return sum
}

// wantedSlots returns the slots that keep up with the workers and drain the queues, in total and by gate. The caller
// holds the lock.
func (p *Pool) wantedSlots(queues []loop.GateQueue, now time.Time) (total float64, byGate map[string]float64) {
	byGate = map[string]float64{}
	add := func(gates []string, slots float64) {
		total += slots
		for _, name := range gates {
			byGate[name] += slots
		}
	}

	// The slots in use now, with headroom.
	for _, c := range p.costs {
		if busy := c.busyAt(now); busy >= idleSlots {
			add(c.gates, busy/utilisation)
		}
	}

	for _, q := range queues {
		var perSample time.Duration
		if cost := p.costs[keyOf(q.Gates, q.Generator)]; cost != nil && cost.batches > 0 {
			perSample = cost.perSample
		}

		// Add the slots that drain this queue. A queue without machines wants them only if the server lacks one of its
		// gates or has a long backlog, and then at least one slot. Either estimate of its time per sample is 0 until it
		// is measured, so the larger counts.
		serverInterval := p.serverInterval(q.Gates, q.Generator)
		switch {
		case len(p.eligible(q.Gates)) > 0:
			add(q.Gates, float64(q.Samples)*perSample.Seconds()/drainTime.Seconds())
		case len(p.missingOnServer(q.Gates)) > 0, time.Duration(q.Samples)*serverInterval >= serverBacklog:
			add(q.Gates, max(1, float64(q.Samples)*max(perSample, serverInterval).Seconds()/drainTime.Seconds()))
		}
	}

	return total, byGate
}

// Describe lists the gates and the machines, and the slots that the running campaigns want.
func (p *Pool) Describe(queues []loop.GateQueue) api.GateList {
	known := p.knownGates()
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	total, wanted := p.wantedSlots(queues, now)
	out := api.GateList{
		Gates: []api.Gate{},
		Pool: api.GatePool{
			Machines: []api.GateMachine{},
			Wanted:   int(math.Ceil(total)),
			Checked:  p.checked,
			Disputes: p.disputes,
		},
	}

	for _, q := range queues {
		out.Pool.Queued += q.Samples
		out.Pool.SampleSeconds = max(out.Pool.SampleSeconds, p.slotTime(q).Seconds())
		for _, name := range q.Gates {
			if _, declared := known[name]; !declared { // the campaign waits for a gate that no machine has declared
				known[name] = gate.Declaration{}
			}
		}
	}

	// List each gate with the machines that can run it now.
	for _, name := range lists.SortedKeys(known) {
		_, onServer := p.serverGates[name]
		g := api.Gate{
			Name:       name,
			Members:    known[name].Members,
			Parameters: known[name].Parameters,
			Server:     onServer,
			Wanted:     int(math.Ceil(wanted[name])),
		}

		for _, s := range p.eligible([]string{name}) {
			g.Machines++
			g.Slots += s.Slots
		}
		out.Gates = append(out.Gates, g)
	}

	for _, s := range lists.SortedValues(p.sessions) {
		m := p.describeMachine(s, now)
		out.Pool.Machines = append(out.Pool.Machines, m)

		// A machine with another version of some gate adds to the pool's slots only if a queue can use it anyway.
		hasServerVersions := p.mismatch(s) == ""
		servesQueue := slices.ContainsFunc(queues, func(q loop.GateQueue) bool { return p.serves(s, q.Gates) })
		if s.isActive() && (hasServerVersions || servesQueue) {
			out.Pool.Slots += m.Slots
			out.Pool.Busy += m.Busy
		}
	}

	return out
}

// describeMachine describes a machine, with its status (Standing) and the reason for it. The caller holds the lock.
func (p *Pool) describeMachine(s *session, now time.Time) api.GateMachine {
	m := api.GateMachine{
		Name:     s.Name,
		Build:    s.Build,
		Since:    s.connectedAt.UTC().Format(time.RFC3339),
		Slots:    s.Slots,
		Busy:     min(s.Slots, s.load.samples),
		Gates:    map[string]string{},
		Judged:   s.judged,
		Rejected: s.rejected,
		Standing: s.status,
		Why:      s.reason,
	}

	for name, g := range s.Gates {
		m.Gates[name] = g.Version
	}

	switch {
	case s.status != statusActive: // the leader's status takes precedence
	case s.stopping:
		m.Standing = "draining"
	case now.Before(s.avoidUntil):
		m.Standing = "failing"
		m.Why = s.lastError
	default:
		m.Why = p.mismatch(s)
	}
	return m
}
