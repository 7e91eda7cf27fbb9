package isolation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Without an overlay, a call reaches the user's files by absolute paths, and through the links of its copy.

// backedUpFiles is the number of files of each linked folder whose content is saved before the first call.
const backedUpFiles = 256

// backupDir has the linked files as they were before the attempt.
func (a *attempt) backupDir() string { return filepath.Join(a.viewDir(), "backup") }

// watch backs up the files that a copy has only as links, and returns their stamps. They are too many for every call,
// so it returns nil once a call has succeeded.
func (p *Project) watch(a *attempt) map[string]filetree.Stamp {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a.copy == nil || a.method.overlay || p.hasSucceeded {
		return nil
	}

	stamps := map[string]filetree.Stamp{}
	for linked := range p.plan.tooLarge {
		limit := len(stamps) + maxSurveyed
		for path, entry := range filetree.Walk(linked) {
			if len(stamps) == limit {
				break
			}
			if entry.Type().IsRegular() {
				stamps[path] = filetree.StampAt(path)
			}
		}
	}
	backUp(a.backupDir(), stamps)
	return stamps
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

// checkOriginals returns an error if a call in a copy has changed the user's own files. watched is the result of watch.
func (p *Project) checkOriginals(a *attempt, watched map[string]filetree.Stamp) error {
	if a.copy == nil || a.method.overlay {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	hasChanged := func(path string, before filetree.Stamp) bool {
		return p.published[path] == nil && !isLog(path) && !isBytecode(path) && filetree.StampAt(path) != before
	}
	changed := lists.Filter(lists.SortedKeys(watched), func(path string) bool { return hasChanged(path, watched[path]) })
	isHarm := len(changed) > 0
	earlier := map[string]string{}
	for _, path := range changed {
		if backup := a.backupDir() + path; filetree.StampAt(backup) == watched[path] {
			earlier[p.keptName(path)] = backup
		}
	}

	// The copy still has the earlier content of the other files. The user or a trainer may have changed those too, so
	// only one that is now in {dir} proves the call to be the cause.
	isDelivered := lists.Set(lists.Map(lists.SortedKeys(a.delivered), filepath.Base))
	for path, entry := range a.copy.entries {
		isFile := entry.original != filetree.Stamp{}
		if isFile && hasChanged(path, entry.original) && !isExtensionOf(path, a.copy.base+path) {
			changed = append(changed, path)
			earlier[p.keptName(path)] = a.copy.base + path
			isMoved := !filetree.Exists(path) && isDelivered[filepath.Base(path)]
			isHarm = isHarm || isMoved || len(a.delivery.copiesOf(path)) > 0
		}
	}
	if !isHarm && (len(changed) == 0 || watched == nil) {
		return nil
	}

	whereKept := ""
	if len(earlier) > 0 {
		kept, err := rescue.Keep(earlier)
		if err != nil {
			return err
		}
		whereKept = fmt.Sprintf(" The earlier content of %s is kept in %s.", humanize.Count(len(earlier), "file"), kept)
	}

	if !isHarm {
		p.notify("changed", fmt.Sprintf("%s changed during a call of the generator.%s", p.describe(changed...), whereKept))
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
