package cmdutil

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/flags"
	"hone/loop"
	"hone/runner/generation/request"
)

// NewClient returns a client for the servers on the command line. It gives up quickly on a single unreachable server,
// but waits long enough for a cluster to elect a leader.
func NewClient(cmd *cli.Command) *api.Client {
	client := flags.Client(cmd)
	client.SetAuthor(AuditInfo(cmd).Author)

	// Patience limits the retries after a failed connection, and Election the wait for a leader. With several servers
	// (Turn lists them), a failed connection may mean that the leader has just died.
	client.Patience = 2 * time.Second
	client.Election = 10 * time.Second
	if len(client.Servers.Turn()) > 1 {
		client.Patience = client.Election
	}

	// Labelled is called for each stale response, and Waiting while the client retries.
	client.Stale = cmd.Bool("stale")
	var once sync.Once
	client.Labelled = func(sequence string) {
		once.Do(func() {
			Notef(cmd, "stale: read from one node's local state, up to its change number %s", sequence)
		})
	}
	client.Waiting = warnWaiting(cmd.ErrWriter)
	return client
}

// NamesServer reports whether a flag, a variable or a token says which server to use.
func NamesServer(cmd *cli.Command) bool {
	// A token can list its cluster's servers, which then replace the default address.
	defaultServers := api.New("").Servers.String()
	return flags.Servers(cmd) != "" || flags.Client(cmd).Servers.String() != defaultServers
}

// warnWaiting returns a callback that prints one warning per outage. It stays silent for the first seconds, which
// is enough for an election.
func warnWaiting(w io.Writer) func(error) {
	var mu sync.Mutex
	var outageStart, lastFailure time.Time
	warned := false
	return func(err error) {
		mu.Lock()
		defer mu.Unlock()

		now := time.Now()

		// The callback hears only of failures, so a long pause between two of them is taken to start a new outage.
		if now.Sub(lastFailure) > 5*time.Minute { // one attempt may take two minutes
			outageStart = now
			warned = false
		}

		lastFailure = now
		if !warned && now.Sub(outageStart) > 3*time.Second {
			warned = true
			fmt.Fprintf(w, "still waiting for a response: %v\n", err)
		}
	}
}

// RetryingClient returns a client for long-running commands, which retries for a minute so that it survives a
// server restart.
func RetryingClient(cmd *cli.Command) *api.Client {
	client := NewClient(cmd)
	client.Patience = time.Minute
	return client
}

// FetchSpace fetches a version of a space from the server; 0 is the latest.
func FetchSpace(
	ctx context.Context, cmd *cli.Command, client *api.Client, name string, version int,
) (*loop.Space, error) {
	return request.FetchSpace(ctx, client, name, version)
}

// SequenceMeaning defines the word sequence, in output that has one.
const SequenceMeaning = "the number of a change on the server"

// Sequence formats a sequence as the value of a field.
func Sequence(sequence uint64) string { return Digits(sequence) + " (" + SequenceMeaning + ")" }
