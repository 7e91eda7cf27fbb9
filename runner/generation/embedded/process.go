package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filelock"
	"hone/internal/gitignore"
	"hone/internal/private"
	"hone/loop"
	"hone/python"
	"hone/runner/project"
)

// Lock creates the state folder, and excludes other runs from it until the returned file is closed.
func Lock(p *project.Project) (*os.File, error) {
	if err := private.MkdirAll(project.StateDir, private.ChosenGroup); err != nil {
		return nil, fmt.Errorf("%s must be writable: %w", p.Dir, err)
	}

	f, err := os.Open(project.StateDir)
	if err != nil {
		return nil, err
	}
	if errors.Is(filelock.TryLock(f), filelock.ErrLocked) {
		conflict := loop.Conflict("", "another hone run is using the folder %q, or another command such as hone night is: "+
			"wait for it, or stop it with Ctrl-C", p.Dir)
		return nil, errors.Join(conflict, f.Close())
	}

	UnpublishAddress() // a killed run leaves it

	gitignore.All(project.StateDir)
	project.CloseFolders()
	return f, nil
}

// PrepareEnvironment sets the variables that child processes inherit. They import this binary's own version of the
// Python package. If the binary was started by its path, as .venv/bin/hone, they use that environment's Python.
func PrepareEnvironment(binary string) error {
	return errors.Join(python.Write(pythonDir), ShareEnvironment(binary))
}

// pythonDir has the Python package for the project's commands.
const pythonDir = project.StateDir + "/python"

// ShareEnvironment is like [PrepareEnvironment], but leaves the package as it is, because another command is using it.
func ShareEnvironment(binary string) error {
	python, err := filepath.Abs(pythonDir)
	if err != nil {
		return err
	}
	dir := filepath.Dir(binary)
	if filepath.IsAbs(binary) && !slices.Contains(filepath.SplitList(os.Getenv("PATH")), dir) {
		err = prependPath("PATH", dir)
	}
	return errors.Join(err, prependPath("PYTHONPATH", python), os.Setenv("PYTHONUNBUFFERED", "1"))
}

// Background runs f in a goroutine until the returned function is called. If f returns before that, it calls fail
// with f's error or with a message that names the service.
func Background(
	ctx context.Context, name string, fail context.CancelCauseFunc, f func(context.Context) error,
) (stop func()) {
	// Only stop cancels f, so the services shut down in the order of the callers' deferred calls.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := f(ctx); ctx.Err() == nil {
			fail(cmp.Or(err, fmt.Errorf("the %s has stopped", name)))
		}
	}()

	return func() {
		cancel()
		<-done
	}
}
