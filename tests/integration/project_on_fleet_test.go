package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hone/dataset/lake/laketest"
	"hone/internal/filetree"
	"hone/internal/ports"
	"hone/runner/project/foldertest"
	"hone/tests/long"
)

// Empty workers fetch a project's code and its edit, the leader dies, and the winning arm yields a large dataset. With
// HONE_LONG=all, the dataset has its full size.
func TestAProjectOnASecureFleet(t *testing.T) {
	long.Large(t)
	laketest.Bucket(t)
	samples := 2400
	if os.Getenv("HONE_LONG") == "all" {
		samples = 24000
	}

	commands, err := os.ReadFile("testdata/project_on_fleet.sh")
	foldertest.Must(t, err)
	script := strings.NewReplacer("127.0.0.1:7070", ports.ReserveRange(t, 2), "127.0.0.1:7080", ports.ReserveRange(t, 2),
		"127.0.0.1:7090", ports.ReserveRange(t, 2), "24000", fmt.Sprint(samples)).Replace(string(commands))

	// The output goes to a file, because a pipe would stay open in the background processes.
	shell := exec.CommandContext(patient(t), "bash", "-ec", "exec > output.log 2>&1\n"+script+"kill $(jobs -pr); wait")
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "PATH="+filepath.Dir(honeBinary(t))+":"+os.Getenv("PATH"))
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	foldertest.Must(t, shell.Start())
	defer func() { _ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }()
	err = shell.Wait()

	output, _ := os.ReadFile(filepath.Join(shell.Dir, "output.log"))
	t.Logf("%s", output)
	foldertest.Must(t, err)
	want := []string{
		"Sending ... greyscale.py, render.py...", "The generator is ready on worker...",
		"Sending 1 file, ... render_all.py. ...", "Verdict after 5 seeds: better...", "Using parts-2.hone, which has won.",
	}
	if !shows(string(output), want) {
		t.Errorf("the output lacks one of %q", want)
	}

	images := 0
	for path := range filetree.Walk(shell.Dir + "/dataset") {
		images += strings.Count(path, ".png")
	}
	if images != 2*samples {
		t.Errorf("the dataset has %d images, want %d steered ones and as many of the baseline", images, samples)
	}
}
