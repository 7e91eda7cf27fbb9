package analytics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"hone/internal/cleanup"
	"hone/internal/filelock"
	"hone/internal/wait"
	"hone/loop"
)

// Options configure a View. Zero values mean the defaults.
type Options struct {
	// Dir holds the view's files, and is created if necessary. Its contents may be deleted while no process uses it.
	Dir string
	// Cluster identifies the cluster whose catalogue is followed. A file of another cluster is rebuilt.
	Cluster string
	// Memory limits the memory of the view's own DuckDB instance, in bytes; default 512 MiB.
	Memory int64
	// Threads limits its threads, which only large operations use; default: one per CPU, at most 4.
	Threads int
	// Batch is the largest number of changes in a transaction; default 256.
	Batch int
	// BatchDelay is the batching delay before a transaction, while no reader waits for changes: many changes cost
	// little more than one. It doubles up to ten times this value while changes keep arriving, and grows to thirty
	// times during bulk loads. Default 100 ms.
	BatchDelay time.Duration
	// Backoff is the initial backoff after a failure; it doubles up to 64 times this value. Default 250 ms.
	Backoff   time.Duration
	Catalogue Catalogue
	Parts     Parts
	// Machines provides the SQL tables about workers. If nil, they are empty.
	Machines Machines
	// Records provides the SQL tables of campaigns, datasets, models and policies. If nil, they are empty.
	Records Records
	// CompleteDigests gives the records of dataset versions the digests that they lack (C26). It may be nil.
	CompleteDigests func(context.Context) error
	// Scope returns the scope of the reader that a context belongs to, or nil if it sees everything. It may be nil.
	Scope func(context.Context) *Scope
	// DiskSpace returns the free and total bytes of the disk of Dir, or zeros if they are unknown. It may be nil.
	// Analysts' queries leave half of the free space to others, such as the Raft log.
	DiskSpace func() (free, capacity int64)
	// Logger defaults to discarding all output.
	Logger *slog.Logger
	// Queries limits the resources of analysts' queries.
	Queries QueryLimits
}

// QueryLimits bound the SQL of analysts. Zero values mean the defaults.
type QueryLimits struct {
	// Memory limits DuckDB's memory for one query, in bytes; default 200 MiB. On Linux the query's process cannot
	// allocate more than twice this plus 512 MiB.
	Memory int64
	// Disk limits the spill files of a query's sorts and joins, in bytes; default 1 GiB. See also Options.DiskSpace.
	Disk int64
	// Time is the timeout of one query; default 30 s.
	Time time.Duration
	// Rows bounds the rows of one answer; default 10,000.
	Rows int
	// Bytes bounds the bytes of one answer as JSON; default 64 MiB.
	Bytes int
	// AtOnce is the number of concurrent queries. As many slow queries may run in addition; further slow queries are
	// preempted by new ones. Default 2.
	AtOnce int
	// Lag is the maximum staleness of a query's result relative to the view; default 1 s. A negative value allows none.
	Lag time.Duration
	// Hold is how long the view may fail, as when the disk is full, before reads stop waiting for it; default 5
	// s. See [StalledError].
	Hold time.Duration
}

// ErrClosed is returned by a view that has stopped running. Its node is stopping, so clients should retry on another.
var ErrClosed = fmt.Errorf("analytics: the view is closed: %w", loop.ErrUnavailable)

// View is a materialized view of the catalogue and the lake. Its methods are safe for concurrent use, and block until
// Run has opened the files.
type View struct {
	o        Options
	follower *follower
	limiter  queryLimiter
	idle     processPool
	// ownQueryLock is a semaphore that admits one TrustedQuery at a time.
	ownQueryLock chan struct{}
	// rewrite is set while the file's replacement is built. Only Run's goroutine uses it.
	rewrite *rewriteJob

	// opened is closed when reads may begin; lifetime is cancelled, by stop, when they must end.
	opened   chan struct{}
	lifetime context.Context
	stop     context.CancelCauseFunc

	mu sync.Mutex
	// copyManagers are indexed by the suffix of their files.
	copyManagers map[string]*copyManager
	// sequence is the file's sequence, and highest its high-water mark in this process. During a rebuild,
	// reads wait for highest.
	sequence uint64
	highest  uint64
	advanced chan struct{} // closed and replaced when sequence changes

	// The view's health.
	lastErr error // the last failure to advance, nil after a success
	// failingSince is when the view first failed after it last reached a new sequence, or zero.
	failingSince time.Time
	// copyErr is why the last query could not get a copy, at copyFailedAt; nil after a success.
	copyErr      error
	copyFailedAt time.Time

	interrupt func(error) // interrupts the wait for changes, after a reader's fatal error
	// waiting counts the readers that wait for a sequence; waiterAdded is signalled when a reader starts to wait.
	waiting     int
	waiterAdded chan struct{}
	closed      bool
	tainted     bool // whether the file is tainted (see store), as of sequence
	reads       sync.WaitGroup

	// pageSize is the number of samples that Committed reads at a time. DuckDB materializes each result, and a version
	// may have ten million samples.
	pageSize int
	// preaggregateRatio is the number of outcomes per scenario above which DuckDB preaggregates them for evidence.
	preaggregateRatio float64
	// hungAfter is how long a reader waits for the next transaction before the view counts as failing.
	hungAfter time.Duration
}

// New returns a view. It starts no goroutine and touches no file; Run does.
func New(o Options) (*View, error) {
	if err := checkDir(o.Dir); err != nil {
		return nil, err
	}
	if o.Catalogue == nil || o.Parts == nil {
		return nil, errors.New("analytics: a view needs a catalogue and parts")
	}

	o.Memory = cmp.Or(o.Memory, 512<<20)
	o.Threads = cmp.Or(o.Threads, min(4, runtime.NumCPU()))
	o.Batch = cmp.Or(o.Batch, 256)
	o.BatchDelay = cmp.Or(o.BatchDelay, 100*time.Millisecond)
	o.Backoff = cmp.Or(o.Backoff, 250*time.Millisecond)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))

	q := &o.Queries
	q.Memory = cmp.Or(q.Memory, 200<<20)
	q.Disk = cmp.Or(q.Disk, 1<<30)
	q.Time = cmp.Or(q.Time, 30*time.Second)
	q.Rows = cmp.Or(q.Rows, 10_000)
	q.Bytes = cmp.Or(q.Bytes, 64<<20)
	q.AtOnce = cmp.Or(q.AtOnce, 2)
	q.Lag = cmp.Or(q.Lag, time.Second)
	q.Hold = cmp.Or(q.Hold, 5*time.Second)

	v := &View{
		o:                 o,
		opened:            make(chan struct{}),
		advanced:          make(chan struct{}),
		interrupt:         func(error) {},
		pageSize:          1 << 19,
		preaggregateRatio: 4,
		hungAfter:         time.Minute,
		waiterAdded:       make(chan struct{}, 1),
		ownQueryLock:      make(chan struct{}, 1),
		copyManagers:      map[string]*copyManager{},
	}
	v.lifetime, v.stop = context.WithCancelCause(context.Background())
	v.follower = v.newFollower("_view.duckdb", o.Memory, o.Threads)
	v.limiter.concurrency = q.AtOnce
	v.follower.beforePurge = v.discardCopies
	return v, nil
}

// minFollowerMemory is the least that a follower needs: DuckDB allocates several buffers of 32 MiB to read a list of
// assets of any size.
const minFollowerMemory = 128 << 20

// newFollower returns a follower for the named file in the view's directory. It starts with one thread, and uses up to
// maxThreads for large operations.
func (v *View) newFollower(name string, memory int64, maxThreads int) *follower {
	return &follower{
		path:         filepath.Join(v.o.Dir, name),
		cluster:      v.o.Cluster,
		catalogue:    v.o.Catalogue,
		parts:        v.o.Parts,
		batchSize:    v.o.Batch,
		logger:       v.o.Logger,
		threads:      &threads{limit: maxThreads},
		idleWALBytes: idleCheckpointBytes,
		idleTime:     checkpointIdleTime,
		settings: url.Values{
			"memory_limit":                 {kibibytes(max(memory, minFollowerMemory))},
			"threads":                      {"1"},
			"async_threads":                {"0"}, // the files are local
			"max_vacuum_tasks":             {strconv.Itoa(maxVacuumTasks)},
			"preserve_insertion_order":     {"false"},
			"autoinstall_known_extensions": {"false"},
			"autoload_known_extensions":    {"false"},
			"wal_autocheckpoint":           {kibibytes(autoCheckpointBytes)},
			// A part is read once, and the cache would keep every one in memory.
			"enable_external_file_cache": {"false"},
			// Only this program reads the file, and the latest storage format is cheaper to write.
			"storage_compatibility_version": {"latest"},
		}.Encode(),
	}
}

func kibibytes(bytes int64) string { return strconv.FormatInt(bytes>>10, 10) + "KiB" }

// Run opens the view and follows the catalogue until the context ends, which is not an error. When it returns, all
// queries have ended and all files are closed. Call it only once.
func (v *View) Run(ctx context.Context) (err error) {
	defer cleanup.Join(&err, v.close)
	// The deferred close above wakes waiting readers even if the directory cannot be locked. Closing twice is harmless.
	if err := os.MkdirAll(v.o.Dir, 0o755); err != nil {
		return fmt.Errorf("analytics: %w", err)
	}
	lock, err := lockDir(v.o.Dir)
	if err != nil {
		return fmt.Errorf("analytics: %w", err)
	}
	defer func() { err = errors.Join(err, v.close(), filelock.Close(lock)) }() // close the files before the unlock

	// Remove the files of queries and of a rewrite that were killed with their server, and the two whole copies that
	// earlier releases kept for each scope (_copy0-HASH and _copy1-HASH).
	for _, pattern := range []string{queryDir + "*", nextFile + "*", "_copy?-*"} {
		leftovers, _ := filepath.Glob(filepath.Join(v.o.Dir, pattern))
		for _, path := range leftovers {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("analytics: %w", err)
			}
		}
	}

	if err := v.follower.open(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("analytics: %w", err)
	}
	v.publish(v.follower.store.completeSequence(), nil)
	close(v.opened)

	// Each iteration applies one batch and publishes the result. lastSequence and lastStart describe the start of the
	// previous iteration, so they tell how fast changes arrive.
	backoff := v.o.Backoff
	delay := time.Duration(0)
	lastSequence := uint64(0)
	lastStart := time.Time{}
	for ctx.Err() == nil {
		before := v.Sequence()
		now := time.Now()
		delay = v.o.batchDelay(delay, now.Sub(lastStart), before-lastSequence, v.follower.lastBatchRows)
		if v.follower.behind() {
			delay = 0
		}

		err := v.advance(ctx, delay)
		lastSequence = before
		lastStart = now
		if ctx.Err() != nil {
			break
		}

		sequence := uint64(0)
		if v.follower.store != nil {
			sequence = v.follower.store.completeSequence()
		}

		v.publish(sequence, err)
		if err == nil {
			backoff = v.o.Backoff
			continue
		}

		v.o.Logger.Error("the view cannot follow the catalogue", "at", sequence, "again_in", backoff, "error", err)
		wait.Sleep(ctx, backoff)
		backoff = min(2*backoff, 64*v.o.Backoff)
	}
	return nil
}

// batchDelay returns how long to collect changes before the next transaction. The previous iteration of Run slept for
// lastDelay, took elapsed in all, and applied the given numbers of changes and rows.
//
// An isolated change is applied soon. Under load, when each transaction slows down other work, many changes share one.
// If a row group fills within seconds, a transaction gets at least a full group (see rowGroup).
func (o *Options) batchDelay(lastDelay, elapsed time.Duration, changes uint64, rows int64) time.Duration {
	maxDelay := 10 * o.BatchDelay

	// fillTime is how long a row group, plus a quarter, takes to arrive at the current rate. It is a float, because it
	// would overflow a Duration after a long idle time.
	fillTime := 1.25 * rowGroup / float64(max(rows, 1)) * float64(elapsed)
	switch {
	case changes >= uint64(o.Batch):
		return 0 // the view is far behind: a full batch is ready
	case fillTime <= float64(3*maxDelay):
		// A bulk load. Rows also arrive while a batch is applied, so sleep only for the rest of fillTime.
		applyTime := max(elapsed-lastDelay, 0)
		return max(time.Duration(fillTime)-applyTime, 0)
	case elapsed < 2*maxDelay: // changes keep arriving
		return min(max(2*lastDelay, o.BatchDelay), maxDelay)
	default:
		return o.BatchDelay
	}
}

// errReadFatal interrupts the wait for changes after a reader hit a fatal error.
var errReadFatal = errors.New("a read hit a fatal error in the view")

// errRewriteEnded interrupts the wait for changes, so that the next step installs the rewritten file.
var errRewriteEnded = errors.New("the rewrite has ended")

// advance runs one step of the follower. Two events interrupt it:
//   - A reader hits a fatal error. Unless the disk is full, the file is emptied, and filled again while readers wait.
//   - A rewrite ends. A rewrite builds the replacement of a tainted file while that file still serves readers.
func (v *View) advance(ctx context.Context, delay time.Duration) error {
	// If a rewrite has replaced the file, return so that Run publishes its sequence.
	before := v.follower.store
	if err := v.replaceTainted(ctx); err != nil || v.follower.store != before {
		return err
	}

	stepCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	if v.rewrite != nil {
		defer context.AfterFunc(v.rewrite.ended, func() { cancel(errRewriteEnded) })()
	}

	v.mu.Lock()
	v.interrupt = func(err error) { cancel(fmt.Errorf("%w: %w", errReadFatal, err)) }
	v.mu.Unlock()

	if delay > 0 {
		v.sleepForBatch(stepCtx, delay)
	}

	err := v.follower.advance(stepCtx)
	cause := context.Cause(stepCtx)
	if ctx.Err() == nil && errors.Is(cause, errReadFatal) && v.follower.store != nil {
		v.publish(0, cause)
		if isDiskFull(cause, v.follower.path) {
			return v.follower.keepFile(cause)
		}
		return v.follower.rebuild(ctx, cause)
	}
	if errors.Is(cause, errRewriteEnded) {
		return nil
	}
	return err
}

// sleepForBatch sleeps for the batching delay, or until a reader waits for changes.
func (v *View) sleepForBatch(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()

	for {
		v.mu.Lock()
		waiting := v.waiting
		v.mu.Unlock()

		if waiting > 0 {
			return
		}

		select {
		case <-v.waiterAdded:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// publish records the view's sequence and its last error, and wakes waiting readers. The sequence is 0 while the file
// is closed, incomplete or about to be rebuilt.
func (v *View) publish(sequence uint64, lastErr error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	// The view has recovered only once it is back at its high-water mark: a rebuild may fail at the same change again.
	if sequence > v.highest || (sequence == v.highest && lastErr == nil) {
		v.failingSince = time.Time{}
	}
	v.lastErr = lastErr
	if lastErr != nil {
		v.failingSince = cmp.Or(v.failingSince, time.Now())
	}

	v.sequence = sequence
	v.tainted = v.follower.store != nil && v.follower.store.tainted.Load()
	v.highest = max(v.highest, sequence)
	close(v.advanced)
	v.advanced = make(chan struct{})
}

// close ends all reads, waits for them, and closes the files.
func (v *View) close() error {
	v.mu.Lock()
	if v.closed {
		v.mu.Unlock()
		return nil
	}
	v.closed = true
	v.stop(ErrClosed)
	v.mu.Unlock()
	v.reads.Wait()
	v.idle.stopAll()
	return v.follower.close() // a refresh closes its own follower
}

// spareDisk returns how many bytes analysts' queries may add to the disk: half of its free space.
func (v *View) spareDisk() int64 {
	if v.o.DiskSpace != nil {
		if free, capacity := v.o.DiskSpace(); capacity > 0 {
			return free / 2
		}
	}
	return math.MaxInt64
}

// diskShare returns the spare disk space for one query, if that is known. Each slot of the limiter gets an equal
// share: there are AtOnce slots, and as many for slow queries.
func (v *View) diskShare() (bytes int64, isKnown bool) {
	spare := v.spareDisk()
	return spare / int64(2*v.o.Queries.AtOnce), spare < math.MaxInt64
}
