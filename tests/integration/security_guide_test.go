package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hone/internal/ports"
	"hone/runner/project/foldertest"
	"hone/tests/long"
)

// The guide's commands run on loopback, except those that need a second machine.
func TestSecurityGuide(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		long.Missing(t, noCurl)
	}

	lines := []string{"exec > output.log 2>&1"} // a pipe would stay open in the server
	var want []string
	for _, b := range readPage(t, "docs/security.md").blocks {
		switch {
		case b.language == "text":
			want = b.lines
		case strings.Contains(b.unchecked, "TestSecurityGuide"):
			lines = append(lines, b.lines...)
		}
	}

	address := ports.ReserveRange(t, 2)
	here := strings.NewReplacer("0.0.0.0:7070", address+" --secure", "localhost:7070", address, "curl ", "curl --fail ")
	shell := exec.CommandContext(patient(t), "bash", "-ec", here.Replace(strings.Join(lines, "\n"))+"\nkill %1; wait")
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "PATH="+filepath.Dir(honeBinary(t))+":"+os.Getenv("PATH"))
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	foldertest.Must(t, shell.Start())
	defer func() { _ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }()
	err := shell.Wait()

	output, _ := os.ReadFile(filepath.Join(shell.Dir, "output.log"))
	if err != nil || !shows(string(output), want) {
		t.Errorf("the commands must succeed (%v), and print %q:\n%s", err, want, output)
	}
}
