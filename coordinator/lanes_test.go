package coordinator_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/gate"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// slowGate accepts every sample after a latency, in virtual time.
type slowGate struct {
	slots   int
	latency func(s *gate.Sample) time.Duration
	calls   atomic.Int64
}

func (g *slowGate) Name() string { return "blank" } // a name that the world's campaigns may use
func (g *slowGate) Slots() int   { return g.slots }

func (g *slowGate) Judge(ctx context.Context, s *gate.Sample) (bool, string, []loop.Score, error) {
	g.calls.Add(1)
	select {
	case <-time.After(g.latency(s)):
	case <-ctx.Done():
	}
	return true, "", nil, ctx.Err()
}

// realStage is package gate's stage on the world's lake.
type realStage struct {
	*gate.Stage
	*coordinatortest.Lake
}

func (s *realStage) Judge(ctx context.Context, lookup func(string, int) (*loop.Definition, []string, error), epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error) {
	return s.Stage.Judge(ctx, lookup, epoch, deliveries)
}

func (s *realStage) Slots() map[string]int { return s.Stage.Slots() }

func (s *realStage) PutPack(_ context.Context, epoch uint64, samples int64, write func(io.Writer) error) (loop.Object, error) {
	var pack bytes.Buffer
	if err := write(&pack); err != nil {
		return loop.Object{}, err
	}
	return s.Put("packs", epoch, samples, pack.Bytes())
}

// withGate runs a test with the real gate stage, and workers that take a time for each sample and keep
// up to 68 units that are not committed, as real ones do.
func withGate(t *testing.T, g *slowGate, workers int, each time.Duration, test func(w *world)) {
	stage := new(realStage)
	withStage(t, coordinator.Options{Gates: stageOf(stage, g)}, stage, workers, each, test)
}

func withStage(t *testing.T, o coordinator.Options, stage *realStage, workers int, each time.Duration, test func(w *world)) {
	inWorld(t, o, func(t *testing.T, w *world) {
		stage.Lake = w.Lake
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()

		for i := range workers {
			name := fmt.Sprint("w", i)
			session := w.Join(name)
			running.Go(func() { w.generate(ctx, session, name, each) })
		}
		test(w)
	})
}

func stageOf(s *realStage, g gate.Gate) *realStage {
	s.Stage = gate.New(gate.Options{Lake: s, Gates: []gate.Gate{g}, Workers: 2})
	return s
}

func (w *world) generate(ctx context.Context, session, name string, each time.Duration) {
	kept := make(chan struct{}, 68)
	for {
		select {
		case kept <- struct{}{}:
		case <-ctx.Done():
			return
		}

		if w.Coord.Ask(session, 1) != nil {
			return
		}

		var u loop.Unit
		select {
		case lease := <-w.Box(session):
			u = lease.Unit
		case <-ctx.Done():
			return
		}

		took := each * time.Duration(u.Count)
		w.Idle(took)

		d := loop.Delivery{Worker: name, Unit: u, Generator: coordinatortest.Shapes, Millis: took.Milliseconds()}
		for i := range u.Count {
			from := len(d.Bytes)
			var digest loop.Digest
			d.Bytes, digest, _ = sample.AppendSample(d.Bytes, u.Name(i).Key(), []loop.Member{{Ext: "txt", Bytes: []byte(u.Campaign + u.Name(i).Key())}})
			d.Samples = append(d.Samples, loop.Staged{Index: u.Name(i).Index, Digest: digest, Offset: int64(from), Length: int64(len(d.Bytes) - from)})
		}
		w.Coord.Deliver(session, []loop.Delivery{d}, func() {}, func([]loop.Answer) { <-kept })
	}
}

func document(name string, samples, unit int, more string) string {
	return fmt.Sprintf("{name: %s, space: lab, policy: plain, generator: shapes, samples: %d, unit_size: %d, %s}", name, samples, unit, more)
}

// takes creates a campaign, and returns how much virtual time passes until it is done.
func (w *world) takes(name string, samples, unit int, more string) time.Duration {
	began := time.Now()
	for w.Must("POST", "/v1/campaigns", document(name, samples, unit, more)); w.Show(name).State != api.CampaignDone && time.Since(began) < time.Hour; {
		w.Pass(time.Second / 2)
	}
	return time.Since(began)
}

func constant(d time.Duration) func(*gate.Sample) time.Duration {
	return func(*gate.Sample) time.Duration { return d }
}

// The throughput of a gate that waits is proportional to its slots, regardless of the CPU count and the unit size.
func TestGateSlotsAreUsed(t *testing.T) {
	for _, c := range []struct{ slots, unit int }{{8, 50}, {64, 50}, {64, 3}} {
		withGate(t, &slowGate{slots: c.slots, latency: constant(time.Second)}, 2, time.Millisecond, func(w *world) {
			if took := w.takes("c", 30*c.slots, c.unit, "gates: [blank]"); took < 30*time.Second || took > 37*time.Second {
				t.Errorf("%+v: 30 samples for each slot take %s", c, took)
			}
		})
	}
}

// A slow gate with a long queue commits unit by unit, and delays neither a campaign without it nor a
// more urgent one with it.
func TestSlowGateStallsNoOthers(t *testing.T) {
	withGate(t, &slowGate{slots: 1, latency: constant(time.Second)}, 1, 10*time.Millisecond, func(w *world) {
		w.Must("POST", "/v1/campaigns", document("bulk", 5000, 50, "gates: [blank]"))
		w.Pass(10 * time.Second)
		if took := w.takes("early", 40, 10, "gates: []"); took > 3*time.Second {
			t.Errorf("before the worker's first verdict, a campaign without gates takes %s", took)
		}

		w.Pass(5 * time.Minute)
		if c := w.Show("bulk"); c.Committed < 250 || c.InFlight > 350 || c.Completion.Limit != api.LimitGates {
			t.Errorf("after five minutes: %+v, %+v", c.Counts, c.Completion)
		}
		if took := w.takes("plain", 40, 10, "gates: []"); took > 3*time.Second {
			t.Errorf("a campaign without gates takes %s", took)
		}
		if took := w.takes("urgent", 10, 10, "gates: [blank], priority: high"); took > 13*time.Second {
			t.Errorf("ten urgent samples take %s", took)
		}
	})
}

// Closing the lake's epoch while a gate works costs no verdict.
func TestCollectKeepsVerdicts(t *testing.T) {
	g := &slowGate{slots: 1, latency: constant(time.Second)}
	withGate(t, g, 1, time.Millisecond, func(w *world) {
		w.Must("POST", "/v1/campaigns", document("c", 20, 10, "gates: [blank]"))
		for range 8 {
			w.Pass(4 * time.Second)
			w.Must("POST", "/v1/lake/collect", "{}")
		}
		if c := w.Show("c"); c.Committed != 20 || g.calls.Load() != 20 {
			t.Errorf("%d committed after %d verdicts", c.Committed, g.calls.Load())
		}
	})
}

// Admission accounts for the gate's throughput. A user who endangers an admitted deadline is warned. A finished
// campaign reports whether it met its deadline, also after a failover.
func TestDeadlinesAtGates(t *testing.T) {
	long.Medium(t)
	withGate(t, &slowGate{slots: 2, latency: constant(time.Second)}, 1, 10*time.Millisecond, func(w *world) {
		w.takes("first", 20, 10, "gates: [blank], deadline: 1h")
		w.Refused(409, "cannot be kept", "POST", "/v1/campaigns", document("hasty", 600, 10, "gates: [blank], deadline: 2m"))
		w.Must("POST", "/v1/campaigns", document("large", 600, 10, "gates: [blank], deadline: 7m"))
		if w.takes("small", 40, 10, "gates: [blank]"); w.Show("large").Completion.Deadline != api.DeadlineKept {
			t.Errorf("%+v", w.Show("large").Completion)
		}
		w.takes("medium", 400, 10, "gates: [blank]") // it would come first by its size

		w.Must("POST", "/v1/campaigns", document("due", 100, 10, "gates: [blank], deadline: 2m"))
		w.Must("POST", "/v1/campaigns", document("urgent", 400, 10, "gates: [blank], priority: high"))
		if got := w.Show("urgent").Completion; got == nil || got.Endangers != "due" {
			t.Errorf("the urgent campaign is told %+v", got)
		}
		w.Pass(10 * time.Minute)
		w.Restart()
		for name, want := range map[string]string{"first": api.DeadlineKept, "large": api.DeadlineKept, "due": api.DeadlineMissed} {
			if got := w.Show(name).Completion; got == nil || got.Deadline != want {
				t.Errorf("%s: %+v, want %s", name, got, want)
			}
		}
	})
}

var (
	gateSeeds     = flag.Uint64("gate-seeds", 8, "how many random cases TestForecastAtGates plays")
	firstGateSeed = flag.Uint64("first-gate-seed", 0, "the first of them")
)

// Where a gate is the bottleneck, a campaign ends within its interval in 9 of 10 cases.
func TestForecastAtGates(t *testing.T) {
	long.Large(t)
	var within, early, late int
	var widths []float64
	for n := range *gateSeeds {
		seed := *firstGateSeed + n
		rng := rand.New(rand.NewPCG(seed, 31))
		slots, mean := 1<<rng.IntN(5), .5+2*rng.Float64()
		latency := func(s *gate.Sample) time.Duration { // log-normal
			return time.Duration(mean * math.Exp(.5*rand.New(rand.NewPCG(seed, s.Name.Index)).NormFloat64()) * float64(time.Second))
		}
		withGate(t, &slowGate{slots: slots, latency: latency}, 1+rng.IntN(3), 10*time.Millisecond, func(w *world) {
			forecasts := map[string][][3]time.Time{} // when, earliest, latest
			var open []string
			for i := range 1 + rng.IntN(3) {
				open = append(open, fmt.Sprint("c", i))
				w.Must("POST", "/v1/campaigns", document(open[i], slots*(40+rng.IntN(120)), 5+rng.IntN(45), "gates: [blank], priority: "+[]string{"low", "normal", "high"}[rng.IntN(3)]))
			}

			for len(open) > 0 {
				w.Pass(2 * time.Second)
				open = slices.DeleteFunc(open, func(name string) bool {
					c := w.Show(name)
					if e := c.Completion; e != nil && e.Expected != "" {
						earliest, _ := time.Parse(time.RFC3339, e.Earliest)
						latest, _ := time.Parse(time.RFC3339, e.Latest)
						forecasts[name] = append(forecasts[name], [3]time.Time{time.Now(), earliest, latest})
					}

					if c.State != api.CampaignDone {
						return false
					}

					end := time.Now().Add(-time.Second)
					for range 5 {
						f := forecasts[name][rng.IntN(len(forecasts[name]))]
						switch widths = append(widths, f[2].Sub(f[1]).Seconds()/end.Sub(f[0]).Seconds()); {
						case end.Before(f[1]):
							early++
						case end.After(f[2].Add(time.Second)): // times are truncated to seconds
							late++
						default:
							within++
						}
					}
					return true
				})
			}
		})
	}

	slices.Sort(widths)
	all, width := within+early+late, widths[len(widths)/2]
	t.Logf("of %d forecasts %d hold, %d end earlier and %d later; the median width is %.0f %% of the remaining time", all, within, early, late, 100*width)
	if within*100 < all*85 || width > 1 {
		t.Error("about 90 % are to hold, with a median width below 100 %")
	}
}
