package isolation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/media/imagefile"
)

// A call finds what earlier calls have made of the user's files, as it would without Hone. There are three exceptions, in
// which every call needs the original: an input that calls delete, a template that they fill in, and a cache under edits.

const (
	// maxTentative bounds the versions that are probably no state: overwritten samples, and files of calls with edits.
	maxTentative = 32
	// maxTemplateTests bounds the calls that are repeated to recognise a template.
	maxTemplateTests = 16
)

func isImage(path string) bool { return imagefile.HasExtension(path) }

func isNumbered(path string) bool {
	name := filepath.Base(path)
	return number.MatchString(name[:len(name)-len(filepath.Ext(name))])
}

// isSample reports whether a written file is one of a numbered series of outputs.
func (a *attempt) isSample(path string) bool {
	return isNumbered(path) && (isImage(path) || a.isDelivered(path))
}

func (a *attempt) isDelivered(path string) bool { return len(a.delivery.copiesOf(a.written[path])) > 0 }

// currentFile returns the file that has a path's content for the next call, or "" if calls have removed it.
func (p *Project) currentFile(path string, versions map[string]version) string {
	v, hasVersion := versions[path]
	switch {
	case !hasVersion:
		return path
	case v.IsRemoved:
		return ""
	}
	return p.store.fileOf(path)
}

// hasChanged reports whether an attempt has written a file, with other content than the next call would get.
func (p *Project) hasChanged(path string, a *attempt) bool {
	own := a.written[path]
	current := p.currentFile(path, a.current)
	if isSymlink(own) || isSymlink(current) {
		ownTarget, _ := os.Readlink(own)
		target, _ := os.Readlink(current)
		return own != "" && ownTarget != target
	}
	return own != "" && (a.uses[path].hasAppended || !filetree.HaveEqualContent(current, own))
}

// needsOriginals reports whether an attempt must be repeated without some versions, and prepares that.
func (p *Project) needsOriginals(a *attempt, next *strategy) (bool, error) {
	isMissed := func(path string) bool {
		return a.HasFailed && !covers(p.queues, path) && !filetree.IsDir(path) && a.mentions(filepath.Base(path))
	}
	if missed := lists.Filter(lists.SortedKeys(a.layout.removed), isMissed); len(missed) > 0 {
		p.showAgain(missed)
		maps.Copy(p.alwaysOriginal, lists.Set(missed))
		isAffected := func(removed string) bool {
			return slices.ContainsFunc(missed, func(path string) bool { return filetree.IsWithin(path, removed) })
		}
		return true, p.dropVersions(a, lists.Filter(lists.SortedKeys(a.layout.removed), isAffected))
	}

	if mustRepeat, err := p.findCacheOfEdits(a, next); mustRepeat || err != nil {
		return true, err
	}
	return p.testTemplates(a, next)
}

// dropVersions also has the calls repeated that have begun with those versions.
func (p *Project) dropVersions(a *attempt, paths []string) error {
	p.revision++
	return p.store.drop(a.current, paths...)
}

// findCacheOfEdits recognises files that another call has derived from its own edits. Unlike a position, such a file is
// read and then left as it is, or is delivered, or makes the call fail.
func (p *Project) findCacheOfEdits(a *attempt, next *strategy) (mustRepeat bool, _ error) {
	if !a.IsPrivate {
		return false, nil
	}

	versions := a.layout.versions
	suspects := lists.Filter(lists.SortedKeys(versions), func(path string) bool {
		isChanged := p.hasChanged(path, a) || p.hasChanged(path+"-wal", a)
		isUpdated := a.uses[path].hasRead && isChanged && !a.isDelivered(path)
		return a.layout.placed[path] != "" && !versions[path].IsState && databaseOf(path) == "" && !isUpdated
	})
	isUsed := func(path string) bool {
		isMoved := a.written[path] == "" && len(a.delivery.copiesOf(a.layout.placed[path])) > 0
		return a.uses[path].hasRead || isMoved
	}

	switch {
	case a.testsFailure:
		next.withoutVersions = nil
		next.testsFailure = false
		next.hasTestedFailure = true
		if a.HasFailed {
			return true, nil
		}
		suspects = a.withoutVersions
	case a.HasFailed && len(suspects) > 0 && !a.hasTestedFailure:
		next.withoutVersions = suspects
		next.testsFailure = true
		return true, nil
	case a.HasFailed, !slices.ContainsFunc(suspects, isUsed):
		return false, nil
	}

	p.hasCacheOfEdits = true
	maps.Copy(p.alwaysOriginal, lists.Set(suspects))
	p.noteDiscarded(suspects, a)
	return true, p.dropVersions(a, suspects)
}

// testTemplates recognises a file that each call fills in with its own values, as sed -i does. Only the first call has
// changed such a file, and a later one rewrites it without effect, but would make something else of the original.
func (p *Project) testTemplates(a *attempt, next *strategy) (mustRepeat bool, _ error) {
	if len(a.withoutVersions) == 0 {
		isSuspect := func(path string) bool {
			v := a.current[path]
			return v.Changes == 1 && filetree.Exists(path) && a.uses[path].hasRead && !p.hasChanged(path, a)
		}
		suspects := lists.Filter(lists.SortedKeys(a.written), isSuspect)
		if len(suspects) == 0 || p.testedScenarios[a.Scenario] || len(p.testedScenarios) >= maxTemplateTests {
			return false, nil
		}
		next.withoutVersions = suspects
		return true, nil
	}

	next.withoutVersions = nil
	p.testedScenarios[a.Scenario] = true
	templates := lists.Filter(a.withoutVersions, func(path string) bool {
		return p.hasChanged(path, a) && !filetree.HaveEqualContent(path, a.written[path])
	})
	if len(templates) == 0 {
		return true, nil
	}

	maps.Copy(p.alwaysOriginal, lists.Set(templates))
	p.notify("template", fmt.Sprintf("The generator fills in %s like a template, so each call now begins with your "+
		"version. %s", p.describe(templates...), sharingAdvice))
	return true, p.dropVersions(a, templates)
}

// saveVersions keeps the written and the removed paths of an attempt for later calls. It returns the files that it
// discards instead.
func (p *Project) saveVersions(a *attempt, written, removed []string) (discarded []string, _ error) {
	before := maps.Clone(a.current)
	isNew := func(path string) bool { return before[path].Changes == 0 }
	isCrowded := len(before)+lists.Count(written, isNew) > maxTentative

	// A folder that calls have removed is back.
	for dir := range a.layout.removed {
		if filetree.IsDir(dir) && filetree.IsDir(a.base+dir) {
			delete(a.current, dir)
		}
	}

	for _, path := range removed {
		_ = os.Remove(p.store.fileOf(path)) // it may have no version
		delete(a.current, path)
		if filetree.Exists(path) && !p.alwaysOriginal[path] {
			a.current[path] = version{Original: filetree.StampAt(path), IsRemoved: true, Changes: before[path].Changes + 1}
		}
	}

	var usersFiles []string
	for _, path := range written {
		isAdded := !filetree.Exists(path) && databaseOf(path) == ""
		isSurplus := isCrowded && (a.isSample(path) || (isAdded && isNumbered(path)))
		isUnwanted := isSurplus || (a.IsPrivate && isAdded && (p.hasCacheOfEdits || isCrowded))
		if p.alwaysOriginal[path] {
			continue
		}
		if isUnwanted && isNew(path) {
			discarded = append(discarded, path)
			continue
		}

		if err := a.writeTo(p.store.fileOf(path), path); err != nil {
			return nil, p.unsavedError(path, err)
		}
		a.current[path] = version{
			Original: originalOf(path),
			Changes:  before[path].Changes + 1,
			IsState:  before[path].IsState || a.uses[path].hasRead,
		}
		if filetree.Exists(path) {
			usersFiles = append(usersFiles, path)
		}
	}

	p.noteVersions(append(usersFiles, lists.Filter(removed, filetree.Exists)...))
	if maps.Equal(before, a.current) {
		return discarded, nil
	}
	return discarded, p.store.save(a.current)
}

func (p *Project) unsavedError(path string, cause error) error {
	return fmt.Errorf("the command has written %s, which Hone cannot keep for the next call: %w. %s",
		p.describe(path), cause, sharingAdvice)
}

func (p *Project) noteVersions(paths []string) {
	if len(paths) > 0 {
		p.notify("versions", fmt.Sprintf("The generator changes %s. Your files remain unchanged. Later calls and runs in "+
			"this folder continue with the generator's versions in %s; the trainer and workers in other folders do not see "+
			"those. To begin with your files again, delete those versions. %s",
			p.describe(paths...), p.describe(p.store.dir), sharingAdvice))
	}
}

func (p *Project) noteReset(paths []string) {
	p.notify("reset", fmt.Sprintf("The generator begins again with your version of %s, which has changed.", p.describe(paths...)))
}
