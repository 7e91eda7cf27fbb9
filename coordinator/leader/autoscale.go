package leader

import (
	"time"

	"hone/coordinator/schedule"
	"hone/internal/lists"
)

// AutoscaleProblem returns the autoscaling problem for some pools, and fills in their current sizes. Workers outside
// the pools count as free, fixed capacity.
func (l *Leader) AutoscaleProblem(
	pools []schedule.Pool, maxWait time.Duration, now time.Time,
) *schedule.AutoscaleProblem {
	poolIndex := make(map[string]int, len(pools))
	for i := range pools {
		poolIndex[pools[i].Name] = i
	}

	unpooledSlots := make(map[string]int)
	for _, s := range l.workers {
		w := &s.worker
		if i, ok := poolIndex[w.Pool.Name]; ok && w.Pool.Name != "" {
			p := &pools[i]
			p.Current++
			// Observed values override configured ones.
			p.Max = max(p.Max, p.Current)
			p.Slots = w.Slots
			p.Type = w.Type
		} else {
			unpooledSlots[w.Type] += w.Slots
		}
	}

	// The other workers of each hardware type become a pool without a price, with one machine per slot.
	all := pools
	for _, hardwareType := range lists.SortedKeys(unpooledSlots) {
		all = append(all, schedule.Pool{
			Type:    hardwareType,
			Max:     unpooledSlots[hardwareType],
			Current: unpooledSlots[hardwareType],
			Slots:   1,
		})
	}
	return l.schedule.AutoscaleProblem(all, maxWait, now)
}
