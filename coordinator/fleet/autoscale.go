package fleet

import (
	"slices"
	"time"

	"hone/coordinator/schedule"
	"hone/internal/lists"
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
func (sim *simulator) autoscale() {
	isRented := func(pool Pool) bool { return pool.Autoscaled }
	scaler, ok := sim.schedule.(autoscaler)
	if !ok || !slices.ContainsFunc(sim.fleet.Pools, isRented) {
		return
	}

	// Describe the pools to the scheduler. A fixed pool has no price, and cannot exceed its current size.
	pools := make([]schedule.Pool, len(sim.fleet.Pools))
	provisioned := make([][]*worker, len(pools))
	for _, w := range sim.workers {
		if w.provisioned {
			provisioned[w.poolIndex] = append(provisioned[w.poolIndex], w)
		}
	}

	for i := range pools {
		pool := &sim.fleet.Pools[i]
		pools[i] = schedule.Pool{Type: pool.Type, Max: len(provisioned[i]), Current: len(provisioned[i]), Slots: 1}
		if pool.Autoscaled { // fixed pools cost the same whether busy or idle
			pools[i].Pool = loop.Pool{Price: pool.Price, Preemptions: pool.PreemptionRate}
			pools[i].Max = pool.Count
		}
	}

	latest := scaler.AutoscaleProblem(pools, DefaultHorizon, sim.now).Solve()
	sim.recommendations = append(sim.recommendations, latest)
	sim.recommendations = sim.recommendations[max(0, len(sim.recommendations)-scaleDownWindow):]

	// Scale up to the latest recommendation at once, but down only to the highest of the recent ones.
	for i := range pools {
		if !sim.fleet.Pools[i].Autoscaled {
			continue
		}
		recentMax := 0
		for _, counts := range sim.recommendations {
			recentMax = max(recentMax, counts[i])
		}
		sim.scaleUp(i, latest[i]-len(provisioned[i]))
		sim.scaleDown(provisioned[i], len(provisioned[i])-recentMax)
	}
	sim.after(autoscaleInterval, sim.autoscale)
}

// scaleUp provisions count more machines in a pool.
func (sim *simulator) scaleUp(pool, count int) {
	for _, w := range sim.workers {
		if count <= 0 {
			return
		}
		if w.poolIndex != pool || w.provisioned {
			continue
		}

		count--
		w.provisioned = true
		w.incarnation++
		sim.afterInIncarnation(w, provisioningTime, func() {
			sim.tally.Cost += w.pool.Price * provisioningTime.Hours()
			sim.join(w)
			sim.requestLeases(w)
		})
	}
}

// scaleDown releases count machines, idle ones first. Busy machines finish their current unit before they leave.
func (sim *simulator) scaleDown(provisioned []*worker, count int) {
	busy := func(w *worker) int {
		if w.running != nil {
			return 1
		}
		return 0
	}
	lists.SortBy(provisioned, busy)

	for _, w := range provisioned[:max(0, count)] {
		w.provisioned = false
		if w.running == nil {
			sim.leave(w)
		}
	}
}

// leave removes a released worker.
func (sim *simulator) leave(w *worker) {
	sim.accountUptime(w)
	w.online = false
	w.incarnation++
	w.loaded = nil
	w.queue = nil
	sim.schedule.Leave(w.Name, sim.now)
	sim.scheduleDispatch()
}
