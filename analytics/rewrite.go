package analytics

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// DuckDB cannot remove a value from a file. It only marks a row as deleted. If the row group or the whole table is
// rewritten, the value stays in free blocks, and as a column's minimum or maximum in metadata blocks that are in use.
// So a purge needs a new file (C35). The view builds it in the background, and uses the tainted file until then.

// nextFile is the file that replaces a tainted one.
const nextFile = "_next.duckdb"

// rewriteJob tracks the goroutine that builds nextFile. It sets err, and then cancels ended.
type rewriteJob struct {
	ended context.Context
	err   error
}

// replaceTainted starts a rewrite if the view's file is tainted, and switches to the result of one that has ended. Only
// Run calls it.
func (v *View) replaceTainted(ctx context.Context) error {
	f := v.follower
	next := filepath.Join(v.o.Dir, nextFile)
	tainted := f.store != nil && f.store.tainted.Load()

	job := v.rewrite
	if job == nil && tainted {
		return v.beginRewrite(ctx)
	}
	if job == nil || job.ended.Err() == nil { // there is nothing to do, or the rewrite is still running
		return nil
	}

	v.rewrite = nil
	switch {
	case !tainted: // the view was rebuilt meanwhile
		return removeFile(next)
	case job.err != nil: // as when the disk has no room for two files
		return errors.Join(removeFile(next), f.rebuild(ctx, errors.Join(errPurged, job.err)))
	default:
		f.lockExclusive(ctx)
		defer f.mu.Unlock()
		return f.replaceFile(ctx, func() error { return os.Rename(next, f.path) })
	}
}

// beginRewrite starts to build nextFile. The job registers as a read, so that closing the view cancels and awaits it.
func (v *View) beginRewrite(ctx context.Context) error {
	ctx, leave, err := v.beginRead(ctx)
	if err != nil {
		return err
	}

	ended, end := context.WithCancel(context.Background())
	job := &rewriteJob{ended: ended}
	f := v.newFollower(nextFile, v.o.Memory/2, v.o.Threads)
	v.rewrite = job
	v.o.Logger.Info("rewriting the view in the background", "reason", errPurged)
	go func() {
		defer leave()
		defer end()
		atLowPriority(func() {
			// The second pass applies what has arrived during the first, so that readers hardly wait after the switch.
			for pass := 0; pass < 2 && job.err == nil; pass++ {
				_, job.err = v.follow(ctx, f, v.highestSequence())
			}
			job.err = errors.Join(job.err, f.close())
		})
	}()

	return nil
}

// WaitPurged is like [View.Wait], but also waits until the view has removed the files that keep purged data.
func (v *View) WaitPurged(ctx context.Context, sequence uint64) error {
	for {
		if err := v.Wait(ctx, sequence); err != nil {
			return err
		}

		v.mu.Lock()
		tainted := v.tainted
		advanced := v.advanced
		v.mu.Unlock()

		if !tainted {
			return nil
		}

		select {
		case <-advanced:
		case <-v.lifetime.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
