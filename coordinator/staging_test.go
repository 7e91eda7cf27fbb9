package coordinator_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// bucket holds the direct uploads of the worker ann. Authorising an upload performs it.
type bucket struct {
	mu    sync.Mutex
	units []loop.Unit
}

func (b *bucket) UploadTarget(_ context.Context, _, unitID string, _ int64) (loop.UploadTarget, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	u, err := sample.ParseUnit(unitID)
	b.units = append(b.units, u)
	return loop.UploadTarget{URL: unitID}, err
}

func (b *bucket) Uploaded(context.Context) (map[string][]loop.Unit, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return map[string][]loop.Unit{"ann": slices.Clone(b.units)}, nil
}

func (b *bucket) SweepUploaded(_ context.Context, _, unitID string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.units = slices.DeleteFunc(b.units, func(u loop.Unit) bool { return u.ID() == unitID })
	return nil
}

// An upload is deleted with its verdict. One that no delivery sweeps is deleted periodically or by garbage collection,
// but never while its unit is open.
func TestUploadsAreSweptC9(t *testing.T) {
	b := new(bucket)
	inWorld(t, coordinator.Options{Uploads: b}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		ann := w.Join("ann")
		units := w.Next(ann, 2)
		upload := func(u loop.Unit) {
			t.Helper()
			if _, err := w.Coord.UploadTarget(t.Context(), "ann", u, 5); err != nil {
				t.Fatal(err)
			}
		}
		want := func(when string, units ...loop.Unit) {
			t.Helper()
			if got, _ := b.Uploaded(t.Context()); !slices.Equal(got["ann"], units) {
				t.Errorf("%s, the bucket has %v, want %v", when, got["ann"], units)
			}
		}
		if _, err := w.Coord.UploadTarget(t.Context(), "ann", loop.Unit{Campaign: "c", Round: 9, Count: 1}, 5); !errors.As(err, new(*loop.Error)) {
			t.Errorf("a unit of an unknown round: %v", err)
		}
		d := coordinatortest.Made("ann", units[0])
		d.Direct = true

		upload(units[0]) // the gates do not find it
		if got, err := coordinatortest.Deliver(w.Coord, ann, d); err != nil || !got.Again {
			t.Fatalf("got %+v, %v", got, err)
		}
		want("after an unreadable upload")

		upload(units[0])
		w.Stage("ann", units[0])
		if got, err := coordinatortest.Deliver(w.Coord, ann, d); err != nil || got.Fresh == 0 {
			t.Fatalf("got %+v, %v", got, err)
		}
		want("after the commit")

		upload(units[0]) // late
		upload(units[1]) // its worker dies
		w.Stage("ann", units[1])
		w.Coord.Leave(ann, errors.New("killed"))
		w.Pass(2 * time.Minute)
		want("after the first periodic sweep", units[1])

		w.Work(w.Join("bob"), "bob")
		for _, dryRun := range []bool{true, false} {
			want("before garbage collection", units[1])
			if got, err := w.Coord.Upkeep().CollectGarbage(t.Context(), api.Collect{DryRun: dryRun}, func(int64, int64) {}); err != nil || got.Staged.Units != 2 {
				t.Errorf("collected %+v, %v", got.Staged, err)
			}
		}
		want("after garbage collection")

		upload(units[1])
		w.Stage("ann", units[1])
		w.Pass(10 * time.Minute)
		want("after the second periodic sweep")
		if w.Lake.IsStaged("ann", units[1]) {
			t.Error("the dead worker's staging area is still there")
		}
	})
}

// Leasing stops when a campaign's staged and leased samples reach the limit, and resumes as soon as space is free.
func TestStagingLimitC19(t *testing.T) {
	const unit = 10 << 10 // ten samples of coordinatortest.Made
	inWorld(t, coordinator.Options{StagingLimit: 3 * unit}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
		w.Must("POST", "/v1/campaigns", document("c", 1000, 10, ""))
		w.Settle()
		ann := w.Join("ann")
		w.Accepted(ann, "ann", w.Next(ann, 1)[0]) // shows the size of a sample
		leaseAll := func() (units []loop.Unit) {
			for next := w.Next(ann, 1); len(next) > 0 && len(units) < 10; next = w.Next(ann, 1) {
				units = append(units, next...)
			}
			return units
		}
		units := leaseAll()
		c := w.Show("c")
		if len(units) != 3 || c.Staging == nil || *c.Staging != (api.Staging{Leased: 3 * unit, Limit: 3 * unit}) || !strings.Contains(c.Waiting, "--staging-limit") {
			t.Fatalf("%d units are leased; %+v; waits for %q", len(units), c.Staging, c.Waiting)
		}

		judge := make(chan struct{})
		w.Gates.Set(func(g *coordinatortest.Gates) { g.Refuse = func(*loop.Delivery) error { <-judge; return nil } })
		d := coordinatortest.Made("ann", units[0])
		d.Direct = true
		w.Stage("ann", units[0])
		w.Coord.Deliver(ann, []loop.Delivery{d}, func() {}, func([]loop.Answer) {})
		if more, c := leaseAll(), w.Show("c"); len(more) > 0 || c.Staging.Staged != unit || c.Staging.Leased != 2*unit {
			t.Errorf("while a unit is judged, %d more are leased; %+v", len(more), c.Staging)
		}
		metrics := w.Must("GET", "/metrics", "")
		for _, line := range []string{`hone_staged_bytes{campaign="c"} 10240`, "hone_campaigns_staging_full 1",
			`hone_delivered_bytes_total{route="direct"} 10240`, `hone_delivered_bytes_total{route="leader"} 10240`} {
			if !strings.Contains(metrics, line) {
				t.Errorf("the metrics lack %s", line)
			}
		}
		close(judge)
		w.Pass(time.Second)
		if more := leaseAll(); len(more) != 1 {
			t.Errorf("after one commit, %d units are leased", len(more))
		}

		// A pause and the limit do not end each other.
		w.Must("POST", "/v1/campaigns/c/pause", "{}")
		w.Accepted(ann, "ann", units[1])
		if more := leaseAll(); len(more) > 0 {
			t.Errorf("%d units of a paused campaign are leased", len(more))
		}
		w.Must("POST", "/v1/campaigns/c/resume", "{}")
		if more := leaseAll(); len(more) != 1 {
			t.Errorf("after the pause, %d units are leased", len(more))
		}

		w.Must("POST", "/v1/campaigns", document("other", 20, 10, ""))
		w.Settle()
		if more := leaseAll(); len(more) == 0 || more[0].Campaign != "other" {
			t.Errorf("beside a full campaign, %v are leased", more)
		}

		w.Coord.Leave(ann, errors.New("killed"))
		w.Pass(time.Minute)
		w.Work(w.Join("bob"), "bob")
		w.Ends("c", "done", api.Counts{Requested: 1000, Committed: 1000})
		if c := w.Show("c"); c.Staging != nil {
			t.Errorf("at the end: %+v", c.Staging)
		}
	})
}

// A limit below the size of one unit slows a campaign down, but does not stop it.
func TestStagingLimitBelowOneUnit(t *testing.T) {
	inWorld(t, coordinator.Options{StagingLimit: 1}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Work(w.Join("ann"), "ann")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100})
	})
}

// remoteGates marks its results as those of a gate machine.
type remoteGates struct{ *coordinatortest.Gates }

func (g *remoteGates) Judge(ctx context.Context, lookup func(string, int) (*loop.Definition, []string, error), epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error) {
	judged, err := g.Gates.Judge(ctx, lookup, epoch, deliveries)
	for _, j := range judged {
		for i := range j.Samples {
			j.Samples[i].Judge = "machine"
		}
	}
	return judged, err
}

// Direct uploads share a commit every two seconds if gate machines judge them or their units are large, but a campaign's
// last ones do not wait.
func TestDirectUploadsShareCommits(t *testing.T) {
	for _, c := range []struct {
		direct, pooled    bool
		unit, least, most int
	}{{true, true, 10, 5, 7}, {false, true, 10, 20, 20}, {true, false, 40, 20, 20}, {true, false, 512, 5, 7}} {
		gates, options := new(remoteGates), coordinator.Options{}
		if c.pooled {
			options.Gates = gates
		}

		inWorld(t, options, func(t *testing.T, w *world) {
			gates.Gates = w.Gates
			w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
			w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
			w.Must("POST", "/v1/campaigns", document("c", 20*c.unit, c.unit, ""))

			ann := w.Join("ann")
			var mu sync.Mutex
			commits, units := map[time.Time]bool{}, 0
			for next := w.Next(ann, 1); len(next) > 0; units++ {
				d := coordinatortest.Made("ann", next[0])
				d.Direct, next = c.direct, w.Next(ann, 1)
				w.Stage("ann", d.Unit)
				w.Coord.Deliver(ann, []loop.Delivery{d}, func() {}, func([]loop.Answer) {
					mu.Lock()
					defer mu.Unlock()
					commits[time.Now()] = true
				})
				w.Idle(time.Second / 2)
			}

			mu.Lock()
			defer mu.Unlock()

			if n := len(commits); n < c.least || n > c.most || w.Show("c").Committed != uint64(20*c.unit) {
				t.Errorf("%+v: %d commits of %d units; %+v", c, n, units, w.Show("c").Counts)
			}
		})
	}
}

// A deposed leader cannot commit the barrier, so it never sweeps an attempt that only its successor knows.
func TestAnErasureCommitsABarrierBeforeItSweepsStagingC9(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		unknown := loop.Unit{Campaign: "c", Round: 9, Count: 1}
		var wroteWhileStaged atomic.Bool
		w.Outside.BeforeWrite = func() {
			if w.Lake.IsStaged("ann", unknown) {
				wroteWhileStaged.Store(true)
			}
		}
		w.Restart()
		w.Stage("ann", unknown)

		if err := w.Coord.SweepCopies(t.Context()); err != nil {
			t.Fatal(err)
		}
		if w.Lake.IsStaged("ann", unknown) {
			t.Error("the unit was not swept")
		}
		if !wroteWhileStaged.Load() {
			t.Error("the unit was swept without a log entry after the listing")
		}
	})
}
