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
	// sendBytes makes the workers send real sample bytes. In a closed loop, a worker requests a unit whenever one of
	// its units is committed.
	sendBytes, closedLoop bool
	payload               int // the size of a sample, in bytes
	workers               []*worker
	loadStats             loadStats
	running               sync.WaitGroup
	// onLease, if set, is called for each unit that a worker receives.
	onLease func(loop.Unit)
	// fail stops all workers.
	fail context.CancelCauseFunc
	ctx  context.Context
}

// loadStats collects counts and latencies between begin and end.
type loadStats struct {
	mu sync.Mutex
	// since is the start of the measurement, or zero outside a measurement. The counts are of units, by the server's
	// response to their delivery: committed, to be generated again (lost), or to be delivered again (later).
	since                           time.Time
	committed, lost, later          uint64
	leaseLatencies, commitLatencies []time.Duration
}

// recordLease records the latency of a lease request, unless the request was sent before the measurement began.
func (t *loadStats) recordLease(now time.Time, latency time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() && now.Sub(t.since) > latency {
		t.leaseLatencies = append(t.leaseLatencies, latency)
	}
}

// recordResponse counts the response to a delivery. count points to t.committed, t.lost or t.later.
func (t *loadStats) recordResponse(count *uint64, now time.Time, latency time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		*count++
		t.commitLatencies = append(t.commitLatencies, latency)
	}
}

func (t *loadStats) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = time.Now()
	t.committed = 0
	t.lost = 0
	t.later = 0
	t.leaseLatencies = nil
	t.commitLatencies = nil
}

// loadResult is a snapshot of [loadStats] at the end of a measurement.
type loadResult struct {
	seconds                         float64
	committed, lost, later          uint64
	leaseLatencies, commitLatencies []time.Duration
}

func (t *loadStats) end() loadResult {
	t.mu.Lock()
	defer t.mu.Unlock()

	c := loadResult{
		seconds:         time.Since(t.since).Seconds(),
		committed:       t.committed,
		lost:            t.lost,
		later:           t.later,
		leaseLatencies:  t.leaseLatencies,
		commitLatencies: t.commitLatencies,
	}
	t.since = time.Time{}
	return c
}

// connectWorkers connects simulated workers to the leader, one per connection, each with that many slots. The cluster's
// cycle says what is measured: core sends no sample bytes, and secure uses TLS and tokens.
func (o *dispatchOptions) connectWorkers(
	ctx context.Context, c *cluster, connections, slots int, closedLoop bool,
) (*loadGenerator, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, err
	}

	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns = 64
	transport.MaxIdleConnsPerHost = 64
	transport.MaxConnsPerHost = 64
	load := &loadGenerator{
		server:     leader.url,
		client:     &http.Client{Transport: transport},
		sendBytes:  c.cycle != core,
		closedLoop: closedLoop,
		payload:    o.payload,
	}

	if c.cycle == secure {
		load.tls = c.client.TLSConfig()
		load.header = http.Header{"Authorization": {c.client.Credentials(leader.url)}}
		transport.TLSClientConfig = c.client.TLSConfig()
	}

	load.ctx, load.fail = context.WithCancelCause(ctx)

	// Open at most 16 connections at a time. Each worker then runs until load.ctx ends.
	var group errgroup.Group
	group.SetLimit(16)

	for i := range connections {
		w := &worker{name: fmt.Sprintf("w%d", i), load: load, deliveredAt: make(map[string]time.Time)}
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
		load.close()
		return nil, err
	}
	return load, nil
}

// close closes all connections.
func (c *loadGenerator) close() {
	c.fail(context.Canceled)
	c.running.Wait()
	for _, w := range c.workers {
		if w.conn != nil {
			_ = w.conn.Close()
		}
	}
	c.client.CloseIdleConnections()
}

// sleep waits for d, or until a worker fails.
func (c *loadGenerator) sleep(d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}
