package program

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Stopping a process returns even if the kernel cannot kill it.
func TestUndyingProcess(t *testing.T) {
	for name, end := range map[string]func(*process){"kill": (*process).kill, "stop": func(p *process) { p.stop() }} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				read, write, err := os.Pipe()
				if err != nil {
					t.Fatal(err)
				}
				defer read.Close()

				var log strings.Builder
				p := &process{stdin: write, stopping: make(chan struct{}), exited: make(chan struct{}), gone: make(chan struct{}),
					outputLog: &outputLog{log: slog.New(slog.NewTextHandler(&log, nil))}}
				close(p.exited) // as to signals; it is never gone
				began := time.Now()
				end(p)
				if took := time.Since(began); took != killTimeout || !strings.Contains(log.String(), "does not exit") {
					t.Errorf("after %v: %s", took, log.String())
				}
			})
		})
	}
}
