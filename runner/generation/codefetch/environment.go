package codefetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"hone/api/code"
	"hone/gpuworker/program/child"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/runner/project"
)

const (
	installTimeout = time.Hour
	// keptEnvironments is the number of installations that stay on disk without a user.
	keptEnvironments = 8
	// installedFile marks a finished installation. Its time is that of the last use.
	installedFile = "installed"
	maxLogTail    = 6 << 10
)

// environment is the folder in which an installation command has run, or runs.
type environment struct {
	dir   string
	users int // guarded by the host's lock
	// installing is a lock for which waiting can be cancelled.
	installing chan struct{}
}

func (e *environment) root() string { return filepath.Join(e.dir, "root") }

// install provides the result of the installation command in the generator's folder.
//
// The command runs in a folder that has only the files by which its result is identified, so a later version cannot
// get a copy of this one's code. If it fails there, it gets all files, and runs again after each edit.
func (f *fetched) install(ctx context.Context) error {
	all := f.manifest.Sent()
	files := lists.Filter(all, func(file code.InputFile) bool { return file.IsInstalled })
	if filetree.Exists(filepath.Join(f.environmentDir(all), installedFile)) {
		files = all
	}

	err := f.installWith(ctx, files)
	if err != nil && len(files) < len(all) && ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) {
		f.host.release(f.environment)
		err = f.installWith(ctx, all)
	}
	if err != nil {
		return err
	}
	return linkAdded(f.environment.root(), f.root)
}

func (f *fetched) environmentDir(files []code.InputFile) string {
	contents := lists.Map(files, func(file code.InputFile) string { return fmt.Sprint(file.Path, file.Digest) })
	key := project.DigestOfValues(f.Owner, f.Space, f.manifest.Install, f.projectIn(""), contents)
	return filepath.Join(f.host.dir, "environments", key)
}

func (f *fetched) installWith(ctx context.Context, files []code.InputFile) error {
	e := f.host.acquire(f.environmentDir(files))
	f.environment = e
	if !wait.Send(ctx, e.installing, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-e.installing }()

	marker := filepath.Join(e.dir, installedFile)
	if !filetree.Exists(marker) {
		f.host.log.Info("installing", "generator", f.Generator, "command", f.manifest.Install)
		dir := f.projectIn(e.root())
		if err := filetree.RemoveAll(e.dir); err != nil {
			return err
		}
		if err := f.host.write(ctx, dir, files); err != nil {
			return err
		}
		if err := runInstallation(ctx, f.manifest.Install, dir, filepath.Join(e.dir, "log")); err != nil {
			return errors.Join(err, filetree.RemoveAll(e.dir))
		}
	}
	return os.WriteFile(marker, []byte(f.Generator), 0o640)
}

// supervisor runs its argument, and kills the whole process group when its input closes: after the command, or if the
// worker dies.
const supervisor = `exec 3<&0 </dev/null; (read -r _ <&3; kill -s KILL 0) & exec /bin/sh -ec "$1" 3<&-`

func runInstallation(ctx context.Context, command, dir, logFile string) error {
	log, err := os.Create(logFile)
	if err != nil {
		return err
	}
	defer log.Close()

	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	cmd := child.Command(ctx, "/bin/sh", "-c", supervisor, "sh", command)
	cmd.Dir = dir
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// Package managers would install into the worker's own virtual environment.
	cmd.Env = slices.DeleteFunc(cmd.Env, func(variable string) bool { return strings.HasPrefix(variable, "VIRTUAL_ENV=") })
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	err = cmd.Run()
	if err == nil {
		return nil
	}

	start := max(0, filetree.StampAt(logFile).Size-maxLogTail)
	tail, _ := io.ReadAll(io.NewSectionReader(log, start, maxLogTail)) // the failure is reported without it
	return fmt.Errorf("the installation (%.200s) failed: %w\n%s", command, cmp.Or(ctx.Err(), err), strings.TrimSpace(string(tail)))
}

// linkAdded links the files and folders below from that are missing below to.
func linkAdded(from, to string) (err error) {
	for _, entry := range filetree.Entries(from) {
		source := filepath.Join(from, entry.Name())
		target := filepath.Join(to, entry.Name())
		switch {
		case entry.Name() == "__pycache__": // versions must not share bytecode
		case !filetree.Exists(target):
			err = os.Symlink(source, target)
		case entry.IsDir():
			err = linkAdded(source, target)
		case !filetree.HaveEqualContent(source, target): // such as a program that it has compiled for this machine
			err = os.Remove(target)
			if err == nil {
				err = filetree.Copy(source, target)
			}
		}
		if err != nil {
			return err
		}
	}
	return err
}

func (h *Host) acquire(dir string) *environment {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.environments[dir] == nil {
		h.environments[dir] = &environment{dir: dir, installing: make(chan struct{}, 1)}
	}
	h.environments[dir].users++
	return h.environments[dir]
}

// release ends the use of an environment, which may be nil, and removes the least recently used ones.
func (h *Host) release(e *environment) {
	if e == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()

	e.users--
	if e.users == 0 {
		delete(h.environments, e.dir)
	}

	parent := filepath.Dir(e.dir)
	dirs := lists.Map(filetree.Entries(parent), func(entry os.DirEntry) string { return filepath.Join(parent, entry.Name()) })
	idle := lists.Filter(dirs, func(dir string) bool { return h.environments[dir] == nil })
	lists.SortBy(idle, func(dir string) int64 { return filetree.StampAt(filepath.Join(dir, installedFile)).Modified })
	for _, dir := range idle[:max(0, len(idle)-keptEnvironments)] {
		_ = os.Remove(filepath.Join(dir, installedFile)) // first, so that a partly removed one is not used
		_ = filetree.RemoveAll(dir)                      // the next call tries again
	}
}
