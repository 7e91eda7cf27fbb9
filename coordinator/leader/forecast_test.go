package leader

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hone/coordinator/fleet"
	"hone/coordinator/schedule"
	"hone/loop"
	"hone/tests/long"
)

// fleets is how many fleets TestForecast plays.
var fleets = flag.Uint64("fleets", 200, "play so many fleets")

// In 9 of 10 cases a campaign ends within its prediction interval, for any fleet: large or small, with one GPU type or
// three, with preemptions, and with other campaigns of any size, priority and deadline. The intervals are also narrow
// enough to be useful.
func TestForecast(t *testing.T) {
	long.Medium(t)
	var within, early, late int
	var widths []float64
	for seed := range *fleets {
		f := anyFleet(seed)
		a := &asker{Schedule: schedule.New(schedule.Options{}), luck: rand.New(rand.NewPCG(seed, 3)), next: fleet.Start,
			of: make(map[string]*loop.Campaign), terms: make(map[string]schedule.Terms), told: make(map[string]told), loading: make(map[string]time.Duration)}
		for i := range f.Generators {
			a.loading[f.Generators[i].Name] = f.Generators[i].Loading
		}

		tally, err := fleet.Simulate(f, a)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}

		for _, c := range tally.Campaigns {
			told, ok := a.told[c.Name]
			if !ok {
				continue // it had ended before anything was known
			}

			switch at := fleet.Start.Add(c.At); {
			case at.Before(told.Earliest):
				early++
			case at.After(told.Latest):
				late++
			default:
				within++
			}
			widths = append(widths, told.Latest.Sub(told.Earliest).Seconds()/max(1, told.Expected.Sub(told.now).Seconds()))
		}
	}

	slices.Sort(widths)
	all, width := within+early+late, widths[len(widths)/2]
	part := func(of int) float64 { return 100 * float64(of) / float64(all) }
	t.Logf("of %d forecasts %.1f %% hold, %.1f %% end earlier and %.1f %% later; half are less than %.0f %% of the time wide",
		all, part(within), part(early), part(late), 100*width)

	// Fewer may hold by chance.
	if least := 90 - 200*math.Sqrt(.9*.1/float64(all)); part(within) < least || width > 1.6 {
		t.Errorf("%.1f %% are to hold, and half of them to be less than 160 %% wide", least)
	}
}

// anyFleet is a fleet with campaigns that all come at once.
func anyFleet(seed uint64) *fleet.Fleet {
	luck := rand.New(rand.NewPCG(seed, 1))
	f := &fleet.Fleet{Seed: seed, Prefetch: 1, Gates: fleet.Gates{PerSample: time.Second},
		Noise: fleet.Noise{Worker: .05, Unit: .1, Straggler: .002, Hang: 2e-5, Rejected: .01 * luck.Float64()}}
	for i := range 1 + luck.IntN(3) {
		pool := fleet.Pool{Type: fmt.Sprint("type-", i), Count: 1 + luck.IntN(40), Memory: 80}
		if luck.IntN(3) == 0 {
			pool.PreemptionRate, pool.Downtime = .2, 5*time.Minute
		}
		f.Pools = append(f.Pools, pool)
	}

	for i := range 1 + luck.IntN(3) {
		g := fleet.Generator{Name: fmt.Sprint("generator-", i), PerSample: make(map[string]time.Duration), Overhead: 1, Loading: time.Duration(luck.IntN(60)) * time.Second, Memory: 20}
		each := (.05 + luck.Float64()) * float64(time.Second)
		for j := range f.Pools {
			g.PerSample[f.Pools[j].Type] = time.Duration((1 + luck.Float64()) * each)
		}
		f.Generators = append(f.Generators, g)
	}

	for i := range 1 + luck.IntN(6) {
		c := fleet.Campaign{Name: fmt.Sprint("campaign-", i), Generator: f.Generators[luck.IntN(len(f.Generators))].Name, UnitSize: 50,
			Quotas: []uint64{uint64(500 * (1 + luck.ExpFloat64()*20))}, Priority: luck.IntN(3) - 1}
		if luck.IntN(3) == 0 {
			c.Deadline = time.Duration(1 + luck.ExpFloat64()*float64(time.Hour))
		}
		f.Campaigns = append(f.Campaigns, c)
	}
	return f
}

// asker is a schedule that is asked now and then when its campaigns end.
type asker struct {
	*schedule.Schedule
	luck    *rand.Rand
	next    time.Time
	of      map[string]*loop.Campaign
	terms   map[string]schedule.Terms
	told    map[string]told
	loading map[string]time.Duration
}

// told is what was foreseen of a campaign, and when.
type told struct {
	now time.Time
	Completion
}

func (a *asker) SetTerms(campaign string, t schedule.Terms, now time.Time) {
	a.terms[campaign] = t
	a.Schedule.SetTerms(campaign, t, now)
}

func (a *asker) Offer(r schedule.Run, now time.Time) {
	a.of[r.Campaign] = &loop.Campaign{Name: r.Campaign, Generator: r.Generator, UnitSize: r.UnitSize}
	a.Schedule.Offer(r, now)
}

// Staged tells how long the generator took to load, as a worker does.
func (a *asker) Staged(u loop.Unit, name string, millis int64, now time.Time) {
	a.Loaded(a.of[u.Campaign].Generator, a.loading[a.of[u.Campaign].Generator].Milliseconds())
	a.Schedule.Staged(u, name, millis, now)
}

// Next asks about all campaigns at some moments, of which any may be the last that counts.
func (a *asker) Next(name string, free int, now time.Time) []loop.Lease {
	if now.After(a.next) {
		a.next = now.Add(time.Duration(a.luck.ExpFloat64() * float64(5*time.Minute)))
		l, o := &Leader{schedule: a.Schedule}, &outlook{at: now, capacity: a.Capacities()}
		for _, campaign := range slices.Sorted(maps.Keys(a.of)) {
			if d, ok := l.workerDemand(o, a.of[campaign], a.terms[campaign]); ok && a.terms[campaign].Remaining > 0 {
				o.demands = append(o.demands, d)
			}
		}

		forecasts := simulate(o.demands, false)
		for i := range o.demands {
			d := &o.demands[i]
			if _, ok := a.told[d.campaign]; !ok || a.luck.IntN(3) == 0 {
				a.told[d.campaign] = told{now, o.toCompletion(d, &forecasts[i])}
			}
		}
	}

	return a.Schedule.Next(name, free, now)
}
