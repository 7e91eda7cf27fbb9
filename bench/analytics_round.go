package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"hone/api"
	"hone/loop"
)

// analyticsCampaign has rounds of one unit, which is 8 samples. Each new model version opens the next round.
const analyticsCampaign = `name: learner
space: bench
policy: learner
generator: bench
seed: 1
samples: %d
rounds: %d
learn_from: [{model_line: learner}]
unit_size: 8
`

// measureRoundLatency posts and seals one model version after another. It returns the latencies from the start of each
// post until a worker has a lease of the round decided from it, in ascending order. Each post has rows outcomes.
func (b *analyticsBench) measureRoundLatency(
	ctx context.Context, rounds, rows int,
) (latencies []time.Duration, err error) {
	if _, err := b.client.PutPolicy(ctx, []byte("name: learner\nstrategy: hone\n"), api.Because{}); err != nil {
		return nil, err
	}
	// The first round needs no model, so the campaign has one round more than is measured.
	if _, err := b.client.CreateCampaign(ctx, fmt.Appendf(nil, analyticsCampaign, 8*(rounds+1), rounds+1)); err != nil {
		return nil, err
	}

	// Connect one simulated worker, which reports the round of each unit that it leases.
	leased := make(chan int, 64)
	load := &loadGenerator{
		server:     b.url,
		client:     http.DefaultClient,
		sendBytes:  true,
		closedLoop: true,
		payload:    64,
		onLease:    func(u loop.Unit) { leased <- u.Round },
	}
	load.ctx, load.fail = context.WithCancelCause(ctx)
	w := &worker{name: "learner", load: load, deliveredAt: make(map[string]time.Time)}
	load.workers = []*worker{w}
	defer load.close()

	if err := w.connect(load.ctx, load.server, 1); err != nil {
		return nil, err
	}

	load.running.Go(func() {
		if err := w.work(load.ctx); err != nil {
			load.fail(err)
		}
	})

	w.requestUnits(1)

	// waitForLease waits until the worker leases a unit of this round or a later one.
	waitForLease := func(round int) error {
		for {
			select {
			case leasedRound := <-leased:
				if leasedRound >= round {
					return nil
				}
			case <-time.After(startTimeout):
				return fmt.Errorf("round %d: no unit of it within %v", round, startTimeout)
			case <-load.ctx.Done():
				return context.Cause(load.ctx)
			}
		}
	}
	if err := waitForLease(1); err != nil {
		return nil, err
	}

	for round := 1; round <= rounds; round++ {
		// Start the clock only when the previous round is finished and the request body is ready.
		if err := b.waitForDataset(ctx, round); err != nil {
			return latencies, err
		}

		body, err := outcomeBatch(b.nextRow, rows)
		if err != nil {
			return latencies, err
		}

		b.nextRow += rows
		began := time.Now()

		version := fmt.Sprint(round)
		options := api.OutcomesOptions{
			Space:       benchSpace,
			Model:       "learner@" + version,
			ContentType: api.Arrow,
		}
		if _, err := b.client.PostOutcomes(ctx, options, bytes.NewReader(body)); err != nil {
			return latencies, err
		}

		if _, err := b.client.SealModel(ctx, "learner", version, int64(rows)); err != nil {
			return latencies, err
		}
		if err := waitForLease(round + 1); err != nil {
			return latencies, err
		}
		latencies = append(latencies, time.Since(began))
	}

	slices.Sort(latencies)
	return latencies, nil
}

// waitForDataset waits until the round's dataset version is available.
func (b *analyticsBench) waitForDataset(ctx context.Context, round int) error {
	return waitUntil(ctx, startTimeout, "the round's samples are published", func() bool {
		_, err := b.client.Dataset(ctx, "learner", round)
		return err == nil
	})
}
