package isolation

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
)

const (
	// maxSurveyed bounds the entries among which links and shared folders are found, nearest first.
	maxSurveyed = 200_000
	// maxRoots bounds the mounts of a call.
	maxRoots = 32
)

// sharedMarkers identify the folders that their tools update in place, and can make again. A folder needs all the
// entries of one line.
var sharedMarkers = [][]string{
	{"CACHEDIR.TAG"},
	{"pyvenv.cfg"},
	{"conda-meta"},
	{"lock", "raft"},     // a Hone server
	{"lock", "instance"}, // a Hone worker
}

// survey returns the roots, of which none lies within another, and the shared paths.
func survey(project, scratch string) (roots []string, shared pathSet) {
	isRoot := pathSet{project: true}
	shared = pathSet{scratch: true, filepath.Join(project, ".hone"): true}
	if project == "/" {
		return []string{project}, shared
	}

	surveyed := 0
	for queue := []string{project}; len(queue) > 0 && surveyed < maxSurveyed; queue = queue[1:] {
		dir := queue[0]
		entries := filetree.Entries(dir)
		if shared[dir] || (dir != project && hasSharedMarker(entries)) {
			shared[dir] = true
			delete(isRoot, dir)
			continue
		}

		surveyed += len(entries)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			switch {
			case entry.IsDir() && !isToolFolder(path):
				queue = append(queue, path)
			case entry.Type() == fs.ModeSymlink:
				target := linkedFolder(path)
				isNew := target != "" && !covers(isRoot, target) && !filetree.IsWithin(project, target)
				if isNew && len(isRoot) < maxRoots {
					isRoot[target] = true
					queue = append(queue, target)
				}
			case entry.Type()&(fs.ModeSocket|fs.ModeNamedPipe) != 0: // another process listens there
				shared[path] = true
			}
		}
	}
	return outermost(isRoot), shared
}

func hasSharedMarker(entries []fs.DirEntry) bool {
	isMissing := func(name string) bool {
		return !slices.ContainsFunc(entries, func(entry fs.DirEntry) bool { return entry.Name() == name })
	}
	return slices.ContainsFunc(sharedMarkers, func(names []string) bool { return !slices.ContainsFunc(names, isMissing) })
}

// isToolFolder reports whether a folder may be large, and has neither a generator's output nor its settings.
func isToolFolder(path string) bool {
	return slices.Contains([]string{".git", "node_modules", "hone-results", "hone-kept"}, filepath.Base(path))
}

// linkedFolder returns the folder to which a link leads, or that of the regular file to which it leads, or "".
func linkedFolder(link string) string {
	info, err := os.Stat(link)
	switch {
	case err != nil:
		return ""
	case info.IsDir():
		return resolve(link)
	case info.Mode().IsRegular():
		return filepath.Dir(resolve(link))
	}
	return ""
}
