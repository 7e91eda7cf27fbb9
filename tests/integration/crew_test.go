package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"hone/api"
	_ "hone/internal/fault/faulttest" // the processes of this binary obey HONE_FAULT
	"hone/internal/ports"
	"hone/tests/await"
)

// crew is a server, its workers and training jobs, each a process that can be
// killed and started again with the same directories.
type crew struct {
	t      *testing.T
	ctx    context.Context
	dir    string
	server string // URL
	client *api.Client
	// told is called with every line that one of the crew writes; it may be nil.
	told func(name, line string)

	mu       sync.Mutex
	commands map[string]func() *exec.Cmd
	up       map[string]*process
	mourned  map[string]bool // who may have ended
	failure  error
}

// newCrew has a server, which is not started yet.
func newCrew(t *testing.T, ctx context.Context) *crew {
	t.Helper()
	address := ports.Reserve(t)
	c := crewOf(t, ctx, "http://"+address)
	c.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--listen", address, "--verbose")
	}
	return c
}

// crewOf returns an empty crew whose processes will use the server at that URL.
func crewOf(t *testing.T, ctx context.Context, server string) *crew {
	t.Helper()
	dir := t.ArtifactDir() // kept with -artifacts
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		if dir, err = os.MkdirTemp(dir, "crew-"); err != nil {
			t.Fatal(err)
		}
	}

	c := &crew{t: t, ctx: ctx, dir: dir, server: server, client: api.New(server),
		commands: map[string]func() *exec.Cmd{}, up: map[string]*process{}, mourned: map[string]bool{}}
	t.Cleanup(func() {
		if t.Failed() {
			c.complain()
		}
	})
	return c
}

func (c *crew) data(name string) string { return filepath.Join(c.dir, name) }

// worker adds a worker, which is not started yet.
func (c *crew) worker(name string, slots int) {
	c.commands[name] = func() *exec.Cmd {
		return exec.Command(honeBinary(c.t), "work", "--server", c.server, "--name", name,
			"--slots", strconv.Itoa(slots), "--data", c.data(name), "--verbose")
	}
}

// start starts processes. If the server is among them, start returns when the server is ready.
func (c *crew) start(names ...string) {
	c.t.Helper()
	c.startWithoutWaiting(names...)
	if !slices.Contains(names, "server") {
		return
	}

	c.mu.Lock()
	server := c.up["server"]
	c.mu.Unlock()
	c.await("the server to be ready", server.serves)
}

// startWithoutWaiting is for a test that acts while a server starts.
func (c *crew) startWithoutWaiting(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.mu.Lock()
		command := c.commands[name]()
		c.mourned[name] = false
		p := launch(c.t, c.dir, name, command, func(line string) {
			if c.told != nil {
				c.told(name, line)
			}
		})
		c.up[name] = p
		c.mu.Unlock()

		go func() {
			<-p.done
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.up[name] == p && !c.mourned[name] && p.code != 0 && c.failure == nil && c.ctx.Err() == nil {
				c.failure = fmt.Errorf("%s ended by itself with %s", name, p.cmd.ProcessState)
			}
		}()
	}
}

// kill is kill -9 for all of them at once.
func (c *crew) kill(names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		c.mourned[name] = true
		_ = c.up[name].cmd.Process.Kill() // or it has ended already
	}
	for _, name := range names {
		<-c.up[name].done
	}
}

// await polls until a condition returns nil. It fails at once if a process has exited unexpectedly. At its deadline, it
// fails with the condition's last error, and the processes write their stacks to their logs.
func (c *crew) await(what string, condition func() error) {
	c.t.Helper()
	err := await.Poll(func() error {
		err := condition()
		if err != nil {
			c.check()
		}
		return err
	})
	if err == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for name, p := range c.up {
		c.mourned[name] = true
		p.quit()
	}
	c.t.Fatalf("waited %v for %s: %v", await.Timeout, what, err)
}

// check fails the test if a process of the crew has exited unexpectedly.
func (c *crew) check() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil {
		c.t.Fatal(c.failure)
	}
}

// complain shows the ends of the logs, and where all of it is.
func (c *crew) complain() {
	logs, _ := filepath.Glob(filepath.Join(c.dir, "*.log"))
	for _, path := range logs {
		c.t.Logf("%s ends:\n%s", filepath.Base(path), endOfLog(path))
	}
	c.t.Logf("everything is in %s (kept with go test -artifacts)", c.dir)
}

// put stores a space and policies, and creates campaigns.
func (c *crew) put(space []byte, policy, campaigns []string) {
	c.t.Helper()
	_, err := c.client.PutSpace(c.ctx, space)
	for _, document := range policy {
		_, e := c.client.PutPolicy(c.ctx, []byte(document), api.Because{})
		err = errors.Join(err, e)
	}

	for _, document := range campaigns {
		_, e := c.client.CreateCampaign(c.ctx, []byte(document))
		err = errors.Join(err, e)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// awaitDataset waits until a version of a dataset is published.
func (c *crew) awaitDataset(name string, version int) {
	c.t.Helper()
	c.await(fmt.Sprintf("the dataset %s@%d", name, version), func() error {
		_, err := c.client.Dataset(c.ctx, name, version)
		if err == nil {
			return nil
		}
		campaign, _ := c.client.Campaign(c.ctx, strings.TrimSuffix(name, ".revised")) // it says why it has not published
		return await.That(false, err, campaign)
	})
}

// awaitCampaign waits until a campaign meets a condition.
func (c *crew) awaitCampaign(name, what string, holds func(campaign api.Campaign) bool) {
	c.t.Helper()
	c.await(what, func() error {
		campaign := c.look(name)
		return await.That(holds(campaign), campaign)
	})
}

// awaitNoFilesWith waits until no file in the directories contains a text.
func (c *crew) awaitNoFilesWith(text string, dirs ...string) {
	c.t.Helper()
	c.await(fmt.Sprintf("the removal of every copy of %q", text), func() error {
		files := filesWith(c.t, text, dirs...)
		return await.That(len(files) == 0, files)
	})
}

// awaitEmptySpools waits until the workers hold no unit.
func (c *crew) awaitEmptySpools(workers []string) {
	c.t.Helper()
	c.await("the workers to deliver all their units", func() error {
		for _, name := range workers {
			for _, folder := range []string{"held", "making"} {
				left, err := os.ReadDir(filepath.Join(c.data(name), folder))
				if err != nil || len(left) > 0 {
					return await.That(false, name+"/"+folder, fmt.Sprint(left), err)
				}
			}
		}
		return nil
	})
}
