package isolation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// A call finds what earlier calls have made of the user's files, as it would without Hone.

// maxTentative bounds the versions that are probably no state: overwritten samples, and files of calls with edits.
const maxTentative = 32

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
