package leader

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// GateLoad describes the gates to the leader. The zero value has gates that take no time.
type GateLoad struct {
	// Slots are the slot counts of gates that have their own. All other gates share the CPUs.
	Slots map[string]int
	// Interval is the inverse of a gate's throughput for a generator's samples; 0 if it is not known.
	Interval func(gate, generator string) time.Duration
	// Capacity, if set, describes the gate machines, which take precedence over the server's gates. After it has
	// changed, the caller calls [Leader.GatesChanged].
	Capacity func(gates []string, generator string) loop.GateCapacity
}

// gateGroup is a set of slots that a campaign's samples must pass.
type gateGroup struct {
	// name is that of a gate with its own slots, or of a team: the gate machines that offer a list of gates. The
	// server's other gates share its CPUs, and form one group without a name or slots.
	name  string
	slots int
	// interval is in seconds per sample.
	interval float64
}

// groups returns the slot groups of known throughput that judge a campaign's samples: the gate machines, or else each
// of the server's gates with its own slots, and the others together.
func (g *GateLoad) groups(gates []string, generator string) (groups []gateGroup) {
	if g.Capacity != nil {
		machines := g.Capacity(gates, generator)
		if machines.Interval > 0 {
			return []gateGroup{{"machines like " + machines.Team, machines.Slots, machines.Interval.Seconds()}}
		}
		if machines.Pooled() {
			return nil // machines judge the samples, at a throughput that is not known yet
		}
	}

	if g.Interval == nil {
		return nil
	}

	shared := 0.0
	for _, gate := range gates {
		if interval := g.Interval(gate, generator).Seconds(); interval > 0 && g.Slots[gate] > 0 {
			groups = append(groups, gateGroup{gate, g.Slots[gate], interval})
		} else {
			shared += interval
		}
	}

	if shared > 0 {
		groups = append(groups, gateGroup{interval: shared})
	}
	return groups
}

// gateDemands derives a campaign's demands on its gates from its demand on workers. A demand is the remaining work on
// one resource, from which the leader forecasts when the campaign finishes. The slots of each gate form a
// separate resource, and every uncommitted sample has yet to pass them.
func (l *Leader) gateDemands(workers *demand, c *loop.Campaign, gates []string, samples uint64) (all []demand) {
	for _, group := range l.options.Gates.groups(gates, c.Generator) {
		// The demand keeps the campaign's priority, deadline and rank, but no plan covers the gates.
		const noPlan = -1
		interval := group.interval
		d := demand{
			campaign: workers.campaign,
			priority: workers.priority,
			due:      workers.due,
			rank:     workers.rank,
			resource: "gate " + group.name,
			gate:     true,
			share:    1, // all of the gate's slots can serve it
			planned:  noPlan,
		}

		// A batch is committed as a whole, so on average half of one is judged already.
		batchSamples := min(samples, uint64(max(c.UnitSize, group.slots)))
		d.unitTime = interval * float64(batchSamples)
		d.duration = min(interval*float64(samples)-d.unitTime/2, maxForecast)
		if info := l.campaignInfos[c.Name]; info == nil || info.queued == 0 {
			d.startDelay = workers.startDelay + workers.unitTime // the gate is idle until the first unit arrives
		}
		all = append(all, d)
	}

	slices.SortFunc(all, func(a, b demand) int { return cmp.Compare(a.resource, b.resource) })
	return all
}

// RankAtGates sorts campaigns into the order in which gates serve them: the scheduler's order, except that a deadline
// also comes first if it is urgent at a gate.
func (l *Leader) RankAtGates(s *state.State, campaigns []string, now time.Time) {
	if len(campaigns) < 2 {
		return
	}

	l.schedule.Rank(campaigns)
	o := l.currentOutlook(s, now) // all campaigns' demands, each with its forecast

	// due is the time left until a campaign's deadline if that is urgent at a gate, and otherwise infinite.
	due := func(name string) float64 {
		for _, i := range o.demandsOf[name] {
			if o.demands[i].gate && o.forecasts[i].urgent {
				return o.demands[i].due
			}
		}
		return math.Inf(1)
	}

	slices.SortStableFunc(campaigns, func(a, b string) int {
		priorityA, _ := s.Terms(a)
		priorityB, _ := s.Terms(b)
		return cmp.Or(cmp.Compare(priorityB, priorityA), cmp.Compare(due(a), due(b)))
	})
}

// maxGateQueue is how much of a campaign's work may queue for a slotted gate, beyond the time that workers need to
// refill the queue. Workers keep uncommitted units, and a worker that keeps too many takes no work of any campaign.
const maxGateQueue = 10 * time.Second

// adjustGateQueue counts samples of a campaign that enter or, with a negative count, leave the gate queue.
func (l *Leader) adjustGateQueue(s *state.State, info *campaignInfo, samples int) {
	info.queued += samples
	l.throttle(s, info)
}

// throttle applies backpressure: it suspends leasing for a campaign while its gate queue is long.
//
//	queue  when                                                   effect
//	slow   it takes too long to drain, or a gate is missing       new workers do not wait for it (awaitsVerdict)
//	full   it takes too long to drain, and keeps the gate busy    leasing is suspended
func (l *Leader) throttle(s *state.State, info *campaignInfo) {
	campaign := info.campaign.Name
	hasGateQueues := len(l.options.Gates.Slots) > 0 || l.options.Gates.Capacity != nil
	if !hasGateQueues || (info.queued == 0 && !info.queueSlow) {
		return
	}

	gates, _ := s.Gates(campaign)

	slow := info.queued > 0 && l.missingGate(s, campaign) != ""
	full := false
	for _, group := range l.options.Gates.groups(gates, info.campaign.Generator) {
		drainSeconds := float64(info.queued) * group.interval
		refillTime := 2 * info.unitTime
		if group.slots > 0 && drainSeconds > (maxGateQueue+refillTime).Seconds() {
			// Several batches are judged at once. The next must already be queued, or another campaign takes the slot.
			// So the queue is full only beyond a few samples per slot plus a few units. Larger factors would leave more
			// uncommitted units with the workers.
			keepsGateBusy := info.queued > 5*group.slots+4*info.campaign.UnitSize
			slow = true
			full = full || keepsGateBusy
		}
	}

	if slow != info.queueSlow || full != info.queueFull {
		info.queueSlow = slow
		info.queueFull = full
		l.updateLeasing(s, campaign)
		l.wants.Dispatch = true
	}
}

// throttled reports whether a campaign is under backpressure from its gates.
func (l *Leader) throttled(campaign string) bool {
	info := l.campaignInfos[campaign]
	return info != nil && info.queueFull
}

// awaitsVerdict reports whether a verdict on a worker's samples is expected soon: one of its units is at the gates, in
// a queue that is not slow.
func (l *Leader) awaitsVerdict(sess *session) bool {
	for u := range sess.judging {
		if info := l.campaignInfos[u.Campaign]; info == nil || !info.queueSlow {
			return true
		}
	}
	return false
}

// Queued returns the number of a campaign's samples that are generated and charged, but still await the gates.
func (l *Leader) Queued(campaign string) uint64 {
	if info := l.campaignInfos[campaign]; info != nil {
		return uint64(max(0, info.queued))
	}
	return 0
}
