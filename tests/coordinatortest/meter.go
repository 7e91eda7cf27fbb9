package coordinatortest

import (
	"cmp"
	"sync"

	"hone/loop"
)

// meters holds what the workers' processes have spent, as their own meters would (C14).
type meters struct {
	mu sync.Mutex
	// processes has each worker's latest process.
	processes map[string]string
	// totals has the meters by process and campaign, and afterUnit their readings by worker and unit.
	totals, afterUnit map[[2]string]loop.Meter
}

// start records that a worker runs as a new process, whose meters start at zero.
func (m *meters) start(worker, process string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.init()
	m.processes[worker] = process
}

func (m *meters) init() {
	if m.processes == nil {
		m.processes = map[string]string{}
		m.totals = map[[2]string]loop.Meter{}
		m.afterUnit = map[[2]string]loop.Meter{}
	}
}

// Meter adds a unit's cost to its worker's meter, and returns the reading. A unit that is delivered again has the
// reading of its first delivery.
func (w *World) Meter(worker string, u loop.Unit, millis int64, used loop.Usage) *loop.Meter {
	m := &w.meters
	m.mu.Lock()
	defer m.mu.Unlock()
	m.init()
	unit := [2]string{worker, u.ID()}
	if reading, isRepeated := m.afterUnit[unit]; isRepeated {
		return &reading
	}

	process := cmp.Or(m.processes[worker], worker)
	key := [2]string{process, u.Campaign}
	total := m.totals[key]
	reading := loop.Meter{
		Process:  process,
		Campaign: u.Campaign,
		Millis:   total.Millis + millis,
		Usage:    total.Usage.Plus(used),
	}
	m.totals[key] = reading
	m.afterUnit[unit] = reading
	return &reading
}
