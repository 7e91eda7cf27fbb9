package gatepool

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"hone/api"
	"hone/api/leadersocket"
	"hone/coordinator/gate"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// MachineOptions configure a gate machine.
type MachineOptions struct {
	// Client has the cluster's nodes, and Transport connects to them. The default is http.DefaultTransport.
	Client    *api.Client
	Transport *http.Transport
	// Name is unique among gate machines and workers. Build is the program's version.
	Name, Build string
	// Slots is how many samples the stage judges at a time.
	Slots int
	Stage *gate.Stage
	// CheckLake checks that the stage's lake belongs to the cluster. A *loop.Error that is not loop.ErrUnavailable
	// stops the machine.
	CheckLake func(ctx context.Context, cluster string) error
	// Grace is how long the machine may take to finish its batches when it stops. Default 30 s.
	Grace time.Duration
	// Connected, if set, is called with the leader's URL after each hello.
	Connected func(server string)
	// SetCompactPacks, if set, passes the leader's choice of the form of packs to the stage's lake.
	SetCompactPacks func(allowed bool)
	Logger          *slog.Logger
}

// Machine judges batches for the leader of a cluster.
type Machine struct {
	o     MachineOptions
	hello hello
}

// NewMachine returns a machine, or a *loop.Error for invalid options. Run starts it.
func NewMachine(o MachineOptions) (*Machine, error) {
	o.Grace = cmp.Or(o.Grace, 30*time.Second)
	o.Transport = cmp.Or(o.Transport, http.DefaultTransport.(*http.Transport))
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	m := &Machine{
		o: o,
		hello: hello{
			Name:    o.Name,
			Process: rand.Text(),
			Build:   o.Build,
			Slots:   o.Slots,
			Gates:   o.Stage.Declarations(),
			Release: leadersocket.Release,
		},
	}
	if err := m.hello.validate(); err != nil {
		return nil, err
	}
	return m, nil
}

const (
	// minBackoff and maxBackoff bound the pause between attempts to connect.
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
	// leaderSilence is how long the leader may be silent before the other nodes are asked who leads.
	leaderSilence = 1200 * time.Millisecond
	// confirmInterval is how often a connected machine checks that the cluster still owns the lake.
	confirmInterval = 5 * time.Second
)

// foreignLakeError means that the machine's lake does not belong to the cluster. It stops the machine.
type foreignLakeError struct{ error }

func (e foreignLakeError) Unwrap() error { return e.error }

// Run serves the leader, whichever node that is, until ctx ends. It then finishes its batches within the grace period
// and returns nil. It returns an error only if the lake is not the cluster's, or the token is rejected.
func (m *Machine) Run(ctx context.Context) error {
	var lastWarning time.Time
	backoff := wait.Backoff{Min: minBackoff, Max: maxBackoff}
	for {
		start := time.Now()
		err := m.connect(ctx)
		if foreign, ok := errors.AsType[foreignLakeError](err); ok {
			return foreign.error
		}
		if errors.Is(err, leadersocket.ErrRejected) {
			return err
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // cancellation is the normal way to stop
		}
		if time.Since(start) > maxBackoff { // the connection lasted, so this is a new outage
			backoff.Reset()
		}

		// Warn at most once a minute.
		level := slog.LevelInfo
		if time.Since(lastWarning) >= time.Minute {
			level = slog.LevelWarn
			lastWarning = time.Now()
		}
		m.o.Logger.Log(ctx, level, "not connected; trying again", "server", m.o.Client.Servers.String(), "error", err)
		if !backoff.Wait(ctx) {
			return nil
		}
	}
}

// connect serves one connection, and returns why it ended. When stop ends during the handshake, the connection is
// aborted. After the handshake, it is drained instead (see watch), so ctx must not end with stop.
func (m *Machine) connect(stop context.Context) (err error) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(stop))
	defer cancel(nil)

	// disarmAbort returns false if stop has ended already.
	disarmAbort := context.AfterFunc(stop, func() { cancel(nil) })
	defer disarmAbort()

	dialer := leadersocket.Dialer{
		Client:         m.o.Client,
		Transport:      m.o.Transport,
		Path:           Path,
		Subprotocol:    Subprotocol,
		SilenceTimeout: leaderSilence,
	}
	opened, err := dialer.Dial(ctx)
	if err != nil {
		return err
	}

	// On return, stop the connection's goroutines, and report the first cause of its end.
	s := &socket{conn: opened.Conn, onRead: opened.Watch.Heard}
	var running sync.WaitGroup
	defer func() {
		cancel(err)
		opened.Release()
		s.close()
		running.Wait()
		err = context.Cause(ctx)
	}()

	context.AfterFunc(opened.Context, s.close) // that context ends with ctx, or when another node becomes the leader
	running.Go(func() { s.sendHeartbeats(ctx.Done(), func() {}) })

	// The handshake: the leader names its cluster, and the machine checks its lake and then describes itself.
	first, err := s.receive()
	if err != nil {
		return err
	}
	if err := m.confirm(ctx, first.Cluster); err != nil {
		return err
	}
	if err := s.send(&frame{Hello: &m.hello}); err != nil {
		return err
	}

	aborted := !disarmAbort()
	if aborted {
		return nil
	}
	if m.o.Connected != nil {
		m.o.Connected(opened.Server)
	}

	running.Go(func() { cancel(m.watch(ctx, stop, s, first.Cluster)) })
	return m.listen(ctx, s, &running)
}

// confirm checks that the machine's lake belongs to the cluster. It returns a foreignLakeError if a retry cannot help.
func (m *Machine) confirm(ctx context.Context, cluster string) error {
	err := m.o.CheckLake(ctx, cluster)
	if _, final := invalid.As(err); final && !errors.Is(err, loop.ErrUnavailable) {
		return foreignLakeError{err}
	}
	return err
}

// watch returns when the connection must close. Until then it checks regularly that the cluster still owns the lake.
// When stop ends, it drains the connection: it asks the leader for no more batches, and waits for up to Grace.
func (m *Machine) watch(ctx, stop context.Context, s *socket, cluster string) error {
	ticker := time.NewTicker(confirmInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ticker.C:
			// Other errors come from the store, and fail the batches too.
			if err := m.confirm(ctx, cluster); errors.Is(err, loop.ErrConflict) {
				return err
			}
		case <-stop.Done():
			if err := s.send(&frame{Drain: true}); err != nil {
				return err
			}
			if wait.Sleep(ctx, m.o.Grace) {
				m.o.Logger.Warn("the grace period is over; the unfinished batches go to another judge")
			}
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// listen handles the leader's frames until the connection ends. It starts a goroutine for each request.
func (m *Machine) listen(ctx context.Context, s *socket, running *sync.WaitGroup) error {
	var cancels sync.Map // by request ID
	for {
		f, err := s.receive()
		switch {
		case err != nil:
			return err
		case f.Refusal != "":
			return errors.New(f.Refusal)
		case f.Notice != "":
			m.o.Logger.Warn(f.Notice)
		case f.Cancel != 0: // the ID of a request
			if cancel, ok := cancels.Load(f.Cancel); ok {
				cancel.(context.CancelFunc)()
			}
		case f.Request != nil:
			ctx, cancel := context.WithCancel(ctx)
			cancels.Store(f.Request.ID, cancel)
			running.Go(func() {
				defer cancels.Delete(f.Request.ID)
				defer cancel()

				r, err := m.serve(ctx, f.Request)
				r.ID = f.Request.ID
				if err != nil {
					r.Error = err.Error()
				}
				if ctx.Err() == nil {
					// A failure closes the connection, and the leader asks another judge.
					_ = s.send(&frame{Response: &r})
				}
			})
		}
	}
}

// serve runs a request on the stage.
func (m *Machine) serve(ctx context.Context, req *request) (resp response, err error) {
	rounds := make([]*loop.Definition, len(req.Rounds))
	for i, text := range req.Rounds {
		if err := json.Unmarshal(text, &rounds[i]); err != nil {
			return resp, fmt.Errorf("decode a definition: %w", err)
		}
	}

	if m.o.SetCompactPacks != nil {
		m.o.SetCompactPacks(req.CompactPacks)
	}
	j := &job{
		epoch:      req.Epoch,
		gates:      req.Gates,
		rounds:     rounds,
		recheck:    req.Recheck,
		repack:     req.Repack,
		deliveries: req.Deliveries,
	}
	out, err := j.runOn(ctx, m.o.Stage)
	resp.Verdicts = out.verdicts

	for i := range out.judged {
		resp.Results = append(resp.Results, resultOf(&out.judged[i]))
		if err := out.judged[i].Err; err != nil {
			m.o.Logger.Warn("delivery not judged", "error", err)
		}
	}
	return resp, err
}

// Bounds of a hello.
const maxSlots, maxGates, maxText = 1 << 14, 256, 256

func (h *hello) validate() error {
	switch {
	case !sample.ValidName(h.Name):
		return invalid.Errorf("name", "%q is not a valid name for a gate machine", h.Name).
			WithRemedy(invalid.NameRule)
	case h.Slots < 1 || h.Slots > maxSlots:
		return invalid.Errorf("slots", "%d slots", h.Slots).WithRemedy("1 to %d", maxSlots)
	case len(h.Gates) > maxGates || len(h.Process) > maxText || len(h.Build) > maxText:
		return invalid.Errorf("gates", "more than %d gates, or a build of more than %d bytes", maxGates, maxText)
	}

	for name, g := range h.Gates {
		if !sample.ValidName(name) || len(g.Version) > maxText {
			return invalid.Errorf("gates", "gate %q has an invalid name or version", name)
		}
	}
	return nil
}
