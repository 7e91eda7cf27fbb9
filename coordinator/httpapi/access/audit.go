package access

import (
	"log/slog"
	"net"
	"sync"

	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
)

// read identifies the reads that one line of the audit log sums up.
type read struct {
	by     state.Request
	client string
}

// reads logs the first of equal reads at once, and the number of its repeats at the next flush. Reads never enter Raft.
type reads struct {
	log *slog.Logger

	mu       sync.Mutex
	repeated map[read]uint64
}

// auditRead records that the caller has read a protected or private resource through this operation. It is safe for
// concurrent use, and a repeat costs one map update. The resource must exist, so that clients cannot choose the text.
func (r *request) auditRead(kind route.Kind, name string) {
	if r.guard.o.Authority == nil {
		return
	}
	host, _, _ := net.SplitHostPort(r.client)
	l, key := &r.guard.reads, read{state.Request{Author: r.who.Name, TokenID: r.who.TokenID, Role: string(r.who.Role), Operation: r.operation, Kind: kind, Name: name}, host}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, seen := l.repeated[key]; seen {
		l.repeated[key]++
		return
	}
	l.repeated[key] = 0
	l.write(key, 1)
}

func (l *reads) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, count := range l.repeated {
		if count > 0 {
			l.write(key, count)
		}
	}
	clear(l.repeated)
}

func (l *reads) write(r read, count uint64) {
	l.log.Info("read", "author", r.by.Author, "operation", r.by.Operation, "kind", r.by.Kind, "name", r.by.Name, "requests", count)
}
