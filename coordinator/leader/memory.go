package leader

import (
	"cmp"
	"slices"

	"hone/coordinator/health"
	"hone/internal/invalid"
	"hone/loop"
)

// totalMemory returns the GPU memory that the worker declares, in MiB; 0 if unknown.
func (s *session) totalMemory() int64 { return s.worker.Memory }

// freeMemory returns the most memory, in MiB, that other programs leave on any GPU of the worker; 0 if unknown.
// The GPUs of a slot are reported one after another, and count as the fullest of them.
func (s *session) freeMemory() int64 {
	largest := int64(0)
	for group := range slices.Chunk(s.gpus, max(s.worker.GPUsPerSlot, 1)) {
		c := slices.MinFunc(group, func(a, b loop.Card) int { return cmp.Compare(a.Memory-a.Others, b.Memory-b.Others) })
		if c.Memory > 0 {
			largest = max(largest, c.Memory-c.Others, 1) // at least 1, because 0 means unknown
		}
	}
	if largest == 0 {
		return s.worker.Memory
	}
	return largest
}

// lacksMemory reports whether the worker has too little free GPU memory for a generator.
func (s *session) lacksMemory(generator string) bool {
	free := s.freeMemory()
	return free > 0 && s.worker.Needs[generator].Memory > free
}

// checkMemory returns an error if a generator fits on no GPU of the workers that have it. memoryOf returns a worker's
// memory; 0 means unknown, and is assumed to be enough.
func (l *Leader) checkMemory(generator string, memoryOf func(*session) int64) *loop.Error {
	var minNeed, largest int64
	for _, s := range l.sessions {
		if !hasGenerator(&s.worker, generator) {
			continue
		}

		needs := s.worker.Needs[generator].Memory
		available := memoryOf(s)
		if available == 0 || needs <= available {
			return nil
		}
		if minNeed == 0 || needs < minNeed {
			minNeed = needs
		}
		largest = max(largest, available)
	}

	if minNeed == 0 {
		return nil
	}

	return invalid.Errorf("generator",
		"%q needs %d MiB of GPU memory, but no worker with this generator has more than %d MiB", generator, minNeed,
		largest).
		WithRemedy("start a worker with it on a GPU with %d MiB, or reduce its memory use and its declared need",
			minNeed)
}

// checkFreeMemory is checkMemory for the memory that other programs leave free.
func (l *Leader) checkFreeMemory(generator string) *loop.Error {
	err := l.checkMemory(generator, (*session).freeMemory)
	if err != nil && l.checkMemory(generator, (*session).totalMemory) == nil {
		err.Problem += " free of other programs"
		err.Remedy = "stop the other programs on the GPU, or start a worker with the generator elsewhere"
	}
	return err
}

// updateBlocked blocks a worker from the generators for which it has too little memory or is held.
func (l *Leader) updateBlocked(sess *session) {
	for _, g := range sess.worker.Generators {
		status, _ := l.health.Status(sess.worker.Name, g.Name)
		l.schedule.SetBlocked(sess.worker.Name, g.Name, status == health.Held || sess.lacksMemory(g.Name))
	}
}
