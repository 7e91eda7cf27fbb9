package isolation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Variable is the environment variable that selects the method: "copy" or "off".
const Variable = "HONE_ISOLATION"

// guide ends the messages of this package.
const guide = "See docs/reference/calls.md#the-private-view."

// method is the way to make a view. With both fields, the call runs in a copy, and the overlay guards the originals.
type method struct{ overlay, copy bool }

// Project runs calls in views of a folder. It is safe for concurrent use.
type Project struct {
	// root is that folder. scratch is a folder on the file system of the calls' folders.
	root, scratch string
	notify        func(topic, warning string)
	scope
	store     versionStore
	limits    copyLimits
	opened    time.Time
	originals rescue.Originals

	// overlayHasEvents is set if the kernel reports the use of a placed file under an overlay.
	overlayHasEvents bool

	// turn has a token unless a call has the turn, which also guards plan. A call takes the turn before it locks mu.
	turn chan struct{}
	plan *copyPlan // nil before the first copy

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

	running map[*attempt]bool
	// revision grows when Hone learns that the views of the running attempts are wrong. They are then repeated.
	revision int
	// observed says for how many further calls each published file is placed.
	observed map[string]int
	// queues are the folders from which each call takes other files. alwaysOriginal has the files that get no version.
	queues, alwaysOriginal pathSet
	// mayMerge has the files to which concurrent calls may append.
	mayMerge pathSet
	// testedScenarios and testedLevels were repeated to recognise a template.
	testedScenarios, testedLevels       map[string]bool
	hasState, isSerial, hasCacheOfEdits bool

	idleCopies []*projectCopy
	spares     map[string][]placedFile
	copyCount  int

	hasSucceeded bool
	// copyFailsToo is set once a call has failed both with an overlay and in a copy.
	copyFailsToo bool
	// harm is the error of all calls after a sign of harm.
	harm error
}

// Open surveys the project in dir and the folders that a command names, and chooses the method. The caller deletes
// scratch after the last call. notify shows a warning to the user, once for each topic.
// The survey does not descend into the folders in unsurveyed, which are protected all the same.
func Open(dir, scratch, command string, notify func(topic, warning string), unsurveyed ...string) (*Project, error) {
	return open(dir, scratch, command, notify, false /* isForTrials */, unsurveyed...)
}

// OpenForTrials is like [Open] for a command that nobody has prepared for Hone. It also protects the paths that the
// command's scripts name.
func OpenForTrials(dir, scratch, command string, notify func(topic, warning string), unsurveyed ...string) (*Project, error) {
	return open(dir, scratch, command, notify, true /* isForTrials */, unsurveyed...)
}

func open(
	dir, scratch, command string, notify func(topic, warning string), isForTrials bool, unsurveyed ...string,
) (*Project, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	p := &Project{
		root:            resolve(root),
		scratch:         resolve(scratch),
		notify:          notify,
		hidden:          map[string]bool{},
		inputs:          pathSet{},
		published:       map[string]*publishedFile{},
		wasRead:         pathSet{},
		isCopiedIn:      map[filetree.Stamp]bool{},
		spares:          map[string][]placedFile{},
		opened:          time.Now(),
		limits:          defaultLimits,
		turn:            make(chan struct{}, 1),
		running:         map[*attempt]bool{},
		observed:        map[string]int{},
		mayMerge:        pathSet{},
		testedLevels:    map[string]bool{},
		queues:          pathSet{},
		alwaysOriginal:  pathSet{},
		testedScenarios: map[string]bool{},
	}
	p.turn <- struct{}{}

	// In a read-only project, the versions last only as long as this process.
	p.store = versionStore{root: p.root, dir: p.locate(versionsDir), onReset: p.noteReset}
	isWritable := func(dir string) bool { return unix.Access(dir, unix.W_OK) == nil }
	if state := filepath.Dir(p.store.dir); !isWritable(state) && (filetree.Exists(state) || !isWritable(p.root)) {
		p.store.dir = filepath.Join(p.scratch, "state")
	}

	choice := os.Getenv(Variable)
	if !slices.Contains([]string{"", "copy", "off"}, choice) {
		return nil, fmt.Errorf("%s is %q: set it to copy or off, or unset it", Variable, choice)
	}

	p.named = namedPaths(p.root, command, "" /* script */)
	if isForTrials {
		p.named = append(p.named, namedByScripts(p.root, command)...)
		p.runsPython = pythonWord.MatchString(command)
	}

	p.readRecord()
	unprotected := p.survey(unsurveyed)
	if choice == "off" || p.root == "/" { // a service that starts in / has no project
		return p, nil
	}

	for _, reason := range lists.SortedKeys(unprotected) {
		p.noteUnprotected(reason, unprotected[reason]...)
	}

	// Another root may be on a file system that allows no overlay, which must not cost the project its own.
	p.method.overlay = choice == "" && p.canMount(p.roots...)
	if choice == "" && !p.method.overlay && len(p.roots) > 1 && p.canMount(p.root) {
		others := lists.Filter(p.roots, func(root string) bool { return !p.canMount(root) })
		p.noteUnprotected("their file systems allow no overlay mount", others...)
		p.roots = slices.DeleteFunc(p.roots, func(root string) bool { return slices.Contains(others, root) })
		p.method.overlay = true
	}
	p.method.copy = !p.method.overlay || p.hasOtherOwners
	return p, nil
}

// noteUnprotected names paths that a call could change.
func (p *Project) noteUnprotected(reason string, paths ...string) {
	if len(paths) > 0 {
		p.notify("unprotected: "+reason, fmt.Sprintf("Hone cannot protect these paths from the generator, because %s: %s. "+
			"The generator must not overwrite your files there. %s", reason, p.summarise(paths), guide))
	}
}

// summarise is like describe, but names the folders of paths that are too many to list.
func (p *Project) summarise(paths []string) string {
	set := lists.Set(paths)
	for len(set) > maxDescribed {
		parents := lists.Set(lists.Map(lists.SortedKeys(set), func(path string) string {
			if dir := filepath.Dir(path); dir != p.root && p.isInRoots(dir) {
				return dir
			}
			return path
		}))
		if maps.Equal(parents, set) {
			break
		}
		set = parents
	}
	return p.describe(outermost(set)...)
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

const maxDescribed = 8

// describe lists the first few paths as the user would write them.
func (p *Project) describe(paths ...string) string {
	names := lists.Map(slices.Sorted(slices.Values(paths)), func(path string) string {
		if filetree.IsWithin(path, p.root) {
			path, _ = filepath.Rel(p.root, path) // both are absolute
		}
		return humanize.Printable(path)
	})
	return humanize.List(humanize.Abbreviate(names, maxDescribed))
}

// pathSet is a set of paths.
type pathSet map[string]bool

// covers reports whether a path, or a folder above it, is a key of the map.
func covers[M ~map[string]bool](paths M, path string) bool {
	for ; len(paths) > 0 && path != "/"; path = filepath.Dir(path) {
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
