package upkeep

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
)

// The leader reports objects that the lake has lost, and backups that have stopped. A check lists the lake, so it runs
// only if someone asks for the result, and its result is reused for a multiple of the time that it took.

const (
	// checkReuse is that multiple. suspectReuse replaces it after a read has missed a pack, after a garbage collection,
	// and while something is wrong, so that a repair shows soon.
	checkReuse   = 1000
	suspectReuse = 20
	// maxCheckAge bounds the age of a result.
	maxCheckAge = 6 * time.Hour
	// checkWait is how long the caller that starts a check waits for it.
	checkWait = 500 * time.Millisecond
)

// LakeProblems says what is wrong with the contents of the lake. An empty field means that nothing is known.
type LakeProblems struct {
	// Missing names the objects that the state needs and the lake lacks.
	Missing string
	// Backups says why the lake gets no more snapshots.
	Backups string
}

// lakeCheck caches the result of the latest check in a term.
type lakeCheck struct {
	mu      sync.Mutex
	found   LakeProblems
	running bool
	endedAt time.Time
	took    time.Duration
	// misses is Options.Misses at the start of the check, and suspect is set by a later garbage collection.
	misses  uint64
	suspect bool
}

// begin reports whether a check is due. If so, the caller must run it.
func (c *lakeCheck) begin(misses uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	reuse := time.Duration(checkReuse)
	if c.suspect || misses != c.misses || c.found.Missing != "" {
		reuse = suspectReuse
	}
	if c.running || time.Since(c.endedAt) < min(reuse*c.took, maxCheckAge) {
		return false
	}

	c.running = true
	c.misses = misses
	c.suspect = false
	return true
}

func (c *lakeCheck) markSuspect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.suspect = true
}

// LakeProblems returns the result of the latest check, and starts another if that is due. A follower reports nothing.
func (k *Keeper) LakeProblems() LakeProblems {
	t, err := k.currentTerm()
	if err != nil {
		return LakeProblems{}
	}

	check := &t.lakeCheck
	if check.begin(t.options.Misses()) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			t.checkLake(t.ctx)
		}()
		wait.Within(checkWait, done)
	}

	check.mu.Lock()
	found := check.found
	check.mu.Unlock()

	if failed, _ := t.jobFailed.Load(snapshotJob); failed == true {
		found.Backups = "backups have stopped: the last snapshot could not be stored in the lake; the server's log says why"
	}
	return found
}

// checkLake runs a check. If that fails, as during an outage of the store, the previous result stands.
func (t *Term) checkLake(ctx context.Context) {
	began := time.Now()
	missing, missingErr := t.findMissing(ctx)
	backups, backupsErr := t.describeUnscheduledBackups(ctx)
	err := errors.Join(missingErr, backupsErr)
	if err != nil && ctx.Err() == nil {
		t.log.Debug("cannot check the lake", "error", err)
	}

	check := &t.lakeCheck
	check.mu.Lock()
	defer check.mu.Unlock()

	check.running = false
	check.endedAt = time.Now()
	check.took = time.Since(began)
	if err != nil {
		check.suspect = true
		return
	}
	check.found = LakeProblems{Missing: describeMissing(missing), Backups: backups}
}

// findMissing returns the keys of the objects that the state needs and the lake lacks, sorted.
func (t *Term) findMissing(ctx context.Context) ([]string, error) {
	cache := packLists{}
	missing, err := t.neededKeys(ctx, cache)
	if err != nil || len(missing) == 0 {
		return nil, err
	}

	for _, kind := range ObjectKinds {
		for object, err := range t.options.Collection.Objects(ctx, kind, t.node.Epoch()) {
			if err != nil {
				return nil, err
			}
			delete(missing, object.Key)
		}
	}
	if len(missing) == 0 {
		return nil, nil
	}

	// A collection may have deleted an object that became garbage during the listing.
	stillNeeded, err := t.neededKeys(ctx, cache)
	return lists.Filter(lists.SortedKeys(missing), func(key string) bool { return stillNeeded[key] }), err
}

// neededKeys returns the keys that must exist. If a list of packs is lost, they are those that the state names itself.
func (t *Term) neededKeys(ctx context.Context, cache packLists) (map[string]bool, error) {
	keys, _, err := t.referencedKeys(ctx, t.node.View, cache, setAside{})
	if errors.Is(err, errObjectLost) {
		keys = map[string]bool{}
		t.node.View(func(s *state.State) {
			for key := range s.Referenced() {
				keys[key] = true
			}
		})
	} else if err != nil {
		return nil, err
	}

	for key := range keys {
		if strings.HasSuffix(key, ".run") { // the next check for duplicates rebuilds the index (C28)
			delete(keys, key)
		}
	}
	return keys, nil
}

func describeMissing(keys []string) string {
	if len(keys) == 0 {
		return ""
	}
	return fmt.Sprintf("the lake is missing %s (%d in all): restore the files from a backup, or delete their dataset "+
		"or campaign; hone dataset verify checks a dataset", humanize.List(lists.Head(keys, 3)), len(keys))
}

// describeUnscheduledBackups returns a warning if the lake has snapshots, but this leader takes none.
func (t *Term) describeUnscheduledBackups(ctx context.Context) (string, error) {
	if t.options.Snapshots == nil || t.options.Maintenance.SnapshotEvery > 0 {
		return "", nil
	}
	stored, err := t.options.Snapshots.Snapshots(ctx)
	if err != nil || len(stored) == 0 {
		return "", err
	}
	return fmt.Sprintf("backups have stopped: the lake's newest snapshot is of %s, and this leader runs with "+
		"--snapshot-every 0; restart it without that flag or, if you want no backups, delete the lake's folder snapshots",
		stored[0].UTC().Format("2006-01-02 15:04 UTC")), nil
}
