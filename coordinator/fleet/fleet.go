package fleet

import (
	"time"

	"hone/internal/lists"
)

// Fleet is the input of a simulation: the workers and their workload.
type Fleet struct {
	Seed       uint64
	Pools      []Pool
	Generators []Generator
	Campaigns  []Campaign
	Gates      Gates
	Noise      Noise
	// WarmStart makes workers join with throughput measurements for every generator, as if they had run it before.
	WarmStart bool
	// Prefetch is the number of units that a worker prefetches shortly before its current unit ends.
	Prefetch int
	// Stopped, if not nil, is polled periodically. An error from it aborts the simulation.
	Stopped func() error
}

// Pool is a group of identical workers with one GPU each.
type Pool struct {
	// Type names the hardware. Pools of the same type may differ only in price and preemption.
	Type  string
	Count int
	// Autoscaled makes the pool autoscale between zero and Count workers.
	Autoscaled bool
	// Memory is the GPU memory in GB. As many models stay loaded as fit, but at most Models unless that is 0.
	Memory float64
	Models int
	// Price is the hourly cost of an online worker.
	Price float64
	// PreemptionRate is a worker's preemption rate per hour, and Downtime its mean downtime. It returns with no models
	// loaded.
	PreemptionRate float64
	Downtime       time.Duration
}

// Generator models a generator's speed and memory use.
type Generator struct {
	Name string
	// PerSample is the time per sample on each hardware type. Types that are not listed cannot run the generator.
	PerSample map[string]time.Duration
	// Overhead is the fixed cost of a unit, in multiples of the time per sample.
	Overhead float64
	// Batch is the batch size that the generator declares. A command that starts for each unit declares 64.
	Batch int
	// Loading is the time to load the generator's model, and Memory the model's size in GB.
	Loading time.Duration
	Memory  float64
}

// Campaign is a campaign with a single round.
type Campaign struct {
	Name      string
	Generator string
	// Quotas has the number of samples of each component.
	Quotas   []uint64
	UnitSize int
	// Priority orders campaigns strictly: higher runs first. 0 is normal.
	Priority int
	// Arrival is the arrival time and Deadline the deadline (0 for none), both relative to the start of the simulation.
	Arrival, Deadline time.Duration
}

// Samples returns the campaign's total quota.
func (c *Campaign) Samples() uint64 { return lists.Sum(c.Quotas) }

// Gates models the capacity of the gates.
type Gates struct {
	// PerSample is the time to check a sample on one core. Cores is the number of cores; 0 means unlimited.
	PerSample time.Duration
	Cores     int
}

// Noise configures random variation and faults. The zero value has neither.
type Noise struct {
	// Worker and Unit are the standard deviations of the log duration, between workers and between units.
	Worker, Unit float64
	// Straggler is the fraction of units that take 2 to 6 times as long. Hang is the fraction that never finish; the
	// worker times out after five times the expected duration plus a minute.
	Straggler, Hang float64
	// Rejected is the fraction of samples that the gates reject.
	Rejected float64
	// Broken is the fraction of workers that become faulty at time Breaks. From then on the gates reject the fraction
	// BadFraction of their samples.
	Broken, BadFraction float64
	Breaks              time.Duration
}

// DefaultNoise is the normal variation of a healthy fleet.
var DefaultNoise = Noise{Worker: .03, Unit: .06, Straggler: .002, Hang: 2e-5}
