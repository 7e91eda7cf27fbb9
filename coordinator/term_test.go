package coordinator_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// An ordinary campaign ends exact, and its dataset is published (I2, I3).
func TestCampaignEndsExact(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		if c := w.Show("c"); c.Waiting != "a worker with generator shapes" || c.Pending != 100 {
			t.Errorf("without workers: %+v", c)
		}

		s := w.Join("ann")
		units := w.Next(s, 2)
		if c := w.Show("c"); len(units) != 2 || c.InFlight != 20 || c.Pending != 80 || c.Waiting != "" {
			t.Errorf("leased %v: %+v", units, c)
		}

		w.Check(coordinatortest.Exact)
		for _, u := range units {
			if got := w.Accepted(s, "ann", u); got != (loop.Standing{Fresh: 10}) {
				t.Errorf("%s stood %+v", u.ID(), got)
			}
			if w.Lake.IsStaged("ann", u) {
				t.Errorf("%s is not swept after its verdict (C9)", u.ID())
			}
			w.Check(coordinatortest.Exact)
		}

		if n := w.Work(s, "ann"); n != 8 {
			t.Errorf("%d more units", n)
		}

		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
		if d := w.Must("GET", "/v1/datasets/c/1", ""); !strings.Contains(d, `"samples":100`) {
			t.Error(d)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, `"committed":100`) || !strings.Contains(status, `"busy":0`) {
			t.Error(status)
		}
	})
}

// A rejected sample is regenerated as the next attempt, by another worker if there is one (C4).
func TestReplacementAvoidsTheRejectingWorker(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Gates.Reject = func(_ *loop.Delivery, n loop.Name) (string, string) {
			if n.Index%10 == 3 && n.Attempt == 0 {
				return "blank", "one colour"
			}
			return "", ""
		}

		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		if got := w.Accepted(ann, "ann", u); got != (loop.Standing{Fresh: 10, Rejected: 1}) {
			t.Errorf("stood %+v", got)
		}

		w.Check(coordinatortest.Exact)
		for {
			leased := w.Next(ann, 1)
			if len(leased) == 0 {
				break
			}
			if leased[0].Attempt > 0 {
				t.Fatalf("ann was leased %s, whose samples from her were rejected", leased[0].ID())
			}
			w.Accepted(ann, "ann", leased[0])
		}

		w.Check(coordinatortest.Exact)
		for range 10 {
			u := w.Next(bob, 1)[0]
			if u.Attempt != 1 || u.First%10 != 3 || u.Count != 1 {
				t.Errorf("bob was leased %s", u.ID())
			}
			w.Accepted(bob, "bob", u)
			w.Check(coordinatortest.Exact)
		}
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100, Rejected: 10, Replaced: 10})
	})
}

// After the last attempt an index is abandoned, and the campaign says which gate
// gave it up and why (C4, I3).
func TestAbandonedIsDoneShort(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Gates.Reject = func(_ *loop.Delivery, n loop.Name) (string, string) {
			if n.Index == 42 {
				return "blank", "one colour"
			}
			return "", ""
		}

		w.Campaign(coordinatortest.OneRound + "max_attempts: 3\n")
		w.Work(w.Join("ann"), "ann")
		w.Ends("c", "done_short", api.Counts{Requested: 100, Committed: 99, Rejected: 3, Abandoned: 1})
		if c := w.Show("c"); len(c.Reasons) != 1 || !strings.Contains(c.Reasons[0], `1 sample abandoned by gate "blank": one colour`) {
			t.Errorf("reasons: %q", c.Reasons)
		}
	})
}

// A worker that leaves, fails a unit or hangs gives its units back (I3), and one
// that has nothing to do hears of them.
func TestUnitsComeBack(t *testing.T) {
	o := coordinator.Options{Schedule: schedule.Options{FirstLease: time.Minute, MinLease: time.Minute, NoSpeculation: true}}
	inWorld(t, o, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		kept := w.Next(ann, 10)
		if len(kept) != 10 || len(w.Next(bob, 1)) != 0 {
			t.Fatalf("ann has %d units", len(kept))
		}

		w.Check(coordinatortest.Exact)
		woken := func(after time.Duration, cause func()) {
			t.Helper()
			started := time.Now()
			if err := w.Coord.Ask(bob, 1); err != nil {
				t.Fatal(err)
			}

			w.Settle()
			cause()
			lease := <-w.Box(bob)
			if waited := time.Since(started); waited < after || waited > after+time.Second {
				t.Fatalf("bob was leased %v after %v", lease, waited)
			}
			w.Check(coordinatortest.Exact)
			w.Accepted(bob, "bob", lease.Unit)
			w.Check(coordinatortest.Exact)
		}

		woken(time.Second, func() { // the pause after a failure
			if err := w.Coord.Fail(t.Context(), ann, kept[0], "out of memory"); err != nil {
				t.Error(err)
			}
		})

		// Nothing happens but that time passes: a hung lease comes back by itself.
		woken(58*time.Second, func() {})
		woken(0, func() { w.Coord.Leave(ann, errors.New("gone")) })
		if err := w.Coord.Ask(ann, 1); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a session that has left was answered %v", err)
		}
		if err := w.Coord.Fail(t.Context(), ann, kept[1], "late"); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a session that has left failed a unit: %v", err)
		}

		w.Work(bob, "bob")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// The first lease of an idle cluster expires, although no other event wakes the leader.
func TestLoneLeaseExpires(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{FirstLease: time.Minute, MinLease: time.Minute}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		w.Pass(time.Hour)
		if n := len(w.Next(s, 10)); n != 10 {
			t.Fatalf("%d units", n)
		}

		w.Pass(61 * time.Second)
		if c := w.Show("c"); c.InFlight != 0 || c.Pending != 100 {
			t.Errorf("after the lease: %+v", c.Counts)
		}
		w.Check(coordinatortest.Exact)
	})
}

// The longest-waiting worker gets a lease first, and no worker gets more than it requested.
func TestWhoWaits(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{NoSpeculation: true}}, func(t *testing.T, w *world) {
		ann, bob, eve := w.Join("ann"), w.Join("bob"), w.Join("eve")
		for _, s := range []string{bob, eve, ann} {
			if err := w.Coord.Ask(s, 2); err != nil {
				t.Fatal(err)
			}
		}

		if err := w.Coord.Ask(eve, 0); err != nil {
			t.Fatal(err)
		}

		w.Campaign("name: c\nsamples: 30\n")
		if a, b, e := len(w.Box(ann)), len(w.Box(bob)), len(w.Box(eve)); a != 1 || b != 2 || e != 0 {
			t.Errorf("of three units ann has %d, bob %d and eve %d; want 1, 2 and 0", a, b, e)
		}
		w.Check(coordinatortest.Exact)
	})
}

// A worker that connects again has one session: the old one ends.
func TestRejoin(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{NoSpeculation: true}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		old := w.Join("ann")
		units := w.Next(old, 3)
		w.Next(w.Join("bob"), 100)
		if err := w.Coord.Ask(old, 1); err != nil {
			t.Fatal(err)
		}

		fresh := w.Join("ann", units[0], units[2])
		if err := w.Coord.Ask(old, 1); !errors.Is(err, loop.ErrUnavailable) || len(w.Box(old)) > 0 {
			t.Errorf("the old session was answered %v, and leased %d", err, len(w.Box(old)))
		}

		w.Coord.Leave(old, errors.New("late news"))
		w.Check(coordinatortest.Exact)

		// An unannounced unit is open again, and an announced one is not.
		if again := w.Next(fresh, 10); len(again) != 1 || again[0] != units[1] {
			t.Errorf("leased %v, want %s alone", again, units[1].ID())
		}
		w.Check(coordinatortest.Exact)
	})
}

// A worker with an invalid name, or whose generator contradicts the recorded one, is rejected permanently.
func TestJoinRefused(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Join("ann")
		for _, worker := range []loop.Worker{
			{Name: "../etc", Slots: 1},
			{Name: "eve", Slots: 1, Generators: []loop.Generator{{Name: "shapes", Version: "1"}}},
			{Name: "eve", Slots: 1, Generators: []loop.Generator{{Name: "shapes"}}},
		} {
			_, _, err := w.Coord.Join(t.Context(), worker, nil)
			if _, refused := errors.AsType[*loop.Error](err); !refused || errors.Is(err, loop.ErrUnavailable) {
				t.Errorf("%+v: %v", worker, err)
			}
		}
	})
}

// After a restart, indices below the inherited reservation wait one reconnect window for workers that may hold them;
// those above do not (C2).
func TestRestartWithinReconnectWindow(t *testing.T) {
	inWorld(t, coordinator.Options{ReconnectWindow: 10 * time.Second, Schedule: schedule.Options{NoSpeculation: true}}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 1000\n")
		ann, bob := w.Join("ann"), w.Join("bob")
		annHas, bobHas := w.Next(ann, 3), w.Next(bob, 2)
		w.Accepted(ann, "ann", annHas[0])
		reserved := uint64(0)
		w.Node.View(func(s *state.State) {
			round, _ := s.Round("c", 1)
			reserved = round.Components[0].Reserved
		})
		if reserved == 0 || reserved >= 1000 {
			t.Fatalf("%d of 1000 reserved: the test needs some of both", reserved)
		}

		w.Restart()
		if c := w.Show("c"); c.Committed != 10 || c.InFlight != 0 {
			t.Errorf("after the restart: %+v", c.Counts)
		}

		// ann announces what she has, settled or not, and delivers one of it.
		ann = w.Join("ann", annHas...)
		if c := w.Show("c"); c.InFlight != 20 {
			t.Errorf("announced: %+v", c.Counts)
		}
		if got := w.Accepted(ann, "ann", annHas[1]); got.Fresh != 10 {
			t.Errorf("%+v", got)
		}

		carl := w.Join("carl")
		early := w.Next(carl, 1000)
		if len(early) == 0 {
			t.Error("nothing above the inherited reservation is leased")
		}

		for _, u := range early {
			if u.First < reserved {
				t.Errorf("%s is below the inherited %d and was leased within the window (C2)", u.ID(), reserved)
			}
		}

		w.Check(coordinatortest.Counted)
		w.Pass(10 * time.Second)
		w.Check(coordinatortest.Exact)

		late := w.Next(carl, 1000)
		below := uint64(0)
		for _, u := range late {
			if u.First < reserved {
				below += uint64(u.Count)
			}
			for _, held := range annHas {
				if u.First < held.First+uint64(held.Count) && held.First < u.First+uint64(u.Count) {
					t.Errorf("%s is ann's", u.ID())
				}
			}
		}

		if below != reserved-30 {
			t.Errorf("%d indices below the inherited %d are leased after the window, want all but ann's 30", below, reserved)
		}

		// bob returns late, with units that were leased to carl meanwhile: the first delivery counts.
		bob = w.Join("bob", bobHas...)
		w.Accepted(bob, "bob", bobHas[0])
		w.Check(coordinatortest.Counted)
		for _, u := range append(early, late...) {
			w.Accepted(carl, "carl", u)
		}

		w.Accepted(ann, "ann", annHas[2])
		if got := w.Accepted(bob, "bob", bobHas[1]); got.Duplicate != 10 {
			t.Errorf("bob's second unit stood %+v", got)
		}
		w.Work(carl, "carl")
		w.Ends("c", "done", api.Counts{Requested: 1000, Committed: 1000})
	})
}

// A stale redelivery within the window does not affect which worker has the later attempt (C2).
func TestStaleWithinReconnectWindow(t *testing.T) {
	inWorld(t, coordinator.Options{ReconnectWindow: 10 * time.Second}, func(t *testing.T, w *world) {
		w.Gates.Reject = func(_ *loop.Delivery, n loop.Name) (string, string) {
			if n.Index == 3 && n.Attempt == 0 {
				return "blank", "one colour"
			}
			return "", ""
		}

		w.Campaign("name: c\nseed: 7\nsamples: 1000\n")
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		w.Stage("ann", u)
		if got, err := w.Redeliver(ann, "ann", u); err != nil || got.Rejected != 1 {
			t.Fatalf("got %+v, %v", got, err)
		}

		replacement := w.Next(bob, 1)[0]
		if replacement.First != 3 || replacement.Attempt != 1 {
			t.Fatalf("bob makes %s", replacement.ID())
		}

		w.Restart()
		if got, err := w.Redeliver("", "ann", u); err != nil || got.Stale != 1 || got.Duplicate != 9 {
			t.Errorf("delivered once more: %+v, %v", got, err)
		}

		for _, early := range w.Next(w.Join("carl"), 1000) {
			if early.First == 3 {
				t.Errorf("%s is leased within the window, and bob makes it", early.ID())
			}
		}
		w.Accepted(w.Join("bob", replacement), "bob", replacement)
	})
}

// A delivery that arrives before its worker's round has been offered, and fails
// transiently, is not forgotten.
func TestGivenBackBeforeOffered(t *testing.T) {
	inWorld(t, coordinator.Options{ReconnectWindow: 10 * time.Second}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		held := w.Next(w.Join("ann"), 10)
		w.Restart()
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Broken = func() error { return errors.New("not yet") } })

		for _, u := range held {
			if _, err := w.Deliver("", "ann", u); !errors.Is(err, loop.ErrUnavailable) {
				t.Error(err)
			}
		}

		w.Gates.Set(func(g *coordinatortest.Gates) { g.Broken = nil })
		w.Check(coordinatortest.Exact)
		w.Pass(patience.MinBackoff + coordinator.ReportEvery) // nothing of the campaign is leased while nothing can be judged
		w.Work(w.Join("bob"), "bob")
		w.Check(coordinatortest.Exact)
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// A revoke opens indices of a campaign that has ended; they are made again, and
// the version that was published stays (C13, I8).
func TestRevokeReopens(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
		manifest := w.Must("GET", "/v1/datasets/c/1/manifest", "")

		var revoke state.Revoke
		for _, c := range w.View.Changes() {
			if c.Part == nil || len(revoke.Samples) == 3 {
				continue
			}
			row := w.Lake.Samples[c.Part.Object.Key][0]
			revoke.Samples = append(revoke.Samples, state.RevokedSample{Campaign: "c", Name: row.Name, Reference: c.Sequence, Row: 0})
		}

		w.Propose(state.Command{Revoke: &revoke})
		w.Check(coordinatortest.Exact)
		if c := w.Show("c"); c.State != "running" || c.Pending != 3 {
			t.Errorf("after the revoke: %s %+v", c.State, c.Counts)
		}
		if n := w.Work(s, "ann"); n != 3 {
			t.Errorf("%d units after the revoke", n)
		}

		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100, Replaced: 3})
		if again := w.Must("GET", "/v1/datasets/c/1/manifest", ""); again != manifest {
			t.Error("a published version has changed (I8)")
		}
		if d := w.Must("GET", "/v1/datasets/c/1", ""); !strings.Contains(d, "3 of its samples were withdrawn") {
			t.Error(d)
		}
	})
}

// A node that does not lead tells the caller to retry.
func TestNotLeading(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		u := w.Next(s, 100)[0]
		if err := w.Stop(); err != nil {
			t.Fatal(err)
		}

		_, _, joined := w.Coord.Join(t.Context(), loop.Worker{Name: "eve"}, nil)
		_, delivered := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", u))
		for name, err := range map[string]error{
			"join": joined, "ask": w.Coord.Ask(s, 1), "deliver": delivered, "fail": w.Coord.Fail(t.Context(), s, u, "x"),
		} {
			if !errors.Is(err, loop.ErrUnavailable) {
				t.Errorf("%s: %v", name, err)
			}
		}

		w.Coord.Leave(s, errors.New("gone"))
		if answer := w.Request("POST", "/v1/spaces", coordinatortest.SpaceDocument); answer.Code != 503 {
			t.Errorf("put: %d %s", answer.Code, answer.Body)
		}
		if c := w.Show("c"); c.InFlight != 0 || c.Pending != 100 {
			t.Errorf("%+v", c.Counts)
		}
	})
}

// phantom is n2 of a cluster as long as one only asks it how it is.
type phantom struct{ cluster string }

func (p phantom) Node(context.Context, string) (api.Node, error) {
	return api.Node{Cluster: p.cluster, Name: "n2", Instance: "x", LastIndex: 1 << 40}, nil
}

func (phantom) Join(context.Context, string, api.Join) error { return errors.ErrUnsupported }

// A lost term discards its schedule: no caller waits on it forever, and a deposed leader grants no lease.
func TestLostTerm(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		_, w.Outside.Transport = raft.NewInmemTransport("n1")
		w.Outside.PeerAPI = phantom{w.Node.Cluster()}
		w.Restart()
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		units := w.Next(s, 100)
		waiting := make(chan error, 1)
		hold := make(chan struct{})
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Broken = func() error { <-hold; return errors.New("too late") } })
		w.Stage("ann", units[0])
		go func() {
			_, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", units[0]))
			waiting <- err
		}()
		w.Pass(time.Second)

		// An unreachable second voter: the quorum is lost.
		if err := w.Node.Admit(t.Context(), w.Node.Cluster(), state.Node{Name: "n2", Instance: "x", URL: "http://n2", Address: "n2", Version: state.LatestVersion}); err != nil {
			t.Fatal(err)
		}

		go func() { _ = w.Node.Promote(t.Context(), "n2") }() // is never replicated
		if err := <-waiting; !errors.Is(err, loop.ErrUnavailable) || !errors.Is(err, replica.ErrLostLeadership) {
			t.Errorf("got %v", err)
		}

		close(hold)
		w.Pass(time.Minute)
		if err := w.Coord.Ask(s, 1); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("ask: %v", err)
		}
		if _, err := w.Node.Propose(t.Context(), replicatest.Policy(1)); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("propose: %v", err)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, `"role":"follower"`) {
			t.Error(status)
		}
	})
}

// Reads run while samples are committed: the two locks are always taken in the same order.
func TestShownWhileCommitting(t *testing.T) {
	long.Large(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 200\n")
		looked := make(chan int, 4)
		ctx, cancel := context.WithCancel(t.Context())
		for range cap(looked) {
			go func() {
				n := 0
				for ; ctx.Err() == nil; n++ {
					if c := w.Show("c"); c.Requested != c.Committed+c.Abandoned+c.InFlight+c.Pending {
						t.Errorf("does not add up (I3): %+v", c.Counts)
					}
					w.Idle(100 * time.Microsecond)
				}
				looked <- n
			}()
		}

		leased := make(chan loop.Lease, 8)
		s, _, err := w.Coord.Join(ctx, loop.Worker{Name: "ann", Slots: 8, Generators: []loop.Generator{coordinatortest.Shapes}}, coordinatortest.Into(leased))
		if err != nil {
			t.Fatal(err)
		}

		for count := 0; count < 200; {
			if err := w.Coord.Ask(s, 8); err != nil {
				t.Fatal(err)
			}

			leases := []loop.Lease{await.Receive(t, leased)}
			for len(leased) > 0 {
				leases = append(leases, await.Receive(t, leased))
			}

			if err := w.Coord.Ask(s, 0); err != nil {
				t.Fatal(err)
			}

			done := make(chan error, len(leases))
			for _, l := range leases {
				w.Stage("ann", l.Unit)
				go func() {
					_, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", l.Unit))
					done <- err
				}()
				count += l.Unit.Count
			}

			for range leases {
				if err := await.Receive(t, done); err != nil {
					t.Fatal(err)
				}
			}
		}

		cancel()
		for range cap(looked) {
			if n := await.Receive(t, looked); n == 0 {
				t.Error("nobody looked")
			}
		}
		w.Settle()
		w.Ends("c", "done", api.Counts{Requested: 200, Committed: 200})
	})
}

// A new leader commits a redelivered unit, and leases and commits a new one, with no delay but Linger before and after
// the gates.
func TestNewLeaderLeasesAtOnce(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 100000\n")
		held := w.Next(w.Join("ann"), 3)
		w.Restart()
		began, ann := time.Now(), w.Join("ann", held...)
		w.Accepted(ann, "ann", held[0])
		leased := w.Next(ann, 1)
		if len(leased) == 0 {
			t.Fatal("nothing is leased")
		}

		w.Accepted(ann, "ann", leased[0])
		if took := time.Since(began); took > 110*time.Millisecond {
			t.Errorf("two commits and a lease took %v", took)
		}
	})
}
