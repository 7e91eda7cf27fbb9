package isolation

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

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
	{"conda-meta"},
	{"lock", "raft"},     // a Hone server
	{"lock", "instance"}, // a Hone worker
}

// survey returns the roots, of which none lies within another, and the shared paths.
// named are further folders to isolate.
func survey(project, scratch string, named []string) (roots []string, shared pathSet) {
	isRoot := pathSet{project: true}
	shared = pathSet{scratch: true, filepath.Join(project, ".hone"): true}
	if project == "/" {
		return []string{project}, shared
	}

	queue := []string{project}
	addRoot := func(dir string) {
		isNew := dir != "" && !covers(isRoot, dir) && !filetree.IsWithin(project, dir)
		if isNew && len(isRoot) < maxRoots {
			isRoot[dir] = true
			queue = append(queue, dir)
		}
	}
	for _, dir := range named {
		addRoot(dir)
	}

	for surveyed := 0; len(queue) > 0 && surveyed < maxSurveyed; queue = queue[1:] {
		dir := queue[0]
		entries := filetree.Entries(dir)
		isEnvironment := filetree.Exists(filepath.Join(dir, "pyvenv.cfg")) // the user may keep other files there
		if shared[dir] || (dir != project && !isEnvironment && hasSharedMarker(entries)) {
			shared[dir] = true
			delete(isRoot, dir)
			continue
		}

		surveyed += len(entries)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			switch {
			case isEnvironment && slices.Contains([]string{"bin", "lib", "lib64", "include", "share"}, entry.Name()):
				shared[path] = true
			case entry.IsDir() && !isToolFolder(path):
				queue = append(queue, path)
			case entry.Type() == fs.ModeSymlink:
				addRoot(linkedFolder(path))
			case entry.Type()&(fs.ModeSocket|fs.ModeNamedPipe) != 0, isLock(path): // these connect processes
				shared[path] = true
			}
		}
	}
	return outermost(isRoot), shared
}

func isLock(path string) bool {
	return filepath.Ext(path) == ".lock" && filetree.StampAt(path).Size == 0
}

// outsidePath matches a path that leads out of the project, up to any wildcard or placeholder. In quotes it may have spaces.
var outsidePath = regexp.MustCompile(`["']((?:\.\.|~)?/[^"'*?{$\n]+)|(?:^|[\s=])((?:\.\.|~)?/[^\s"'*?{$;&|()<>]+)`)

// namedFolders returns the folders outside the project that a command names, or whose scripts it names, if they have
// files to protect. Of ../tool/out, that is ../tool.
func namedFolders(project, command string) (folders []string) {
	for _, match := range outsidePath.FindAllStringSubmatch(command, -1) {
		path := match[1] + match[2]
		switch {
		case path[0] == '~':
			path = os.Getenv("HOME") + path[1:]
		case path[0] == '.':
			path = filepath.Join(project, path)
			for !filetree.IsWithin(project, filepath.Dir(path)) {
				path = filepath.Dir(path)
			}
		}
		if strings.HasSuffix(path, ".py") || strings.HasSuffix(path, ".sh") {
			path = filepath.Dir(path)
		}

		isTopLevel := filepath.Dir(filepath.Clean(path)) == "/" // such as /tmp, which other processes use too
		if !isTopLevel && filetree.IsDir(path) && len(filetree.Entries(path)) > 0 {
			folders = append(folders, resolve(path))
		}
	}
	return folders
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
