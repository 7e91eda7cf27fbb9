package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Tasks of Slurm arrays never share a name, and take over those of jobs that have ended.
func TestSlurmNames(t *testing.T) {
	t.Parallel()
	bin, first, second := t.TempDir(), t.TempDir(), t.TempDir()
	for name, script := range map[string]string{"hone": `echo "$3"`, "squeue": `[ "$LIVE" != down ] && printf '%s\n' $LIVE`} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	start := func(folder string, job int, live string) string {
		cmd := exec.CommandContext(t.Context(), "bash", "../../deploy/slurm/workers.sbatch")
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "HONE_WORKERS="+folder, "LIVE="+live,
			"SLURM_JOB_NAME=hone", fmt.Sprint("SLURM_JOB_ID=", job), "SLURM_ARRAY_TASK_ID=0", "SLURM_ARRAY_TASK_COUNT=8")
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "hone-") {
			t.Fatalf("job %d: %v: %s", job, err, out)
		}
		return string(out)
	}
	name := start(first, 1, "1")
	for _, c := range []struct {
		what, name string
		same       bool
	}{
		{"a second array", start(first, 2, "1 2"), false},
		{"an array from another folder", start(second, 3, "1 2 3"), false},
		{"a task that cannot ask Slurm", start(first, 4, "down"), false},
		{"the first job, requeued", start(first, 1, "1 2"), true},
		{"a task after the first has ended", start(first, 11, "2 11"), true},
		{"a task beside that one", start(first, 12, "2 11 12"), false},
	} {
		if (c.name == name) != c.same {
			t.Errorf("%s is %s, and the first was %s", c.what, c.name, name)
		}
	}
}
