package gates

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gonum.org/v1/gonum/stat"

	"hone/api"
)

// largeSide is the side of a noise image of 400 KB, and smallSide that of one below 1 KB.
const largeSide, smallSide = 365, 16

// leaderBytes measures what 400 KB samples cost the leader: with uploads through it and its own gates, and with direct
// uploads and gate machines.
func leaderBytes(ctx context.Context, o *options) (all []Measure, err error) {
	hone, err := o.binary(ctx)
	if err != nil {
		return nil, err
	}

	samples := o.flags.Int("large-samples")
	megabytes := float64(samples) * 3 * largeSide * largeSide / 1e6 // 3 bytes per pixel
	lakes := []string{"directory", "s3"}
	for _, lake := range lakes[o.orQuick(0, 1):] {
		if lake == "s3" && !hasS3(ctx) {
			fmt.Fprintf(o.log,
				"bytes/s3 is skipped: in the repository, run %s versitygw --version to install the S3 server\n", s3Tool)
			continue
		}

		// Index 0 is the baseline, and 1 has direct uploads and a pool of gate machines.
		var usages [2]usage
		var elapsed [2]time.Duration
		for i, pooled := range []bool{false, true} {
			fmt.Fprintf(o.log, "bytes/%s, pool %t: %d samples\n", lake, pooled, samples)
			err := o.withCluster(ctx, hone, func(c *cluster) (err error) {
				if lake == "s3" {
					if err := c.useBucket(ctx); err != nil {
						return err
					}
				}
				usages[i], elapsed[i], err = c.largeCampaign(ctx, pooled, o.orQuick(100, 2), samples)
				return err
			})
			if err != nil {
				return all, err
			}
		}

		// compare adds a figure of the run with the pool, against the same figure of the baseline.
		compare := func(name, unit, note string, value func(i int) float64) {
			inServer := value(0)
			all = append(all, Measure{
				Name:     "bytes/" + lake + "/" + name,
				Value:    value(1),
				Unit:     unit,
				Baseline: &inServer,
				Note:     note,
			})
		}
		compare("leader-reads", "%",
			"all that the leader reads from sockets and files, as a share of the samples' bytes",
			func(i int) float64 { return 100 * float64(usages[i].read) / 1e6 / megabytes })
		compare("leader-cpu", "ms/MB", "from creating the campaign until it is published",
			func(i int) float64 { return 1000 * usages[i].cpu.Seconds() / megabytes })
		compare("throughput", "MB/s",
			"the baseline uploads through the leader and runs the gates there; all processes share this machine",
			func(i int) float64 { return megabytes / elapsed[i].Seconds() })
	}

	return all, nil
}

// largeCampaign returns the leader's usage and the time for a campaign of large samples, after one of warmUp samples.
// If pooled, workers upload directly to the lake, and gate machines run the gates.
func (c *cluster) largeCampaign(
	ctx context.Context, pooled bool, warmUp, samples int,
) (used usage, elapsed time.Duration, err error) {
	err = c.serve(ctx, "--no-direct-uploads="+strconv.FormatBool(!pooled))
	if err == nil && pooled {
		err = c.startPool(ctx, 2)
	}
	if err != nil {
		return used, 0, err
	}
	if err := errors.Join(c.startWorker("worker-0", largeSide), c.startWorker("worker-1", largeSide)); err != nil {
		return used, 0, err
	}
	if err := c.runCampaign(ctx, "warm-up", warmUp); err != nil {
		return used, 0, err
	}

	before, err := c.leader.usage()
	if err != nil {
		return used, 0, err
	}

	began := time.Now()
	if err := c.runCampaign(ctx, "measured", samples); err != nil {
		return used, 0, err
	}
	after, err := c.leader.usage()
	return usage{after.cpu - before.cpu, after.read - before.read}, time.Since(began), err
}

// runCampaign runs a campaign with the gates format and blank, all of whose samples must be accepted.
func (c *cluster) runCampaign(ctx context.Context, name string, samples int) error {
	if err := c.create(ctx, name, samples, 50, "format, blank"); err != nil {
		return err
	}

	var status api.Campaign
	err := c.waitUntil(ctx, "campaign "+name, 250*time.Millisecond, func() bool {
		status, _ = c.client.Campaign(ctx, name) // retried until the timeout
		return status.Ended()
	})
	if err == nil && (status.Committed != uint64(samples) || status.Rejected > 0) {
		err = fmt.Errorf("campaign %s ended with %+v", name, status.Counts)
	}
	return err
}

// gateWait is how long the gate of the part slots takes for each message.
const gateWait = 200 * time.Millisecond

// slots measures the throughput of small samples through a gate program that waits. A setup says where the gate runs,
// how many messages it handles at once (its slots), and how many samples a message has.
func slots(ctx context.Context, o *options) (all []Measure, err error) {
	hone, err := o.binary(ctx)
	if err != nil {
		return nil, err
	}

	setups := []struct {
		where        string
		slots, batch int
	}{{"pool", 40, 1}, {"pool", 80, 1}, {"pool", 160, 1}, {"server", 160, 1}, {"pool", 10, 16}, {"server", 10, 16}}

	// --quick runs only the last two.
	for _, s := range setups[o.orQuick(0, 4):] {
		name := fmt.Sprintf("slots/%s/%d", s.where, s.slots)
		if s.batch > 1 {
			name += fmt.Sprint("-batch-", s.batch)
		}

		fmt.Fprintln(o.log, name)
		ideal := float64(s.slots*s.batch) / gateWait.Seconds() // samples per second if all slots stay full
		err := o.withCluster(ctx, hone, func(c *cluster) (err error) {
			gate := "--gate-cmd=" + c.program("wait", gateWait.Seconds(), s.batch)
			if s.where == "server" {
				err = c.serve(ctx, gate, "--gate-slots", strconv.Itoa(s.slots))
			} else {
				err = c.serve(ctx)
				if err == nil {
					err = c.startPool(ctx, s.slots/gateMachines, gate)
				}
			}

			if err != nil {
				return err
			}

			// The campaign is too large to end during the measurement. Its units have 20 samples.
			err = errors.Join(c.startWorker("worker", smallSide), c.create(ctx, "measured", 1_000_000, 20, "wait"))
			if err != nil {
				return err
			}

			warmUpSamples := uint64(o.orQuick(int(2*ideal), 1))
			window := time.Duration(o.orQuick(6, 1)) * time.Second
			rate, cpu, err := c.steadyRate(ctx, warmUpSamples, window)
			if err != nil {
				return err
			}

			all = append(all, Measure{
				Name:     name,
				Value:    rate,
				Unit:     "samples/s",
				Baseline: &ideal,
				Note:     "committed samples through a gate that waits 200 ms per message; the baseline keeps all slots full; the design load is 687 samples/s",
			}, Measure{
				Name:  name + "/cpu",
				Value: 1000 * cpu.Seconds(),
				Unit:  "ms/sample",
				Note:  "of the server, the gate machines and the worker, without their programs",
			})
			return nil
		})
		if err != nil {
			return all, err
		}
	}

	return all, nil
}

// steadyRate returns the committed samples per second, and the CPU time per sample, in a window after warmUp samples.
// Commits come in batches, so it fits a line to the count.
func (c *cluster) steadyRate(
	ctx context.Context, warmUp uint64, window time.Duration,
) (rate float64, cpu time.Duration, err error) {
	var committed uint64
	poll := func() bool {
		status, err := c.client.Campaign(ctx, "measured")
		committed = max(committed, status.Committed)
		return err == nil
	}
	isWarm := func() bool { return poll() && committed >= warmUp }
	if err := c.waitUntil(ctx, "the warm-up", 100*time.Millisecond, isWarm); err != nil {
		return 0, 0, err
	}

	before, err := c.cpu()
	if err != nil {
		return 0, 0, err
	}

	began := time.Now()
	var seconds, counts []float64
	err = c.waitUntil(ctx, "a steady rate", 100*time.Millisecond, func() bool {
		if poll() {
			seconds = append(seconds, time.Since(began).Seconds())
			counts = append(counts, float64(committed))
		}
		hasGrown := len(counts) > 0 && counts[len(counts)-1] > counts[0]
		return time.Since(began) >= window && hasGrown
	})
	if err != nil {
		return 0, 0, err
	}

	after, err := c.cpu()
	_, rate = stat.LinearRegression(seconds, counts, nil, false) // the slope
	samples := rate * time.Since(began).Seconds()
	return rate, time.Duration(float64(after-before) / samples), err
}
