//go:build duckdb_arrow && cgo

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
	"hone/loop"
)

// groups returns the group number of each of the entry's rows, given the hashes of their group names, or nil if every
// row is alone in its group. Among ten million names, the probability of a hash collision is 1 in 400,000.
func (x *entry) groups(ctx context.Context, r *evidenceReader, hashes []uint64) ([]uint32, error) {
	rows := partitionHashes(hashes, r.each)
	if !rows.hasDuplicate(r.each) {
		return nil, nil
	}
	var first, last string
	s := x.outcomes(r, `"group" AS _name`)
	s.add("SELECT coalesce(min(_name), ''), coalesce(max(_name), '') FROM o")
	if err := r.conn.QueryRowContext(ctx, s.String(), s.args...).Scan(&first, &last); err != nil {
		return nil, err
	}
	// DuckDB sorts names faster without their common prefix, such as sha256.
	s = x.outcomes(r, `"group" AS _name, _group`)
	s.add(fmt.Sprintf("SELECT _group FROM (SELECT _name, _group FROM o WHERE _name IS NOT NULL GROUP BY ALL HAVING count(*) > 1) ORDER BY substr(_name, %d)", commonPrefixLen(first, last)+1))
	var several []uint64
	column := into(&several, 0, (*array.Uint64).Uint64Values)
	err := duck.ReadArrow(ctx, r.conn, s.String(), s.args, func(b arrow.RecordBatch) error {
		if !column(b.Column(0)) {
			return fmt.Errorf("hashes are %s", b.Column(0).DataType())
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return rows.numbers(several, r.each), nil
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
	hashes []uint64
	at     []uint32 // the original index of each hash
	ends   [numPartitions + 1]uint32
}

const (
	numPartitions  = 1 << 9
	partitionShift = 64 - 9
)

func partitionHashes(hashes []uint64, each loop.Executor) *hashPartitions {
	n := len(hashes)
	d := &hashPartitions{hashes: make([]uint64, n), at: make([]uint32, n)}
	places := make([][numPartitions]uint32, min(16, n>>16+1)) // per input chunk; chunks run in parallel
	each(len(places), func(part int) {
		for _, h := range hashes[n*part/len(places) : n*(part+1)/len(places)] {
			places[part][h>>partitionShift]++
		}
	})
	place := uint32(0)
	for partition := range numPartitions {
		for part := range places {
			place, places[part][partition] = place+places[part][partition], place
		}
		d.ends[partition+1] = place
	}
	each(len(places), func(part int) {
		next := &places[part]
		for i := n * part / len(places); i < n*(part+1)/len(places); i++ {
			h := hashes[i]
			to := next[h>>partitionShift]
			d.hashes[to], d.at[to] = h, uint32(i)
			next[h>>partitionShift] = to + 1
		}
	})
	return d
}

func (d *hashPartitions) partition(partition int) (hashes []uint64, at []uint32) {
	from, to := d.ends[partition], d.ends[partition+1]
	return d.hashes[from:to], d.at[from:to]
}

// hasDuplicate reports whether any hash occurs more than once.
func (d *hashPartitions) hasDuplicate(each loop.Executor) bool {
	var found atomic.Bool
	each(numPartitions, func(partition int) {
		hashes, _ := d.partition(partition)
		seen := newHashTable(len(hashes))
		for i := 0; i < len(hashes) && !found.Load(); i++ {
			if place := seen.find(hashes[i]); seen.numbers[place] == 0 {
				seen.hashes[place], seen.numbers[place] = hashes[i], 1
			} else {
				found.Store(true)
			}
		}
	})
	return found.Load()
}

// numbers returns, for each hash in the original order, its 1-based position in list, or 0 if it is not in list.
func (d *hashPartitions) numbers(list []uint64, each loop.Executor) []uint32 {
	numbers, listed := make([]uint32, len(d.hashes)), partitionHashes(list, each)
	each(numPartitions, func(partition int) {
		hashes, at := listed.partition(partition)
		table := newHashTable(len(hashes))
		for i, h := range hashes {
			place := table.find(h)
			table.hashes[place], table.numbers[place] = h, at[i]+1
		}
		hashes, at = d.partition(partition)
		for i, h := range hashes {
			numbers[at[i]] = table.numbers[table.find(h)]
		}
	})
	return numbers
}

// hashTable maps hashes to numbers, with linear probing.
type hashTable struct {
	hashes  []uint64
	numbers []uint32 // 0 marks an empty slot
}

func newHashTable(hashes int) hashTable {
	size := 1 << bits.Len(uint(hashes*3/2))
	return hashTable{make([]uint64, size), make([]uint32, size)}
}

// find returns the slot that holds h, or the empty slot where h belongs.
func (t *hashTable) find(h uint64) int {
	place := int(h) & (len(t.hashes) - 1)
	for t.numbers[place] != 0 && t.hashes[place] != h {
		place = (place + 1) & (len(t.hashes) - 1)
	}
	return place
}
