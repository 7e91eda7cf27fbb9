package fleet

import (
	"fmt"
	"time"

	"hone/coordinator/schedule"
	"hone/spec"
)

// meanReplacementTime is the mean time until a preempted GPU is replaced.
const meanReplacementTime = 10 * time.Minute

// FromSpec converts a fleet specification into a Fleet.
func FromSpec(d *spec.Fleet, seed uint64) *Fleet {
	f := &Fleet{
		Seed:     seed,
		Noise:    DefaultNoise,
		Prefetch: 1,
		Gates:    Gates{PerSample: fromSeconds(d.Gates.Seconds), Cores: d.Gates.Cores},
	}
	f.Noise.Rejected = d.Gates.Rejects

	for i := range d.Pools {
		p := &d.Pools[i]
		f.Pools = append(f.Pools, Pool{
			Type:           p.Type,
			Count:          p.Count,
			Memory:         p.Memory,
			Autoscaled:     p.Rented,
			Price:          p.Price,
			PreemptionRate: p.Preemptions,
			Downtime:       meanReplacementTime,
		})
	}

	for i := range d.Generators {
		g := &d.Generators[i]
		perSample := make(map[string]time.Duration, len(g.Seconds))
		for kind, seconds := range g.Seconds {
			perSample[kind] = max(time.Microsecond, fromSeconds(seconds))
		}

		f.Generators = append(f.Generators, Generator{
			Name:      g.Name,
			PerSample: perSample,
			Loading:   fromSeconds(g.Loading),
			Memory:    g.Memory,
		})
	}

	for i := range d.Campaigns {
		c := &d.Campaigns[i]
		campaign := Campaign{
			Name:      c.Name,
			Generator: c.Generator,
			Quotas:    []uint64{c.Samples},
			UnitSize:  c.UnitSize,
			Priority:  int(c.Priority),
			Arrival:   c.Starts,
		}
		if c.Deadline > 0 {
			campaign.Deadline = c.Starts + c.Deadline
		}
		f.Campaigns = append(f.Campaigns, campaign)
	}

	return f
}

func fromSeconds(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// Result is the result of simulating a fleet specification.
type Result struct {
	Name string `json:"name"`
	// Seconds is the makespan: the time until all campaigns have finished.
	Seconds float64 `json:"seconds"`
	Cost    float64 `json:"cost"`
	Missed  int     `json:"missed_deadlines"`
	// Gates is the longest time from a unit's delivery to its verdict.
	Gates float64 `json:"gates_seconds"`
	// GateCPU is the gates' expected CPU time, including that for rejected samples.
	GateCPU   float64          `json:"gate_cpu_seconds"`
	Campaigns []CampaignResult `json:"campaigns"`
	// Step is the number of seconds that each entry of a pool's time series covers.
	Step  float64      `json:"step_seconds"`
	Pools []PoolResult `json:"pools"`
}

// CampaignResult is a campaign's start, end and deadline, in seconds since the start of the simulation.
type CampaignResult struct {
	Name     string  `json:"name"`
	Starts   float64 `json:"starts_seconds"`
	Ends     float64 `json:"ends_seconds"`
	Deadline float64 `json:"deadline_seconds,omitempty"`
	Late     bool    `json:"late"`
}

// PoolResult has a pool's time series: the mean number of GPUs that were online, loading models and generating samples
// in each step.
type PoolResult struct {
	Name       string    `json:"name"`
	Count      int       `json:"count"`
	Online     []float64 `json:"there"`
	Loading    []float64 `json:"loading"`
	Generating []float64 `json:"making"`
}

// SimulateSpec simulates a fleet specification with the leader's real scheduler. It polls stopped and aborts with the
// first error that stopped returns.
func SimulateSpec(name string, d *spec.Fleet, seed uint64, stopped func() error) (Result, error) {
	f := FromSpec(d, seed)
	f.Stopped = stopped
	lowerBound, err := MakespanBound(f)
	if err == nil && lowerBound > MaxDuration {
		err = fmt.Errorf(
			"the work needs about %.0f days or more, but at most %.0f are simulated: use more cards, or fewer samples",
			lowerBound.Hours()/24, MaxDuration.Hours()/24)
	}

	if err != nil {
		return Result{}, err
	}
	stats, err := Simulate(f, schedule.New(schedule.Options{}))
	if err != nil {
		return Result{}, err
	}

	result := Result{
		Name:    name,
		Seconds: stats.End.Seconds(),
		Cost:    stats.Cost,
		Gates:   stats.Gates.Seconds(),
		Step:    stats.Timeline.Step.Seconds(),
	}

	for i := range d.Campaigns {
		result.GateCPU += d.Gates.Seconds * float64(d.Campaigns[i].Samples) / (1 - d.Gates.Rejects)
	}

	for i := range stats.Campaigns {
		c := &stats.Campaigns[i]
		if c.Lateness() > 0 {
			result.Missed++
		}

		result.Campaigns = append(result.Campaigns, CampaignResult{
			Name:     c.Name,
			Starts:   c.Arrival.Seconds(),
			Ends:     c.At.Seconds(),
			Deadline: c.Deadline.Seconds(),
			Late:     c.Lateness() > 0,
		})
	}

	for i, steps := range stats.Timeline.Pools {
		p := PoolResult{
			Name:       d.Pools[i].Name,
			Count:      d.Pools[i].Count,
			Online:     make([]float64, len(steps)),
			Loading:    make([]float64, len(steps)),
			Generating: make([]float64, len(steps)),
		}

		for j := range steps {
			meanGPUs := func(gpuTime time.Duration) float64 { return gpuTime.Seconds() / result.Step }
			p.Online[j], p.Loading[j], p.Generating[j] = meanGPUs(steps[j].Online), meanGPUs(
				steps[j].Loading), meanGPUs(steps[j].Generating)
		}
		result.Pools = append(result.Pools, p)
	}

	return result, nil
}
