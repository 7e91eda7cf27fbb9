package isolation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Without an overlay, a call reaches the user's files by absolute paths, and through the links of its copy.

// backedUpFiles is the number of files of each linked folder whose content is saved before the first call.
const backedUpFiles = 256

// checkPause is the time between two checks of the linked files, as a multiple of the time that one takes.
const checkPause = 20

// linkedFiles are the files that a copy has only as links.
type linkedFiles struct {
	backupDir string
	stamps    map[string]filetree.Stamp
	nextCheck time.Time
}

// backUpLinked backs up the linked files before the first call that can reach them.
func (p *Project) backUpLinked() error {
	if p.linked != nil {
		return nil
	}

	l := &linkedFiles{backupDir: filepath.Join(p.scratch, "backup"), stamps: map[string]filetree.Stamp{}}
	for linked := range p.plan.tooLarge {
		limit := len(l.stamps) + maxSurveyed
		for path, entry := range filetree.Walk(linked) {
			if len(l.stamps) == limit {
				break
			}
			if entry.Type().IsRegular() {
				l.stamps[path] = filetree.StampAt(path)
			}
		}
	}
	p.linked = l
	backUp(l.backupDir, l.stamps)

	// With the mark, a file that has lost its original since the last check outlives the scratch folder.
	_, err := rescue.Mark(l.backupDir, lists.SortedKeys(p.plan.tooLarge)...)
	return err
}

// backUp saves files below dir, as far as that is cheap and possible. A hard link survives the deletion of its file, but
// only a copy survives a write. A generator counts upwards, so it would overwrite the lowest numbers of a folder.
func backUp(dir string, stamps map[string]filetree.Stamp) {
	paths := lists.SortedKeys(stamps)
	slices.SortStableFunc(paths, func(a, b string) int { return len(a) - len(b) })

	saved := map[string]int{} // by folder
	remainingBytes := int64(maxCopiedBytes)
	for _, path := range paths {
		folder := filepath.Dir(path)
		if saved[folder] == 0 {
			_ = os.MkdirAll(dir+folder, 0o700)
		}
		saved[folder]++

		if saved[folder] <= backedUpFiles && stamps[path].Size <= remainingBytes {
			remainingBytes -= stamps[path].Size
			_ = filetree.Copy(path, dir+path)
		} else {
			_ = os.Link(path, dir+path)
		}
	}
}

// changedOriginals maps the user's files that have changed during an attempt to their earlier content, or to "".
func (p *Project) changedOriginals(a *attempt) map[string]string {
	hasChanged := func(path string, before filetree.Stamp) bool {
		isUsers := p.published[path] == nil && !isLog(path) && !isBytecode(path) && before.Modified < p.opened.UnixNano()
		return isUsers && filetree.StampAt(path) != before
	}

	changed := map[string]string{}
	for path, entry := range a.copy.entries {
		isFile := entry.original != filetree.Stamp{}
		if isFile && hasChanged(path, entry.original) && !isExtensionOf(path, a.copy.base+path) {
			changed[path] = a.copy.base + path
		}
	}

	started := time.Now()
	isTouched := func(path string) bool { return filetree.StampAt(path).Modified >= a.started.UnixNano() }
	isDue := started.After(p.linked.nextCheck) || slices.ContainsFunc(lists.SortedKeys(p.plan.tooLarge), isTouched)
	if p.hasSucceeded && !isDue {
		return changed
	}
	for path, before := range p.linked.stamps {
		if !hasChanged(path, before) {
			continue
		}
		changed[path] = ""
		if backup := p.linked.backupDir + path; filetree.StampAt(backup) == before {
			changed[path] = backup
		}
		delete(p.linked.stamps, path)
	}
	p.linked.nextCheck = time.Now().Add(checkPause * time.Since(started))
	return changed
}

// checkOriginals keeps the earlier content of the user's files that have changed during a call in a copy. It returns an
// error if the call is the likely cause, and not the user or a trainer.
func (p *Project) checkOriginals(a *attempt) error {
	if a.copy == nil || a.method.overlay {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	backups := p.changedOriginals(a)
	changed := lists.SortedKeys(backups)
	if len(changed) == 0 {
		return nil
	}

	isHarm := false
	isSampleType := lists.Set(lists.Map(lists.SortedKeys(a.delivered), filepath.Ext))
	earlier := map[string]string{}
	for path, backup := range backups {
		isRemovedSample := !filetree.Exists(path) && isSampleType[filepath.Ext(path)]
		isDelivered := len(a.delivery.copiesOf(path)) > 0
		isLinkedAtFirstCall := !p.hasSucceeded && covers(p.plan.tooLarge, path)
		isHarm = isHarm || isRemovedSample || isDelivered || isLinkedAtFirstCall
		if backup != "" {
			earlier[p.keptName(path)] = backup
		}
	}

	whereKept := ""
	if len(earlier) > 0 {
		kept, err := rescue.Keep(earlier)
		if err != nil {
			return err
		}
		for _, backup := range earlier {
			_ = os.Remove(backup) // so that it is not kept twice
		}
		whereKept = fmt.Sprintf(" The earlier content of %s is kept below %s.",
			humanize.Count(len(earlier), "file"), filepath.Dir(kept))
	}

	if !isHarm {
		p.notify("changed "+filepath.Dir(changed[0]), fmt.Sprintf("%s changed during a call of the generator.%s", p.describe(changed...), whereKept))
		return nil
	}
	return fmt.Errorf("the command has changed %s of the project, by an absolute path or in a part that is too large to "+
		"copy: %s.%s Let the generator write into {dir}, or into a new folder by a relative path. %s",
		humanize.Count(len(changed), "file"), p.describe(changed...), whereKept, guide)
}

// isExtensionOf reports whether a file begins with all the bytes of another.
func isExtensionOf(path, shorter string) bool {
	return filetree.CommonPrefix(path, shorter) == filetree.StampAt(shorter).Size
}
