package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/server/httpapi/route"
)

// absentWorkers returns the workers that are not connected, and that were lost or are held, sorted by name. It may
// include gate machines that a user has held. A follower returns none, since it does not know which are connected.
func absentWorkers(s *state.State, l *coordinator.Leadership) []api.AbsentWorker {
	if l == nil {
		return nil
	}

	absent := map[string]api.AbsentWorker{}
	addHold := func(name string, at int64, why string) {
		if _, connected := l.Worker(name); !connected {
			absent[name] = api.AbsentWorker{Name: name, Held: route.ToSecond(time.UnixMicro(at)), Why: why}
		}
	}
	for _, h := range s.Holds() {
		if h.Gate == "" && h.Until > time.Now().UnixMicro() {
			addHold(h.Worker, h.At, h.Reason)
		}
	}
	for _, w := range s.SteeredWorkers() { // a user's hold replaces an automatic one
		if w.To == state.WorkerHeld {
			addHold(w.Name, w.At, strings.Trim(w.Author+": "+w.Reason, ": "))
		}
	}

	for _, lost := range l.LostWorkers() {
		w := absent[lost.Name]
		w.Name = lost.Name
		w.Lost = route.ToSecond(lost.At)
		absent[lost.Name] = w
	}
	return lists.Map(lists.SortedKeys(absent), func(name string) api.AbsentWorker { return absent[name] })
}

// listAbsent is like absentWorkers, but omits the connected gate machines.
func (c *routes) listAbsent(ctx context.Context) (absent []api.AbsentWorker) {
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) { absent = absentWorkers(s, l) })
	pool, hasPool := c.Gates.(route.GatePool)
	if !hasPool || len(absent) == 0 {
		return absent
	}

	machines := pool.Describe(c.Coordinator.GateQueues()).Pool.Machines
	return slices.DeleteFunc(absent, func(w api.AbsentWorker) bool {
		return slices.ContainsFunc(machines, func(m api.GateMachine) bool { return m.Name == w.Name })
	})
}
