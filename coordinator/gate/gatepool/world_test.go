package gatepool

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"hone/api"
	"hone/coordinator/gate"
	"hone/dataset/lake"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// world is a pool with a real socket, stage and lake, and a leader that only records.
type world struct {
	*Pool
	t      *testing.T
	lake   *lake.Lake
	server *httptest.Server
	next   uint64

	mu      sync.Mutex
	changed *sync.Cond
	held    map[string]string
	used    []string
	// collections counts the epochs that were closed.
	collections uint64
}

// textGate rejects the samples whose text is "bad".
type textGate struct {
	version string
	// before, if set, runs first. It may block, fail, or accept the sample.
	before func(ctx context.Context) (accept bool, err error)
	calls  atomic.Int64
}

func (*textGate) Name() string      { return "text" }
func (g *textGate) Version() string { return g.version }

func (g *textGate) Judge(ctx context.Context, s *gate.Sample) (bool, string, []loop.Score, error) {
	if g.calls.Add(1); g.before != nil {
		if accept, err := g.before(ctx); accept || err != nil {
			return accept, "", nil, err
		}
	}
	text, _ := s.Member("txt")
	return string(text) != "bad", "it is bad", []loop.Score{{Name: "length", Value: float64(len(text))}}, nil
}

func lenient() *textGate {
	return &textGate{before: func(context.Context) (bool, error) { return true, nil }}
}

// newWorld returns a pool whose server has the given gates.
func newWorld(t *testing.T, patience time.Duration, own ...gate.Gate) *world {
	t.Helper()
	w := &world{t: t, lake: openLake(t), held: map[string]string{}}
	w.changed = sync.NewCond(&w.mu)
	w.Pool = New(Options{Stage: gate.New(gate.Options{Lake: w.lake, Gates: append([]gate.Gate{}, own...)}), Lake: w.lake, Leader: w, Cluster: "c1", HedgeDelay: patience})
	w.server = httptest.NewServer(w.Pool)
	t.Cleanup(w.server.Close)
	return w
}

func openLake(t *testing.T) *lake.Lake {
	t.Helper()
	store, err := lake.Open(lake.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

func (w *world) AdmitGateMachine() (context.Context, error) { return w.t.Context(), nil }
func (w *world) UsedGates() []string                        { return w.used }
func (w *world) Epoch() uint64                              { return epoch + w.collections }

func (w *world) GateMachineStatus(name, _ string) (standing, reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if reason, is := w.held[name]; is {
		return statusHeld, reason
	}
	return "", ""
}

func (w *world) HoldGateMachine(name, _, reason string, _ time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[name] = reason
	return nil
}

func (w *world) GatesChanged() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changed.Broadcast()
}

// await waits until a machine has a standing; "absent" means that it is not connected.
func (w *world) await(name, standing string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.standing(name) != standing {
		w.changed.Wait()
	}
}

func (w *world) standing(name string) string {
	for _, m := range w.Describe(nil).Pool.Machines {
		if m.Name == name {
			return m.Standing
		}
	}
	return "absent"
}

func (w *world) newMachine(name string, slots int, store gate.Lake, gates ...gate.Gate) *Machine {
	w.t.Helper()
	m, err := NewMachine(MachineOptions{Client: api.New(w.server.URL), Name: name, Slots: slots, CheckLake: func(context.Context, string) error { return nil },
		Stage: gate.New(gate.Options{Lake: store, Gates: gates, Workers: slots})})
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

// start runs a machine on the pool's lake until stop is called, which waits for it.
func (w *world) start(name string, slots int, g gate.Gate) (stop func()) {
	return w.run(w.newMachine(name, slots, w.lake, g))
}

func (w *world) run(m *Machine) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := m.Run(ctx); err != nil {
			w.t.Error(err)
		}
	})

	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	w.await(m.o.Name, "")
	return stop
}

// startFaulty connects a large machine whose responses pass through tamper. It disconnects if tamper returns false.
func (w *world) startFaulty(name string, tamper func(*response) bool) {
	w.t.Helper()
	m := w.newMachine(name, 64, w.lake, &textGate{})
	conn, answer, err := (&websocket.Dialer{Subprotocols: []string{Subprotocol}}).DialContext(w.t.Context(), "ws"+strings.TrimPrefix(w.server.URL, "http"), http.Header{})
	if err != nil {
		w.t.Fatal(err)
	}

	_ = answer.Body.Close()
	s := &socket{conn: conn}
	var running sync.WaitGroup
	w.t.Cleanup(running.Wait)
	running.Go(func() {
		defer s.close()

		for err := s.send(&frame{Hello: &m.hello}); err == nil; {
			var f *frame
			if f, err = s.receive(); err == nil && f.Request != nil {
				r, _ := m.serve(w.t.Context(), f.Request)
				if r.ID = f.Request.ID; !f.Request.Recheck && !tamper(&r) {
					return
				}
				err = s.send(&frame{Response: &r})
			}
		}
	})
	w.await(name, "")
}

var definition = &loop.Definition{Campaign: "loop", Seed: 7, Generator: "g",
	Space: loop.Space{Name: "s", Version: 1, Factors: []loop.Factor{
		{Name: "distance", Kind: space.Numeric, Levels: []loop.Level{{Name: "near", Target: .5, High: 1}, {Name: "far", Target: .5, Low: 1, High: 9}}}}},
	Round: loop.Round{Campaign: "loop", Number: 1, Seed: 7, SpaceVersion: 1, Base: []space.Marginal{{1 << 31, 1 << 32}}, Target: []space.Marginal{{1 << 30, 1 << 32}},
		Components: []space.Component{{Domain: sample.Train, Over: space.OverBase, Share: 1 << 32, Quota: 1 << 20}}}}

func lookup(string, int) (*loop.Definition, []string, error) {
	return definition, []string{"text"}, nil
}

// deliver stages the next unit, with a sample for each word.
func (w *world) deliver(words string) loop.Delivery {
	w.t.Helper()
	texts := strings.Fields(words)
	d := loop.Delivery{Worker: "w1", Unit: loop.Unit{Campaign: "loop", Domain: sample.Train, Round: 1, First: w.next, Count: len(texts)}, Generator: loop.Generator{Name: "g", Version: "1"}}
	w.next += uint64(len(texts))

	var bundle []byte
	for i, text := range texts {
		longer, digest, err := sample.AppendSample(bundle, d.Unit.Name(i).Key(), []loop.Member{{Ext: "txt", Bytes: []byte(text)}})
		if err != nil {
			w.t.Fatal(err)
		}
		d.Samples = append(d.Samples, loop.Staged{Index: d.Unit.Name(i).Index, Digest: digest, Offset: int64(len(bundle)), Length: int64(len(longer) - len(bundle))})
		bundle = longer
	}

	if _, err := w.lake.Stage(w.t.Context(), d.Worker, d.Unit.ID(), loop.Bundle, bytes.NewReader(sample.AppendEnd(bundle))); err != nil {
		w.t.Fatal(err)
	}
	return d
}

const epoch = 3

func (w *world) judge(deliveries ...loop.Delivery) []loop.Judged {
	judged, err := w.Judge(w.t.Context(), lookup, epoch, deliveries)
	if err != nil {
		w.t.Error(err)
	}
	return judged
}

// summary is "ACCEPTED+REJECTED by JUDGE", or the error.
func summary(j loop.Judged) string {
	switch {
	case j.Err != nil:
		return j.Err.Error()
	case len(j.Samples) == 0:
		return fmt.Sprintf("0+%d by %s", len(j.Rejected), j.Rejected[0].Judge)
	}
	return fmt.Sprintf("%d+%d by %s", len(j.Samples), len(j.Rejected), j.Samples[0].Judge)
}

func (w *world) expect(want string, d loop.Delivery) {
	w.t.Helper()
	if got := summary(w.judge(d)[0]); got != want {
		w.t.Errorf("got %q, want %q", got, want)
	}
}
