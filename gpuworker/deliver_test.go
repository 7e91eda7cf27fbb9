package gpuworker

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"hone/loop"
)

// The hub disconnects a worker that reports a unit which is not leased to it, such as the whole of a leased half.
func TestRejectedNextLeaseReportsItsOwnUnit(t *testing.T) {
	whole := loop.Unit{Campaign: "c", Count: 8}
	half := loop.Unit{Campaign: "c", First: 4, Count: 4}

	// An agent without a queue for tasks is at its limit of unfinished units.
	var log bytes.Buffer
	a := &Agent{
		o:       AgentOptions{Logger: slog.New(slog.NewTextHandler(&log, nil))},
		spool:   &spool{dir: t.TempDir()},
		changes: make(chan struct{}),
	}
	spooled := newSpooled(loop.Delivery{Unit: whole}, t.TempDir(), 0)
	spooled.nextLease = &task{unit: half}

	a.finishDelivery(spooled, true /* reopened */)
	if want := `"a unit has failed" unit=` + half.ID(); !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, &log)
	}
}
