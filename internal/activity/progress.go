package activity

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hone/internal/humanize"
	"hone/internal/wait"
)

// maxSilence is the time without output after which a step is reported.
const maxSilence = 4 * time.Second

type step struct {
	label       string
	began       time.Time
	filesBefore int64
}

var (
	mu    sync.Mutex
	steps []*step // those in progress, the latest last
	files atomic.Int64
)

// Begin starts a step with a label such as "Reading the labels". Steps may nest and overlap, and end may be repeated.
func Begin(label string) (end func()) {
	s := &step{label: label, began: time.Now(), filesBefore: files.Load()}
	mu.Lock()
	defer mu.Unlock()
	steps = append(steps, s)

	return func() {
		mu.Lock()
		defer mu.Unlock()
		steps = slices.DeleteFunc(steps, func(other *step) bool { return other == s })
	}
}

// CountFile notes that a file was listed or read. A file counts again in each pass.
func CountFile() { files.Add(1) }

func latest() *step {
	mu.Lock()
	defer mu.Unlock()
	if len(steps) == 0 {
		return nil
	}
	return steps[len(steps)-1]
}

// Report describes the latest step whenever the command has been silent, until ctx ends. The longer a step has taken,
// the more rarely it is shown.
func Report(ctx context.Context, silence func() time.Duration, show func(line string)) {
	const tick = 250 * time.Millisecond
	var busy time.Duration // a short step after a long wait is not reported
	for wait.Sleep(ctx, tick) {
		s := latest()
		if s == nil {
			busy /= 2 // the next step may follow at once
			continue
		}

		busy = min(busy+tick, 2*time.Second)
		elapsed := time.Since(s.began)
		if busy < time.Second || silence() < max(maxSilence, elapsed/15) {
			continue
		}

		progress := max(time.Second, elapsed.Round(time.Second)).String()
		if count := files.Load() - s.filesBefore; count > 0 {
			progress += ", " + humanize.Count(count, "file operation")
		}
		show(fmt.Sprintf("%s (%s so far).", s.label, progress))
	}
}
