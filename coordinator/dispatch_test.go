package coordinator_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// C9: a worker that connects has had its last word about what is settled and what it
// does not announce: that is swept. What is not settled stays, and so does what state
// does not know of: who leads no more may not have heard of a round, and imports are
// of none.
func TestJoinSweepsWhatIsSettled(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		units := w.Next(s, 3)
		for _, u := range units[:2] {
			w.Accepted(s, "ann", u)
		}

		later := units[2]
		later.Round = 9
		for _, u := range append(units, later) {
			w.Stage("ann", u)
		}

		imported := api.ImportedUnit("real", sample.Evaluation, 0, 10)
		w.Stage(api.ImportWorker, imported)
		left := func(worker string) []loop.Unit {
			staged, err := w.Lake.StagedUnits(t.Context(), worker)
			if err != nil {
				t.Fatal(err)
			}
			return staged
		}

		w.Join("ann", units[0])
		staged := left("ann")
		for _, u := range append(units, later) {
			if slices.Contains(staged, u) != (u != units[1]) {
				t.Errorf("%s: of what was staged %v are left", u.ID(), staged)
			}
		}

		w.Join(api.ImportWorker)
		if staged := left(api.ImportWorker); len(staged) != 1 {
			t.Errorf("of what is being imported %v are left", staged)
		}
	})
}

// Units that fail on every worker are retried without blocking the others: more indices are reserved for idle workers.
func TestUnmakeableUnits(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 2000\nlearn_from: [{model_line: net}]\n")
		sessions := map[string]string{"ann": w.Join("ann"), "bob": w.Join("bob")}
		const unmakeable = 300
		for range 60 {
			for name, s := range sessions {
				for _, u := range w.Next(s, 8) {
					if u.First >= unmakeable {
						w.Accepted(s, name, u)
					} else if err := w.Coord.Fail(t.Context(), s, u, "out of memory"); err != nil {
						t.Fatal(err)
					}
				}
			}

			w.Check(coordinatortest.Exact)
			w.Pass(5 * time.Second)
		}

		c := w.Show("c")
		if c.Committed != 2000-unmakeable {
			t.Errorf("%d samples were made, %d can be", c.Committed, 2000-unmakeable)
		}
		if !strings.HasPrefix(c.Waiting, "another try of unit c.1-t0-") || !strings.HasSuffix(c.Waiting, "this failed: out of memory") {
			t.Errorf("it waits for %q", c.Waiting)
		}
	})
}

// A waiting worker is served when a pause ends, even if another worker asked just before.
func TestPauseEnds(t *testing.T) {
	inWorld(t, coordinator.Options{Schedule: schedule.Options{NoSpeculation: true}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann, bob := w.Join("ann"), w.Join("bob")
		u := w.Next(ann, 1)[0]
		if err := w.Coord.Ask(bob, 20); err != nil {
			t.Fatal(err)
		}

		w.Settle()
		for len(w.Box(bob)) > 0 {
			<-w.Box(bob)
		}

		if err := w.Coord.Fail(t.Context(), ann, u, "out of memory"); err != nil {
			t.Fatal(err)
		}

		w.Settle()
		w.Coord.View(func(_ *state.State, l *coordinator.Leadership) {
			due, _ := l.Leader().NextTick()
			w.Idle(time.Until(due))
			if out, _ := l.Leader().RequestUnits(ann, 1, time.Now()); len(out.Leases) > 0 {
				t.Errorf("ann was leased %v", out.Leases)
			}
		})

		w.Settle()
		select {
		case l := <-w.Box(bob):
			if l.Unit != u {
				t.Errorf("bob was leased %s, want %s", l.Unit.ID(), u.ID())
			}
		default:
			t.Error("bob waits, and was leased nothing")
		}
	})
}
