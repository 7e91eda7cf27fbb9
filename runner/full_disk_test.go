package runner

import (
	"context"
	"io"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"

	"hone/runner/generation/embedded"
)

func TestOnlyAWarningOfAFullDiskEndsTheRun(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())
	defer fail(nil)
	log := slog.New(slog.NewTextHandler(embedded.FullDiskLog{File: io.Discard, Fail: fail}, nil))

	log.Warn("a unit has failed", "error", io.EOF)
	log.Warn("a unit has failed", "error", &os.PathError{Op: "write", Path: "samples.tar", Err: syscall.ENOSPC})

	got := embedded.ExplainFullDisk(context.Cause(ctx)).Error()
	if !strings.HasPrefix(got, "the disk is full") || !strings.Contains(got, "samples.tar") {
		t.Error(got)
	}
}
