package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

type fleetQuery struct {
	api.ListQuery
	Only string `query:"only" enum:"unhealthy,idle" doc:"Only the workers that the total of this name counts"`
}

func (c *routes) registerFleet(to huma.API) {
	route.Add(to, c, c.listWorkers,
		route.Get("/v1/fleet", "list-workers",
			"List the connected workers, worst first", "Status", api.RoleViewer),
		"q searches names, hardware types, pools and generators. The sort keys are health, name, rate, rejected and",
		"temperature. By health, held workers come first; then those with a GPU problem, on trial, doubted and",
		"draining; then those with many rejections.")

	route.Add(to, c, c.showWorker,
		route.Get("/v1/workers/{name}", "show-worker",
			"Get a worker that is connected, held or lost", "Status", api.RoleViewer))
}

// workerKeys are the sort keys of a worker.
type workerKeys struct {
	name                 string
	severity, maxCelsius int
	rate, rejected       float64
}

var workerOrders = route.SortKeys[workerKeys]{
	"name":        route.By(func(k workerKeys) string { return k.name }),
	"health":      route.By(func(k workerKeys) int { return -k.severity }),
	"rate":        route.By(func(k workerKeys) float64 { return k.rate }),
	"rejected":    route.By(func(k workerKeys) float64 { return k.rejected }),
	"temperature": route.By(func(k workerKeys) int { return k.maxCelsius }),
}

// Severities order workers by health; higher is worse. 0 to 10 are rejection rates in steps of 10%, which are coarse so
// that the order of healthy workers is stable. A worker with one of the higher severities counts as unhealthy.
const (
	severityDraining = 11 + iota // it is being taken out of service
	severityDoubted              // its results are suspect
	severityOnTrial              // it is on probation
	severityGPU                  // api.GPUProblem reports a problem with one of its GPUs
	severityHeld                 // it is cordoned, and gets no work
)

// severityByStanding is keyed by a worker's standing: leader.Worker.Health, or Standing in the API. That of a worker
// in good standing is "".
var severityByStanding = map[string]int{
	"draining": severityDraining,
	"doubted":  severityDoubted,
	"on trial": severityOnTrial,
	"held":     severityHeld,
}

func keysOf(w *leader.Worker, now time.Time) workerKeys {
	k := workerKeys{
		name:     w.Name,
		rate:     w.Throughput(now),
		rejected: float64(w.Rejected) / float64(max(1, w.Rejected+w.Committed)),
	}
	k.severity = max(int(10*k.rejected), severityByStanding[w.Health])
	for i := range w.GPUs {
		k.maxCelsius = max(k.maxCelsius, w.GPUs[i].Celsius)
		if api.GPUProblem(&w.GPUs[i]) != "" {
			k.severity = max(k.severity, severityGPU)
		}
	}
	return k
}

// listWorkers returns a page of the connected workers, and the totals of all.
func (c *routes) listWorkers(ctx context.Context, in *fleetQuery) (api.Fleet, error) {
	page, err := route.NewPage(in.ListQuery, "health", workerOrders)
	if err != nil {
		return api.Fleet{}, err
	}

	out := api.Fleet{Workers: []api.FleetWorker{}, Absent: c.listAbsent(ctx)}
	for _, w := range out.Absent {
		out.Totals.Lost += lists.OneIf(w.Lost != "")
	}

	now := time.Now()
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		if l == nil { // this node does not lead, so no workers are connected to it
			return
		}

		// The totals cover all workers. The page has only those that match the filter and the search.
		var busyPercentSum, reportingGPUs int
		for w := range l.EachWorker() {
			keys := keysOf(w, now)
			totals := &out.Totals
			unhealthy := keys.severity >= severityDraining
			idle := w.LeasedUnits == 0

			totals.Workers++
			totals.Unhealthy += lists.OneIf(unhealthy)
			totals.Idle += lists.OneIf(idle)
			totals.Rate += keys.rate
			totals.Slots += w.Slots
			totals.Busy += min(w.LeasedUnits, w.Slots)
			totals.GPUs += len(w.GPUs)
			addSlotTime(&totals.Time, &w.SlotTime)
			for _, gpu := range w.GPUs {
				if gpu.Busy >= 0 { // a negative value means unknown
					busyPercentSum += gpu.Busy
					reportingGPUs++
				}
			}

			passesFilter := true
			switch in.Only {
			case api.WorkersUnhealthy:
				passesFilter = unhealthy
			case api.WorkersIdle:
				passesFilter = idle
			}
			matchesSearch := page.Matches(w.Name, w.Type, w.Pool.Name) ||
				slices.ContainsFunc(w.Generators, func(g loop.Generator) bool { return page.Matches(g.Name) })
			if passesFilter && matchesSearch {
				page.Add(keys)
			}
		}

		if reportingGPUs > 0 {
			out.Totals.Utilisation = new(float64(busyPercentSum) / float64(100*reportingGPUs))
		}

		out.Total = page.Total
		idleReasons := lazyIdleReasons(s, l)
		for _, keys := range page.Entries() {
			w, _ := l.Worker(keys.name)
			out.Workers = append(out.Workers, fleetWorker(&w, l, idleReasons))
		}
	})

	return out, nil
}

func addSlotTime(total, t *loop.SlotTime) {
	total.Generating += t.Generating
	total.Loading += t.Loading
	total.Work += t.Work
	total.Encoding += t.Encoding
	total.Uploads += t.Uploads
}

func (c *routes) showWorker(ctx context.Context, in *route.Named) (api.FleetWorker, error) {
	w, connected := c.worker(ctx, in.Name)
	if !connected && w.Standing == "" && w.Lost == "" {
		return api.FleetWorker{}, loop.NotFound("worker", "no worker %q is connected", in.Name)
	}
	return w.FleetWorker, nil
}

func fleetWorker(w *leader.Worker, l *coordinator.Leadership, idleReasons func() []idleReason) api.FleetWorker {
	out := api.FleetWorker{
		Worker:    describeWorker(w, idleReasons),
		Connected: route.ToSecond(w.Since),
		Recent:    w.Throughput(time.Now()),
	}
	for _, g := range l.LoadedGenerators(w.Name) {
		out.Loaded = append(out.Loaded, g.Name+"@"+g.Version)
	}
	return out
}
