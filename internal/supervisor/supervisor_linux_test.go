package supervisor

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"hone/tests/long"
)

// startShell starts a script, and returns the reading end of its standard output.
func startShell(t *testing.T, script string) (*Process, *os.File) {
	t.Helper()
	output, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer write.Close()
	t.Cleanup(func() { _ = output.Close() })

	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", script)
	cmd.Stdout = write
	cmd.Cancel = nil
	p, err := Start(cmd, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p, output
}

func readID(t *testing.T, output io.Reader) (id int) {
	t.Helper()
	if _, err := fmt.Fscanln(output, &id); err != nil {
		t.Fatal(err)
	}
	return id
}

func exists(id int) bool {
	_, ok := ParentOf(id)
	return ok
}

func TestDescendantsEndWithTheProgramAndOtherProcessesLiveOn(t *testing.T) {
	const daemon = `sh -c 'echo $$; exec sleep 60'`
	for name, script := range map[string]string{
		"a rank in a new session":                "setsid " + daemon + " & wait",
		"an orphan without an environment":       "(env -i setsid " + daemon + " &); sleep 60",
		"the child of a server in a new session": `setsid sh -c 'sleep 60 & echo $!; wait' & wait`,
	} {
		t.Run(name, func(t *testing.T) {
			_, otherOutput := startShell(t, script)
			other := readID(t, otherOutput)
			p, output := startShell(t, script)
			descendant := readID(t, output)
			if !p.Includes(descendant) || p.Includes(other) || p.Includes(os.Getpid()) {
				t.Errorf("it includes its descendant: %v; another program's: %v", p.Includes(descendant), p.Includes(other))
			}

			p.Kill()
			if status := p.Wait().String(); status != "signal: killed" {
				t.Errorf("status %q", status)
			}
			p.Close()
			if exists(descendant) || !exists(other) {
				t.Errorf("its descendant exists: %v; another program's: %v", exists(descendant), exists(other))
			}
		})
	}
}

// The connection also closes when this process is killed.
func TestARunningProgramEndsWhenTheConnectionCloses(t *testing.T) {
	p, output := startShell(t, "echo $$; exec sleep 60")
	if id := readID(t, output); id != p.ID {
		t.Fatalf("the program is %d, not %d", id, p.ID)
	}
	p.Close()
	if exists(p.ID) {
		t.Error("the program still exists")
	}
}

func TestAProgramLeadsItsGroupAndOwnsItsOutput(t *testing.T) {
	p, output := startShell(t, `trap 'exit 7' TERM; exec >&-; while :; do sleep 0.05; done`)
	if _, err := io.ReadAll(output); err != nil { // the supervisor must not keep the pipe open
		t.Fatal(err)
	}
	if err := syscall.Kill(-p.ID, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := p.Wait().String(); status != "exit status 7" {
		t.Errorf("status %q", status)
	}
}

func TestAMissingProgramIsAnError(t *testing.T) {
	if _, err := Start(exec.CommandContext(t.Context(), "/no/such/program"), 0); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestADaemonMayCleanUpBeforeItIsKilled(t *testing.T) {
	const server = `sleep 60 & trap "echo cleaned; exit" TERM; echo $$; wait; wait`
	for name, script := range map[string]string{
		"a daemon":                         `setsid sh -c '` + server + `' &`,
		"behind a shell that does not end": `export server='` + server + `'; setsid sh -c 'trap : TERM; sh -c "$server"; :' &`,
	} {
		t.Run(name, func(t *testing.T) {
			p, output := startShell(t, script)
			daemon := readID(t, output)
			p.Wait()
			p.Close()

			if said, _ := io.ReadAll(output); string(said) != "cleaned\n" || exists(daemon) {
				t.Errorf("it said %q; it exists: %v", said, exists(daemon))
			}
		})
	}
}

func TestADaemonThatIgnoresTheRequestIsKilled(t *testing.T) {
	long.Medium(t)
	p, output := startShell(t, `setsid sh -c 'trap "" TERM; echo $$; exec sleep 60' &`)
	daemon := readID(t, output)
	p.Wait()
	p.Close()

	if exists(daemon) {
		t.Error("it still exists")
	}
}
