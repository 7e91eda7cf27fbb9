package fleet

import (
	"fmt"
	"math/bits"
	"time"

	"hone/coordinator/schedule"
	"hone/loop"
)

// ledger stands in for the cluster's replicated state: it tracks which samples are committed.
type ledger struct {
	components map[schedule.Place]*component
}

// component tracks the committed samples of a round's component, and the attempt numbers of its rejected samples. In
// its bitsets, sample i is bit i%64 of word i/64.
type component struct {
	at        schedule.Place
	campaign  *progress
	quota     uint64
	reserved  uint64         // samples offered to the scheduler so far
	committed []uint64       // bitset of the committed samples
	count     uint64         // number of bits set in committed
	retried   []uint64       // bitset of the samples that have an entry in attempts
	attempts  map[uint64]int // current attempt by index; 0 without an entry
}

// progress tracks a running campaign.
type progress struct {
	*Campaign
	remaining uint64 // samples that are not committed yet
	ended     time.Time
}

// open registers a component.
func (l *ledger) open(at schedule.Place, campaign *progress, quota uint64) *component {
	l.components[at] = &component{
		at:        at,
		campaign:  campaign,
		quota:     quota,
		committed: make([]uint64, (quota+63)/64),
		retried:   make([]uint64, (quota+63)/64),
		attempts:  make(map[uint64]int),
	}
	return l.components[at]
}

// countPending counts the samples of a unit that a commit would accept now.
func (c *component) countPending(u loop.Unit) (n int) {
	c.forEachPendingRange(u, func(from, to uint64) { n += int(to - from) })
	return n
}

// commit marks the samples in [from, to) as committed. Duplicates count once.
func (c *component) commit(from, to uint64) {
	before := c.count
	for i := from; i < to; {
		// Set the n bits of the range that lie in this word, and count those that were clear.
		word := i / 64
		first := i % 64
		n := min(64-first, to-i)
		mask := (^uint64(0) >> (64 - n)) << first
		c.count += uint64(bits.OnesCount64(mask &^ c.committed[word]))
		c.committed[word] |= mask
		i += n
	}
	c.campaign.remaining -= c.count - before
}

// forEachPendingRange calls do for each contiguous range of the unit's samples that are uncommitted and whose current
// attempt is the unit's.
func (c *component) forEachPendingRange(u loop.Unit, do func(from, to uint64)) {
	end := u.First + uint64(u.Count)
	start := u.First
	for i := u.First; i < end; i++ {
		word := i / 64
		bit := uint64(1) << (i % 64)
		attempt := 0
		if c.retried[word]&bit != 0 {
			attempt = c.attempts[i]
		}

		// A sample that is not pending ends the range that began at start.
		if c.committed[word]&bit != 0 || attempt != u.Attempt {
			if start < i {
				do(start, i)
			}
			start = i + 1
		}
	}

	if start < end {
		do(start, end)
	}
}

// reject records that a gate rejected a sample, which begins its next attempt.
func (c *component) reject(index uint64) {
	c.retried[index/64] |= 1 << (index % 64)
	c.attempts[index]++
}

// check returns an error if a component's committed samples differ from its quota.
func (l *ledger) check() error {
	for at, c := range l.components {
		if c.count != c.quota {
			return fmt.Errorf("component %d of campaign %s has %d samples instead of %d",
				at.Component, at.Campaign, c.count, c.quota)
		}
	}
	return nil
}
