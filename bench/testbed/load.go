package testbed

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/gpuworker/wire"
	"hone/loop"
)

// LoadGenerator is many simulated workers connected to one server.
type LoadGenerator struct {
	server string
	client *http.Client
	// tls and header connect to a secure server; both are nil for a plain one.
	tls    *tls.Config
	header http.Header
	// sendBytes makes the workers send real sample bytes. In a closed loop, a worker requests a unit whenever one of
	// its units is committed.
	sendBytes, closedLoop bool
	payload               int // the size of a sample, in bytes
	workers               []*worker
	Stats                 Stats
	running               sync.WaitGroup
	// onLease, if set, is called for each unit that a worker receives.
	onLease func(loop.Unit)
	// fail stops all workers.
	fail context.CancelCauseFunc
	ctx  context.Context
}

// Stats collects counts and latencies between Begin and End.
type Stats struct {
	mu sync.Mutex
	// since is the start of the measurement, or zero outside a measurement. The counts are of units, by the server's
	// response to their delivery: committed, to be generated again (lost), or to be delivered again (later).
	since                           time.Time
	committed, lost, later          uint64
	leaseLatencies, commitLatencies []time.Duration
}

// recordLease records the latency of a lease request, unless the request was sent before the measurement began.
func (t *Stats) recordLease(now time.Time, latency time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() && now.Sub(t.since) > latency {
		t.leaseLatencies = append(t.leaseLatencies, latency)
	}
}

// recordResponse counts the response to a delivery. count points to t.committed, t.lost or t.later.
func (t *Stats) recordResponse(count *uint64, now time.Time, latency time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		*count++
		t.commitLatencies = append(t.commitLatencies, latency)
	}
}

// Begin starts a measurement.
func (t *Stats) Begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = time.Now()
	t.committed = 0
	t.lost = 0
	t.later = 0
	t.leaseLatencies = nil
	t.commitLatencies = nil
}

// LoadResult is a snapshot of [Stats] at the end of a measurement.
type LoadResult struct {
	Seconds                         float64
	Committed, Lost, Later          uint64
	LeaseLatencies, CommitLatencies []time.Duration
}

// End ends the measurement.
func (t *Stats) End() LoadResult {
	t.mu.Lock()
	defer t.mu.Unlock()

	c := LoadResult{
		Seconds:         time.Since(t.since).Seconds(),
		Committed:       t.committed,
		Lost:            t.lost,
		Later:           t.later,
		LeaseLatencies:  t.leaseLatencies,
		CommitLatencies: t.commitLatencies,
	}
	t.since = time.Time{}
	return c
}

// ConnectWorkers connects simulated workers to the leader, one per connection, each with that many slots. A sample has
// payload bytes. The cluster's cycle says what is measured: core sends no sample bytes, and secure uses TLS and tokens.
func (c *Cluster) ConnectWorkers(
	ctx context.Context, connections, slots, payload int, closedLoop bool,
) (*LoadGenerator, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}

	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns = 64
	transport.MaxIdleConnsPerHost = 64
	transport.MaxConnsPerHost = 64
	load := &LoadGenerator{
		server:     leader.URL,
		client:     &http.Client{Transport: transport},
		sendBytes:  c.Cycle != Core,
		closedLoop: closedLoop,
		payload:    payload,
	}

	if c.Cycle == Secure {
		load.tls = c.Client.TLSConfig()
		load.header = http.Header{"Authorization": {c.Client.Credentials(leader.URL)}}
		transport.TLSClientConfig = c.Client.TLSConfig()
	}

	load.ctx, load.fail = context.WithCancelCause(ctx)

	// Open at most 16 connections at a time.
	var group errgroup.Group
	group.SetLimit(16)

	for i := range connections {
		w := &worker{name: fmt.Sprintf("w%d", i), load: load, deliveredAt: make(map[string]time.Time)}
		load.workers = append(load.workers, w)
		group.Go(func() error { return load.start(w, slots) })
	}

	if err := group.Wait(); err != nil {
		load.Close()
		return nil, err
	}
	return load, nil
}

// ConnectWorker connects one simulated worker with one slot, in a closed loop. It calls onLease for each of its units.
func (s *Server) ConnectWorker(ctx context.Context, name string, onLease func(loop.Unit)) (*LoadGenerator, error) {
	load := &LoadGenerator{
		server:     s.URL,
		client:     http.DefaultClient,
		sendBytes:  true,
		closedLoop: true,
		payload:    64,
		onLease:    onLease,
	}
	load.ctx, load.fail = context.WithCancelCause(ctx)

	w := &worker{name: name, load: load, deliveredAt: make(map[string]time.Time)}
	load.workers = []*worker{w}
	if err := load.start(w, 1); err != nil {
		load.Close()
		return nil, err
	}
	return load, nil
}

// start connects a worker, which then runs until c.ctx ends.
func (c *LoadGenerator) start(w *worker, slots int) error {
	if err := w.connect(c.ctx, c.server, slots); err != nil {
		return err
	}
	c.running.Go(func() { // at once: the leader drops a worker that ignores its heartbeats
		if err := w.work(c.ctx); err != nil {
			c.fail(err)
		}
	})
	return nil
}

// Context ends when a worker fails, or when the connections are closed.
func (c *LoadGenerator) Context() context.Context { return c.ctx }

// Close closes all connections.
func (c *LoadGenerator) Close() {
	c.fail(context.Canceled)
	c.running.Wait()
	for _, w := range c.workers {
		if w.conn != nil {
			_ = w.conn.Close()
		}
	}
	c.client.CloseIdleConnections()
}

// Sleep waits for d, or until a worker fails.
func (c *LoadGenerator) Sleep(d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}

// RequestEach makes every worker request that many units.
func (c *LoadGenerator) RequestEach(units int) {
	for _, w := range c.workers {
		w.requestUnits(units)
	}
}

// RequestInTurns makes the first few workers take turns to request a unit, in the background.
func (c *LoadGenerator) RequestInTurns(workers int, interval time.Duration) {
	c.running.Go(func() {
		for i := 0; c.Sleep(interval) == nil; i++ {
			c.workers[i%min(len(c.workers), workers)].requestUnits(1)
		}
	})
}

// RequestAtRate requests units at the given rate for d.
func (c *LoadGenerator) RequestAtRate(rate int, d time.Duration) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()

	requested := 0
	began := time.Now()
	for {
		since := time.Since(began)
		for due := int(min(since, d).Seconds() * float64(rate)); requested < due; requested++ {
			c.workers[requested%len(c.workers)].requestUnits(1)
		}

		if since >= d {
			// A delivery is sent with the worker's next request, and none will follow. So wait for the last leases, and
			// then send their deliveries with a request for no units.
			err := c.Sleep(10 * time.Millisecond)
			c.RequestEach(0)
			return err
		}

		select {
		case <-tick.C:
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// ReportGPUs sends one reading of eight GPUs for each worker.
func (c *LoadGenerator) ReportGPUs() {
	for _, w := range c.workers {
		cards := make([]loop.Card, 8)
		for i := range cards {
			cards[i] = loop.Card{
				ID:      fmt.Sprintf("GPU-%s-%d", w.name, i),
				Name:    "H100",
				Memory:  81_559,
				Used:    60_000,
				Busy:    90 + i,
				Celsius: 70,
				Watts:   600,
			}
		}

		w.mu.Lock()
		_ = w.send(wire.Frame{GPUs: cards}) // the reader reports connection errors
		w.mu.Unlock()
		w.sendCreditsAndFlush()
	}
}
