package coordinator_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/coordinatortest"
	"hone/loop"
)

// bucket holds the direct uploads of the worker ann. Authorising an upload performs it.
type bucket struct {
	mu    sync.Mutex
	units []loop.Unit
}

func (b *bucket) UploadTarget(_ context.Context, _, unitID string, _ int64) (loop.UploadTarget, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	u, err := loop.ParseUnit(unitID)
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
			if got, err := w.Coord.Collect(t.Context(), dryRun, func(int64, int64) {}); err != nil || got.Staged.Units != 2 {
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
