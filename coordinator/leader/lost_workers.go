package leader

import (
	"slices"
	"time"

	"hone/internal/lists"
)

// LostWorker is a worker that has disconnected without shutting down in order, and has not reconnected. An orderly
// worker announces that it stops, and returns its units, so this one has crashed, or lost its machine or network.
type LostWorker struct {
	Name string
	// At is when it disconnected.
	At time.Time
}

const (
	// LostRetention is how long a worker counts as lost. It may never return: its replacement can have another name.
	LostRetention = time.Hour
	// maxLost bounds the lost workers that the leader remembers.
	maxLost = 1024
)

// LostWorkers returns the workers that were lost within LostRetention, the oldest first.
func (l *Leader) LostWorkers(now time.Time) []LostWorker {
	return lists.Filter(l.lost, func(w LostWorker) bool { return now.Sub(w.At) < LostRetention })
}

// recordLoss remembers a worker whose reconnect window has ended. A preemptible machine is expected to vanish.
func (l *Leader) recordLoss(a absence, now time.Time) {
	if a.preemptible {
		return
	}
	lost := append(l.LostWorkers(now), LostWorker{a.worker, a.until.Add(-l.options.ReconnectWindow)})
	l.lost = lost[max(0, len(lost)-maxLost):]
}

func (l *Leader) forgetLoss(worker string) {
	l.lost = slices.DeleteFunc(l.lost, func(w LostWorker) bool { return w.Name == worker })
}
