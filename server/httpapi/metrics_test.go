package httpapi_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"hone/server/httpapi/cluster"
)

var update = flag.Bool("update", false, "regenerate docs/metrics.md")

const regenerate = "go test ./server/httpapi -run TestMetricsPage -update"

// TestMetricsPage checks that docs/metrics.md matches the metrics' descriptors.
func TestMetricsPage(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the page lists the process metrics of Linux")
	}

	const page = "../../docs/metrics.md"
	want := metricsPage(t)
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("docs/metrics.md is outdated (%v). Regenerate it and review the diff:\n\t%s", err, regenerate)
	}
}

func metricsPage(t *testing.T) string {
	page := "<!-- Generated from the metrics' descriptors: " + regenerate + ` -->

# Metrics reference

Every server exposes these Prometheus metrics at /metrics. Workers have no metrics endpoint: the leader reports on them.
Because only the leader reports on campaigns and workers, a sum over all nodes counts nothing twice.
See [Metrics and alerts](operations.md#metrics-and-alerts) for a scrape configuration, alert rules and a dashboard.
`

	table := func(title string, rows []string) {
		page += "\n## " + title + "\n\n| name | type | labels | help |\n| --- | --- | --- | --- |\n" + strings.Join(rows, "")
	}
	for _, by := range []string{"every node", "the leader"} {
		var rows []string
		for _, m := range cluster.AllMetrics {
			if m.ReportedBy == by {
				rows = append(rows, metricRow(m.Name, m.Kind.ToDTO().String(), m.Labels, m.Help))
			}
		}
		table("Reported by "+by, rows)
	}

	table("Process (every node)", processRows(t))
	table("Go runtime (every node)", runtimeRows(t))
	return strings.Replace(page, " /metrics.", " `/metrics`.", 1)
}

func metricRow(name, kind string, labels []string, help string) string {
	var quoted []string
	for _, label := range labels {
		quoted = append(quoted, "`"+label+"`")
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, strings.ToLower(kind), strings.Join(quoted, ", "), help)
}

// processRows reads descriptors instead of gathering, because the values that are available depend on the machine's
// /proc. A descriptor has no type, so the type follows from Prometheus's naming convention.
func processRows(t *testing.T) (rows []string) {
	descriptors := make(chan *prometheus.Desc, 100)
	collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}).Describe(descriptors)
	close(descriptors)

	fields := regexp.MustCompile(`fqName: "(\w+)", help: "([^"]+)"`)
	for d := range descriptors {
		found := fields.FindStringSubmatch(d.String())
		if found == nil {
			t.Fatalf("cannot parse %v", d)
		}
		kind := "gauge"
		if strings.HasSuffix(found[1], "_total") {
			kind = "counter"
		}
		rows = append(rows, metricRow(found[1], kind, nil, found[2]))
	}

	slices.Sort(rows)
	return rows
}

// runtimeRows keeps only the first sentence of each help text, because the rest changes with the version of Go.
func runtimeRows(t *testing.T) (rows []string) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range families {
		var labels []string
		for _, label := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, label.GetName())
		}
		help, _, _ := strings.Cut(f.GetHelp(), ". ")
		rows = append(rows, metricRow(f.GetName(), f.GetType().String(), labels, strings.TrimSuffix(help, ".")+"."))
	}
	return rows
}

// TestMonitoringFiles checks that the alert rules and the dashboard use only metrics that exist, and that every alert has
// a test. .ci/deploy runs those tests with promtool.
func TestMonitoringFiles(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile("../../deploy/monitoring/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	alerts, tests := read("alerts.yaml"), read("alerts_test.yaml")
	for _, selector := range regexp.MustCompile(`(hone_\w+)\{([^}]*)`).FindAllStringSubmatch(alerts+tests+read("dashboard.json"), -1) {
		i := slices.IndexFunc(cluster.AllMetrics, func(m cluster.Metric) bool { return m.Name == selector[1] })
		if i < 0 {
			t.Errorf("there is no metric %s", selector[1])
			continue
		}
		for _, label := range regexp.MustCompile(`(\w+)=`).FindAllStringSubmatch(selector[2], -1) {
			if !slices.Contains(append([]string{"job", "instance"}, cluster.AllMetrics[i].Labels...), label[1]) {
				t.Errorf("%s has no label %s", selector[1], label[1])
			}
		}
	}

	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(alerts, -1) {
		if !strings.Contains(tests, "- alertname: "+alert[1]+"\n") {
			t.Errorf("alerts_test.yaml never makes %s fire", alert[1])
		}
	}
}
