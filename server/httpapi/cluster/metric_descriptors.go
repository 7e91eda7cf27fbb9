package cluster

import "github.com/prometheus/client_golang/prometheus"

// Hone's own metrics. docs/metrics.md is generated from them.
var (
	nodeInfoMetric = newMetric("hone_node_info", prometheus.GaugeValue, everyNode,
		"Always 1. The labels are the node's name and build version.", "node", "version")
	leadingMetric = newMetric("hone_leading", prometheus.GaugeValue, everyNode,
		"1 if the node is the leader, otherwise 0.")
	sequenceMetric = newMetric("hone_sequence", prometheus.GaugeValue, everyNode,
		"Sequence number of the latest change in the node's replicated state.")
	viewSequenceMetric = newMetric("hone_view_sequence", prometheus.GaugeValue, everyNode,
		"Sequence number of the latest change that SQL queries on the node can see.")
	responsesMetric = newMetric("hone_http_responses_total", prometheus.CounterValue, everyNode,
		"Total number of HTTP responses, by status code.", "code")
	nodeBytesMetric = newMetric("hone_node_bytes", prometheus.GaugeValue, everyNode,
		"Size of the files in the node's data directory, by kind: raft, analytics or cache.", "kind")
	diskFreeMetric = newMetric("hone_disk_free_bytes", prometheus.GaugeValue, everyNode,
		"Available space on the file system of the node's data directory.")
	diskCapacityMetric = newMetric("hone_disk_capacity_bytes", prometheus.GaugeValue, everyNode,
		"Size of the file system of the node's data directory.")
	lakeFreeMetric = newMetric("hone_lake_free_bytes", prometheus.GaugeValue, everyNode,
		"Available space on the file system of the lake. A bucket has no such metric.")
	lakeCapacityMetric = newMetric("hone_lake_capacity_bytes", prometheus.GaugeValue, everyNode,
		"Size of the file system of the lake.")
	nodeFailingMetric = newMetric("hone_node_failing", prometheus.GaugeValue, everyNode,
		"1 if a part of the node fails, otherwise 0, by part: view (it or its copy for SQL cannot be updated), disk or lake (less than 64 MiB are free), ownership (another copy of the data directory has used the lake).", "part")
	lakeBytesMetric = newMetric("hone_lake_bytes", prometheus.GaugeValue, leaderOnly,
		"Size of the lake's files, by folder.", "kind")
	nodesMetric = newMetric("hone_nodes", prometheus.GaugeValue, leaderOnly,
		"Number of nodes in the cluster.")
	failureToleranceMetric = newMetric("hone_failure_tolerance", prometheus.GaugeValue, leaderOnly,
		"Number of nodes that may fail now without loss of the quorum.")
	jobFailingMetric = newMetric("hone_maintenance_failing", prometheus.GaugeValue, leaderOnly,
		"1 if the last run of a scheduled task failed, otherwise 0, by task: snapshot or gc.", "task")
	refusalsMetric = newMetric("hone_access_refusals_total", prometheus.CounterValue, everyNode,
		"Total number of requests that were refused for their token, role or owner, or would be without --log-only, by reason.", "reason")
	campaignsMetric = newMetric("hone_campaigns", prometheus.GaugeValue, leaderOnly,
		"Number of campaigns, by state: running, paused, done, done_short or closed.", "state")
	campaignsHaltedMetric = newMetric("hone_campaigns_halted", prometheus.GaugeValue, leaderOnly,
		"Number of campaigns that make no progress although no user paused them: the stalled ones, and those paused because of their gates.")
	campaignStalledMetric = newMetric("hone_campaign_stalled", prometheus.GaugeValue, leaderOnly,
		"1 for each campaign that makes no progress, by cause: workers, gates, step, units, rate_limit, unknown, or paused (by Hone).", "campaign", "cause")
	samplesOwedMetric = newMetric("hone_samples_owed", prometheus.GaugeValue, leaderOnly,
		"Backlog: number of uncommitted samples in the open rounds of running campaigns, by generator.", "generator")
	samplesCommittedMetric = newMetric("hone_samples_committed", prometheus.GaugeValue, leaderOnly,
		"Number of committed samples. It decreases when samples are withdrawn.")
	samplesRejectedMetric = newMetric("hone_samples_rejected_total", prometheus.CounterValue, leaderOnly,
		"Total number of samples that gates rejected.")
	stagedBytesMetric = newMetric("hone_staged_bytes", prometheus.GaugeValue, leaderOnly,
		"Size of the delivered samples that await a verdict, for each running campaign.", "campaign")
	stagingFullMetric = newMetric("hone_campaigns_staging_full", prometheus.GaugeValue, leaderOnly,
		"Number of campaigns that lease no units because they have reached --staging-limit.")
	deliveredBytesMetric = newMetric("hone_delivered_bytes_total", prometheus.CounterValue, leaderOnly,
		"Total size of the samples delivered to this leader, by upload route: direct (into the lake) or leader.", "route")
	budgetLimitMetric = newMetric("hone_budget_limit", prometheus.GaugeValue, leaderOnly,
		"A budget's limit for the current month or year. The installation's budget has no owner.", "owner", "currency")
	budgetSpentMetric = newMetric("hone_budget_spent", prometheus.GaugeValue, leaderOnly,
		"Money spent of a budget in the current month or year.", "owner", "currency")
	budgetReservedMetric = newMetric("hone_budget_reserved", prometheus.GaugeValue, leaderOnly,
		"Money that a budget's running campaigns are still expected to spend.", "owner", "currency")
	budgetForecastMetric = newMetric("hone_budget_forecast", prometheus.GaugeValue, leaderOnly,
		"Money that is expected to be spent of a budget by the end of the current month or year.", "owner", "currency")
	webhookFailuresMetric = newMetric("hone_webhook_failures_total", prometheus.CounterValue, leaderOnly,
		"Total number of messages that a webhook did not acknowledge, since the node started.", "webhook")
	webhookPendingMetric = newMetric("hone_webhook_pending", prometheus.GaugeValue, leaderOnly,
		"Number of announcements that a webhook has not acknowledged yet.", "webhook")
	workersMetric = newMetric("hone_workers", prometheus.GaugeValue, leaderOnly,
		"Number of connected workers, by health status: sound (healthy), doubted (suspect), held (cordoned), on trial (on probation) or draining.", "standing")
	slotsMetric = newMetric("hone_slots", prometheus.GaugeValue, leaderOnly,
		"Number of units that the connected workers can run concurrently.")
	slotsBusyMetric = newMetric("hone_slots_busy", prometheus.GaugeValue, leaderOnly,
		"Number of units that the connected workers are running.")
	gateMachinesMetric = newMetric("hone_gate_machines", prometheus.GaugeValue, leaderOnly,
		"Number of connected gate machines, by status: sound (healthy), failing, held or draining.", "standing")
	gateSlotsMetric = newMetric("hone_gate_slots", prometheus.GaugeValue, leaderOnly,
		"Number of samples that the active gate machines can judge concurrently.")
	gateSlotsBusyMetric = newMetric("hone_gate_slots_busy", prometheus.GaugeValue, leaderOnly,
		"Number of samples that the active gate machines are judging.")
	gateSlotsWantedMetric = newMetric("hone_gate_slots_wanted", prometheus.GaugeValue, leaderOnly,
		"Number of gate machine slots that would keep up with the workers and drain the queues.")
	gateQueueMetric = newMetric("hone_gate_queue_samples", prometheus.GaugeValue, leaderOnly,
		"Number of samples that wait for gates or are being judged.")
	gateChecksMetric = newMetric("hone_gate_second_opinions_total", prometheus.CounterValue, leaderOnly,
		"Total number of samples that a second judge checked for a gate machine, since the node started.")
	gateDisputesMetric = newMetric("hone_gate_disputes_total", prometheus.CounterValue, leaderOnly,
		"Total number of times that a second judge disagreed with a gate machine, since the node started.")
)

// reporter says which nodes report a metric.
type reporter string

const (
	everyNode  reporter = "every node"
	leaderOnly reporter = "the leader"
)

// metric describes a Prometheus metric. A [prometheus.Desc] has no type, and does not expose its fields.
type metric struct {
	name, help string
	kind       prometheus.ValueType
	reporter   reporter
	labels     []string
	desc       *prometheus.Desc
}

// allMetrics has every metric that newMetric has returned, in order.
var allMetrics []metric

func newMetric(name string, kind prometheus.ValueType, reportedBy reporter, help string, labels ...string) metric {
	m := metric{name: name, help: help, kind: kind, reporter: reportedBy, labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	allMetrics = append(allMetrics, m)
	return m
}

// emit sends one value of the metric, with a value for each of its labels.
func (m metric) emit(out chan<- prometheus.Metric, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(m.desc, m.kind, value, labels...)
}
