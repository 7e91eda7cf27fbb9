package isolation

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/gpuworker/program/edit"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Call is one run of a generator's command.
type Call struct {
	Script string
	// Scenario is equal for calls with the same values.
	Scenario string
	// Dir is {dir}, below the scratch folder. Each attempt finds it empty, except for the empty folders in Subfolders.
	Dir        string
	Subfolders []string
	// Edited replace files of the project.
	Edited []edit.File
	// Outputs are hidden from the start. They are relative to the project.
	Outputs []string
	// Assets are files and folders outside the project that the call may copy.
	Assets []string
	// IsPrivate keeps the call's new files out of the project, because they may depend on its edits.
	IsPrivate bool
	// Trial is nil for the call of a run.
	Trial *Trial
	// IsRepetition discards all its changes, and keeps the method whatever the result.
	IsRepetition bool
	// Execute runs a shell command. It returns an error only if the command may still be running.
	Execute func(command string) (Exit, error)
	// OnWait, if set, is called regularly while the call waits for its view or for other calls. An error ends the call.
	OnWait func() error
}

// Exit is the end of a command.
type Exit struct {
	HasFailed bool
	// Output is the end of what it has printed.
	Output string
}

// maxAttempts bounds the attempts of a call that finds further earlier files each time.
const maxAttempts = 16

// strategy is what the earlier attempts of a call have decided for the next one.
type strategy struct {
	method method
	// conflicts counts the attempts that concurrent calls have invalidated.
	conflicts int
	// observed are further files to place. The view has the originals of withoutVersions.
	observed, withoutVersions []string
	// testsCache is set if those versions may be a cache under edits, and hasTestedCache afterwards.
	testsCache, hasTestedCache bool
	// appended are files that have grown during an earlier attempt, which has appended to them and has delivered files with
	// the given digests.
	appended, digests []string
}

// attempt is one execution of a call.
type attempt struct {
	*Call
	Exit
	changes
	strategy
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
	// taken has the user's paths that it has removed, if they were hidden afterwards.
	taken []string
	// deliversVersion is set if {dir} has a file that another call with edits has left.
	deliversVersion bool
	// filledIn has the texts that it has written to possible templates.
	filledIn map[string]string

	placed []*placedFile
	events *eventQueue
	uses   map[string]use
	// current has the versions at its end, and changedByOthers what this process has published since its start.
	current         map[string]version
	changedByOthers pathSet

	// isExclusive is set if it has the turn from its start to its end.
	hasTurn, isExclusive bool
	lock                 *os.File
	lastReport           time.Time
}

func (e *Exit) mentions(text string) bool { return strings.Contains(e.Output, text) }

// viewDir has the view of the call's current attempt.
func (c *Call) viewDir() string { return c.Dir + ".view" }

// Run executes a call, and repeats it if its result may contain files that it has not made. The last execution counts.
// After an error, the caller must pass the folder above {dir} to [rescue.Sweep] before deleting it.
func (p *Project) Run(c *Call) error {
	defer p.reportHarm(c.Trial)

	p.mu.Lock()
	next := strategy{method: p.method}
	p.mu.Unlock()

	previous := &attempt{}
	for range maxAttempts {
		a := &attempt{
			Call:            c,
			changes:         changes{written: map[string]string{}},
			strategy:        next,
			overlay:         &overlay{dir: c.viewDir(), roots: p.roots, files: p.linkedFiles},
			uses:            map[string]use{},
			changedByOthers: pathSet{},
			lastReport:      time.Now(),
		}
		isFinal := false
		err := p.execute(a)
		if err == nil {
			next.method = a.method
			isFinal, err = p.review(a, previous, &next)
		}
		p.release(a, err)
		if err != nil {
			return err
		}

		rescue.Unmark(c.Dir)
		if err := filetree.RemoveAll(c.viewDir()); err != nil || isFinal {
			return cmp.Or(err, a.unread)
		}
		previous = a
	}
	return fmt.Errorf("each call moves, deletes or overwrites further files of the project, such as %s. They remain "+
		"unchanged: have the command copy the files that it needs. %s",
		p.describe(slices.Concat(previous.removed, lists.SortedKeys(previous.written))...), guide)
}

// release frees what an attempt holds. After an error, its copy stays in the call's folder.
func (p *Project) release(a *attempt, err error) {
	p.mu.Lock()
	delete(p.running, a)
	p.mu.Unlock()
	p.endTurn(a)
	a.events.close()

	if a.copy != nil && err == nil {
		p.returnCopy(a.copy)
	} else if a.copy != nil {
		a.copy.close()
	}
}

// execute runs the call in a new view, and finds its changes.
func (p *Project) execute(a *attempt) error {
	if err := p.stopped(); err != nil {
		return err
	}
	if err := a.createFolders(); err != nil {
		return err
	}
	if err := p.takeTurn(a); err != nil {
		return err
	}
	command, err := p.prepareView(a)
	if err != nil {
		rescue.Unmark(a.base)
		return err
	}

	// Concurrent calls would see each other's writes through hard links. So the first runs alone, and shows whether the
	// linked files need copies.
	isFirstWithLinks := a.copy != nil && len(a.copy.plan.linked) > 0 && !a.copy.plan.hasBegun.Swap(true)
	if !a.isExclusive && !isFirstWithLinks {
		p.endTurn(a)
	}

	a.Exit, err = a.Execute(command)

	harm := p.stopAt(p.findChanges(a))
	a.foreign = p.findForeign(a)
	if len(a.foreign) == 0 {
		rescue.Unmark(a.base)
	}
	if a.Trial != nil {
		a.Trial.Inspect(a.Dir, lists.SortedKeys(a.written), a.Exit)
	}

	if err != nil {
		p.publishLogs(a) // they may show why the call hangs
	} else if !a.HasFailed && len(a.delivered) > 0 {
		a.unread = p.checkRead(a.base, a.layout)
	}
	return cmp.Or(err, harm)
}

// findChanges reads the view and {dir} after an execution. It returns an error if the call has harmed the user's files.
func (p *Project) findChanges(a *attempt) error {
	var writtenThrough []string
	if a.method.overlay {
		a.overlay.addChanges(&a.changes, a.layout)
	}
	if a.copy != nil {
		writtenThrough = a.copy.addChanges(&a.changes, a.layout)
	}
	p.observePlaced(a)

	a.delivered = rescue.Below(a.Dir)
	if a.copy == nil {
		a.delivery = newContentIndex(a.delivered)
		return nil
	}

	for _, own := range p.files(a) {
		a.copy.restorePaths(own)
	}
	a.delivery = newContentIndex(a.delivered)
	return p.checkOriginals(a, writtenThrough)
}

// prepareView makes an attempt's view, and returns the shell command that runs the call in it.
func (p *Project) prepareView(a *attempt) (command string, err error) {
	a.base = a.overlay.base()
	if err := p.begin(a); err != nil {
		return "", err
	}

	if err := p.checkNamed(a.method); err != nil {
		return "", p.stopAt(err)
	}

	workDir := p.root
	script := a.Script
	if a.method.copy {
		a.base = filepath.Join(a.viewDir(), "copy")
		workDir = a.base + p.root
		script = p.redirect(script, a.base)
		if err := p.prepareCopy(a); err != nil {
			return "", err
		}
	}

	command = "/bin/sh -ec " + placeholder.Quote("cd "+placeholder.Quote(workDir)+"; "+script)
	if a.method.overlay {
		command = a.overlay.wrap(workDir, a.Script)
		if err := a.overlay.prepare(a.layout); err != nil {
			return "", err
		}
		if err := p.place(a, a.overlay.base(), p.overlayHasEvents); err != nil {
			return "", err
		}
	}

	// A command may also move the user's files into the view.
	_, viewErr := rescue.Mark(a.base, p.sourcesOf(a)...)
	a.started, err = rescue.Mark(a.Dir, p.sourcesOf(a)...)
	return command, cmp.Or(viewErr, err)
}

func (c *Call) createFolders() error {
	if err := filetree.RemoveAll(c.Dir); err != nil {
		return err
	}
	for _, dir := range append([]string{c.Dir, c.viewDir()}, c.Subfolders...) {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return err
		}
	}
	return nil
}
