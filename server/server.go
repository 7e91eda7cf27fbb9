package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"hone/api"
	"hone/coordinator/upkeep"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
	"hone/internal/cleanup"
	"hone/internal/invalid"
	"hone/internal/private"
	"hone/server/httpapi"
	"hone/server/report"
)

// Options configure a server process.
type Options struct {
	// Dir is the data directory. One process at a time may use it.
	Dir string
	// Lake is the directory or bucket of the shared object store. It defaults to a subdirectory of Dir.
	Lake string
	// LakeCache is the size limit, in bytes, of the cache of bucket objects in Dir.
	LakeCache int64
	// CompactPacks compresses new packs of small samples, and names the others by their samples.
	CompactPacks bool
	// NoDirectUploads makes workers upload through the leader, even if they could reach the lake.
	NoDirectUploads bool
	// StagingLimit bounds the bytes of a campaign's staged and leased samples; 0 selects the default.
	StagingLimit int64
	// DigestRows is as in coordinator.Options.
	DigestRows int64

	// Maintenance schedules snapshots and garbage collection.
	Maintenance upkeep.Maintenance

	Peers PeerOptions
	// Listen is the address of the HTTP API.
	Listen string
	// Flight is the Arrow Flight SQL address; "" disables it.
	Flight string
	// InsecureListen serves non-loopback addresses without TLS and tokens.
	InsecureListen bool
	TLS            TLSOptions
	// AuditLog is the audit file of a secure server. It defaults to audit.jsonl in Dir.
	AuditLog string
	// Hosts are additional host names that clients may use.
	Hosts  []string
	Logger *slog.Logger
	// Memory is the memory budget in bytes; 0 means the machine's limit.
	Memory int64
	// Gates are the gate programs, each as NAME="CMD ...". Programs configures how they run.
	Gates    []string
	Programs program.Options
	// PassEnv lists the credentials that gate programs inherit even on a secure server.
	PassEnv []string
	// Project, Renders and RealSets are set if the server is that of one project: see [web.Options].
	Project  bool
	Renders  report.Renders
	RealSets report.RealSets
	// Ready is called with the server's URL once it can serve requests.
	Ready func(url string)
}

// Run runs a coordinator with its lake, view and HTTP server until ctx ends or one of them fails. Components
// stop before their dependencies: HTTP and ingest, then the workers' socket, so that their work in progress can
// still be committed; then the coordinator; and last the view, which the coordinator reads.
func Run(ctx context.Context, o Options) (err error) {
	o.Logger = httpapi.WithRequestIDs(o.Logger)
	wantsTLS, err := o.wantsTLS()
	if err != nil {
		return err
	}
	if o.AuditLog != "" && !wantsTLS {
		return invalid.Errorf("--audit-log", "a server without tokens cannot tell who sends a request").
			WithRemedy("add --secure")
	}

	// Take the addresses and the data directory.
	p := new(process)
	p.listener, err = listenAt(ctx, "--listen", o.Listen)
	if err != nil {
		return err
	}
	defer p.listener.Close()

	if o.Flight != "" {
		p.flightListener, err = listenAt(ctx, "--flight", o.Flight)
		if err != nil {
			return err
		}
		defer p.flightListener.Close()
	}

	p.hostCheck, err = o.hostCheck(p.listener.Addr())
	if err != nil {
		return err
	}
	unlock, err := LockDir(o.Dir)
	if err != nil {
		return err
	}
	defer unlock()

	if err := errors.Join(private.Close(o.Dir, private.Owner), private.Close(o.Lake, private.ChosenGroup)); err != nil {
		o.Logger.Warn("other users of this machine may be able to read the data directory or the lake", "error", err)
	}

	if wantsTLS {
		p.secure, err = o.openTLS(ctx, p.listener.Addr())
		if err != nil {
			return err
		}
	}

	// Start the gates. That may take minutes, so a temporary server responds meanwhile.
	p.stopStartingServer = serveStarting(p.listener, p.secure, 10*time.Second)
	defer p.stopStartingServer()

	// Gate programs may read from the server's API, through credentials that cannot change anything.
	p.self = selfClient(p.listener.Addr(), p.secure)
	o.Programs.Credentials = (*program.Credentials)(child.ForPrograms(p.self, o.PassEnv))
	o.Programs.Dir = filepath.Join(o.Dir, "programs")
	o.Programs.Logger = o.Logger
	allGates, stopGates, err := OpenGates(ctx, o.Gates, o.Programs)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, stopGates)
	return p.runNode(ctx, &o, allGates)
}

// runInOrder runs all components until ctx ends or one returns. It then stops them in the given order, waiting for
// each.
func runInOrder(ctx context.Context, components ...func(context.Context) error) error {
	anyDone := make(chan struct{}, len(components))
	type running struct {
		stop context.CancelFunc
		done chan error
	}
	started := make([]running, len(components))

	// Start dependencies first.
	for i, run := range slices.Backward(components) {
		componentCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
		started[i] = running{stop, make(chan error, 1)}
		go func() {
			started[i].done <- run(componentCtx)
			anyDone <- struct{}{}
		}()
	}

	select {
	case <-ctx.Done():
	case <-anyDone:
	}

	var err error
	for _, component := range started {
		component.stop()
		if componentErr := <-component.done; !errors.Is(componentErr, context.Canceled) {
			err = errors.Join(err, componentErr)
		}
	}
	return err
}

// loadWait is how long deliveries wait for a gate that has just begun to load. Small references load within it, which
// saves their workers a redelivery.
const loadWait = time.Second

// selfClient returns a client of this node's own API, through which its gates read datasets as a gate machine's do.
func selfClient(listener net.Addr, secure *nodeTLS) *api.Client {
	address := listener.String()
	if tcp, ok := listener.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		address = net.JoinHostPort("localhost", strconv.Itoa(tcp.Port))
	}

	// A request to this node must not go through a proxy from the environment.
	client := secure.client(address)
	if transport, ok := client.HTTP.Transport.(*http.Transport); ok {
		transport.Proxy = nil
	}
	return client
}
