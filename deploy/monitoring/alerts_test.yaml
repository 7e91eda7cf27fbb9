# Each alert is tested while it must be quiet, and while it must fire.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a failover is no alert, but a lasting loss of the leader is
    interval: 1m
    input_series:
      - {series: 'hone_leading{job="hone", instance="n1"}', values: 1x4 0x30}
      - {series: 'hone_leading{job="hone", instance="n2"}', values: 0x5 1x9 0x20}
    alert_rule_test:
      - {alertname: HoneNoLeader, eval_time: 7m}
      - alertname: HoneNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The cluster has no leader, so it accepts no writes and leases no work.
              remedy: Start a quorum of nodes, and check the network between them.
  - name: all nodes are gone
    interval: 1m
    input_series:
      - {series: 'hone_leading{job="hone", instance="n1"}', values: 1x4 stale}
    alert_rule_test:
      - {alertname: HoneNoLeader, eval_time: 5m}
      - alertname: HoneNoLeader
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: hone}
            exp_annotations:
              summary: The cluster has no leader, so it accepts no writes and leases no work.
              remedy: Start a quorum of nodes, and check the network between them.
  - name: a restart is no alert
    interval: 1m
    input_series:
      - {series: 'up{job="hone", instance="n1"}', values: 1 0 0 1x6 0x20}
    alert_rule_test:
      - {alertname: HoneNodeDown, eval_time: 3m}
      - alertname: HoneNodeDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: hone, instance: n1}
            exp_annotations:
              summary: Prometheus cannot scrape n1.
              remedy: Check the node's log, and the token that Prometheus sends.
  - name: a single server is no alert, but a degraded cluster is
    interval: 1m
    input_series:
      - {series: 'hone_failure_tolerance{job="hone", instance="n1"}', values: 0x40}
      - {series: 'hone_nodes{job="hone", instance="n1"}', values: 1x19 3x20}
    alert_rule_test:
      - {alertname: HoneNoFailureTolerance, eval_time: 19m}
      - alertname: HoneNoFailureTolerance
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The cluster loses its quorum if one more node fails.
              remedy: hone cluster status
  - name: less than a tenth of the disk is free
    interval: 1m
    input_series:
      - {series: 'hone_disk_free_bytes{job="hone", instance="n1"}', values: 20x19 5x20}
      - {series: 'hone_disk_capacity_bytes{job="hone", instance="n1"}', values: 100x40}
    alert_rule_test:
      - {alertname: HoneDiskAlmostFull, eval_time: 19m}
      - alertname: HoneDiskAlmostFull
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: hone, instance: n1}
            exp_annotations:
              summary: The data disk of n1 has 5% free.
              remedy: hone status shows the usage by kind; hone lake gc deletes unreferenced objects.
  - name: the lake fills up
    interval: 1m
    input_series:
      - {series: 'hone_lake_free_bytes{job="hone", instance="n1"}', values: 20x19 5x20}
      - {series: 'hone_lake_capacity_bytes{job="hone", instance="n1"}', values: 100x40}
    alert_rule_test:
      - {alertname: HoneLakeAlmostFull, eval_time: 19m}
      - alertname: HoneLakeAlmostFull
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The disk of the lake has 5% free.
              remedy: hone lake gc deletes unreferenced objects.
  - name: the view fails briefly, and then for good
    interval: 1m
    input_series:
      - {series: 'hone_node_failing{job="hone", instance="n1", part="view"}', values: 1x3 0 1x20}
    alert_rule_test:
      - {alertname: HoneNodeFailing, eval_time: 7m}
      - alertname: HoneNodeFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: hone, instance: n1, part: view}
            exp_annotations:
              summary: The part view of n1 fails.
              remedy: hone status names the cause. Check the node's free space and its access to the lake.
  - name: snapshots fail, and garbage collection works
    interval: 1m
    input_series:
      - {series: 'hone_maintenance_failing{job="hone", instance="n1", task="snapshot"}', values: 1x40}
      - {series: 'hone_maintenance_failing{job="hone", instance="n1", task="gc"}', values: 0x40}
    alert_rule_test:
      - {alertname: HoneMaintenanceFailing, eval_time: 20m}
      - alertname: HoneMaintenanceFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, task: snapshot}
            exp_annotations:
              summary: The scheduled task snapshot keeps failing.
              remedy: The leader's log has the cause.
  - name: the view stops following the state
    interval: 1m
    input_series:
      - {series: 'hone_sequence{job="hone", instance="n1"}', values: 0+100x40}
      - {series: 'hone_view_sequence{job="hone", instance="n1"}', values: 0x40}
    alert_rule_test:
      - {alertname: HoneViewLagging, eval_time: 15m}
      - alertname: HoneViewLagging
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: hone, instance: n1}
            exp_annotations:
              summary: Queries on n1 lag 3000 changes behind the state.
              remedy: Check the node's CPU, memory and access to the lake.
  - name: one failed request and backpressure are no alert
    interval: 1m
    input_series:
      - {series: 'hone_http_responses_total{job="hone", instance="n1", code="500"}', values: 0 1x28 2+1x20}
      - {series: 'hone_http_responses_total{job="hone", instance="n1", code="503"}', values: 0+50x50}
    alert_rule_test:
      - {alertname: HoneServerErrors, eval_time: 12m}
      - alertname: HoneServerErrors
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Requests keep failing with status 500.
              remedy: Search the nodes' logs for "a request failed".
  - name: a fleet retries with an expired token
    interval: 1m
    input_series:
      - {series: 'hone_access_refusals_total{job="hone", instance="n1", reason="expired"}', values: 0+5x19 100+600x25}
    alert_rule_test:
      - {alertname: HoneAccessRefusals, eval_time: 19m}
      - alertname: HoneAccessRefusals
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: More than one request per second is refused for its token or role.
              remedy: The nodes' logs sum the refusals by source; hone token list shows expired tokens.
  - name: a failover does not restart the timer
    interval: 1m
    input_series:
      - {series: 'hone_campaigns_halted{job="hone", instance="n1"}', values: 1x14 stale}
      - {series: 'hone_campaigns_halted{job="hone", instance="n2"}', values: _x15 1x20}
    alert_rule_test:
      - {alertname: HoneCampaignStalled, eval_time: 15m}
      - alertname: HoneCampaignStalled
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A campaign makes no progress.
              remedy: hone status names the campaign and the cause.
  - name: the staging limit stays reached
    interval: 1m
    input_series:
      - {series: 'hone_campaigns_staging_full{job="hone", instance="n1"}', values: 1x9 0 1x40}
    alert_rule_test:
      - {alertname: HoneGatesSaturated, eval_time: 35m}
      - alertname: HoneGatesSaturated
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Workers are idle because the gates do not keep up.
              remedy: Add gate machines with hone gate work.
  - name: only held workers count
    interval: 1m
    input_series:
      - {series: 'hone_workers{job="hone", instance="n1", standing="sound"}', values: 9x40}
      - {series: 'hone_workers{job="hone", instance="n1", standing="held"}', values: 0x14 1x20}
    alert_rule_test:
      - {alertname: HoneWorkerHeld, eval_time: 14m}
      - alertname: HoneWorkerHeld
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: info}
            exp_annotations:
              summary: A worker is held, and gets no work.
              remedy: hone worker list
  - name: only held gate machines count
    interval: 1m
    input_series:
      - {series: 'hone_gate_machines{job="hone", instance="n1", standing="sound"}', values: 9x40}
      - {series: 'hone_gate_machines{job="hone", instance="n1", standing="held"}', values: 0x14 1x20}
    alert_rule_test:
      - {alertname: HoneGateMachineHeld, eval_time: 14m}
      - alertname: HoneGateMachineHeld
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A gate machine is held, and judges no samples.
              remedy: hone gate list
  - name: an owner's budget
    interval: 1m
    input_series:
      - {series: 'hone_budget_spent{job="hone", instance="n1", owner="vision"}', values: 0+10x10}
      - {series: 'hone_budget_limit{job="hone", instance="n1", owner="vision"}', values: 100x10}
    alert_rule_test:
      - {alertname: HoneBudgetAlmostSpent, eval_time: 7m}
      - alertname: HoneBudgetAlmostSpent
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, owner: vision}
            exp_annotations:
              summary: vision has spent 80% of its budget.
              remedy: hone budget list
  - name: the installation's budget
    interval: 1m
    input_series:
      - {series: 'hone_budget_spent{job="hone", instance="n1"}', values: 0+10x10}
      - {series: 'hone_budget_limit{job="hone", instance="n1"}', values: 100x10}
    alert_rule_test:
      - {alertname: HoneBudgetAlmostSpent, eval_time: 7m}
      - alertname: HoneBudgetAlmostSpent
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The installation has spent 90% of its budget.
              remedy: hone budget list
  - name: a retry that succeeds is no alert
    interval: 1m
    input_series:
      - {series: 'hone_webhook_pending{job="hone", instance="n1", webhook="chat"}', values: 1 1 0x18 1x30}
      - {series: 'hone_webhook_failures_total{job="hone", instance="n1", webhook="chat"}', values: 0 1x19 2+1x30}
    alert_rule_test:
      - {alertname: HoneWebhookFailing, eval_time: 18m}
      - alertname: HoneWebhookFailing
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, webhook: chat}
            exp_annotations:
              summary: The webhook chat does not acknowledge its messages.
              remedy: The leader's log has its response.
  - name: an alert on a model
    interval: 1m
    input_series:
      - {series: 'hone_alerts{job="hone", instance="n1", rule="failures", space="parts", model_line="sorter"}', values: _ 1x5}
    alert_rule_test:
      - {alertname: HoneModelAlert, eval_time: 0m}
      - alertname: HoneModelAlert
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, rule: failures, space: parts, model_line: sorter}
            exp_annotations:
              summary: The rule failures has raised an alert in the space parts.
              remedy: hone status
