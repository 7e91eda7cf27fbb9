package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// options configure one run.
type options struct {
	dir string
	// connections is the number of workers, window that of jobs in flight, and payload the bytes per job. rate is the
	// jobs per second at which start latency is measured; 0 skips that.
	connections, window, payload, rate int
	// seconds is the duration of each phase.
	seconds time.Duration
}

// kind is a peer, which is a job queue that Hone is compared with, and a durability setting.
type kind struct {
	name string
	// durable describes how durable a completion is when it is counted.
	durable string
	// missing returns an error if a required program is not installed.
	missing func() error
	start   func(ctx context.Context, o *options) (queue, error)
}

// queue is a running server and its clients.
type queue interface {
	// put enqueues jobs, in a batch if the queue supports that, and returns when they are as durable as configured.
	put(ctx context.Context, jobs [][]byte) error
	// work passes each job to started, and calls done when its completion is confirmed. It returns once the workers are
	// running; they stop with ctx.
	work(ctx context.Context, o *options, started func(job []byte), done func()) error
	stop() error
}

// Each of the producers enqueues batch jobs at a time.
const (
	batch     = 200
	producers = 8
)

var peers = []kind{
	{
		"nats-double",
		"page cache, synced every 2 minutes; the acknowledgement is confirmed",
		nothing,
		natsKind(false, true),
	},
	{
		"nats-ack",
		"page cache, synced every 2 minutes; the acknowledgement is sent, and not waited for",
		nothing,
		natsKind(false, false),
	},
	{"nats-sync-double", "each write is synced; the acknowledgement is confirmed", nothing, natsKind(true, true)},
	{"asynq-everysec", "Redis: synced every second", installed("redis-server"), asynqKind("everysec")},
	{"asynq-always", "Redis: synced before each answer", installed("redis-server"), asynqKind("always")},
	{
		"river",
		"PostgreSQL: synced at each commit; ends are committed in batches, after the work has returned",
		installed("postgres", "initdb"),
		startRiver,
	},
}

// nothing is the kind.missing of a peer that needs no installed program.
func nothing() error { return nil }

// installed returns the kind.missing of a peer that needs these programs.
func installed(programs ...string) func() error {
	return func() error {
		for _, p := range programs {
			if _, err := exec.LookPath(p); err != nil {
				return fmt.Errorf("%s is not installed: see bench/peers/README.md", p)
			}
		}
		return nil
	}
}

// read takes one reading of a peer. It enqueues jobs for o.seconds, then processes them for as long. With o.rate it
// finally measures start latency.
func read(ctx context.Context, k *kind, o *options) (_ []measure, err error) {
	q, err := k.start(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, q.stop()) }()

	enqueued, fillTime, err := fill(ctx, q, o)
	if err != nil {
		return nil, fmt.Errorf("put: %w", err)
	}

	working, stopWorkers := context.WithCancel(ctx)
	defer stopWorkers()
	t := &tally{want: enqueued, all: make(chan struct{})}
	if err := q.work(working, o, t.started, t.done); err != nil {
		return nil, fmt.Errorf("work: %w", err)
	}

	select {
	case <-t.all:
	case <-time.After(o.seconds):
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	completed, workTime := t.since()
	name := fmt.Sprintf("peak/%s/%d", k.name, o.connections)
	measures := []measure{
		{Name: name + "/units", Value: float64(completed) / workTime.Seconds(), Unit: "units/s", Note: k.durable},
		{Name: name + "/put", Value: float64(enqueued) / fillTime.Seconds(), Unit: "jobs/s"},
		{Name: name + "/window", Value: float64(o.window), Unit: "units out"},
	}

	if o.rate > 0 {
		select { // a backlog would delay the measured jobs
		case <-t.all:
		case <-time.After(10 * o.seconds):
			return measures, errors.New("timed out while draining the queue")
		}
		t.paced()
		if err := pace(ctx, q, o); err != nil {
			return measures, fmt.Errorf("put: %w", err)
		}
		measures = append(measures, quantiles(name+"/start", t.starts())...)
	}
	return measures, nil
}

// fill enqueues jobs for o.seconds.
func fill(ctx context.Context, q queue, o *options) (jobs int, took time.Duration, err error) {
	began := time.Now()
	var lock sync.Mutex
	var group sync.WaitGroup
	for range producers {
		group.Go(func() {
			for time.Since(began) < o.seconds && ctx.Err() == nil {
				putErr := q.put(ctx, fresh(batch, o.payload))
				lock.Lock()
				jobs += batch
				err = errors.Join(err, putErr)
				failed := err != nil
				lock.Unlock()

				if failed {
					return
				}
			}
		})
	}

	group.Wait()
	return jobs, time.Since(began), errors.Join(err, ctx.Err())
}

// pace enqueues single jobs at a constant rate.
func pace(ctx context.Context, q queue, o *options) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()

	var group sync.WaitGroup
	var lock sync.Mutex
	var putErrs error
	for put, began := 0, time.Now(); time.Since(began) < o.seconds; {
		for due := int(time.Since(began).Seconds() * float64(o.rate)); put < due; put++ {
			group.Go(func() {
				if err := q.put(ctx, fresh(1, o.payload)); err != nil {
					lock.Lock()
					putErrs = errors.Join(putErrs, err)
					lock.Unlock()
				}
			})
		}

		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	group.Wait()
	time.Sleep(time.Second) // let the last jobs start
	return putErrs
}

// fresh returns jobs whose payload begins with their creation time.
func fresh(n, payload int) [][]byte {
	jobs := make([][]byte, n)
	for i := range jobs {
		jobs[i] = make([]byte, payload)
		binary.LittleEndian.PutUint64(jobs[i], uint64(time.Now().UnixNano()))
	}
	return jobs
}

// tally counts completed jobs.
type tally struct {
	want int
	all  chan struct{} // closed when all jobs are complete

	mu          sync.Mutex
	ended       int
	first, last time.Time
	// While pacing, latencies collects the time from each job's creation to its start.
	pacing    bool
	latencies []time.Duration
}

func (t *tally) started(job []byte) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.first.IsZero() {
		t.first = now
	}
	if t.pacing {
		created := time.Unix(0, int64(binary.LittleEndian.Uint64(job)))
		t.latencies = append(t.latencies, now.Sub(created))
	}
}

func (t *tally) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended++
	t.last = time.Now()
	if t.ended == t.want {
		close(t.all)
	}
}

// since returns the number of completed jobs and the time from the first start to the last completion.
func (t *tally) since() (int, time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended, max(t.last.Sub(t.first), time.Microsecond)
}

// paced starts the collection of latencies.
func (t *tally) paced() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pacing = true
}

// starts returns the latencies collected so far.
func (t *tally) starts() []time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.latencies)
}

// quantiles are the median and the 99th percentile, by nearest rank.
func quantiles(name string, taken []time.Duration) []measure {
	if len(taken) == 0 {
		return nil
	}

	slices.Sort(taken)
	line := func(what string, at float64) measure {
		return measure{
			Name:  name + "/" + what,
			Value: taken[int(math.Ceil(at*float64(len(taken))))-1].Seconds() * 1000,
			Unit:  "ms",
		}
	}
	return []measure{line("p50", .5), line("p99", .99)}
}
