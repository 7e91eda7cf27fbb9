package fleet

import (
	"cmp"
	"slices"
	"time"

	"hone/coordinator/schedule"
	"hone/loop"
)

// autoscaler is a scheduler that recommends a machine count for each pool.
type autoscaler interface {
	AutoscaleProblem(pools []schedule.Pool, horizon time.Duration, now time.Time) *schedule.AutoscaleProblem
}

const (
	// autoscaleInterval is the time between recommendations.
	autoscaleInterval = time.Minute
	// provisioningTime is the time that a new machine takes to start.
	provisioningTime = 3 * time.Minute
	// scaleDownWindow is the number of consecutive lower recommendations needed before a pool scales down.
	scaleDownWindow = 5
)

// DefaultHorizon is the time that autoscaling allows for work without a deadline.
const DefaultHorizon = time.Hour

// autoscale resizes the rented pools to the scheduler's recommendation, and schedules its own next run.
func (p *simulator) autoscale() {
	isRented := func(pool Pool) bool { return pool.Autoscaled }
	scaler, ok := p.schedule.(autoscaler)
	if !ok || !slices.ContainsFunc(p.fleet.Pools, isRented) {
		return
	}

	// Describe the pools to the scheduler. A fixed pool has no price, and cannot exceed its current size.
	pools := make([]schedule.Pool, len(p.fleet.Pools))
	provisioned := make([][]*worker, len(pools))
	for _, w := range p.workers {
		if w.provisioned {
			provisioned[w.poolIndex] = append(provisioned[w.poolIndex], w)
		}
	}

	for i := range pools {
		pool := &p.fleet.Pools[i]
		pools[i] = schedule.Pool{Type: pool.Type, Max: len(provisioned[i]), Current: len(provisioned[i]), Slots: 1}
		if pool.Autoscaled { // fixed pools cost the same whether busy or idle
			pools[i].Pool = loop.Pool{Price: pool.Price, Preemptions: pool.PreemptionRate}
			pools[i].Max = pool.Count
		}
	}

	p.recommendations = append(p.recommendations, scaler.AutoscaleProblem(pools, DefaultHorizon, p.now).Solve())
	p.recommendations = p.recommendations[max(0, len(p.recommendations)-scaleDownWindow):]

	// Scale up to the latest recommendation at once, but down only to the highest of the recent ones.
	for i := range pools {
		if !p.fleet.Pools[i].Autoscaled {
			continue
		}
		recentMax := 0
		for _, counts := range p.recommendations {
			recentMax = max(recentMax, counts[i])
		}
		p.scaleUp(i, p.recommendations[len(p.recommendations)-1][i]-len(provisioned[i]))
		p.scaleDown(provisioned[i], len(provisioned[i])-recentMax)
	}
	p.after(autoscaleInterval, p.autoscale)
}

// scaleUp provisions count more machines in a pool.
func (p *simulator) scaleUp(pool, count int) {
	for _, w := range p.workers {
		if count <= 0 {
			return
		}
		if w.poolIndex != pool || w.provisioned {
			continue
		}

		count--
		w.provisioned = true
		w.incarnation = w.incarnation + 1
		incarnation := w.incarnation
		p.after(provisioningTime, func() {
			if w.incarnation == incarnation {
				p.tally.Cost += w.pool.Price * provisioningTime.Hours()
				p.join(w)
				p.requestLeases(w)
			}
		})
	}
}

// scaleDown releases count machines, idle ones first. Busy machines finish their current unit before they leave.
func (p *simulator) scaleDown(provisioned []*worker, count int) {
	busy := func(w *worker) int {
		if w.running != nil {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(provisioned, func(a, b *worker) int { return cmp.Compare(busy(a), busy(b)) })

	for _, w := range provisioned[:max(0, count)] {
		w.provisioned = false
		if w.running == nil {
			p.leave(w)
		}
	}
}

// leave removes a released worker.
func (p *simulator) leave(w *worker) {
	p.accountUptime(w)
	w.online = false
	w.incarnation = w.incarnation + 1
	w.loaded = nil
	w.queue = nil
	p.schedule.Leave(w.Name, p.now)
	p.scheduleDispatch()
}
