package analytics

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// defaultIdleTime is how long a process waits for another query.
const defaultIdleTime = 2 * time.Second

// processPool has the query processes that wait for another query. A report or a page sends dozens of small queries,
// and starting a process costs more than most of them.
//
// A process serves one audience (C39), and only the copies that it has opened. It is stopped before those are updated
// or purged (C35). A new process replaces an idle one, so the pool adds no processes to the limiter's maximum.
type processPool struct {
	idleTime time.Duration // 0 means defaultIdleTime

	mu   sync.Mutex
	idle []*pooledProcess // the oldest first
}

// pooledProcess is a process with the files and the settings of its first query.
type pooledProcess struct {
	*queryProcess
	files    queryFiles
	comments bool
	disk     int64
	expiry   *time.Timer
}

// query runs a query in an idle process, or else in a new one, which takes over the files.
func (pool *processPool) query(ctx context.Context, q request, files *queryFiles) (Result, error) {
	if p := pool.take(&q, files); p != nil {
		again := q
		again.Unlink = nil
		result, err := pool.runIn(ctx, p, again)

		// Only a new process shows that the query is the cause of a crash.
		if _, crashed := errors.AsType[*crashError](err); !crashed || ctx.Err() != nil {
			return result, err
		}
	}

	pool.stopOldest()
	process, err := startProcess()
	if err != nil {
		return Result{}, err
	}
	p := &pooledProcess{queryProcess: process, files: *files, comments: q.Comments, disk: q.Limits.Disk}
	*files = queryFiles{sequence: files.sequence}
	return pool.runIn(ctx, p, q)
}

// runIn runs a query in a process, which then becomes idle or is stopped.
func (pool *processPool) runIn(ctx context.Context, p *pooledProcess, q request) (Result, error) {
	reply, err := p.exchange(ctx, q)
	if errors.Is(err, errDamaged) {
		p.files.markDamaged()
	}
	if err != nil {
		p.close()
		return Result{}, err
	}

	if !reply.Reusable || !pool.put(p) {
		p.close()
	}
	return reply.result()
}

// take removes and returns an idle process that can run a query on the files, or nil.
func (pool *processPool) take(q *request, files *queryFiles) *pooledProcess {
	pool.mu.Lock()
	defer pool.mu.Unlock()

	isSameCopy := func(a, b *copyRef) bool { return a.frozenCopy == b.frozenCopy }
	for i, p := range pool.idle {
		hasSameFiles := slices.EqualFunc(p.files.refs, files.refs, isSameCopy) && p.comments == q.Comments
		hasSimilarLimit := max(p.disk-q.Limits.Disk, q.Limits.Disk-p.disk) <= p.disk/8 // it follows the free space
		if p.files.audience == files.audience && hasSameFiles && hasSimilarLimit {
			pool.idle = slices.Delete(pool.idle, i, i+1)
			p.expiry.Stop()
			return p
		}
	}
	return nil
}

// put makes a process idle, unless one of its copies serves no further queries.
func (pool *processPool) put(p *pooledProcess) (isIdle bool) {
	pool.mu.Lock()
	defer pool.mu.Unlock()

	for _, ref := range p.files.refs {
		ref.manager.mu.Lock()
		isCurrent := ref.manager.current == ref.frozenCopy
		ref.manager.mu.Unlock()
		if !isCurrent || !ref.linked {
			return false
		}
	}

	pool.idle = append(pool.idle, p)
	p.expiry = time.AfterFunc(cmp.Or(pool.idleTime, defaultIdleTime), func() {
		pool.stop(func(_ int, other *pooledProcess) bool { return other == p })
	})
	return true
}

// stop ends the selected idle processes. It holds the lock meanwhile, so that no caller overlooks one that is exiting.
func (pool *processPool) stop(isSelected func(position int, p *pooledProcess) bool) {
	pool.mu.Lock()
	defer pool.mu.Unlock()

	var kept []*pooledProcess
	for position, p := range pool.idle {
		if isSelected(position, p) {
			p.expiry.Stop()
			p.close()
		} else {
			kept = append(kept, p)
		}
	}
	pool.idle = kept
}

func (pool *processPool) stopAll() {
	pool.stop(func(int, *pooledProcess) bool { return true })
}

func (pool *processPool) stopOldest() {
	pool.stop(func(position int, _ *pooledProcess) bool { return position == 0 })
}

// stopUsersOf ends the idle processes that have opened one of a manager's copies. The caller must not hold manager.mu.
func (pool *processPool) stopUsersOf(manager *copyManager) {
	pool.stop(func(_ int, p *pooledProcess) bool {
		return slices.ContainsFunc(p.files.refs, func(ref *copyRef) bool { return ref.manager == manager })
	})
}

func (p *pooledProcess) close() {
	p.stop()
	p.files.release()
}
