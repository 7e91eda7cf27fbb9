package analytics

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hone/tests/long"
)

// All threads of a process that answers a query let others go first, and more so after a while.
func TestQueriesHaveLowPriority(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	w.addSpace(shapes())
	v := w.run(t.TempDir()).latest(w)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = v.Query(ctx, "SELECT count(*) FROM range(1000000000) a, range(1000000000) b WHERE a.range + b.range = 7", 0, 0)
	}()
	defer func() { cancel(); <-ended }()

	for wanted := niceness; ; {
		if threads := threadsOfChild(t); len(threads) > 1 && !slices.ContainsFunc(threads, func(nice int) bool { return nice != wanted }) {
			if wanted == laterNiceness {
				return
			}
			wanted = laterNiceness
		}

		select {
		case <-ended:
			t.Fatal("the query ended")
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// threadsOfChild has the niceness of each thread of a process that this one has started.
func threadsOfChild(t *testing.T) (nice []int) {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}

	for _, path := range all {
		if f := statOf(path); len(f) < 17 || f[1] != strconv.Itoa(os.Getpid()) {
			continue
		}

		threads, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "task/*/stat"))
		for _, thread := range threads {
			if f := statOf(thread); len(f) > 16 {
				n, _ := strconv.Atoi(f[16])
				nice = append(nice, n)
			}
		}
		return nice
	}
	return nil
}

// statOf are the fields of a process or thread behind its name, from its state on.
func statOf(path string) []string {
	text, _ := os.ReadFile(path) // it may have ended
	return strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
}
