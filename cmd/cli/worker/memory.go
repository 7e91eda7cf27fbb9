package worker

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"hone/gpuworker/gpu"
	"hone/gpuworker/program"
	"hone/internal/lists"
	"hone/internal/supervisor"
	"hone/runner/generation/codefetch"
)

// Sizes returns the memory of each GPU (card) that is available to the worker's programs, in MiB: the capacity minus
// what other processes used at the last measurement. 0 means that the capacity is unknown, so a full GPU reports 1.
// A group of GPUs counts as its fullest one.
func (h *hardware) Sizes() []int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	sizes := make([]int64, len(h.cards))
	for i, c := range h.cards {
		if c.Memory > 0 {
			sizes[i] = max(1, c.Memory-h.externalUse[c.ID])
		}
	}
	return h.byGroup(sizes, slices.Min)
}

// byGroup reduces a value of each GPU to one for each group.
func (h *hardware) byGroup(values []int64, reduce func([]int64) int64) []int64 {
	return lists.Map(slices.Collect(slices.Chunk(values, max(1, h.perProcess))), reduce)
}

// warnOfOversized warns about generators that need more memory than any GPU has, since they get no work.
func (h *hardware) warnOfOversized(generators []*codefetch.Local, warnings io.Writer) {
	for _, g := range generators {
		largest := h.maxMemory()
		if largest > 0 && g.Need().Memory > largest {
			fmt.Fprintf(warnings,
				"generator %s gets no work here: it needs %d MiB of GPU memory, and the largest GPU has %d MiB\n",
				g.Describe().Name, g.Need().Memory, largest)
		}
	}
}

// Taken returns the current memory use in MiB, by GPU and by process. It is -1 for a GPU without a reading. A group has
// the use of its fullest GPU, and a process its mean use of the group's GPUs.
func (h *hardware) Taken(ctx context.Context) (program.Taken, error) {
	readings, processes, err := h.poll(ctx)
	taken := program.Taken{Cards: make([]int64, len(h.cards)), Processes: make(map[int]int64)}
	for i, c := range h.cards {
		taken.Cards[i] = -1
		for _, r := range readings {
			if r.ID == c.ID {
				taken.Cards[i] = r.Used
			}
		}
	}

	taken.Cards = h.byGroup(taken.Cards, slices.Max)
	for _, p := range processes {
		taken.Processes[p.PID] += p.Memory / int64(max(1, h.perProcess))
	}
	if len(readings) > 0 && slices.Max(taken.Cards) >= 0 {
		return taken, nil // a lost GPU does not invalidate the measurements of the others
	}
	return taken, err
}

// poll reads GPU telemetry and per-process memory, and records the use by processes outside this process tree.
func (h *hardware) poll(ctx context.Context) ([]gpu.Reading, []gpu.Process, error) {
	readings, err := gpu.Read(ctx, h.cards)
	processes, processErr := gpu.Processes(ctx, h.cards)
	if processErr == nil {
		external := make(map[string]int64)
		for _, p := range processes {
			if isExternal(p.PID, os.Getpid()) {
				external[p.DeviceID] += p.Memory
			}
		}
		h.mu.Lock()
		h.externalUse = external
		h.mu.Unlock()
	}
	return readings, processes, cmp.Or(err, processErr)
}

// isExternal reports whether a process is known not to descend from the worker, which in a container is process 1.
// A process missing from /proc is in another container or has exited, so its owner is unknown.
func isExternal(pid, worker int) bool {
	for pid > 0 {
		if pid == worker {
			return false
		}

		parent, ok := supervisor.ParentOf(pid)
		if !ok {
			return pid == 1 // /proc may hide init
		}
		pid = parent
	}

	return true
}

// TrialRoom returns a Room (a manager of the memory that programs share) for checking a program. It treats all of this
// machine's usable GPUs as one, and is nil if there are none. The error says which GPUs could not be discovered, and
// why; it may accompany a usable Room.
func TrialRoom(ctx context.Context) (*program.Room, error) {
	cards, err := gpu.Find(ctx)
	cards = slices.DeleteFunc(cards, func(c gpu.Device) bool { return c.Fault != "" })
	if len(cards) == 0 {
		return nil, err
	}
	return program.NewRoom(combinedGPUs{&hardware{cards: cards}}), err
}

// combinedGPUs presents all GPUs as one, since the program may use any of them.
type combinedGPUs struct{ *hardware }

// Sizes returns the available memory of the largest GPU, not the sum.
func (a combinedGPUs) Sizes() []int64 {
	return []int64{slices.Max(append(a.hardware.Sizes(), 0))}
}

// Taken returns the use summed over all GPUs, which is -1 (unknown) if any has no reading.
func (a combinedGPUs) Taken(ctx context.Context) (program.Taken, error) {
	taken, err := a.hardware.Taken(ctx)
	sum := lists.Sum(taken.Cards)
	if slices.ContainsFunc(taken.Cards, func(mib int64) bool { return mib < 0 }) {
		sum = -1
	}
	taken.Cards = []int64{sum}
	return taken, err
}
