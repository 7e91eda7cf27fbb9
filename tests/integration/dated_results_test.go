package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/long"
)

// postRows posts n outcomes to the space parts. row returns the members of each row's JSON object.
func (c *crew) postRows(model, set string, n int, row func(i int) string) {
	c.t.Helper()
	body := strings.Join(lists.Tabulate(n, func(i int) string { return "{" + row(i) + "}\n" }), "")
	options := api.OutcomesOptions{Space: "parts", Model: model, EvalSet: set, ContentType: "application/x-ndjson"}
	_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(body))
	noError(c.t, err)
}

func (c *crew) wantHistory(line string, o api.HistoryOptions, want ...string) {
	c.t.Helper()
	h, err := c.client.ModelHistory(c.ctx, line, o)
	noError(c.t, err)
	got := lists.Map(h.Points, func(p api.HistoryPoint) string { return fmt.Sprintf("%.2f of %d", p.Accuracy, p.Rows) })
	if !slices.Equal(got, want) {
		c.t.Errorf("the history of %s with %+v is %q, want %q", line, o, got, want)
	}
}

func TestEachCameraOfAnUnsealedVersionIsWatchedDayByDay(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(fmt.Appendf(nil, sorterSpace, ", failure_limits: [{slice: {label: k1}, at_most: 0.3}]"), nil, nil)

	today := time.Now().UTC()
	date := func(daysAgo int) string { return today.AddDate(0, 0, -daysAgo).Format(time.DateOnly) }
	post := func(model, camera string, daysAgo, failures int) {
		c.postRows(model, "field", 200, func(i int) string {
			return fmt.Sprintf(`"example":"%d.jpg","label":"k%d","correct":%t,"captured_at":%q,"captured_by":%q`,
				i, i%2, i >= failures, date(daysAgo), camera)
		})
	}

	// The bad day arrives first. All days and cameras use the same file names.
	post("sorter@1", "gate's", 1, 120)
	for daysAgo := 2; daysAgo <= 4; daysAgo++ {
		post("sorter@1", "gate's", daysAgo, 4)
		post("sorter@1", "yard", daysAgo, 40)
	}
	alerts := c.awaitRules(api.RuleFailures, api.RuleLimit)
	wantSummary(t, alerts[1], "with label=k1", "above the limit")
	wantSummary(t, alerts[0], "Since "+date(1), "from gate's, up from 2.0%")
	gate := api.HistoryOptions{CapturedBy: "gate's"}
	c.wantHistory("sorter", gate, "0.98 of 200", "0.98 of 200", "0.98 of 200", "0.40 of 200")

	// Corrected labels end the alerts.
	post("sorter@1", "gate's", 1, 6)
	c.awaitRules()

	// A further version on the same examples changes no night, and is compared with the first.
	post("sorter@2", "gate's", 1, 100)
	wantSummary(t, c.awaitRules(api.RuleVersion)[0], "100 failures instead of 6 on the same 200")
	c.wantHistory("sorter", gate, "0.98 of 200", "0.98 of 200", "0.98 of 200", "0.97 of 200")

	// The night stays the first version's when that is corrected again.
	post("sorter@1", "gate's", 1, 8)
	c.wantHistory("sorter", gate, "0.98 of 200", "0.98 of 200", "0.98 of 200", "0.96 of 200")
}

func TestGrowingSetsMetricsAndTotalsAreWatched(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(fmt.Appendf(nil, sorterSpace, ", tasks: [{name: segment, verdict: dice, metrics: [{name: dice, better: higher}]}]"), nil, nil)
	evaluate := func(line string, version int, set string, n int, row func(i int) string) {
		c.postRows(fmt.Sprint(line, "@", version), set, n, row)
		_, err := c.client.SealModel(c.ctx, line, fmt.Sprint(version), int64(n))
		noError(t, err)
	}

	for night := range 6 {
		evaluate("growing", night, fmt.Sprint("answers@", night+1), 400+20*night, func(i int) string {
			return fmt.Sprintf(`"example":"%d.jpg","correct":%t`, i, i%20 > 0 && i < 480)
		})
	}
	wantSummary(t, c.awaitRules(api.RuleFailures)[0], "100.0% (20 of 20) of the newly added real examples")

	means := []float64{.9, .9, .9, .9, .9, .5}
	for night, mean := range means {
		evaluate("single", night, fmt.Sprint("field-", night), 50, func(i int) string {
			return fmt.Sprintf(`"example":"%d.jpg","dice":%v`, i, mean+.1*float64(i%2)-.05)
		})
	}
	for night, mean := range means {
		evaluate("total", night, "test", 2, func(i int) string { return fmt.Sprintf(`"label":"k%d","dice":%v`, i, mean) })
	}
	alerts := c.awaitRules(api.RuleFailures, api.RuleFailures, api.RuleFailures)
	wantSummary(t, alerts[1], "has 0.5 as its mean dice", "down from 0.9")
	wantSummary(t, alerts[2], "has 0.5 as its dice", "down from 0.9")
	c.expect("model history single", 0, "Real dice of single", "5 50 0.5 ", "alert: failures")

	// Version 1 is an import of an older model's results, and version 3 is worse than version 2.
	onDays := func(version string, dice float64, days ...int) {
		c.postRows("paired@"+version, "test", 40, func(i int) string {
			return fmt.Sprintf(`"example":"%d.jpg","dice":%v,"captured_at":"2024-03-0%d"`, i/2, dice, days[i%2])
		})
	}
	onDays("2", .9, 2, 3)
	onDays("1", .4, 1, 2)
	onDays("3", .6, 2, 3)
	alerts = c.awaitRules(api.RuleFailures, api.RuleVersion, api.RuleFailures, api.RuleFailures) // ordered by model line
	wantSummary(t, alerts[1], "than version 2: its mean dice is 0.6 instead of 0.9 on the same 40")
}
