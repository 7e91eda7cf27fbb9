package cluster

import (
	"cmp"
	"context"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// registerMetrics adds the Prometheus endpoint. Each node reports on itself, and only the leader reports on campaigns
// and workers, so sums over all nodes count nothing twice.
func (c *routes) registerMetrics(to huma.API) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	o := route.Get("/metrics", "metrics",
		"Get Prometheus metrics", "Status", api.RoleViewer)
	huma.Register(to, route.Streams(o, "text/plain", "The Prometheus text format"),
		func(ctx context.Context, _ *struct{}) (*huma.StreamResponse, error) {
			// Each scrape has a collector of its own, because the labels depend on the caller.
			scrapeRegistry := prometheus.NewRegistry()
			scrapeRegistry.MustRegister(collector{c, ctx})
			return &huma.StreamResponse{Body: func(response huma.Context) {
				r, w := humago.Unwrap(response)
				promhttp.HandlerFor(prometheus.Gatherers{registry, scrapeRegistry}, promhttp.HandlerOpts{}).
					ServeHTTP(w, r)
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
func (g collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range allMetrics {
		out <- m.desc
	}
}

// Collect implements [prometheus.Collector].
func (g collector) Collect(out chan<- prometheus.Metric) {
	_, leads := g.Coordinator.LeadsSince()

	// What every node reports.
	nodeInfoMetric.emit(out, 1, g.Node.Name(), g.Version)
	leadingMetric.emit(out, float64(oneIf(leads)))
	sequenceMetric.emit(out, float64(g.Node.Sequence()))
	viewSequenceMetric.emit(out, float64(g.Queries.Sequence()))
	if g.Responses != nil {
		for status, count := range g.Responses() {
			responsesMetric.emit(out, float64(count), strconv.Itoa(status))
		}
	}
	g.collectDisk(out, leads)
	for part, problem := range g.Problems() {
		nodeFailingMetric.emit(out, float64(oneIf(problem != "")), part)
	}
	if g.Refusals != nil {
		for reason, count := range g.Refusals() {
			refusalsMetric.emit(out, float64(count), reason)
		}
	}

	// Only the leader reports the rest.
	if !leads {
		return
	}

	for job, failing := range g.Coordinator.FailingJobs() {
		jobFailingMetric.emit(out, float64(oneIf(failing)), job)
	}
	if cluster, err := g.Node.Members(); err == nil {
		nodesMetric.emit(out, float64(len(cluster.Members)))
		failureToleranceMetric.emit(out, float64(cluster.Tolerate))
	}

	// Campaigns and their samples. Some labels start at 0, so that their series exist even when nothing has them.
	states := map[string]float64{api.CampaignRunning: 0, api.CampaignPaused: 0}
	backlog := map[string]float64{}
	var committed, rejected, halted, stagingFull float64
	var delivered leader.Delivered
	// These two are keyed by campaign name, so they omit the campaigns that the caller may not see.
	staged := map[string]float64{}
	stallKinds := map[string]string{}
	g.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		view := g.Node.Visible(g.ctx, s)
		delivered = l.Delivered()
		for _, campaign := range s.Campaigns() {
			states[coordinator.StateOf(s, &campaign)]++
			committed += float64(campaign.Total.Committed)
			rejected += float64(campaign.Total.Rejected)
			if campaign.State == state.Running {
				backlog[campaign.Campaign.Generator] += float64(campaign.Total.Pending)
			}

			obstacles := l.Obstacles(s, campaign.Campaign)
			kind, cause := l.ClassifyStall(s, &campaign)
			if cause != "" {
				halted++
			}

			visible := !view.Hides(route.Campaign, campaign.Campaign.Name)
			if kind != "" && visible {
				stallKinds[campaign.Campaign.Name] = kind
			}

			if obstacles != nil && campaign.State == state.Running {
				if visible {
					staged[campaign.Campaign.Name] = float64(obstacles.Staging.Staged)
				}
				if obstacles.Staging.Full() {
					stagingFull++
				}
			}
		}
	})

	campaignsMetric.emitEach(out, states)
	campaignsHaltedMetric.emit(out, halted)
	for name, kind := range stallKinds {
		campaignStalledMetric.emit(out, 1, name, kind)
	}
	samplesOwedMetric.emitEach(out, backlog)
	samplesCommittedMetric.emit(out, committed)
	samplesRejectedMetric.emit(out, rejected)
	stagedBytesMetric.emitEach(out, staged)
	stagingFullMetric.emit(out, stagingFull)
	deliveredBytesMetric.emit(out, float64(delivered.Direct), "direct")
	deliveredBytesMetric.emit(out, float64(delivered.ThroughLeader), "leader")

	// Workers, gate machines and budgets.
	byStatus := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	var slots, busy float64
	for _, w := range g.connectedWorkers(g.ctx) {
		byStatus[cmp.Or(w.Standing, healthyLabel)]++
		slots += float64(w.Slots)
		busy += float64(w.Busy)
	}
	workersMetric.emitEach(out, byStatus)
	slotsMetric.emit(out, slots)
	slotsBusyMetric.emit(out, busy)
	g.collectGatePool(out)
	g.collectBudgets(out)
}

// collectBudgets reports the budgets, converted from millionths of their currency, and the webhooks.
func (g collector) collectBudgets(out chan<- prometheus.Metric) {
	var webhooks []state.Webhook
	g.View(g.ctx, func(s *state.State) { webhooks = s.Webhooks() })
	for _, b := range g.Budgets(g.ctx) {
		budgetLimitMetric.emit(out, float64(b.Micros)/1e6, b.Owner, b.Currency)
		budgetSpentMetric.emit(out, float64(b.Spent)/1e6, b.Owner, b.Currency)
		budgetReservedMetric.emit(out, float64(b.Reserved)/1e6, b.Owner, b.Currency)
		budgetForecastMetric.emit(out, float64(b.Forecast)/1e6, b.Owner, b.Currency)
	}

	for _, w := range webhooks {
		status := g.Webhooks.Status(w.Name)
		webhookFailuresMetric.emit(out, float64(status.Failures), w.Name)
		webhookPendingMetric.emit(out, float64(status.Pending), w.Name)
	}
}

// collectDisk reports the disk usage once it is measured. The lake is shared, so only the leader reports its size.
func (g collector) collectDisk(out chan<- prometheus.Metric, leads bool) {
	if g.Disk == nil {
		return
	}

	disk := g.Disk()
	if disk == nil {
		return
	}

	for _, use := range disk.Node {
		nodeBytesMetric.emit(out, float64(use.Bytes), use.Kind)
	}

	if disk.Capacity > 0 {
		diskFreeMetric.emit(out, float64(disk.Free))
		diskCapacityMetric.emit(out, float64(disk.Capacity))
	}
	if disk.LakeCapacity > 0 {
		lakeFreeMetric.emit(out, float64(disk.LakeFree))
		lakeCapacityMetric.emit(out, float64(disk.LakeCapacity))
	}

	if leads {
		for _, use := range disk.Lake {
			lakeBytesMetric.emit(out, float64(use.Bytes), use.Kind)
		}
	}
}

// collectGatePool reports the gate machines and their load, or zeros if the server has no pool.
func (g collector) collectGatePool(out chan<- prometheus.Metric) {
	var pool api.GatePool
	if gates, ok := g.Gates.(route.GatePool); ok {
		pool = gates.Describe(g.Coordinator.GateQueues()).Pool
	}

	byStatus := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	for _, machine := range pool.Machines {
		byStatus[cmp.Or(machine.Standing, healthyLabel)]++
	}

	gateMachinesMetric.emitEach(out, byStatus)
	gateSlotsMetric.emit(out, float64(pool.Slots))
	gateSlotsBusyMetric.emit(out, float64(pool.Busy))
	gateSlotsWantedMetric.emit(out, float64(pool.Wanted))
	gateQueueMetric.emit(out, float64(pool.Queued))
	gateChecksMetric.emit(out, float64(pool.Checked))
	gateDisputesMetric.emit(out, float64(pool.Disputes))
}

// healthyLabel is the metric label of a healthy worker. The API uses an empty status instead.
const healthyLabel = "sound"
