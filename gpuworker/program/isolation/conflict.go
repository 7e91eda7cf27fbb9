package isolation

import (
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// Locks do not work between views, so calls use optimistic concurrency control. A call is repeated if it has read and
// changed a file that another call has changed meanwhile. From then on, calls run one at a time. If a call only replaces
// such a file, its version wins. If it only appends, both calls' additions are kept, once a repetition has given
// the same samples.

const (
	// maxOptimistic is the number of conflicts after which a call runs alone.
	maxOptimistic = 2
	// observedFor is the number of calls that observe a published file after one has written it.
	observedFor = 16
)

// hasConflict reports whether an attempt must be repeated because of a concurrent call, and prepares that.
func (p *Project) hasConflict(a *attempt, next *strategy) bool {
	p.compareAppends(a, next)
	if a.isExclusive {
		return false
	}

	// A call may claim a name by creating an empty folder.
	isEmpty := func(dir string) bool { return len(filetree.Entries(a.base+dir)) == 0 }
	var unobserved, lost []string
	for _, path := range slices.Concat(lists.SortedKeys(a.written), a.removed, lists.Filter(a.folders, isEmpty)) {
		isContended := a.changedByOthers[path] || (p.hasChangedMeanwhile(path, a) && p.mayBeState(path, a))
		if a.layout.isPrivate(path) || isBytecode(path) || !isContended {
			continue
		}

		u, isObserved := a.uses[path]
		switch {
		case !isObserved:
			unobserved = append(unobserved, path)
		case u.hasRead, u.hasAppended && p.isSerial:
			lost = append(lost, path)
		case u.hasAppended && !p.mayMerge[path]:
			next.appended = append(next.appended, path)
		case u.stamp.Size == 0 && filetree.StampAt(p.currentFile(path, a.current)).Size > 0: // it may have appended
			unobserved = append(unobserved, path)
		}
	}
	if len(next.appended) > 0 {
		next.digests = a.deliveredDigests()
	} else if len(lost) == 0 && len(unobserved) == 0 {
		return false
	}

	next.conflicts++
	next.observed = append(next.observed, unobserved...)
	if len(lost) > 0 {
		p.runSerially(lost...)
	}
	return true
}

// compareAppends decides whether calls depend on the size of the files to which they append, which no event shows.
func (p *Project) compareAppends(a *attempt, next *strategy) {
	next.appended = nil
	switch {
	case len(a.appended) == 0:
	case slices.Equal(a.digests, a.deliveredDigests()):
		maps.Copy(p.mayMerge, lists.Set(a.appended))
	default:
		p.runSerially(a.appended...)
	}
}

func (a *attempt) deliveredDigests() []string {
	return lists.Map(lists.SortedValues(a.delivered), digestOf)
}

// hasChangedMeanwhile reports whether a file or its version has changed since an attempt began.
func (p *Project) hasChangedMeanwhile(path string, a *attempt) bool {
	if a.current[path].Changes != a.layout.versions[path].Changes {
		return true
	}
	if u, isObserved := a.uses[path]; isObserved {
		return filetree.StampAt(a.layout.placed[path]) != u.source
	}

	// Another process may have published it.
	var stat unix.Stat_t
	isFile := unix.Lstat(path, &stat) == nil && stat.Mode&unix.S_IFMT == unix.S_IFREG
	return isFile && stat.Nlink == 1 && stat.Ctim.Nano() > a.started.UnixNano()
}

// mayBeState reports whether a later call could depend on a file that an attempt has changed.
func (p *Project) mayBeState(path string, a *attempt) bool {
	return !isLog(path) && !isBytecode(path) && !isLock(path) && !isImage(path) && !a.isSample(path)
}

// runSerially has further calls run one at a time, because they depend on each other through some paths.
func (p *Project) runSerially(paths ...string) {
	p.hasState = true
	p.isSerial = true
	p.notify("serial", fmt.Sprintf("The generator's calls now run one at a time, because each changes %s, and "+
		"may depend on the last change. %s",
		p.describe(paths...), sharingAdvice))
}

// sharingAdvice says how calls can use the same files.
const sharingAdvice = "To let calls change a file in place, and concurrently, keep it in a folder that has a file CACHEDIR.TAG."

// HasState reports whether calls are known to depend on earlier ones, so that a repetition may give another sample.
func (p *Project) HasState() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasState
}
