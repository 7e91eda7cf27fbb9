package fault

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// enabled is true only in binaries built by `go test`.
var enabled = testing.Testing()

// getenv reads an environment variable in test binaries, and returns "" in release builds.
func getenv(variable string) string {
	if !enabled {
		return ""
	}
	return os.Getenv(variable)
}

var planted atomic.Pointer[string]

func init() {
	name := getenv("HONE_PLANT")
	planted.Store(&name)
	if name != "" && Plants[name] == "" {
		panic(fmt.Sprintf("fault: HONE_PLANT=%q is not a known injectable bug", name))
	}
}

// Planted reports whether the named injected bug is enabled.
func Planted(name string) bool { return enabled && *planted.Load() == name }

// Plant enables an injected bug in this process, replacing any other; "" disables it.
func Plant(name string) { planted.Store(&name) }

// Point marks a failpoint, at which HONE_FAULT can kill or stop the process, or panic.
func Point(place string) {
	if !enabled {
		return
	}
	if Points[place] == "" {
		panic("fault: " + place + " is not a known failpoint")
	}
	p := places()[place]
	if p == nil || p.passed.Add(1) != p.at {
		return
	}
	fmt.Fprintf(os.Stderr, "fault: %s at %s\n", p.what, place)
	switch p.what {
	case "kill":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // the process dies
		select {}
	case "stop":
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP) // returns after SIGCONT
	case "panic":
		panic("fault: asked for at " + place)
	}
}

type point struct {
	what   string
	at     int64
	passed atomic.Int64
}

var places = sync.OnceValue(func() map[string]*point {
	marked := map[string]*point{}
	for _, one := range strings.Split(getenv("HONE_FAULT"), ",") {
		place, what, ok := strings.Cut(one, "=")
		if !ok {
			continue
		}
		p := &point{at: 1}
		var at string
		if p.what, at, ok = strings.Cut(what, "@"); ok {
			n, err := strconv.ParseInt(at, 10, 64)
			if err != nil || n < 1 {
				panic(fmt.Sprintf("fault: HONE_FAULT: %q is not PLACE=WHAT@N", one))
			}
			p.at = n
		}
		switch p.what {
		case "kill", "stop", "panic":
		default:
			panic(fmt.Sprintf("fault: HONE_FAULT: %q is neither kill, stop nor panic", p.what))
		}
		if Points[place] == "" {
			panic(fmt.Sprintf("fault: HONE_FAULT: there is no place %q", place))
		}
		marked[place] = p
	}
	return marked
})

// Number returns a setting that fault tests can override: its value in HONE_NUMBERS, or else n.
func Number(name string, n uint64) uint64 {
	if other, ok := numbers()[name]; ok {
		return other
	}
	return n
}

var numbers = sync.OnceValue(func() map[string]uint64 {
	out := map[string]uint64{}
	for _, one := range strings.Split(getenv("HONE_NUMBERS"), ",") {
		name, text, ok := strings.Cut(one, "=")
		if !ok {
			continue
		}
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			panic(fmt.Sprintf("fault: HONE_NUMBERS: %q is not NAME=N", one))
		}
		out[name] = n
	}
	return out
})

// Time returns t plus the clock skew in the file that HONE_CLOCK names.
func Time(t time.Time) time.Time {
	if clock == "" {
		return t
	}
	text, err := os.ReadFile(clock)
	if err != nil {
		return t
	}
	off, err := time.ParseDuration(strings.TrimSpace(string(text)))
	if err != nil {
		return t // the file is being written
	}
	return t.Add(off)
}

var clock = getenv("HONE_CLOCK")

// Record appends b to a file in HONE_RECORD, one per place and process. A record is the index (8 bytes, big-endian),
// the length (4 bytes), a CRC-32 of those two and of b, and then b. Records survive a kill, but the last one may be
// torn.
func Record(place string, index uint64, b []byte) {
	if recordings == "" {
		return
	}
	recording.Lock()
	defer recording.Unlock()
	file := records[place]
	if file == nil {
		var err error
		name := fmt.Sprintf("%s-%d-%d", place, time.Now().UnixNano(), os.Getpid())
		if file, err = os.OpenFile(filepath.Join(recordings, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644); err != nil {
			panic("fault: record: " + err.Error())
		}
		records[place] = file
	}
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, index), uint32(len(b)))
	sum := crc32.Update(crc32.ChecksumIEEE(head), crc32.IEEETable, b)
	if _, err := file.Write(append(binary.BigEndian.AppendUint32(head, sum), b...)); err != nil {
		panic("fault: record: " + err.Error())
	}
}

var (
	recordings = getenv("HONE_RECORD")
	recording  sync.Mutex
	records    = map[string]*os.File{}
)
