package isolation

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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

type unsurveyedKey struct{}

// WithUnsurveyed returns a context whose generator has no use for some folders, given as absolute paths. A camera's folder
// grows every day, and would use up the survey.
func WithUnsurveyed(ctx context.Context, dirs ...string) context.Context {
	return context.WithValue(ctx, unsurveyedKey{}, dirs)
}

// UnsurveyedOf returns the arguments of [WithUnsurveyed].
func UnsurveyedOf(ctx context.Context) []string {
	dirs, _ := ctx.Value(unsurveyedKey{}).([]string)
	return dirs
}

// scope is what the views of a project cover.
type scope struct {
	// roots are folders, of which none lies within another.
	roots []string
	// linkedFiles are the named files, and the targets of links, whose folders are no roots.
	linkedFiles []string
	// named has the paths that the command names and, for a trial, its scripts.
	named []namedPath
	// runsPython is set if the command seems to, in a trial. Its caller then stops writes outside the view.
	runsPython bool
	// caches are the folders with a CACHEDIR.TAG.
	caches []string
	// hasOtherOwners is set if the user may change a path that an overlay in a user namespace cannot copy.
	hasOtherOwners bool
}

// surveyor finds the scope and the shared paths of a project.
type surveyor struct {
	*Project
	isRoot, isUnsurveyed pathSet
	queue                []string
	// otherOwners has the paths whose user or group the user namespace lacks.
	otherOwners pathSet
	unprotected map[string][]string
}

// survey sets the scope and the shared paths. It returns the paths that no view can protect, by reason.
func (p *Project) survey(unsurveyed []string) (unprotected map[string][]string) {
	p.roots = []string{p.root}
	p.shared = pathSet{p.scratch: true, filepath.Join(p.root, ".hone"): true}
	if p.root == "/" {
		return nil
	}

	s := &surveyor{
		Project:      p,
		isRoot:       pathSet{p.root: true},
		isUnsurveyed: lists.Set(lists.Map(unsurveyed, resolve)),
		queue:        []string{p.root},
		otherOwners:  pathSet{},
		unprotected:  map[string][]string{},
	}
	for _, n := range p.named {
		s.addNamed(n.path)
	}

	for surveyed := 0; len(s.queue) > 0 && surveyed < maxSurveyed; s.queue = s.queue[1:] {
		surveyed += s.visit(s.queue[0])
	}
	p.roots = outermost(s.isRoot)
	p.linkedFiles = slices.DeleteFunc(p.linkedFiles, p.isInRoots)
	s.unprotected["they have too many files to search for links, and any link there may lead to other folders"] = s.queue
	return s.unprotected
}

// visit surveys a folder, and returns the number of its entries.
func (s *surveyor) visit(dir string) int {
	if s.isUnsurveyed[dir] {
		s.followOwnLinks(dir)
		return 0
	}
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

// followOwnLinks protects the folders to which an unsurveyed folder has links, and leaves them unsurveyed too.
func (s *surveyor) followOwnLinks(dir string) {
	for _, entry := range filetree.Entries(dir) {
		if entry.Type() != fs.ModeSymlink {
			continue
		}
		link := filepath.Join(dir, entry.Name())
		if target := resolve(link); !covers(s.isRoot, target) {
			s.isUnsurveyed[target] = true
			s.follow(link)
		}
	}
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

// addNamed protects a named file or folder. A small file is copied for each call, which spares the rest of its folder.
func (s *surveyor) addNamed(path string) {
	const maxSmallBytes = 16 << 20
	switch {
	case filetree.IsDir(path):
		s.addRoot(path)
	case covers(s.isRoot, path), slices.Contains(s.linkedFiles, path):
	case filetree.StampAt(path).Size <= maxSmallBytes && len(s.linkedFiles) < maxRoots:
		s.linkedFiles = append(s.linkedFiles, path)
	case systemPath.MatchString(filepath.Dir(path)):
		s.leaveOut(path, "they lie in a folder that other programs use, and are too large or too many to copy")
	default:
		s.follow(path)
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

// isToolFolder reports whether a folder belongs to Git or to Hone, and so has neither a generator's inputs nor its output.
func (p *Project) isToolFolder(dir string) bool {
	name := filepath.Base(dir)
	return name == ".git" || (filepath.Dir(dir) == p.root && (name == "hone-results" || name == rescue.Dir))
}
