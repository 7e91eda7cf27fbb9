package workspace

import (
	"context"
	"errors"
	"os"
	"time"

	"hone/api"
	"hone/internal/filelock"
	"hone/internal/wait"
	"hone/runner/generation/embedded"
	"hone/runner/project"
)

// Connection is the way to a project's server. Its zero value stands for the project's own server, not yet started.
type Connection struct {
	Client *api.Client
	// ServerURL is for the worker and for child processes. It may have a password.
	ServerURL string
	// SharedURL is the URL of --server without a password. It is "" for the project's own server.
	SharedURL string
	// IsGuest is set if a finished command keeps the server up, and the project locked.
	IsGuest bool
}

// IsEmbedded reports whether the server is the project's own.
func (c *Connection) IsEmbedded() bool { return c.SharedURL == "" }

// Connect returns the connection to the shared server of the options. It is zero if they name none.
func (o *Options) Connect(ctx context.Context) (Connection, error) {
	if o.Client == nil {
		return Connection{}, nil
	}
	if _, err := o.Client.Status(ctx); err != nil {
		return Connection{}, err
	}
	o.Client.Patience = time.Minute // the server has responded, so retry for longer if it is interrupted
	return Connection{Client: o.Client, ServerURL: o.ServerURL, SharedURL: o.Client.Servers.String()}, nil
}

// ConnectToLasting returns the connection to the project's own server while another command keeps that server up, as
// hone open does. Otherwise the connection is zero.
func ConnectToLasting() (Connection, error) {
	serverURL, isKept := embedded.LastingServer()
	if serverURL == "" {
		return Connection{}, nil
	}
	client, err := embedded.Connect(serverURL)
	return Connection{Client: client, ServerURL: serverURL, IsGuest: isKept}, err
}

// PollInterval is the pause between two looks at the project's lock, or at the server's state.
const PollInterval = 200 * time.Millisecond

// AwaitReaders waits a while if a short command such as hone status has the project's lock. Unlike a run, such a command
// publishes no address.
func AwaitReaders(ctx context.Context) {
	const patience = 30 * time.Second

	lock, err := os.Open(project.StateDir)
	if err != nil {
		return
	}
	defer lock.Close()

	deadline := time.Now().Add(patience)
	for errors.Is(filelock.TryLock(lock), filelock.ErrLocked) && embedded.PublishedAddress() == "" {
		if time.Now().After(deadline) || !wait.Sleep(ctx, PollInterval) {
			return
		}
	}
}
