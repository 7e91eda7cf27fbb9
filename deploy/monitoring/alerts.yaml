# Prometheus alert rules for one Hone cluster whose nodes are scraped as job "hone". For several clusters, give each its
# own job name and a copy of this file. `promtool test rules alerts_test.yaml` tests them.
#
# Only the leader reports on campaigns, workers and budgets. The rules aggregate the instance label away, so that a
# failover does not restart an alert's timer.
groups:
  - name: hone-cluster
    rules:
      - alert: HoneNoLeader
        expr: sum(hone_leading{job="hone"}) < 1 or absent(hone_leading{job="hone"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader, so it accepts no writes and leases no work.
          remedy: Start a quorum of nodes, and check the network between them.
      - alert: HoneNodeDown
        expr: up{job="hone"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          remedy: Check the node's log, and the token that Prometheus sends.
      - alert: HoneNoFailureTolerance
        expr: max(hone_failure_tolerance{job="hone"}) < 1 and max(hone_nodes{job="hone"}) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster loses its quorum if one more node fails.
          remedy: hone cluster status
      - alert: HoneDiskAlmostFull
        expr: hone_disk_free_bytes{job="hone"} / hone_disk_capacity_bytes{job="hone"} < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The data disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          remedy: hone status shows the usage by kind; hone lake gc deletes unreferenced objects.
      - alert: HoneLakeAlmostFull
        expr: min(hone_lake_free_bytes{job="hone"} / hone_lake_capacity_bytes{job="hone"}) < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of the lake has {{ $value | humanizePercentage }} free.
          remedy: hone lake gc deletes unreferenced objects.
      - alert: HoneNodeFailing
        expr: hone_node_failing{job="hone"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The part {{ $labels.part }} of {{ $labels.instance }} fails.
          remedy: hone status names the cause. Check the node's free space and its access to the lake.
      - alert: HoneMaintenanceFailing
        expr: max by (task) (hone_maintenance_failing{job="hone"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The scheduled task {{ $labels.task }} keeps failing.
          remedy: The leader's log has the cause.
      - alert: HoneViewLagging
        expr: hone_sequence{job="hone"} - hone_view_sequence{job="hone"} > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Queries on {{ $labels.instance }} lag {{ $value }} changes behind the state.
          remedy: Check the node's CPU, memory and access to the lake.
      - alert: HoneServerErrors
        expr: sum(rate(hone_http_responses_total{job="hone", code="500"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Requests keep failing with status 500.
          remedy: Search the nodes' logs for "a request failed".
      - alert: HoneAccessRefusals
        expr: sum(rate(hone_access_refusals_total{job="hone"}[5m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: More than one request per second is refused for its token or role.
          remedy: The nodes' logs sum the refusals by source; hone token list shows expired tokens.

  - name: hone-work
    rules:
      - alert: HoneCampaignStalled
        expr: max(hone_campaigns_halted{job="hone"}) > 0
        for: 20m # longer than an autoscaler needs to start the first worker
        labels: {severity: warning}
        annotations:
          summary: A campaign makes no progress.
          remedy: hone status names the campaign and the cause.
      - alert: HoneGatesSaturated
        expr: max(hone_campaigns_staging_full{job="hone"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Workers are idle because the gates do not keep up.
          remedy: Add gate machines with hone gate work.
      - alert: HoneWorkerHeld
        expr: max(hone_workers{job="hone", standing="held"}) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: A worker is held, and gets no work.
          remedy: hone worker list
      - alert: HoneGateMachineHeld
        expr: max(hone_gate_machines{job="hone", standing="held"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A gate machine is held, and judges no samples.
          remedy: hone gate list
      - alert: HoneBudgetAlmostSpent
        expr: max by (owner) (hone_budget_spent{job="hone"} / hone_budget_limit{job="hone"}) >= 0.8
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.owner "The installation" }} has spent {{ $value | humanizePercentage }} of its budget.'
          remedy: hone budget list
      - alert: HoneModelAlert
        expr: max by (rule, space, model_line) (hone_alerts{job="hone"}) > 0
        labels: {severity: warning}
        annotations:
          summary: The rule {{ $labels.rule }} has raised an alert in the space {{ $labels.space }}.
          remedy: hone status
      - alert: HoneWebhookFailing
        expr: max by (webhook) (hone_webhook_pending{job="hone"}) > 0 and sum by (webhook) (increase(hone_webhook_failures_total{job="hone"}[30m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The webhook {{ $labels.webhook }} does not acknowledge its messages.
          remedy: The leader's log has its response.
