package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/runcmd/project"
	"hone/cli/runcmd/reuse"
	"hone/cli/runcmd/trainer"
	"hone/internal/filelock"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server"
)

// defaultAddress is where other commands look for a server by default.
const defaultAddress = "127.0.0.1:7070"

// anyFreePort is a loopback address whose port the system chooses.
const anyFreePort = "127.0.0.1:0"

// DefaultAddressIsFree reports whether nothing listens where commands look for a server by default.
func DefaultAddressIsFree(ctx context.Context) bool { return !isListening(ctx, defaultAddress) }

func isListening(ctx context.Context, address string) bool {
	dialer := net.Dialer{Timeout: time.Second}
	probe, err := dialer.DialContext(ctx, "tcp", address)
	return err == nil && probe.Close() == nil
}

// lock creates the state folder, and excludes other runs from it until the returned file is closed.
func (r *run) lock() (*os.File, error) {
	if err := os.MkdirAll(project.StateDir, 0o755); err != nil {
		return nil, fmt.Errorf("%s must be writable: %w", r.Dir, err)
	}

	f, err := os.Open(project.StateDir)
	if err != nil {
		return nil, err
	}
	if errors.Is(filelock.TryLock(f), filelock.ErrLocked) {
		conflict := loop.Conflict("", "another hone run is using %s, or a command such as hone open: wait for it, or stop it with Ctrl-C", r.Dir)
		return nil, errors.Join(conflict, f.Close())
	}

	_ = os.Remove(addressFile) // a killed run leaves it

	// Keep the state out of the user's Git repository.
	return f, os.WriteFile(filepath.Join(project.StateDir, ".gitignore"), []byte("*\n"), 0o644)
}

// prepareEnvironment sets the variables that child processes inherit. They import this binary's own version of the
// Python package. If the binary was started by its path, as .venv/bin/hone, they use that environment's Python.
func prepareEnvironment(binary string) error {
	var err error
	dir := filepath.Dir(binary)
	if filepath.IsAbs(binary) && !slices.Contains(filepath.SplitList(os.Getenv("PATH")), dir) {
		err = cmdutil.PrependPath("PATH", dir)
	}
	return errors.Join(err, cmdutil.ProvidePython(filepath.Join(project.StateDir, "python")),
		os.Setenv("PYTHONUNBUFFERED", "1"))
}

// background runs f in a goroutine until the returned function is called. If f returns before that, the whole run
// fails, with f's error or with a message that names the service.
func (r *run) background(ctx context.Context, name string, f func(context.Context) error) (stop func()) {
	// Only stop cancels f, so the services shut down in the order of the callers' deferred calls.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := f(ctx); ctx.Err() == nil {
			r.fail(cmp.Or(err, fmt.Errorf("the %s has stopped", name)))
		}
	}()

	return func() {
		cancel()
		<-done
	}
}

// startServer starts the embedded server, and points the client and child processes at it. Without --listen it prefers
// the default address, so that other hone commands find the server without a flag.
func (r *run) startServer(ctx context.Context) (stop func(), err error) {
	listen := r.listen
	if listen == "" {
		listen = anyFreePort
		if DefaultAddressIsFree(ctx) {
			listen = defaultAddress
		}
	}

	// The user's token is for another server.
	if err := errors.Join(os.Unsetenv("HONE_TOKEN"), os.Unsetenv("HONE_TOKEN_FILE")); err != nil {
		return nil, err
	}

	ready := make(chan string, 1)
	stop = r.background(ctx, "server", func(ctx context.Context) error {
		options := server.Options{
			Dir:     serverDir,
			Listen:  listen,
			Logger:  r.logger,
			Gates:   project.Assignments(r.Gates),
			PassEnv: r.passEnv,
			Project: true,
			Ready:   func(url string) { ready <- url },
		}
		err := server.Run(ctx, options)
		conflict, ok := invalid.As(err)
		if ok && conflict.Field == "--listen" && r.listen == "" {
			options.Listen = anyFreePort // another process took the port after the probe
			err = server.Run(ctx, options)
		}
		return err
	})

	select {
	case <-ctx.Done():
		stop()
		return nil, ctx.Err()
	case url := <-ready:
		err = useProjectToken()
		r.serverURL = url
		r.client = api.FromEnv(url)
		r.client.Patience = time.Minute
		return stop, err
	}
}

// useServer points child processes and the command's own clients at the run's server.
func (r *run) useServer(ctx context.Context) error {
	r.reuse = reuse.NewCache(r.Project, r.client, r.notef)
	r.trainer = &trainer.Runner{
		Project:    r.Project,
		Client:     r.client,
		Stderr:     r.stderr,
		PassEnv:    r.passEnv,
		External:   r.external,
		Parallel:   r.jobs > 1,
		IsLoopback: r.isEmbedded() && r.listen == "",
		Warn:       r.warnNow,
		AfterRound: r.warnOfFirstModel,
	}

	r.cli.Context = ctx
	return errors.Join(os.Setenv("HONE_SERVER", r.serverURL), r.cli.Set("server", r.serverURL))
}

// useProjectToken makes clients use the embedded server's token. It has one only if --listen is not on loopback.
func useProjectToken() error {
	if token, _ := filepath.Abs(server.OperatorTokenPath(serverDir)); project.Exists(token) {
		return os.Setenv("HONE_TOKEN_FILE", token)
	}
	return nil
}
