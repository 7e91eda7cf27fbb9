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

// gateTeam is a set of slots that a campaign's samples must pass.
type gateTeam struct {
	// name is empty for the server's gates that share its CPUs, and then slots is 0.
	name  string
	slots int
	// interval is in seconds per sample.
	interval float64
}

// teams returns the teams of known throughput that judge a campaign's samples: the gate machines, or else each of the
// server's gates with its own slots, and the others together.
func (g *GateLoad) teams(gates []string, generator string) (teams []gateTeam) {
	if g.Capacity != nil {
		if c := g.Capacity(gates, generator); c.Interval > 0 {
			return []gateTeam{{"machines like " + c.Team, c.Slots, c.Interval.Seconds()}}
		} else if c.Pooled() {
			return nil
		}
	}
	if g.Interval == nil {
		return nil
	}
	shared := 0.0
	for _, gate := range gates {
		if interval := g.Interval(gate, generator).Seconds(); interval > 0 && g.Slots[gate] > 0 {
			teams = append(teams, gateTeam{gate, g.Slots[gate], interval})
		} else {
			shared += interval
		}
	}
	if shared > 0 {
		teams = append(teams, gateTeam{interval: shared})
	}
	return teams
}

// gateDemands derives a campaign's demands on its gates from its demand on workers. The slots of each gate form a
// separate team, and every uncommitted sample has yet to pass them.
func (l *Leader) gateDemands(workers *demand, c *loop.Campaign, gates []string, samples uint64) (all []demand) {
	for _, team := range l.o.Gates.teams(gates, c.Generator) {
		d, interval := *workers, team.interval
		d.team, d.gate, d.share, d.fresh, d.planned = "gate "+team.name, true, 1, 0, -1
		// A batch is committed as a whole, so on average half of one is judged already.
		d.unit = interval * float64(min(samples, uint64(max(c.UnitSize, team.slots))))
		d.takes = min(interval*float64(samples)-d.unit/2, longest)
		if known := l.campaignInfos[c.Name]; known == nil || known.queued == 0 {
			d.loads += workers.unit // the gate waits for the first unit
		} else {
			d.loads = 0
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b demand) int { return cmp.Compare(a.team, b.team) })
	return all
}

// RankAtGates sorts campaigns into the order in which gates serve them: the scheduler's order, except that a deadline
// also comes first if it is urgent at a gate.
func (l *Leader) RankAtGates(s *state.State, campaigns []string, now time.Time) {
	if len(campaigns) < 2 {
		return
	}
	l.schedule.Rank(campaigns)
	o := l.currentOutlook(s, now)
	due := func(name string) float64 {
		for _, i := range o.of[name] {
			if o.demands[i].gate && o.forecasts[i].urgent {
				return o.demands[i].due
			}
		}
		return math.Inf(1)
	}
	slices.SortStableFunc(campaigns, func(a, b string) int {
		first, _ := s.Terms(a)
		second, _ := s.Terms(b)
		return cmp.Or(cmp.Compare(second, first), cmp.Compare(due(a), due(b)))
	})
}

// maxGateQueue is how much of a campaign's work may queue for a slotted gate, beyond the time that workers need to
// refill the queue. Workers keep uncommitted units, and a worker that keeps too many takes no work of any campaign.
const maxGateQueue = 10 * time.Second

// enqueued counts samples of a campaign that enter or, with a negative count, leave the gate queue.
func (l *Leader) enqueued(s *state.State, known *campaignInfo, samples int) {
	known.queued += samples
	l.throttle(s, known)
}

// throttle applies backpressure: it suspends leasing for a campaign while its gate queue is long.
func (l *Leader) throttle(s *state.State, known *campaignInfo) {
	campaign := known.campaign.Name
	if len(l.o.Gates.Slots) == 0 && l.o.Gates.Capacity == nil || known.queued == 0 && !known.slow {
		return
	}
	gates, _ := s.Gates(campaign)
	slow, full := known.queued > 0 && l.missingGate(s, campaign) != "", false
	for _, team := range l.o.Gates.teams(gates, known.campaign.Generator) {
		if team.slots > 0 && float64(known.queued)*team.interval > (maxGateQueue+2*known.unitTime).Seconds() {
			// Several batches are judged at once. The next must already be queued, or another campaign takes the slot.
			slow, full = true, full || known.queued > 5*team.slots+4*known.campaign.UnitSize
		}
	}
	if slow != known.slow || full != known.throttled {
		known.slow, known.throttled = slow, full
		l.updateLeasing(s, campaign)
		l.wants.Hand = true
	}
}

// throttled reports whether a campaign is under backpressure from its gates.
func (l *Leader) throttled(campaign string) bool {
	known := l.campaignInfos[campaign]
	return known != nil && known.throttled
}

// awaitsVerdict reports whether a verdict on a worker's samples is expected soon.
func (l *Leader) awaitsVerdict(from *session) bool {
	for u := range from.judging {
		if known := l.campaignInfos[u.Campaign]; known == nil || !known.slow {
			return true
		}
	}
	return false
}

// Queued returns the number of a campaign's samples that are generated and charged, but still await the gates.
func (l *Leader) Queued(campaign string) uint64 {
	if known := l.campaignInfos[campaign]; known != nil {
		return uint64(max(0, known.queued))
	}
	return 0
}
