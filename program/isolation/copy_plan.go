package isolation

import (
	"fmt"
	"path/filepath"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// These bound the time to check a copy after each call, and its disk space.
const (
	maxCopiedEntries = 10_000
	maxCopiedBytes   = 512 << 20
)

// copyPlan says which of the project's entries a copy has only as links.
type copyPlan struct {
	// folders are copied. One that appears later, such as a trainer's, is linked.
	folders pathSet
	// tooLarge has the files and folders beyond the limits.
	tooLarge pathSet
}

// planCopy chooses the nearest folders and the smallest files.
func (p *Project) planCopy(l *layout) *copyPlan {
	plan := &copyPlan{folders: pathSet{}, tooLarge: pathSet{}}
	sizes := map[string]int64{}
	remainingEntries := maxCopiedEntries
	for queue := append([]string{p.root}, p.roots...); len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		if plan.folders[dir] || l.shared[dir] || l.isPrivate(dir) || isToolFolder(dir) {
			continue
		}

		// One folder of data must leave room for the scripts and scratch folders beside it.
		entries := filetree.Entries(dir)
		if len(entries) > remainingEntries/2 && dir != p.root {
			plan.tooLarge[dir] = true
			continue
		}

		plan.folders[dir] = true
		remainingEntries -= min(len(entries), remainingEntries/2)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			if entry.IsDir() && dir != "/" {
				queue = append(queue, path)
			} else if entry.Type().IsRegular() {
				sizes[path] = filetree.StampAt(path).Size
			}
		}
	}

	files := lists.SortedKeys(sizes)
	lists.SortBy(files, func(path string) int64 { return sizes[path] })
	var total int64
	for _, path := range files {
		total += sizes[path]
		if total > maxCopiedBytes {
			plan.tooLarge[path] = true
		}
	}
	return plan
}

// noteTooLarge tells the user which files a copy does not protect.
func (p *Project) noteTooLarge() {
	if len(p.plan.tooLarge) > 0 {
		p.notify("too large", fmt.Sprintf("The generator runs in a copy of the project. These are too large to copy, "+
			"so it must not write there: %s. %s", p.describe(lists.SortedKeys(p.plan.tooLarge)...), guide))
	}
}
