package analytics

import (
	"context"
	"fmt"
	"math/bits"
	"sync/atomic"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/sqlfile"
	"hone/loop/evidence"
)

// This file numbers the groups of an entry's outcomes without reading their long names. (Outcomes of one group, such as
// the objects of one image, are not independent; see evidenceEntry for entries.) The rows carry a hash of the group's
// name. If some hash repeats, DuckDB lists the repeated groups in the order of their names, and a partitioned hash join
// gives each row its group's position in that list.

// groupNumbers returns the group number of each of the entry's rows, given the hashes of their group names, or nil if
// every row is alone in its group. Groups of several rows are numbered from 1, and a row that is alone gets 0. Among
// ten million names, the probability of a hash collision is 1 in 400,000.
func (e *evidenceEntry) groupNumbers(ctx context.Context, r *evidenceReader, hashes []uint64) ([]uint32, error) {
	rows := partitionHashes(hashes, r.executor)
	if !rows.hasDuplicate(r.executor) {
		return nil, nil
	}

	// All names share the common prefix of the least and the greatest. DuckDB sorts faster without it, so the query
	// orders the names from the character after it (SQL counts from 1).
	groups := e.groupsQuery(r)
	var names struct{ First, Last string }
	if err := sqlfile.ScanRow(ctx, r.conn, &names, queries.Text("group_name_range", groups)); err != nil {
		return nil, err
	}

	query := queries.Text("repeated_groups", groups, commonPrefixLen(names.First, names.Last)+1)
	var repeated []uint64
	appendHashes := columnAppender(&repeated, 0, (*array.Uint64).Uint64Values)
	err := duck.ReadArrow(ctx, r.conn, query, nil, func(b arrow.RecordBatch) error {
		if !appendHashes(b.Column(0)) {
			return fmt.Errorf("hashes are %s", b.Column(0).DataType())
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return rows.numbers(repeated, r.executor), nil
}

// groupsQuery returns a query for the name and the hash of each outcome's group.
func (e *evidenceEntry) groupsQuery(r *evidenceReader) string {
	return e.outcomesQuery(r, `"group" AS _name, _group`)
}

// commonPrefixLen returns the length of the common prefix of two strings, in runes.
func commonPrefixLen(a, b string) (n int) {
	for _, r := range a {
		other, size := utf8.DecodeRuneInString(b)
		if size == 0 || other != r {
			break
		}
		b = b[size:]
		n++
	}
	return n
}

// hashPartitions holds hashes radix-partitioned by their top bits, so that all candidates for equality
// fit in the CPU cache.
type hashPartitions struct {
	hashes  []uint64
	indices []uint32                  // the original index of each hash
	ends    [numPartitions + 1]uint32 // partition p is hashes[ends[p]:ends[p+1]]
}

const (
	numPartitions  = 1 << 9
	partitionShift = 64 - 9
)

// partitionHashes is one pass of a parallel radix sort: count per chunk, compute the offsets, then scatter.
func partitionHashes(hashes []uint64, executor evidence.Executor) *hashPartitions {
	n := len(hashes)
	p := &hashPartitions{hashes: make([]uint64, n), indices: make([]uint32, n)}

	// The input is cut into chunks, which are processed in parallel: one per 65,536 hashes, and at most 16.
	chunks := min(16, (n>>16)+1)

	// Count the hashes of each chunk by partition.
	offsets := make([][numPartitions]uint32, chunks)
	executor(chunks, func(chunk int) {
		for _, h := range hashes[n*chunk/chunks : n*(chunk+1)/chunks] {
			offsets[chunk][h>>partitionShift]++
		}
	})

	// Replace each count by the position at which that chunk starts to write into that partition.
	offset := uint32(0)
	for partition := range numPartitions {
		for chunk := range offsets {
			count := offsets[chunk][partition]
			offsets[chunk][partition] = offset
			offset += count
		}
		p.ends[partition+1] = offset
	}

	// Scatter the hashes. The chunks write to disjoint ranges, so they need no lock.
	executor(chunks, func(chunk int) {
		next := &offsets[chunk]
		for i := n * chunk / chunks; i < n*(chunk+1)/chunks; i++ {
			h := hashes[i]
			to := next[h>>partitionShift]
			p.hashes[to] = h
			p.indices[to] = uint32(i)
			next[h>>partitionShift] = to + 1
		}
	})
	return p
}

// partition returns the hashes of one partition, and their original indices.
func (p *hashPartitions) partition(partition int) (hashes []uint64, indices []uint32) {
	from := p.ends[partition]
	to := p.ends[partition+1]
	return p.hashes[from:to], p.indices[from:to]
}

// hasDuplicate reports whether any hash occurs more than once.
func (p *hashPartitions) hasDuplicate(executor evidence.Executor) bool {
	var found atomic.Bool
	executor(numPartitions, func(partition int) {
		hashes, _ := p.partition(partition)
		table := newHashTable(len(hashes))
		for i := 0; i < len(hashes) && !found.Load(); i++ {
			if slot := table.find(hashes[i]); table.numbers[slot] == 0 {
				table.hashes[slot] = hashes[i]
				table.numbers[slot] = 1
			} else {
				found.Store(true)
			}
		}
	})
	return found.Load()
}

// numbers returns, for each hash in the original order, its 1-based position in list, or 0 if it is not in list.
func (p *hashPartitions) numbers(list []uint64, executor evidence.Executor) []uint32 {
	numbers := make([]uint32, len(p.hashes))
	listed := partitionHashes(list, executor)

	// For each partition, build a table of the listed hashes, and probe it with the rows' hashes.
	executor(numPartitions, func(partition int) {
		hashes, indices := listed.partition(partition)
		table := newHashTable(len(hashes))
		for i, h := range hashes {
			slot := table.find(h)
			table.hashes[slot] = h
			table.numbers[slot] = indices[i] + 1
		}

		hashes, indices = p.partition(partition)
		for i, h := range hashes {
			numbers[indices[i]] = table.numbers[table.find(h)]
		}
	})

	return numbers
}

// hashTable maps hashes to numbers, with linear probing.
type hashTable struct {
	hashes  []uint64
	numbers []uint32 // 0 marks an empty slot
}

// newHashTable returns a table for that many hashes. Its size is a power of two, so that find can wrap with a mask.
// It is at most two thirds full, so that a probe always reaches an empty slot.
func newHashTable(hashes int) hashTable {
	size := 1 << bits.Len(uint(hashes*3/2))
	return hashTable{make([]uint64, size), make([]uint32, size)}
}

// find returns the slot that holds h, or the empty slot where h belongs.
func (t *hashTable) find(h uint64) int {
	slot := int(h) & (len(t.hashes) - 1)
	for t.numbers[slot] != 0 && t.hashes[slot] != h {
		slot = (slot + 1) & (len(t.hashes) - 1)
	}
	return slot
}
