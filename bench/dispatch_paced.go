package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/bench/measure"
)

// pacedPart requests units at a constant rate and measures lease latency at the worker, including the network round
// trip. On the command line and in the results it is named gate, which does not refer to quality gates.
type pacedPart struct{}

func (pacedPart) name() string { return "gate" }

// pacedWorkers share the rate.
const pacedWorkers = 16

func (p pacedPart) run(ctx context.Context, o *dispatchOptions) (measures []measure.Measure, err error) {
	for _, mode := range o.variants {
		found, err := p.cycle(ctx, o, mode)
		measures = append(measures, found...)
		if err != nil {
			return measures, fmt.Errorf("%s: %w", mode, err)
		}
	}
	return measures, nil
}

// cycle measures one variant of the server (product, core or secure) on a new cluster.
func (p pacedPart) cycle(ctx context.Context, o *dispatchOptions, mode cycle) (_ []measure.Measure, err error) {
	cluster, err := o.start(ctx, mode)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.stop()) }()

	if err := cluster.startCampaign(ctx, o.unitSize); err != nil {
		return nil, err
	}
	slots := min(o.rate, 1024)
	const closedLoop = false // requestAtRate makes the requests, however fast they are answered
	load, err := o.connectWorkers(ctx, cluster, pacedWorkers, slots, closedLoop)
	if err != nil {
		return nil, err
	}
	defer load.close()

	// Warm up, and let the warm-up's units drain so that they are not counted.
	warmUp := measure.OrQuick(pacedWarmUp, pacedWarmUp/30)
	if err := errors.Join(load.requestAtRate(o.rate, warmUp), load.sleep(drainTime)); err != nil {
		return nil, err
	}
	before, err := cluster.usage()
	if err != nil {
		return nil, err
	}

	// CPU time is measured while requests are sent. Commits also count during the drain that follows.
	load.loadStats.begin()
	if err := load.requestAtRate(o.rate, o.duration); err != nil {
		return nil, err
	}
	after, err := cluster.usage()
	if err != nil {
		return nil, err
	}
	if err := load.sleep(drainTime); err != nil {
		return nil, err
	}

	result := load.loadStats.end()
	seconds := o.duration.Seconds()
	name := "gate/" + string(mode)
	throughput := float64(result.committed) / seconds
	measures := []measure.Measure{
		measure.Measure{Name: name + "/units", Value: throughput, Unit: "units/s", Note: o.unitNote(mode)}.
			WithGoal(throughput >= .99*float64(o.rate), "%d, sustained for %v", o.rate, o.duration),
		{Name: name + "/samples", Value: throughput * float64(o.unitSize), Unit: "samples/s"},
		{Name: name + "/lost", Value: float64(result.lost + result.later), Unit: "units"},
	}

	for _, m := range quantiles(name+"/start", result.leaseLatencies) {
		if m.Name == name+"/start/p99" {
			m = m.WithGoal(m.Value <= 5, "<= 5 ms")
			m.Note = "from when the worker asked until it had the lease"
		}
		measures = append(measures, m)
	}

	measures = append(measures, quantiles(name+"/commit", result.commitLatencies)...)
	const withGoal = true
	return append(measures, cluster.cpuMeasures(name, before, after, seconds, withGoal)...), nil
}

// pacedWarmUp is the warm-up time before a measurement.
const pacedWarmUp = 3 * time.Second

// drainTime is how long after the last request a commit still counts.
const drainTime = time.Second

// requestAtRate requests units at the given rate for d.
func (c *loadGenerator) requestAtRate(rate int, d time.Duration) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()

	requested := 0
	began := time.Now()
	for {
		since := time.Since(began)
		for due := int(min(since, d).Seconds() * float64(rate)); requested < due; requested++ {
			c.workers[requested%len(c.workers)].requestUnits(1)
		}

		if since >= d {
			// A delivery is sent with the worker's next request, and none will follow. So wait for the last leases, and
			// then send their deliveries with a request for no units.
			err := c.sleep(10 * time.Millisecond)
			for _, w := range c.workers {
				w.requestUnits(0)
			}
			return err
		}

		select {
		case <-tick.C:
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// unitNote describes the work per unit in a cycle, for the note of a throughput figure.
func (o *dispatchOptions) unitNote(mode cycle) string {
	dataPath := "samples' bytes come with the delivery, or are staged over HTTP where a unit has more than 64 KiB; they are hashed, judged by no gate, and packed; each node keeps a DuckDB view"
	if mode == core {
		dataPath = "samples' bytes are not moved; their rows are written to a part, and the part's reference is committed"
	}
	return fmt.Sprintf(
		"a unit is %d samples of %d bytes; %s; packs, parts and the logs of three nodes are synced before a unit is acknowledged",
		o.unitSize, o.payload, dataPath)
}

// usage returns the resource usage of each node.
func (c *cluster) usage() ([]usage, error) {
	var all []usage
	for _, n := range c.nodes {
		u, err := n.usage()
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
	return all, nil
}

// cpuMeasures returns the CPU use, in percent of one core, of the busiest node (the leader) and of all nodes together.
func (c *cluster) cpuMeasures(name string, before, after []usage, seconds float64, withGoal bool) []measure.Measure {
	busiest := 0.0
	sum := 0.0
	for i := range before {
		share := (after[i].cpu - before[i].cpu).Seconds() / seconds * 100
		busiest = max(busiest, share)
		sum += share
	}

	leader := measure.Measure{Name: name + "/cpu/leader", Value: busiest, Unit: "% of a core"}
	if withGoal {
		leader = leader.WithGoal(busiest < 20, "< 20")
	}
	return []measure.Measure{
		leader,
		{Name: name + "/cpu/nodes", Value: sum, Unit: "% of a core", Note: "of all three nodes"},
	}
}
