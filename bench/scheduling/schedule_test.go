package scheduling

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/bench/measure"
	"hone/coordinator/fleet"
)

// Under every scheduler, a fleet with many failures delivers exactly the requested samples (which Play checks), and
// never beats the lower bound.
func TestContestants(t *testing.T) {
	f, err := badMachines(1)
	if err != nil {
		t.Fatal(err)
	}

	f.Pools = pools(6, 6, 3, .5)
	f.Noise.Straggler, f.Noise.Breaks, f.Noise.Broken = .02, time.Minute, .2
	f.Campaigns[0].Quotas = evenly(20_000, 3)
	least, err := fleet.MakespanBound(f)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range contestants {
		if tally, err := fleet.Simulate(f, c.build(f, .15)); err != nil || tally.End < least {
			t.Errorf("%s: %v after %v; the least is %v", c.name, err, tally.End, least)
		}
	}
}

// Deadlines take the part of a fleet that the scenario says.
func TestPromisedLoad(t *testing.T) {
	f, err := manyGenerators(2)
	if err != nil {
		t.Fatal(err)
	}
	if load, err := fleet.Load(f, func(c *fleet.Campaign) time.Duration { return c.Deadline }); err != nil || load < .899 || load > .901 {
		t.Errorf("deadlines take %v of the fleet, %v", load, err)
	}
}

func TestWriteSchedules(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	text, err := os.ReadFile("../SCHEDULE.md")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(page, text, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, value := range []float64{3, 4} { // the second takes the place of the first
		if err := writeSchedules(page, []measure.Measure{{Name: "schedule/s1/hone/loading", Value: value}}); err != nil {
			t.Fatal(err)
		}
	}

	after, err := os.ReadFile(page)
	if err != nil || strings.Contains(string(after), "loading | 3 |") || !strings.Contains(string(after), "loading | 4 |") {
		t.Errorf("%v:\n%s", err, after)
	}

	for _, s := range scenarios {
		if !slices.ContainsFunc(strings.Split(string(text), "\n"), func(line string) bool { return strings.HasPrefix(line, "| `"+s.name+"` | ") }) {
			t.Errorf("SCHEDULE.md does not say what %s is", s.name)
		}
	}
}
