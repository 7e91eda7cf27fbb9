package embedded

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/coordinator/upkeep"
	"hone/internal/invalid"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/userdata/realimages"
	"hone/server"
)

const (
	// ServerDir has the data of the project's server.
	ServerDir = project.StateDir + "/server"
	// addressFile has the URL of that server, while a command that lasts is running it.
	addressFile = project.StateDir + "/address"

	// DefaultAddress is where other commands look for a server by default.
	DefaultAddress = "127.0.0.1:7070"
	// AnyFreePort is a loopback address whose port the system chooses.
	AnyFreePort = "127.0.0.1:0"

	// snapshotsKept is small, because every command that changes the project's data leaves a snapshot.
	snapshotsKept = 2
)

// DefaultAddressIsFree reports whether nothing listens at [DefaultAddress].
func DefaultAddressIsFree(ctx context.Context) bool {
	dialer := net.Dialer{Timeout: time.Second}
	probe, err := dialer.DialContext(ctx, "tcp", DefaultAddress)
	return err != nil || probe.Close() != nil
}

// PublishAddress lets other commands find the project's server. Without that, they wait for its end.
func PublishAddress(serverURL string) {
	_ = renameio.WriteFile(project.InRoot(addressFile), []byte(serverURL), 0o644)
}

// UnpublishAddress undoes [PublishAddress].
func UnpublishAddress() { _ = os.Remove(project.InRoot(addressFile)) }

// PublishedAddress returns the URL of the project's server, or "".
func PublishedAddress() string {
	serverURL, _ := os.ReadFile(project.InRoot(addressFile))
	return string(serverURL)
}

// Server is the project's running server.
type Server struct {
	URL    string
	Client *api.Client
	Stop   func()
}

// StartServer starts the project's server. Without options.Listen it prefers the default address, so that other hone
// commands find it without a flag.
func StartServer(ctx context.Context, options server.Options, fail context.CancelCauseFunc) (Server, error) {
	mayMove := options.Listen == ""
	if mayMove {
		options.Listen = AnyFreePort
		if DefaultAddressIsFree(ctx) {
			options.Listen = DefaultAddress
		}
	}

	if err := forgetToken(); err != nil {
		return Server{}, err
	}

	ready := make(chan string, 1)
	options.Dir = cmp.Or(options.Dir, project.InRoot(ServerDir))
	options.Project = true
	options.Maintenance = upkeep.DefaultMaintenance()
	options.Maintenance.SnapshotsKept = snapshotsKept
	options.Renders = reuse.Renders
	options.RealSets = realimages.Load
	options.Ready = func(url string) { ready <- url }
	stop := Background(ctx, "server", fail, func(ctx context.Context) error {
		err := server.Run(ctx, options)
		conflict, ok := invalid.As(err)
		if ok && conflict.Field == "--listen" && mayMove {
			options.Listen = AnyFreePort // another process took the port after the probe
			err = server.Run(ctx, options)
		}
		return err
	})

	select {
	case <-ctx.Done():
		stop()
		return Server{}, ctx.Err()
	case url := <-ready:
		client, err := clientOf(url, options.Dir)
		if err != nil {
			stop()
			return Server{}, err
		}
		return Server{URL: url, Client: client, Stop: stop}, nil
	}
}

// PurgeErasures collects garbage if an erasure awaits its purge. A project's server rarely runs at the time of the daily
// collection.
func PurgeErasures(ctx context.Context, client *api.Client) error {
	list, err := client.DeletionList(ctx)
	isPending := func(d api.Deletion) bool {
		return !d.Purged && (d.Kind == "samples" || d.Kind == "rows" || d.Kind == "assets")
	}
	if err == nil && slices.ContainsFunc(list.Deletions, isPending) {
		_, err = client.CollectLake(ctx, api.Collect{})
	}
	return err
}

// forgetToken unsets the user's token, which is for another server.
func forgetToken() error {
	return errors.Join(os.Unsetenv("HONE_TOKEN"), os.Unsetenv("HONE_TOKEN_FILE"))
}

// clientOf returns a client of the server whose data are in dir.
func clientOf(serverURL, dir string) (*api.Client, error) {
	if err := useTokenIn(dir); err != nil {
		return nil, err
	}
	client := api.FromEnv(serverURL)
	client.SetAuthor(api.DefaultAuthor())
	client.Patience = time.Minute
	return client, nil
}

// UseProjectToken makes clients use the embedded server's token. It has one only if --listen is not on loopback.
func UseProjectToken() error { return useTokenIn(project.InRoot(ServerDir)) }

func useTokenIn(dir string) error {
	if token, _ := filepath.Abs(server.OperatorTokenPath(dir)); project.Exists(token) {
		return os.Setenv("HONE_TOKEN_FILE", token)
	}
	return nil
}
