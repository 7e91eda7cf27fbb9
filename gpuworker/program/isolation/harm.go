package isolation

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// No view covers the folders outside the roots. A command that moves files from there is stopped, and they are kept.

// stopped returns the error of the first sign of harm, or nil.
func (p *Project) stopped() error { return p.stopAt(nil) }

// stopAt records a sign of harm, unless err is nil, and returns the first one.
func (p *Project) stopAt(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.harm = cmp.Or(p.harm, err)
	return p.harm
}

// A moved file looks like a copy that has kept its time, so the call is repeated: only a copy arrives a second time.
// After maxForeignTests repetitions, further such files are kept without a test.
const maxForeignTests = 8

// keptName returns the name under which a file of the project is kept.
func (p *Project) keptName(path string) string { return rescue.ProjectName(p.root, path) }

// files maps names to all the files that an attempt has left.
func (p *Project) files(a *attempt) map[string]string {
	files := maps.Clone(a.delivered)
	for path, own := range a.written {
		files[p.keptName(path)] = own
	}
	return files
}

// findForeign returns the older files that an attempt may have moved in from outside its view.
func (p *Project) findForeign(a *attempt) map[string]string {
	suspects := p.files(a)
	isPlaced := lists.Set(lists.Map(a.placed, func(f *placedFile) filetree.Stamp { return f.stamp }))
	p.mu.Lock()
	maps.DeleteFunc(suspects, func(_, path string) bool {
		stamp := filetree.StampAt(path)
		return p.isCopiedIn[stamp] || isPlaced[stamp]
	})
	p.mu.Unlock()

	return p.originals.Foreign(suspects, a.started, slices.Concat(p.sourcesOf(a), a.removed)...)
}

// sourcesOf returns the files and folders from which an attempt may copy.
func (p *Project) sourcesOf(a *attempt) []string {
	return slices.Concat(a.Assets, p.roots, lists.SortedValues(a.layout.placed))
}

// reviewForeign keeps the foreign files that may have been moved. It reports whether the call must be repeated to tell.
func (p *Project) reviewForeign(a, previous *attempt) (mustRepeat bool, _ error) {
	if previous.heldIn != "" {
		if err := p.compareForeign(a, previous); err != nil {
			return false, err
		}
	}

	maps.DeleteFunc(a.foreign, func(_, path string) bool { return p.isCopiedIn[filetree.StampAt(path)] })
	if len(a.foreign) == 0 {
		return false, nil
	}
	if p.foreignTests < maxForeignTests {
		p.foreignTests++
		a.heldIn = a.Dir + ".held"
		return true, rescue.Hold(a.heldIn, p.files(a), a.started)
	}

	kept, err := rescue.Keep(a.foreign)
	p.notify("foreign", fmt.Sprintf("The generator's command puts older files from outside the project into {dir}, such "+
		"as %s. They may be your only copies, so they are kept in %s. If it copies them, link their folder into the "+
		"project, or drop their times, as cp and shutil.copy do.", humanize.Printable(lists.SortedKeys(a.foreign)[0]), filepath.Dir(kept)))
	return false, err
}

// compareForeign decides from a repeated call what the command does with older files.
func (p *Project) compareForeign(a, previous *attempt) error {
	held := rescue.Below(previous.heldIn)
	names := lists.SortedKeys(previous.foreign)
	again := newContentIndex(p.files(a))
	missing := lists.Filter(names, func(name string) bool { return len(again.copiesOf(held[name])) == 0 })

	var kept string
	if len(missing) > 0 {
		p.foreignTests = maxForeignTests // the command chooses at random, or consumes a folder
		var err error
		kept, err = rescue.Keep(held)
		if err != nil {
			return err
		}
	}
	rescue.Unmark(previous.heldIn)

	if len(a.foreign) < len(names) && len(missing) > 0 {
		return fmt.Errorf("the command has moved %s from a folder that Hone cannot isolate, such as %s. They are kept in "+
			"%s, beside the call's new files, which may have replaced some. Move them back, and let the generator write "+
			"into {dir}, or into a new folder of the project. %s",
			humanize.Count(len(missing), "older file"), humanize.Printable(missing[0]), kept, guide)
	}
	for _, name := range names {
		p.isCopiedIn[filetree.StampAt(held[name])] = len(missing) == 0
	}
	return filetree.RemoveAll(previous.heldIn)
}
