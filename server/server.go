package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"hone/analytics"
	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/webhook"
	"hone/gate"
	"hone/gate/gatepool"
	"hone/gpuworker"
	"hone/ingest"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/lake"
	"hone/loop"
	"hone/media/description"
	"hone/program"
	"hone/program/child"
	"hone/report"
	"hone/server/alerts"
	"hone/server/buildinfo"
	"hone/server/experiments"
	"hone/server/flight"
	"hone/server/history"
	"hone/server/httpapi"
	"hone/server/httpapi/attention"
	"hone/server/httpapi/route"
	"hone/server/web"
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
	Maintenance coordinator.Maintenance
	// DefaultCollection is set if --gc-every is not, which leaves the interval to the data directory.
	DefaultCollection bool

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

	if err := restrictToOwner(o.Dir); err != nil {
		o.Logger.Warn("other users of this machine may be able to read the data directory", "data", o.Dir, "error", err)
	}

	// Without --gc-every, only a directory that was created with garbage collection on by default collects. The owner of
	// an older one may rely on restoring old snapshots, which need the garbage.
	directoryCollects, err := collectsByDefault(o.Dir)
	if err != nil {
		return err
	}
	if directoryCollects && o.DefaultCollection {
		o.Maintenance.CollectEvery = defaultCollectEvery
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
	o.Programs.Credentials = (*program.Credentials)(child.ReadOnly(p.self, o.PassEnv))
	o.Programs.Dir = filepath.Join(o.Dir, "programs")
	o.Programs.Logger = o.Logger
	allGates, stopGates, err := OpenGates(ctx, o.Gates, o.Programs)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, stopGates)
	return p.runNode(ctx, &o, allGates)
}

// process has a server's listeners and addresses, which the steps of [Run] share.
type process struct {
	listener, flightListener net.Listener
	hostCheck                *httpapi.OriginGuard
	secure                   *nodeTLS // nil without TLS
	// stopStartingServer stops the temporary server that responds with "still starting": see serveStarting.
	stopStartingServer func()
	// self is the server's client of its own API, and url its advertised address.
	self *api.Client
	url  string
}

// runNode opens the lake and the Raft node, checks that they belong to the same cluster, and serves until ctx ends.
func (p *process) runNode(ctx context.Context, o *Options, gates []gate.Gate) (err error) {
	peers, err := o.Peers.open(ctx, p.listener.Addr())
	if err != nil {
		return err
	}
	if peers != nil { // nil unless the node is clustered
		p.secure.securePeers(peers)
		defer peers.Listener.Close()
	}

	cluster, err := o.Peers.clusterToJoin(ctx, o.Dir, p.secure)
	if err != nil {
		return err
	}

	// The founding node has created the lake by now, even if it was only just started.
	if len(o.Peers.Join) > 0 {
		if err := RequireLake(o.Lake); err != nil {
			return err
		}
	}

	reserveFor(o).release() // the Raft log may share a full disk with the lake

	store, err := OpenLake(o.Lake, o.Dir, o.LakeCache)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, store.Close)

	p.url = p.secure.url(o.Peers.advertised(p.listener.Addr()))
	node, err := replica.New(replica.Options{
		Dir:       RaftDir(o.Dir),
		Name:      o.Peers.Node,
		Cluster:   cluster,
		Join:      urls(o.Peers.Join),
		Peers:     peers,
		URL:       p.url,
		Build:     buildinfo.Version(),
		DeadAfter: o.Peers.DeadAfter,
		Logger:    o.Logger,
		Hooks:     replica.Hooks{PeerAPI: p.secure.others()},

		RestartsOften: o.Project,
	})
	if err != nil {
		return err
	}

	defer func() {
		if errors.Is(err, loop.ErrConflict) && node.NeverJoined() {
			// For example, --join was forgotten: the node began a cluster of its own, and found that the lake belongs to
			// another. Remove its Raft data, which would make the corrected command fail too.
			err = errors.Join(err, os.RemoveAll(RaftDir(o.Dir)))
		}
	}()

	forwardPacks(store, node) // reads of a pack that an erasure has replaced go to its successor

	// A new cluster claims the lake. Any other node checks that the lake is its cluster's.
	checkOwner := store.CheckOwner
	if node.Bootstrapping() {
		checkOwner = store.Claim
	}
	if err := checkOwner(ctx, node.Cluster()); err != nil {
		return err
	}
	return p.serve(ctx, o, node, store, gates)
}

// serve connects the components of a node, and runs them until ctx ends or one of them fails.
func (p *process) serve(
	ctx context.Context, o *Options, node *replica.Node, store *lake.Lake, gates []gate.Gate,
) error {
	// The coordinator needs the analytics view and the gate pool, and both need the coordinator. So they come first, and
	// get late, which is filled in once the coordinator exists.
	memory := budgetOf(o.Memory)
	memory.limitHeap()

	late := new(lateCoordinator)
	viewOptions := analytics.Options{
		Dir:       filepath.Join(o.Dir, "analytics"),
		Cluster:   node.Cluster(),
		Catalogue: node,
		Parts:     store,
		Machines:  late,
		Records:   late,
		Scope:     late.scope,
		DiskSpace: func() (int64, int64) { return FreeSpace(o.Dir) },
		Logger:    o.Logger,
	}
	viewOptions.CompleteDigests = func(ctx context.Context) error { return late.CompleteAllDigests(ctx) }
	memory.configureView(&viewOptions)
	view, err := analytics.New(viewOptions)
	if err != nil {
		return err
	}
	current := currentView{view, node, store} // its lookups first wait for this node's commits

	// The gates are the quality checks of samples. The stage runs them on this node, and the pool adds the gate
	// machines, which are remote processes that run gates.
	compactPacks := chooseLakeForms(store, node.EncodingVersion, o.CompactPacks)
	stage := gate.New(gate.Options{
		Lake:       store,
		Gates:      gates,
		Memory:     memory.gateMemory(),
		References: gate.ServerReferences{Client: p.self},
		LoadWait:   loadWait,
	})
	defer stage.Close()
	pool := gatepool.New(gatepool.Options{
		Stage:        stage,
		Lake:         store,
		Leader:       late,
		CompactPacks: compactPacks,
		Authorise:    nameAuthoriser{}.Authorise,
		Cluster:      node.Cluster(),
		Logger:       o.Logger,
	})

	// The coordinator. It takes many narrow interfaces, most of which the lake (store) or the view implements.
	disk := &diskUsageCache{
		ctx:          ctx,
		dir:          o.Dir,
		lakeLocation: lakeLocation(o),
		lake:         store,
		logger:       o.Logger,
	}
	reserve := reserveFor(o)
	afterMaintenance := func() {
		_ = scrubLog(ctx, node, o.Dir) // followPurges retries, and reports a lasting failure
		disk.Invalidate()
	}
	coord := coordinator.New(coordinator.Options{
		Node:          node,
		Gates:         pool,
		GateRows:      view,
		Parts:         store,
		Staging:       store,
		Uploads:       store,
		StagingLimit:  o.StagingLimit,
		DigestRows:    o.DigestRows,
		Collection:    store,
		Merger:        store,
		View:          current,
		Outcomes:      view,
		Observations:  view,
		ModelFinder:   view,
		Assets:        view,
		Logger:        o.Logger,
		Build:         buildinfo.Version(),
		Auditor:       stage,
		Inspector:     description.InspectorOf(stage.Inspector()),
		Packs:         store,
		Marks:         store,
		Snapshots:     store,
		Maintenance:   o.Maintenance,
		OnMaintenance: afterMaintenance,
		Misses:        store.Misses,
		ReleaseSpace:  reserve.release,

		OmitsEndNotices: o.Project,
	})
	late.Coordinator = coord
	late.history = history.NewReader(queries{View: view, internal: true}.Query)

	// The two ways in which data arrives: samples through the workers' hub, and outcomes through ingestion.
	var uploads gpuworker.Uploads
	if !o.NoDirectUploads {
		uploads = coord
	}
	hub := gpuworker.NewHub(gpuworker.HubOptions{
		Uploads:    uploads,
		Cluster:    node.Cluster(),
		Dispatcher: coord,
		Receiver:   coord,
		Names:      nameAuthoriser{},
		Small:      smallBundle,
		Logger:     o.Logger,
	})

	ingestOptions := ingest.Options{
		ExpectsNewLevels: coord.ExpectsNewLevels,

		Spaces:  coord,
		Samples: current,
		Parts:   outcomeParts{store, coord},
		Log:     coord,
		Results: coord,
		Join:    replica.WithRequests, // attributes each post of a combined command to its request
		Logger:  o.Logger,
	}
	memory.configureIngest(&ingestOptions)
	intake := ingest.New(ingestOptions)

	// The HTTP API, and the web UI in front of it.
	mux := http.NewServeMux()
	requests := httpapi.NewRequestLog(o.Logger)
	guard := newGuard(coord, p.secure, o.Dir, o.AuditLog, o.Logger)
	operatorToken := newFirstToken(p.secure, coord, o.Dir, p.url, o.Logger)
	routes := httpapi.NewAPI(mux, buildinfo.Version(), memory.bodyMemory(), guard.Authorise)

	attentionItems := attention.NewSource(route.NewServer(route.Options{
		Coordinator: coord,
		Gates:       pool,
		Samples:     current,
		Problems:    nodeProblems(view, disk, coord),
		Logger:      o.Logger,
	}))
	webhooks := webhook.New(webhook.Options{Leader: coord, Log: node, Items: attentionItems.List, Logger: o.Logger})

	judge := experiments.NewJudge(node, queries{View: view}, o.Logger)
	routeOptions := httpapi.Options{
		Webhooks:       webhooks,
		Coordinator:    coord,
		Gates:          pool,
		Staging:        store,
		Objects:        store,
		Samples:        current,
		Queries:        queries{View: view},
		TrustedQueries: queries{View: view, internal: true},
		Judge:          judge,
		History:        late.history,
		Descriptions:   description.InspectorOf(stage.Inspector()),
		Assets:         assetStore{view, store},
		Logger:         o.Logger,
		Version:        buildinfo.Version(),
		Started:        time.Now(),
		CA:             p.secure.caFile(),
		Responses:      requests.Responses,
		Refusals:       guard.Refusals,
		Disk:           disk.Usage,
		Problems:       nodeProblems(view, disk, coord),
	}
	httpapi.Register(routes, routeOptions)
	guard.Register(routes)
	intake.Register(routes)
	RegisterWorkers(routes, hub)
	RegisterGateMachines(routes, pool)
	monitor := alerts.New(alerts.Options{
		Leader:  coord,
		Log:     node,
		Sources: alertSources(route.NewServer(routeOptions), description.InspectorOf(stage.Inspector()), o),
		Logger:  o.Logger,
	})
	ui := web.New(web.Options{
		API:      httpapi.RouteToLeader(coord, p.secure.clientConfig(), mux),
		Logger:   o.Logger,
		Project:  o.Project,
		Renders:  o.Renders,
		RealSets: o.RealSets,
	})

	// A request passes the log, Drain, the TLS check, the Host and Origin check, the barrier of a restore and access
	// control, in that order.
	barrier := newRestoreBarrier(coord, o.Logger)
	handler := requests.Wrap(httpapi.Drain(p.secure.guard(p.hostCheck.Wrap(barrier.wrap(guard.Filter(ui))))))

	p.stopStartingServer()

	// The components stop in this order, so the leadership moves while everything else still runs. One that returns
	// stops them all, so one with nothing to do waits for its context.
	return runInOrder(ctx,
		func(ctx context.Context) error {
			<-ctx.Done()
			transferLeadership(node)
			return nil
		},
		func(ctx context.Context) error {
			return RunHTTP(ctx, p.secure.httpListener(p.listener), handler, func() {
				p.reportReady(ctx, o, node, coord, barrier, operatorToken)
			})
		},
		reserve.keep,
		func(ctx context.Context) error {
			if p.flightListener == nil || !wait.For(ctx, barrier.lifted) {
				<-ctx.Done()
				return ctx.Err()
			}

			return flight.Serve(ctx, p.secure.flightListener(p.flightListener), flight.Options{
				Queries: flightQueries{view, coord},
				Admit:   guard.AdmitReader,
				Catalog: analytics.Catalog,
				Version: buildinfo.Version(),
				Logger:  o.Logger,
			})
		},
		func(ctx context.Context) error { return store.WatchOwnership(ctx, node.Cluster()) },
		// The lake's tables.sql, with which it can be queried without a server.
		func(ctx context.Context) error { return maintainTablesSQL(ctx, coord, store, o.Logger) },
		func(ctx context.Context) error {
			return followDeletions(ctx, nodeDeletionPoll, localDeletions(node), stage, store, o.Logger)
		},
		func(ctx context.Context) error { return followPurges(ctx, node, o.Dir, o.Logger) },
		func(ctx context.Context) error { return barrier.run(ctx, routeOptions) },
		func(ctx context.Context) error { return httpapi.ExpireVersions(ctx, routeOptions) },
		// The addresses and CA pins in the data directory's operator token.
		func(ctx context.Context) error { return p.secure.keepOperatorToken(ctx, o.Dir, node, o.Logger) },
		// Each owner's copy of the view.
		func(ctx context.Context) error { return prepareScopes(ctx, node, view) },
		operatorToken.run,
		guard.Run,
		webhooks.Run,
		judge.Run,
		monitor.Run,
		coordinator.TuneGC,
		intake.Run,
		hub.Run,
		coord.Run,
		view.Run,
	)
}

// reportReady calls Options.Ready once the node can serve requests, and warns if it finds no leader meanwhile.
func (p *process) reportReady(
	ctx context.Context, o *Options, node *replica.Node, coord *coordinator.Coordinator, barrier *restoreBarrier,
	operatorToken *firstToken,
) {
	noLeader := time.AfterFunc(10*time.Second, func() { o.Logger.Warn(noLeaderMessage(node)) })
	defer noLeader.Stop()
	if !wait.For(ctx, coord.Ready()) {
		return
	}

	noLeader.Stop()
	if wait.For(ctx, barrier.lifted) {
		operatorToken.wait(ctx)
		o.Ready(p.url)
	}
}

// noLeaderMessage explains why a node knows of no leader.
func noLeaderMessage(node *replica.Node) string {
	if node.Self().Role == "starting" {
		return "the node is still reading its log, or waiting for the cluster to admit it"
	}
	text := "no leader yet: a quorum (more than half of the nodes) must be running and connected"
	if cluster, err := node.Members(); err == nil && len(cluster.Members) > 0 {
		names := lists.Map(cluster.Members, func(m api.Member) string { return m.Name })
		text += " (" + humanize.List(names) + ")"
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
		_ = node.Transfer(context.Background(), "") // fails if there is no other node
	}()
	select {
	case <-done:
	case <-time.After(transferTimeout):
	}
}

// transferTimeout is how long a shutdown waits for the transfer of leadership.
const transferTimeout = 2 * time.Second

// smallBundle is the size limit for a bundle (the tar of a unit's samples) that a worker sends inline with its
// delivery, which is faster than syncing a file.
const smallBundle = 64 << 10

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
