package cluster

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// metrics adds the Prometheus endpoint. Each node reports on itself, and only the leader reports on campaigns and
// workers, so sums over all nodes count nothing twice.
func (c *routes) metrics(to huma.API) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	huma.Register(to, route.Streams(route.Operation(http.MethodGet, "/metrics", "metrics", "Get Prometheus metrics", "Status", api.RoleViewer), "text/plain", "The Prometheus text format"),
		func(ctx context.Context, _ *struct{}) (*huma.StreamResponse, error) {
			own := prometheus.NewRegistry()
			own.MustRegister(collector{c, ctx})
			return &huma.StreamResponse{Body: func(answer huma.Context) {
				r, w := humago.Unwrap(answer)
				promhttp.HandlerFor(prometheus.Gatherers{registry, own}, promhttp.HandlerOpts{}).ServeHTTP(w, r)
			}}, nil
		})
}

// collector is a Prometheus collector that reads all values at scrape time.
type collector struct {
	*routes
	// ctx is that of one scrape. Totals include private campaigns, but labels name only what the caller may see.
	ctx context.Context
}

// Describe implements [prometheus.Collector].
func (g collector) Describe(to chan<- *prometheus.Desc) {
	for _, m := range allMetrics {
		to <- m.desc
	}
}

// Collect implements [prometheus.Collector].
func (g collector) Collect(to chan<- prometheus.Metric) {
	_, leads := g.Coordinator.LeadsSince()
	nodeInfoMetric.emit(to, 1, g.Node.Name(), g.Version)
	leadingMetric.emit(to, map[bool]float64{true: 1}[leads])
	sequenceMetric.emit(to, float64(g.Node.Sequence()))
	viewSequenceMetric.emit(to, float64(g.Queries.Sequence()))
	if g.Responses != nil {
		for status, count := range g.Responses() {
			responsesMetric.emit(to, float64(count), strconv.Itoa(status))
		}
	}
	g.collectDisk(to, leads)
	for part, problem := range g.Problems() {
		nodeFailingMetric.emit(to, map[bool]float64{true: 1}[problem != ""], part)
	}
	if g.Refusals != nil {
		for reason, count := range g.Refusals() {
			refusalsMetric.emit(to, float64(count), reason)
		}
	}
	if !leads {
		return
	}
	for job, failing := range g.Coordinator.FailingJobs() {
		jobFailingMetric.emit(to, map[bool]float64{true: 1}[failing], job)
	}
	if cluster, err := g.Node.Members(); err == nil {
		nodesMetric.emit(to, float64(len(cluster.Members)))
		failureToleranceMetric.emit(to, float64(cluster.Tolerate))
	}

	states, owed := map[string]float64{api.CampaignRunning: 0, api.CampaignPaused: 0}, map[string]float64{}
	var committed, rejected, halted, full float64
	var delivered leader.Delivered
	staged := map[string]float64{}
	g.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		delivered = l.Delivered()
		for _, campaign := range s.Campaigns() {
			states[coordinator.StateOf(s, &campaign)]++
			committed, rejected = committed+float64(campaign.Total.Committed), rejected+float64(campaign.Total.Rejected)
			if campaign.State == state.Running {
				owed[campaign.Campaign.Generator] += float64(campaign.Total.Pending)
			}
			by := l.Obstacles(s, campaign.Campaign)
			if l.Stalled(s, &campaign) != "" {
				halted++
			}
			if by != nil && campaign.State == state.Running {
				if !route.Hidden(g.ctx, s, route.Campaign, campaign.Campaign.Name) {
					staged[campaign.Campaign.Name] = float64(by.Staging.Staged)
				}
				if by.Staging.Full() {
					full++
				}
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(states)) {
		campaignsMetric.emit(to, states[name], name)
	}
	campaignsHaltedMetric.emit(to, halted)
	for _, name := range slices.Sorted(maps.Keys(owed)) {
		samplesOwedMetric.emit(to, owed[name], name)
	}
	samplesCommittedMetric.emit(to, committed)
	samplesRejectedMetric.emit(to, rejected)
	for _, name := range slices.Sorted(maps.Keys(staged)) {
		stagedBytesMetric.emit(to, staged[name], name)
	}
	stagingFullMetric.emit(to, full)
	deliveredBytesMetric.emit(to, float64(delivered.Direct), "direct")
	deliveredBytesMetric.emit(to, float64(delivered.ThroughLeader), "leader")

	standings := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	var slots, busy float64
	for _, w := range g.connected(g.ctx) {
		standings[cmp.Or(w.Standing, healthyLabel)]++
		slots, busy = slots+float64(w.Slots), busy+float64(w.Busy)
	}
	for _, name := range slices.Sorted(maps.Keys(standings)) {
		workersMetric.emit(to, standings[name], name)
	}
	slotsMetric.emit(to, slots)
	slotsBusyMetric.emit(to, busy)
	g.collectGatePool(to)
	g.collectBudgets(to)
}

func (g collector) collectBudgets(to chan<- prometheus.Metric) {
	var budgets []budget.Status
	var webhooks []state.Webhook
	g.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		budgets, webhooks = route.Budgets(g.ctx, s, l), s.Webhooks()
	})
	for _, b := range budgets {
		budgetLimitMetric.emit(to, float64(b.Micros)/1e6, b.Owner, b.Currency)
		budgetSpentMetric.emit(to, float64(b.Spent)/1e6, b.Owner, b.Currency)
		budgetReservedMetric.emit(to, float64(b.Reserved)/1e6, b.Owner, b.Currency)
		budgetForecastMetric.emit(to, float64(b.Forecast)/1e6, b.Owner, b.Currency)
	}
	for _, w := range webhooks {
		status := g.Webhooks.Status(w.Name)
		webhookFailuresMetric.emit(to, float64(status.Failures), w.Name)
		webhookPendingMetric.emit(to, float64(status.Pending), w.Name)
	}
}

func (g collector) collectDisk(to chan<- prometheus.Metric, leads bool) {
	if g.Disk == nil {
		return
	}
	disk := g.Disk()
	if disk == nil {
		return
	}
	for _, use := range disk.Node {
		nodeBytesMetric.emit(to, float64(use.Bytes), use.Kind)
	}
	if disk.Capacity > 0 {
		diskFreeMetric.emit(to, float64(disk.Free))
		diskCapacityMetric.emit(to, float64(disk.Capacity))
	}
	if disk.LakeCapacity > 0 {
		lakeFreeMetric.emit(to, float64(disk.LakeFree))
		lakeCapacityMetric.emit(to, float64(disk.LakeCapacity))
	}
	if leads {
		for _, use := range disk.Lake {
			lakeBytesMetric.emit(to, float64(use.Bytes), use.Kind)
		}
	}
}

func (g collector) collectGatePool(to chan<- prometheus.Metric) {
	var pool api.GatePool
	if gates, ok := g.Gates.(route.GatePool); ok {
		pool = gates.Describe(g.Coordinator.GateQueues()).Pool
	}
	standings := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	for i := range pool.Machines {
		standings[cmp.Or(pool.Machines[i].Standing, healthyLabel)]++
	}
	for _, name := range slices.Sorted(maps.Keys(standings)) {
		gateMachinesMetric.emit(to, standings[name], name)
	}
	gateSlotsMetric.emit(to, float64(pool.Slots))
	gateSlotsBusyMetric.emit(to, float64(pool.Busy))
	gateSlotsWantedMetric.emit(to, float64(pool.Wanted))
	gateQueueMetric.emit(to, float64(pool.Queued))
	gateChecksMetric.emit(to, float64(pool.Checked))
	gateDisputesMetric.emit(to, float64(pool.Disputes))
}

// healthyLabel is the metric label of a healthy worker. The API uses an empty status instead.
const healthyLabel = "sound"
