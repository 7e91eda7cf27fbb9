package gpuworker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/api/leadersocket"
	"hone/gpuworker/wire"
	"hone/internal/fulldisk"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// AgentOptions configure an agent. Server or Token, Name, Dir and at least one generator
// are required.
type AgentOptions struct {
	// Server is the coordinator's base URL, e.g. "http://127.0.0.1:7070", or a comma-separated list of a cluster's
	// nodes, among which the worker finds the leader.
	Server string
	// Token, if set, is sent to these servers as a bearer token. A Hone token also supplies the CA to trust, and the
	// servers if Server is "".
	Token string
	// Name is stable over restarts and unique among the fleet: a letter, then up
	// to 62 letters, digits, '_', '.' or '-'.
	Name string
	// Slots is how many units are made concurrently. Default 1, at most 1024.
	Slots int
	// GPUsPerSlot is how many GPUs work on a unit. The time of each is charged. Default 1.
	GPUsPerSlot int
	// Type names the hardware, e.g. "H100". Default "cpu".
	Type string
	// Memory is the memory of the worker's largest GPU, in MiB; 0 if it has none or the size is unknown.
	Memory int64
	// Pool is the machine pool that the worker belongs to, if any.
	Pool loop.Pool
	// Dir is the worker's spool directory (C19): finished units without a verdict stay there across crashes (C9).
	// It is created if missing, and belongs to one agent at a time.
	Dir        string
	Generators []Generator
	// AssetCache bounds the assets that are kept in Dir, in bytes. Default DefaultAssetCache, or less on a small disk.
	AssetCache int64
	// Stage uploads a unit's bundle. Default: directly into the lake if that is possible, and otherwise with a PUT to
	// the leader's /v1/staging/WORKER/UNIT/samples.tar.
	Stage Stage
	// Lake is where this machine mounts the cluster's lake, if that is a directory. Default: the leader's path.
	Lake string
	// Transport connects to servers; the websocket also uses its Proxy, DialContext and TLSClientConfig. Default:
	// a copy of http.DefaultTransport.
	Transport *http.Transport
	// Logger defaults to one that discards.
	Logger *slog.Logger
	// UnitTimeout is how long a generator may take for a unit's next sample. Default 10 min.
	UnitTimeout time.Duration
	// Grace is how long a stopping agent continues to finish and deliver its units. Default 10 s.
	Grace time.Duration
	// Cards reads the telemetry of the worker's GPUs; nil if it has none. CardsEvery is the polling interval.
	// Default 10 s.
	Cards      func(ctx context.Context) []loop.Card
	CardsEvery time.Duration
	// MaxHeld is how many finished units may await a verdict before backpressure stops requests for more work.
	// Default 64 + 4×Slots, at most 2048.
	MaxHeld int
	// MinBackoff and MaxBackoff bound the exponential backoff between retries of connecting, staging, delivering,
	// and using a failed generator. Each delay is jittered between half and all of the current bound, which for
	// connecting is at most 1 s. Defaults 100 ms and 10 s.
	MinBackoff, MaxBackoff time.Duration
	// PingEvery, PongWithin and WriteWithin are as in HubOptions.
	PingEvery, PongWithin, WriteWithin time.Duration
	// Silence is the heartbeat timeout: after this long without hearing from the leader, the agent asks the other
	// servers who leads, and disconnects only if another node does. It must exceed the hub's BeatEvery. Default
	// 1.2 s.
	Silence time.Duration

	// diskSpace replaces the space of the disk of Dir, in tests.
	diskSpace func() fulldisk.Space
}

// Stage uploads a unit's bundle to the worker's staging area and returns once it is durable there. It may be
// called again for a unit that is already staged. A *loop.Error rejects the bundle permanently; any other error
// is retried. The bundle is positioned at its start and has size bytes.
type Stage func(ctx context.Context, unit loop.Unit, bundle io.ReadSeeker, size int64) error

// Agent is the worker side of the protocol: it requests work, runs generators, and spools finished units until
// they are committed.
type Agent struct {
	o AgentOptions
	// client calls the servers and holds their addresses.
	client *api.Client
	// process is a random ID that distinguishes this run of the agent from the next.
	process string
	spool   *spool
	assets  assetProvider
	// tasks is the queue of units that wait for a slot. Its capacity also bounds busy, so a send never blocks.
	tasks chan task
	// uploads is a semaphore that limits concurrent bundle uploads.
	uploads chan struct{}
	// customStage reports that the options have a Stage, which then receives every bundle.
	customStage bool
	// breaker suspends direct uploads into the lake after they have failed.
	breaker uploadBreaker
	lifecycle

	mu sync.Mutex
	// generators has o.Generators by name. Both are replaced, and never modified.
	generators map[string]Generator
	// link is the current connection, once its hello is sent; otherwise nil.
	link *link
	// busy holds the units that are queued or being made, and spooled the finished units that await a verdict.
	busy    map[loop.Unit]*job
	spooled map[loop.Unit]*spooledUnit
	// cooldowns holds the failure backoff of each generator, by name.
	cooldowns map[string]*cooldown
	// paces holds the recent throughput of each generator, and lastUnitTime the duration of the last unit.
	// prefetchTimer requests the next unit shortly before a running one ends (job.go).
	paces         loop.Paces
	lastUnitTime  time.Duration
	prefetchTimer *time.Timer
	// sizes predicts the size of units (room.go).
	sizes unitSizes
	// draining reports that the agent is stopping, and accepts no more units.
	draining bool
	// abandoned counts the generator calls that ignored their cancellation and have not returned yet.
	abandoned int
	// meters holds the generator time and the usage that this process has spent on each campaign.
	meters map[meterKey]meter
	clock  slotClock
	// gpus is the latest GPU telemetry.
	gpus []loop.Card
	// lastRateLimitReport is when the hub was last told that a generator is rate limited.
	lastRateLimitReport time.Time
	// uploading counts the bundles that are being staged or queued for staging.
	uploading int
	// changes is closed, and replaced, whenever a field above changes.
	changes chan struct{}
}

// lifecycle holds the contexts of a running agent, which end in stages:
//
//	context   ends when                               and then
//	stopCtx   Run's ctx or runCtx ends                retries are no longer delayed for long
//	graceCtx  Grace has passed since Run's ctx ended  the connection is closed without a handshake
//	runCtx    endRun is called                        all remaining work is abandoned
type lifecycle struct {
	stopCtx, graceCtx, runCtx context.Context
	// endRun takes errDone after draining, or else a fatal error, which Run returns. The first cause wins.
	endRun context.CancelCauseFunc
	// wg tracks all goroutines that Run starts.
	wg sync.WaitGroup
}

// maxHeldLimit bounds AgentOptions.MaxHeld. A hello announces the spooled units and the busy ones, so half of its room
// is left for the latter.
const maxHeldLimit = wire.MaxAnnounced / 2

// maxUploads is how many bundles a worker stages concurrently. More would share the same bandwidth, and all
// finish too late.
const maxUploads = 4

// errDone ends an agent that has drained.
var errDone = errors.New("the worker has stopped")

// NewAgent checks the options; it starts nothing and touches no file.
func NewAgent(o AgentOptions) (*Agent, error) {
	o.Slots = cmp.Or(o.Slots, 1)
	o.GPUsPerSlot = cmp.Or(o.GPUsPerSlot, 1)
	o.AssetCache = cmp.Or(o.AssetCache, DefaultAssetCache)
	o.Type = cmp.Or(o.Type, "cpu")
	o.UnitTimeout = cmp.Or(o.UnitTimeout, 10*time.Minute)
	o.Grace = cmp.Or(o.Grace, 10*time.Second)
	o.MaxHeld = cmp.Or(o.MaxHeld, min(64+4*o.Slots, maxHeldLimit))
	o.MinBackoff = cmp.Or(o.MinBackoff, 100*time.Millisecond)
	o.MaxBackoff = cmp.Or(o.MaxBackoff, 10*time.Second)
	o.CardsEvery = cmp.Or(o.CardsEvery, 10*time.Second)
	o.Silence = cmp.Or(o.Silence, 1200*time.Millisecond)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))

	client := api.NewWithToken(o.Server, o.Token)
	switch {
	case client.Err() != nil:
		return nil, client.Err()
	case o.Dir == "":
		return nil, invalid.Errorf("dir", "a worker needs a directory of its own")
	case o.MaxHeld < 1 || o.MaxHeld > maxHeldLimit:
		return nil, invalid.Errorf("max_held", "%d units; 1 to %d are allowed", o.MaxHeld, maxHeldLimit)
	case o.MinBackoff < 0 || o.MaxBackoff < o.MinBackoff || o.UnitTimeout < 0 || o.Grace < 0 || o.Silence < 0:
		return nil, invalid.Errorf("backoff", "a duration is negative, or the maximum backoff is less than the minimum")
	}

	if o.Transport == nil {
		o.Transport = http.DefaultTransport.(*http.Transport).Clone()
		o.Transport.ResponseHeaderTimeout = time.Minute
		// Other nodes are contacted only during failover.
		o.Transport.IdleConnTimeout = 10 * time.Second
	}

	client.SetTransport(o.Transport)
	client.Patience = 0 // no retries in the client: the agent has its own backoff
	customStage := o.Stage != nil
	if !customStage {
		o.Stage = stageOverHTTP(client, o.Name)
	}

	maxBusy := 2*o.Slots + 64 // more than the hub's limit of unused credits, 2*Slots + 16 (session.handleCredit)
	a := &Agent{
		o:           o,
		client:      client,
		customStage: customStage,
		process:     rand.Text(),
		tasks:       make(chan task, maxBusy),
		uploads:     make(chan struct{}, maxUploads),
		busy:        make(map[loop.Unit]*job),
		spooled:     make(map[loop.Unit]*spooledUnit),
		cooldowns:   make(map[string]*cooldown),
		meters:      make(map[meterKey]meter),
		changes:     make(chan struct{}),
	}

	// Requests for assets do retry, so that a failover does not fail a unit.
	retrying := *client
	retrying.Patience = time.Minute
	a.assets.client = &retrying

	if err := a.SetGenerators(o.Generators); err != nil {
		return nil, err
	}
	return a, nil
}

// errNewGenerators ends a connection whose hello is outdated.
var errNewGenerators = errors.New("the worker's generators have changed")

// SetGenerators replaces the generators that the agent offers. A running agent reconnects, and keeps its units, which
// the former generators finish. After an error, nothing has changed.
func (a *Agent) SetGenerators(generators []Generator) error {
	byName := make(map[string]Generator)
	for _, g := range generators {
		name := g.Describe().Name
		if byName[name] != nil {
			return invalid.Errorf("generators", "generator %q is there twice", name)
		}
		byName[name] = g
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	// Fail early on a hello that the hub would reject. The real instance ID is in the spool directory, which may not be
	// open yet, so use a placeholder of the minimum length.
	former := a.o.Generators
	a.o.Generators = generators
	if _, err := a.hello(strings.Repeat("0", 16)).Parse(); err != nil {
		a.o.Generators = former
		return err
	}

	a.generators = byName
	for name := range byName {
		if a.cooldowns[name] == nil {
			a.cooldowns[name] = &cooldown{backoff: wait.Backoff{Min: a.o.MinBackoff, Max: a.o.MaxBackoff}}
		}
	}
	if a.link != nil {
		a.link.socket.end(errNewGenerators)
	}
	return nil
}

// hello builds the agent's hello frame. instance is the secret by which the hub recognises a reconnecting worker. The
// caller holds the lock, or has exclusive access to the agent.
func (a *Agent) hello(instance string) *wire.Hello {
	frame := &wire.Hello{
		Name:     a.o.Name,
		Instance: instance,
		Slots:    a.o.Slots,
		Type:     a.o.Type,
		Process:  a.process,
		Memory:   a.o.Memory,
		Release:  leadersocket.Release,
	}
	if a.o.GPUsPerSlot != 1 {
		frame.GPUsPerSlot = a.o.GPUsPerSlot
	}
	if a.o.Pool != (loop.Pool{}) {
		frame.Pool = new(wire.Pool(a.o.Pool))
	}

	// Describe each generator, with whatever its optional methods declare (see [Generator]).
	for _, g := range a.o.Generators {
		description := g.Describe()
		entry := wire.GeneratorOf(description)
		if declarer, ok := g.(interface{ Need() loop.Need }); ok {
			need := declarer.Need()
			entry.Batch = need.Batch
			entry.Memory = need.Memory
		}

		if declarer, ok := g.(interface{ Settings() loop.Choices }); ok {
			entry.Settings = declarer.Settings()
		}

		frame.Generators = append(frame.Generators, entry)
		if declarer, ok := g.(interface{ Outputs() []string }); ok && len(declarer.Outputs()) > 0 {
			if frame.Outputs == nil {
				frame.Outputs = make(map[string][]string)
			}
			frame.Outputs[description.Name] = declarer.Outputs()
		}
	}

	// Announce the units that this worker already has, so that the leader does not lease them to another.
	for u := range a.spooled {
		frame.Announced = append(frame.Announced, u.ID())
	}
	for u := range a.busy {
		frame.Announced = append(frame.Announced, u.ID())
	}
	frame.Announced = lists.Head(frame.Announced, wire.MaxAnnounced)

	// The saved throughput may include generators that this worker no longer runs.
	for _, p := range a.paces {
		if a.generators[p.Generator] != nil {
			frame.Throughput = append(frame.Throughput, p)
		}
	}
	return frame
}

// Run works until ctx is done and then drains: it accepts no more units, finishes and delivers those in
// progress for at most Grace, and returns nil. It returns a unit to the hub as soon as it is clear that the
// unit cannot finish in time, so that another worker makes it. Units still without a verdict stay in Dir for
// the next agent. Run reconnects indefinitely, and returns an error only if retrying cannot help: the server
// rejects the worker permanently, the directory is unusable, or generators hang repeatedly. A Make call that
// ignores the cancellation of its context is abandoned; everything else has stopped when Run returns. Run must
// be called only once.
func (a *Agent) Run(ctx context.Context) error {
	spool, err := openSpool(a.o.Dir)
	if err != nil {
		return fmt.Errorf("gpuworker: open spool %s: %w", a.o.Dir, err)
	}
	defer spool.close()
	a.spool = spool

	leftover, err := spool.load(a.o.Name, a.o.Logger)
	if err != nil {
		return fmt.Errorf("gpuworker: %s: %w", a.o.Dir, err)
	}

	a.mu.Lock()
	a.paces = spool.loadPaces(a.o.Logger)
	for _, spooled := range leftover {
		a.spooled[spooled.delivery.Unit] = spooled
	}
	a.mu.Unlock()
	defer func() { spool.savePaces(a.paces, a.o.Logger) }()

	// See [lifecycle] for what ends each context.
	a.runCtx, a.endRun = context.WithCancelCause(context.WithoutCancel(ctx))

	stopCtx, cancelStop := context.WithCancel(ctx)
	defer cancelStop()
	unregister := context.AfterFunc(a.runCtx, cancelStop)
	defer unregister()
	a.stopCtx = stopCtx

	graceCtx, endGrace := context.WithCancel(context.WithoutCancel(ctx))
	defer endGrace()
	a.graceCtx = graceCtx

	for _, spooled := range leftover {
		a.wg.Go(func() { a.deliver(spooled) })
	}
	if len(leftover) > 0 {
		a.o.Logger.Info("redelivering spooled units from an earlier run", "units", len(leftover))
	}

	for range a.o.Slots {
		a.wg.Go(a.runSlot)
	}
	a.wg.Go(a.stayConnected)
	a.wg.Go(a.renewSlowLeases)
	a.wg.Go(a.watchDisk)
	a.wg.Go(a.reportTime)
	if a.o.Cards != nil {
		a.wg.Go(a.watchGPUs)
	}

	select {
	case <-ctx.Done():
		graceTimer := time.AfterFunc(a.o.Grace, endGrace)
		defer graceTimer.Stop()
		a.drain()
	case <-a.runCtx.Done():
	}

	a.endRun(errDone) // no effect if runCtx already has a cause
	a.wg.Wait()
	if cause := context.Cause(a.runCtx); !errors.Is(cause, errDone) {
		return fmt.Errorf("gpuworker: %w", cause)
	}
	return nil
}

// broadcast wakes the goroutines that wait on changes. The caller holds the lock.
func (a *Agent) broadcast() {
	close(a.changes)
	a.changes = make(chan struct{})
}

// post sends a frame if the agent is connected. The caller holds a.mu.
func (a *Agent) post(f wire.Frame) {
	if a.link != nil {
		a.link.socket.post(f)
	}
}

// sendCredits sends the hub credits for capacity that it does not know of yet. A credit lets the hub lease one unit,
// and link.credit counts those that it has not used. The caller holds the lock.
func (a *Agent) sendCredits() { a.sendCreditsWith((*socket).post) }

// sendCreditsWith is like sendCredits, but queues the frame with post, which decides how soon it is written.
func (a *Agent) sendCreditsWith(post func(*socket, wire.Frame)) {
	a.accountTime() // whatever changes the capacity also changes what the slots do
	l := a.link
	if l == nil || !l.welcomed || a.draining {
		return
	}
	if unrequested := a.freeCapacity() - l.credit; unrequested > 0 {
		l.credit += unrequested
		post(l.socket, wire.Frame{Credit: &wire.Credit{Free: unrequested}})
	}
}

// reportFailed reports a unit that cannot be made or delivered, and forgets it. Without a connection no report is
// needed, because the next hello will not list the unit.
func (a *Agent) reportFailed(u loop.Unit, problem error) {
	a.o.Logger.Warn("a unit has failed", "unit", u.ID(), "problem", problem)
	a.mu.Lock()
	defer a.mu.Unlock()
	used := a.usageOf(u)
	delete(a.busy, u)
	delete(a.spooled, u)
	reason := cmp.Or(wire.Clip(problem.Error()), "it does not say why")
	a.post(wire.Frame{Failed: &wire.UnitStatus{Unit: u.ID(), Problem: reason, Usage: used}})
	a.broadcast()
	a.sendCredits()
}
