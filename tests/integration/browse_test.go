package integration

import (
	"encoding/json"
	"fmt"
	"image/png"
	"net/http"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// checkDashboardRoutes compares the summaries of the finished campaign three, and of the empty campaign none, with what
// SQL counts. It shares the server of TestReportOfAServer.
func checkDashboardRoutes(t *testing.T, c *crew) {
	count := func(where string) int64 {
		t.Helper()
		table, err := c.client.SQL(c.ctx, "SELECT count(*) FROM shapes.samples WHERE campaign = 'three' AND "+where, 0)
		var n int64
		if err == nil {
			_, err = fmt.Sscan(fmt.Sprint(table.Rows[0][0]), &n)
		}
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	day := api.Selection{Where: []string{"light=day"}}
	inDay := count("light = 'day'")

	rates, err := c.client.Rates(c.ctx, "three", api.RatesOptions{By: "light"})
	if err != nil || len(rates.Series) != 5 || rates.Series[3].Level != "day" {
		t.Fatalf("%+v, %v", rates, err)
	}
	var sum int64
	for _, n := range rates.Series[3].Samples {
		sum += n
	}
	if sum != inDay {
		t.Errorf("the rates have %d samples by day, not %d", sum, inDay)
	}
	if gates, err := c.client.PassRates(c.ctx, "three", day); err != nil || len(gates.Gates) != 3 ||
		gates.Gates[0].Attempts != inDay+gates.Gates[0].Rejected+gates.Gates[1].Rejected {
		t.Errorf("of %d samples by day: %+v, %v", inDay, gates, err)
	}

	coverage, err := c.client.Coverage(c.ctx, "three", api.CoverageOptions{Rows: "light", Columns: "shape"})
	if err != nil {
		t.Fatal(err)
	}
	// In the space, 30 % of the scenarios are by day and 20 % show a disc.
	if cell := coverage.Cells[3][0]; cell.Made != count("split = 'train' AND light = 'day' AND shape = 'disc'") || cell.Target < 25 || cell.Target > 29 ||
		cell.Remaining != max(0, cell.Target-cell.Made) || cell.Pending+cell.Short != 0 {
		t.Errorf("discs by day: %+v", cell)
	}

	var listed []api.ListedSample
	for filter := (api.SampleFilter{Selection: day, Limit: 200}); ; {
		page, err := c.client.ListSamples(c.ctx, "three", filter)
		if err != nil || page.Matching != inDay {
			t.Fatalf("%d of %d match, %v", page.Matching, inDay, err)
		}
		if listed, filter.After = append(listed, page.Samples...), page.Next; page.Next == "" {
			break
		}
	}
	names := map[string]bool{}
	for _, s := range listed {
		names[s.Sample] = s.Levels["light"] == "day"
	}
	if len(names) != int(inDay) || len(listed) != int(inDay) || listed[0].Round != rounds || !names[listed[0].Sample] {
		t.Errorf("the pages have %d samples, %d distinct, of %d; the first is %+v", len(listed), len(names), inDay, listed[0])
	}
	if item, err := c.client.ReviewItem(c.ctx, "three", listed[0].Sample); err != nil || item.Digest != listed[0].Digest {
		t.Errorf("%s is not the name of %s: %v", listed[0].Sample, listed[0].Digest, err)
	}
	thumbnail, err := http.Get(c.server + "/v1/samples/" + listed[0].Digest.String() + "/thumbnail")
	if err != nil {
		t.Fatal(err)
	}
	defer thumbnail.Body.Close()
	kind := thumbnail.Header.Get("Content-Type")
	if config, err := png.DecodeConfig(thumbnail.Body); err != nil || kind != "image/png" || config.Width != 16 {
		t.Errorf("thumbnail: %s, %v", kind, err)
	}

	// Three of four real examples by day fail on a model that is also evaluated on synthetic ones.
	rows := "example,light,origin,correct\na,day,real,false\nb,day,real,false\nc,day,real,false\nd,day,real,true\ne,low,real,true\nf,day,synthetic,true\n"
	posted, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "shapes", Model: "three@three.9", EvalSet: "field", ContentType: api.CSV}, strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	day.AtLeast = posted.Sequence
	accuracy, err := c.client.Accuracy(c.ctx, "three", api.AccuracyOptions{Selection: day})
	if err != nil || len(accuracy.Slices) != 2 || accuracy.Model != "three@three.9" || !slices.Contains(accuracy.Exams, "field") {
		t.Fatalf("%+v, %v", accuracy, err)
	}
	if all := accuracy.Slices[0]; len(all.Campaign) != rounds || all.Campaign[rounds-1].Rows != 200 || all.Campaign[rounds-1].Round != rounds || all.Real.Rate != .6 {
		t.Errorf("overall: %+v, real %+v", all, all.Real)
	}
	if in := accuracy.Slices[1]; in.Real.Rate != .75 || in.Synthetic.Rate != 0 || in.Synthetic.Rows != 1 {
		t.Errorf("by day: real %+v, synthetic %+v", in.Real, in.Synthetic)
	}

	// A campaign without samples, whose factors and levels need quoting.
	odd := api.Selection{Where: []string{`select=<b>'x'"`}}
	if rates, err := c.client.Rates(c.ctx, "none", api.RatesOptions{Selection: odd}); err != nil || len(rates.Series) != 0 {
		t.Errorf("%+v, %v", rates, err)
	}
	if page, err := c.client.ListSamples(c.ctx, "none", api.SampleFilter{Selection: odd}); err != nil || len(page.Samples) != 0 {
		t.Errorf("%+v, %v", page, err)
	}
	if empty, err := c.client.Coverage(c.ctx, "none", api.CoverageOptions{}); err != nil || empty.Rows == empty.Columns || empty.Cells[0][0].Made != 0 {
		t.Errorf("%+v, %v", empty, err)
	}

	// A withdrawn sample leaves even the cached list at once.
	isListed := func() bool {
		response, err := http.Get(c.server + "/v1/campaigns/three/samples?where=light%3Dday&consistency=stale")
		noError(t, err)
		defer response.Body.Close()
		var page api.SampleList
		noError(t, json.NewDecoder(response.Body).Decode(&page))
		return page.Samples[0].Sample == listed[0].Sample
	}
	wasListed := isListed()
	_, err = c.client.Withdraw(c.ctx, api.Withdraw{Digests: []loop.Digest{listed[0].Digest}, Reason: "blurred"})
	if err != nil || !wasListed || isListed() {
		t.Errorf("listed before: %t; after its withdrawal: %t, %v", wasListed, isListed(), err)
	}
}
