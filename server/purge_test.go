package server

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator/gate"
	"hone/dataset/lake"
	"hone/dataset/media/description"
	"hone/loop"
)

// copyingGate keeps copies of datasets, and fails to delete them the first time.
type copyingGate struct {
	gate.Format
	calls *[]string
}

func (copyingGate) Name() string { return "copying" }

func (g copyingGate) Forget(dataset string) error {
	if *g.calls = append(*g.calls, dataset); len(*g.calls) == 1 {
		return errors.New("the disk is busy")
	}
	return nil
}

// A gate is told to forget a deleted dataset until it succeeds, and then no more.
func TestForgettingIsRetriedC35(t *testing.T) {
	store, err := lake.Open(lake.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}

	var calls []string
	stage := gate.New(gate.Options{Lake: store, Gates: []gate.Gate{copyingGate{calls: &calls}}})
	defer stage.Close()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	polls := 0
	list := func(context.Context) ([]api.Deletion, error) {
		if polls++; polls == 4 {
			cancel()
		}
		return []api.Deletion{{Number: 1, Datasets: []string{"photos@1"}}}, nil
	}
	_ = followDeletions(ctx, time.Millisecond, list, stage, store, slog.New(slog.DiscardHandler))
	if !slices.Equal(calls, []string{"photos@1", "photos@1"}) {
		t.Errorf("the gate was told to forget %q; want one failure and one retry", calls)
	}
}

// An erased sample need not belong to a dataset version, so the deletion may name none.
func TestDescriptionsAreForgottenAfterAnErasureAndItsPurgeC35(t *testing.T) {
	store, err := lake.Open(lake.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	stage := gate.New(gate.Options{Lake: store})
	defer stage.Close()

	// isCached summarises a sample, and reports whether that needed no read.
	isCached := func() bool {
		cached := true
		sample := description.Sample{Read: func() ([]loop.Member, error) {
			cached = false
			return nil, nil
		}}
		set := description.Listed([]description.Sample{sample})
		if _, err := stage.Inspector().Summaries(t.Context(), set); err != nil {
			t.Error(err)
		}
		return cached
	}

	erased := []api.Deletion{{Number: 1}}
	purged := []api.Deletion{{Number: 1, Purged: true}}
	polls := [][]api.Deletion{nil, erased, erased, purged, purged, purged}
	var cachedBeforePoll []bool
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	list := func(context.Context) ([]api.Deletion, error) {
		poll := len(cachedBeforePoll)
		if poll == len(polls) {
			cancel()
			return purged, nil
		}
		cachedBeforePoll = append(cachedBeforePoll, isCached())
		return polls[poll], nil
	}
	_ = followDeletions(ctx, time.Millisecond, list, stage, store, slog.New(slog.DiscardHandler))

	if want := []bool{false, true, false, true, false, true}; !slices.Equal(cachedBeforePoll, want) {
		t.Errorf("cached before each poll: %v, want %v", cachedBeforePoll, want)
	}
}
