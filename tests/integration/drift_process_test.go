package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// Deployment gets dark while a campaign runs: that is posted, seen and approved, and the next
// round follows it, by commands as they are typed.
func TestNextRoundFollowsDeployment(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	hone := c.expect
	document := bytes.Replace(shapes.SpaceDocument, []byte("owner: vision\n"), []byte("owner: vision\napprove: required\n"), 1)
	c.put(bytes.Replace(document, []byte("\nrisks:\n"), []byte("\nrisks:\n  - slice: {light: dusk, occluder_side: left}\n    weight: 2\n    reason: a sleeve is there\n"), 1),
		[]string{"name: plain\nstrategy: target\n"}, []string{"name: c\nspace: shapes\npolicy: plain\ngenerator: shapes\nseed: 7\nsamples: 1000\nrounds: 2\n" +
			"evaluation: {target: 20}\nlearn_from: [{model_line: net}]\nfollow_target: true\n"})
	published := func(n int) {
		t.Helper()
		c.await(fmt.Sprint("round ", n), func() error {
			round, err := c.client.Round(c.ctx, "c", n, 2*time.Second)
			return await.That(err == nil && round.State == api.RoundPublished, err, round)
		})
	}
	published(1)

	field := filepath.Join(c.dir, "field.csv")
	rows := "factor,level,count\nlight,low,1560\nlight,dusk,140\nlight,day,280\nlight,fog,20\nblur,none,800\nblur,soft,560\nblur,strong,320\nblur,motion,320\n"
	if err := os.WriteFile(field, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	// An error has an exit code that differs from those for drift and for no drift.
	hone("space drift shapes", 2)
	hone("space drift shapes --since lately", 2)
	hone("space drift shapes --field "+field+".gone", 2)
	hone("space drift shapes --feild "+field, 2)
	hone("space drift shape --field "+field, 3)
	hone("space drift shapes --field "+field, 1, "light low 13.0% 78.0% +65.0 points", "No drift detected: blur (2,000 observed)", "lacks: light=fog (20)")
	hone("observations push "+field+" --space shapes --source line-2 --until 2025-01-31", 0, "8 rows accepted")
	hone("observations push "+field+" --space shapes --source line-2 --until 2025-01-31", 0, "duplicate")
	hone("space drift shapes --source line-2", 1, "Observed by line-2", "light low 13.0% 78.0% +65.0 points",
		"Follow it: hone space retarget shapes --source line-2")
	hone("space retarget shapes --source line-3", 1)
	hone("space retarget shapes", 0, "+ levels: {low: 0.7", "the space requires approval")
	hone("space show shapes@2", 3)
	hone("space retarget shapes --approve --author ann", 0, "space shapes@2 created")
	hone("space drift shapes", 0, "No drift detected: light")

	// The model of the first round is evaluated, and so the second is decided.
	var outcomes strings.Builder
	for row, err := range c.client.Manifest(c.ctx, "c.eval", 1) {
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&outcomes, "{\"sample\":%q,\"correct\":true}\n", row.Digest)
	}
	if _, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "shapes", Model: "net@1", EvalSet: "c.eval@1"}, strings.NewReader(outcomes.String())); err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.SealModel(c.ctx, "net", "1", 20); err != nil {
		t.Fatal(err)
	}
	published(2)
	hone("campaign show c", 0, "space shapes@2", "space set to shapes@2 by hone (follow_target: the target has moved)")
	hone("round explain c 2", 0, "The target has changed since the previous round (space version 2).", "light: low from 13.0% to 78.")
	answer, err := c.client.SQL(c.ctx, "SELECT count(*) FILTER (light = 'low')::INT FROM shapes.samples WHERE campaign = 'c' AND split = 'train' GROUP BY round ORDER BY round", 0)
	if err != nil || len(answer.Rows) != 2 {
		t.Fatalf("%+v, %v", answer, err)
	}
	var dark [2]int
	for i, row := range answer.Rows {
		fmt.Sscan(fmt.Sprint(row[0]), &dark[i])
	}
	if dark[0] > 100 || dark[1] < 350 {
		t.Errorf("of 500 training samples each, %d and then %d are in the dark", dark[0], dark[1])
	}
	c.replays("c", 2)

	// A user can switch back to the old target, but can change only the target.
	hone("campaign space c shapes@1 --reason summer", 0, "space shapes@1")
	hone("campaign space c parts", 2)

	// Deployment matches the target, and the occluder's side is not observed: no slice with that factor has drifted.
	planned := filepath.Join(c.dir, "planned.csv")
	rows = "light,occlusion,count\n"
	for light, ofLight := range map[string]int{"low": 13, "dusk": 20, "overcast": 20, "day": 30, "glare": 17} {
		for occlusion, both := range map[string]int{"none": 45, "light": 27, "medium": 18, "strong": 10} {
			rows += fmt.Sprintf("%s,%s,%d\n", light, occlusion, ofLight*both)
		}
	}
	if err := os.WriteFile(planned, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	hone("space drift shapes@1 --field "+planned, 0, "No drift detected: light (10,000 observed)")
	hone("observations push "+planned+" --space shapes --source line-9", 0, "20 rows accepted")
	hone("space drift shapes@1 --source line-9", 0, "No drift detected: light (10,000 observed)")
	c.check()
}
