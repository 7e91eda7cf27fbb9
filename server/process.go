package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"hone/analytics"
	"hone/api"
	"hone/coordinator"
	"hone/coordinator/gate"
	"hone/coordinator/gate/gatepool"
	"hone/coordinator/replica"
	"hone/coordinator/schedule"
	"hone/coordinator/webhook"
	"hone/dataset/lake"
	"hone/gpuworker"
	"hone/ingest"
	"hone/internal/cleanup"
	"hone/internal/gcpacing"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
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

// process has a server's listeners and addresses, which the steps of [Run] share.
type process struct {
	listener, flightListener net.Listener
	hostCheck                *httpapi.OriginGuard
	secure                   *nodeTLS // nil without TLS
	// isSingleUser is set if the listeners accept only the server's own user, and root.
	isSingleUser bool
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
	if p.secure == nil && !o.InsecureListen {
		p.excludeOtherUsers(peers, o.Logger)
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
		TrustsClock:   o.Project,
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
	memory.limitMediaReaders()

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
	viewOptions.CompleteDigests = func(ctx context.Context) error { return late.Publisher().CompleteAllDigests(ctx) }
	memory.configureView(&viewOptions)
	view, err := analytics.New(viewOptions)
	if err != nil {
		return err
	}
	current := currentView{view, node, store} // its lookups first wait for this node's commits

	// The gates are the quality checks of samples. The stage runs them on this node, and the pool adds the gate
	// machines, which are remote processes that run gates.
	store.SetCompactPacks(o.CompactPacks)
	stage := gate.New(gate.Options{
		Lake:       store,
		Gates:      gates,
		Memory:     memory.gateMemory(),
		References: gate.ServerReferences{Client: p.self},
		LoadWait:   loadWait,
	})
	defer stage.Close()
	stage.Inspector().Archive = newArchive(o)
	pool := gatepool.New(gatepool.Options{
		Stage:        stage,
		Lake:         store,
		Leader:       late,
		CompactPacks: o.CompactPacks,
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
	tables := newLakeTables(node, late, view, store, o)
	afterMaintenance := func() {
		tables.afterMaintenance(ctx)
		_ = scrubLog(ctx, node, o.Dir) // followPurges retries, and reports a lasting failure
		disk.Invalidate()
	}
	coord := coordinator.New(coordinator.Options{
		Node:           node,
		Gates:          pool,
		GateRows:       view,
		Parts:          store,
		Staging:        store,
		Uploads:        store,
		StagingLimit:   o.StagingLimit,
		Schedule:       schedule.Options{MaxUnitBytes: uint64(store.MaxUnitBytes())},
		DigestRows:     o.DigestRows,
		Collection:     store,
		Merger:         store,
		View:           current,
		Outcomes:       view,
		Observations:   view,
		ModelFinder:    view,
		Assets:         view,
		Generators:     view,
		Logger:         o.Logger,
		Build:          buildinfo.Version(),
		Auditor:        stage,
		Inspector:      stage.Inspector(),
		Packs:          store,
		Marks:          store,
		Snapshots:      store.PeriodicSnapshots(),
		SavedSnapshots: store.SavedSnapshots(),
		Maintenance:    o.Maintenance,
		OnMaintenance:  afterMaintenance,
		Misses:         store.Misses,
		ReleaseSpace:   reserve.release,

		OmitsEndNotices: o.Project,
	})
	late.Coordinator = coord
	late.history = history.NewReader(history.Options{
		Query:      queries{View: view, internal: true}.Query,
		Scan:       queries{View: view}.Scan,
		CacheBytes: memory.historyMemory(),
	})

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

	// reader serves the components that exist before the routes do.
	reader := route.NewServer(route.Options{
		Coordinator:    coord,
		Gates:          pool,
		Samples:        current,
		TrustedQueries: queries{View: view, internal: true},
		Problems:       nodeProblems(view, disk, coord),
		Logger:         o.Logger,
	})

	ingestOptions := ingest.Options{
		AdmitRealData:    reader.AdmitRealData,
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
	guard := newGuard(coord, store, p.secure, o.Dir, o.AuditLog, o.Logger)
	guard.SingleUser = p.isSingleUser
	operatorToken := newFirstToken(p.secure, coord, o.Dir, p.url, o.Logger)
	routes := httpapi.NewAPI(mux, buildinfo.Version(), memory.bodyMemory(), guard.Authorise)

	attentionItems := attention.NewSource(reader)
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
		Descriptions:   stage.Inspector(),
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
		Sources: alertSources(route.NewServer(routeOptions), stage.Inspector(), o),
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
				Queries: flightQueries{view, coord, p.self},
				Admit:   guard.AdmitReader,
				Catalog: analytics.Catalog,
				Version: buildinfo.Version(),
				Logger:  o.Logger,
			})
		},
		func(ctx context.Context) error { return store.WatchOwnership(ctx, node.Cluster()) },
		// The lake's tables.sql, with which it can be queried without a server.
		tables.run,
		func(ctx context.Context) error {
			return followDeletions(ctx, nodeDeletionPoll, localDeletions(node), stage, store, o.Logger)
		},
		func(ctx context.Context) error { return keepDescriptions(ctx, node, stage.Inspector().Archive) },
		func(ctx context.Context) error { return followPurges(ctx, node, o.Dir, o.Logger) },
		func(ctx context.Context) error { return barrier.run(ctx, routeOptions) },
		func(ctx context.Context) error { return expireVersions(ctx, node, routeOptions, o.Logger) },
		// The addresses and CA pins in the data directory's operator token.
		func(ctx context.Context) error { return p.secure.keepOperatorToken(ctx, o.Dir, node, o.Logger) },
		// Each owner's copy of the view.
		func(ctx context.Context) error { return prepareScopes(ctx, node, view) },
		operatorToken.run,
		guard.Run,
		webhooks.Run,
		judge.Run,
		monitor.Run,
		func(ctx context.Context) error { return gcpacing.Run(ctx, maxGarbage(o)) },
		intake.Run,
		hub.Run,
		func(ctx context.Context) error {
			<-ctx.Done()
			storeLastSnapshot(ctx, coord, o.Logger)
			return nil
		},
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

// storeLastSnapshot lets a server without a successor leave a current snapshot in the lake. ctx has ended.
func storeLastSnapshot(ctx context.Context, coord *coordinator.Coordinator, logger *slog.Logger) {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	if err := coord.Upkeep().StoreLastSnapshot(ctx); err != nil {
		logger.Warn("the lake's newest snapshot lacks the latest changes", "error", err)
	}
}

// transferTimeout is how long a shutdown waits for the transfer of leadership.
const transferTimeout = 2 * time.Second

// smallBundle is the size limit for a bundle (the tar of a unit's samples) that a worker sends inline with its
// delivery, which is faster than syncing a file.
const smallBundle = 64 << 10
