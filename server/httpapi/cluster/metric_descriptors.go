package cluster

import "github.com/prometheus/client_golang/prometheus"

// Hone's own metrics. docs/metrics.md is generated from them.
var (
	nodeInfoMetric = everyNode.gauge("hone_node_info",
		"Always 1. The labels are the node's name and build version.", "node", "version")
	leadingMetric = everyNode.gauge("hone_leading",
		"1 if the node is the leader, otherwise 0.")
	sequenceMetric = everyNode.gauge("hone_sequence",
		"Sequence number of the latest change in the node's replicated state.")
	viewSequenceMetric = everyNode.gauge("hone_view_sequence",
		"Sequence number of the latest change that SQL queries on the node can see.")
	responsesMetric = everyNode.counter("hone_http_responses_total",
		"Total number of HTTP responses, by status code.", "code")
	nodeBytesMetric = everyNode.gauge("hone_node_bytes",
		"Size of the files in the node's data directory, by kind: raft, analytics or cache.", "kind")
	diskFreeMetric = everyNode.gauge("hone_disk_free_bytes",
		"Available space on the file system of the node's data directory.")
	diskCapacityMetric = everyNode.gauge("hone_disk_capacity_bytes",
		"Size of the file system of the node's data directory.")
	lakeFreeMetric = everyNode.gauge("hone_lake_free_bytes",
		"Available space on the file system of the lake. A bucket has no such metric.")
	lakeCapacityMetric = everyNode.gauge("hone_lake_capacity_bytes",
		"Size of the file system of the lake.")
	nodeFailingMetric = everyNode.gauge("hone_node_failing",
		"1 if a part of the node fails, otherwise 0, by part: view (it or its copy for SQL cannot be updated), disk or lake (less than 64 MiB are free), ownership (another copy of the data directory has used the lake), store (the object store is unavailable), objects (the lake has lost one), backups (they have stopped).",
		"part")
	lakeBytesMetric = leaderOnly.gauge("hone_lake_bytes",
		"Size of the lake's files, by folder.", "kind")
	nodesMetric = leaderOnly.gauge("hone_nodes",
		"Number of nodes in the cluster.")
	failureToleranceMetric = leaderOnly.gauge("hone_failure_tolerance",
		"Number of nodes that may fail now without loss of the quorum.")
	jobFailingMetric = leaderOnly.gauge("hone_maintenance_failing",
		"1 if the last run of a scheduled task failed, otherwise 0, by task: snapshot or gc.", "task")
	refusalsMetric = everyNode.counter("hone_access_refusals_total",
		"Total number of requests that were refused for their token, role or owner, or would be without --log-only, by reason.",
		"reason")
	campaignsMetric = leaderOnly.gauge("hone_campaigns",
		"Number of campaigns, by state: running, paused, done, done_short or closed.", "state")
	campaignsHaltedMetric = leaderOnly.gauge("hone_campaigns_halted",
		"Number of campaigns that make no progress although no user paused them: the stalled ones, and those paused because of their gates.")
	campaignStalledMetric = leaderOnly.gauge("hone_campaign_stalled",
		"1 for each campaign that makes no progress, by cause: workers, gates, step, units, rate_limit, unknown, or paused (by Hone).",
		"campaign", "cause")
	alertsMetric = leaderOnly.gauge("hone_alerts",
		"Number of open alerts on models and deployment, by rule. The label model_line is empty for drift and photographs.",
		"rule", "space", "model_line")
	samplesOwedMetric = leaderOnly.gauge("hone_samples_owed",
		"Backlog: number of uncommitted samples in the open rounds of running campaigns, by generator.", "generator")
	samplesCommittedMetric = leaderOnly.gauge("hone_samples_committed",
		"Number of committed samples. It decreases when samples are withdrawn.")
	samplesRejectedMetric = leaderOnly.counter("hone_samples_rejected_total",
		"Total number of samples that gates rejected.")
	stagedBytesMetric = leaderOnly.gauge("hone_staged_bytes",
		"Size of the delivered samples that await a judgement, for each running campaign.", "campaign")
	stagingFullMetric = leaderOnly.gauge("hone_campaigns_staging_full",
		"Number of campaigns that lease no units because they have reached --staging-limit.")
	deliveredBytesMetric = leaderOnly.counter("hone_delivered_bytes_total",
		"Total size of the samples delivered to this leader, by upload route: direct (into the lake) or leader.",
		"route")
	budgetLimitMetric = leaderOnly.gauge("hone_budget_limit",
		"A budget's limit for the current month or year. The installation's budget has no owner.", "owner", "currency")
	budgetSpentMetric = leaderOnly.gauge("hone_budget_spent",
		"Money spent of a budget in the current month or year.", "owner", "currency")
	budgetReservedMetric = leaderOnly.gauge("hone_budget_reserved",
		"Money that a budget's running campaigns are still expected to spend.", "owner", "currency")
	budgetForecastMetric = leaderOnly.gauge("hone_budget_forecast",
		"Money that is expected to be spent of a budget by the end of the current month or year.", "owner", "currency")
	webhookFailuresMetric = leaderOnly.counter("hone_webhook_failures_total",
		"Total number of messages that a webhook did not acknowledge, since the node started.", "webhook")
	webhookPendingMetric = leaderOnly.gauge("hone_webhook_pending",
		"Number of announcements that a webhook has not acknowledged yet.", "webhook")
	workersMetric = leaderOnly.gauge("hone_workers",
		"Number of connected workers, by health status: sound (healthy), doubted (suspect), held (cordoned), on trial (on probation) or draining.",
		"standing")
	slotsMetric = leaderOnly.gauge("hone_slots",
		"Number of units that the connected workers can run concurrently.")
	slotsBusyMetric = leaderOnly.gauge("hone_slots_busy",
		"Number of units that the connected workers are running.")
	slotTimeMetric = leaderOnly.counter("hone_slot_seconds_total",
		"Seconds of each connected worker's slots, by state: generating, loading, waiting_for_work, waiting_for_encoding or waiting_for_uploads.",
		"worker", "state")
	gateMachinesMetric = leaderOnly.gauge("hone_gate_machines",
		"Number of connected gate machines, by status: sound (healthy), failing, held or draining.", "standing")
	gateSlotsMetric = leaderOnly.gauge("hone_gate_slots",
		"Number of samples that the active gate machines can judge concurrently.")
	gateSlotsBusyMetric = leaderOnly.gauge("hone_gate_slots_busy",
		"Number of samples that the active gate machines are judging.")
	gateSlotsWantedMetric = leaderOnly.gauge("hone_gate_slots_wanted",
		"Number of gate machine slots that would keep up with the workers and drain the queues.")
	gateQueueMetric = leaderOnly.gauge("hone_gate_queue_samples",
		"Number of samples that wait for gates or are being judged.")
	gateChecksMetric = leaderOnly.counter("hone_gate_second_opinions_total",
		"Total number of samples that a second judge checked for a gate machine, since the node started.")
	gateDisputesMetric = leaderOnly.counter("hone_gate_disputes_total",
		"Total number of times that a second judge disagreed with a gate machine, since the node started.")
)

// reporter says which nodes report a metric.
type reporter string

const (
	everyNode  reporter = "every node"
	leaderOnly reporter = "the leader"
)

// Metric describes a Prometheus metric. A [prometheus.Desc] has no type, and does not expose its fields.
type Metric struct {
	Name, Help string
	Kind       prometheus.ValueType
	ReportedBy string
	Labels     []string
	desc       *prometheus.Desc
}

// AllMetrics has every metric that newMetric has returned, in order.
var AllMetrics []Metric

func (r reporter) gauge(name, help string, labels ...string) Metric {
	return newMetric(name, prometheus.GaugeValue, r, help, labels...)
}

func (r reporter) counter(name, help string, labels ...string) Metric {
	return newMetric(name, prometheus.CounterValue, r, help, labels...)
}

func newMetric(name string, kind prometheus.ValueType, reportedBy reporter, help string, labels ...string) Metric {
	m := Metric{
		Name:       name,
		Help:       help,
		Kind:       kind,
		ReportedBy: string(reportedBy),
		Labels:     labels,
		desc:       prometheus.NewDesc(name, help, labels, nil),
	}
	AllMetrics = append(AllMetrics, m)
	return m
}

// emit sends one value of the metric, with a value for each of its labels.
func (m Metric) emit(out chan<- prometheus.Metric, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(m.desc, m.Kind, value, labels...)
}

// emitEach sends the values of a metric that has one label, by the label's value. The registry sorts them.
func (m Metric) emitEach(out chan<- prometheus.Metric, values map[string]float64) {
	for label, value := range values {
		m.emit(out, value, label)
	}
}
