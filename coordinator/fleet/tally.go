package fleet

import "time"

// Stats holds the statistics of a simulation.
type Stats struct {
	// End is the makespan: the time from the start until the last campaign finished.
	End       time.Duration
	Campaigns []FinishedCampaign
	// GPUTime is the total GPU time of all workers, by activity.
	GPUTime Utilisation
	// Cost is the total cost of the workers, including idle time.
	Cost float64
	// Loads counts model loads, and Units delivered units.
	Loads, Units int
	// Gates is the longest time from a unit's delivery to its verdict.
	Gates time.Duration
	// BadSamples counts the rejected samples of faulty workers. HeldBroken and HeldHealthy count how often a faulty
	// worker and a healthy worker, respectively, was held (cordoned).
	BadSamples, HeldBroken, HeldHealthy int
	// Timeline breaks GPUTime down by pool and time, except for the wasted time (Lost and Duplicated).
	Timeline Timeline
}

// FinishedCampaign is a campaign and the time, since the start, at which its last sample was committed.
type FinishedCampaign struct {
	*Campaign
	At time.Duration
}

// Lateness returns the time by which the campaign missed its deadline, or 0.
func (e *FinishedCampaign) Lateness() time.Duration {
	if e.Deadline == 0 {
		return 0
	}
	return max(0, e.At-e.Deadline)
}

// Utilisation breaks down the workers' time.
type Utilisation struct {
	// Online is the time online. Loading and Generating are the time spent loading models and generating samples.
	Online, Loading, Generating time.Duration
	// Lost is the part of Generating wasted by preemptions and hung units. Duplicated is the part spent on samples that
	// another worker delivered first.
	Lost, Duplicated time.Duration
	// Held is the time online during which workers got no work because they appeared faulty.
	Held time.Duration
}
