package coordinator_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// Swept staging files that reappear after a power loss are swept again when their worker reconnects. Open or announced
// units stay (C9).
func TestSweptAgain(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann := w.Join("ann")
		units := w.Next(ann, 3)
		settled, announced, open := units[0], units[1], units[2]
		w.Accepted(ann, "ann", settled)
		w.Accepted(ann, "ann", announced)
		for _, u := range units {
			w.Stage("ann", u)
		}

		w.Join("ann", announced)
		if w.Lake.IsStaged("ann", settled) {
			t.Error("what is settled is still staged")
		}
		if !w.Lake.IsStaged("ann", announced) || !w.Lake.IsStaged("ann", open) {
			t.Error("what the worker will deliver was swept")
		}
	})
}

// A delivery is judged by its sample names alone, even if it is repeated, comes from a worker without the lease, or
// uses an unknown session (I5, C10). The first delivery counts (C12).
func TestDuplicateAndUnleasedDeliveries(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		if got := w.Accepted(bob, "bob", u); got.Fresh != 10 {
			t.Errorf("another's unit stood %+v", got)
		}

		w.Check(coordinatortest.Exact)
		judged := len(w.Gates.Judged)
		for _, session := range []string{ann, "nobody", ""} {
			if got := w.Accepted(session, "ann", u); got != (loop.Standing{Duplicate: 10}) {
				t.Errorf("the second delivery, on session %q, stood %+v", session, got)
			}
			if w.Lake.IsStaged("ann", u) {
				t.Error("what nothing is open of is not swept")
			}
		}

		if len(w.Gates.Judged) != judged {
			t.Error("a delivery of which nothing is open was gated")
		}
		if got, err := w.Redeliver(ann, "ann", u); err != nil || got.Again || got.Duplicate != 10 {
			t.Errorf("a duplicate whose bytes were swept stood %+v, %v", got, err)
		}

		w.Check(coordinatortest.Exact)

		// Two at once: both pass the gates, one is fresh.
		u = w.Next(ann, 1)[0]
		w.Stage("ann", u)
		w.Stage("bob", u)

		answers := make(chan loop.Standing, 2)
		for session, name := range map[string]string{ann: "ann", bob: "bob"} {
			go func() {
				standing, err := coordinatortest.Deliver(w.Coord, session, coordinatortest.Made(name, u))
				if err != nil {
					t.Error(err)
				}
				answers <- standing
			}()
		}

		first, second := <-answers, <-answers
		if first.Fresh+second.Fresh != 10 || first.Duplicate+second.Duplicate != 10 {
			t.Errorf("two deliveries of one unit stood %+v and %+v", first, second)
		}

		w.Settle()
		w.Check(coordinatortest.Exact)

		// An attempt that was never requested, and an index beyond the reservation.
		stale := u
		stale.Attempt = 5
		beyond := u
		beyond.First = 5000

		for _, c := range []struct {
			unit loop.Unit
			want loop.Standing
		}{{stale, loop.Standing{Stale: 10}}, {beyond, loop.Standing{Closed: 10}}} {
			if got := w.Accepted(ann, "ann", c.unit); got != c.want {
				t.Errorf("%s stood %+v, want %+v", c.unit.ID(), got, c.want)
			}
			w.Check(coordinatortest.Exact)
		}

		// A unit of no round is the worker's mistake, for good.
		for _, change := range []func(*loop.Unit){
			func(u *loop.Unit) { u.Campaign = "other" }, func(u *loop.Unit) { u.Round = 9 }, func(u *loop.Unit) { u.Count = 0 },
		} {
			lie := u
			change(&lie)
			_, err := w.Deliver(ann, "ann", lie)
			if _, refused := errors.AsType[*loop.Error](err); !refused || errors.Is(err, loop.ErrUnavailable) {
				t.Errorf("%s: %v", lie.ID(), err)
			}
		}

		w.Work(ann, "ann")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// A worker whose staged bytes are gone is told to forget the unit, and the indices are leased again (C9).
func TestStagingGone(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		u := w.Next(s, 1)[0]
		if got, err := w.Redeliver(s, "ann", u); err != nil || got != (loop.Standing{Again: true}) {
			t.Errorf("got %+v, %v", got, err)
		}

		w.Check(coordinatortest.Exact)
		if again := w.Next(s, 1); len(again) != 1 || again[0] != u {
			t.Errorf("leased %v next, want %s", again, u.ID())
		}
		w.Accepted(s, "ann", u)
		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// A lying delivery is refused for good and made by another worker; that a lookup
// found nothing is not the worker's lie.
func TestLyingDelivery(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error {
				return &loop.Error{Field: "samples[3].digest", Problem: "the bytes have another digest"}
			}
		})

		_, err := w.Deliver(ann, "ann", u)
		if refused, ok := errors.AsType[*loop.Error](err); !ok || refused.Field != "samples[3].digest" || errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("got %v, want the refusal", err)
		}

		w.Check(coordinatortest.Exact)
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error { return loop.NotFound("round", "there is no round 1") }
		})
		v := w.Next(bob, 1)[0]
		if _, err := w.Deliver(bob, "bob", v); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a failed lookup was told to the worker as %v", err)
		}

		w.Check(coordinatortest.Exact)
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = nil })
		w.Accepted(bob, "bob", v)
		w.Pass(2 * time.Second) // the pause after a failure

		for _, leased := range w.Next(ann, 100) {
			if leased == u {
				t.Errorf("the liar was leased %s again", u.ID())
			}
			w.Accepted(ann, "ann", leased)
		}

		if leased := w.Next(bob, 1); len(leased) != 1 || leased[0] != u {
			t.Errorf("bob was leased %v, want %s", leased, u.ID())
		}
		w.Accepted(bob, "bob", u)
		w.Work(bob, "bob")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// A stage or a writer that fails leaves the outcome unknown, never refused: the
// worker delivers again (C10).
func TestFailuresAreUnknown(t *testing.T) {
	boom := errors.New("disk full")
	for name, fail := range map[string]func(w *world, err error){
		"gates": func(w *world, err error) {
			w.Gates.Set(func(g *coordinatortest.Gates) { g.Broken = func() error { return err } })
		},
		"pack":  func(w *world, err error) { w.FailWrites("packs", err) },
		"parts": func(w *world, err error) { w.FailWrites("parts", err) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Gates.Reject = func(_ *loop.Delivery, n loop.Name) (string, string) {
					if n.Attempt == 0 && n.Index%7 == 0 {
						return "blank", "one colour"
					}
					return "", ""
				}

				w.Campaign(coordinatortest.OneRound)
				s := w.Join("ann")
				u := w.Next(s, 1)[0]
				fail(w, boom)
				if got, err := w.Deliver(s, "ann", u); !errors.Is(err, loop.ErrUnavailable) || !errors.Is(err, boom) {
					t.Errorf("got %+v, %v; want unknown", got, err)
				}
				if !w.Lake.IsStaged("ann", u) {
					t.Error("a unit without a verdict was swept (C9)")
				}

				w.Check(coordinatortest.Exact)
				if c := w.Show("c"); c.Committed+c.Rejected != 0 {
					t.Errorf("counted %+v", c.Counts)
				}

				fail(w, nil)
				if got, err := w.Redeliver(s, "ann", u); err != nil || got.Fresh != 10 {
					t.Errorf("the second delivery stood %+v, %v", got, err)
				}
				w.Check(coordinatortest.Exact)
				w.Work(s, "ann")
				w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100, Rejected: 15, Replaced: 15})
			})
		})
	}
}

// A campaign whose gate cannot tell takes no more of the fleet than a few units, which are
// delivered again until it can; others go on.
func TestGateThatCannotTell(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nname: d\nsamples: 2000\nunit_size: 10\n")
		blind := func(d *loop.Delivery) error {
			if d.Unit.Campaign == "c" {
				return errors.New("the gate cannot tell")
			}
			return nil
		}
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = blind })
		s := w.Join("ann")
		held := map[loop.Unit]bool{}
		makes := func(rounds int) (of map[string]int) {
			of = map[string]int{}
			for range rounds {
				for _, u := range w.Next(s, 2) {
					of[u.Campaign]++
					if _, err := w.Deliver(s, "ann", u); err != nil {
						held[u] = true
					}
				}

				for u := range held { // it is delivered again
					if _, err := w.Redeliver(s, "ann", u); err == nil {
						delete(held, u)
					}
				}
				w.Pass(5 * time.Second)
			}

			return of
		}
		makes(10)
		if of := makes(20); of["c"] > 6 || of["d"] < 34 {
			t.Errorf("units are made of %v", of)
		}

		if c := w.Show("c"); !strings.Contains(c.Waiting, "the gate cannot tell") {
			t.Errorf("it waits for %q", c.Waiting)
		}

		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = nil })
		makes(20)
		if c := w.Show("c"); c.Pending+c.InFlight != c.Requested-c.Committed || c.Committed < 90 || len(held) > 0 {
			t.Errorf("%+v, and %d held", c.Counts, len(held))
		}
	})
}

// While a gate loads, its campaign is leased no more units, and none is regenerated however long that takes. The first
// redelivery afterwards is judged.
func TestGateThatLoads(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 2000\nlearn_from: [{model_line: net}]\n")
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = func(*loop.Delivery) error { return loop.ErrGateLoading } })

		s := w.Join("ann")
		held := w.Next(s, 10)
		for _, u := range held {
			if _, err := w.Deliver(s, "ann", u); !errors.Is(err, loop.ErrUnavailable) {
				t.Fatal(err)
			}
		}

		w.Coord.View(func(s *state.State, l *coordinator.Leadership) {
			campaign, _ := s.Campaign("c")
			if l.Obstacles(s, campaign.Campaign).Retrying {
				t.Error("loading is reported as a failed unit")
			}
		})

		for range 50 { // longer than Timeouts.KeepTimeout
			w.Pass(20 * time.Second)
			if _, err := w.Redeliver(s, "ann", held[0]); !errors.Is(err, loop.ErrUnavailable) {
				t.Fatal(err)
			}
			if leased := w.Next(s, 1); len(leased) > 0 {
				t.Fatalf("%v was leased", leased)
			}
		}

		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = nil })
		for _, u := range held {
			if standing, err := w.Redeliver(s, "ann", u); err != nil || standing.Fresh != u.Count {
				t.Fatalf("%+v, %v", standing, err)
			}
		}
		if len(w.Next(s, 1)) == 0 {
			t.Error("leasing did not resume")
		}
	})
}

// A unit that is never judged does not stay with its worker for ever: another may bring
// what can be. And who closes the campaign does not wait for it.
func TestUnitThatIsNeverJudged(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{NoSpeculation: true}}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 200\nlearn_from: [{model_line: net}]\n")
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(d *loop.Delivery) error {
				if d.Worker == "ann" {
					return errors.New("its bytes cannot be read")
				}
				return nil
			}
		})

		w.Stage("ann", u)
		w.Work(bob, "bob")
		if c := w.Show("c"); c.Committed != 190 {
			t.Errorf("one of %d units is with ann: %+v", 20, c.Counts)
		}

		kept := time.Now()
		for {
			_, err := w.Redeliver(ann, "ann", u)
			if refused, ok := errors.AsType[*loop.Error](err); ok && !errors.Is(err, loop.ErrUnavailable) {
				if took := time.Since(kept); took < patience.KeepTimeout || took > patience.KeepTimeout+time.Minute {
					t.Errorf("after %v: %v", took, refused)
				}
				break
			}

			if got := w.Next(bob, 1); len(got) > 0 {
				t.Fatalf("bob was leased %v", got)
			}
			w.Pass(10 * time.Second)
		}

		w.Pass(5 * time.Second)
		w.Check(coordinatortest.Exact)
		w.Work(bob, "bob")
		if c := w.Show("c"); c.Committed != 200 {
			t.Errorf("%+v, waits for %q", c.Counts, c.Waiting)
		}
	})
}

// A gate that cannot tell is not asked about everything that workers keep, again and again:
// what is of other campaigns waits before it.
func TestGateThatCannotTellIsSpared(t *testing.T) {
	long.Large(t)
	inWorld(t, coordinator.Options{Linger: time.Millisecond}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 5000\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error { return errors.New("it hangs") }
		})
		kept := w.Next(s, leader.MaxKept(2))
		for _, u := range kept {
			w.Stage("ann", u)
		}
		round := func() {
			for _, u := range kept {
				if _, err := w.Redeliver(s, "ann", u); !errors.Is(err, loop.ErrUnavailable) {
					t.Fatalf("%s: %v", u.ID(), err)
				}
			}
		}
		round()
		asked := 0
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error { asked++; return errors.New("it hangs") }
		})
		for range 60 {
			round()
			w.Pass(10 * time.Second)
		}
		if asked < 5 || asked > 20 {
			t.Errorf("asked %d times in ten minutes, with %d units kept", asked, len(kept))
		}

		// One that takes minutes until it fails is busy with it for a small part of the time.
		var busy time.Duration
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error {
				busy += 3 * time.Minute
				<-time.After(3 * time.Minute)
				return errors.New("no answer")
			}
		})
		began := time.Now()
		for time.Since(began) < 5*time.Hour {
			round()
			w.Pass(time.Minute)
		}
		if took := time.Since(began); busy == 0 || busy > took/4 {
			t.Errorf("the gates were busy with it for %v of %v", busy, took)
		}
	})
}

// In an outage of hours nothing that was made is thrown away, and little more is made.
func TestLongOutage(t *testing.T) {
	long.Large(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 5000\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		w.FailWrites("parts", errors.New("disk full"))

		held := map[loop.Unit]bool{}
		for range 2 * 60 {
			for _, u := range w.Next(s, 2) {
				w.Stage("ann", u)
				held[u] = true
			}
			for u := range held {
				if _, err := w.Redeliver(s, "ann", u); !errors.Is(err, loop.ErrUnavailable) {
					t.Fatalf("%s, of %d: %v", u.ID(), len(held), err)
				}
			}
			w.Pass(time.Minute)
		}

		if len(held) > leader.MaxKept(2) {
			t.Errorf("%d units were made", len(held))
		}

		w.FailWrites("parts", nil)
		for over := time.Now(); len(held) > 0; w.Pass(10 * time.Second) {
			for u := range held {
				if _, err := w.Redeliver(s, "ann", u); err == nil {
					delete(held, u)
				}
			}
			if time.Since(over) > patience.ProbeInterval+time.Minute {
				t.Fatalf("%d units are still kept", len(held))
			}
		}

		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 5000, Committed: 5000})
	})
}

// While the lake rejects writes, a worker keeps its finished units, and no other worker regenerates them.
func TestNothingCanBeStaged(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{FirstLease: time.Minute, MinLease: time.Minute, NoSpeculation: true}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		w.Work(bob, "bob")
		w.FailWrites("staging", errors.New("disk full"))

		for range 60 {
			if a := w.Request("PUT", "/v1/staging/ann/"+u.ID()+"/"+loop.Bundle, "bytes"); a.Code < 500 {
				t.Fatalf("%d %s", a.Code, a.Body)
			}
			w.Pass(10 * time.Second)
			if got := w.Next(bob, 1); len(got) > 0 {
				t.Fatalf("bob was leased %v", got)
			}
		}

		if c := w.Show("c"); c.Committed != 90 || !strings.Contains(c.Waiting, "disk full") {
			t.Errorf("%+v, waits for %q", c.Counts, c.Waiting)
		}
		w.FailWrites("staging", nil)
		w.Accepted(ann, "ann", u)
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

func TestCloseWithWhatIsNeverJudged(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		u := w.Next(s, 1)[0]
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Refuse = func(*loop.Delivery) error { return errors.New("the gate cannot tell") }
		})
		w.Stage("ann", u)
		w.Must("POST", "/v1/campaigns/c/close", `{}`)
		for range 12 {
			_, _ = w.Redeliver(s, "ann", u)
			w.Pass(5 * time.Second)
		}

		if c := w.Show("c"); !c.Ended() {
			t.Errorf("%s, and waits for %q", c.State, c.Waiting)
		}
	})
}

// While deliveries cannot be checked, their units stay with their workers: they are not regenerated, and are charged
// once. Only a worker that leaves loses its units.
func TestOutageIsNotPaidFor(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(1000)
		ann, bob := w.Join("ann"), w.Join("bob")
		w.Takes(ann, "ann", w.Next(ann, 1)[0], 10)
		w.FailWrites("parts", errors.New("disk full"))

		units := w.Next(ann, 3)
		for range 5 {
			for _, u := range units {
				if _, err := w.Deliver(ann, "ann", u); !errors.Is(err, loop.ErrUnavailable) {
					t.Fatalf("got %v", err)
				}
			}

			w.Pass(20 * time.Second)
			for _, u := range w.Next(bob, 2) {
				if slices.Contains(units, u) {
					t.Errorf("%s, which ann delivers again, was leased to bob", u.ID())
				}
				if err := w.Coord.Fail(t.Context(), bob, u, ""); err != nil {
					t.Fatal(err)
				}
			}
			w.Check(coordinatortest.Exact)
		}

		w.FailWrites("parts", nil)
		for _, u := range units[:2] {
			w.Accepted(ann, "ann", u)
		}

		w.Pass(coordinator.ReportEvery)
		if got := w.spent().Millis; got != 40 {
			t.Errorf("four units of 10 ms cost %d", got)
		}

		w.Coord.Leave(ann, errors.New("gone"))
		w.Pass(w.Coord.ReconnectWindow()) // she may come back with it
		if got := w.Next(bob, 9); !slices.Contains(got, units[2]) {
			t.Errorf("bob was leased %v, without %s", got, units[2].ID())
		}

		w.Takes(bob, "bob", units[2], 10)
		w.Pass(2 * coordinator.ReportEvery)
		if got := w.spent().Millis; got != 50 {
			t.Errorf("with the one that was lost, and made twice, they cost %d", got)
		}
	})
}

// Two campaigns of two spaces deliver at once: no part holds rows of both.
func TestSpacesDoNotMix(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Must("POST", "/v1/spaces", strings.Replace(coordinatortest.SpaceDocument, "lab", "field", 1))
		w.Must("POST", "/v1/campaigns", "space: field\npolicy: plain\ngenerator: shapes\nname: d\nsamples: 100\nunit_size: 10\n")
		s := w.Join("ann")
		units := w.Next(s, 20)
		if len(units) != 20 {
			t.Fatalf("%d units", len(units))
		}

		done := make(chan error, len(units))
		for _, u := range units {
			w.Stage("ann", u)
			go func() {
				standing, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", u))
				if err == nil && standing.Fresh != 10 {
					err = fmt.Errorf("%s stood %+v", u.ID(), standing)
				}
				done <- err
			}()
		}

		for range units {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		w.Settle()
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
		w.Ends("d", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// If gates are slower than workers, urgent deliveries are checked before earlier ones.
func TestGatesJudgeWhatIsUrgentFirst(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const slow = 10 * time.Second
		w.Campaign("name: c\nseed: 7\nsamples: 8010\n")
		s := w.Join("ann")
		w.Accepted(s, "ann", w.Next(s, 1)[0]) // it is known
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Broken = func() error { w.Idle(slow); return nil } })
		var mu sync.Mutex // guards what the callbacks write
		deliver := func(units []loop.Unit, answered func()) {
			for _, u := range units {
				w.Stage("ann", u)
				go func() {
					if _, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", u)); err != nil {
						t.Errorf("%s: %v", u.ID(), err)
					}
					mu.Lock()
					defer mu.Unlock()
					answered()
				}()
			}
		}

		const all = 800
		left, before := all, 0
		deliver(w.Next(s, all), func() { left-- })
		w.Settle() // four are before the gates
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nname: d\nsamples: 100\npriority: high\n")
		began, took := time.Now(), time.Duration(0)
		deliver(w.Next(s, 2), func() { took, before = time.Since(began), all-left })
		w.Idle(10 * slow)
		mu.Lock()
		defer mu.Unlock()

		if left > 0 || took == 0 || took > 2*slow+time.Second || before > all/2 {
			t.Errorf("the urgent one had its answers after %v and %d units of the other, of which %d are left", took, before, left)
		}
	})
}

// patience is how long a leader waits until it tries again what could not be judged.
var patience = leader.Timeouts{}.OrDefault()
