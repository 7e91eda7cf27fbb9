package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A worker has a slot for each GPU that --gpus chooses, and refuses what there is not.
func TestGPUFlags(t *testing.T) {
	folder := t.TempDir()
	driver := `#!/bin/sh
case "$*" in *query-gpu*) printf '0, GPU-a, NVIDIA L4, 23034, 550.54.15, 0\n1, GPU-b, NVIDIA L4, 23034, 550.54.15, 1\n' ;; esac
`
	if err := os.WriteFile(filepath.Join(folder, "nvidia-smi"), []byte(driver), 0o700); err != nil {
		t.Fatal(err)
	}

	t.Setenv("PATH", folder+":/bin:/usr/bin")

	// Each stops before it connects: the last flag is wrong, or the folder no directory.
	for flags, want := range map[string]string{
		"--gpus 2":                 `there is no GPU "2" (all, or some of 0 (NVIDIA L4, GPU-a), 1 (NVIDIA L4, GPU-b))`,
		"--gpus all --slots 2":     "--gpus makes a slot for each GPU",
		"--per-gpu 2":              "--per-gpu is for --gpus",
		"--gpus all --per-gpu 0":   "--gpus makes a slot for each GPU",
		"--gpus all --per-gpu 600": "1200 slots; 1 to 1024",
		"--gpus all --per-gpu 3 --generator-cmd x=false": "GPUs: 2 x L4; slots: 6\n",
	} {
		code, _, said := hone(t, "", append([]string{"work", "--name", "box", "--data", t.TempDir()}, strings.Fields(flags)...)...)
		if code == 0 || !strings.Contains(said, want) {
			t.Errorf("%s: exit code %d, %s", flags, code, said)
		}
	}
}
