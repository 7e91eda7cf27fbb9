package embedded

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"hone/api"
	"hone/internal/filelock"
	"hone/loop"
	"hone/runner/project"
)

// This file lets commands use the project's server while another command keeps it up. That command locks a file
// with the server's URL, so one that a killed command has left means nothing.

const (
	// KeptFile is that of a command that still has the project's lock, but has finished its work.
	KeptFile = project.StateDir + "/kept"
	// servedFile is that of hone serve, which does not lock the project.
	servedFile = project.StateDir + "/served"
	// GuestDir has the lock, the log and the undelivered samples of a command that works beside a kept server.
	GuestDir = project.StateDir + "/guest"
)

// Announce writes a server's URL into a file, until withdraw is called. After a failure, other commands are refused.
func Announce(name, serverURL string) (withdraw func()) {
	file, err := os.Create(name)
	if err != nil {
		return func() {}
	}
	if _, err := file.WriteString(serverURL); err == nil {
		_ = filelock.Lock(file)
	}
	return func() { _ = errors.Join(os.Remove(name), file.Close()) }
}

// AnnounceServed announces a server if its data are those of a project.
func AnnounceServed(dataDir, serverURL string) (withdraw func()) {
	dataDir, _ = filepath.Abs(dataDir) // the server has opened it
	root := filepath.Dir(filepath.Dir(dataDir))
	if dataDir != filepath.Join(root, ServerDir) {
		return func() {}
	}
	return Announce(filepath.Join(root, servedFile), serverURL)
}

// LastingServer returns the URL of the project's server if another command keeps it up, and otherwise "".
func LastingServer() (serverURL string, isKept bool) {
	if serverURL := announced(project.InRoot(KeptFile)); serverURL != "" {
		return serverURL, true
	}
	return announced(project.InRoot(servedFile)), false
}

func announced(name string) string {
	file, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer file.Close()

	if !errors.Is(filelock.TryLock(file), filelock.ErrLocked) {
		return ""
	}
	serverURL, _ := io.ReadAll(file) // without it, the command is refused
	return string(serverURL)
}

// Connect returns a client of the project's server, which another command runs.
func Connect(serverURL string) (*api.Client, error) {
	if err := forgetToken(); err != nil {
		return nil, err
	}
	return clientOf(serverURL, ServerDir)
}

// LockAsGuest excludes other guests of a kept server, until the returned file is closed.
func LockAsGuest() (*os.File, error) {
	if err := os.MkdirAll(GuestDir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Open(GuestDir)
	if err == nil && errors.Is(filelock.TryLock(f), filelock.ErrLocked) {
		conflict := loop.Conflict("", "another hone make or hone night is using this folder: wait for it, or stop it with Ctrl-C")
		return nil, errors.Join(conflict, f.Close())
	}
	return f, err
}
