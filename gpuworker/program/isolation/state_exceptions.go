package isolation

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// In three cases, every call needs the user's file and not its version: an input that calls delete, a template that they
// fill in, and a cache under edits.

// needsOriginals reports whether an attempt must be repeated without some versions, and prepares that.
func (p *Project) needsOriginals(a, previous *attempt, next *strategy) (bool, error) {
	isMissed := func(path string) bool {
		return a.HasFailed && !covers(p.queues, path) && !filetree.IsDir(path) && a.mentions(filepath.Base(path))
	}
	if missed := lists.Filter(lists.SortedKeys(a.layout.removed), isMissed); len(missed) > 0 {
		p.showAgain(missed)
		maps.Copy(p.alwaysOriginal, lists.Set(missed))
		isAffected := func(removed string) bool {
			return slices.ContainsFunc(missed, func(path string) bool { return filetree.IsWithin(path, removed) })
		}
		return true, p.dropVersions(a, lists.Filter(lists.SortedKeys(a.layout.removed), isAffected))
	}

	if mustRepeat, err := p.findCacheOfEdits(a, previous, next); mustRepeat || err != nil {
		return true, err
	}
	return p.testTemplates(a, previous, next)
}

// dropVersions also has the calls repeated that have begun with those versions.
func (p *Project) dropVersions(a *attempt, paths []string) error {
	p.revision++
	return p.store.drop(a.current, paths...)
}

// findCacheOfEdits recognises files that another call has derived from its own edits. If a call uses a version without
// updating it, or fails, it is repeated without such versions. Unlike a position, a cache is then made anew.
func (p *Project) findCacheOfEdits(a, previous *attempt, next *strategy) (mustRepeat bool, _ error) {
	if a.testsCache {
		next.withoutVersions = nil
		next.testsCache = false
		next.hasTestedCache = true
		return true, p.dropCache(a, previous)
	}
	if !a.IsPrivate || a.hasTestedCache || len(a.withoutVersions) > 0 {
		return false, nil
	}

	versions := a.layout.versions
	suspects := lists.Filter(lists.SortedKeys(versions), func(path string) bool {
		isChanged := p.hasChanged(path, a) || p.hasChanged(path+"-wal", a)
		isUpdated := a.uses[path].hasRead && isChanged && !a.isDelivered(path) && p.mayBePosition(path, a)
		return a.layout.placed[path] != "" && !versions[path].IsState && databaseOf(path) == "" && !isUpdated
	})
	a.deliversVersion = slices.ContainsFunc(suspects, func(path string) bool {
		return a.written[path] == "" && !filetree.Exists(path) && len(a.delivery.copiesOf(a.layout.placed[path])) > 0
	})
	isUsed := func(path string) bool { return a.uses[path].hasRead || a.deliversVersion || a.HasFailed }
	if !slices.ContainsFunc(suspects, isUsed) {
		return false, nil
	}

	next.withoutVersions = suspects
	next.observed = append(next.observed, suspects...)
	next.testsCache = true
	return true, nil
}

// mayBePosition reports whether calls with edits may share a file that each updates. Any other new file may be a cache
// that each call saves again.
func (p *Project) mayBePosition(path string, a *attempt) bool {
	dir := filepath.Dir(path)
	isInUsersFolder := dir != p.root && filetree.IsDir(dir)
	if len(a.Edited) == 0 || filetree.Exists(path) || isInUsersFolder || a.uses[path].hasAppended {
		return true
	}
	return numberOrDatabase.Match(headOf(a.layout.placed[path]))
}

var numberOrDatabase = regexp.MustCompile(`^(\d+\s*$|SQLite format 3)`)

// headOf returns up to the first MiB of a file.
func headOf(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 1<<20))
	return head
}

// dropCache compares an attempt that has lacked some versions with the one before it.
func (p *Project) dropCache(a, previous *attempt) error {
	if a.HasFailed {
		return nil
	}
	isRebuilt := func(path string) bool { return a.written[path] != "" && !a.uses[path].hasRead }
	isDerived := func(path string) bool {
		isOutput := !filetree.Exists(path) && (isNumbered(path) || isImage(path))
		return previous.uses[path].hasRead && (isRebuilt(path) || isOutput)
	}
	hasCache := previous.HasFailed || previous.deliversVersion || slices.ContainsFunc(a.withoutVersions, isDerived)

	// The other new files go with a cache, because one of them may say that it is complete.
	var cache []string
	for _, path := range a.withoutVersions {
		if hasCache && (isRebuilt(path) || !filetree.Exists(path)) {
			cache = append(cache, path)
		} else if v, exists := a.current[path]; exists && previous.uses[path].hasRead {
			v.IsState = true
			a.current[path] = v
		}
	}
	if len(cache) == 0 {
		return p.store.save(a.current)
	}

	p.hasCacheOfEdits = true
	maps.Copy(p.alwaysOriginal, lists.Set(cache))
	p.notify("cache", fmt.Sprintf("Each call of the generator now makes %s anew, because a cache could depend on another "+
		"call's values. If the generator keeps a position there, create that file before the run.", p.describe(cache...)))
	return p.dropVersions(a, cache)
}
