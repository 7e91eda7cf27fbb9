package gpuworker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"hone/api/leadersocket"
	"hone/gpuworker/wire"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file is the worker's end of its connection. The agent is the worker's process, and the hub is the leader's end.
// The agent sends a hello, and the hub a welcome; the hub then sends definitions of rounds, leases, and replies to
// deliveries. A unit is busy while it is generated, and spooled while its bundle waits on disk for a verdict.

// maxDefinition limits the total size of a definition's chunks.
const maxDefinition = 256 << 20

// link is one connection as the agent sees it.
type link struct {
	agent  *Agent
	server string
	socket *socket
	// generators are those of the hello.
	generators map[string]Generator
	// The agent's lock guards welcomed and credit, the number of units requested but not yet leased.
	welcomed bool
	credit   int
	// maxInline is the maximum size in bytes of a bundle that is sent over this connection, with its delivery.
	maxInline int
	// cluster is the ID of the hub's cluster.
	cluster string
	// direct reports that bundles may be uploaded directly into the lake. targets holds, by unit ID, the channel of
	// each upload that waits for its target.
	direct  bool
	targets sync.Map
	// takesReports is set if the hub has asked for them, and reportedDisk is the latest. The agent's lock guards both.
	takesReports bool
	reportedDisk wire.Disk

	// expanders holds the rounds whose definitions the hub has sent.
	expanders   roundCache[*expander]
	chunks      []byte   // chunks of the definition being received
	chunksRound roundKey // the round that chunks belongs to
}

// expander turns the units of a round into work. A lease names only a range of indices; the scenario and the seed of
// each sample are derived here, from the round's definition.
type expander struct {
	definition loop.Definition
	once       sync.Once
	sampler    *space.Sampler
	err        error
	// health tracks the round's recent sample failures on this worker.
	health generatorHealth
	// warnUnframed limits the camera's warnings to one per round.
	warnUnframed sync.Once
	// hasNothingToReuse is set once the server has said so of the round.
	hasNothingToReuse atomic.Bool
}

// work expands a unit into its samples. The first call builds the round's sampler.
func (e *expander) work(u loop.Unit) (Work, error) {
	e.once.Do(func() { e.sampler, e.err = space.NewSampler(&e.definition.Space, &e.definition.Round) })
	if e.err != nil {
		return Work{}, fmt.Errorf("round %d of %s: %w", u.Round, u.Campaign, e.err)
	}

	w := Work{
		Unit:     u,
		Space:    &e.definition.Space,
		Seed:     e.definition.Seed,
		Settings: e.definition.Settings,
		Samples:  make([]Sample, u.Count),
	}

	if component := e.definition.Round.Find(u.Domain, u.Component); component != nil {
		w.Block = space.BlockOf(&e.definition.Round, component)
	}

	w.Offset = e.definition.Earlier
	for _, component := range e.definition.Round.Components {
		if component.Domain == u.Domain && component.Number == u.Component {
			break
		}
		w.Offset += component.Quota
	}

	for i := range w.Samples {
		name := u.Name(i)
		scenario, err := e.sampler.Scenario(name.Domain, name.Component, name.Index)
		if err != nil {
			return Work{}, fmt.Errorf("sample %s: %w", name.Key(), err)
		}
		w.Samples[i] = Sample{Name: name, Scenario: scenario, Seed: sample.SampleSeed(e.definition.Seed, name)}
	}
	return w, nil
}

// warnInterval is the interval between warnings that no server is reachable.
const warnInterval = time.Minute

// maxReconnect caps the reconnect backoff. A new leader waits only two seconds for the previous leader's
// workers to announce their units (C2).
const maxReconnect = time.Second

// stayConnected reconnects until the agent stops.
func (a *Agent) stayConnected() {
	backoff := wait.Backoff{Min: a.o.MinBackoff, Max: min(a.o.MaxBackoff, maxReconnect)}
	var lastWarning time.Time // rate-limits warnings by time, since each attempt may fail differently
	for {
		start := time.Now()
		err := a.connect()
		if f, ok := errors.AsType[*wire.Fault](err); ok && f.Final {
			a.endRun(fmt.Errorf("%s refuses this worker: %w", a.client.Servers,
				&loop.Error{Field: f.Field, Problem: f.Problem, Remedy: f.Remedy}))
			return
		}

		if errors.Is(err, leadersocket.ErrRejected) {
			a.endRun(err) // ends runCtx
		}
		if a.runCtx.Err() != nil {
			return
		}
		if errors.Is(err, errNewGenerators) {
			continue
		}
		if time.Since(start) > maxReconnect || errors.Is(err, leadersocket.ErrLeaderChanged) {
			backoff.Reset() // the connection was healthy, or the new leader is known
			lastWarning = time.Time{}
		}

		level := slog.LevelInfo
		if time.Since(lastWarning) >= warnInterval {
			level = slog.LevelWarn
			lastWarning = time.Now()
		}

		a.o.Logger.Log(a.runCtx, level,
			"not connected; trying again", "server", a.client.Servers.String(), "error", err)
		if !backoff.Wait(a.runCtx) {
			return
		}
	}
}

// connect runs one connection until it closes, and returns the cause.
func (a *Agent) connect() error {
	dialer := leadersocket.Dialer{
		Client:         a.client,
		Transport:      a.o.Transport,
		Path:           "/v1/workers",
		Subprotocol:    Subprotocol,
		SilenceTimeout: a.o.Silence,
		Wrap:           func(conn net.Conn) net.Conn { return &stream{Conn: conn} },
	}
	dialed, err := dialer.Dial(a.runCtx)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer dialed.Release()

	intervals := timingOf(0, a.o.PingEvery, a.o.PongWithin, a.o.WriteWithin) // only the hub sends heartbeats
	l := &link{
		agent:  a,
		server: dialed.Server,
		socket: newSocket(dialed.Conn, intervals, func(write func()) { go write() }),
	}
	l.socket.onRead = dialed.Watch.Heard

	// Each "defer context.AfterFunc(…)()" arms its callback now, and disarms it on return.
	//
	// A server that ignores the close handshake must not prolong shutdown beyond Grace.
	defer context.AfterFunc(a.graceCtx, func() { _ = dialed.Conn.Close() })()
	defer func() { <-l.socket.closed }()
	// The dialer cancels its context when the agent stops, or when another node has become the leader.
	defer context.AfterFunc(dialed.Context, func() { l.socket.end(context.Cause(dialed.Context)) })()

	// From here on, units are returned over this link: each is listed in its hello or leased over it.
	a.mu.Lock()
	a.link = l
	l.generators = a.generators
	l.socket.post(wire.Frame{Hello: a.hello(a.spool.instance)})
	a.mu.Unlock()

	err = l.listen()
	l.socket.end(err)

	a.mu.Lock()
	a.link = nil
	a.broadcast()
	a.mu.Unlock()

	if !errors.Is(context.Cause(l.socket.ctx), errNewGenerators) {
		a.client.Servers.Failed(l.server)
	}

	// A fault is the hub's own reason for closing the connection, and says more than the socket's cause.
	if _, ok := errors.AsType[*wire.Fault](err); ok {
		return err
	}
	return context.Cause(l.socket.ctx)
}

// listen handles the hub's frames until the connection ends or a frame is invalid.
func (l *link) listen() error {
	for {
		f, err := l.socket.read(wire.MaxFrame)
		if err != nil {
			return err
		}

		switch {
		case f.Welcome != nil:
			l.handleWelcome(f.Welcome)
		case f.Definition != nil:
			err = l.handleDefinition(f.Definition)
		case f.Lease != nil:
			err = l.handleLeases(f.Lease.Leases)
		case f.Staged != nil:
			err = l.handleReplies(f.Staged, replyStaged)
		case f.Committed != nil:
			err = l.handleReplies(f.Committed, replyCommitted)
		case f.Again != nil:
			err = l.handleReplies(f.Again, replyAgain)
		case f.Refused != nil:
			err = l.handleReplies(f.Refused, replyRefused)
		case f.Later != nil:
			err = l.handleReplies(f.Later, replyLater)
		case f.Target != nil:
			l.handleTarget(f.Target)
		case f.Bye != nil:
			l.agent.o.Logger.Info("the server is stopping")
		case f.Error != nil:
			err = f.Error
		default:
			err = &loop.Error{Problem: "a frame that a hub does not send"}
		}

		if err != nil {
			return err
		}
	}
}

// handleWelcome records what the hub offers, and sends what could not be sent without a connection.
func (l *link) handleWelcome(greeting *wire.Greeting) {
	a := l.agent
	a.mu.Lock()
	defer a.mu.Unlock()

	l.welcomed = true
	l.maxInline = greeting.MaxInline
	l.cluster = greeting.Cluster
	l.direct = greeting.Direct && !a.customStage
	l.takesReports = greeting.Reports
	a.reportDisk()
	a.sendMeters()
	l.sendGPUs()
	a.o.Logger.Info("connected", "server", l.server, "holds", len(a.spooled)+len(a.busy))
	if a.draining {
		l.socket.post(wire.Frame{Drain: new(struct{})})
	}

	a.broadcast()
	a.sendCredits()
}

// handleDefinition collects the chunks of a round's definition, and decodes it after the last.
func (l *link) handleDefinition(d *wire.Definition) error {
	key := roundKey{d.Campaign, d.Round}
	if len(l.chunks) > 0 && key != l.chunksRound {
		return invalid.Errorf("definition", "pieces of two definitions are mixed")
	}

	l.chunksRound = key
	l.chunks = append(l.chunks, d.JSON...)
	if len(l.chunks) > maxDefinition {
		return invalid.Errorf("definition", "more than %d bytes", maxDefinition)
	}
	if !d.Last {
		return nil
	}

	e := new(expander)
	if err := json.Unmarshal(l.chunks, &e.definition); err != nil {
		return fmt.Errorf("definition of %s round %d: %w", key.campaign, key.round, err)
	}

	l.chunks = nil
	if e.definition.Campaign != key.campaign || e.definition.Round.Number != key.round {
		return invalid.Errorf("definition", "round %d of %q came as round %d of %q",
			e.definition.Round.Number, wire.Clip(e.definition.Campaign), key.round, wire.Clip(key.campaign))
	}
	l.expanders.put(key, e)
	return nil
}

// handleLeases accepts incoming leases, and reports those that the worker cannot take as failed.
func (l *link) handleLeases(leases []wire.Lease) error {
	a := l.agent
	for _, item := range leases {
		u, err := sample.ParseUnit(item.Unit)
		if err != nil {
			return fmt.Errorf("lease: %w", err)
		}

		t := task{unit: u, link: l, cluster: l.cluster}
		t.generator = l.generators[item.Generator]
		t.expander, _ = l.expanders.get(roundKey{u.Campaign, u.Round})

		var problem error
		if t.generator == nil {
			problem = fmt.Errorf("this worker has no generator %q", wire.Clip(item.Generator))
		} else if t.expander == nil {
			problem = errors.New("the round has not been defined")
		}

		if problem == nil {
			problem = a.accept(t)
		}

		// The credit counts until the unit occupies its capacity. Otherwise another goroutine could request that again.
		a.mu.Lock()
		l.credit = max(0, l.credit-1)
		a.mu.Unlock()

		if problem != nil {
			a.reportFailed(u, problem)
		}
	}

	a.mu.Lock()
	a.sendCredits()
	a.mu.Unlock()
	return nil
}

// within reports whether u equals outer or is a part of it: a unit whose lease has ended may be leased again in
// halves.
func within(u, outer loop.Unit) bool {
	inRange := u.First >= outer.First && u.First+uint64(u.Count) <= outer.First+uint64(outer.Count)

	// Apart from their ranges, the units must be equal.
	u.First = outer.First
	u.Count = outer.Count
	return inRange && u == outer
}

// accept queues a task. A unit that is in progress or finished is not made twice, since its delivery will
// follow. The lease of a spooled unit is kept in case its bytes turn out to be lost: the reply "again", by which the
// hub says so, may be in flight.
func (a *Agent) accept(t task) error {
	a.mu.Lock()
	defer a.mu.Unlock()

	for u := range a.busy {
		if within(t.unit, u) {
			return nil
		}
	}

	for u, spooled := range a.spooled {
		if within(t.unit, u) {
			spooled.nextLeases = append(spooled.nextLeases, t)
			return nil
		}
	}

	if a.draining {
		a.returnUnit(t.unit) // the lease was already in flight
		return nil
	}
	if len(a.busy) >= cap(a.tasks) {
		return fmt.Errorf("the worker already has %d unfinished units, which is its limit", len(a.busy))
	}

	a.busy[t.unit] = &job{generator: t.generator.Describe().Name}
	a.start(t)
	return nil
}

// handleReplies routes responses to the goroutines that deliver their units.
func (l *link) handleReplies(responses []wire.UnitStatus, kind replyKind) error {
	for _, item := range responses {
		u, err := sample.ParseUnit(item.Unit)
		if err != nil {
			return err
		}

		l.agent.mu.Lock()
		spooled := l.agent.spooled[u]
		l.agent.mu.Unlock()

		if spooled == nil {
			continue // answered before, on a connection that was lost
		}

		select {
		case spooled.replies <- reply{link: l, kind: kind, problem: item.Problem, counts: item.Counts}:
		default:
			return invalid.Errorf("unit", "more answers about %s than it was delivered for", u.ID())
		}
	}

	return nil
}
