package state

import (
	"slices"

	"hone/internal/fault"
	"hone/loop/sample"
	"hone/loop/space"
)

// component tracks the progress of one component of a round (C1). A component is to generate quota samples, which have
// the indices 0 to quota-1. Only the indices below reserved may be leased to workers, and each of those is in exactly
// one of three sets:
//
//	open      → committed   a sample passed the gates
//	open      → open        a gate rejected the sample, and the index moves to its next attempt
//	open      → abandoned   the last attempt was rejected, or the campaign gave up
//	committed → open        the sample was revoked, and the index moves to its next attempt
//
// A sample's name includes its attempt, so a late delivery of an earlier attempt is recognised as stale.
type component struct {
	// generation is for copy-on-write: see [round.mutableComponent].
	generation uint64
	domain     sample.Domain
	number     int

	quota    uint64
	reserved uint64
	// committed and abandoned are disjoint and below reserved.
	committed set
	abandoned set
	// attempts holds the open and committed indices whose current attempt is not 0. Committed indices must keep their
	// attempt, or a retried commit could revive a revoked sample.
	attempts attempts
	// refunded is the number of each index's attempts that do not count towards the limit, because they were refunded
	// (C4).
	refunded attempts
	// reasons groups the abandoned indices by reason, in order of first occurrence.
	reasons []abandonedGroup
	// rejected counts the attempts that a gate rejected.
	rejected uint64

	// open holds the indices below reserved that are neither committed nor abandoned. It is derived.
	open set
}

// attempts maps indices to non-zero attempt numbers, as one set per number, in ascending order.
type attempts []attemptIndices

type attemptIndices struct {
	attempt int
	indices set
}

// get returns the attempt number of an index, or 0.
func (a attempts) get(index uint64) int {
	for i := range a {
		if a[i].indices.contains(index) {
			return a[i].attempt
		}
	}
	return 0
}

// move changes the attempt number of an index. generation is the copy-on-write generation of any set that it creates.
// Note that invariant always evaluates its condition, which here and below also makes the change.
func (a *attempts) move(generation, index uint64, from, to int) {
	if from != 0 {
		i, ok := a.find(from)
		invariant(ok && (*a)[i].indices.remove(index), "index %d is not at attempt %d", index, from)
		if (*a)[i].indices.count == 0 {
			*a = slices.Delete(*a, i, i+1)
		}
	}

	if to != 0 {
		i, ok := a.find(to)
		if !ok {
			*a = slices.Insert(*a, i, attemptIndices{to, set{generation: generation}})
		}
		(*a)[i].indices.add(index)
	}
}

// find returns the position of an attempt number's set, or where it would be inserted.
func (a *attempts) find(attempt int) (int, bool) {
	return slices.BinarySearchFunc(*a, attempt, func(a attemptIndices, attempt int) int { return a.attempt - attempt })
}

// cowCopy returns a copy-on-write copy for a new generation.
func (a attempts) cowCopy(generation uint64) attempts {
	clone := slices.Clone(a)
	for i := range clone {
		clone[i].indices = a[i].indices.cowCopy(generation)
	}
	return clone
}

// abandonedGroup is the set of indices that were abandoned for one reason. gate is empty if no gate was the cause, and
// for otherReasons.
type abandonedGroup struct {
	gate, reason string
	indices      set
}

// Gates write free-form reasons, so their number and length are bounded. Once a component has maxReasons, further
// reasons are grouped under otherReasons.
const (
	maxReasons      = 32
	maxReasonLength = 256
	otherReasons    = "other reasons"
)

// newComponent returns a component of which the first reserve indices are open.
func newComponent(generation uint64, c *space.Component, reserve uint64) *component {
	comp := &component{
		generation: generation,
		domain:     c.Domain,
		number:     c.Number,
		quota:      c.Quota,
		committed:  set{generation: generation},
		abandoned:  set{generation: generation},
		open:       set{generation: generation},
	}
	comp.reserve(reserve)
	return comp
}

// cowCopy returns a copy-on-write copy for a new generation. k must not be modified afterwards.
func (k *component) cowCopy(generation uint64) *component {
	clone := *k
	clone.generation = generation
	clone.committed = k.committed.cowCopy(generation)
	clone.abandoned = k.abandoned.cowCopy(generation)
	clone.open = k.open.cowCopy(generation)
	clone.attempts = k.attempts.cowCopy(generation)
	clone.refunded = k.refunded.cowCopy(generation)
	clone.reasons = slices.Clone(k.reasons)
	for i := range clone.reasons {
		clone.reasons[i].indices = k.reasons[i].indices.cowCopy(generation)
	}
	return &clone
}

// reserve raises reserved to the absolute value extension. reserved never decreases and never exceeds the quota (C2).
func (k *component) reserve(extension uint64) {
	next := min(k.quota, max(k.reserved, extension))
	if fault.Planted("assign instead of maximise reserved") {
		next = min(k.quota, extension)
	}
	k.open.addRange(k.reserved, next)
	k.reserved = next
}

// attempt returns the current attempt of an index.
func (k *component) attempt(index uint64) int { return k.attempts.get(index) }

// setAttempt moves an index from one attempt to another.
func (k *component) setAttempt(index uint64, from, to int) {
	k.attempts.move(k.generation, index, from, to)
}

// Judgement classifies a delivered sample for deduplication.
type Judgement uint8

// The judgements (C10). Fresh: the index is open at this attempt. Duplicate: it is committed at this attempt. Stale: it
// is at another attempt. Closed: it does not exist, or was abandoned.
const (
	JudgedFresh Judgement = iota
	JudgedDuplicate
	JudgedStale
	JudgedClosed
)

// judge classifies a sample by its name alone (I5, C10).
//
// An index at or above reserved was never leased, so only a faulty worker can deliver it, and accepting it could put an
// index above a later cut (C3). It is closed, like an index above the quota.
func (k *component) judge(index uint64, attempt int) Judgement {
	if index >= k.quota || index >= k.reserved || k.abandoned.contains(index) {
		return JudgedClosed
	}
	if attempt != k.attempt(index) && !fault.Planted("accept a stale attempt") {
		return JudgedStale
	}
	if k.committed.contains(index) {
		return JudgedDuplicate
	}
	return JudgedFresh
}

// commit counts a fresh sample that passed every gate.
func (k *component) commit(index uint64) {
	invariant(k.open.remove(index) && k.committed.add(index), "index %d is committed but was not open", index)
	if fault.Planted("forget a committed index's attempt") {
		k.setAttempt(index, k.attempt(index), 0)
	}
}

// reject moves a rejected fresh sample to its next attempt, or abandons it after the last one (C4).
func (k *component) reject(index uint64, attempt, maxAttempts int, gate, reason string) {
	if attempt+1 >= maxAttempts+k.refunded.get(index) { // attempts are numbered from 0
		k.rejectLast(index, attempt, gate, reason)
		return
	}
	k.rejected++
	k.setAttempt(index, attempt, attempt+1)
}

// rejectRefunding moves a rejected fresh sample to its next attempt, and sets how many of its attempts do not count
// (C4).
func (k *component) rejectRefunding(index uint64, attempt, refunded int) {
	k.rejected++
	k.setAttempt(index, attempt, attempt+1)
	k.refunded.move(k.generation, index, k.refunded.get(index), refunded)
}

// skip moves a sample that was erased before its commit to its next attempt, if it is fresh. The skipped attempt does
// not count towards the limit (C35).
func (k *component) skip(index uint64, attempt int) {
	switch {
	case k.judge(index, attempt) != JudgedFresh:
	case attempt >= sample.MaxAttempt:
		k.abandon(index, "erased at the last attempt")
	default:
		k.setAttempt(index, attempt, attempt+1)
		k.refunded.move(k.generation, index, k.refunded.get(index), k.refunded.get(index)+1)
	}
}

// rejectLast abandons a rejected fresh sample.
func (k *component) rejectLast(index uint64, attempt int, gate, reason string) {
	k.rejected++
	k.setAttempt(index, attempt, 0)
	invariant(k.open.remove(index) && k.abandoned.add(index), "index %d is abandoned but was not open", index)
	k.abandonedFor(gate, reason).add(index)
}

// abandonedFor returns the modifiable set of indices abandoned for a reason, creating it if necessary.
func (k *component) abandonedFor(gate, reason string) *set {
	reason = reason[:min(len(reason), maxReasonLength)]
	gate = gate[:min(len(gate), maxReasonLength)]

	// The second pass, if there is no room for another reason, looks for the group otherReasons.
	for pass := 0; ; pass++ {
		for i := range k.reasons {
			if k.reasons[i].gate == gate && k.reasons[i].reason == reason {
				return &k.reasons[i].indices
			}
		}

		if len(k.reasons) < maxReasons || pass > 0 {
			k.reasons = append(k.reasons, abandonedGroup{gate, reason, set{generation: k.generation}})
			return &k.reasons[len(k.reasons)-1].indices
		}
		gate = ""
		reason = otherReasons
	}
}

// reopen revokes a committed sample and opens its next attempt (C13).
func (k *component) reopen(index uint64, attempt int) {
	k.uncommit(index)
	k.setAttempt(index, attempt, attempt+1)
}

// uncommit opens a committed index again, at the same attempt.
func (k *component) uncommit(index uint64) {
	invariant(k.committed.remove(index) && k.open.add(index), "index %d is revoked but was not committed", index)
}

// abandonOpen abandons all open indices with one reason.
func (k *component) abandonOpen(reason string) {
	k.abandoned.merge(&k.open)
	k.abandonedFor("", reason).merge(&k.open)
	for i := range k.attempts {
		k.attempts[i].indices.subtract(&k.open)
	}
	k.attempts = slices.DeleteFunc(k.attempts, func(a attemptIndices) bool { return a.indices.count == 0 })
	k.open = set{generation: k.generation}
}

// abandon abandons one open index.
func (k *component) abandon(index uint64, reason string) {
	invariant(k.open.remove(index) && k.abandoned.add(index), "index %d is given up but was not open", index)
	k.setAttempt(index, k.attempt(index), 0)
	k.abandonedFor("", reason).add(index)
}

// cut lowers the quota to what is reserved, when a later round supersedes the component's. Indices below the cut are
// still due; the others are never generated (C3).
func (k *component) cut(quota uint64) {
	invariant(quota == k.reserved || fault.Planted("let an extension slip in"), "cut %d is not what is reserved, %d",
		quota, k.reserved)
	k.quota = quota
}

// terminal reports whether every index of the quota is committed or abandoned.
func (k *component) terminal() bool { return k.reserved == k.quota && k.open.count == 0 }

// counts returns the component's index counts, which add up to its quota (I3).
func (k *component) counts() Counts {
	c := Counts{Quota: k.quota, Committed: k.committed.count, Abandoned: k.abandoned.count, Rejected: k.rejected}
	c.Pending = c.Quota - c.Committed - c.Abandoned
	for i := range k.attempts {
		c.Replaced += k.attempts[i].indices.intersectionCount(&k.committed)
	}
	return c
}

func (c *Counts) add(d Counts) {
	c.Quota += d.Quota
	c.Committed += d.Committed
	c.Abandoned += d.Abandoned
	c.Pending += d.Pending
	c.Rejected += d.Rejected
	c.Replaced += d.Replaced
}

// check panics unless open, committed and abandoned are disjoint and add up to reserved (I2, I3). Each transition
// maintains this for one index; check verifies the whole component, once per round, before its quota is cut
// permanently.
func (k *component) check() {
	sum := k.open.count + k.committed.count + k.abandoned.count
	disjoint := k.open.intersectionCount(&k.committed) == 0 && k.open.intersectionCount(&k.abandoned) == 0 &&
		k.committed.intersectionCount(&k.abandoned) == 0
	invariant(disjoint && k.reserved <= k.quota && sum == k.reserved,
		"%s component %d: %d of %d reserved, but %d accounted for",
		k.domain, k.number, k.reserved, k.quota, sum)
}
