package scheduling

import (
	"fmt"
	"time"

	"hone/bench/measure"
	"hone/coordinator/fleet"
	"hone/coordinator/schedule"
)

// splitCase is a campaign of a slow generator. Its baseline is a hand-written split: one job for each worker, all of
// equal size, which is repeated if it is preempted.
type splitCase struct {
	name      string
	generator fleet.Generator
	workers   int
	samples   uint64
}

var (
	// slowStart is a command that starts for 120 s in each unit, and then takes 5 s for a sample.
	slowStart = fleet.Generator{Name: "slow", PerSample: onH100(5 * time.Second), Overhead: 120 / 5, Batch: 64}
	// slowSamples is a model that takes 300 s for a sample. A worker stands for four of a machine's eight GPUs.
	slowSamples = fleet.Generator{Name: "slow", PerSample: onH100(300 * time.Second), Loading: 120 * time.Second}
)

var splitCases = []splitCase{
	{"a start of 120 s, 500 samples", slowStart, 8, 500},
	{"a start of 120 s, 5,000 samples", slowStart, 8, 5_000},
	{"a start of 120 s, 20,000 samples", slowStart, 8, 20_000},
	{"samples of 300 s, 480 samples", slowSamples, 16, 480},
}

const (
	// splitComponents is the number of classes in Hone's campaign. No unit spans two of them.
	splitComponents = 4
	// splitPreemptions is a worker's rate of preemption per hour.
	splitPreemptions = 0.25
)

func onH100(perSample time.Duration) map[string]time.Duration {
	return map[string]time.Duration{"H100": perSample}
}

// ratios returns Hone's GPU time and makespan, each divided by that of the split. Idle time is not GPU time.
func (c *splitCase) ratios(seed uint64, preemptionRate float64) (gpuTime, makespan float64, err error) {
	f := &fleet.Fleet{
		Seed:       seed,
		Noise:      healthyOdds,
		Prefetch:   1,
		Pools:      []fleet.Pool{{Type: "H100", Count: c.workers, PreemptionRate: preemptionRate, Downtime: 5 * time.Minute}},
		Generators: []fleet.Generator{c.generator},
		Campaigns: []fleet.Campaign{
			{Name: "campaign", Generator: "slow", Quotas: evenly(c.samples, splitComponents), UnitSize: unitSize},
		},
	}
	own, err := fleet.Simulate(f, schedule.New(schedule.Options{}))
	if err != nil {
		return 0, 0, err
	}

	// The variation of a unit would average out within a long job, so the split has only that of the workers.
	f.Noise = fleet.Noise{Worker: healthyOdds.Worker}
	f.Prefetch = 0
	f.Campaigns[0].Quotas = []uint64{c.samples}
	f.Campaigns[0].UnitSize = (int(c.samples) + c.workers - 1) / c.workers
	split, err := fleet.Simulate(f, newBaseline(f, 0, fifo))
	if err != nil {
		return 0, 0, err
	}

	busy := func(s *fleet.Stats) time.Duration { return s.GPUTime.Loading + s.GPUTime.Generating }
	return timeShare(busy(&own), busy(&split)), timeShare(own.End, split.End), nil
}

// splits measures each case, without and with preemption.
func splits(seeds []uint64) (measures []measure.Measure, err error) {
	for _, c := range splitCases {
		for _, rate := range []float64{0, splitPreemptions} {
			gpuTimes := make([]float64, len(seeds))
			makespans := make([]float64, len(seeds))
			for i, seed := range seeds {
				if gpuTimes[i], makespans[i], err = c.ratios(seed, rate); err != nil {
					return nil, fmt.Errorf("%s, seed %d: %w", c.name, seed, err)
				}
			}

			name := "schedule/split/" + c.name
			if rate > 0 {
				name += ", preempted"
			}
			measures = append(measures,
				meanMeasure(name+"/gpu-time-over-split", gpuTimes, seeds),
				meanMeasure(name+"/makespan-over-split", makespans, seeds))
		}
	}
	return measures, nil
}

func meanMeasure(name string, values []float64, seeds []uint64) measure.Measure {
	mean, lower, upper := measure.Interval(values)
	return measure.Measure{Name: name, Value: mean, Seeds: seeds}.Within(lower, upper)
}
