package integration

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// After the loss of all nodes, a cluster is restored from a snapshot with the same lake, and the lost nodes do not
// touch that lake if they return. A restore fails with a clear error if the nodes were not lost, or if data that the
// snapshot needs is missing.
func TestRestore(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(shapes.SpaceDocument, nil, nil)
	if _, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "shapes", Model: "net@1"},
		strings.NewReader(`{"example":"e","scenario":{"light":"low"},"correct":true,"origin":"real"}`)); err != nil {
		t.Fatal(err)
	}

	saved, lake := c.data("saved"), c.data("server/lake")

	// A user who forgot --join can add it: the failed start leaves no state behind.
	refused(t, cmdutil.ExitConflict, "join that cluster with --join", "serve", "--data", c.data("second"), "--lake", lake, "--listen", "127.0.0.1:0")
	if _, err := os.Stat(filepath.Join(c.data("second"), "raft")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%v", err)
	}

	refused(t, 0, "wrote "+saved, "cluster", "snapshot", "--to", saved, "--server", c.server)
	restore := []string{"cluster", "restore", saved, "--data", c.data("restored"), "--lake"}
	refused(t, cmdutil.ExitConflict, "is still running", append(restore, lake)...)
	if _, err := c.client.PutPolicy(c.ctx, []byte(eagerPolicy), api.Because{}); err != nil {
		t.Fatal(err)
	}

	refused(t, cmdutil.ExitConflict, "in use", "cluster", "snapshot", "--data", c.data("server"), "--to", saved)
	c.kill("server")

	// The dead node's last state is on its disk.
	refused(t, cmdutil.ExitNotFound, "no node", "cluster", "snapshot", "--data", c.data("nowhere"), "--to", saved)
	stranger := c.data("stranger")
	if err := errors.Join(os.MkdirAll(filepath.Join(stranger, "raft", "log"), 0o755), os.WriteFile(filepath.Join(stranger, "raft", "cluster"), []byte("of-others joined\n"), 0o600)); err != nil {
		t.Fatal(err)
	}

	refused(t, cmdutil.ExitNotFound, "has heard nothing", "cluster", "snapshot", "--data", stranger, "--to", saved)
	refused(t, 0, "of a log that ends with term", "cluster", "snapshot", "--data", c.data("server"), "--to", saved)
	refused(t, cmdutil.ExitConflict, "check that the volume is mounted", "serve", "--data", c.data("server"), "--lake", c.data("unmounted"), "--listen", "127.0.0.1:0")
	refused(t, cmdutil.ExitNotFound, "pass the lake that the cluster uses", append(restore, c.data("nowhere"))...)
	if _, err := os.Stat(c.data("nowhere")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a mistyped name made a lake: %v", err)
	}

	refused(t, cmdutil.ExitConflict, "--lake", append(restore, t.TempDir())...)
	parts, away := filepath.Join(lake, "parts"), c.data("parts")
	if err := os.Rename(parts, away); err != nil {
		t.Fatal(err)
	}

	refused(t, cmdutil.ExitConflict, "the lake no longer has parts/", append(restore, lake)...)
	if err := os.Rename(away, parts); err != nil {
		t.Fatal(err)
	}

	refused(t, 0, "created node n1", append(restore, lake)...)
	address := ports.Reserve(t)
	c.commands["restored"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("restored"), "--lake", lake, "--listen", address)
	}
	c.start("restored")
	c.client = api.New(address)
	if _, err := c.client.ShowSpace(c.ctx, "shapes", 1); err != nil {
		t.Error(err)
	}
	if _, err := c.client.ShowPolicy(c.ctx, "eager", 1); err != nil {
		t.Errorf("what came after the first snapshot: %v", err)
	}

	refused(t, cmdutil.ExitConflict, "it is the lake of cluster", "serve", "--data", c.data("server"), "--listen", "127.0.0.1:0")
	c.check()
}

// C38: after the loss of every node, the lake alone restores the cluster. A corrupt snapshot is skipped with a warning.
func TestRestoreLatest(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	lake, address := c.data("lake"), ports.Reserve(t)
	restore := []string{"cluster", "restore", "--latest", "--data", c.data("restored"), "--lake", lake}
	for _, name := range []string{"first", "second", "restored"} {
		c.commands[name] = func() *exec.Cmd {
			args := []string{"serve", "--data", c.data(strings.Replace(name, "second", "first", 1)), "--lake", lake, "--listen", address}
			if name == "first" { // the second takes a snapshot at once, because there is none
				args = append(args, "--snapshot-every", "0")
			}
			return exec.Command(honeBinary(t), args...)
		}
	}
	c.client = api.New(address)
	c.start("first")
	c.put(shapes.SpaceDocument, nil, nil)
	c.kill("first")
	refused(t, cmdutil.ExitNotFound, "no usable snapshot", restore...)

	c.start("second")
	c.await("a snapshot", func() error {
		status, err := c.client.Status(c.ctx)
		return await.That(status.Disk != nil && !status.Disk.Snapshot.IsZero(), status.Disk, err)
	})
	refused(t, 0, "snapshots ", "status", "--server", address)
	c.kill("second")
	if err := os.WriteFile(filepath.Join(lake, "snapshots", "29990101T000000.000000Z.snapshot"), []byte("hone state\n\x05"), 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, 0, "skipping snapshots/2999", restore...)
	c.start("restored")
	if _, err := c.client.ShowSpace(c.ctx, "shapes", 1); err != nil {
		t.Error(err)
	}
}
