package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// tuner types commands beside a server.
type tuner struct{ *crew }

// file writes a file, and returns its path.
func (c tuner) file(name, text string) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// types runs a command, checks its exit code and parts of its output, and returns that output on one line.
func (c tuner) types(command string, wantCode int, want ...string) string {
	c.t.Helper()
	code, text := c.hone(strings.Fields(command)...)
	flat := strings.Join(strings.Fields(text), " ")
	if code != wantCode {
		c.t.Errorf("hone %s: exit code %d, want %d\n%s", command, code, wantCode, text)
	}
	for _, part := range want {
		if !strings.Contains(flat, part) {
			c.t.Errorf("hone %s prints\n%s\nwithout %q", command, text, part)
		}
	}
	return flat
}

// hasCap checks the setting shares.cap of a campaign's policy.
func (c tuner) hasCap(campaign, want string) {
	c.t.Helper()
	shown, err := c.client.Campaign(c.ctx, campaign)
	if err != nil {
		c.t.Fatal(err)
	}
	c.types("policy show "+shown.Policy, 0, " cap: "+want+" ")
}

func TestAnEditedFileChangesNoOtherCampaignC52(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := tuner{newCrew(t, patient(t))}
	c.start("server")
	c.put(shapes.SpaceDocument, nil, nil)
	campaign := func(name, policy string) string {
		return c.file(name+".yaml", fmt.Sprintf(
			"{name: %s, policy: %s, space: shapes, generator: shapes, samples: 20, rounds: 2, learn_from: [{model_line: %[1]s}]}",
			name, policy))
	}
	careful := c.file("careful.yaml", "name: careful\n")
	bolder := c.file("bolder.yaml", "name: careful\nshares: {cap: 0.3}\n")
	boldest := c.file("boldest.yaml", "name: careful\nshares: {cap: 0.4}\n")
	c.types("policy put "+careful, 0)

	experiment := fmt.Sprintf("experiment create %s --arm a=%s --arm b=%s", campaign("trial", "careful"), bolder, boldest)
	c.types(experiment, 0)
	c.types("campaign create "+campaign("own", "bolder.yaml"), 0, "own@1 created")
	c.types("campaign create "+campaign("own", "bolder.yaml"), 0, "own@1 unchanged")
	c.types("campaign create "+campaign("switched", "careful"), 0)
	c.types("campaign policy switched "+boldest, 0)
	c.types("campaign create "+campaign("later", "careful"), 0)
	for name, want := range map[string]string{
		"trial.control": "0.15", "trial.a": "0.3", "trial.b": "0.4", "own": "0.3", "switched": "0.4", "later": "0.15",
	} {
		c.hasCap(name, want)
	}

	// Further seeds get the policies of the first, and an arm's file cannot change between them.
	c.types("policy put "+bolder, 0, "careful@2 created")
	c.types(experiment+" --seeds 2", 0)
	c.hasCap("trial-seed2.control", "0.15")
	c.hasCap("trial-seed2.a", "0.3")
	c.file("boldest.yaml", "name: careful\nshares: {cap: 0.45}\n")
	c.types(experiment+" --seeds 3", 4)

	// Every command takes a file, a name or a version.
	c.types("experiment create "+campaign("old", "careful.yaml")+" --arm new=careful@2", 0)
	c.hasCap("old.control", "0.15")
	c.hasCap("old.new", "0.3")
	c.types("policy show "+boldest, 0, "minimum_rows: 2000", "cap: 0.45 # default: 0.15")
	c.types("policy show careful@1 --text", 0, "name: careful")
	c.types("policy check careful@2", 0, "shares.cap 0.15 0.3")
	c.types("policy diff uniform careful", 0, "KEY uniform careful@2", "strategy uniform hone")
	c.types("policy diff careful@1 careful@2", 0, "shares.cap 0.15 0.3")
	c.types("policy diff "+boldest+" careful@1", 0, "shares.cap 0.45 0.15")
	c.types("policy history "+bolder, 0, "the first")
	c.types("policy pin careful@1 --where light=low --share 10% --reason night", 4)
	c.types("policy put careful@1 --canary 10%", 0, "careful@3 created")
	c.types("policy promote "+bolder, 4)
	c.types("policy promote "+boldest, 3)
	c.types("policy promote careful@3", 0, "careful@4 created")
	c.types("policy rollback careful@2 --reason bolder", 0, "campaign later keeps careful@1, because it is not ahead of version 2")

	// The printed settings are the same policy.
	_, settings := c.hone("policy", "show", "careful")
	c.types("policy put "+c.file("shown.yaml", settings), 0, "careful@5 unchanged")
}

// I4: simulate, explain, round show and SQL have the same signals, shares and failures.
func TestASimulationHasTheWordsAndFiguresOfTheExplanation(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := tuner{newCrew(t, patient(t))}
	c.worker("w1", 2)
	c.start("server", "w1")
	c.put(shapes.SpaceDocument, nil, nil)
	c.types("policy put "+c.file("careful.yaml", "{name: careful, minimum_rows: 200, pins: [{slice: {scale: near}, share: 0.1}]}"), 0)
	c.types("campaign create "+c.file("c.yaml", "{name: c, space: shapes, policy: careful, generator: shapes, seed: 7, "+
		"samples: 400, rounds: 2, evaluation: {target: 600}, learn_from: [{model_line: net}]}"), 0)
	decided := func(n int, state string) {
		c.await(fmt.Sprint("round ", n), func() error {
			round, err := c.client.Round(c.ctx, "c", n, 2*time.Second)
			return await.That(err == nil && round.State == state, err, round)
		})
	}
	decided(1, api.RoundPublished)
	c.types("campaign pause c", 0)

	// The model fails on every second sample in low light.
	table, err := c.client.SQL(c.ctx, "SELECT digest, light = 'low' AND index % 2 = 0 FROM shapes.samples WHERE split = 'evaluation'", 0)
	if err != nil {
		t.Fatal(err)
	}
	var outcomes bytes.Buffer
	for _, row := range table.Rows {
		fmt.Fprintf(&outcomes, "{\"sample\":%q,\"correct\":%t}\n", row[0], row[1] == false)
	}
	options := api.OutcomesOptions{Space: "shapes", Model: "net@1", EvalSet: "c.eval@1"}
	if _, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(outcomes.String())); err != nil {
		t.Fatal(err)
	}
	c.types("model seal net@1 --rows 600", 0)

	simulated := c.types("policy simulate careful --campaign c --rounds 1", 0, "for failing_slices")
	c.types("campaign resume c", 0)
	decided(2, api.RoundPublished)
	explained := c.types("round explain c 2", 0)

	signals := regexp.MustCompile(`Steered by failing_slices .*? the base [0-9.]+%\.`).FindString(explained)
	if signals == "" || strings.Count(simulated, signals) != 2 {
		t.Errorf("the simulation\n%s\nlacks the signals of\n%s", simulated, explained)
	}

	_, counts := c.hone("sql", "--output", "csv", "SELECT count(*) FILTER (NOT correct), count(*) FROM shapes.outcomes WHERE light = 'low'")
	_, counts, _ = strings.Cut(strings.TrimSpace(counts), "\n") // after the header
	failures, rows, _ := strings.Cut(counts, ",")
	c.types("round show c 2", 0, "failing_slices "+rows+" "+failures)
	if fails := failures + " of " + rows; !strings.Contains(simulated, "light=low "+fails) || !strings.Contains(explained, fails) {
		t.Errorf("%s outcomes failed, but the simulation is\n%s\nand the explanation is\n%s", fails, simulated, explained)
	}
}
