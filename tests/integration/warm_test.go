//go:build linux

package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/runner/project/foldertest"
	"hone/tests/long"
)

// lateDifference returns a project and its generator's command. After the compared calls, its warm calls write "wrong".
func lateDifference(t *testing.T) (dir, command string) {
	t.Helper()
	packages := filepath.Join(t.TempDir(), "site-packages")
	foldertest.Must(t, os.Mkdir(packages, 0o755))
	writeProjectFile(t, packages, "library.py", `import os, time
forks = []
os.register_at_fork(before=lambda: forks.append(1))
time.monotonic = lambda now=time.monotonic: now() + 3600  # by the clock, the import takes an hour`)

	command = "PYTHONPATH=" + packages + " python3 draw.py {dir} {seed} {size}"
	return smallProject(t, map[string]string{
		"space.yaml":    "{name: s, factors: [{name: size, range: [0, 1]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 20, seed: 1, unit_size: 4}",
		"hone.yaml":     "generator: " + command,
		"generator.py":  "",
		"train.py":      "",
		"draw.py": `import sys, library
print("wrong" if len(library.forks) > 3 else "right", sys.argv[2], file=open(sys.argv[1] + "/text.txt", "w"))`,
	}), command
}

func wantOnlyColdSamples(t *testing.T, address, dataset string) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "export")
	_, _, stderr := hone(t, "", "--server", address, "dataset", "export", dataset, "--format", "jsonl", "--to", to)
	shards, _ := filepath.Glob(filepath.Join(to, "*.jsonl")) // the pattern is valid
	var rows []byte
	for _, shard := range shards {
		content, err := os.ReadFile(shard)
		foldertest.Must(t, err)
		rows = append(rows, content...)
	}
	if strings.Count(string(rows), "right") != 20 || strings.Contains(string(rows), "wrong") {
		t.Errorf("%s has:\n%s%s", dataset, rows, stderr)
	}
}

func TestAWorkerReplacesItsWarmSamplesAfterAFailedAuditC45(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir, command := lateDifference(t)
	address, client := serveForReuse(t)
	work := exec.Command(honeBinary(t), "--server", address, "work", "--slots", "1", "--data", t.TempDir(), "--generator-cmd", "g="+command)
	work.Dir = dir
	launch(t, t.TempDir(), "work", work, nil)

	_, err := client.PutSpace(t.Context(), []byte("{name: s, factors: [{name: size, range: [0, 1]}]}"))
	foldertest.Must(t, err)
	_, err = client.CreateCampaign(t.Context(), []byte("{name: c, space: s, generator: g, samples: 20, seed: 1, unit_size: 4}"))
	foldertest.Must(t, err)
	awaitCampaignThat(t, client, "c", (*api.Campaign).Ended)

	wantOnlyColdSamples(t, address, "c@1")
	all := api.WithdrawUnits{Units: []string{loop.Unit{Campaign: "c", Round: 1, Count: 20}.ID()}}
	if withdrawn, err := client.WithdrawUnits(t.Context(), "other", all); err != nil || withdrawn.Samples > 0 {
		t.Errorf("another worker has withdrawn %d samples, with the error %v", withdrawn.Samples, err)
	}
}

func TestARunStartsAgainColdAfterAFailedAuditC45(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir, _ := lateDifference(t)
	address, _ := serveForReuse(t)

	_, stderr := verdictOf(t, dir, "--server", address)

	if !strings.Contains(stderr, "the experiment starts again") {
		t.Fatal(stderr)
	}
	wantOnlyColdSamples(t, address, "c-2")
	if result, stderr := verdictOf(t, dir, "--server", address); !result.Reused || !strings.Contains(stderr, "cold-calls") {
		t.Errorf("the next run must keep that experiment, and its cold calls:\n%s", stderr)
	}
}
