package coordinator_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/internal/outage"
	"hone/loop"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

const manyUnits = "name: c\nseed: 7\nsamples: 1000\n"

func (w *world) waitsFor(text string) {
	w.T.Helper()
	if got := w.Show("c").Waiting; !strings.Contains(got, text) || (got == "") != (text == "") {
		w.T.Errorf("the campaign waits for %q, want %q", got, text)
	}
}

// C19.
func TestACampaignWaitsForTheDisksOfItsWorkers(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann := w.Join("ann")
		bob := w.Join("bob")

		w.Coord.Disk(ann, true, 0)
		w.waitsFor("")

		w.Coord.Disk(bob, true, 0)
		w.waitsFor("disk space: the disk of worker bob is too full")
		w.Pass(2 * time.Minute)
		w.stalledBy("units", "the disk of worker bob is too full")

		w.Coord.Disk(ann, false, 0)
		w.waitsFor("")
	})
}

// C19.
func TestAFullStagingStopsLeasesButNotTheGates(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(manyUnits)
		ann := w.Join("ann")
		units := w.Next(ann, 10)

		for _, u := range units {
			w.Coord.Unstaged("ann", u, syscall.ENOSPC)
		}
		w.waitsFor("disk space: the server's disk is too full")
		if more := w.Next(ann, 1); len(more) > 0 {
			t.Errorf("%v is leased, and could not be staged", more)
		}

		w.Accepted(ann, "ann", units[0])
		w.waitsFor("")
		if len(w.Next(ann, 1)) == 0 {
			t.Error("nothing is leased after an upload has fitted")
		}
	})
}

// C19.
func TestAFullStagingDropsOnlyTheUnitsOfLostWorkers(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(manyUnits)
		ann := w.Join("ann")
		bob := w.Join("bob")
		awaited := w.Next(ann, 2)
		lost := w.Next(bob, 1)[0]
		w.Stage("ann", awaited[0])
		w.Stage("bob", lost)
		w.Coord.Leave(bob, errors.New("preempted"))
		w.Pass(2 * time.Minute)

		w.Coord.Unstaged("ann", awaited[1], syscall.ENOSPC)
		w.Settle()

		if !w.Lake.IsStaged("ann", awaited[0]) || w.Lake.IsStaged("bob", lost) {
			t.Error("want only the unit of the connected worker to stay")
		}
	})
}

// C19.
func TestAFullDiskIsNoFailureOfTheGenerator(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 30\n")
		ann := w.Join("ann")
		w.Accepted(ann, "ann", w.Next(ann, 1)[0])

		for range 30 {
			for _, u := range w.Next(ann, 2) {
				if err := w.Coord.Fail(t.Context(), ann, u, "bundle: "+syscall.ENOSPC.Error()); err != nil {
					t.Fatal(err)
				}
			}
			w.Pass(time.Minute)
		}

		w.Work(ann, "ann")
		if c := w.Show("c"); c.Committed != 30 || c.Rejected != 0 {
			t.Errorf("the campaign is %s, with %d committed and %d rejected samples", c.State, c.Committed, c.Rejected)
		}
	})
}

// C19.
func TestAWorkerKeepsAllItsUnitsWhileTheStorageFails(t *testing.T) {
	long.Medium(t)
	for name, cause := range map[string]error{
		"a full disk":      syscall.ENOSPC,
		"a full quota":     syscall.EDQUOT,
		"an absent bucket": &outage.Error{Store: "s3://lake", Err: errors.New("503")},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Campaign(manyUnits)
				ann := w.Join("ann")
				units := w.Next(ann, leader.MaxKept(2)+5)
				w.FailWrites("parts", cause)

				for _, u := range units {
					if _, err := w.Deliver(ann, "ann", u); !errors.Is(err, loop.ErrUnavailable) {
						t.Fatalf("%s: got %v, want a request to deliver it later", u.ID(), err)
					}
				}
				if len(units) <= leader.MaxKept(2) {
					t.Errorf("only %d units were leased", len(units))
				}
			})
		})
	}
}
