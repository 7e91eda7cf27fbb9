package worker

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/gpu"
)

// A worker starts on the GPUs that work, and reports the others with their faults. A broken amd-smi
// does not keep it from NVIDIA's.
func TestWorkerStartsOnWorkingGPUs(t *testing.T) {
	folder := t.TempDir()
	for name, script := range map[string]string{
		"amd-smi": "echo 'ERROR:root:Unable to detect any GPU devices' >&2; exit 255",
		"nvidia-smi": `case "$*" in
*memory.total*) printf '0, GPU-a, NVIDIA L40S, 46068, 595.80, 00000000:18:00.0\n1, GPU-b, NVIDIA GB10, [N/A], 595.80, 00000000:19:00.0\n' ;;
*utilization*) printf 'GPU-a, [N/A], 0, [GPU requires reset], [N/A], [N/A], [N/A]\nGPU-b, 3, [N/A], 40, 35.20, 0, 0x0\n' ;;
esac`} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	t.Setenv("PATH", folder+":/bin:/usr/bin")
	t.Setenv("CUDA_VISIBLE_DEVICES", "0,1")
	h := hardware{perProcess: 1}
	var said strings.Builder
	if err := errors.Join(h.selectGPUs(t.Context(), "all", &said), h.groupGPUs(&said)); err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"Unable to detect", "GPU 0 (NVIDIA L40S) is left out: GPU requires reset", "GPU 1 (NVIDIA GB10) does not report its memory"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("no %q in\n%s", want, &said)
		}
	}

	if env := h.Environment(0); len(h.cards) != 1 || !slices.Contains(env, "CUDA_VISIBLE_DEVICES=GPU-b") {
		t.Errorf("%d GPUs; the first process has %q", len(h.cards), env)
	}
	if cards := h.telemetryReader()(t.Context()); len(cards) != 2 || cards[0].Celsius != 40 || cards[1].Fault != "GPU requires reset" || cards[1].Memory > 0 {
		t.Errorf("%+v", cards)
	}
	if err := new(hardware).selectGPUs(t.Context(), "0", &said); err == nil || !strings.Contains(err.Error(), "requires reset") {
		t.Errorf("with only the faulty GPU: %v", err)
	}
}

func TestAGroupOfGPUsCountsAsItsFullestOne(t *testing.T) {
	h := hardware{perProcess: 2, externalUse: map[string]int64{"GPU-b": 30_000}}
	for i, id := range []string{"GPU-a", "GPU-b", "GPU-c", "GPU-d", "GPU-e"} {
		h.cards = append(h.cards, gpu.Device{Index: i, ID: id, Name: "H100", Memory: 80_000})
	}
	var said strings.Builder
	if err := h.groupGPUs(&said); err != nil || !strings.Contains(said.String(), "GPU 4 (H100) is left out") {
		t.Fatalf("%v: %s", err, &said)
	}
	if sizes := h.Sizes(); !slices.Equal(sizes, []int64{50_000, 80_000}) {
		t.Errorf("sizes %v", sizes)
	}
	if env := h.Environment(1); !slices.Contains(env, "CUDA_VISIBLE_DEVICES=GPU-c,GPU-d") {
		t.Errorf("the second process has %q", env)
	}

	h.perProcess = 8
	if err := h.groupGPUs(&said); err == nil || !strings.Contains(err.Error(), "needs 8 whole GPUs") {
		t.Errorf("with too few GPUs: %v", err)
	}
}
