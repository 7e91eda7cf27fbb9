package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/long"
)

// The cameras are more than one batch of package history.
func TestOneOfManyCamerasGetsItsAlertAndItsHistory(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(fmt.Appendf(nil, sorterSpace, ""), nil, nil)

	const cameras = 12_000
	date := func(daysAgo int) string { return time.Now().UTC().AddDate(0, 0, -daysAgo).Format(time.DateOnly) }
	row := `"example":"%d.jpg","correct":%t,"captured_at":%q,"captured_by":%q`
	c.postRows("sorter@1", "field", cameras, func(i int) string {
		return fmt.Sprintf(row, i, true, date(1), fmt.Sprint("camera-", i))
	})
	for daysAgo, failures := range map[int]int{4: 10, 3: 10, 2: 10, 1: 120} {
		c.postRows("sorter@1", "field", 200, func(i int) string {
			return fmt.Sprintf(row, i, i >= failures, date(daysAgo), "gate")
		})
	}
	wantSummary(t, c.awaitRules(api.RuleFailures)[0], "from gate, up from 5.0%")
	c.wantHistory("sorter", api.HistoryOptions{CapturedBy: "camera-9999"}, "1.00 of 1")

	if _, err := c.client.ModelHistory(c.ctx, "sorter", api.HistoryOptions{CapturedBy: "none"}); len(fmt.Sprint(err)) > 1000 {
		t.Errorf("the error lists all cameras: %.2000v", err)
	}
}

// An evaluation keeps only its largest cells, so a slice of two factors needs its rows.
func TestTheHistoryOfASliceCountsRareCellsToo(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	levels := strings.Join(lists.Tabulate(50, func(i int) string { return fmt.Sprint("l", i) }), ", ")
	c.put(fmt.Appendf(nil, "{name: parts, factors: [{name: x, levels: [%s]}, {name: y, levels: [%[1]s]}]}", levels), nil, nil)

	post := func(model, more string, isCorrect bool) {
		c.postRows(model, "field", 5000, func(i int) string {
			return fmt.Sprintf(`"example":"%d","scenario":{"x":"l%d","y":"l%d"},"correct":%t%s`,
				i, i%50, i/50%50, isCorrect || i < 2500, more)
		})
	}
	post("sealed@1", "", false)
	_, err := c.client.SealModel(c.ctx, "sealed", "1", 5000)
	noError(t, err)
	post("dated@1", `,"captured_at":"2026-01-01"`, false)
	post("dated@2", `,"captured_at":"2026-01-01"`, true) // the day stays the first version's

	for _, line := range []string{"sealed", "dated"} {
		c.wantHistory(line, api.HistoryOptions{Where: []string{"x=l7"}}, "0.50 of 100")
		for y := range 5 {
			c.wantHistory(line, api.HistoryOptions{Where: []string{"x=l7", fmt.Sprint("y=l", y)}}, "0.50 of 2")
		}
	}
}
