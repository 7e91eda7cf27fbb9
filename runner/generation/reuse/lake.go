package reuse

import (
	"context"
	"embed"
	"maps"
	"os"
	"slices"
	"sync"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/runner/project"
)

// This file keeps each sample once. A store deletes its file when the lake has the same bytes, and reads those instead.

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

const (
	// pruneEvery is the size of the new files after which the store is pruned.
	pruneEvery = 256 << 20
	// These limit the samples of one request.
	maxQueried = 1000
	maxFetched = 32
)

// contents says what a store has, by the path of each sample's file.
type contents struct {
	mu      sync.Mutex
	digests map[string]loop.Digest
	// prunable has the files that exist, except renders.
	prunable map[string]loop.Digest
	// newFiles and newBytes count those since the last pruning.
	newFiles, newBytes int
}

func (c *contents) digestOf(path string) (digest loop.Digest, isStored bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	digest, isStored = c.digests[path]
	return digest, isStored
}

func (c *contents) add(path string, digest loop.Digest, isPrunable bool, newBytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.digests == nil {
		c.digests = map[string]loop.Digest{}
		c.prunable = map[string]loop.Digest{}
	}

	c.digests[path] = digest
	if isPrunable {
		c.prunable[path] = digest
		c.newFiles++
		c.newBytes += newBytes
	}
}

// needsPruning also limits the queries for rejected samples, whose files stay.
func (c *contents) needsPruning() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.newBytes >= pruneEvery && c.newFiles >= len(c.prunable)/4
}

func (c *contents) beginPruning() (prunable map[string]loop.Digest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.newFiles = 0
	c.newBytes = 0
	return maps.Clone(c.prunable)
}

func (c *contents) removeFile(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.prunable, path)
	_ = os.Remove(path) // the next run tries again
}

// loadContents reads the index of the run's store.
func (s *sampleStore) loadContents(p *project.Project) {
	s.hasCamera = p.Camera.Enabled
	s.controlHasCamera = space.HasCamera(&p.Space)
	for _, sample := range s.samples() {
		path := s.path(&sample)
		s.contents.add(path, sample.Digest, !s.isRender(&sample) && project.Exists(path), 0 /* newBytes */)
	}
}

// isRender reports whether a camera changes a sample. Reports and other cameras then need its file.
func (s *sampleStore) isRender(sample *storedSample) bool {
	return s.controlHasCamera || (s.hasCamera && sample.Arm != arms.Control)
}

// Prune deletes the files of the samples that the lake has. After an error, the next call continues.
func (u *Cache) Prune(ctx context.Context) error {
	if u.store == nil {
		return nil
	}
	files := u.store.contents.beginPruning()
	if len(files) == 0 {
		return nil
	}

	client := u.check.client
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	schema, err := api.Schema(ctx, client.OwnSQL, u.project.Space.Name, status.Sequence)
	if err != nil {
		return err
	}

	for paths := range slices.Chunk(lists.SortedKeys(files), maxQueried) {
		digests := lists.Map(paths, func(path string) string { return files[path].String() })
		table, err := client.OwnSQL(ctx, queries.Text("committed", schema, sqlfile.Literal(digests)), status.Sequence)
		if err != nil {
			return err
		}

		isCommitted := map[any]bool{}
		for _, row := range table.Rows {
			isCommitted[row[0]] = true
		}
		for i, path := range paths {
			if isCommitted[digests[i]] {
				u.store.contents.removeFile(path)
			}
		}
	}
	return nil
}

// lakeReader downloads the pruned samples of a unit, a few at a time.
type lakeReader struct {
	client *api.Client
	// upcoming has the digests in the order in which they will be read.
	upcoming []loop.Digest
	fetched  map[loop.Digest][]loop.Member
}

func (u *Cache) newLakeReader(requests []storedSample) *lakeReader {
	r := &lakeReader{client: u.check.client}
	for i := range requests {
		path := u.store.path(&requests[i])
		if digest, isStored := u.store.contents.digestOf(path); isStored && !project.Exists(path) {
			r.upcoming = append(r.upcoming, digest)
		}
	}
	return r
}

// read returns a sample's files, or nil. The server has none of a withdrawn or erased sample.
func (r *lakeReader) read(ctx context.Context, digest loop.Digest) []loop.Member {
	if at := slices.Index(r.upcoming, digest); at >= 0 && r.fetched[digest] == nil {
		r.fetch(ctx, lists.Head(r.upcoming[at:], maxFetched))
	}
	if r.fetched[digest] == nil { // one missing sample fails a whole request
		r.upcoming = nil
		r.fetch(ctx, []loop.Digest{digest})
	}
	return r.fetched[digest]
}

func (r *lakeReader) fetch(ctx context.Context, digests []loop.Digest) {
	r.fetched = map[loop.Digest][]loop.Member{}
	for sample, err := range r.client.Samples(ctx, digests) {
		if err == nil {
			r.fetched[sample.Digest] = sample.Members
		}
	}
}
