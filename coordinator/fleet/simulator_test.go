package fleet

import (
	"reflect"
	"testing"
	"time"

	"hone/coordinator/schedule"
)

func own() Schedule { return schedule.New(schedule.Options{}) }

// troubled is a small fleet in which everything goes wrong that can.
func troubled(seed uint64) *Fleet {
	return &Fleet{Seed: seed, Prefetch: 1, Gates: Gates{PerSample: 200 * time.Millisecond, Cores: 32},
		Noise: Noise{Worker: .05, Unit: .1, Straggler: .05, Hang: .01, Rejected: .02},
		Pools: []Pool{
			{Type: "H100", Count: 5, Memory: 80, Price: 3},
			{Type: "L40S", Count: 5, Memory: 48, Price: 1, PreemptionRate: 2, Downtime: 5 * time.Minute},
		},
		Generators: []Generator{
			{Name: "small", PerSample: map[string]time.Duration{"H100": time.Second, "L40S": 2 * time.Second}, Loading: time.Minute, Memory: 30},
			{Name: "large", PerSample: map[string]time.Duration{"H100": time.Second, "L40S": time.Second}, Loading: time.Minute, Memory: 60},
		},
		Campaigns: []Campaign{
			{Name: "first", Generator: "small", Quotas: []uint64{4000, 1, 2999}, UnitSize: 50},
			{Name: "second", Generator: "large", Quotas: []uint64{3000}, UnitSize: 20},
			{Name: "later", Generator: "small", Quotas: []uint64{1000}, UnitSize: 50, Arrival: 10 * time.Minute},
		}}
}

// Despite any faults, every campaign ends with exactly the requested samples (I3), and equal seeds give equal
// simulations.
func TestEveryFleetEndsExact(t *testing.T) {
	for seed := range uint64(10) {
		f := troubled(seed)
		got, err := Simulate(f, own())
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if again, err := Simulate(f, own()); err != nil || !reflect.DeepEqual(got, again) {
			t.Fatalf("seed %d ends otherwise when it is played again: %+v, %v; first %+v", seed, again, err, got)
		}

		least, err := MakespanBound(f)
		if err != nil || got.End < least {
			t.Fatalf("seed %d ends after %v; the least is %v, %v", seed, got.End, least, err)
		}
		if c := &got.GPUTime; c.Lost == 0 || c.Loading+c.Generating > c.Online {
			t.Fatalf("seed %d: workers spent %+v", seed, *c)
		}
	}
}

// A fleet in which nothing goes wrong takes what one can work out by hand.
func TestWithoutTrouble(t *testing.T) {
	f := &Fleet{Prefetch: 1, Pools: []Pool{{Type: "A", Count: 2, Price: 3600, Memory: 10}},
		Generators: []Generator{{Name: "g", PerSample: map[string]time.Duration{"A": time.Second}, Overhead: 1, Loading: 90 * time.Second, Memory: 10}},
		Campaigns:  []Campaign{{Name: "c", Generator: "g", Quotas: []uint64{40}, UnitSize: 10, Deadline: 111 * time.Second}},
		Gates:      Gates{PerSample: 100 * time.Millisecond, Cores: 2}}
	got, err := Simulate(f, own())
	if err != nil {
		t.Fatal(err)
	}

	// Each loads for 90 s and makes two units of 11 s. Both come to the gates at once, which take
	// half a second for each.
	want := 90*time.Second + 22*time.Second + time.Second
	if got.End != want || got.Cost != 2*want.Seconds() || got.Loads != 2 || got.Campaigns[0].Lateness() != 2*time.Second {
		t.Errorf("it ended after %v for %v with %d loads, %v late; want %v", got.End, got.Cost, got.Loads, got.Campaigns[0].Lateness(), want)
	}
}

func TestWhatNeverEndsIsSaid(t *testing.T) {
	f := troubled(1)
	f.Pools = f.Pools[1:] // the large model does not fit
	if got, err := Simulate(f, own()); err == nil {
		t.Errorf("it ended: %+v", got)
	}
	if least, err := MakespanBound(f); err == nil {
		t.Errorf("the least is %v", least)
	}
}
