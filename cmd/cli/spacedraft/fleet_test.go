package spacedraft

import (
	"testing"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/loop"
)

// The output is a valid fleet with the current workers and the remaining samples.
func TestFleet(t *testing.T) {
	now := time.Date(2027, 1, 31, 18, 0, 0, 0, time.UTC)
	card := []loop.Card{{ID: "0", Memory: 81920}}
	workers := []api.Worker{
		{Name: "a", Type: "NVIDIA H100", Slots: 2, Rate: 4, Generators: []string{"g@1"}, Cards: card},
		{Name: "b", Type: "NVIDIA H100", Slots: 1, Rate: 1, Generators: []string{"g@2", "h@1"}},
		{Name: "c", Type: "L40S", Slots: 1, Generators: []string{"g@1"}, Pool: &loop.Pool{Name: "spot", Price: .5, Preemptions: .05}},
	}

	campaigns := []api.Campaign{
		{Name: "night", Generator: "g", Counts: api.Counts{Committed: 100, InFlight: 50, Pending: 750}, Priority: "high", Deadline: "2027-01-31T20:00:00Z"},
		{Name: "done", Generator: "g", Counts: api.Counts{Committed: 100}},
	}
	text := Fleet(workers, campaigns, 0.01404, now)
	f, err := spec.ParseFleet([]byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if len(f.Pools) != 2 || f.Pools[0].Count != 3 || f.Pools[0].Memory != 80 || f.Pools[1].Price != .5 || f.Pools[1].Type != "L40S" {
		t.Errorf("pools: %+v", f.Pools)
	}

	if g := f.Generators[0]; g.Seconds["NVIDIA H100"] != 1 && g.Seconds["NVIDIA H100"] != .5 || g.Seconds["L40S"] != defaultSampleSeconds {
		t.Errorf("generator: %+v", g)
	}
	if c := f.Campaigns[0]; len(f.Campaigns) != 1 || c.Samples != 800 || c.Priority != loop.PriorityHigh || c.Deadline != 2*time.Hour {
		t.Errorf("campaigns: %+v", f.Campaigns)
	}
	if f.Gates.Seconds != 0.014 {
		t.Errorf("gates: %+v", f.Gates)
	}
	if text := Fleet(workers, nil, 0, now); func() error { _, err := spec.ParseFleet([]byte(text)); return err }() != nil {
		t.Errorf("without a campaign:\n%s", text)
	}
}
