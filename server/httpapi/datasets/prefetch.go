package datasets

import (
	"context"
	"iter"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// requestPrefetch and serverPrefetch bound the bytes that are read ahead, for one request and for all.
	requestPrefetch = 32 << 20
	serverPrefetch  = 256 << 20
	// minReadCost is what a smaller sample counts as. It bounds the number of reads ahead: 64 for one request, and 512
	// for the server.
	minReadCost = 512 << 10
)

// prefetcher reads samples concurrently, which hides a bucket's latency. Requests share its budget equally. A request
// never waits for the budget: without any, it reads one sample at a time, so stalled clients block no other.
type prefetcher struct {
	objects  route.Objects
	budget   *semaphore.Weighted
	requests atomic.Int64
}

func newPrefetcher(objects route.Objects) *prefetcher {
	return &prefetcher{objects: objects, budget: semaphore.NewWeighted(serverPrefetch)}
}

// pendingRead is a read that has begun. Its bytes and err are valid once done is closed.
type pendingRead struct {
	cost  int64
	done  chan struct{}
	bytes []byte
	err   error
}

// read yields the bytes of the samples in order. No read outlives the iteration.
func (p *prefetcher) read(ctx context.Context, samples []loop.Address) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		// queue has the reads that have begun, from samples[i] on. reserved is their part of the budget.
		var queue []*pendingRead
		var reserved int64
		ctx, cancel := context.WithCancel(ctx)
		p.requests.Add(1)
		defer func() {
			cancel()
			for _, r := range queue {
				<-r.done
			}
			p.budget.Release(reserved)
			p.requests.Add(-1)
		}()

		for i := range samples {
			// The sample that is needed now costs nothing, so a request makes progress without any budget.
			if len(queue) == 0 {
				queue = append(queue, p.begin(ctx, samples[i], 0))
			}

			// Read ahead as far as this request's share of the budget allows.
			share := min(requestPrefetch, serverPrefetch/p.requests.Load())
			for _, address := range samples[i+len(queue):] {
				cost := max(address.Length, minReadCost)
				if reserved+cost > share || !p.budget.TryAcquire(cost) {
					break
				}
				reserved += cost
				queue = append(queue, p.begin(ctx, address, cost))
			}

			r := queue[0]
			<-r.done
			if !yield(r.bytes, r.err) {
				return
			}

			r.bytes = nil // the queue's array still refers to r
			queue = queue[1:]
			reserved -= r.cost
			p.budget.Release(r.cost)
		}
	}
}

// begin starts a read in the background. cost is the part of the budget that the caller has acquired for it.
func (p *prefetcher) begin(ctx context.Context, address loop.Address, cost int64) *pendingRead {
	r := &pendingRead{cost: cost, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.bytes, r.err = route.ReadEntries(ctx, p.objects, address)
	}()
	return r
}
