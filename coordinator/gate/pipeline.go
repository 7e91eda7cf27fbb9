package gate

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"hone/internal/invalid"
	"hone/loop"
)

// pipeline streams the deliveries of one call of [Stage.Judge] through the gates into packs. It reads a bundle in
// chunks of consecutive samples, judges chunks in the background while it reads the next, and packs them in order.
//
// All calls share the stage's memory. They cannot deadlock, because a call waits for memory only while it holds none.
type pipeline struct {
	stage  *Stage
	packer *packer
	// chunks are those that are started and not finished, oldest first. samples counts their samples.
	chunks  []*chunk
	samples int
}

// chunk is a range of a delivery's samples.
type chunk struct {
	*pendingDelivery
	// first is the position of the chunk's first sample in the delivery.
	first int
	bytes [][]byte
	// results and err are valid once judging has ended.
	judging sync.WaitGroup
	results []result
	err     error
}

// pendingDelivery is what the chunks of a delivery share.
type pendingDelivery struct {
	judge *deliveryJudge
	// position is the delivery's place in the packer's results.
	position int
	// ctx ends with the delivery's first failure, which is its cause.
	ctx    context.Context
	cancel context.CancelCauseFunc
	kept   keptRejections
}

// minBackgroundBytes is the size from which reading the next chunk meanwhile is worth a goroutine.
const minBackgroundBytes = 1 << 20

// add reads a delivery, and starts to judge it. position is its place in the packer's results.
func (p *pipeline) add(ctx context.Context, position int, judge *deliveryJudge) {
	judge.deliveryCtx = ctx
	pending := &pendingDelivery{judge: judge, position: position}
	pending.ctx, pending.cancel = context.WithCancelCause(ctx)

	if err := p.startChunks(ctx, pending); err != nil {
		// An empty chunk reports the failure after the earlier ones have ended.
		pending.cancel(err)
		p.chunks = append(p.chunks, &chunk{pendingDelivery: pending, err: err})
	}
}

// startChunks reads and starts all chunks of a delivery.
func (p *pipeline) startChunks(ctx context.Context, pending *pendingDelivery) error {
	d := pending.judge.delivery
	bundle, err := p.stage.openBundle(ctx, d)
	if err != nil {
		return err
	}
	defer bundle.close()

	// The samples lie in the bundle in order, so only the last can end beyond it.
	if last := d.Samples[len(d.Samples)-1]; last.Offset+last.Length > bundle.size {
		field := invalid.Index("samples", len(d.Samples)-1)
		err := invalid.Errorf(field, "bytes %d+%d of a bundle of %d", last.Offset, last.Length, bundle.size).
			WithRemedy("stage the whole bundle before it is delivered")
		return classifyReadError(d, err)
	}

	for first := 0; first < len(d.Samples); {
		count, size := chunkOf(d.Samples[first:], p.stage.chunkBytes)
		budget := pending.judge.memory
		if err := p.acquire(ctx, budget, size); err != nil {
			return err
		}

		c := &chunk{pendingDelivery: pending, first: first, bytes: make([][]byte, count)}
		err := context.Cause(pending.ctx)
		for i := 0; i < count && err == nil; i++ {
			c.bytes[i], err = bundle.read(ctx, first+i)
		}
		if err != nil {
			budget.Release(budget.cost(size))
			return err
		}

		p.start(ctx, c, size)
		first += count
	}
	return nil
}

// chunkOf returns how many of the samples make the next chunk, and their size. Only a single sample may exceed limit.
func chunkOf(samples []loop.Staged, limit int64) (count int, size int64) {
	for count < len(samples) && (count == 0 || size+samples[count].Length <= limit) {
		size += samples[count].Length
		count++
	}
	return count, size
}

// acquire takes the memory for size bytes of samples. If that is not free, it first frees what this call holds.
func (p *pipeline) acquire(ctx context.Context, budget *memoryBudget, size int64) error {
	for len(p.chunks) > 0 {
		if budget.TryAcquire(budget.cost(size)) {
			return nil
		}
		p.finishOldest(ctx)
	}
	return p.packer.acquire(ctx, budget, size)
}

// start begins to judge a chunk of size bytes, and finishes earlier ones as long as the gates stay busy.
func (p *pipeline) start(ctx context.Context, c *chunk, size int64) {
	p.chunks = append(p.chunks, c)
	p.samples += len(c.bytes)
	run := func() {
		c.results, c.err = c.judge.run(c.ctx, c.first, c.bytes)
		if c.err != nil {
			c.cancel(c.err)
		}
	}

	switch {
	case c.judge.slottedCapacity > 0:
		// Keep twice as many samples in flight as the slots take, so that the next ones are already queued.
		c.judging.Go(run)
		p.finishUntilBelow(ctx, 2*c.judge.slottedCapacity)
	case size >= minBackgroundBytes:
		c.judging.Go(run)
		p.finishUntilBelow(ctx, len(c.bytes)+cap(p.stage.cpuSlots))
	default:
		run()
		p.finishUntilBelow(ctx, 0)
	}
}

// finishUntilBelow finishes chunks until fewer than limit samples are in flight.
func (p *pipeline) finishUntilBelow(ctx context.Context, limit int) {
	for len(p.chunks) > 0 && p.samples >= limit {
		p.finishOldest(ctx)
	}
}

// finishOldest waits for the oldest chunk, records its results, and hands its accepted samples to the packer.
func (p *pipeline) finishOldest(ctx context.Context) {
	c := p.chunks[0]
	p.chunks = slices.Delete(p.chunks, 0, 1)
	p.samples -= len(c.bytes)
	c.judging.Wait()

	j := &p.packer.judged[c.position]
	j.Usage = c.judge.totalUsage()
	if err := cmp.Or(c.err, context.Cause(c.ctx)); err != nil {
		fail(j, err)
	}

	for i, b := range c.bytes {
		held := heldSample{bytes: b, budget: c.judge.memory}
		c.bytes[i] = nil // the packer may free it before the chunk is done
		if j.Err != nil {
			held.release()
			continue
		}

		r := &c.results[i]
		recordResult(j, r)
		if r.verdict.Accepted {
			p.packer.add(ctx, c.position, len(j.Samples)-1, held)
			continue
		}
		c.kept.offer(c.judge, j, r, b)
		held.release()
	}

	isLast := c.first+len(c.bytes) == len(j.Delivery.Samples)
	if isLast && j.Err == nil {
		c.kept.put(ctx, p.packer, j)
	}
	if isLast || j.Err != nil {
		c.cancel(j.Err)
	}
}

// recordResult adds a sample's verdict and row to its delivery's result. The row has no address yet.
func recordResult(j *loop.Judged, r *result) {
	if len(j.Verdicts) == 0 {
		j.Verdicts = slices.Grow(j.Verdicts, len(j.Delivery.Samples))
		j.Samples = slices.Grow(j.Samples, len(j.Delivery.Samples))
	}

	j.Verdicts = append(j.Verdicts, r.verdict)
	if r.verdict.Accepted {
		j.Samples = append(j.Samples, r.row)
		return
	}

	j.Rejected = append(j.Rejected, loop.VerdictRow{
		Campaign:  r.row.Campaign,
		Name:      r.row.Name,
		Worker:    r.row.Worker,
		Generator: r.row.Generator,
		Gate:      r.verdict.Gate,
		Reason:    r.verdict.Reason,
		Scenario:  r.row.Scenario,
		Scores:    r.verdict.Scores,
		Millis:    r.row.Millis,
	})
}
