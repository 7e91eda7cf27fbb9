package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// peakPart measures peak throughput in a closed loop: a worker requests a unit whenever one of its units is committed.
type peakPart struct{}

func (peakPart) name() string { return "peak" }

// peakWarmUp is the warm-up time before a run.
const peakWarmUp = 2 * time.Second

// contender is a system whose peak throughput is measured; their runs are interleaved.
type contender interface {
	name() string
	// runOnce performs one run with the given number of connections.
	runOnce(ctx context.Context, connections int) (runResult, error)
	close() error
}

// runResult is the result of one run.
type runResult struct {
	rate float64 // units per second
	// cost is the nodes' CPU time per unit in microseconds, or 0 if unknown.
	cost     float64
	note     string
	measures []measure.Measure
}

func (p peakPart) run(ctx context.Context, o *options) (measures []measure.Measure, err error) {
	var all []contender
	defer func() {
		for _, c := range all {
			err = errors.Join(err, c.close())
		}
	}()

	for _, mode := range o.variants {
		c, err := o.startHone(ctx, mode)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}

	others, err := o.peerContenders(ctx)
	if err != nil {
		return nil, err
	}

	all = append(all, others...)

	// Run each configuration, which is a contender with a number of connections, once per repetition.
	rates := make(map[string][]float64)
	costs := make(map[string][]float64)
	last := make(map[string]runResult)
	var order []string
	for i := range o.repeat {
		for _, connections := range o.connections {
			for _, c := range all {
				configuration := fmt.Sprintf("peak/%s/%d", c.name(), connections)
				r, runErr := c.runOnce(ctx, connections)
				if runErr != nil {
					// The remaining runs are still useful.
					err = errors.Join(err, fmt.Errorf("%s: %w", configuration, runErr))
					fmt.Fprintf(o.log, "%s: reading %d of %d failed: %v\n", configuration, i+1, o.repeat, runErr)
					continue
				}

				fmt.Fprintf(o.log, "%s: reading %d of %d, %.0f units/s\n", configuration, i+1, o.repeat, r.rate)
				if rates[configuration] == nil {
					order = append(order, configuration)
				}
				rates[configuration] = append(rates[configuration], r.rate)
				costs[configuration] = append(costs[configuration], r.cost)
				last[configuration] = r
			}
		}
	}

	// The rate is the mean over the runs. The other measures are those of the last run.
	for _, configuration := range order {
		mean, lower, upper := measure.Interval(rates[configuration])
		measures = append(measures, measure.Measure{
			Name:  configuration + "/units",
			Value: mean,
			Unit:  "units/s",
			Note:  last[configuration].note,
		}.Within(lower, upper))
		measures = append(measures, last[configuration].measures...)
	}

	// If the product ran both with and without TLS and tokens, report what they cost.
	for _, n := range o.connections {
		secureName := fmt.Sprint("peak/hone-secure/", n)
		plainName := fmt.Sprint("peak/hone-product/", n)
		if rates[secureName] != nil && rates[plainName] != nil {
			measures = append(measures,
				measure.CompareWithPlain(fmt.Sprintf("secure/%d/units", n), "units/s",
					rates[secureName], rates[plainName]),
				measure.CompareWithPlain(fmt.Sprintf("secure/%d/processors", n),
					"µs/unit", costs[secureName], costs[plainName]))
		}
	}
	return measures, err
}

// honeContender runs Hone in one of its cycles. A cycle is how much of Hone processes a delivery: the coordinator alone
// (core), the full product (product), or the product with TLS and tokens (secure).
type honeContender struct {
	o       *options
	cluster *testbed.Cluster
}

func (o *options) startHone(ctx context.Context, mode testbed.Cycle) (contender, error) {
	c, err := o.start(ctx, mode)
	if err != nil {
		return nil, err
	}
	if err := c.StartCampaign(ctx, o.unitSize); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return &honeContender{o, c}, nil
}

func (h *honeContender) name() string { return "hone-" + string(h.cluster.Cycle) }

func (h *honeContender) close() error { return h.cluster.Stop() }

func (h *honeContender) runOnce(ctx context.Context, connections int) (r runResult, err error) {
	// window is the number of units in flight per worker.
	window := max(1, min(1000, h.o.window/connections))
	const closedLoop = true
	load, err := h.cluster.ConnectWorkers(ctx, connections, window, h.o.payload, closedLoop)
	if err != nil {
		return r, err
	}
	defer load.Close()

	load.RequestEach(window)

	if err := load.Sleep(measure.OrQuick(peakWarmUp, peakWarmUp/20)); err != nil {
		return r, err
	}
	// Read the nodes' CPU time and the length of the log before and after the measured period.
	before, err := h.cluster.Usage()
	if err != nil {
		return r, err
	}

	entriesBefore, err := h.entries(ctx)
	if err != nil {
		return r, err
	}

	load.Stats.Begin()
	if err := load.Sleep(h.o.duration); err != nil {
		return r, err
	}

	result := load.Stats.End()
	after, err := h.cluster.Usage()
	if err != nil {
		return r, err
	}

	entriesAfter, err := h.entries(ctx)
	if err != nil {
		return r, err
	}

	r.rate = float64(result.Committed) / result.Seconds
	r.note = h.o.unitNote(h.cluster.Cycle)
	for i := range after {
		r.cost += float64((after[i].CPU - before[i].CPU).Microseconds()) / float64(max(1, result.Committed))
	}

	name := fmt.Sprintf("peak/%s/%d", h.name(), connections)
	r.measures = append(r.measures,
		measure.Measure{Name: name + "/samples", Value: r.rate * float64(h.o.unitSize), Unit: "samples/s"},
		measure.Measure{
			Name:  name + "/batch",
			Value: float64(result.Committed) / float64(max(1, entriesAfter-entriesBefore)),
			Unit:  "units per entry",
		},
		measure.Measure{Name: name + "/window", Value: float64(window * connections), Unit: "units out"},
		measure.Measure{Name: name + "/lost", Value: float64(result.Lost + result.Later), Unit: "units"})
	r.measures = append(r.measures, quantiles(name+"/start", result.LeaseLatencies)...)
	r.measures = append(r.measures, quantiles(name+"/commit", result.CommitLatencies)...)
	const withGoal = false
	r.measures = append(r.measures, cpuMeasures(name, before, after, result.Seconds, withGoal)...)
	return r, nil
}

// entries returns the last index of the Raft log.
func (h *honeContender) entries(ctx context.Context) (uint64, error) {
	leader, err := h.cluster.Leader(ctx)
	if err != nil {
		return 0, err
	}
	info, err := testbed.ClientOf(leader).Node(ctx)
	return info.LastIndex, err
}
