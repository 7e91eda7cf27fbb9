package isolation

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"hone/internal/datadir"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

const (
	// maxSurveyed bounds the entries among which links and shared folders are found, nearest first.
	maxSurveyed = 200_000
	// maxRoots bounds the mounts of a call.
	maxRoots = 32
)

// scope is what the views of a project cover.
type scope struct {
	// roots are folders, of which none lies within another.
	roots []string
	// linkedFiles are the targets of links whose folders cannot be roots.
	linkedFiles []string
	// absolute has the roots that the command names by absolute paths, and caches the folders with a CACHEDIR.TAG.
	absolute, caches []string
	// hasOtherOwners is set if the user may change a path that an overlay in a user namespace cannot copy.
	hasOtherOwners bool
}

// surveyor finds the scope and the shared paths of a project.
type surveyor struct {
	*Project
	isRoot pathSet
	queue  []string
	// otherOwners has the paths whose user or group the user namespace lacks.
	otherOwners pathSet
	unprotected map[string][]string
}

// survey sets the scope and the shared paths. It returns the paths that no view can protect, by reason.
func (p *Project) survey(command string) (unprotected map[string][]string) {
	p.roots = []string{p.root}
	p.shared = pathSet{p.scratch: true, filepath.Join(p.root, ".hone"): true}
	if p.root == "/" {
		return nil
	}

	s := &surveyor{
		Project:     p,
		isRoot:      pathSet{p.root: true},
		queue:       []string{p.root},
		otherOwners: pathSet{},
		unprotected: map[string][]string{},
	}
	named, absolute := namedFolders(p.root, command)
	for _, dir := range named {
		s.addRoot(dir)
	}

	for surveyed := 0; len(s.queue) > 0 && surveyed < maxSurveyed; s.queue = s.queue[1:] {
		surveyed += s.visit(s.queue[0])
	}
	p.roots = outermost(s.isRoot)
	p.linkedFiles = slices.DeleteFunc(p.linkedFiles, p.isInRoots)
	p.absolute = lists.Filter(absolute, p.isInRoots)
	s.unprotected["they have too many files to search for links, and any link there may lead to other folders"] = s.queue
	return s.unprotected
}

// visit surveys a folder, and returns the number of its entries.
func (s *surveyor) visit(dir string) int {
	has := func(name string) bool { return filetree.Exists(filepath.Join(dir, name)) }
	isEnvironment := has("pyvenv.cfg") // the user may keep other files there
	mayBeShared := dir != s.root && !isEnvironment
	isCache := mayBeShared && has("CACHEDIR.TAG")
	if isCache {
		s.caches = append(s.caches, dir)
	}
	if s.shared[dir] || isCache || (mayBeShared && (has("conda-meta/history") || datadir.Owns(dir))) {
		s.shared[dir] = true
		delete(s.isRoot, dir)
		return 0
	}

	s.checkOwner(dir)
	entries := filetree.Entries(dir)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		switch {
		case isEnvironment && slices.Contains([]string{"bin", "lib", "lib64", "include", "share"}, entry.Name()):
			s.shared[path] = true
		case entry.IsDir() && s.isToolFolder(path):
		case entry.IsDir():
			s.queue = append(s.queue, path)
		case entry.Type() == fs.ModeSymlink:
			s.follow(path)
		case entry.Type()&(fs.ModeSocket|fs.ModeNamedPipe) != 0, isLock(path): // these connect processes
			s.shared[path] = true
		default:
			s.checkOwner(path)
		}
	}
	return len(entries)
}

// checkOwner looks for a writable path that has another user or group, or lies in such a folder.
func (s *surveyor) checkOwner(path string) {
	var stat unix.Stat_t
	if !needsUserNamespace || s.hasOtherOwners || s.isRoot[path] || unix.Lstat(path, &stat) != nil {
		return
	}
	if int(stat.Uid) != os.Geteuid() || int(stat.Gid) != os.Getegid() || s.otherOwners[filepath.Dir(path)] {
		s.otherOwners[path] = true
		s.hasOtherOwners = unix.Access(path, unix.W_OK) == nil
	}
}

// follow protects the target of a link.
func (s *surveyor) follow(link string) {
	info, err := os.Stat(link)
	if err != nil {
		return
	}

	target := resolve(link)
	dir := filepath.Dir(target)
	switch {
	case info.IsDir():
		s.addRoot(target)
	case !info.Mode().IsRegular(), slices.Contains(s.linkedFiles, target):
	case covers(s.isRoot, dir), !filetree.IsWithin(s.root, dir):
		s.addRoot(dir)
	case info.Size() > s.limits.bytes || len(s.linkedFiles) >= maxRoots:
		s.leaveOut(target, "they lie in a folder above the project, and are too large or too many to copy")
	case unix.Access(target, unix.R_OK|unix.W_OK) == nil && !isLock(target) && !isLog(target):
		s.linkedFiles = append(s.linkedFiles, target)
	}
}

func (s *surveyor) addRoot(dir string) {
	switch {
	case covers(s.isRoot, dir), s.shared[dir]:
	case filetree.IsWithin(s.root, dir):
		s.leaveOut(dir, "they are folders above the project")
	case len(s.isRoot) >= maxRoots:
		s.leaveOut(dir, "the project has links to too many folders")
	default:
		s.isRoot[dir] = true
		s.queue = append(s.queue, dir)
	}
}

func (s *surveyor) leaveOut(path, reason string) {
	s.unprotected[reason] = append(s.unprotected[reason], path)
}

func isLock(path string) bool {
	return filepath.Ext(path) == ".lock" && filetree.StampAt(path).Size == 0
}

// outsidePath matches a path that leads out of the project, up to any wildcard or placeholder. In quotes it may have spaces.
var outsidePath = regexp.MustCompile(`["']((?:\.\.|~)?/[^"'*?{$\n]+)|(?:^|[\s=])((?:\.\.|~)?/[^\s"'*?{$;&|()<>]+)`)

// namedFolders returns the folders outside the project that a command names, or whose scripts it names, if they have
// files to protect. Of ../tool/out, that is ../tool. absolute has those that it names by absolute paths.
func namedFolders(project, command string) (folders, absolute []string) {
	for _, match := range outsidePath.FindAllStringSubmatch(command, -1) {
		path := match[1] + match[2]
		isAbsolute := path[0] != '.'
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
			if isAbsolute {
				absolute = append(absolute, resolve(path))
			}
		}
	}
	return folders, absolute
}

// isToolFolder reports whether a folder belongs to Git or to Hone, and so has neither a generator's inputs nor its output.
func (p *Project) isToolFolder(dir string) bool {
	name := filepath.Base(dir)
	return name == ".git" || (filepath.Dir(dir) == p.root && (name == "hone-results" || name == rescue.Dir))
}
