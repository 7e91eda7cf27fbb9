package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/loop"
)

// loadGenerator is many simulated workers connected to one server.
type loadGenerator struct {
	server string
	client *http.Client
	// tls and header connect to a secure server; both are nil for a plain one.
	tls    *tls.Config
	header http.Header
	// bytes makes the workers send real sample bytes. closed selects a closed loop: a worker requests a unit whenever
	// one of its units is committed.
	bytes, closed bool
	payload       int
	workers       []*worker
	tally         tally
	running       sync.WaitGroup
	// leased, if set, is called for each unit that a worker receives.
	leased func(loop.Unit)
	// fail stops all workers.
	fail context.CancelCauseFunc
	ctx  context.Context
}

// tally collects counts and latencies between begin and end.
type tally struct {
	mu sync.Mutex
	// since is the start of the measurement, or zero outside a measurement.
	since                  time.Time
	committed, lost, later uint64
	starts, cycles         []time.Duration
}

// started records the latency of a lease request.
func (t *tally) started(now time.Time, after time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() && now.Sub(t.since) > after {
		t.starts = append(t.starts, after)
	}
}

func (t *tally) ended(count *uint64, now time.Time, after time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		*count++
		t.cycles = append(t.cycles, after)
	}
}

func (t *tally) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since, t.committed, t.lost, t.later, t.starts, t.cycles = time.Now(), 0, 0, 0, nil, nil
}

// counted is the result of a tally.
type counted struct {
	seconds                float64
	committed, lost, later uint64
	starts, cycles         []time.Duration
}

func (t *tally) end() counted {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := counted{time.Since(t.since).Seconds(), t.committed, t.lost, t.later, t.starts, t.cycles}
	t.since = time.Time{}
	return c
}

// gather connects simulated workers to the leader.
func (o *dispatchOptions) gather(ctx context.Context, c *cluster, connections, slots int, closed bool) (*loadGenerator, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost, transport.MaxConnsPerHost = 64, 64, 64
	load := &loadGenerator{server: leader.url, client: &http.Client{Transport: transport}, bytes: c.cycle != core, closed: closed, payload: o.payload}
	if c.cycle == secure {
		load.tls, load.header = c.client.TLSConfig(), http.Header{"Authorization": {c.client.Credentials(leader.url)}}
		transport.TLSClientConfig = c.client.TLSConfig()
	}
	load.ctx, load.fail = context.WithCancelCause(ctx)
	var group errgroup.Group
	group.SetLimit(16)
	for i := range connections {
		w := &worker{name: fmt.Sprintf("w%d", i), load: load, delivered: make(map[string]time.Time)}
		load.workers = append(load.workers, w)
		group.Go(func() error {
			if err := w.connect(load.ctx, leader.url, slots); err != nil {
				return err
			}
			load.running.Go(func() { // at once: the leader drops a worker that ignores its heartbeats
				if err := w.work(load.ctx); err != nil {
					load.fail(err)
				}
			})
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		load.leave()
		return nil, err
	}
	return load, nil
}

// leave closes all connections.
func (c *loadGenerator) leave() {
	c.fail(context.Canceled)
	c.running.Wait()
	for _, w := range c.workers {
		if w.conn != nil {
			_ = w.conn.Close()
		}
	}
	c.client.CloseIdleConnections()
}

// pass waits for d, or until a worker fails.
func (c *loadGenerator) pass(d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}
