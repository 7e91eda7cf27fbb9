package integration

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/datacmd"
	"hone/tests/long"
)

// unhurriedGenerator waits for a second before each unit.
const unhurriedGenerator = `while read -r line; do sleep 1; echo "$line"; done | ` + exampleGenerator

// An urgent request for 50 samples goes ahead of an earlier campaign of 3,000: workers finish their current units, and
// then generate the 50.
func TestUrgentMake(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.commands["w1"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "work", "--server", c.server, "--name", "w1", "--slots", "2", "--data", c.data("w1"), "--generator-cmd", "grey="+unhurriedGenerator)
	}
	c.start("server", "w1")
	c.put([]byte(greySpace), []string{eagerPolicy}, []string{"name: large\nspace: parts\npolicy: eager\ngenerator: grey\nsamples: 3000\n"})
	c.awaitCampaign("large", "the large campaign to be under way", func(now api.Campaign) bool { return now.Committed > 0 })
	p := launch(t, c.dir, "make", exec.Command(honeBinary(t), "make", "--server", c.server, "--space", "parts", "--where", "light=low",
		"-n", "50", "--generator", "grey", "--priority", "high", "--output", "json"), nil)
	if code := p.wait(c.ctx, t); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	var result datacmd.MakeResult
	if err := json.Unmarshal([]byte(strings.TrimSpace(p.stdout.String())), &result); err != nil || result.Committed != 50 {
		t.Fatalf("%v: %s", err, p.stdout.String())
	}
	if large := c.look("large"); large.State == api.CampaignDone {
		t.Error("the large campaign was done first")
	}

	rows, err := c.client.SQL(c.ctx, `WITH urgent AS (
			SELECT any_value(decided_at) AS began, max(committed_at) AS ended, sum(millis) / 1000 AS seconds
			FROM parts.samples JOIN rounds USING (campaign, round) WHERE campaign = '`+result.Campaign+`')
		SELECT (SELECT count(*) FROM parts.samples, urgent WHERE campaign = 'large' AND committed_at BETWEEN began AND ended), epoch(ended) - epoch(began), seconds
		FROM urgent`, c.look(result.Campaign).Sequence)
	if err != nil {
		t.Fatal(err)
	}
	var others, took, work float64
	if _, err := fmt.Sscan(strings.Trim(fmt.Sprint(rows.Rows[0]), "[]"), &others, &took, &work); err != nil {
		t.Fatal(err)
	}
	t.Logf("the 50 samples were there after %.1f s, %.1f s of which they took to make; %.0f others came between", took, work, others)
	if others > 500 { // in each of two slots a unit of 50, and some that lie ready
		t.Errorf("%.0f samples of the large campaign came first", others)
	}
}
