package isolation

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hone/internal/filetree"
	"hone/internal/lists"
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
	// Trial is nil for the call of a run.
	Trial *Trial
	// IsRepetition discards all its changes, and keeps the method whatever the result.
	IsRepetition bool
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
const maxAttempts = 8

// attempt is one execution of a call.
type attempt struct {
	*Call
	Exit
	changes
	method  method
	layout  *layout
	started time.Time
	// copy is nil unless the method has one.
	copy    *projectCopy
	overlay *overlay
	// base is that of the copy, or else of the overlay.
	base string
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
	// inputNames has the names of their earlier files.
	mayBeInputs, inputNames []string
}

func (e *Exit) mentions(text string) bool { return strings.Contains(e.Output, text) }

// viewDir has the view of the call's current attempt.
func (c *Call) viewDir() string { return c.Dir + ".view" }

// Run executes a call, and repeats it if its result may contain files that it has not made. The last execution counts.
// After an error, the caller must pass the folder above {dir} to [rescue.Sweep] before deleting it.
func (p *Project) Run(c *Call) error {
	defer p.reportHarm(c.Trial)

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

// execute runs the call in a new view, and finds its changes.
func (p *Project) execute(c *Call, m method) (*attempt, error) {
	if err := cmp.Or(p.stopped(), c.createFolders()); err != nil {
		return nil, err
	}
	a := &attempt{
		Call:    c,
		changes: changes{written: map[string]string{}},
		method:  m,
		layout:  p.layoutFor(c),
		overlay: &overlay{dir: c.viewDir(), roots: p.roots},
	}
	command, err := p.prepareView(a)
	if err != nil {
		return nil, err
	}

	a.Exit, err = c.Execute(command)

	if m.overlay {
		a.overlay.addChanges(&a.changes, a.layout)
	}
	if m.overlay && err == nil {
		p.collectSpares(a)
	}
	if a.copy != nil {
		a.copy.addChanges(&a.changes, a.layout)
	}
	a.delivered = rescue.Below(c.Dir)
	a.delivery = newContentIndex(a.delivered)
	a.foreign = p.findForeign(a)
	if len(a.foreign) == 0 {
		rescue.Unmark(a.base)
	}

	if c.Trial != nil {
		c.Trial.Inspect(c.Dir, lists.SortedKeys(a.written), a.Exit)
	}

	harm := p.stopAt(p.checkOriginals(a))
	if err != nil {
		p.publishLogs(a) // they may show why the call hangs
	} else if !a.HasFailed && len(a.delivered) > 0 {
		a.unread = p.checkRead(a.base, a.layout)
	}
	return a, cmp.Or(err, harm)
}

// prepareView makes an attempt's view, and returns the shell command that runs the call in it.
func (p *Project) prepareView(a *attempt) (command string, err error) {
	// Only a copy can make a path private that no overlay covers.
	isUncovered := func(path string) bool {
		return !a.method.overlay || !p.isInRoots(filepath.Dir(path)) || covers(a.layout.shared, path)
	}
	a.method.copy = a.method.copy || slices.ContainsFunc(a.layout.privatePaths(), isUncovered)

	a.base = a.overlay.base()
	workDir := p.root
	if a.method.copy {
		a.base = filepath.Join(a.viewDir(), "copy")
		workDir = a.base + p.root
	}

	// A command may also move the user's files into the view.
	sources := slices.Concat(a.Assets, p.roots)
	_, viewErr := rescue.Mark(a.base, sources...)
	a.started, err = rescue.Mark(a.Dir, sources...)
	if err == nil && a.method.copy {
		a.copy, err = p.takeCopy(a.base, a.layout, a.method.overlay)
	}
	if err := cmp.Or(viewErr, err); err != nil {
		return "", err
	}

	if !a.method.overlay {
		return "/bin/sh -ec " + placeholder.Quote("cd "+placeholder.Quote(workDir)+"; "+a.Script), nil
	}
	p.placeSpares(a.overlay.base(), a.layout)
	return a.overlay.wrap(workDir, a.Script), a.overlay.prepare(a.layout)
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
	case a.IsRepetition && !mayHaveMoved:
		return a.method, true, nil
	case a.HasFailed && slices.ContainsFunc(previous.inputNames, a.mentions):
		p.showAgain(previous.mayBeInputs)
		return a.method, false, nil
	case p.hideEarlierOutput(a), mayHaveMoved:
		return a.method, false, nil
	}
	if other, mayWork := p.otherMethod(a); mayWork {
		return other, false, nil
	}

	hasSucceeded := !a.HasFailed && a.unread == nil
	if hasSucceeded && a.method.copy {
		p.method = a.method
	}
	p.copyFailsToo = p.copyFailsToo || (!hasSucceeded && a.method.copy)
	p.hasSucceeded = p.hasSucceeded || hasSucceeded
	if a.Trial == nil {
		p.publish(a)
	}
	return a.method, true, nil
}

// mountError matches the errors of renaming or linking a file from one mount to another, and of removing a mount.
var mountError = regexp.MustCompile(`(?i)cross-device|EXDEV|(errno|os error) 18\b|resource busy`)

// otherMethod returns the method to try if the overlay may be the cause of a failure. It is a mount of its own, other
// processes such as Docker's daemon do not see its edits, and a user namespace denies privileges.
func (p *Project) otherMethod(a *attempt) (_ method, mayWork bool) {
	if !a.method.overlay || p.copyFailsToo {
		return a.method, false
	}
	hasMountError := a.HasFailed && mountError.MatchString(a.Output)
	isHarmless := len(p.overwritten(a)) == 0 && len(a.removed) == 0 && len(p.hidden) == 0

	if !a.method.copy {
		mayLackPrivileges := a.HasFailed && needsUserNamespace && !p.hasSucceeded
		return method{copy: true, overlay: hasMountError || !isHarmless}, hasMountError || mayLackPrivileges || a.unread != nil
	}

	// The call has tried to rename files that it has written through a link of the copy, or by an absolute path.
	for dir := range p.plan.tooLarge {
		isWritten := func(path string) bool { return filetree.IsWithin(path, dir) }
		if hasMountError && !covers(a.layout.hidden, dir) && slices.ContainsFunc(lists.SortedKeys(a.written), isWritten) {
			p.hide(dir)
			mayWork = true
		}
	}
	if mayWork {
		return a.method, true
	}
	return method{copy: true}, hasMountError && isHarmless
}

// Remedy returns advice for a command's error that its isolation may have caused, or "".
func Remedy(output string) string {
	if !mountError.MatchString(output) {
		return ""
	}
	return "if Hone's protection of your files is the cause, move your earlier files out of the generator's folder, or " +
		"use a relative path"
}
