package export

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

const (
	// requestBytes is the size that a request aims at.
	requestBytes = 8 << 20
	// defaultFirstRequest is the default of Export.firstRequest.
	defaultFirstRequest = 16
	// maxRequests bounds the concurrent requests. More would only wait for the one goroutine that writes.
	maxRequests = 16
)

// downloaded is a verified sample, with what depends on it alone.
type downloaded struct {
	entry
	// size is that of its members.
	size      int64
	broken    brokenImages
	imageHash uint64
}

// downloader downloads, verifies and inspects samples on all cores, and yields them in order.
type downloader struct {
	e    *Export
	rows *listing
	// sampleBytes is the mean size of the latest samples; 0 before the first.
	sampleBytes atomic.Int64
}

// request is the download of consecutive positions of an export.
type request struct {
	// parts receives its samples. A part ends at requestBytes, so samples that are larger than expected do not fill the
	// memory. err is valid once parts is closed.
	parts chan []downloaded
	err   error
}

// samples yields the samples from one position of the export up to another. An error is yielded last.
func (d *downloader) samples(ctx context.Context, from, until int64) iter.Seq2[*downloaded, error] {
	return func(yield func(*downloaded, error) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		requests := make(chan *request, min(runtime.GOMAXPROCS(0), maxRequests))
		running.Go(func() {
			defer close(requests)
			for position := from; position < until; {
				r := &request{parts: make(chan []downloaded, 1)}
				if !wait.Send(ctx, requests, r) {
					return
				}

				numbers := d.rows.order[position:min(until, position+d.requestSamples())]
				position += int64(len(numbers))
				running.Go(func() {
					defer close(r.parts)
					r.err = d.fetch(ctx, numbers, r.parts)
				})
			}
		})

		for r := range requests {
			for part := range r.parts {
				if err := ctx.Err(); err != nil { // then an earlier part may be missing
					yield(nil, err)
					return
				}
				for i := range part {
					if !yield(&part[i], nil) {
						return
					}
				}
			}
			if r.err != nil {
				yield(nil, r.err)
				return
			}
		}

		if err := ctx.Err(); err != nil { // the requests may have ended early
			yield(nil, err)
		}
	}
}

// requestSamples returns the number of samples for the next request.
func (d *downloader) requestSamples() int64 {
	sampleBytes := d.sampleBytes.Load()
	if sampleBytes == 0 {
		return cmp.Or(d.e.firstRequest, defaultFirstRequest)
	}
	return min(max(1, requestBytes/sampleBytes), api.MaxWanted)
}

// fetch downloads the samples with the given row numbers of the manifest. It sends those before an error too.
func (d *downloader) fetch(ctx context.Context, numbers []int64, parts chan<- []downloaded) error {
	rows := make([]api.Row, len(numbers))
	digests := make([]loop.Digest, len(numbers))
	for i, number := range numbers {
		var err error
		rows[i], err = d.rows.row(number)
		if err != nil {
			return err
		}
		digests[i] = rows[i].Digest
	}

	var part []downloaded
	var partBytes int64
	send := func() {
		if len(part) > 0 {
			d.sampleBytes.Store(max(1, partBytes/int64(len(part))))
			wait.Send(ctx, parts, part)
		}
		part = nil
		partBytes = 0
	}

	for sample, err := range Download(ctx, d.e.client, d.e.target.head.Dataset, numbers, digests) {
		if err != nil {
			send()
			return err
		}

		row := &rows[0]
		rows = rows[1:]
		size := lists.SumOf(sample.Members, func(m loop.Member) int64 { return int64(len(m.Bytes)) })
		part = append(part, downloaded{
			entry:     entry{row, &sample},
			size:      size,
			broken:    findBroken(row.Key, sample.Members),
			imageHash: imageHash(sample.Members),
		})

		partBytes += size
		if partBytes >= requestBytes {
			send()
		}
	}

	send()
	return ctx.Err()
}

// Download is like [api.Client.DatasetRows]. If the bytes of a sample are wrong because its pack is damaged, the error
// names the pack.
func Download(
	ctx context.Context, client *api.Client, dataset string, rows []int64, digests []loop.Digest,
) iter.Seq2[api.Sample, error] {
	return func(yield func(api.Sample, error) bool) {
		remaining := digests
		for sample, err := range client.DatasetRows(ctx, dataset, rows, digests) {
			_, isExplained := errors.AsType[*api.Problem](err)
			switch {
			case err == nil:
				remaining = remaining[1:]
			case !isExplained:
				// A sample is complete only when the next begins, so the damage may be in either.
				err = cmp.Or(findDamage(ctx, client, lists.Head(remaining, 2)), err)
			}
			if !yield(sample, err) {
				return
			}
		}
	}
}

// findDamage returns the server's error about the first damaged sample, or nil. The server verifies a sample that is
// requested alone.
func findDamage(ctx context.Context, client *api.Client, digests []loop.Digest) error {
	for _, digest := range digests {
		for _, err := range client.Samples(ctx, []loop.Digest{digest}) {
			if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Status == http.StatusInternalServerError {
				return err
			}
		}
	}
	return nil
}
