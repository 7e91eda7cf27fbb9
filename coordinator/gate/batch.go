package gate

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"hone/loop"
	"hone/loop/sample"
)

// This file forms batches from the queue of a gate's slots (slots.go). Every sample waits for a slot in its own
// goroutine. The goroutine that is granted a slot removes compatible waiters, its companions, from the queue, calls the
// gate once for all of them, and then wakes them with their verdicts.

// Batched is a [Slotted] gate that judges several samples in one call, and so in one slot.
type Batched interface {
	Slotted
	// Batch is the maximum number of samples in a call. Below 2, the stage calls only Judge.
	Batch() int
	// JudgeBatch returns one verdict per sample, in order, with Accepted, Reason and Scores as Judge would give them.
	// The samples belong to one campaign and have distinct indices. After an error the stage judges each of them alone.
	JudgeBatch(ctx context.Context, samples []*Sample) ([]loop.Verdict, error)
}

// batchSize returns how many samples a gate judges in one slot.
func batchSize(g Gate) int {
	if b, ok := g.(Batched); ok {
		return min(max(1, b.Batch()), sample.MaxUnit)
	}
	return 1
}

// maxSuspects bounds the remembered samples on which a gate has failed.
const maxSuspects = 4096

// batchable is a waiting sample that may share a call. Its wait for a slot ends in one of three ways:
//
//	taken  verdict  outcome
//	false  nil      granted: it has a slot, and runs a batch itself
//	true   set      judged in another sample's batch
//	true   nil      that batch failed or was cancelled, so it queues again
//
// The goroutine that runs the batch sets taken under slots.mu. It sets alone and verdict without a lock, before it
// closes the waiter's ready channel; the sample's own goroutine reads them only after that.
type batchable struct {
	judge  *deliveryJudge
	gate   Batched
	sample *Sample
	// alone excludes the sample from batches.
	alone bool
	// taken reports that another waiter has put the sample into its batch.
	taken   bool
	verdict *loop.Verdict
}

// callBatched judges a sample in a batch. The sample that is granted a slot takes waiting samples along, so a slot
// never idles to fill a batch. If a batch fails, its samples are retried alone: only a sample's own failure fails its
// delivery.
func (dj *deliveryJudge) callBatched(
	ctx context.Context, slots *slots, g Batched, s *Sample,
) (ok bool, reason string, scores []loop.Score, err error) {
	self := &batchable{judge: dj, gate: g, sample: s, alone: slots.isSuspect(s.Digest)}
	for {
		self.taken = false
		if err := slots.wait(ctx, &waiter{rank: dj.rank, batchable: self}); err != nil {
			return false, "", nil, err
		}

		if !self.taken { // granted
			if err := dj.runBatch(ctx, slots, self); err != nil {
				return false, "", nil, err
			}
		}

		if v := self.verdict; v != nil {
			return v.Accepted, v.Reason, v.Scores, nil
		}
		if err := ctx.Err(); err != nil {
			return false, "", nil, err
		}
	}
}

// runBatch uses a granted slot for self and the waiters that join it, and releases the slot. It fails only if self was
// alone in the batch and failed.
func (dj *deliveryJudge) runBatch(ctx context.Context, slots *slots, self *batchable) error {
	companions := slots.dequeueBatch(self)
	members := []*batchable{self}
	samples := []*Sample{self.sample}
	for _, w := range companions {
		members = append(members, w.batchable)
		samples = append(samples, w.batchable.sample)
	}

	start := time.Now()
	verdicts, err := safeJudgeBatch(ctx, self.gate, samples)
	perSample := time.Since(start) / time.Duration(len(samples))

	// After a failure, self and its companions have no verdict, and queue again to be judged alone. Cancellation is
	// not the gate's failure, so the samples may then join another batch.
	failed := err != nil && ctx.Err() == nil
	for i, m := range members {
		m.alone = m.alone || failed
		if err == nil {
			m.verdict = &verdicts[i]
			dj.stage.latencies.observe(self.gate.Name(), dj.definition.Generator, slots.size, perSample)
		}
	}

	slots.finish(samples, failed)
	for _, w := range companions {
		close(w.ready)
	}
	if len(companions) > 0 {
		return nil // any member may have caused err
	}
	return err
}

// safeJudgeBatch is safeJudge for a batch.
func safeJudgeBatch(ctx context.Context, g Batched, samples []*Sample) (verdicts []loop.Verdict, err error) {
	defer recoverAs(&err)
	verdicts, err = g.JudgeBatch(ctx, samples)
	if err == nil && len(verdicts) != len(samples) {
		err = fmt.Errorf("%d judgements for %d samples", len(verdicts), len(samples))
	}
	return verdicts, err
}

// dequeueBatch dequeues the waiters that join self's batch, in rank order. A batch gets at most an even share of the
// gate's samples, so that the other slots have work too.
func (s *slots) dequeueBatch(self *batchable) (companions []*waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// Divide the samples that are in batches, waiting, or self among the s.size slots, rounding up.
	samples := s.inBatches + len(s.waiting) + 1
	evenShare := (samples + s.size - 1) / s.size
	size := min(s.batch, evenShare)
	if !self.alone && size > 1 {
		indices := map[uint64]bool{self.sample.Name.Index: true}

		// Move each waiter that can join from the queue to companions.
		s.waiting = slices.DeleteFunc(s.waiting, func(w *waiter) bool {
			other := w.batchable
			if 1+len(companions) == size || other == nil || other.alone {
				return false
			}

			// JudgeBatch requires samples of one campaign, with distinct indices.
			if indices[other.sample.Name.Index] || !self.sameCall(other) {
				return false
			}

			indices[other.sample.Name.Index] = true
			companions = append(companions, w)
			other.taken = true
			return true
		})
	}

	s.inBatches += 1 + len(companions)
	return companions
}

// sameCall reports whether two samples are of one campaign and for the same configured gate.
func (a *batchable) sameCall(b *batchable) bool {
	if a.judge == b.judge { // the same delivery
		return true
	}

	// Comparing interface values panics if their type is not comparable.
	sameCampaign := a.judge.delivery.Unit.Campaign == b.judge.delivery.Unit.Campaign
	return sameCampaign && reflect.ValueOf(a.gate).Comparable() && a.gate == b.gate
}

// finish releases a batch's slot. It remembers a sample that failed alone, whose redeliveries would otherwise fail
// further batches.
func (s *slots) finish(samples []*Sample, failed bool) {
	s.mu.Lock()
	s.inBatches -= len(samples)
	if failed && len(samples) == 1 {
		if s.suspect == nil || len(s.suspect) == maxSuspects {
			s.suspect = make(map[loop.Digest]bool) // a full set starts again
		}
		s.suspect[samples[0].Digest] = true
	}
	s.mu.Unlock()
	s.release()
}

// isSuspect reports whether the gate has failed on this sample before, so that it must be judged alone.
func (s *slots) isSuspect(digest loop.Digest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.suspect[digest]
}
