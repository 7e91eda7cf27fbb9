package datasets

import (
	"context"
	"io/fs"
	"iter"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
	"hone/server/httpapi/route"
)

// slowBucket returns a range's offset as text, after 30 to 36 ms.
type slowBucket struct {
	route.Objects
	requested, running atomic.Int64
}

func (b *slowBucket) CurrentKey(key string) string { return key }

func (b *slowBucket) ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	b.requested.Add(length)
	b.running.Add(1)
	defer b.running.Add(-1)
	if key == "missing" {
		return nil, fs.ErrNotExist
	}

	select {
	case <-time.After(time.Duration(36-offset%7) * time.Millisecond):
		return strconv.AppendInt(nil, offset, 10), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func samplesOfSize(size int64) (samples []loop.Address) {
	for i := range int64(512) {
		samples = append(samples, loop.Address{Offset: i, Length: size})
	}
	return samples
}

// readInOrder returns the number of samples before the first error.
func readInOrder(t *testing.T, p *prefetcher, samples []loop.Address) (n int) {
	t.Helper()
	for got, err := range p.read(t.Context(), samples) {
		if err != nil {
			break
		}
		if string(got) != strconv.Itoa(n) {
			t.Fatalf("sample %s arrived in place %d", got, n)
		}
		n++
	}
	return n
}

func TestPrefetchingHidesLatencyAndEndsWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := new(slowBucket)
		p := newPrefetcher(bucket)
		samples := samplesOfSize(400_000)
		began := time.Now()
		if n := readInOrder(t, p, samples); n != 512 || time.Since(began) > 300*time.Millisecond {
			t.Errorf("%d samples took %v", n, time.Since(began))
		}

		samples[100].Key = "missing"
		if n := readInOrder(t, p, samples); n != 100 {
			t.Errorf("the error came after %d samples", n)
		}
		if bucket.running.Load() != 0 || !p.budget.TryAcquire(serverPrefetch) {
			t.Error("a read or its budget outlived the request")
		}
	})
}

func TestStalledClientsHoldBoundedMemoryAndBlockNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, size = 40, 1 << 20
		bucket := new(slowBucket)

		p := newPrefetcher(bucket)
		for range clients {
			next, stop := iter.Pull2(p.read(t.Context(), samplesOfSize(size)))
			defer stop()
			next()
		}

		if got := bucket.requested.Load(); got > serverPrefetch+clients*size {
			t.Errorf("%d MiB were read", got>>20)
		}
		if n := readInOrder(t, p, samplesOfSize(2*requestPrefetch)); n != 512 {
			t.Errorf("another client got %d samples", n)
		}
	})
}
