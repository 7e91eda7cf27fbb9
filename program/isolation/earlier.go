package isolation

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A generator that always writes into one folder finds its earlier output there, and the command then moves or copies
// both into {dir}. The earlier files are hidden from then on, and the call is repeated.

// maxKeptFolders is the most subfolders that a hidden folder keeps, for a generator that does not create them.
const maxKeptFolders = 256

// hideEarlierOutput hides the files that an attempt has removed, or has delivered with its own. It reports whether
// there are any.
func (p *Project) hideEarlierOutput(a *attempt) bool {
	if len(a.written) == 0 && len(a.removed) == 0 {
		return false
	}

	earlier := pathSet{}
	for _, path := range a.removed {
		if !covers(p.inputs, path) && p.hasEarlierFile(path, a) {
			earlier[path] = true
		}
	}
	hasMoved := slices.ContainsFunc(lists.SortedKeys(earlier), a.deliversFileOf)

	made, copied := a.copiedFiles()
	for _, path := range copied {
		if !covers(p.inputs, path) {
			earlier[path] = true
		}
	}
	if len(earlier) == 0 {
		return false
	}

	isUsers := slices.ContainsFunc(lists.SortedKeys(earlier), func(path string) bool { return p.published[path] == nil })
	p.addWholeFolders(earlier, made)
	paths := outermost(earlier)
	for _, path := range paths {
		p.hide(path)
	}
	if !hasMoved && !a.HasFailed {
		a.mayBeInputs = paths
	}
	if isUsers {
		p.notify("earlier", fmt.Sprintf("The generator's command moves, copies or deletes files that were there before "+
			"the call: %s. They remain unchanged, and the calls no longer see them.", p.describe(paths...)))
	}
	return true
}

// hasEarlierFile reports whether a removed path has a file of the user, or one of an earlier call that is now in {dir}.
func (p *Project) hasEarlierFile(removed string, a *attempt) bool {
	for path, entry := range filetree.Walk(removed) {
		if entry.IsDir() {
			continue
		}
		if !p.mayChange(path, a) || (p.published[path] != nil && len(a.delivery.copiesOf(path)) > 0) {
			return true
		}
	}
	return false
}

// deliversFileOf reports whether {dir} has a copy of a file at or below a path.
func (a *attempt) deliversFileOf(path string) bool {
	for below := range filetree.Walk(resolve(path)) {
		if len(a.delivery.copiesOf(below)) > 0 {
			return true
		}
	}
	return false
}

// copiedFiles returns the files of the project that have copies in {dir}: those that the attempt has made, and earlier
// ones of the same types beside them.
func (a *attempt) copiedFiles() (made pathSet, earlier []string) {
	made = pathSet{}
	isMade := pathSet{} // by the path in {dir}
	types := map[string]bool{}
	folders := pathSet{}
	sourceOf := map[string]string{} // of the folders in {dir}
	for path, own := range a.written {
		for _, delivered := range a.delivery.copiesOf(own) {
			made[path] = true
			isMade[delivered] = true
			types[filepath.Ext(path)] = true
			folders[filepath.Dir(path)] = true
			if source, target := withoutCommonEnd(path, delivered, a.Dir); target != delivered {
				sourceOf[target] = source
			}
		}

		// A list to which the call has appended has the earlier lines.
		size := filetree.StampAt(path).Size
		isLonger := size > 0 && size < filetree.StampAt(own).Size
		if made[path] && isLonger && !a.layout.isPrivate(path) && isExtensionOf(own, path) {
			earlier = append(earlier, path)
		}
	}
	mayBeEarlier := func(path string) bool {
		return a.written[path] == "" && types[filepath.Ext(path)] && !a.layout.isPrivate(path)
	}

	// A copied folder keeps the names of its files. A copy may have delivered links in their place.
	for target, source := range sourceOf {
		for delivered := range filetree.Walk(target) {
			path := source + delivered[len(target):]
			if mayBeEarlier(path) && filetree.HaveEqualContent(path, delivered) {
				earlier = append(earlier, path)
			}
		}
	}

	// A script may rename them.
	if len(isMade) == len(a.delivered) {
		return made, earlier
	}
	isUnexplained := func(delivered string) bool { return !isMade[delivered] }
	for dir := range folders {
		for _, entry := range filetree.Entries(dir) {
			path := filepath.Join(dir, entry.Name())
			if mayBeEarlier(path) && slices.ContainsFunc(a.delivery.copiesOf(path), isUnexplained) {
				earlier = append(earlier, path)
			}
		}
	}
	return made, earlier
}

// withoutCommonEnd removes the last elements that two paths share, as far as target stays within dir.
func withoutCommonEnd(source, target, dir string) (_, _ string) {
	for target != dir && filepath.Base(source) == filepath.Base(target) {
		source = filepath.Dir(source)
		target = filepath.Dir(target)
	}
	return source, target
}

// addWholeFolders adds the folders that have only earlier and new output. A folder is much cheaper to hide than its
// files.
func (p *Project) addWholeFolders(earlier, made pathSet) {
	parents := pathSet{}
	for path := range earlier {
		parents[filepath.Dir(path)] = true
	}

	for dir := range parents {
		isWhole := p.isInRoots(filepath.Dir(dir))
		for _, entry := range filetree.Entries(dir) {
			path := filepath.Join(dir, entry.Name())
			isWhole = isWhole && (earlier[path] || made[path])
		}
		if isWhole {
			earlier[dir] = true
		}
	}
}

func (p *Project) hide(path string) {
	p.hidden[path] = filetree.IsDir(path)
	if !p.hidden[path] {
		return
	}

	target := resolve(path)
	var folders []string
	for below, entry := range filetree.Walk(target) {
		if entry.IsDir() {
			folders = append(folders, path+below[len(target):])
		}
		if len(folders) > maxKeptFolders { // each sample has one, so the generator creates them
			return
		}
	}
	maps.Copy(p.hidden, lists.Set(folders))
}

// showAgain stops hiding paths without which a call has failed.
func (p *Project) showAgain(paths []string) {
	maps.Copy(p.inputs, lists.Set(paths))
	maps.DeleteFunc(p.hidden, func(path string, _ bool) bool { return covers(p.inputs, path) })
	p.notify("inputs", fmt.Sprintf("The generator fails without %s, so its calls see those files again. "+
		"If they are earlier samples, move them elsewhere, and start afresh.", p.describe(paths...)))
}
