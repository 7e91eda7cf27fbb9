package integration

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"hone/cmd/cli"
	"hone/cmd/cli/cmdutil"
	"hone/coordinator/fleet"
)

const smallFleet = `
pools: [{name: a, count: 2, price: 1}, {name: b, count: 0}]
generators: [{name: g, seconds: 1}]
campaigns: [{name: c, generator: g, samples: 1000, deadline: 5m}]
what_if: [{name: twice, more: {a: 2}}]
`

func simulateFleet(t *testing.T, document string, more ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = cli.Run(t.Context(), append([]string{"hone", "fleet", "simulate", "-"}, more...), strings.NewReader(document), &out, &err)
	return code, out.String(), err.String()
}

// The variants from the file and from the command line are shown beside the unchanged fleet.
func TestFleetSimulate(t *testing.T) {
	code, text, problem := simulateFleet(t, smallFleet, "--more", "a=-1,b=3", "--output", "json")
	var got []fleet.Result
	if err := json.Unmarshal([]byte(text), &got); code != cmdutil.ExitOK || err != nil || len(got) != 3 {
		t.Fatalf("exit code %d, %v: %s%s", code, err, text, problem)
	}

	for i, want := range []struct {
		name string
		late bool
	}{{"as it is", true}, {"twice", false}, {"a=-1,b=3", false}} {
		if got[i].Name != want.name || got[i].Campaigns[0].Late != want.late || got[i].Missed > 0 != want.late {
			t.Errorf("%+v; want %+v", got[i], want)
		}
	}

	code, text, _ = simulateFleet(t, smallFleet)
	for _, want := range []string{"as it is", "twice", "1 of 1", "0 of 1", "LATE", "█", "of 4", "CPU is not counted"} {
		if code != cmdutil.ExitOK || !strings.Contains(text, want) {
			t.Errorf("exit code %d, no %q in\n%s", code, want, text)
		}
	}
	if _, text, _ := simulateFleet(t, smallFleet+"gates: {seconds: 7.2}"); !strings.Contains(text, "need 2.0 CPU hours") {
		t.Errorf("with gates:\n%s", text)
	}
}

func TestFleetSimulateRefuses(t *testing.T) {
	for _, c := range []struct {
		document string
		more     string
		code     int
		want     string
	}{
		{smallFleet, "a", cmdutil.ExitUsage, `--more "a" is not POOL=N`},
		{smallFleet, "h100=2", cmdutil.ExitUsage, `there is no pool "h100"`},
		{smallFleet, "a=-3", cmdutil.ExitUsage, "the pool has 2 GPUs, so 3 cannot be removed"},
		{smallFleet, "a=-2", cmdutil.ExitUsage, "the suitable pools have no GPUs"},
		{strings.Replace(smallFleet, "count: 2", "count: two", 1), "a=1", cmdutil.ExitFailure, `-:2:26: pools[0].count: a whole number is expected, not "two"`},
		{strings.Replace(smallFleet, "1000", "1000000000", 1), "a=1", cmdutil.ExitFailure, "more cards, or fewer samples"},
	} {
		if code, _, problem := simulateFleet(t, c.document, "--more", c.more); code != c.code || !strings.Contains(problem, c.want) {
			t.Errorf("--more %s: exit code %d, %s; want %d, %s", c.more, code, problem, c.code, c.want)
		}
	}
}
