package history

import (
	"context"
	"embed"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/internal/lru"
	"hone/internal/sqlfile"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// Query runs SQL on a view that has reached a sequence.
type Query func(ctx context.Context, query string, atLeast uint64) (api.Table, error)

// Scan is like Query, but passes the rows to a function, which must not keep them.
type Scan func(ctx context.Context, query string, atLeast uint64, each func(arrow.RecordBatch) error) error

// Options holds a reader's dependencies. Its queries need no sandbox.
type Options struct {
	Query Query
	Scan  Scan
	// CacheBytes bounds the cached counts of all lines.
	CacheBytes int
}

// Reader reads the histories of lines. It is safe for concurrent use.
type Reader struct {
	query Query
	scan  Scan
	// batchRows is about the number of outcomes that one query reads.
	batchRows int64
	// lines maps the names of a space and a line to their *lineIndex.
	lines  sync.Map
	counts lru.Cache[sourceKey, *counts]
}

// NewReader returns a reader that has read nothing yet.
func NewReader(o Options) *Reader {
	r := &Reader{query: o.Query, scan: o.Scan, batchRows: 100_000}
	r.counts.MaxBytes = o.CacheBytes
	return r
}

// lineIndex has the latest history of a line.
type lineIndex struct {
	mu      sync.Mutex
	history *History
}

// History returns the index of a line's results. It reads only the versions that have changed since the last call.
func (r *Reader) History(ctx context.Context, l *Line) (*History, error) {
	stored, _ := r.lines.LoadOrStore([2]string{l.Space.Name, l.Name}, new(lineIndex))
	index, _ := stored.(*lineIndex)
	index.mu.Lock()
	defer index.mu.Unlock()

	h := &History{reader: r, line: l, measures: measuresOf(l.Space), revision: l.Revision()}
	last := index.history
	if last != nil && last.revision == h.revision {
		h.contents = last.contents
		return h, nil
	}

	h.contents = &contents{inventories: map[Version]*inventory{}}
	var known map[Version]*inventory
	if last != nil && last.line.SpaceAt == l.SpaceAt && slices.Equal(last.measures, h.measures) {
		h.schema = last.schema
		known = last.inventories
	} else {
		source, err := r.source(ctx, l)
		if err != nil {
			return nil, err
		}
		h.schema = source.Schema
	}

	if err := h.readInventories(ctx, known); err != nil {
		return nil, err
	}
	h.arrange()
	index.history = h
	return h, nil
}

func (r *Reader) source(ctx context.Context, l *Line) (*verdicts.Source, error) {
	schema, err := api.Schema(ctx, r.query, l.Space.Name, l.Sequence)
	return &verdicts.Source{Query: r.query, Space: l.Space, Schema: schema, Sequence: l.Sequence}, err
}

// batches divides a list into runs whose sizes add up to at most limit. A larger item is a run by itself.
func batches[T any](all []T, limit int64, size func(T) int64) (runs [][]T) {
	for len(all) > 0 {
		n := 1
		for sum := size(all[0]); n < len(all) && sum+size(all[n]) <= limit; n++ {
			sum += size(all[n])
		}
		runs = append(runs, all[:n])
		all = all[n:]
	}
	return runs
}

// sqlTexts quotes strings for IN (...).
func sqlTexts(texts []string) string { return strings.Join(lists.Map(texts, api.SQLText), ", ") }
