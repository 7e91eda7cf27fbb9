package gate

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"hone/loop"
)

// Batched is a [Slotted] gate that judges several samples in one call, and so in one slot.
type Batched interface {
	Slotted
	// Batch is the maximum number of samples in a call. Below 2, the stage calls only Judge.
	Batch() int
	// JudgeBatch returns one verdict per sample, in order, with Accepted, Reason and Scores as Judge would give them.
	// The samples belong to one campaign and have distinct indices. After an error the stage judges each of them alone.
	JudgeBatch(ctx context.Context, samples []*Sample) ([]loop.Verdict, error)
}

// batchOf returns how many samples a gate judges in one slot.
func batchOf(g Gate) int {
	if b, ok := g.(Batched); ok {
		return min(max(1, b.Batch()), loop.MaxUnit)
	}
	return 1
}

// maxSuspects bounds the remembered samples on which a gate has failed.
const maxSuspects = 4096

// batchable is a waiting sample that may share a call.
type batchable struct {
	judging *judging
	gate    Batched
	sample  *Sample
	// alone excludes the sample from batches.
	alone bool
	// taken reports that another waiter has put the sample into its batch. That waiter sets verdict, or leaves it nil
	// if the sample must queue again, and then closes the sample's ready channel.
	taken   bool
	verdict *loop.Verdict
}

// callBatched judges a sample in a batch. The sample that is granted a slot takes waiting samples along, so a slot never
// idles to fill a batch. If a batch fails, its samples are retried alone: only a sample's own failure fails its delivery.
func (t *judging) callBatched(ctx context.Context, slots *slots, g Batched, s *Sample) (ok bool, reason string, scores []loop.Score, err error) {
	own := &batchable{judging: t, gate: g, sample: s, alone: slots.suspects(s.Digest)}
	for {
		own.taken = false
		if err := slots.wait(ctx, &waiter{rank: t.rank, batchable: own}); err != nil {
			return false, "", nil, err
		}
		if !own.taken {
			if err := t.runBatch(ctx, slots, own); err != nil {
				return false, "", nil, err
			}
		}
		if v := own.verdict; v != nil {
			return v.Accepted, v.Reason, v.Scores, nil
		}
		if err := ctx.Err(); err != nil {
			return false, "", nil, err
		}
	}
}

// runBatch uses a granted slot for own and its companions, and releases it. It fails only if own failed alone.
func (t *judging) runBatch(ctx context.Context, slots *slots, own *batchable) error {
	others := slots.gather(own)
	members, samples := []*batchable{own}, []*Sample{own.sample}
	for _, w := range others {
		members, samples = append(members, w.batchable), append(samples, w.sample)
	}
	began := time.Now()
	verdicts, err := safeJudgeBatch(ctx, own.gate, samples)
	each := time.Since(began) / time.Duration(len(samples))
	failed := err != nil && ctx.Err() == nil
	for i, m := range members {
		if m.alone = m.alone || failed; err == nil {
			m.verdict = &verdicts[i]
			t.stage.latencies.observe(own.gate.Name(), t.definition.Generator, slots.size, each)
		}
	}
	slots.finish(samples, failed)
	for _, w := range others {
		close(w.ready)
	}
	if len(others) > 0 {
		return nil
	}
	return err
}

// safeJudgeBatch is safeJudge for a batch.
func safeJudgeBatch(ctx context.Context, g Batched, samples []*Sample) (verdicts []loop.Verdict, err error) {
	defer recoverAs(&err)
	if verdicts, err = g.JudgeBatch(ctx, samples); err == nil && len(verdicts) != len(samples) {
		err = fmt.Errorf("%d verdicts for %d samples", len(verdicts), len(samples))
	}
	return verdicts, err
}

// gather dequeues the waiters that join own's batch, in rank order. A batch gets at most an even share of the gate's
// samples, so that the other slots have work too.
func (s *slots) gather(own *batchable) (others []*waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	size := min(s.batch, (s.judging+len(s.waiting)+s.size)/s.size)
	if !own.alone && size > 1 {
		indices := map[uint64]bool{own.sample.Name.Index: true}
		s.waiting = slices.DeleteFunc(s.waiting, func(w *waiter) bool {
			if len(indices) == size || w.batchable == nil || w.alone || indices[w.sample.Name.Index] || !own.sameCall(w.batchable) {
				return false
			}
			w.taken, indices[w.sample.Name.Index], others = true, true, append(others, w)
			return true
		})
	}
	s.judging += 1 + len(others)
	return others
}

// sameCall reports whether two samples are of one campaign and for the same configured gate.
func (a *batchable) sameCall(b *batchable) bool {
	return a.judging == b.judging ||
		a.judging.delivery.Unit.Campaign == b.judging.delivery.Unit.Campaign && reflect.ValueOf(a.gate).Comparable() && a.gate == b.gate
}

// finish releases a batch's slot. It remembers a sample that failed alone, whose redeliveries would otherwise fail
// further batches.
func (s *slots) finish(samples []*Sample, failed bool) {
	s.mu.Lock()
	s.judging -= len(samples)
	if failed && len(samples) == 1 {
		if s.suspect == nil || len(s.suspect) == maxSuspects {
			s.suspect = make(map[loop.Digest]bool)
		}
		s.suspect[samples[0].Digest] = true
	}
	s.mu.Unlock()
	s.release()
}

func (s *slots) suspects(digest loop.Digest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.suspect[digest]
}
