package isolation

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"hone/internal/filetree"
	"hone/internal/rescue"
	"hone/program/edit"
	"hone/program/placeholder"
)

// Call is one run of a generator's command.
type Call struct {
	Script string
	// Dir is {dir}, below the scratch folder. Each attempt finds it empty, except for the empty folders in Subfolders.
	Dir        string
	Subfolders []string
	// Edited replace files of the project.
	Edited []edit.File
	// Outputs are hidden from the start. They are relative to the project.
	Outputs []string
	// Assets are files and folders outside the project that the call may copy.
	Assets []string
	// IsPrivate discards the call's new files too, because they may depend on its edits.
	IsPrivate bool
	// Execute runs a shell command. It returns an error only if the command may still be running.
	Execute func(command string) (Exit, error)
}

// Exit is the end of a command.
type Exit struct {
	HasFailed bool
	// Output is the end of what it has printed.
	Output string
}

// maxAttempts bounds the attempts of a call that finds further earlier files each time.
const maxAttempts = 6

// attempt is one execution of a call.
type attempt struct {
	*Call
	Exit
	changes
	method  method
	layout  *layout
	started time.Time
	// copy is nil unless the method has one.
	copy         *projectCopy
	editedStamps map[filetree.Stamp]bool
	// unread is the error for an edited file that the call has ignored.
	unread error
	// delivered maps the relative names of the files in {dir} to their paths.
	delivered map[string]string
	delivery  *contentIndex
	// foreign has the older files that have come from outside the view, and heldIn is the folder that has them while
	// the call is repeated.
	foreign map[string]string
	heldIn  string
	// mayBeInputs has the paths that were hidden after this attempt, if it has succeeded and moved none into {dir}.
	mayBeInputs []string
}

// viewDir has the view of the call's current attempt.
func (c *Call) viewDir() string { return c.Dir + ".view" }

// Run executes a call, and repeats it if its result may contain files that it has not made. The last execution counts.
// After an error, the caller must pass the folder above {dir} to [rescue.Sweep] before deleting it.
func (p *Project) Run(c *Call) error {
	p.mu.Lock()
	m := p.method
	p.mu.Unlock()

	previous := &attempt{}
	for range maxAttempts {
		a, err := p.execute(c, m)
		if err != nil {
			return err
		}

		var isFinal bool
		m, isFinal, err = p.review(a, previous)
		if err != nil {
			return err
		}

		rescue.Unmark(c.Dir)
		if a.copy != nil {
			p.returnCopy(a.copy)
		}
		if err := filetree.RemoveAll(c.viewDir()); err != nil || isFinal {
			return cmp.Or(err, a.unread)
		}
		previous = a
	}
	return fmt.Errorf("each call moves or deletes further files of the project, which remain unchanged: "+
		"have the command copy the files that it needs. %s", guide)
}

// execute makes a view, runs the call in it, and finds its changes.
func (p *Project) execute(c *Call, m method) (_ *attempt, err error) {
	a := &attempt{Call: c, method: m, layout: p.layoutFor(c), changes: changes{written: map[string]string{}}}
	if err := cmp.Or(p.stopped(), c.createFolders()); err != nil {
		return nil, err
	}

	// Only a copy can make a path private that no overlay covers.
	isUncovered := func(path string) bool {
		return !m.overlay || !p.isInRoots(path) || slices.Contains(p.roots, path) || covers(a.layout.shared, path)
	}
	a.method.copy = m.copy || slices.ContainsFunc(a.layout.privatePaths(), isUncovered)

	layers := &overlay{dir: c.viewDir(), roots: p.roots}
	base := layers.base()
	workDir := p.root
	if a.method.copy {
		base = filepath.Join(c.viewDir(), "copy")
		workDir = base + p.root
		a.copy, err = p.takeCopy(base, a.layout, m.overlay)
	}

	command := "/bin/sh -ec " + placeholder.Quote("cd "+placeholder.Quote(workDir)+"; "+c.Script)
	if err == nil && m.overlay {
		command = layers.wrap(workDir, c.Script)
		err = layers.prepare(a.layout)
	}
	if err != nil {
		return nil, err
	}

	a.editedStamps = map[filetree.Stamp]bool{}
	for path := range a.layout.edited {
		a.editedStamps[filetree.StampAt(base+path)] = true
	}
	watched := p.watch(a)
	a.started, err = rescue.Mark(c.Dir)
	if err != nil {
		return nil, err
	}
	a.Exit, err = c.Execute(command)

	if m.overlay {
		layers.addChanges(&a.changes, a.layout)
	}
	if a.copy != nil {
		a.copy.addChanges(&a.changes, a.layout)
	}
	a.delivered = rescue.Below(c.Dir)
	a.delivery = newContentIndex(a.delivered)
	if err != nil {
		p.publishLogs(a) // they may show why the call hangs
		return nil, errors.Join(err, p.stopAt(p.checkOriginals(a, watched)))
	}

	if !a.HasFailed && len(a.delivered) > 0 {
		a.unread = p.checkRead(base, a.layout)
	}
	a.foreign = p.findForeign(a)
	return a, p.stopAt(p.checkOriginals(a, watched))
}

func (c *Call) createFolders() error {
	err := cmp.Or(filetree.RemoveAll(c.Dir), os.MkdirAll(c.Dir, 0o750), os.Mkdir(c.viewDir(), 0o750))
	for _, dir := range c.Subfolders {
		err = cmp.Or(err, os.MkdirAll(dir, 0o750))
	}
	return err
}

// review decides whether an attempt counts, and then publishes its files. Otherwise it returns the next one's method.
func (p *Project) review(a, previous *attempt) (next method, isFinal bool, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	mayHaveMoved, err := p.reviewForeign(a, previous)
	if err != nil {
		p.harm = err
		return a.method, false, err
	}

	switch {
	case a.HasFailed && len(previous.mayBeInputs) > 0:
		p.showAgain(previous.mayBeInputs)
		return a.method, false, nil
	case p.hideEarlierOutput(a), mayHaveMoved:
		return a.method, false, nil
	case p.mayNeedCopy(a):
		return method{copy: true, overlay: len(p.overwritten(a)) > 0 || crossDevice.MatchString(a.Output)}, false, nil
	}

	hasSucceeded := !a.HasFailed && a.unread == nil
	if hasSucceeded && a.method.copy {
		p.method = a.method
	}
	p.copyFailsToo = p.copyFailsToo || (!hasSucceeded && a.method.copy)
	p.hasSucceeded = p.hasSucceeded || hasSucceeded
	p.publish(a)
	return a.method, true, nil
}

// crossDevice matches the error of renaming or linking a file from one mount to another.
var crossDevice = regexp.MustCompile(`(?i)cross-device|EXDEV|(errno|os error) 18\b`)

// mayNeedCopy reports whether the overlay may be the cause of a failure. It is a mount of its own, other processes such
// as Docker's daemon do not see its edits, and a user namespace denies privileges.
func (p *Project) mayNeedCopy(a *attempt) bool {
	if !a.method.overlay || a.method.copy || p.copyFailsToo {
		return false
	}
	mayLackPrivileges := needsUserNamespace && !p.hasSucceeded
	return a.unread != nil || (a.HasFailed && (mayLackPrivileges || crossDevice.MatchString(a.Output)))
}
