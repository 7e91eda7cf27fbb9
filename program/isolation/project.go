package isolation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Variable is the environment variable that selects the method: "copy" or "off".
const Variable = "HONE_ISOLATION"

// guide ends the messages of this package.
const guide = "See docs/public-generators.md#your-files."

// method is the way to make a view. With both fields, the call runs in a copy, and the overlay guards the originals.
type method struct{ overlay, copy bool }

// Project runs calls in views of a folder. It is safe for concurrent use.
type Project struct {
	// root is that folder. scratch is a folder on the file system of the calls' folders.
	root, scratch string
	notify        func(topic, warning string)
	roots         []string
	opened        time.Time
	originals     rescue.Originals

	// mu guards the fields below, and the publishing of files.
	mu     sync.Mutex
	method method
	shared pathSet
	// hidden says of each hidden path whether it is a folder.
	hidden map[string]bool
	// inputs look like an earlier output, but calls fail without them.
	inputs    pathSet
	published map[string]*publishedFile
	// wasRead has the edited files that some call has read.
	wasRead pathSet
	// isCopiedIn has the older files from outside the view that the command is known to copy. foreignTests counts the
	// calls that were repeated to learn that.
	isCopiedIn   map[filetree.Stamp]bool
	foreignTests int

	plan       *copyPlan // nil before the first copy
	idleCopies []*projectCopy
	linked     *linkedFiles // nil before the first call without an overlay
	spares     map[string][]string
	copyCount  int

	hasSucceeded bool
	// copyFailsToo is set once a call has failed both with an overlay and in a copy.
	copyFailsToo bool
	// harm is the error of all calls after a sign of harm.
	harm error
}

// Open surveys the project in dir and the folders that a command names, and chooses the method. The caller deletes
// scratch after the last call. notify shows a warning to the user, once for each topic.
func Open(dir, scratch, command string, notify func(topic, warning string)) (*Project, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	p := &Project{
		root:       resolve(root),
		scratch:    resolve(scratch),
		notify:     notify,
		hidden:     map[string]bool{},
		inputs:     pathSet{},
		published:  map[string]*publishedFile{},
		wasRead:    pathSet{},
		isCopiedIn: map[filetree.Stamp]bool{},
		spares:     map[string][]string{},
		opened:     time.Now(),
	}

	choice := os.Getenv(Variable)
	if !slices.Contains([]string{"", "copy", "off"}, choice) {
		return nil, fmt.Errorf("%s is %q: set it to copy or off, or unset it", Variable, choice)
	}

	p.readRecord()
	p.roots, p.shared = survey(p.root, p.scratch, namedFolders(p.root, command))
	if choice == "off" || p.root == "/" { // a service that starts in / has no project
		return p, nil
	}

	// Another root may be on a file system that allows no overlay, which must not cost the project its own.
	p.method.overlay = choice == "" && p.canMount(p.roots...)
	if choice == "" && !p.method.overlay && len(p.roots) > 1 && p.canMount(p.root) {
		p.roots = lists.Filter(p.roots, func(root string) bool { return p.canMount(root) })
		p.method.overlay = true
	}
	p.method.copy = !p.method.overlay
	return p, nil
}

// resolve returns a path without links, as far as it exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return resolveParent(path)
}

// resolveParent is like resolve, but keeps a link at the end of the path.
func resolveParent(path string) string {
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// locate returns the path of a name that is relative to the project.
func (p *Project) locate(name string) string { return resolveParent(filepath.Join(p.root, name)) }

func (p *Project) isInRoots(path string) bool {
	return slices.ContainsFunc(p.roots, func(root string) bool { return filetree.IsWithin(path, root) })
}

// describe lists the first few paths as the user would write them.
func (p *Project) describe(paths ...string) string {
	names := lists.Map(slices.Sorted(slices.Values(paths)), func(path string) string {
		if filetree.IsWithin(path, p.root) {
			path, _ = filepath.Rel(p.root, path) // both are absolute
		}
		return humanize.Printable(path)
	})
	return humanize.List(humanize.Abbreviate(names, 4))
}

// pathSet is a set of paths.
type pathSet map[string]bool

// covers reports whether a path, or a folder above it, is a key of the map.
func covers[M ~map[string]bool](paths M, path string) bool {
	for ; path != "/"; path = filepath.Dir(path) {
		if _, isKey := paths[path]; isKey {
			return true
		}
	}
	return false
}

// outermost returns the keys that lie below no other key, sorted.
func outermost[M ~map[string]bool](paths M) []string {
	return lists.Filter(lists.SortedKeys(paths), func(path string) bool { return !covers(paths, filepath.Dir(path)) })
}
