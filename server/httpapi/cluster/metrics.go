package cluster

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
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
func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range AllMetrics {
		out <- m.desc
	}
}

// Collect implements [prometheus.Collector].
func (c collector) Collect(out chan<- prometheus.Metric) {
	_, leads := c.Coordinator.LeadsSince()

	c.collectNode(out, leads)
	if leads {
		c.collectCampaigns(out)
		c.collectWorkers(out)
		c.collectGatePool(out)
		c.collectBudgetsAndWebhooks(out)
		c.collectAlerts(out)
	}
}

// collectNode reports on the node itself and, if it leads, on its background jobs and the cluster's members.
func (c collector) collectNode(out chan<- prometheus.Metric, leads bool) {
	nodeInfoMetric.emit(out, 1, c.Node.Name(), c.Version)
	leadingMetric.emit(out, float64(lists.OneIf(leads)))
	sequenceMetric.emit(out, float64(c.Node.Sequence()))
	viewSequenceMetric.emit(out, float64(c.Queries.Sequence()))
	if c.Responses != nil {
		for status, count := range c.Responses() {
			responsesMetric.emit(out, float64(count), strconv.Itoa(status))
		}
	}
	c.collectDisk(out, leads)
	for part, problem := range c.Problems() {
		nodeFailingMetric.emit(out, float64(lists.OneIf(problem != "")), part)
	}
	if c.Refusals != nil {
		for reason, count := range c.Refusals() {
			refusalsMetric.emit(out, float64(count), reason)
		}
	}
	if !leads {
		return
	}

	for job, failing := range c.Coordinator.Upkeep().FailingJobs() {
		jobFailingMetric.emit(out, float64(lists.OneIf(failing)), job)
	}
	if cluster, err := c.Node.Members(); err == nil {
		nodesMetric.emit(out, float64(len(cluster.Members)))
		failureToleranceMetric.emit(out, float64(cluster.Tolerate))
	}
}

// collectCampaigns reports the campaigns and their samples.
func (c collector) collectCampaigns(out chan<- prometheus.Metric) {
	// Some labels start at 0, so that their series exist even when nothing has them.
	states := map[string]float64{api.CampaignRunning: 0, api.CampaignPaused: 0}
	backlog := map[string]float64{}
	var committed, rejected, halted, stagingFull float64
	var delivered leader.Delivered
	// These two are keyed by campaign name, so they omit the campaigns that the caller may not see.
	staged := map[string]float64{}
	stallKinds := map[string]string{}
	c.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		// l is nil if the node has just stopped leading, which its methods allow.
		callerState := c.Node.Visible(c.ctx, s)
		delivered = l.Delivered()
		for _, campaign := range s.Campaigns() {
			states[coordinator.StateOf(s, &campaign)]++
			committed += float64(campaign.Total.Committed)
			rejected += float64(campaign.Total.Rejected)
			if campaign.State == state.Running {
				backlog[campaign.Campaign.Generator] += float64(campaign.Total.Pending)
			}

			obstacles := l.Obstacles(s, campaign.Campaign)
			// A campaign with a kind is stalled, and one with a cause also counts as halted. One that Hone has
			// paused, other than for gate rejections, has only a kind.
			kind, cause := l.ClassifyStall(s, &campaign)
			if cause != "" {
				halted++
			}

			visible := !callerState.Hides(route.Campaign, campaign.Campaign.Name)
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
}

// collectWorkers reports the connected workers and their slots.
func (c collector) collectWorkers(out chan<- prometheus.Metric) {
	byStatus := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	var slots, busy float64
	for _, w := range c.connectedWorkers(c.ctx) {
		byStatus[cmp.Or(w.Standing, healthyLabel)]++
		slots += float64(w.Slots)
		busy += float64(w.Busy)
		for activity, seconds := range w.Time.All {
			slotTimeMetric.emit(out, seconds, w.Name, activity)
		}
	}
	workersMetric.emitEach(out, byStatus)
	slotsMetric.emit(out, slots)
	slotsBusyMetric.emit(out, busy)
}

// collectBudgetsAndWebhooks reports both. It converts amounts from millionths of their currency.
func (c collector) collectBudgetsAndWebhooks(out chan<- prometheus.Metric) {
	for _, b := range c.Budgets(c.ctx) {
		budgetLimitMetric.emit(out, float64(b.Micros)/1e6, b.Owner, b.Currency)
		budgetSpentMetric.emit(out, float64(b.Spent)/1e6, b.Owner, b.Currency)
		budgetReservedMetric.emit(out, float64(b.Reserved)/1e6, b.Owner, b.Currency)
		budgetForecastMetric.emit(out, float64(b.Forecast)/1e6, b.Owner, b.Currency)
	}

	var webhooks []state.Webhook
	c.View(c.ctx, func(s *state.State) { webhooks = s.Webhooks() })
	for _, w := range webhooks {
		status := c.Webhooks.Status(w.Name)
		webhookFailuresMetric.emit(out, float64(status.Failures), w.Name)
		webhookPendingMetric.emit(out, float64(status.Pending), w.Name)
	}
}

// collectAlerts counts the open alerts that the caller may see.
func (c collector) collectAlerts(out chan<- prometheus.Metric) {
	open := map[[3]string]float64{}
	c.View(c.ctx, func(s *state.State) {
		for _, a := range s.Alerts() {
			if a.NeedsAttention(time.Now().UnixMicro()) {
				open[[3]string{a.Rule, a.Space, a.ModelLine}]++
			}
		}
	})
	if len(open) == 0 { // the metric exists even then
		open[[3]string{}] = 0
	}
	for labels, count := range open {
		alertsMetric.emit(out, count, labels[:]...)
	}
}

// collectDisk reports the disk usage once it is measured. The lake is shared, so only the leader reports its size.
func (c collector) collectDisk(out chan<- prometheus.Metric, leads bool) {
	if c.Disk == nil {
		return
	}

	disk := c.Disk()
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
func (c collector) collectGatePool(out chan<- prometheus.Metric) {
	var pool api.GatePool
	if gates, ok := c.Gates.(route.GatePool); ok {
		pool = gates.Describe(c.Coordinator.GateQueues()).Pool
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
