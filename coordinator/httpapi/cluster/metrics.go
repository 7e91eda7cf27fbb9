package cluster

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/httpapi/campaigns"
	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
)

// metrics adds the Prometheus endpoint. Each node reports on itself, and only the leader reports on campaigns and
// workers, so sums over all nodes count nothing twice.
func (c *routes) metrics(to huma.API) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), gauges{c})
	page := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	huma.Register(to, route.Streams(route.Operation(http.MethodGet, "/metrics", "metrics", "Get Prometheus metrics", "Status"), "text/plain", "The Prometheus text format"),
		func(context.Context, *struct{}) (*huma.StreamResponse, error) {
			return &huma.StreamResponse{Body: func(answer huma.Context) {
				r, w := humago.Unwrap(answer)
				page.ServeHTTP(w, r)
			}}, nil
		})
}

// gauges is a Prometheus collector that reads all values at scrape time.
type gauges struct{ *routes }

// Describe sends no descriptors, because the set of metrics depends on whether the node leads.
func (g gauges) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (g gauges) Collect(to chan<- prometheus.Metric) {
	emit := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) { // name, value, name, value
		var names, values []string
		for pair := range slices.Chunk(labels, 2) {
			names, values = append(names, pair[0]), append(values, pair[1])
		}
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc("hone_"+name, help, names, nil), kind, value, values...)
	}
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	_, leads := g.Coordinator.LeadsSince()
	emit(gauge, "node_info", "The node's name and version.", 1, "node", g.Node.Name(), "version", g.Version)
	emit(gauge, "leading", "1 on the leader, and 0 on other nodes.", map[bool]float64{true: 1}[leads])
	emit(gauge, "sequence", "The latest sequence in the node's catalogue.", float64(g.Node.Sequence()))
	emit(gauge, "view_sequence", "The sequence up to which queries reflect all changes.", float64(g.Queries.Sequence()))
	if !leads {
		return
	}

	states, owed := map[string]float64{api.CampaignRunning: 0, api.CampaignPaused: 0}, map[string]float64{}
	var committed, rejected, halted float64
	g.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		for _, campaign := range s.Campaigns() {
			states[coordinator.StateOf(s, &campaign)]++
			committed, rejected = committed+float64(campaign.Total.Committed), rejected+float64(campaign.Total.Rejected)
			if campaign.State == state.Running {
				owed[campaign.Campaign.Generator] += float64(campaign.Total.Pending)
			}
			if campaigns.WhyHalted(&campaign, l.Obstacles(s, campaign.Campaign)) != "" {
				halted++
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(states)) {
		emit(gauge, "campaigns", "Campaigns, by state.", states[name], "state", name)
	}
	emit(gauge, "campaigns_halted", "Campaigns that are stalled although no user paused them. hone campaign show says why.", halted)
	for _, name := range slices.Sorted(maps.Keys(owed)) {
		emit(gauge, "samples_owed", "Outstanding samples in the open rounds of running campaigns, by generator.", owed[name], "generator", name)
	}
	emit(gauge, "samples_committed", "Committed samples. Decreases when samples are withdrawn.", committed)
	emit(counter, "samples_rejected_total", "Samples rejected by gates.", rejected)

	standings := map[string]float64{healthyLabel: 0, state.WorkerHeld.String(): 0}
	var slots, busy float64
	for _, w := range g.connected() {
		standings[cmp.Or(w.Standing, healthyLabel)]++
		slots, busy = slots+float64(w.Slots), busy+float64(w.Busy)
	}
	for _, name := range slices.Sorted(maps.Keys(standings)) {
		emit(gauge, "workers", "Connected workers, by health status.", standings[name], "standing", name)
	}
	emit(gauge, "slots", "Units that the connected workers can run concurrently.", slots)
	emit(gauge, "slots_busy", "Units in progress.", busy)
}

// healthyLabel is the metric label of a healthy worker. The API uses an empty status instead.
const healthyLabel = "sound"
