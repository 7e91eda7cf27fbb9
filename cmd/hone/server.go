package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"hone/analytics"
	"hone/api"
	"hone/coordinator"
	"hone/coordinator/control"
	"hone/coordinator/replica"
	"hone/gate"
	"hone/gpuworker"
	"hone/ingest"
	"hone/internal/filelock"
	"hone/internal/flight"
	"hone/internal/lake"
	"hone/loop"
	"hone/program"
)

// serverOptions configure a server process.
type serverOptions struct {
	// dir is the data directory. One process at a time may use it.
	dir string
	// lake is the directory or bucket of the shared object store. It defaults to a subdirectory of dir.
	lake string
	// lakeCopies is the size limit, in bytes, of the cache of bucket objects in dir.
	lakeCopies int64

	peers  peerOptions
	listen string
	// flight is the Arrow Flight SQL address; "" disables it.
	flight string
	// insecureListen allows non-loopback addresses, although there is no authentication yet.
	insecureListen bool
	// hosts are additional host names that clients may use.
	hosts  []string
	logger *slog.Logger
	// memory is the memory budget in bytes; 0 means the machine's limit.
	memory int64
	// gates are the gate programs, each as NAME="CMD ...". programs configures how they run.
	gates    []string
	programs program.Options
	// ready is called with the server's URL once it can serve requests.
	ready func(url string)
}

// serve runs a coordinator with its lake, view and HTTP server until ctx ends or one of them fails. Components
// stop before their dependencies: HTTP and ingest, then the workers' socket, so that their work in progress can
// still be committed; then the coordinator; and last the view, which the coordinator reads.
func serve(ctx context.Context, o serverOptions) (err error) {
	listener, err := listenAt(ctx, "--listen", o.listen, o.insecureListen)
	if err != nil {
		return err
	}
	defer listener.Close()
	var flightListener net.Listener
	if o.flight != "" {
		if flightListener, err = listenAt(ctx, "--flight", o.flight, o.insecureListen); err != nil {
			return err
		}
		defer flightListener.Close()
	}
	hostCheck, err := o.hostCheck(listener.Addr())
	if err != nil {
		return err
	}
	begin := serveStarting(listener, 10*time.Second)
	defer begin()
	unlock, err := lockDir(o.dir)
	if err != nil {
		return err
	}
	defer unlock()
	if err := keepPrivate(o.dir); err != nil {
		o.logger.Warn("other users of this machine may be able to read the data directory", "data", o.dir, "error", err)
	}
	o.programs.Dir, o.programs.Logger = filepath.Join(o.dir, "programs"), o.logger
	allGates, stopGates, err := openGates(ctx, o.gates, o.programs)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopGates()) }()
	peers, err := o.peers.open(ctx, listener.Addr(), o.insecureListen)
	if err != nil {
		return err
	}
	if peers != nil {
		defer peers.Listener.Close()
	}
	cluster, err := o.peers.clusterToJoin(ctx, o.dir)
	if err != nil {
		return err
	}
	// The founding node has created the lake by now, even if it was only just started.
	if len(o.peers.join) > 0 {
		if err := requireLake(o.lake); err != nil {
			return err
		}
	}
	store, err := openLake(o.lake, o.dir, o.lakeCopies)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	url := "http://" + o.peers.advertised(listener.Addr())
	node, err := replica.New(replica.Options{
		Dir: raftDir(o.dir), Name: o.peers.node, Cluster: cluster, Join: urls(o.peers.join), Peers: peers,
		URL: url, Build: version(), DeadAfter: o.peers.deadAfter, Logger: o.logger,
	})
	if err != nil {
		return err
	}
	defer func() {
		if errors.Is(err, loop.ErrConflict) && node.Unborn() {
			// Remove Raft data created by a start with a missing flag; it would make the corrected command fail
			// too.
			err = errors.Join(err, os.RemoveAll(raftDir(o.dir)))
		}
	}()
	owns := store.Confirm
	if node.Founds() {
		owns = store.Claim
	}
	if err := owns(ctx, node.Cluster()); err != nil {
		return err
	}
	memory := budgetOf(o.memory)
	memory.heap()
	workers := new(workerSource)
	viewing := analytics.Options{Dir: filepath.Join(o.dir, "analytics"), Cluster: node.Cluster(), Catalogue: node, Parts: store, Machines: workers, Records: workers, Logger: o.logger}
	memory.view(&viewing)
	view, err := analytics.New(viewing)
	if err != nil {
		return err
	}
	current := currentView{view, node, store}
	stage := gates{gate.New(gate.Options{Lake: store, Gates: allGates})}
	coord := coordinator.New(coordinator.Options{
		Node: node, Gates: stage, Parts: store, Staging: store, Collection: store, Merger: store, View: current, Outcomes: view, Judges: view, Logger: o.logger, Build: version(),
	})
	workers.Coordinator = coord
	hub := gpuworker.NewHub(gpuworker.HubOptions{Cluster: node.Cluster(), Dispatcher: coord, Receiver: coord, Small: smallBundle, Logger: o.logger})
	taking := ingest.Options{Spaces: coord, Samples: current, Parts: outcomeParts{store, coord}, Log: coord, Logger: o.logger}
	memory.posts(&taking)
	intake := ingest.New(taking)

	mux := http.NewServeMux()
	routes := control.NewAPIWithin(mux, version(), memory.bodies())
	control.Register(routes, control.Options{
		Coordinator: coord, Gates: stage, Staging: store, Objects: store, Samples: current, Queries: queries{view},
		Logger: o.logger, Version: version(), Started: time.Now(),
	})
	intake.Register(routes)
	registerWorkers(mux, routes, hub)

	begin()
	return runInOrder(ctx,
		func(ctx context.Context) error {
			<-ctx.Done()
			transferLeadership(node)
			return nil
		},
		func(ctx context.Context) error {
			return serveHTTP(ctx, listener, control.Drain(hostCheck.Guard(control.Front(coord, mux))), func() {
				noLeader := time.AfterFunc(10*time.Second, func() { o.logger.Warn(leaderless(node)) })
				defer noLeader.Stop()
				select {
				case <-coord.Ready():
					o.ready(url)
				case <-ctx.Done():
				}
			})
		},
		func(ctx context.Context) error {
			if flightListener == nil {
				<-ctx.Done()
				return ctx.Err()
			}
			return flight.Serve(ctx, flightListener, flight.Options{Queries: flightQueries{view, coord}, Catalog: analytics.Catalog, Version: version(), Logger: o.logger})
		},
		func(ctx context.Context) error { return store.Keep(ctx, node.Cluster()) },
		func(ctx context.Context) error { return describeLake(ctx, coord, store, o.logger) },
		coordinator.PaceGarbage,
		intake.Run,
		hub.Run,
		coord.Run,
		view.Run,
	)
}

// leaderless explains why a node knows of no leader.
func leaderless(node *replica.Node) string {
	if node.Self().Role == "starting" {
		return "the node is still reading its log, or waiting for the cluster to admit it"
	}
	text := "no leader yet: a quorum (more than half of the nodes) must be running and connected"
	if cluster, err := node.Members(); err == nil && len(cluster.Members) > 0 {
		var names []string
		for _, m := range cluster.Members {
			names = append(names, m.Name)
		}
		text += " (" + strings.Join(names, ", ") + ")"
	}
	return text + "; if this node may have been removed, restart it with --join to find out"
}

// transferLeadership hands leadership to another node before shutdown, so that the cluster need not wait for an
// election timeout. If the transfer fails or is slow, the other nodes hold a normal election.
func transferLeadership(node *replica.Node) {
	if !node.Leading() {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = node.Transfer("") // fails if there is no other node
	}()
	select {
	case <-done:
	case <-time.After(transferTimeout):
	}
}

const transferTimeout = 2 * time.Second

// requireLake checks that the directory of a cluster's lake exists, so that a mistyped path does not create a new,
// empty lake.
func requireLake(at string) error {
	if at == "" || strings.HasPrefix(at, "s3://") {
		return nil
	}
	if _, err := os.Stat(at); errors.Is(err, fs.ErrNotExist) {
		return loop.NotFound("--lake", "%s does not exist: pass the lake that the cluster uses", at)
	}
	return nil
}

// openLake opens the lake given by --lake for the node whose data is in dir.
func openLake(at, dir string, copyLimit int64) (*lake.Lake, error) {
	if strings.HasPrefix(at, "s3://") {
		// The cache has its own directory, never that of an earlier local lake, because anything in it may be
		// evicted.
		return lake.Open(lake.Options{Dir: filepath.Join(dir, "lake-copies"), Bucket: at, CopyLimit: copyLimit})
	}
	return lake.Open(lake.Options{Dir: cmp.Or(at, filepath.Join(dir, "lake"))})
}

// smallBundle is the size limit for a bundle that is sent inline with its delivery, which is faster than syncing a
// file.
const smallBundle = 64 << 10

// runInOrder runs all parts until ctx ends or one returns. It then stops them in the given order, waiting for
// each.
func runInOrder(ctx context.Context, parts ...func(context.Context) error) error {
	first := make(chan struct{}, len(parts))
	type running struct {
		stop context.CancelFunc
		done chan error
	}
	started := make([]running, len(parts))
	// Start dependencies first.
	for i := len(parts) - 1; i >= 0; i-- {
		own, stop := context.WithCancel(context.WithoutCancel(ctx))
		started[i] = running{stop, make(chan error, 1)}
		go func() {
			started[i].done <- parts[i](own)
			first <- struct{}{}
		}()
	}
	select {
	case <-ctx.Done():
	case <-first:
	}
	var err error
	for _, p := range started {
		p.stop()
		if e := <-p.done; !errors.Is(e, context.Canceled) {
			err = errors.Join(err, e)
		}
	}
	return err
}

// shutdownGrace is how long requests may keep running after shutdown begins.
const shutdownGrace = 5 * time.Second

func serveHTTP(ctx context.Context, listener net.Listener, routes http.Handler, ready func()) error {
	// Cancel long polls at shutdown, so that they do not delay it.
	base, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	server := &http.Server{
		Handler:           routes,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		BaseContext:       func(net.Listener) context.Context { return base },
	}
	unused := newUnused()
	server.ConnState = unused.changed
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve: %w", err)
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		cancel()
		grace, done := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
		defer done()
		unused.close()
		if err := server.Shutdown(grace); err != nil {
			return errors.Join(server.Close())
		}
		return nil
	})
	group.Go(func() error { ready(); return nil })
	return group.Wait()
}

// unusedConns tracks connections that have not sent a request yet. Clients open more connections than they need,
// and Shutdown would wait five seconds for them.
type unusedConns struct {
	mu     sync.Mutex
	conns  map[net.Conn]struct{}
	closed bool
}

func newUnused() *unusedConns { return &unusedConns{conns: make(map[net.Conn]struct{})} }

// changed is the server's ConnState hook.
func (u *unusedConns) changed(conn net.Conn, to http.ConnState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case to != http.StateNew:
		delete(u.conns, conn)
	case u.closed:
		conn.Close()
	default:
		u.conns[conn] = struct{}{}
	}
}

func (u *unusedConns) close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = true
	for conn := range u.conns {
		conn.Close()
	}
}

// listenAt listens on the address given by a flag. There is no authentication, so it rejects non-loopback
// addresses unless insecure is set.
func listenAt(ctx context.Context, flag, address string, insecure bool) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, usage("%s %q is not HOST:PORT: %v", flag, address, err)
	}
	if ip := net.ParseIP(host); !insecure && host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return nil, usage("%s %s would give full access to anyone who can reach this machine, as there is no authentication yet; listen on 127.0.0.1, or pass --insecure-listen", flag, address)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, loop.Conflict(flag, "%s is in use, perhaps by another server; choose another address", address)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, err)
	}
	return listener, nil
}

// lockDir creates the directory and takes an exclusive lock on it.
func lockDir(dir string) (unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	file, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	if err := filelock.TryLock(file); err != nil {
		file.Close()
		if !errors.Is(err, filelock.ErrLocked) {
			return nil, &loop.Error{Field: "data", Problem: fmt.Sprintf("%s cannot be locked: %v", dir, err), Remedy: "choose a --data on a disk of this machine"}
		}
		return nil, loop.Conflict("data", "%s is in use by another process: stop that one, or choose another --data", dir)
	}
	return func() { file.Close() }, nil
}

// keepPrivate removes group and other permissions from an existing directory.
func keepPrivate(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return os.Chmod(dir, info.Mode()&^0o077)
}

// gates adapts the gate stage to the coordinator.
type gates struct{ *gate.Stage }

func (g gates) Judge(ctx context.Context, lookup func(string, int) (*loop.Definition, []string, error), epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error) {
	return g.Stage.Judge(ctx, lookup, epoch, deliveries)
}

// outcomeParts writes ingest's parts under the open epoch.
type outcomeParts struct {
	lake  *lake.Lake
	coord *coordinator.Coordinator
}

func (p outcomeParts) WriteOutcomes(ctx context.Context, space *loop.Space, posts []loop.PostRows) (loop.Object, error) {
	return p.lake.WriteOutcomes(ctx, p.coord.Epoch(), space, posts)
}

// currentView resolves samples after the view has caught up with this node's commits (read-your-writes). A client
// that has read a manifest can therefore fetch its samples and post outcomes for them immediately, even while the
// view is being rebuilt.
type currentView struct {
	*analytics.View
	node *replica.Node
	lake *lake.Lake
}

func (v currentView) Resolve(ctx context.Context, space, evalSet string, digests []loop.Digest) (map[loop.Digest]loop.Resolved, error) {
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, err
	}
	known, err := v.View.Resolve(ctx, space, evalSet, digests)
	if err != nil || len(known) == len(digests) {
		return known, err
	}
	unknown := slices.DeleteFunc(slices.Clone(digests), func(d loop.Digest) bool { _, ok := known[d]; return ok })
	withdrawn, err := coordinator.Withdrawn(ctx, v.node, v.lake.OpenObject, space, evalSet, unknown)
	maps.Copy(known, withdrawn)
	return known, err
}

func (v currentView) Placed(ctx context.Context, space, evalSet string, samples []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error) {
	return coordinator.ResolvePlaces(v.node, space, evalSet, samples, func(set string, own []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error) {
		return v.View.Placed(ctx, space, set, own)
	})
}

func (v currentView) Examples(ctx context.Context, space, evalSet string, examples []string) (map[string]loop.Resolved, bool, error) {
	set, version, err := coordinator.Imported(v.node, space, evalSet)
	if set == "" || err != nil {
		return nil, set != "", err
	}
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, true, err
	}
	known, err := v.View.Examples(ctx, space, set, version, examples)
	return known, true, err
}

func (v currentView) Locate(ctx context.Context, digests []loop.Digest) (map[loop.Digest]loop.Address, error) {
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, err
	}
	return v.View.Locate(ctx, digests)
}

// workerSource gives the view access to worker data. It is late-bound, because the view is created before the
// coordinator, which depends on it.
type workerSource struct{ *coordinator.Coordinator }

// flightQueries adapts the view to the Flight SQL server. Any node serves these queries from its local view.
type flightQueries struct {
	view  *analytics.View
	coord *coordinator.Coordinator
}

// since returns the minimum sequence that a query must see. On the leader that is the sequence at which its term
// began; otherwise a view that is being rebuilt would return partial results.
func (t flightQueries) since() uint64 {
	since, _ := t.coord.LeadsSince()
	return since
}

func (t flightQueries) Records(ctx context.Context, query string, parameters []byte, to io.Writer) error {
	return t.view.Records(ctx, query, parameters, t.since(), to)
}

func (t flightQueries) Shapes(ctx context.Context, queries []string) (columns, parameters []*arrow.Schema, err error) {
	return t.view.Shapes(ctx, queries, t.since())
}

// queries adapts the view to the HTTP API's SQL endpoint.
type queries struct{ *analytics.View }

func (q queries) Query(ctx context.Context, query string, atLeast uint64) (api.Table, error) {
	answer, err := q.View.Query(ctx, query, atLeast, 0)
	if held, ok := errors.AsType[*analytics.HeldError](err); ok && ctx.Err() == nil {
		return api.Table{}, api.NewProblem(http.StatusInsufficientStorage, held.Error()) // not retryable: a retry would wait in vain
	}
	if err != nil {
		return api.Table{}, err
	}
	table := api.Table{Columns: []string{}, Rows: answer.Rows, Sequence: answer.Sequence, Truncated: answer.Truncated}
	for _, c := range answer.Columns {
		table.Columns = append(table.Columns, c.Name)
	}
	return table, nil
}
