package worker

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/gpu"
	"hone/gpuworker/program"
)

// GPU memory that other programs use is unavailable to the worker's generators, and the worker reports that.
func TestOtherProgramsOnTheGPU(t *testing.T) {
	folder := t.TempDir()
	driver := fmt.Sprintf(`#!/bin/sh
case "$*" in
*query-compute-apps*) printf '%d, 30000, GPU-a\n%d, 5000, GPU-a\n999999999, 700, GPU-a\n' ;;
*) printf 'GPU-a, 97, 36000, 60, 300, 0, 0\n' ;;
esac
`, os.Getppid(), os.Getpid())
	if err := os.WriteFile(filepath.Join(folder, "nvidia-smi"), []byte(driver), 0o700); err != nil {
		t.Fatal(err)
	}

	t.Setenv("PATH", folder+":/bin:/usr/bin")
	h := &hardware{cards: []gpu.Device{{ID: "GPU-a", PhysicalID: "GPU-a", Memory: 80_000, Vendor: gpu.NVIDIA}}}
	if sizes := h.Sizes(); !slices.Equal(sizes, []int64{80_000}) {
		t.Errorf("before it has looked there are %v MiB", sizes)
	}

	taken, err := h.Taken(t.Context())
	if err != nil || !slices.Equal(taken.Cards, []int64{36_000}) || taken.Processes[os.Getpid()] != 5000 {
		t.Errorf("%+v, %v", taken, err)
	}
	if sizes := h.Sizes(); !slices.Equal(sizes, []int64{50_000}) {
		t.Errorf("there are %v MiB for the worker", sizes)
	}
	if cards := h.telemetryReader()(t.Context()); cards[0].Others != 30_000 || cards[0].Used != 36_000 {
		t.Errorf("%+v", cards)
	}
}

// In a container the worker is process 1, from which its generators descend.
func TestWorkerAsProcessOne(t *testing.T) {
	child := exec.CommandContext(t.Context(), "cat")
	if _, err := child.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = child.Wait() }) // the test's context kills it
	if isExternal(1, 1) || isExternal(child.Process.Pid, os.Getpid()) {
		t.Error("the worker or its child counts as another program")
	}
	if !isExternal(1, child.Process.Pid) {
		t.Error("init counts as the worker's")
	}
}

// A worker reports at its start a generator that is too large for each of its GPUs.
func TestGeneratorLargerThanTheGPUs(t *testing.T) {
	says := func(memory int) string {
		return fmt.Sprintf(`large-%d=while read -r line; do echo '{"type":"description","protocol":1,"version":"1","memory":%[1]d}'; done`, memory)
	}
	generators, stop, err := openGenerators(t.Context(), []string{says(80_000), says(80_001)}, program.Options{Dir: t.TempDir(), Processes: 1, Logger: slog.New(slog.DiscardHandler)}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}

	var said strings.Builder
	(&hardware{cards: []gpu.Device{{Memory: 80_000}, {Memory: 40_000}}}).warnOfOversized(generators, &said)
	if want := "generator large-80001 gets no work here: it needs 80001 MiB of GPU memory, and the largest GPU has 80000 MiB\n"; said.String() != want {
		t.Errorf("it says %q", &said)
	}

	said.Reset()
	if new(hardware).warnOfOversized(generators, &said); said.Len() > 0 {
		t.Errorf("without cards it says %q", &said)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// Of several generators one that finds too little memory costs a line; any other failure stops the
// worker, and so does the one generator that it has.
func TestTooLittleMemoryCostsALine(t *testing.T) {
	const good = `good=while read -r line; do echo '{"type":"description","protocol":1,"version":"1"}'; done`
	const large = `large=echo Loading; echo 'RuntimeError: CUDA out of memory.' >&2; exit 1`
	for _, c := range []struct {
		commands []string
		starts   int
		says     string
	}{
		{[]string{good, large}, 1, "generator large: expected that it loads, got too little memory: RuntimeError: CUDA out of memory."},
		{[]string{large}, 0, ""},
		{[]string{good, "broken=exit 3"}, 0, ""},
	} {
		var said strings.Builder
		generators, stop, err := openGenerators(t.Context(), c.commands, program.Options{Dir: t.TempDir(), Processes: 1, Logger: slog.New(slog.DiscardHandler)}, &said)
		if len(generators) != c.starts || (err == nil) != (c.starts > 0) || !strings.HasPrefix(said.String(), c.says) || strings.Count(said.String(), "\n") != 2*c.starts {
			t.Errorf("%q: %d started, %v; it says\n%s", c.commands, len(generators), err, &said)
		}
		if err == nil {
			if err := stop(); err != nil {
				t.Error(err)
			}
		}
	}
}
