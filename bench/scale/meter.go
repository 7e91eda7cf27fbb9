package scale

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// processMeter measures CPU time and peak memory of processes and their descendants, from /proc.
type processMeter struct {
	// alone leaves out the descendants.
	alone bool

	mu sync.Mutex
	// cpu holds the latest reading for each process, so that a killed one still counts.
	cpu map[int]time.Duration
	// peak is the most memory that one process and its descendants have had, in KiB.
	peak int64
}

// add begins to measure a process.
func (m *processMeter) add(pid int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cpu == nil {
		m.cpu = map[int]time.Duration{}
	}
	m.cpu[pid] = 0
}

// read returns the total CPU time, and the peak memory in MiB since reset.
func (m *processMeter) read() (cpu time.Duration, peak float64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for root := range m.cpu {
		var treeCPU time.Duration
		var resident int64
		for _, pid := range m.processes(root) {
			if u, err := testbed.UsageOf(&os.Process{Pid: pid}); err == nil {
				treeCPU += u.CPU
				if !m.alone {
					treeCPU += u.Children
				}
				resident += highWaterMark(pid)
			}
		}

		// The reading of a process that has exited is 0, so keep the highest one.
		m.cpu[root] = max(m.cpu[root], treeCPU)
		m.peak = max(m.peak, resident)
		cpu += m.cpu[root]
	}
	return cpu, float64(m.peak) / (1 << 10)
}

// reset forgets the peak, also in the kernel.
func (m *processMeter) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peak = 0
	for root := range m.cpu {
		for _, pid := range m.processes(root) {
			// Writing 5 resets the process's peak resident memory; see proc(5).
			_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0) // it may have exited
		}
	}
}

// poll reads until ctx ends, because a process's peak is lost when it exits.
func (m *processMeter) poll(ctx context.Context, interval time.Duration) {
	for {
		select {
		case <-time.After(interval):
			m.read()
		case <-ctx.Done():
			return
		}
	}
}

// waitIdle waits until the processes use under 4 % of a core each, so that an operation's background work is counted
// with it.
func (m *processMeter) waitIdle(ctx context.Context, processes int) error {
	window := measure.OrQuick(time.Second, 100*time.Millisecond)
	for {
		before, _ := m.read()
		select {
		case <-time.After(window):
		case <-ctx.Done():
			return fmt.Errorf("the servers do not become idle: %w", ctx.Err())
		}

		after, _ := m.read()
		isIdle := after-before < time.Duration(processes)*window/25
		if isIdle || measure.Quick {
			return nil
		}
	}
}

// processes returns the processes that count towards one that was added.
func (m *processMeter) processes(root int) []int {
	if m.alone {
		return []int{root}
	}
	return processTree(root)
}

// processTree returns a process and its descendants.
func processTree(pid int) []int {
	tree := []int{pid}
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name()))
		for child := range strings.FieldsSeq(string(children)) {
			if pid, err := strconv.Atoi(child); err == nil {
				tree = append(tree, processTree(pid)...)
			}
		}
	}
	return tree
}

// highWaterMark returns a process's peak resident memory in KiB, or 0 if it has exited. The figure that wait reports
// would include the memory of the parent that started it.
func highWaterMark(pid int) (kib int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &kib)
	return kib
}
