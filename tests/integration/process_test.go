package integration

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"hone/cmd/cli"
	"hone/cmd/cli/demo"
	_ "hone/internal/fault/faulttest" // the processes of this binary obey HONE_FAULT
	"hone/tests/await"
	"hone/tests/long"
)

// TestMain lets this test binary play other roles too, so that they can be killed
// like any process: the program itself, or the training job of the tests.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "hone" {
		if os.Getenv(tinyDemoEnv) != "" {
			demo.Quick = tinyDemo
		}
		os.Exit(cli.Main())
	}

	for variable, play := range roles {
		if text := os.Getenv(variable); text != "" {
			os.Exit(play(text))
		}
	}

	// Tests with processes mostly wait for them.
	flag.Parse()
	if !slices.ContainsFunc(os.Args, func(a string) bool { return strings.Contains(a, "test.parallel") }) {
		_ = flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0)))
	}

	code := m.Run()
	if link.dir != "" {
		_ = os.RemoveAll(link.dir)
	}
	os.Exit(code)
}

// roles are what the test binary does instead of running tests, by the variable
// of the environment that asks for it, with whose value it is called.
var roles = map[string]func(text string) (code int){trainingJobEnv: trainingJobMain, harshMachineEnv: harshMachineMain}

// link is by what name this test binary is the program.
var link struct {
	once sync.Once
	dir  string
	err  error
}

// honeBinary is the path of a program called hone: this test binary, which has all
// of the program in it, the race detector too if the tests have it. To link the
// program once more would take longer than most tests do.
func honeBinary(t *testing.T) string {
	t.Helper()
	link.once.Do(func() {
		self, err := os.Executable()
		if err == nil {
			link.dir, err = os.MkdirTemp("", "hone-link-")
		}
		if err == nil {
			err = os.Symlink(self, filepath.Join(link.dir, "hone"))
		}
		link.err = err
	})

	if link.err != nil {
		t.Fatal(link.err)
	}
	return filepath.Join(link.dir, "hone")
}

// process is a running child process. Its output is written to a file and passed to a listener line by line; its
// stdout is also kept in memory.
type process struct {
	name string
	cmd  *exec.Cmd
	// done is closed when it has ended; code is its exit code then, -1 if a signal
	// ended it.
	done   chan struct{}
	code   int
	stdout bytes.Buffer
	log    string // the file's path
	// isReady is set when a server has announced its address.
	isReady atomic.Bool
	address string
}

var announcement = regexp.MustCompile(`^hone serves https?://([^,]+),`)

// launch starts a child with its output in DIR/NAME.log, and ends it with the
// test. told may be nil; it is called with every line of output.
func launch(t *testing.T, dir, name string, cmd *exec.Cmd, told func(line string)) *process {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}

	p := &process{name: name, cmd: cmd, done: make(chan struct{}), log: file.Name()}
	log := &lineWriter{to: file, told: func(line string) {
		if match := announcement.FindStringSubmatch(line); match != nil && !p.isReady.Load() {
			p.address = match[1]
			p.isReady.Store(true)
		}

		// A killed process cannot report a failure by its exit code.
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") || line == "WARNING: DATA RACE" {
			t.Errorf("%s: %s", name, line)
		}
		if told != nil {
			told(line)
		}
	}}
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&p.stdout, log), log
	if err := cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}

	go func() {
		_ = cmd.Wait() // the code says it
		p.code = cmd.ProcessState.ExitCode()
		fmt.Fprintf(file, "--- %s\n", cmd.ProcessState)
		file.Close()
		close(p.done)
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			keepLog(t, p.log)
		}
	})
	return p
}

// keepLog copies a log into the folder that HONE_TEST_LOGS names, where it outlasts the test.
func keepLog(t *testing.T, path string) {
	kept := os.Getenv("HONE_TEST_LOGS")
	if kept == "" {
		return
	}

	// Processes of one name may have logs in several directories.
	kept = filepath.Join(kept, t.Name(), filepath.Base(filepath.Dir(path)))
	text, err := os.ReadFile(path)
	err = errors.Join(err, os.MkdirAll(kept, 0o755), os.WriteFile(filepath.Join(kept, filepath.Base(path)), text, 0o644))
	if err != nil {
		t.Logf("keep the log: %v", err)
	}
}

// kill is kill -9; it returns when the process is gone.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // or it has ended already
	<-p.done
}

func (p *process) alive() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// wait waits for the end of the process and returns its exit code.
func (p *process) wait(ctx context.Context, t *testing.T) int {
	t.Helper()
	select {
	case <-p.done:
		return p.code
	case <-ctx.Done():
		p.quit()
		t.Fatalf("%s did not end: %v\n%s", p.name, ctx.Err(), endOfLog(p.log))
		return -1
	}
}

// quit ends the process with SIGQUIT, on which a Go program writes every goroutine's stack to its log.
func (p *process) quit() {
	_ = p.cmd.Process.Signal(syscall.SIGQUIT) // or it has ended already
	select {
	case <-p.done:
	case <-time.After(10 * time.Second): // it is stopped, or a child keeps its output open
	}
}

// serves returns nil once a server has announced that it is ready.
func (p *process) serves() error {
	if p.isReady.Load() {
		return nil
	}
	return fmt.Errorf("%s has not announced its address; its log ends:\n%s", p.name, endOfLog(p.log))
}

// endOfLog returns the last lines of a log, before any stacks that [process.quit] has added.
func endOfLog(path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	text, _, _ := strings.Cut(string(content), "SIGQUIT: quit")
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-25):], "\n")
}

// startServerOn starts `hone serve` on a port that the server chooses, and returns its address when it is ready.
func startServerOn(t *testing.T, data string, flags ...string) (address string) {
	t.Helper()
	command := exec.Command(honeBinary(t), append([]string{"serve", "--data", data, "--listen", "127.0.0.1:0"}, flags...)...)
	p := launch(t, t.ArtifactDir(), "serve", command, nil)

	await.For(t, "the server to be ready", func() error {
		if !p.alive() {
			t.Fatalf("the server has ended:\n%s", endOfLog(p.log))
		}
		return p.serves()
	})
	return p.address
}

// lineWriter passes bytes on, and whole lines to told. It is safe for concurrent
// use, as stdout and stderr are.
type lineWriter struct {
	mu   sync.Mutex
	to   io.Writer
	told func(line string)
	rest []byte
}

func (w *lineWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.rest = append(w.rest, b...)
	for {
		line, rest, whole := bytes.Cut(w.rest, []byte("\n"))
		if !whole {
			break
		}
		w.rest = rest
		w.told(string(line))
	}
	return w.to.Write(b)
}

// longestTest limits a test's blocking calls, so that one that hangs fails alone, with its logs.
const longestTest = 20 * time.Minute

// patient returns the context of a test's blocking calls. It ends before the test binary's own deadline, which would
// leave child processes behind. An exhaustive run has only that limit, because its tests are larger.
func patient(t *testing.T) context.Context {
	t.Helper()
	ctx := t.Context()
	limit := func(deadline time.Time) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		t.Cleanup(cancel)
	}

	if deadline, ok := t.Deadline(); ok {
		limit(deadline.Add(-20 * time.Second))
	}
	if !long.Exhaustive() {
		limit(time.Now().Add(longestTest))
	}
	return ctx
}
