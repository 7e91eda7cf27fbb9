package isolation

import (
	"fmt"
	"maps"
	"path/filepath"
	"time"

	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// A call in a copy reaches the user's files through hard links and, without an overlay, by absolute paths.

// checkOriginals repairs or reports what has happened to the user's files during a call in a copy. writtenThrough are the
// linked files that the call has written to.
func (p *Project) checkOriginals(a *attempt, writtenThrough []string) error {
	c := a.copy
	p.mu.Lock()
	defer p.mu.Unlock()

	isUnsaved := p.restoreOriginals(a, writtenThrough)

	// Without events, only a scan finds a write through a hard link.
	started := time.Now()
	isFullScan := started.After(c.nextScan) || (!p.hasSucceeded && len(c.own.unwatched) > 0)
	paths := c.changedOriginals(isFullScan)
	maps.Copy(paths, isUnsaved)

	var changed []string
	for _, path := range lists.SortedKeys(paths) {
		before := c.entry(path).original
		isFile := before != filetree.Stamp{}
		if isFile && filetree.StampAt(path) == before {
			continue
		}
		c.special[path] = true // the next call's update looks at it

		isUsers := p.published[path] == nil && !isLog(path) && !isBytecode(path) && before.Modified < p.opened.UnixNano()
		hasOnlyGrown := c.entry(path).isCopy && isExtensionOf(path, c.base+path)
		if isFile && isUsers && !hasOnlyGrown && (!a.method.overlay || isUnsaved[path]) {
			changed = append(changed, path)
		}
	}
	if isFullScan {
		c.nextScan = time.Now().Add(scanPause * time.Since(started))
	}
	if len(changed) == 0 {
		return nil
	}
	return p.keepEarlierContent(a, changed, isUnsaved)
}

// restoreOriginals undoes the writes through hard links, and has the calls repeated with copies of those files. It returns
// the files for which that is impossible.
func (p *Project) restoreOriginals(a *attempt, writtenThrough []string) (isUnsaved pathSet) {
	defer activity.Hold()()

	c := a.copy
	isUnsaved = pathSet{}
	for _, path := range writtenThrough {
		isIntact := filetree.StampAt(path) == c.entry(path).original // the call has replaced the link first
		switch {
		case isIntact:
		case c.entry(path).kind == linkedFile && c.plan.backup.Restore(path) == nil:
			c.plan.copiesBackedUp.Store(true)
			p.revision++
		case p.published[path] != nil:
			p.published[path].stamp = filetree.StampAt(path)
			delete(a.written, path)
		default:
			isUnsaved[path] = true
		}
	}
	return isUnsaved
}

// keepEarlierContent keeps what the changed files had before a call. It returns an error if the call is the likely cause,
// and not the user or a trainer.
func (p *Project) keepEarlierContent(a *attempt, changed []string, isUnsaved pathSet) error {
	c := a.copy
	isHarm := false
	isSampleType := lists.Set(lists.Map(lists.SortedKeys(a.delivered), filepath.Ext))
	earlier := map[string]string{}
	for _, path := range changed {
		entry := c.entry(path)
		isRemovedSample := !filetree.Exists(path) && isSampleType[filepath.Ext(path)]
		isDelivered := len(a.delivery.copiesOf(path)) > 0
		isLinkedAtFirstCall := !p.hasSucceeded && !entry.isCopy
		isHarm = isHarm || isUnsaved[path] || isRemovedSample || isDelivered || isLinkedAtFirstCall

		if filetree.StampAt(c.base+path) == entry.own {
			earlier[p.keptName(path)] = c.base + path
			c.outdated[path] = true
		} else if saved, err := c.plan.backup.Extract(path); err == nil {
			earlier[p.keptName(path)] = saved
		}
	}

	whereKept := ""
	if len(earlier) > 0 {
		kept, err := rescue.Keep(earlier)
		if err != nil {
			return err
		}
		whereKept = fmt.Sprintf(" The earlier content of %s is kept below %s.",
			humanize.Count(len(earlier), "file"), filepath.Dir(kept))
	}

	if !isHarm {
		p.notify("changed "+filepath.Dir(changed[0]),
			fmt.Sprintf("%s changed during a call of the generator.%s", p.describe(changed...), whereKept))
		return nil
	}
	return fmt.Errorf("the command has changed %s of the project, by an absolute path or in a part that is too large to "+
		"copy: %s.%s Let the generator write into {dir}, or into a new folder by a relative path. %s %s",
		humanize.Count(len(changed), "file"), p.describe(changed...), whereKept, sharingAdvice, guide)
}

// isExtensionOf reports whether a file begins with all the bytes of another.
func isExtensionOf(path, shorter string) bool {
	return filetree.CommonPrefix(path, shorter) == filetree.StampAt(shorter).Size
}
