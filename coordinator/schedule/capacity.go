package schedule

import (
	"cmp"
	"slices"
)

// Capacity describes the capacity and throughput available to a generator.
type Capacity struct {
	// Slots is the total number of slots of the eligible workers.
	Slots int
	// GPUs counts their GPUs, and at least one for each slot.
	GPUs int
	// Rate is their throughput in samples per second if they run nothing else; 0 if unknown.
	Rate float64
	// Loading is the estimated mean load time per slot, in seconds. Workers that have started count as 0.
	Loading float64
	// ColdShare is the fraction of slots whose workers have not delivered a unit yet: they must load the generator,
	// and their speed is unknown.
	ColdShare float64
	// Group identifies the group of generators that share these workers by its alphabetically first name, and GroupSlots
	// is the number of slots that serve any generator of the group.
	Group      string
	GroupSlots int
}

// Capacities returns the capacity of every generator that has an eligible worker.
func (s *Schedule) Capacities() map[string]Capacity {
	capacities := make(map[string]Capacity)

	// Generators that share a worker belong to one group. parent is a union-find forest over their names, and a group's
	// root is its first name.
	parent := make(map[string]string)
	root := func(name string) string {
		for parent[name] != "" && parent[name] != name {
			name = parent[name]
		}
		return name
	}

	// Sum each generator's slots, throughput, cold slots and load time over its eligible workers, and join the groups.
	for _, w := range s.joined {
		previous := ""
		for _, name := range w.generators {
			gen := s.generators[name]
			if !w.eligible.has(gen) {
				continue
			}

			capacity := capacities[name]
			capacity.Slots += w.slots
			capacity.GPUs += w.slots * w.gpusPerSlot
			perSample, ok := s.perSample(w, name)
			if !ok {
				perSample, ok = s.rates.mean(name)
			}
			if ok {
				capacity.Rate += 1000 * float64(w.slots) / perSample // perSample is in milliseconds
			}
			if w.warmSlots[gen] == 0 { // it has not delivered a unit of the generator
				capacity.ColdShare += float64(w.slots)
			}

			hasStarted := slices.ContainsFunc(w.leases, func(l *lease) bool { return l.track.gen == gen })
			if !hasStarted {
				capacity.Loading += float64(w.slots) * s.loadMillis(w, gen) / 1000
			}

			capacities[name] = capacity

			// This generator shares the worker with the previous one, so their groups merge.
			a := root(name)
			b := root(previous)
			if previous != "" && a != b {
				parent[max(a, b)] = min(a, b)
			}
			previous = name
		}
	}

	// A worker's eligible generators are all in one group, so its slots count once.
	groupSlots := make(map[string]int)
	for _, w := range s.joined {
		for _, name := range w.generators {
			if !w.blocked[name] {
				groupSlots[root(name)] += w.slots
				break
			}
		}
	}

	// Turn the sums of load time and cold slots into means per slot.
	for name, capacity := range capacities {
		capacity.Loading /= float64(capacity.Slots)
		capacity.ColdShare /= float64(capacity.Slots)
		capacity.Group = root(name)
		capacity.GroupSlots = groupSlots[capacity.Group]
		capacities[name] = capacity
	}
	return capacities
}

// VirtualTime returns a campaign's remaining virtual time. Among non-urgent campaigns of equal priority, the lowest
// value is served first. An unknown campaign is treated as if it requested the given number of samples now.
//
// Virtual time is the clock of fair queueing: the worker time, in milliseconds, that each campaign would have received
// if all shared the workers equally.
func (s *Schedule) VirtualTime(campaign, generator string, samples uint64) float64 {
	if c := s.campaigns[campaign]; c != nil {
		return c.finish - s.fairShare.virtualTime
	}
	perSample, _ := s.rates.mean(generator)
	return float64(samples) * cmp.Or(perSample, defaultPerSample)
}

// SamplesInFlight counts a campaign's samples that are leased or staged.
func (s *Schedule) SamplesInFlight(campaign string) uint64 {
	if c := s.campaigns[campaign]; c != nil {
		return c.inFlight
	}
	return 0
}

// Slack returns a deadline's slack in seconds: the time until it becomes urgent. work is the number of seconds that
// the group's workers need for everything due by the deadline, and left the number of seconds until the deadline.
func Slack(work, left float64) float64 { return left - work/urgencyThreshold }
