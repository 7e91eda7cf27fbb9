package server

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"

	"hone/analytics"
	"hone/dataset/media/mediareader"
	"hone/ingest"
	"hone/internal/gcpacing"
	"hone/server/httpapi"
)

// budget is a server's memory budget in bytes, for request bodies, the gates, the view and the query processes. It does
// not cover gate programs.
type budget struct {
	// total limits a single request; shared is divided among concurrent work. Ingestion, other request bodies and the
	// view each get an eighth of shared, and each query a twentieth. The Go heap aims to stay within half of it.
	total, shared int64
}

// defaultMemory caps the shared budget unless --memory is set.
const defaultMemory = 4 << 30

// MinMemory covers the server itself and one small request of each kind.
const MinMemory = 1 << 30

// budgetOf returns the budget for a limit in bytes. 0 means the machine's limit.
func budgetOf(limit int64) budget {
	if limit > 0 {
		return budget{limit, limit}
	}
	allowed := max(allowedMemory(os.DirFS("/")), MinMemory)
	return budget{allowed, min(allowed, defaultMemory)}
}

// configureIngest sets the memory limits for ingestion. Rows stay in memory until they are written, and the writer
// needs the same amount again.
func (b budget) configureIngest(o *ingest.Options) {
	o.MaxInFlight = b.shared / 8
	o.MaxMemory = b.total / 3
}

// bodyMemory returns the memory limits for the bodies of all other requests.
func (b budget) bodyMemory() httpapi.BodyMemory {
	return httpapi.BodyMemory{Shared: b.shared / 8, Single: b.total / 3}
}

// configureView sets DuckDB's memory limits. They must cover the view's own instance, a copy that is catching up (half
// as much), and up to four queries.
func (b budget) configureView(o *analytics.Options) {
	o.Memory = b.shared / 8
	o.Queries.Memory = b.shared / 20
}

// historyMemory returns the limit for the cached counts of model lines.
func (b budget) historyMemory() int { return int(b.shared / 16) }

// gateMemory returns the limit for the samples and decoded images at the gates.
func (b budget) gateMemory() int64 { return b.shared / 2 }

// limitMediaReaders sets the limits of the Python processes that read clips and volumes.
func (b budget) limitMediaReaders() { mediareader.LimitMemory(b.shared/3, b.total/3) }

// limitHeap sets Go's soft memory limit, to leave memory for the other consumers, unless GOMEMLIMIT is set.
func (b budget) limitHeap() {
	if debug.SetMemoryLimit(-1) == math.MaxInt64 { // -1 only reads the limit, which is MaxInt64 if none is set
		debug.SetMemoryLimit(b.shared / 2)
	}
}

func maxGarbage(o *Options) uint64 {
	if o.Project {
		return gcpacing.ProjectGarbage
	}
	return gcpacing.ServerGarbage
}

// allowedMemory returns the memory available to this process: the machine's total, or the lowest limit of its
// cgroup and that cgroup's ancestors. root is the root of the file system.
func allowedMemory(root fs.FS) int64 {
	allowed := int64(math.MaxInt64)
	if text, err := fs.ReadFile(root, "proc/meminfo"); err == nil {
		for line := range strings.Lines(string(text)) {
			if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "MemTotal:" {
				if kibibytes, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
					allowed = kibibytes << 10
				}
			}
		}
	}

	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // empty on a system without control groups

	for line := range strings.Lines(string(groups)) {
		// A line is ID:CONTROLLERS:PATH. "0::/a/b" is cgroup v2; "7:memory:/a/b" is v1.
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		if len(fields) != 3 {
			continue
		}

		mount := "sys/fs/cgroup"
		file := "memory.max"
		switch {
		case strings.Contains(","+fields[1]+",", ",memory,"):
			mount = "sys/fs/cgroup/memory"
			file = "memory.limit_in_bytes"
		case fields[1] != "": // another controller of v1
			continue
		}

		// In a container the cgroup's own path often does not exist, and its limit is at the root.
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) {
			text, _ := fs.ReadFile(root, path.Join(mount, group, file)) // empty if the group has no such file
			limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			if err == nil && limit > 0 { // "max" means no limit
				allowed = min(allowed, limit)
			}
			if group == "/" {
				break
			}
		}
	}

	return allowed
}
