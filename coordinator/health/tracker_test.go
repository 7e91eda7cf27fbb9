package health

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// fleet has workers that take seconds for a unit, whose samples correlate.
type fleet struct {
	random  *rand.Rand
	workers int
	size    int     // of a unit
	rate    float64 // the rejection rate
	// correlation of two samples of a unit.
	correlation float64
	each        time.Duration
	spoils      func(worker int, now time.Duration) float64
}

// unit returns the number of rejected samples in one unit.
func (f *fleet) unit(worker, size int, now time.Duration) (rejected int) {
	rate := f.rate
	if f.correlation > 0 {
		m := 1/f.correlation - 1
		rate = distuv.Beta{Alpha: m * rate, Beta: m * (1 - rate), Src: f.random}.Rand()
	}
	if f.spoils != nil {
		rate += (1 - rate) * f.spoils(worker, now)
	}

	for range size {
		if f.random.Float64() < rate {
			rejected++
		}
	}
	return rejected
}

// play has each worker deliver a unit in turn, and returns all changes.
func (f *fleet) play(m *Tracker, units int) (changes []Change, after []int) {
	for n := range units {
		now := time.Duration(n) * f.each * time.Duration(f.size)
		for w := range f.workers {
			name := fmt.Sprint("w", w)
			if s, _ := m.Status(name, "g"); s == Held {
				continue
			}

			size := f.size
			if m.NeedsSmallUnits(name, "g") {
				size = max(1, size/8)
			}
			for _, c := range m.Observe(Work{Worker: name, Generator: "g", Class: Class{Campaign: "c", Component: n / 50 % 7}, Samples: size, Rejected: f.unit(w, size, now), PerSample: f.each}, start.Add(now)) {
				changes, after = append(changes, c), append(after, n)
			}
		}
	}

	return changes, after
}

// Healthy machines are not held, although rejections within a unit are correlated.
func TestSoundMachinesAreNotHeld(t *testing.T) {
	days := 20.
	if long, err := strconv.ParseFloat(os.Getenv("HONE_MACHINE_DAYS"), 64); err == nil {
		days = long
	}

	for _, f := range []fleet{
		{workers: 50, size: 50, rate: .02, correlation: .05, each: 750 * time.Millisecond},
		{workers: 20, size: 8, rate: .1, correlation: .05, each: 5 * time.Second},
		{workers: 4, size: 8, rate: .3, correlation: .1, each: 5 * time.Second},
	} {
		f.random = rand.New(rand.NewPCG(1, uint64(f.workers)))
		perDay := (24 * time.Hour).Seconds() / f.each.Seconds() / float64(f.size)
		units := int(days / 3 * perDay / float64(f.workers))

		changes, _ := f.play(New(Options{}), units)
		held, doubted := 0, 0
		for _, c := range changes {
			switch c.Status {
			case Held:
				held++
			case Suspect:
				doubted++
			}
		}

		t.Logf("%d workers, %d units each, %.0f machine days: %d held, %d doubted", f.workers, units, float64(units*f.workers)/perDay, held, doubted)
		if held > 0 {
			t.Errorf("%d sound machines were held: %+v", held, changes)
		}
	}
}

// Early in a campaign, one worker may by chance get the first rejected samples, or a slice in which almost all samples
// fail. That worker is not blamed.
func TestFewSamplesHoldNoWorker(t *testing.T) {
	starts := 2000
	if os.Getenv("HONE_MACHINE_DAYS") != "" {
		starts = 100_000
	}

	random, held := rand.New(rand.NewPCG(1, 3)), 0
	for range starts {
		m, workers, now := New(Options{}), 2+random.IntN(6), time.Duration(0)
		for round := range 3 {
			rates := make([]float64, 1+random.IntN(6))
			for i := range rates {
				if rates[i] = .03 * random.Float64(); random.Float64() < .1 {
					rates[i] = random.Float64()
				}
			}

			for made, n := 0, 0; made < 600; n++ {
				name, component, size := fmt.Sprint("w", random.IntN(workers)), n%len(rates), 50
				if m.NeedsSmallUnits(name, "g") {
					size = 6
				}

				rejected := 0
				for range size {
					if random.Float64() < rates[component] {
						rejected++
					}
				}

				made, now = made+size, now+time.Second
				for _, c := range m.Observe(Work{Worker: name, Generator: "g", Class: Class{Campaign: "c", Round: round, Component: component}, Samples: size, Rejected: rejected}, start.Add(now)) {
					if c.Status == Held {
						held++
					}
				}
			}
		}
	}

	if 20_000*held > starts {
		t.Errorf("in %d starts of a campaign a sound worker was held %d times", starts, held)
	}
}

// A machine that becomes faulty is soon doubted and then held. Each kind of fault begins at a random time, or at the
// start. Units take 38 s, like 50 images from a diffusion model. A worker prefetches its next unit, and a unit is
// checked two seconds after it ends.
func TestBadMachinesAreHeld(t *testing.T) {
	fleets := 40
	if os.Getenv("HONE_MACHINE_DAYS") != "" {
		fleets = 400
	}

	const (
		workers, bad = 12, 3
		whole, small = 50, 6
		each         = 760 * time.Millisecond
		verdict      = 2 * time.Second
	)

	for _, kind := range []struct {
		name string
		// spoils is the fraction of bad samples, and each the time per sample once the machine is faulty.
		spoils  float64
		each    time.Duration
		fails   bool
		arrives bool          // it is so when it joins
		most    time.Duration // on average, until it is held
	}{
		{"returns blank samples at once", 1, time.Millisecond, false, false, 10 * time.Second},
		{"cannot make a unit, and says so at once", 0, time.Millisecond, true, false, 10 * time.Second},
		{"spoils all from its start", 1, each, false, true, time.Minute},
		{"spoils all", 1, each, false, false, 90 * time.Second},
		{"spoils 30%", .3, each, false, false, 3 * time.Minute},
		{"spoils 10%", .1, each, false, false, 10 * time.Minute},
	} {
		var held time.Duration
		spoilt := 0
		for seed := range uint64(fleets) {
			f := fleet{random: rand.New(rand.NewPCG(seed, 2)), rate: .02, correlation: .05}
			m := New(Options{})
			since := time.Duration((20 + f.random.Float64()) * float64(whole*each))
			type unit struct {
				samples int
				end     time.Duration
			}
			var making, next [workers]unit
			var judged []func() // in order of their ends
			var ends []time.Duration
			found := time.Duration(0)
			cut := func(w int) unit {
				if m.NeedsSmallUnits(fmt.Sprint("w", w), "g") {
					return unit{samples: small}
				}
				return unit{samples: whole}
			}

			for w := range making {
				making[w], next[w] = cut(w), cut(w)
				making[w].end = time.Duration(f.random.Float64() * float64(whole*each))
				if w == bad && kind.arrives {
					making[w] = unit{end: since}
				}
			}

			for found == 0 {
				w := 0
				for i := range making {
					if making[i].end < making[w].end {
						w = i
					}
				}

				now, name, of := making[w].end, fmt.Sprint("w", w), making[w]
				for len(ends) > 0 && ends[0] <= now {
					judged[0]()
					judged, ends = judged[1:], ends[1:]
				}

				if of.samples == 0 { // it joins
					making[w], next[w] = cut(w), cut(w)
					making[w].end = now + time.Duration(making[w].samples)*kind.each
					continue
				}

				pace, spoils := each, 0.
				if w == bad && now >= since { // from the middle of a unit on
					pace = kind.each
					spoils = kind.spoils * min(1, float64(now-since)/float64(time.Duration(of.samples)*pace))
				}

				f.spoils = func(int, time.Duration) float64 { return spoils }
				rejected := f.unit(w, of.samples, now)
				if spoils > 0 {
					spoilt += rejected
				}

				failed := kind.fails && w == bad && now >= since
				ends, judged = append(ends, now+verdict), append(judged, func() {
					var changes []Change
					if failed {
						changes = m.Failed(name, "g", start.Add(now+verdict))
					} else {
						changes = m.Observe(Work{Worker: name, Generator: "g", Class: Class{Campaign: "c"}, Samples: of.samples, Rejected: rejected}, start.Add(now+verdict))
					}

					for _, c := range changes {
						if c.Status == Held && c.Worker != fmt.Sprint("w", bad) {
							t.Fatalf("held %+v", c)
						} else if c.Status == Held {
							found = now + verdict
						}
					}
				})

				making[w], next[w] = next[w], cut(w)
				making[w].end = now + time.Duration(making[w].samples)*pace
				if s, _ := m.Status(name, "g"); s == Suspect && pace < each { // it has two units at a time
					making[w].end = now + verdict/2
				}
				if w == bad && now < since && making[w].end > since && kind.each < each { // what it is making breaks off
					making[w].end = since
				}
				if now > since+24*time.Hour {
					t.Fatalf("%s, seed %d: not held in a day", kind.name, seed)
				}
			}
			held += found - since
		}

		mean := held / time.Duration(fleets)
		t.Logf("%-40s held after %8s, %4d samples sent back until then (means of %d fleets)", kind.name, mean.Round(100*time.Millisecond), spoilt/fleets, fleets)
		if mean > kind.most {
			t.Errorf("%s: held after %v on average", kind.name, mean)
		}
	}
}

// made is a worker's unit of 8 samples.
func made(m *Tracker, worker string, component, rejected int, after time.Duration) []Change {
	return m.Observe(Work{Worker: worker, Generator: "g", Class: Class{Campaign: "c", Component: component}, Samples: 8, Rejected: rejected, PerSample: time.Second}, start.Add(after))
}

// Samples that are hard for all workers do not count against the worker that gets them first.
func TestHardSamplesHoldNoWorker(t *testing.T) {
	m := New(Options{})
	for n := range 400 {
		for w := range 6 {
			hard, rejected := n%4 == 0, 0
			if hard {
				rejected = 6 + (n+w)%3
			}

			component := 0
			if hard {
				component = 1 + n/40
			}

			for _, c := range made(m, fmt.Sprint("w", w), component, rejected, time.Duration(n)*time.Second) {
				if c.Status == Held {
					t.Fatalf("unit %d: %+v", n, c)
				}
			}
		}
	}
}

// A machine that fails at once delivers long before the others. It waits for their first
// units, and is held as soon as these show that the samples can be made.
func TestFirstToFailWaitsForTheOthers(t *testing.T) {
	m := New(Options{})
	changes := made(m, "blank", 0, 8, 10*time.Millisecond)
	if len(changes) != 1 || changes[0].Status != Suspect {
		t.Fatalf("%+v", changes)
	}

	for n := range 4 {
		made(m, "blank", 0, 8, time.Duration(20+n)*time.Millisecond)
	}

	if s, why := m.Status("blank", "g"); s != Suspect {
		t.Fatalf("before the others delivered: %v, %s", s, why)
	}

	for n := range 4 {
		made(m, "good", 0, 0, time.Duration(8+n)*time.Second)
	}

	if s, why := m.Status("blank", "g"); s != Held || why != "40 of its last 40 samples were rejected, a far higher rate than other workers'" {
		t.Errorf("%v, %s", s, why)
	}
	if s, _ := m.Status("good", "g"); s != Healthy {
		t.Errorf("the good one is %v", s)
	}
}

// A worker without peers to compare with is never held: its samples may be hard.
func TestLoneWorkersAreNotHeld(t *testing.T) {
	m := New(Options{})
	for n := range 200 {
		made(m, "only", 0, 8, time.Duration(n)*time.Second)
		m.Failed("only", "g", start.Add(time.Duration(n)*time.Second))
	}

	if s, _ := m.Status("only", "g"); s != Suspect {
		t.Errorf("%v", s)
	}
	made(m, "only", 0, 0, 300*time.Second)
	if s, _ := m.Status("only", "g"); s != Healthy {
		t.Errorf("after a good unit: %v", s)
	}
}

// A worker's own past is not the baseline for its present, however the tracker has aged its counts.
func TestWorkersAreNotComparedWithTheirOwnPast(t *testing.T) {
	deliver := func(tracker *Tracker, worker string, class Class, samples, rejected int) {
		tracker.Observe(Work{Worker: worker, Generator: "g", Class: class, Samples: samples, Rejected: rejected}, start)
	}
	class := Class{Campaign: "c"}

	for name, past := range map[string]func(*Tracker){
		"after halving": func(tracker *Tracker) {
			for range 100 {
				deliver(tracker, "only", class, 512, 0)
			}
		},
		"after more classes than it keeps": func(tracker *Tracker) {
			for component := range 3 * maxClasses {
				deliver(tracker, "only", Class{Campaign: "c", Component: component}, 8, 0)
			}
		},
		"after a reconnection": func(tracker *Tracker) {
			deliver(tracker, "only", class, 512, 0)
			tracker.Leave("only")
		},
		"after a release": func(tracker *Tracker) {
			deliver(tracker, "only", class, 512, 0)
			tracker.Release("only")
		},
		"after another worker's campaign without gates": func(tracker *Tracker) {
			deliver(tracker, "other", Class{Campaign: "ungated"}, 512, 0)
		},
	} {
		tracker := New(Options{})
		past(tracker)
		for range 50 {
			deliver(tracker, "only", class, 64, 32)
		}
		if status, reason := tracker.Status("only", "g"); status != Healthy {
			t.Errorf("%s: %v, because %s", name, status, reason)
		}
	}
}

func TestFaultyWorkerIsHeldAfterALongCampaign(t *testing.T) {
	tracker := New(Options{})
	for component := range 3 * maxClasses {
		made(tracker, "good", component, 0, 0)
		made(tracker, "bad", component, 0, 0)
	}
	tracker.Leave("bad")

	for range 10 {
		made(tracker, "good", 0, 0, time.Second)
		made(tracker, "bad", 0, 7, time.Second)
	}
	if status, _ := tracker.Status("bad", "g"); status != Held {
		t.Errorf("the faulty worker is %v", status)
	}
}

func TestLoneWorkerPassesProbationAfterARestart(t *testing.T) {
	tracker := New(Options{})
	tracker.RestoreHold(Hold{Worker: "only", Generator: "g", At: start, Until: start.Add(time.Minute)})
	tracker.Tick(start.Add(time.Minute))

	for range 4 {
		made(tracker, "only", 0, 2, time.Minute)
	}
	if status, _ := tracker.Status("only", "g"); status != Healthy {
		t.Errorf("the worker is %v", status)
	}
}

// Where the generator breaks for all it is not the workers: those that were held for it at
// first are sound again, and it is said.
func TestWhatBreaksForAllIsNoMachine(t *testing.T) {
	m := New(Options{})
	blamed := 0
	for n := range 300 {
		for w := range 12 {
			rejected := 0
			if n >= 100 {
				rejected = 8
			}
			for _, c := range made(m, fmt.Sprint("w", w), 0, rejected, time.Duration(n)*8*time.Second) {
				if c.Worker == "" {
					blamed++
				}
			}
		}
	}

	if blamed != 1 {
		t.Errorf("said %d times", blamed)
	}

	for w := range 12 {
		if s, why := m.Status(fmt.Sprint("w", w), "g"); s != Healthy {
			t.Errorf("worker %d is %v: %s", w, s, why)
		}
	}
}

// After its pause a worker is tried with a unit at a time; it is sound again after some good
// ones, and held for twice as long after bad ones.
func TestTrials(t *testing.T) {
	for _, fixed := range []bool{true, false} {
		m := New(Options{})
		at := time.Duration(0)
		work := func(rejected int) {
			at += 8 * time.Second
			for w := range 3 {
				made(m, fmt.Sprint("good", w), 0, 0, at)
			}
			made(m, "bad", 0, rejected, at)
		}

		for standing := Healthy; standing != Held; standing, _ = m.Status("bad", "g") {
			work(8)
		}

		if due := m.NextTick(); !due.Equal(start.Add(at + 15*time.Minute)) {
			t.Fatalf("held at %v until %v", at, due)
		}
		if changes := m.Tick(m.NextTick().Add(-1)); len(changes) > 0 {
			t.Fatalf("too early: %+v", changes)
		}

		at += 15 * time.Minute
		if changes := m.Tick(start.Add(at)); len(changes) != 1 || changes[0].Status != Probation || changes[0].Status.MaxUnits() != 1 {
			t.Fatalf("%+v", changes)
		}

		for range 3 {
			if fixed {
				work(0)
			} else {
				work(8)
			}
		}

		s, _ := m.Status("bad", "g")
		if fixed && s != Healthy || !fixed && (s != Held || m.NextTick().Sub(start.Add(at)) < 29*time.Minute) {
			t.Errorf("fixed %v: %v, due %v after", fixed, s, m.NextTick().Sub(start.Add(at)))
		}
	}
}

// A machine that cannot make any unit is held, though it delivers nothing.
func TestFailuresAreCharted(t *testing.T) {
	m := New(Options{})
	for n := range 30 {
		made(m, fmt.Sprint("w", n%3), 0, 0, time.Duration(n)*time.Second)
	}

	for n := range 20 {
		for _, c := range m.Failed("dead", "g", start.Add(time.Duration(30+n)*time.Second)) {
			if c.Status == Held {
				if n > 12 || c.Reason != "it fails on units that other workers complete" {
					t.Errorf("after %d failures: %+v", n+1, c)
				}
				return
			}
		}
	}
	t.Error("never held")
}

// A person's word ends a pause.
func TestRelease(t *testing.T) {
	m := New(Options{})
	for n := range 20 {
		made(m, "good", 0, 0, time.Duration(n)*time.Second)
		made(m, "bad", 0, 8, time.Duration(n)*time.Second)
	}

	if s, _ := m.Status("bad", "g"); s != Held {
		t.Fatalf("%v", s)
	}
	if changes := m.Release("bad"); len(changes) != 1 || changes[0].Status != Healthy || !m.NextTick().IsZero() {
		t.Errorf("%+v, due %v", changes, m.NextTick())
	}
}

// A machine that is many times faster than others of its type is flagged, even if no gate rejects its samples; a
// machine of another type is not.
func TestSpeedIsPointedOut(t *testing.T) {
	m := New(Options{})
	made := func(worker, kind string, each time.Duration) {
		m.Observe(Work{Worker: worker, Type: kind, Generator: "g", Class: Class{Campaign: "c"}, Samples: 8, PerSample: each}, start)
	}
	for range 5 {
		made("a", "L4", 5*time.Second)
		made("b", "L4", 4*time.Second)
		made("hasty", "L4", 5*time.Millisecond)
		made("new", "H900", 5*time.Millisecond)
	}

	for worker, want := range map[string]Status{"a": Healthy, "b": Healthy, "hasty": Suspect, "new": Healthy} {
		if s, why := m.Status(worker, "g"); s != want || m.WorseThanPeers(worker, "g") {
			t.Errorf("%s is %v: %s", worker, s, why)
		}
	}
}

// Hardware that is slowed by heat makes a worker suspect only where its samples do so, too.
func TestHeatAloneIsNoReason(t *testing.T) {
	held := func(hot bool, rejected int) (after int) {
		m := New(Options{})
		m.SetThrottled("w", hot)
		for n := range 60 {
			made(m, "good", 0, 0, time.Duration(n)*time.Second)
			made(m, "w", 0, rejected, time.Duration(n)*time.Second)
			if s, _ := m.Status("w", "g"); s == Held {
				return n
			}
		}
		return -1
	}
	if after := held(true, 0); after >= 0 {
		t.Errorf("held after %d good units", after)
	}
	if hot, cool := held(true, 1), held(false, 1); hot < 0 || hot >= cool {
		t.Errorf("held after %d units, a cool one after %d", hot, cool)
	}
}

// A worker that gets a long run of a hard sticky level is not held, whether or not others have generated that level. A
// worker that produces bad samples for every level is.
func TestStickyLevels(t *testing.T) {
	for _, c := range []struct {
		levels    int
		bad, held bool
	}{{2, false, false}, {1000, false, false}, {2, true, true}, {1000, true, true}} {
		m, rng := New(Options{}), rand.New(rand.NewPCG(31, 1))
		var levels [4]int
		for n := range 400 {
			for w := range levels {
				if n%20 == 0 {
					levels[w] = rng.IntN(c.levels)
				}
				rejected := 0
				if c.bad && w == 0 {
					rejected = 20
				} else if levels[w]%2 == 1 && (c.levels == 2 || levels[w]%10 == 1) {
					rejected = 16
				}
				m.Observe(Work{Worker: fmt.Sprint("w", w), Generator: "g", Class: Class{Campaign: "c", Sticky: fmt.Sprint(levels[w])}, Samples: 20, Rejected: rejected}, start)
			}
		}

		if holds := m.Holds(); len(holds) > 0 != c.held || c.held && (len(holds) > 1 || holds[0].Worker != "w0") {
			t.Errorf("%+v: held are %+v", c, holds)
		}
	}
}

func TestAHoldForFailedUnitsDoesNotBlameAnOrdinaryRejection(t *testing.T) {
	m := New(Options{})
	for n := range 60 {
		made(m, fmt.Sprint("w", n%3), 0, n%2, time.Duration(n)*time.Second)
	}

	m.Failed("crashing", "g", start.Add(time.Minute))
	made(m, "crashing", 0, 1, time.Minute)
	for range 20 {
		m.Failed("crashing", "g", start.Add(time.Minute))
	}

	if status, why := m.Status("crashing", "g"); status != Held || why != "it fails on units that other workers complete" {
		t.Errorf("%v: %s", status, why)
	}
}
