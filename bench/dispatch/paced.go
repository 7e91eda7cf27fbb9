package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// pacedPart requests units at a constant rate and measures lease latency at the worker, including the network round
// trip. On the command line and in the results it is named gate, which does not refer to quality gates.
type pacedPart struct{}

func (pacedPart) name() string { return "gate" }

// pacedWorkers share the rate.
const pacedWorkers = 16

func (p pacedPart) run(ctx context.Context, o *options) (measures []measure.Measure, err error) {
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
func (p pacedPart) cycle(ctx context.Context, o *options, mode testbed.Cycle) (_ []measure.Measure, err error) {
	cluster, err := o.start(ctx, mode)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()

	if err := cluster.StartCampaign(ctx, o.unitSize); err != nil {
		return nil, err
	}
	slots := min(o.rate, 1024)
	const closedLoop = false // requestAtRate makes the requests, however fast they are answered
	load, err := cluster.ConnectWorkers(ctx, pacedWorkers, slots, o.payload, closedLoop)
	if err != nil {
		return nil, err
	}
	defer load.Close()

	// Warm up, and let the warm-up's units drain so that they are not counted.
	warmUp := measure.OrQuick(pacedWarmUp, pacedWarmUp/30)
	if err := errors.Join(load.RequestAtRate(o.rate, warmUp), load.Sleep(drainTime)); err != nil {
		return nil, err
	}
	before, err := cluster.Usage()
	if err != nil {
		return nil, err
	}

	// CPU time is measured while requests are sent. Commits also count during the drain that follows.
	load.Stats.Begin()
	if err := load.RequestAtRate(o.rate, o.duration); err != nil {
		return nil, err
	}
	after, err := cluster.Usage()
	if err != nil {
		return nil, err
	}
	if err := load.Sleep(drainTime); err != nil {
		return nil, err
	}

	result := load.Stats.End()
	seconds := o.duration.Seconds()
	name := "gate/" + string(mode)
	throughput := float64(result.Committed) / seconds
	measures := []measure.Measure{
		measure.Measure{Name: name + "/units", Value: throughput, Unit: "units/s", Note: o.unitNote(mode)}.
			WithGoal(throughput >= .99*float64(o.rate), "%d, sustained for %v", o.rate, o.duration),
		{Name: name + "/samples", Value: throughput * float64(o.unitSize), Unit: "samples/s"},
		{Name: name + "/lost", Value: float64(result.Lost + result.Later), Unit: "units"},
	}

	for _, m := range quantiles(name+"/start", result.LeaseLatencies) {
		if m.Name == name+"/start/p99" {
			m = m.WithGoal(m.Value <= 5, "<= 5 ms")
			m.Note = "from when the worker asked until it had the lease"
		}
		measures = append(measures, m)
	}

	measures = append(measures, quantiles(name+"/commit", result.CommitLatencies)...)
	const withGoal = true
	return append(measures, cpuMeasures(name, before, after, seconds, withGoal)...), nil
}

// pacedWarmUp is the warm-up time before a measurement.
const pacedWarmUp = 3 * time.Second

// drainTime is how long after the last request a commit still counts.
const drainTime = time.Second

// unitNote describes the work per unit in a cycle, for the note of a throughput figure.
func (o *options) unitNote(mode testbed.Cycle) string {
	dataPath := "samples' bytes come with the delivery, or are staged over HTTP where a unit has more than 64 KiB; they are hashed, judged by no gate, and packed; each node keeps a DuckDB view"
	if mode == testbed.Core {
		dataPath = "samples' bytes are not moved; their rows are written to a part, and the part's reference is committed"
	}
	return fmt.Sprintf(
		"a unit is %d samples of %d bytes; %s; packs, parts and the logs of three nodes are synced before a unit is acknowledged",
		o.unitSize, o.payload, dataPath)
}

// cpuMeasures returns the CPU use, in percent of one core, of the busiest node (the leader) and of all nodes together.
func cpuMeasures(name string, before, after []testbed.Usage, seconds float64, withGoal bool) []measure.Measure {
	busiest := 0.0
	sum := 0.0
	for i := range before {
		share := (after[i].CPU - before[i].CPU).Seconds() / seconds * 100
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
