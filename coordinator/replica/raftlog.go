package replica

import (
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// raftLog forwards raft's log output to slog, one level lower, because raft's warnings are routine (such as the
// election at every start). It also logs repeated lines only once a minute: raft reports a dead node several times a
// second.
type raftLog struct {
	log *slog.Logger

	mu         sync.Mutex
	lastLogged map[string]time.Time
}

const (
	repeatAfter     = time.Minute
	maxTrackedLines = 1000
)

func newRaftLog(log *slog.Logger) *raftLog {
	return &raftLog{log: log, lastLogged: map[string]time.Time{}}
}

// newRaftLogger returns a logger for raft and its libraries, which forwards their warnings and errors to log.
func newRaftLogger(log *slog.Logger) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name:        "raft",
		Level:       hclog.Warn,
		Output:      newRaftLog(log),
		DisableTime: true,
	})
}

// volatile matches the parts that differ between otherwise identical lines.
var volatile = regexp.MustCompile(`[0-9]+(\.[0-9]+)?(ns|µs|ms|s)\b|(term|index|next|last-index|tally)=[0-9]+`)

func (w *raftLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if !w.shouldLog(volatile.ReplaceAllString(text, "")) {
		return len(line), nil
	}
	if message, ok := strings.CutPrefix(text, "[ERROR]"); ok {
		w.log.Warn(strings.TrimSpace(message))
	} else {
		w.log.Info(strings.TrimSpace(strings.TrimPrefix(text, "[WARN]")))
	}
	return len(line), nil
}

// shouldLog reports whether a line has not been logged within the last minute.
func (w *raftLog) shouldLog(line string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	now := time.Now()
	if last, ok := w.lastLogged[line]; ok && now.Sub(last) < repeatAfter {
		return false
	}
	if len(w.lastLogged) >= maxTrackedLines {
		clear(w.lastLogged)
	}

	w.lastLogged[line] = now
	return true
}
