package pythonpackage

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"time"

	"hone/dataset/media/mediareader"
	"hone/gpuworker/program/child"
	"hone/internal/humanize"
	"hone/loop"
	"hone/python"
)

// Python is an interpreter, with an unpacked copy of the package.
type Python struct {
	Interpreter string
	// dir is a temporary directory with the package's sources.
	dir string
}

// Open finds an interpreter and unpacks the package. feature names what needs it, for errors.
func Open(ctx context.Context, feature string) (*Python, error) {
	interpreter, err := findPython(ctx, feature)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "hone-python-")
	if err != nil {
		return nil, err
	}

	p := &Python{Interpreter: interpreter, dir: dir}
	for _, source := range []fs.FS{python.Package, python.Tagger} {
		packages, err := fs.Sub(source, "src")
		if err == nil {
			err = os.CopyFS(dir, packages)
		}
		if err != nil {
			p.Close()
			return nil, fmt.Errorf("%s: %w", feature, err)
		}
	}
	return p, nil
}

// Close deletes the copy.
func (p *Python) Close() { _ = os.RemoveAll(p.dir) }

// Command returns a process that calls a module's function main. It is a part of the running command, so it gets that
// command's servers and token.
func (p *Python) Command(ctx context.Context, servers, module string, arguments ...string) *exec.Cmd {
	// Put the embedded sources first in sys.path: a starter project has a copy of the package without hone.tag.
	bootstrap := "import sys; sys.path.insert(0, sys.argv.pop(1)); from " + module + " import main; main()"
	program := child.Command(ctx, p.Interpreter, append([]string{"-c", bootstrap, p.dir}, arguments...)...)

	// Encoders that spin-wait for a CPU take twice as long on a shared machine.
	program.Env = append([]string{"OMP_WAIT_POLICY=PASSIVE"}, child.Environment("HONE_TOKEN*")...)
	program.Env = append(program.Env, "HONE_SERVER="+servers, "PYTHONDONTWRITEBYTECODE=1",
		"OPENBLAS_NUM_THREADS=1") // the matrices are small; encoders still use all CPUs
	program.Cancel = func() error { return program.Process.Signal(os.Interrupt) }
	program.WaitDelay = 5 * time.Second
	return program
}

// findPython finds a Python with the dependencies of hone.tag.
func findPython(ctx context.Context, feature string) (string, error) {
	candidates := mediareader.PythonCandidates()
	for _, candidate := range candidates {
		interpreter, err := exec.LookPath(candidate)
		if err == nil && child.Command(ctx, interpreter, "-c", "import numpy, scipy, PIL").Run() == nil {
			return interpreter, nil
		}
	}
	tried := humanize.List(candidates)
	return "", &loop.Error{
		Problem: feature + " needs Python 3.11 or newer with some packages, and tried " + tried,
		Remedy:  "pip install numpy scipy pillow torch transformers timm",
	}
}
