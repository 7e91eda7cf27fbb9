package integration

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/tests/await"
	"hone/tests/long"
)

// nightlyLoop is a campaign without a last round, whose generator writes each sample's scenario.
type nightlyLoop struct {
	*crew
	round      int
	observedBy string
}

const (
	nightlyParts = "{name: part, levels: [nut, washer, bolt]}"
	nightlyLight = "{name: light, levels: [low, day]}"
	nightlySpeed = "{name: speed, edges: [0, 10, 20]}"

	scenarioWriter = `import hone

@hone.generator(version="1", outputs=["label.json"])
def make(draft):
    return {"label.json": {**draft.scenario, "noise": draft.rng.random()}}

hone.serve(make)
`
)

func nightlySpace(factors ...string) []byte {
	return []byte("{name: parts, factors: [" + strings.Join(factors, ", ") + "]}")
}

func startNightlyLoop(t *testing.T, keys string) *nightlyLoop {
	t.Helper()
	n := &nightlyLoop{crew: newCrew(t, patient(t))}
	script := n.data("generator.py")
	if err := os.WriteFile(script, []byte(scenarioWriter), 0o600); err != nil {
		t.Fatal(err)
	}
	source, _ := filepath.Abs("../../python/src")
	n.commands["worker"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "work", "--server", n.server, "--data", n.data("worker"),
			"--generator-cmd", "parts=env PYTHONPATH="+source+" python3 "+script)
	}

	n.start("server", "worker")
	n.put(nightlySpace(nightlyParts, nightlyLight, nightlySpeed), []string{"{name: small, minimum_rows: 200}"}, []string{
		"{name: c, space: parts, policy: small, generator: parts, seed: 1, samples_per_round: 60, quota_by: part, " +
			"learn_from: [{model_line: net}], " + keys + "}",
	})
	if !strings.Contains(keys, "decide: propose") {
		n.awaitRound()
	}
	return n
}

func (n *nightlyLoop) awaitRound() {
	n.t.Helper()
	n.round++
	n.await(fmt.Sprint("round ", n.round), func() error {
		round, err := n.client.Round(n.ctx, "c", n.round, 2*time.Second)
		return await.That(err == nil && round.State == api.RoundPublished, err, round)
	})
}

func (n *nightlyLoop) changeSpace(factors ...string) {
	n.t.Helper()
	if _, err := n.client.PutSpace(n.ctx, nightlySpace(factors...)); err != nil {
		n.t.Fatal(err)
	}
}

// post posts 400 real outcomes of the round's model. Half have the first scenario and mostly fail.
func (n *nightlyLoop) post(failing, passing string) (warning string) {
	n.t.Helper()
	var rows strings.Builder
	for i := range 200 {
		fmt.Fprintf(&rows, `{"example": "a%d", "scenario": {%s}, "correct": %v}`+"\n", i, failing, i%3 == 0)
		fmt.Fprintf(&rows, `{"example": "b%d", "scenario": {%s}, "correct": %v}`+"\n", i, passing, i%50 > 0)
	}
	options := api.OutcomesOptions{Space: "parts", Model: fmt.Sprint("net@", n.round), EvalSet: fmt.Sprint("field@", n.round)}
	options.ObservedBy = n.observedBy
	posted, err := n.client.PostOutcomes(n.ctx, options, strings.NewReader(rows.String()))
	if err != nil {
		n.t.Fatal(err)
	}
	return posted.Warning
}

func (n *nightlyLoop) seal() (warning string) {
	n.t.Helper()
	model, err := n.client.SealModel(n.ctx, "net", fmt.Sprint(n.round), 400)
	if err != nil {
		n.t.Fatal(err)
	}
	return model.Warning
}

// night posts a model that fails in low light, and waits for the next round.
func (n *nightlyLoop) night() {
	n.t.Helper()
	n.post(`"light": "low"`, `"light": "day"`)
	if warning := n.seal(); warning != "" {
		n.t.Errorf("round %d: %s", n.round, warning)
	}
	n.awaitRound()
}

func (n *nightlyLoop) wantRows(query, want string) {
	n.t.Helper()
	table, err := n.client.SQL(n.ctx, query, n.look("c").Sequence)
	if got := fmt.Sprint(table.Rows); err != nil || got != want {
		n.t.Errorf("%s: got %s, %v; want %s", query, got, err, want)
	}
}

// count returns how many samples of a dataset version have each value of a factor.
func (n *nightlyLoop) count(version int, factor string) map[any]int {
	n.t.Helper()
	_, rows, err := n.client.Rows(n.ctx, "c", version, 0)
	if err != nil {
		n.t.Fatal(err)
	}
	counts := map[any]int{}
	for row, err := range rows {
		if err != nil {
			n.t.Fatal(err)
		}
		counts[row.Scenario[factor]]++
	}
	return counts
}

// readEverything runs the commands, and loads the pages, that combine several rounds.
func (n *nightlyLoop) readEverything() {
	n.t.Helper()
	for _, command := range []string{
		"campaign show c", "round preview c", "round explain c 2", "campaign forecast c", "gaps c", "dataset show c",
		"dataset diff c@1 c", "report c --to " + n.data("report.html"),
	} {
		n.expect(command, 0)
	}
	for _, path := range []string{
		"/v1/campaigns/c/coverage", "/v1/campaigns/c/accuracy", "/v1/campaigns/c/samples", "/v1/campaigns/c/review",
		"/v1/campaigns/c/pass-rates", "/v1/campaigns/c/rounds/2/suspects", "/campaigns/c", "/campaigns/c/decisions",
		"/datasets/c/2", "/datasets/c.eval/1", "/models/net@1",
	} {
		request, _ := http.NewRequestWithContext(n.ctx, http.MethodGet, n.server+path, nil)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			n.t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			n.t.Errorf("%s: %s: %.300s", path, response.Status, body)
		}
	}
}

func TestACampaignOutlivesItsSpaceC47(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n := startNightlyLoop(t, "evaluation: {pinned: [{slice: {light: low}, count: 5}]}")
	n.night()

	// Screws appear in deployment and fail, before the space has them.
	if warning := n.post(`"part": "screw"`, `"part": "nut"`); !strings.Contains(warning, `no level for part="screw"`) {
		t.Errorf("got the warning %q", warning)
	}
	lens := "{name: lens, levels: [clean, smudged], earlier: clean}"
	n.changeSpace(lens, "{name: speed, edges: [5, 15, 30]}", "{name: dust, levels: [none, some]}", nightlyLight,
		"{name: item, was: part, levels: [screw, nut, washer, bolt], retired: [bolt]}")
	n.expect("campaign show c", 0, "uses parts@2 from its next round on")
	n.expect("round preview c", 0, "screw")
	n.seal()
	n.awaitRound()

	checkTables := func() {
		n.wantRows("SELECT DISTINCT round FROM components WHERE slice = 'item=screw' AND signal = 'failing_slices' AND round <= 3", "[[3]]")
		n.wantRows("SELECT count(*) FROM parts.outcomes WHERE item = 'screw'", "[[200]]")
		n.wantRows("SELECT DISTINCT lens, dust FROM parts.samples WHERE round < 3", "[[clean <nil>]]")
		n.wantRows("SELECT count(*) FROM parts.samples WHERE round = 3 AND item = 'bolt'", "[[0]]")
		n.wantRows("SELECT DISTINCT light FROM parts.samples WHERE split <> 'train'", "[[low]]")
	}
	checkTables()
	if lenses, dust := n.count(3, "lens"), n.count(3, "dust"); lenses["clean"] <= 120 || dust[nil] != 120 {
		t.Errorf("got %v and %v, want the 120 earlier samples to be clean, with unknown dust", lenses, dust)
	}
	n.expect("dataset export c@3 --format files --to "+n.data("files"), 0)
	if classes, err := os.ReadFile(n.data("files/classes.tsv")); !strings.Contains(string(classes), "screw") {
		t.Errorf("the renamed quota_by gives no classes: %.100s, %v", classes, err)
	}
	if speeds := n.count(3, "speed"); speeds[nil] > 0 {
		t.Errorf("%d samples have lost a speed that is now out of range", speeds[nil])
	}
	n.readEverything()

	// A replacement belongs to its own round, and gets the earlier level too.
	for row, err := range n.client.Manifest(n.ctx, "c", 1) {
		if err == nil && row.Component == 0 && row.Index == 0 {
			n.expect("sample withdraw --reason blurred "+row.Digest.String(), 0)
		}
	}
	n.awaitCampaign("c", "the replacement", func(now api.Campaign) bool { return now.Committed == 180 })
	n.wantRows("SELECT round, item, lens FROM parts.samples WHERE attempt > 0", "[[1 nut clean]]")

	// Retired samples leave the later versions on request, also across a crash.
	n.expect("campaign space c parts --retired-samples drop", 0)
	n.kill("server")
	n.start("server")
	n.night()
	checkTables()
	if got := [3]int{n.count(2, "part")["bolt"], n.count(3, "item")["bolt"], n.count(4, "item")["bolt"]}; got != [3]int{40, 40, 0} {
		t.Errorf("versions 2 to 4 have %v bolts, want 40, 40 and 0", got)
	}

	// A version that contradicts the campaign does not stop it.
	n.changeSpace("{name: item, levels: [nut, washer]}", "{name: light, levels: [day, dusk]}")
	n.expect("status", 0, "Campaign c stays on parts@2", "light=low")
	n.night()

	// The first factors return, and with them the bolts.
	n.changeSpace("{name: part, was: item, levels: [nut, washer, bolt]}", nightlyLight, nightlySpeed)
	n.expect("campaign space c parts", 0, "parts@4")
	n.readEverything()
	n.night()
	if parts := n.count(6, "part"); parts["bolt"] <= 40 || parts["screw"] > 0 {
		t.Errorf("got %v, want the earlier bolts and new ones, and no screws", parts)
	}
	n.replays("c", 6)
	n.check()
}

func TestACampaignRunsUntilItGetsALastRoundC46(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n := startNightlyLoop(t, "first_samples: 90, follow_deployment: false")
	n.changeSpace(nightlyParts, nightlyLight)
	n.night()
	n.expect("campaign show c", 0, "round 2 (no last round; 60 samples in each)",
		"stays on parts@1. To move it: hone campaign space c parts@2")

	n.expect("campaign extend c --samples-per-round 30", 0)
	n.night()
	n.expect("campaign extend c --rounds +2", 0, "round 3 of 5")
	n.night()
	n.night()
	n.post(`"light": "low"`, `"light": "day"`)
	if warning := n.seal(); !strings.Contains(warning, "Campaign c has ended with its last round, 5") {
		t.Errorf("got the warning %q", warning)
	}

	n.expect("campaign extend c --samples-per-round 12", 0, "no last round")
	n.awaitRound()
	n.wantRows("SELECT count(*) FROM parts.samples GROUP BY round ORDER BY round", "[[90] [60] [30] [30] [30] [12]]")
	n.check()
}

func TestMoreMoneyContinuesACampaignThatItsLimitHasEnded(t *testing.T) {
	long.Large(t)
	t.Parallel()
	n := startNightlyLoop(t, "price: {gpu_hour: 1}, money: 1000")
	n.expect("campaign extend c --money 0.000000001", 0)
	n.post(`"light": "low"`, `"light": "day"`)
	n.seal()
	n.awaitCampaign("c", "the end", func(now api.Campaign) bool { return now.State == api.CampaignDone })

	n.expect("campaign extend c --money 1000", 0, "no last round")
	n.awaitRound()
	n.check()
}

func TestAnObservedLevelCountsOnceTheSpaceHasIt(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n := startNightlyLoop(t, "")
	n.observedBy = "camera"
	n.post(`"light": "fog"`, `"light": "day"`)

	renamed := "{name: part, levels: [{name: hexnut, was: nut}, {name: bolt}]}"
	put, err := n.client.PutSpace(n.ctx, nightlySpace(renamed, "{name: lux, was: light, levels: [low, day, fog]}"))
	if err != nil || !strings.Contains(put.Warning, "part=nut, now hexnut") {
		t.Errorf("got the warning %q, %v", put.Warning, err)
	}
	n.seal()
	n.awaitRound()

	n.expect("round explain c 2", 0, "lux=fog 33.3% 50.0%")
	if warning := n.post(`"part": "nut"`, `"part": "bolt"`); warning != "" {
		t.Errorf("a level's former name gave the warning %q", warning)
	}
	n.expect("dataset diff c@1 c@2", 0, "part=washer 33.3% 16.7%", "part=hexnut 33.3% 41.7%")
	n.check()
}

func TestAWaitingProposalFollowsTheSpaceAndKeepsThePolicysPins(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n := startNightlyLoop(t, "decide: propose")
	n.expect("policy pin small --where light=low --share 0.2 --reason nights", 0)
	n.expect("campaign policy c small", 0)
	n.awaitCampaign("c", "a proposal", func(now api.Campaign) bool { return now.Proposal != nil })

	n.changeSpace("{name: part, levels: [nut, bolt], retired: [bolt]}", "{name: light, levels: [{name: dark, was: low}, day]}")
	n.awaitCampaign("c", "another proposal", func(now api.Campaign) bool { return now.Proposal.Reason == "its space has changed" })
	n.expect("round approve c 1", 0)
	n.awaitRound()

	n.wantRows("SELECT DISTINCT part FROM parts.samples", "[[nut]]")
	n.expect("round explain c 1", 0, "light=dark")
	n.check()
}
