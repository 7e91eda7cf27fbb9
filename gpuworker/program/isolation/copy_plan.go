package isolation

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// A hard link is a regular file to every program, costs little, and keeps its original from being deleted or replaced.
// But a write goes through to the original. So the nearest small files are copied, and the others are backed up once.

// copyLimits bound the time and the disk space for a copy.
type copyLimits struct {
	// copiedFiles and bytes bound the copied files. The backup may take as many bytes.
	copiedFiles int
	bytes       int64
	// unlinkableBytes bounds the further files that are copied, because they allow no hard link.
	unlinkableBytes int64
	// entries bounds the whole copy.
	entries int
}

var defaultLimits = copyLimits{copiedFiles: 2000, bytes: 512 << 20, unlinkableBytes: 4 << 30, entries: 1_000_000}

// copyPlan says which files all copies have as links. It is safe for concurrent use.
type copyPlan struct {
	// linkedFolders are beyond the limit of entries, and so are symbolic links.
	linkedFolders pathSet
	// linked has the stamps that the hard-linked files had when they were backed up.
	linked map[string]filetree.Stamp
	backup *rescue.Backup

	// copiesBackedUp is set once a call has written through a hard link. The backed-up files are then copied too.
	copiesBackedUp atomic.Bool
	// hasBegun is set once an attempt has had a copy of this plan.
	hasBegun atomic.Bool
}

// planCopy returns the plan, which the first attempt makes. The attempt must have the turn.
func (p *Project) planCopy(a *attempt) (*copyPlan, error) {
	if p.plan != nil {
		return p.plan, nil
	}

	plan := &copyPlan{linkedFolders: pathSet{}, linked: map[string]filetree.Stamp{}}
	files, err := p.listForCopy(plan, a)
	if err != nil {
		return nil, err
	}

	remainingFiles := p.limits.copiedFiles
	remainingBytes := p.limits.bytes
	if runtime.GOOS != "linux" { // without events, a write through a hard link stops the run
		remainingFiles *= 5
	}
	var linked []string
	for _, file := range files {
		if remainingFiles > 0 && file.stamp.Size <= remainingBytes {
			remainingFiles--
			remainingBytes -= file.stamp.Size
		} else {
			plan.linked[file.path] = file.stamp
			linked = append(linked, file.path)
		}
	}

	plan.backup, err = rescue.NewBackup(p.scratch, linked, p.limits.bytes, a.reportWait)
	if err != nil {
		return nil, fmt.Errorf("back up the project: %w", err)
	}
	p.noteLimitsOfCopy(plan, linked)
	p.plan = plan
	return plan, nil
}

// plannedFile is a regular file of the roots.
type plannedFile struct {
	path  string
	stamp filetree.Stamp
	// rank is its position among the files of its folder that have the same extension.
	rank int
}

// listForCopy returns the files that a call is most likely to overwrite first: a table among images, and the lowest
// numbers of each folder, because a generator counts upwards.
func (p *Project) listForCopy(plan *copyPlan, a *attempt) (files []plannedFile, _ error) {
	remaining := p.limits.entries
	isListed := pathSet{}
	for queue := append([]string{p.root}, p.roots...); len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		if isListed[dir] || dir == "/" || a.layout.isPrivate(dir) || a.layout.shared[dir] || p.isToolFolder(dir) {
			continue
		}
		isListed[dir] = true

		// One folder of data must leave room for the scripts beside it.
		entries := filetree.Entries(dir)
		if len(entries) > remaining/2 && dir != p.root {
			plan.linkedFolders[dir] = true
			continue
		}
		remaining -= min(len(entries), remaining)

		lists.SortBy(entries, func(entry fs.DirEntry) int { return len(entry.Name()) })
		counts := map[string]int{}
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			if entry.IsDir() {
				queue = append(queue, path)
			} else if entry.Type().IsRegular() && !a.layout.shared[path] {
				extension := filepath.Ext(path)
				files = append(files, plannedFile{path: path, stamp: filetree.StampAt(path), rank: counts[extension]})
				counts[extension]++
			}
			if err := a.reportWait(); err != nil {
				return nil, err
			}
		}
	}

	lists.SortBy(files, func(file plannedFile) int { return file.rank })
	return files, nil
}

// isLinked reports whether a copy gets a hard link to a file that the plan has seen.
func (plan *copyPlan) isLinked(path string, stamp filetree.Stamp) bool {
	return plan.linked[path] == stamp && (!plan.copiesBackedUp.Load() || !plan.backup.Has(path))
}

// noteLimitsOfCopy tells the user where a copy protects nothing, or differs from the project.
func (p *Project) noteLimitsOfCopy(plan *copyPlan, linked []string) {
	tooLarge := lists.Filter(linked, func(path string) bool { return !plan.backup.Has(path) })
	tooLarge = append(tooLarge, lists.SortedKeys(plan.linkedFolders)...)
	p.noteUnprotected("they are too large to copy", tooLarge...)

	p.noteSymbolicLinks("they have too many files", lists.SortedKeys(plan.linkedFolders)...)
	isVisible := func(dir string) bool { return !strings.HasPrefix(filepath.Base(dir), ".") }
	p.noteSymbolicLinks("all calls share them", lists.Filter(p.caches, isVisible)...)
}

func (p *Project) noteSymbolicLinks(reason string, paths ...string) {
	if len(paths) > 0 {
		p.notify("links: "+reason, fmt.Sprintf("The generator runs in a copy of the project, which has these paths only "+
			"as symbolic links, because %s: %s. Programs such as find and os.walk may skip them. If the generator searches "+
			"there, have it follow links, or set %s=off. %s", reason, p.summarise(paths), Variable, guide))
	}
}
