package coordinatortest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi"
)

// World is a coordinator with a real log and state in a synctest bubble, and in-memory fakes of its other dependencies.
type World struct {
	T     *testing.T
	Dir   string
	Lake  *Lake
	Gates *Gates
	View  *View
	// o has the test's options, which each Start completes with the fakes. Log collects the coordinator's log output.
	o   coordinator.Options
	Log strings.Builder
	// Problems says, for each part of the node, why it fails, or "".
	Problems map[string]string
	meters   meters

	// Outside is the node's environment. Start sets its WrapProposal hook to apply Lose.
	Outside replica.Hooks
	// Lose chooses the fault for each proposal; nil injects none.
	Lose   func() Loss
	losing sync.Mutex
	// Node, Coord, Mux and Stop are replaced by each Start.

	Node  *replica.Node
	Coord *coordinator.Coordinator
	// Leased maps each session to the channel of its leases.
	Leased sync.Map
	Mux    *http.ServeMux
	Stop   func() error
}

// In runs a test in a synctest bubble with its own directory. Time is virtual, so timeouts can have their production
// values. The clock starts an hour before midnight, so that tests reach the next day quickly: every virtual hour costs
// the server's periodic work.
func In(t *testing.T, o coordinator.Options, test func(t *testing.T, w *World)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(23 * time.Hour) // a bubble's clock starts at midnight
		w := &World{
			T:        t,
			Dir:      dir,
			Lake:     NewLake(),
			o:        o,
			Problems: map[string]string{"view": ""},
		}
		w.Gates = &Gates{Lake: w.Lake}
		w.Start()
		defer func() {
			if err := w.Stop(); err != nil {
				t.Errorf("Run: %v", err)
			}
		}()
		test(t, w)
	})
}

// Start starts a coordinator and waits until it is the leader and idle.
func (w *World) Start() {
	w.T.Helper()
	w.Outside.WrapProposal = w.carry
	node, err := replica.New(replica.Options{Dir: w.Dir, Hooks: w.Outside})
	if err != nil {
		w.T.Fatal(err)
	}

	w.Node = node
	w.View = &View{Node: node, Lake: w.Lake}

	// Wire the coordinator and its HTTP API to the fakes. Only the gates can be replaced by a test's own.
	options := w.o
	if options.Gates == nil {
		options.Gates = w.Gates
	}

	options.Node = node
	options.Parts = w.Lake
	options.Staging = w.Lake
	options.Collection = w.Lake
	options.Merger = w.Lake
	options.View = w.View
	options.Packs = w.Lake
	options.Logger = slog.New(slog.NewTextHandler(&w.Log, nil))
	w.Coord = coordinator.New(options)

	w.Mux = http.NewServeMux()
	httpapi.Register(httpapi.NewAPI(w.Mux, "test", httpapi.BodyMemory{Shared: 512 << 20, Single: 1 << 30}), httpapi.Options{
		Coordinator: w.Coord,
		Gates:       w.Gates,
		Staging:     w.Lake,
		Objects:     w.Lake,
		Samples:     w.View,
		Queries:     w.View,
		Logger:      options.Logger,
		Version:     "test",
		Started:     time.Now(),
		Responses:   httpapi.NewRequestLog(options.Logger).Responses,
		Refusals:    func() map[string]uint64 { return map[string]uint64{"role": 0} },
		Problems:    func() map[string]string { return w.Problems },
		Disk: func() *api.Disk {
			return &api.Disk{
				Lake:         []api.DiskUse{{Kind: "packs"}},
				Node:         []api.DiskUse{{Kind: "raft"}},
				Capacity:     1,
				LakeCapacity: 1,
			}
		},
	})

	ctx, cancel := context.WithCancel(w.T.Context())
	done := make(chan error, 1)
	go func() { done <- w.Coord.Run(ctx) }()
	stopped := false
	w.Stop = func() error {
		if stopped {
			return nil
		}
		stopped = true
		cancel()
		return <-done
	}

	select {
	case <-w.Coord.Ready():
	case err := <-done:
		w.T.Fatalf("Run: %v", err)
	}
	synctest.Wait()
}

// Loss is a fault that hides a proposal's result from the proposer (C10).
type Loss int

// The kinds of Loss. With CommandLost the command never enters the log, with AnswerLost it does, and with CommandLate
// it does long after the proposer has given up. In all three cases the proposer gets loop.ErrUnavailable.
const (
	NothingLost Loss = iota
	CommandLost
	AnswerLost
	CommandLate
)

// carry injects faults between the proposer and the log.
func (w *World) carry(propose func() (state.Event, error)) (state.Event, error) {
	lost := NothingLost
	if w.Lose != nil {
		w.losing.Lock() // serialises calls to Lose
		lost = w.Lose()
		w.losing.Unlock()
	}

	switch lost {
	case CommandLost:
	case CommandLate:
		go func() {
			time.Sleep(3 * time.Second)
			_, _ = propose() // the proposer has given up
		}()
	default:
		event, err := propose()
		if lost == NothingLost {
			return event, err
		}
	}
	return nil, loop.ErrUnavailable
}

// patiently retries do while the result is unknown, as a client does.
func patiently(do func() error) (err error) {
	for range 50 {
		err = do()
		if !errors.Is(err, loop.ErrUnavailable) {
			return err
		}
	}
	return err
}

// Restart is a clean stop and a start on the same directory. What is only in memory, such as sessions, is lost.
func (w *World) Restart() {
	w.T.Helper()
	if err := w.Stop(); err != nil {
		w.T.Fatalf("Run: %v", err)
	}
	w.Start()
}

// Settle waits until all other goroutines are durably blocked.
func (w *World) Settle() { synctest.Wait() }

// Idle sleeps without waiting for other goroutines to settle.
func (w *World) Idle(d time.Duration) { time.Sleep(d) }

// Pass advances the clock and waits for the effects.
func (w *World) Pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// Propose commits a command and waits for its effects.
func (w *World) Propose(c state.Command) state.Event {
	w.T.Helper()
	var event state.Event
	err := patiently(func() (err error) {
		event, err = w.Node.Propose(w.T.Context(), c)
		return err
	})
	if err != nil {
		w.T.Fatal(err)
	}

	w.Settle()
	return event
}

// The space and the policy that [World.Campaign] creates.
const (
	SpaceDocument = `
name: lab
factors:
  - {name: light, kind: categorical, levels: {low: 0.25, high: 0.75}}
  - {name: glove, kind: categorical, levels: {worn: 0.5, bare: 0.5}}
`
	PolicyDocument = "name: plain\nstrategy: uniform\n"
)

// Request sends a request to the HTTP API. header has alternating names and values.
func (w *World) Request(method, path, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(w.T.Context(), method, path, strings.NewReader(body))
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response := httptest.NewRecorder()
	w.Mux.ServeHTTP(response, r)
	return response
}

// Must sends a request that must return 200, and waits for its effects.
func (w *World) Must(method, path, body string) string {
	w.T.Helper()
	response := w.Request(method, path, body)
	for try := 0; response.Code == http.StatusServiceUnavailable && try < 50; try++ {
		response = w.Request(method, path, body)
	}
	if response.Code != http.StatusOK {
		w.T.Fatalf("%s %s: %d %s", method, path, response.Code, response.Body)
	}
	w.Settle()
	return response.Body.String()
}

// Campaign creates the space, the policy and a campaign that uses them.
func (w *World) Campaign(document string) {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", SpaceDocument)
	w.Must("POST", "/v1/policies", PolicyDocument)
	w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+document)
}

// Shapes is the generator that all workers have.
var Shapes = loop.Generator{Name: "shapes", Version: "1", Deterministic: true}

// joins numbers the worker processes.
var joins atomic.Uint64

// Join connects a worker with two slots, and returns its session's ID. Each call acts as a new process with that name.
// holds are the units that the worker announces it still has.
func (w *World) Join(name string, holds ...loop.Unit) string {
	w.T.Helper()
	process := fmt.Sprint("process ", joins.Add(1))
	w.meters.start(name, process)

	var id string
	err := patiently(func() (err error) {
		leased := make(chan loop.Lease, 1<<12)
		id, _, err = w.Coord.Join(w.T.Context(), loop.Worker{
			Name:       name,
			Process:    process,
			Slots:      2,
			Type:       "cpu",
			Generators: []loop.Generator{Shapes},
			Holds:      holds,
		}, Into(leased))
		w.Leased.Store(id, leased)
		return err
	})
	if err != nil {
		w.T.Fatalf("join %s: %v", name, err)
	}

	w.Settle()
	return id
}

// Next leases up to n units to a session, including units that first have to be reserved. It returns none if no work is
// available.
func (w *World) Next(session string, n int) (units []loop.Unit) {
	w.T.Helper()
	if err := w.Coord.Ask(session, n); err != nil {
		w.T.Fatalf("ask: %v", err)
	}

	w.Pass(time.Microsecond)
	if err := w.Coord.Ask(session, 0); err != nil {
		w.T.Fatalf("ask for no more: %v", err)
	}

	for leased := w.Box(session); len(leased) > 0; {
		l := <-leased
		if l.Generator != "shapes" {
			w.T.Errorf("leased a unit of generator %q", l.Generator)
		}
		units = append(units, l.Unit)
	}
	return units
}

// Into returns a lease callback that sends to a channel, which must have enough capacity.
func Into(leased chan loop.Lease) func([]loop.Lease) {
	return func(leases []loop.Lease) {
		for _, l := range leases {
			leased <- l
		}
	}
}

// Box returns the channel that receives a session's leases.
func (w *World) Box(session string) chan loop.Lease {
	leased, _ := w.Leased.Load(session)
	return leased.(chan loop.Lease)
}

// Made returns a worker's delivery for a unit.
func Made(worker string, u loop.Unit) loop.Delivery {
	d := loop.Delivery{Worker: worker, Unit: u, Generator: Shapes, Millis: 10}
	for i := range u.Count {
		n := u.Name(i)
		d.Samples = append(d.Samples, loop.Staged{
			Index:  n.Index,
			Digest: SampleDigest(u.Campaign, n),
			Offset: int64(i) * 1024,
			Length: 1024,
		})
	}
	return d
}

// Deliver delivers a single unit, and waits for the coordinator's answer, which says what became of the unit.
func Deliver(to *coordinator.Coordinator, session string, d loop.Delivery) (loop.Standing, error) {
	answer := make(chan loop.Answer, 1)
	to.Deliver(session, []loop.Delivery{d}, func() {}, func(all []loop.Answer) { answer <- all[0] })
	a := <-answer
	return a.Standing, a.Err
}

// Stage stages a unit's bytes for the gates.
func (w *World) Stage(worker string, u loop.Unit) {
	w.T.Helper()
	if _, err := w.Lake.Stage(w.T.Context(), worker, u.ID(), loop.Bundle, strings.NewReader("bytes")); err != nil {
		w.T.Fatal(err)
	}
}

// Deliver stages a unit and delivers it.
func (w *World) Deliver(session, worker string, u loop.Unit) (loop.Standing, error) {
	w.T.Helper()
	w.Stage(worker, u)
	return w.Redeliver(session, worker, u)
}

// Redeliver delivers a unit without staging it again.
func (w *World) Redeliver(session, worker string, u loop.Unit) (loop.Standing, error) {
	w.T.Helper()
	d := Made(worker, u)
	d.Meter = w.Meter(worker, u, d.Millis, nil)
	standing, err := Deliver(w.Coord, session, d)
	w.Settle()
	return standing, err
}

// Accepted delivers a unit and fails the test on error.
func (w *World) Accepted(session, worker string, u loop.Unit) loop.Standing {
	w.T.Helper()
	standing, err := w.Deliver(session, worker, u)
	if err != nil {
		w.T.Fatalf("deliver %s: %v", u.ID(), err)
	}
	return standing
}

// Work leases and delivers units one at a time until none is left.
func (w *World) Work(session, worker string) (units int) {
	w.T.Helper()
	for {
		leased := w.Next(session, 1)
		if len(leased) == 0 {
			return units
		}
		w.Accepted(session, worker, leased[0])
		w.Check(Counted)
		units++
	}
}

// The modes of Check: how strictly it checks the scheduler. The log reserves sample indices before they are leased. A
// reserved index is open until it is committed or abandoned.
const (
	// Counted does not check the scheduler, which withholds open indices after a start, while workers reconnect.
	Counted = iota
	// Covered requires every open, reserved index to be in flight or queued, so that none is forgotten.
	Covered
	// Exact also requires that no other index is, so that no work is wasted.
	Exact
)

// Check asserts the invariants that hold at every moment.
func (w *World) Check(mode int) {
	w.T.Helper()

	// Count the visible rows of each component.
	rows := map[schedule.Place]uint64{}
	seen := map[string]bool{}
	for _, row := range w.View.Rows() {
		n := row.Name
		id := fmt.Sprint(row.Campaign, n.Domain, n.Round, n.Component, n.Index)
		if seen[id] {
			w.T.Errorf("%s %s is committed twice (I2)", row.Campaign, n.Key())
		}
		seen[id] = true
		rows[schedule.Place{Campaign: row.Campaign, Round: n.Round, Domain: n.Domain, Component: n.Component}]++
	}

	// Compare those counts with the state's, and the open indices with the scheduler's.
	names := []string{}
	w.Coord.View(func(s *state.State, l *coordinator.Leadership) {
		if l == nil {
			w.T.Fatal("this node does not lead")
		}

		for _, c := range s.Campaigns() {
			names = append(names, c.Campaign.Name)
			for n, round := range s.Rounds(c.Campaign.Name) {
				for _, p := range round.Components {
					at := schedule.Place{
						Campaign:  c.Campaign.Name,
						Round:     n + 1,
						Domain:    p.Domain,
						Component: p.Component,
					}
					if rows[at] != p.Committed {
						w.T.Errorf("%v: %d rows in the catalogue, %d committed in state (I2)",
							at, rows[at], p.Committed)
					}

					open := p.Reserved - p.Committed - p.Abandoned
					inFlight, pending := l.InFlight(at)
					tooFew := mode >= Covered && inFlight+pending < open
					tooMany := mode == Exact && inFlight+pending > open
					if tooFew || tooMany {
						w.T.Errorf("%v: %d in flight and %d to be leased, but %d are open (I3)",
							at, inFlight, pending, open)
					}
				}
			}
		}
	})

	for _, name := range names {
		if c := w.Show(name); c.Requested != c.Committed+c.Abandoned+c.InFlight+c.Pending {
			w.T.Errorf("%s does not add up (I3): %+v", name, c.Counts)
		}
	}
}
