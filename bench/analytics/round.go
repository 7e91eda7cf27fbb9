package analytics

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/bench/testbed"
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
	if _, err := b.Client.PutPolicy(ctx, []byte("name: learner\nstrategy: hone\n"), api.Because{}); err != nil {
		return nil, err
	}
	// The first round needs no model, so the campaign has one round more than is measured.
	if _, err := b.Client.CreateCampaign(ctx, fmt.Appendf(nil, analyticsCampaign, 8*(rounds+1), rounds+1)); err != nil {
		return nil, err
	}

	// Connect one simulated worker, which reports the round of each unit that it leases.
	leased := make(chan int, 64)
	load, err := b.ConnectWorker(ctx, "learner", func(u loop.Unit) { leased <- u.Round })
	if err != nil {
		return nil, err
	}
	defer load.Close()
	load.RequestEach(1)

	// waitForLease waits until the worker leases a unit of this round or a later one.
	waitForLease := func(round int) error {
		for {
			select {
			case leasedRound := <-leased:
				if leasedRound >= round {
					return nil
				}
			case <-time.After(testbed.StartTimeout):
				return fmt.Errorf("round %d: no unit of it within %v", round, testbed.StartTimeout)
			case <-load.Context().Done():
				return context.Cause(load.Context())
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
			Space:       testbed.Space,
			Model:       "learner@" + version,
			ContentType: api.Arrow,
		}
		if _, err := b.Client.PostOutcomes(ctx, options, bytes.NewReader(body)); err != nil {
			return latencies, err
		}

		if _, err := b.Client.SealModel(ctx, "learner", version, int64(rows)); err != nil {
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
	return testbed.WaitUntil(ctx, testbed.StartTimeout, "the round's samples are published", func() bool {
		_, err := b.Client.Dataset(ctx, "learner", round)
		return err == nil
	})
}
