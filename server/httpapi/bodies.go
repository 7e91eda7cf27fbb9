package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"golang.org/x/sync/semaphore"

	"hone/api"
	"hone/api/spec"
	"hone/server/httpapi/route"
)

// BodyMemory is the memory budget, in bytes, for request bodies that are buffered: documents and JSON.
type BodyMemory struct {
	// Shared is the budget of all requests together. A request that needs more runs alone, except for small ones.
	Shared int64
	// Single is the limit for one request.
	Single int64
}

// memoryTimeout is how long a request waits for memory before it fails with 503.
const memoryTimeout = 20 * time.Second

// bodyLimiter is admission control for request bodies. It enforces each route's MaxBodyBytes, and reserves memory
// before a body is read and again before it is decoded. Routes without MaxBodyBytes, such as those of package ingest,
// do both themselves.
type bodyLimiter struct {
	maxPerRequest            int64
	readBudget, decodeBudget laneBudget
}

// newBodyLimiter gives half of the shared memory to reading and half to decoding. A reservation counts as small (see
// laneBudget) up to 256 KiB for reading, and up to 4 MiB for decoding.
func newBodyLimiter(m BodyMemory) *bodyLimiter {
	return &bodyLimiter{
		maxPerRequest: m.Single,
		readBudget:    newLaneBudget(m.Shared/2, 256<<10),
		decodeBudget:  newLaneBudget(m.Shared/2, 4<<20),
	}
}

// limit is the middleware.
func (b *bodyLimiter) limit(c huma.Context, next func(huma.Context)) {
	op := c.Operation()
	if op.RequestBody == nil || op.MaxBodyBytes <= 0 {
		next(c)
		return
	}

	r, w := humago.Unwrap(c)
	if r.ContentLength > op.MaxBodyBytes {
		route.WriteProblem(w, tooLarge(op))
		return
	}
	if op.Metadata[route.StreamedBody] != nil { // the handler reads the body as a stream, so nothing is buffered here
		next(c)
		return
	}

	// Reserve memory for the bytes, and read them.
	maxBytes := op.MaxBodyBytes
	if r.ContentLength >= 0 {
		maxBytes = r.ContentLength
	}
	free, ok := b.readBudget.reserve(c.Context(), 2*maxBytes) // io.ReadAll copies it
	if !ok {
		writeBusy(w)
		return
	}
	defer func() { free() }() // a closure, because free is replaced below

	content, problem := readBody(c, maxBytes)
	if problem != nil {
		route.WriteProblem(w, problem)
		return
	}

	// Exchange that reservation for one that covers decoding, which lasts until the handler returns.
	need := decodingMemory(op, content)
	if need > b.maxPerRequest {
		route.WriteProblem(w, api.NewProblem(http.StatusRequestEntityTooLarge, fmt.Sprintf(
			"the body may take %d MiB of the server's memory, and %d MiB are allowed; send fewer values, or start the server with more --memory",
			need>>20, b.maxPerRequest>>20)))
		return
	}

	freeDecoded, ok := b.decodeBudget.reserve(c.Context(), need)
	if !ok {
		writeBusy(w)
		return
	}
	free() // need includes the bytes themselves
	free = freeDecoded
	next(bufferedRequest{c, bytes.NewReader(content)})
}

// readBody reads a body of up to maxBytes.
func readBody(c huma.Context, maxBytes int64) ([]byte, *api.Problem) {
	content, err := io.ReadAll(io.LimitReader(c.BodyReader(), maxBytes+1))
	switch {
	case int64(len(content)) > maxBytes:
		return nil, tooLarge(c.Operation())
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, api.NewProblem(http.StatusRequestTimeout, "timed out while reading the body; retry the request")
	case err != nil:
		return nil, api.NewProblem(http.StatusBadRequest, "the body is truncated: "+err.Error())
	}
	return content, nil
}

func tooLarge(op *huma.Operation) *api.Problem {
	limit := strconv.FormatInt(op.MaxBodyBytes>>20, 10) + " MiB"
	if op.MaxBodyBytes < 1<<20 {
		limit = strconv.FormatInt(op.MaxBodyBytes>>10, 10) + " KiB"
	}
	return api.NewProblem(http.StatusRequestEntityTooLarge, "the body is too large: the limit is "+limit)
}

func writeBusy(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	route.WriteProblem(w, api.NewProblem(http.StatusServiceUnavailable,
		"the server has no memory available for this request; nothing was changed: retry it"))
}

// The memory, in bytes, that JSON needs while it is decoded, validated and decoded again. Each value can cause a
// validation error, and an object can cause one for each missing field.
const (
	jsonPerByte   = 16
	jsonPerValue  = 320
	jsonPerObject = 1024
)

// decodingMemory returns an upper estimate of the memory needed to decode a body.
func decodingMemory(op *huma.Operation, content []byte) int64 {
	if op.RequestBody.Content["application/yaml"] != nil {
		return spec.Memory(content)
	}

	// Count the objects and values by their punctuation, without parsing. Punctuation inside strings does not count.
	need := jsonPerByte*int64(len(content)) + jsonPerValue
	quoted := false
	for i := 0; i < len(content); i++ {
		switch c := content[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++ // skip the escaped character
		case quoted:
		case c == '{':
			need += jsonPerObject
		case c == ',' || c == ':' || c == '[':
			need += jsonPerValue
		}
	}

	if op.Metadata[route.EmbedsYAML] != nil {
		need += spec.YAMLMemory(len(content))
	}
	return need
}

// bufferedRequest is a request whose body has been read.
type bufferedRequest struct {
	request
	body io.Reader
}

// Unwrap gives huma access to the underlying context.
func (b bufferedRequest) Unwrap() huma.Context { return b.request }

func (b bufferedRequest) BodyReader() io.Reader { return b.body }

// laneBudget is a memory budget that sets a quarter aside for small reservations, so that they never queue behind large
// ones.
type laneBudget struct {
	small, large *semaphore.Weighted
	// threshold is the largest small reservation, and size is the capacity of the large lane.
	threshold, size int64
}

func newLaneBudget(bytes, threshold int64) laneBudget {
	small := bytes / 4
	large := bytes - bytes/4
	return laneBudget{
		small:     semaphore.NewWeighted(small),
		large:     semaphore.NewWeighted(large),
		threshold: min(threshold, small),
		size:      large,
	}
}

// reserve waits for the given number of bytes, or for the whole lane if that is smaller.
func (l *laneBudget) reserve(ctx context.Context, bytes int64) (free func(), ok bool) {
	lane := l.small
	if bytes > l.threshold {
		lane = l.large
		bytes = min(bytes, l.size)
	}

	if !lane.TryAcquire(bytes) {
		ctx, cancel := context.WithTimeout(ctx, memoryTimeout)
		defer cancel()
		if lane.Acquire(ctx, bytes) != nil {
			return nil, false
		}
	}
	return func() { lane.Release(bytes) }, true
}
