package description

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"hone/internal/cachefile"
	"hone/internal/filetree"
)

// maxArchivedBytes bounds an archive. One decision and one round need less than half of that.
const maxArchivedBytes = 64 << 20

// Archive passes the descriptions that one process has used to the next, because a project's own server starts anew each
// night. It keeps no frame or view of a camera's photograph. It is safe for concurrent use.
type Archive struct {
	// Dir has one file, whose name is the revision at which it was saved.
	Dir string
	// Build names this program, because another one may describe differently.
	Build string

	mu       sync.Mutex
	revision int
	// saved is nil until the file has been read.
	saved, used map[key]result
	usedBytes   int
}

// Advance forgets everything that was described before a revision. That number must grow with each erasure (C35).
func (a *Archive) Advance(revision int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if revision <= a.revision {
		return
	}

	a.revision = revision
	a.saved = nil
	a.used = nil
	_ = filetree.Prune(a.Dir, func(name string) bool { // Save removes what is left
		savedAt, _ := strconv.Atoi(name)
		return savedAt >= revision // a server that is starting has not reached its last revision yet
	})
}

// Save replaces the file, unless this process has used no description.
func (a *Archive) Save() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.used) == 0 {
		return
	}
	if os.RemoveAll(a.Dir) == nil && os.MkdirAll(a.Dir, 0o700) == nil {
		cachefile.Save(a.path(), a.Build, a.used)
	}
}

func (a *Archive) path() string { return filepath.Join(a.Dir, strconv.Itoa(a.revision)) }

// get returns a result. A nil archive has none.
func (a *Archive) get(k key) (_ result, isFound bool) {
	if a == nil || !k.Kind.isArchived() {
		return result{}, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if r, isUsed := a.used[k]; isUsed {
		return r, true
	}

	if a.saved == nil {
		a.saved = cachefile.Load[map[key]result](a.path(), a.Build)
	}
	if a.saved == nil {
		a.saved = map[key]result{}
	}
	r, isFound := a.saved[k]
	return r, isFound
}

// use keeps a result for the next process.
func (a *Archive) use(k key, r result) {
	if a == nil || !k.Kind.isArchived() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.used == nil || a.usedBytes > maxArchivedBytes { // a server that stays up keeps its latest results
		a.used = map[key]result{}
		a.usedBytes = 0
	}
	if _, isUsed := a.used[k]; !isUsed {
		a.usedBytes += r.bytes()
	}
	a.used[k] = r
}
