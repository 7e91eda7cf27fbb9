package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hone/examples/shapes"
	"hone/tests/long"
)

// A worker for machines with old libraries is one static file, small enough to be copied to a
// thousand of them, and makes samples like any other.
func TestHoneworker(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	program := filepath.Join(t.TempDir(), "honeworker")
	build := exec.Command("go", "build", "-trimpath", "-ldflags", "-s -w", "-o", program, "hone/cmd/honeworker")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if file, err := os.Stat(program); err != nil || file.Size() > 52<<20 { // including the readers of Parquet and Arrow
		t.Errorf("%v, %d bytes", err, file.Size())
	}

	c := newCrew(t, patient(t))
	c.start("server")
	c.put(shapes.SpaceDocument, nil, nil)
	worker := launch(t, c.dir, "honeworker", exec.Command(program, "work", "--server", c.server, "--name", "old", "--data", c.data("old")), nil)
	code, _, said := hone(t, "", "make", "--server", c.server, "--space", "shapes", "-n", "100", "--generator", "shapes", "--name", "few", "--yes", "--to", c.data("few"))
	if code != 0 {
		t.Errorf("exit code %d: %s", code, said)
	}
	worker.kill()
}
