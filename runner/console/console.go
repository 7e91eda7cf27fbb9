// Package console has what a run prints while it works. A [Console] serialises the messages of the run and its child
// processes, and collects the warnings of the result. A [Preview] shows the first samples, and a [Pace] estimates the
// remaining time.
package console

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"hone/internal/lists"
)

// Console writes to a run's standard error. Its methods may be called concurrently.
type Console struct {
	mu       sync.Mutex
	out      io.Writer
	written  time.Time
	warnings []string
	problems sync.Map // see WarnOnce
}

// New returns a console that writes to out.
func New(out io.Writer) *Console { return &Console{out: out, written: time.Now()} }

// Silence returns the time since the last output.
func (c *Console) Silence() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.written)
}

// Write passes on the output of a child process.
func (c *Console) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written = time.Now()
	return c.out.Write(p)
}

// Notef prints a line.
func (c *Console) Notef(format string, args ...any) { fmt.Fprintf(c, format+"\n", args...) }

// PrintWarning prints a warning, unless it is empty, and does not keep it for the result.
func (c *Console) PrintWarning(warning string) {
	if warning != "" {
		c.Notef("Warning: %s", warning)
	}
}

// Warnf keeps a warning for the result, and prints nothing.
func (c *Console) Warnf(format string, args ...any) { c.Keep(fmt.Sprintf(format, args...)) }

// WarnNow keeps a warning for the result, and prints it if it is new.
func (c *Console) WarnNow(warning string) {
	if c.Keep(warning) {
		c.PrintWarning(warning)
	}
}

// WarnOnce is like WarnNow, but ignores further warnings of the same problem, whose numbers may differ.
func (c *Console) WarnOnce(problem, warning string) {
	if _, isKnown := c.problems.LoadOrStore(problem, true); !isKnown {
		c.WarnNow(warning)
	}
}

// Keep adds warnings to those of the result, and reports whether any is new.
func (c *Console) Keep(warnings ...string) (isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	before := len(c.warnings)
	for _, warning := range warnings {
		c.warnings = lists.AppendUnique(c.warnings, warning)
	}
	return len(c.warnings) > before
}

// Warnings returns the warnings for the result, each once.
func (c *Console) Warnings() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.warnings)
}
