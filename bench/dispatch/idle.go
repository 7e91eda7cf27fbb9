package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// idlePart measures the leader's memory and CPU cost of idle workers.
type idlePart struct{}

func (idlePart) name() string { return "idle" }

func (idlePart) run(ctx context.Context, o *options) (measures []measure.Measure, err error) {
	for _, mode := range o.variants {
		found, err := o.measureIdle(ctx, mode)
		measures = append(measures, found...)
		if err != nil {
			return measures, fmt.Errorf("%s: %w", mode, err)
		}
	}
	return measures, nil
}

// measureIdle connects o.idle workers to a new cluster that has no campaign, so that their requests stay unanswered.
func (o *options) measureIdle(ctx context.Context, mode testbed.Cycle) (_ []measure.Measure, err error) {
	cluster, err := o.start(ctx, mode)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()

	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	baseline, err := leader.Usage()
	if err != nil {
		return nil, err
	}

	began := time.Now()
	const slots = 1
	const closedLoop = false // the workers request units only when told to
	load, err := cluster.ConnectWorkers(ctx, o.idle, slots, o.payload, closedLoop)
	if err != nil {
		return nil, err
	}
	defer load.Close()

	load.RequestEach(1)

	connectTime := time.Since(began)

	// Let the leader's memory settle for one period, and measure its CPU time over a second one.
	if err := load.Sleep(o.idleFor); err != nil {
		return nil, err
	}
	before, err := leader.Usage()
	if err != nil {
		return nil, err
	}
	if err := load.Sleep(o.idleFor); err != nil {
		return nil, err
	}

	after, err := leader.Usage()
	if err != nil {
		return nil, err
	}

	const mebi = 1 << 20
	name := "idle/" + string(mode)
	resident := float64(after.Resident) / mebi
	return []measure.Measure{
		{
			Name:  name + "/workers",
			Value: float64(o.idle),
			Unit:  "workers",
			Note:  fmt.Sprintf("connected within %v; each has asked for a unit", connectTime.Round(time.Second/10)),
		},
		measure.Measure{
			Name:  name + "/memory",
			Value: resident,
			Unit:  "MiB",
			Note:  "resident memory of the leader; the workers run in another process",
		}.
			Against(float64(baseline.Resident)/mebi).WithGoal(resident <= 200, "<= 200"),
		{
			Name:  name + "/each",
			Value: float64(after.Resident-baseline.Resident) / 1024 / float64(o.idle),
			Unit:  "KiB per worker",
		},
		{
			Name:  name + "/cpu",
			Value: (after.CPU - before.CPU).Seconds() / o.idleFor.Seconds() * 100,
			Unit:  "% of a core",
		},
	}, nil
}
