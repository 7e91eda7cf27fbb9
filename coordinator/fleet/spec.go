package fleet

import (
	"fmt"
	"time"

	"hone/api/spec"
	"hone/coordinator/schedule"
)

// meanReplacementTime is the mean time until a preempted GPU is replaced.
const meanReplacementTime = 10 * time.Minute

// FromSpec converts a fleet specification into a Fleet.
func FromSpec(specification *spec.Fleet, seed uint64) *Fleet {
	f := &Fleet{
		Seed:     seed,
		Noise:    DefaultNoise,
		Prefetch: 1,
		Gates:    Gates{PerSample: fromSeconds(specification.Gates.Seconds), Cores: specification.Gates.Cores},
	}
	f.Noise.Rejected = specification.Gates.Rejects

	for _, p := range specification.Pools {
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

	for _, g := range specification.Generators {
		perSample := make(map[string]time.Duration, len(g.Seconds))
		for hardware, seconds := range g.Seconds {
			perSample[hardware] = max(time.Microsecond, fromSeconds(seconds)) // 0 would mean that it cannot run there
		}

		f.Generators = append(f.Generators, Generator{
			Name:      g.Name,
			PerSample: perSample,
			Loading:   fromSeconds(g.Loading),
			Memory:    g.Memory,
		})
	}

	for _, c := range specification.Campaigns {
		campaign := Campaign{
			Name:      c.Name,
			Generator: c.Generator,
			Quotas:    []uint64{c.Samples},
			UnitSize:  c.UnitSize,
			Priority:  int(c.Priority),
			Arrival:   c.Starts,
		}
		if c.Deadline > 0 {
			campaign.Deadline = c.Starts + c.Deadline // the specification counts from the campaign's own start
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
func SimulateSpec(name string, specification *spec.Fleet, seed uint64, stopped func() error) (Result, error) {
	f := FromSpec(specification, seed)
	f.Stopped = stopped

	// Reject hopeless work at once, rather than after simulating MaxDuration of it.
	lowerBound, err := MakespanBound(f)
	if err != nil {
		return Result{}, err
	}
	if lowerBound > MaxDuration {
		return Result{}, fmt.Errorf(
			"the work needs about %.0f days or more, but at most %.0f are simulated: use more cards, or fewer samples",
			lowerBound.Hours()/24, MaxDuration.Hours()/24)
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

	for _, c := range specification.Campaigns {
		result.GateCPU += specification.Gates.Seconds * float64(c.Samples) / (1 - specification.Gates.Rejects)
	}

	for _, c := range stats.Campaigns {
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

	// GPU time in a step, divided by the step's length, is the mean number of GPUs.
	for i, steps := range stats.Timeline.Pools {
		p := PoolResult{
			Name:       specification.Pools[i].Name,
			Count:      specification.Pools[i].Count,
			Online:     make([]float64, len(steps)),
			Loading:    make([]float64, len(steps)),
			Generating: make([]float64, len(steps)),
		}

		for j, step := range steps {
			p.Online[j] = step.Online.Seconds() / result.Step
			p.Loading[j] = step.Loading.Seconds() / result.Step
			p.Generating[j] = step.Generating.Seconds() / result.Step
		}
		result.Pools = append(result.Pools, p)
	}

	return result, nil
}
