package isolation

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A generator that always writes into one folder finds its earlier output there, and the command then moves or copies
// both into {dir}. The earlier files are hidden from then on, and the call is repeated.

// maxKeptFolders is the most subfolders that a hidden folder keeps, for a generator that does not create them.
const maxKeptFolders = 256

// maxInputs is the most hidden files that are shown again, because the repeated call fails and names one of them.
const maxInputs = 3

// maxRemovedState is the most files whose removal can be a change of state, and not the clearing of an output.
const maxRemovedState = 16

// hideEarlierOutput hides the samples that an attempt has removed, or has delivered with its own. It reports whether the
// call must be repeated.
func (p *Project) hideEarlierOutput(a, previous *attempt, next *strategy) bool {
	if len(a.written) == 0 && len(a.removed) == 0 {
		return false
	}

	isInput := func(path string) bool { return covers(p.inputs, path) || covers(p.queues, path) }
	taken := lists.Filter(a.removed, func(path string) bool { return !isInput(path) && p.hasEarlierFile(path, a) })
	if p.findQueues(a, previous, taken) {
		return true
	}
	hasMoved := slices.ContainsFunc(taken, a.deliversFileOf)

	made, copied := a.copiedFiles()
	copied = slices.DeleteFunc(append(copied, a.convertedFiles(made)...), isInput)

	// A list is state if the call has read it before appending to it, and no earlier samples belong to it.
	isUnwritten := func(path string) bool { return a.written[path] == "" }
	if !slices.ContainsFunc(copied, isUnwritten) && !hasMoved && !a.mayHaveSamples(taken) {
		unobserved := lists.Filter(copied, func(path string) bool {
			return a.layout.placed[path] == "" && !slices.Contains(a.observed, path)
		})
		next.observed = append(next.observed, unobserved...)
		copied = slices.DeleteFunc(copied, func(path string) bool { return a.uses[path].isReadFirst })
		if len(copied) == 0 || len(unobserved) > 0 {
			return len(unobserved) > 0
		}
	}

	a.taken = taken
	earlier := lists.Set(slices.Concat(taken, copied))
	isUsers := slices.ContainsFunc(lists.SortedKeys(earlier), func(path string) bool { return p.published[path] == nil })
	names := lists.Map(lists.SortedKeys(earlier), filepath.Base)
	p.addWholeFolders(earlier, made)
	paths := outermost(earlier)
	for _, path := range paths {
		p.hide(path)
	}
	if !hasMoved && !a.HasFailed && len(names) <= maxInputs {
		a.inputNames = names
		a.mayBeInputs = paths
	}
	hasList := slices.ContainsFunc(copied, func(path string) bool { return !isUnwritten(path) })
	if isUsers || hasList {
		p.notify("earlier", fmt.Sprintf("The generator's command moves, copies or deletes files that were there before "+
			"the call: %s. They remain unchanged, and the calls no longer see them. If they are many, move them "+
			"elsewhere for a faster start.", p.describe(paths...)))
	}
	return true
}

// findQueues recognises the folders from which a call takes other files once the first ones are hidden. Calls see those
// folders again, and each finds what the last one has left.
func (p *Project) findQueues(a, previous *attempt, taken []string) bool {
	wasTakenFrom := lists.Set(lists.Map(previous.taken, filepath.Dir))
	queues := lists.Set(lists.Filter(lists.Map(taken, filepath.Dir), func(dir string) bool { return wasTakenFrom[dir] }))
	if len(queues) == 0 || a.HasFailed || previous.HasFailed || a.Trial != nil {
		return false
	}

	maps.Copy(p.queues, queues)
	maps.DeleteFunc(p.hidden, func(path string, _ bool) bool { return covers(queues, path) })
	p.revision++
	p.runSerially(lists.SortedKeys(queues)...)
	return true
}

// mayHaveSamples reports whether removed paths may have an earlier output, which the call could have converted or extended.
func (a *attempt) mayHaveSamples(removed []string) bool {
	isDeliveredName := lists.Set(lists.Map(lists.SortedKeys(a.delivered), filepath.Base))
	count := 0
	for _, root := range removed {
		for path, entry := range filetree.Walk(resolve(root)) {
			count++
			isSample := !entry.IsDir() && (isNumbered(path) || isImage(path) || isDeliveredName[entry.Name()])
			if isSample || count > maxRemovedState {
				return true
			}
		}
	}
	return false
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
		if len(a.delivery.copiesOf(a.layout.fileOf(below))) > 0 {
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
		size := filetree.StampAt(a.layout.fileOf(path)).Size
		isLonger := size > 0 && size < filetree.StampAt(own).Size
		if made[path] && isLonger && !a.layout.isPrivate(path) && isExtensionOf(own, a.layout.fileOf(path)) {
			earlier = append(earlier, path)
		}
	}
	mayBeEarlier := func(path string) bool {
		return a.written[path] == "" && types[filepath.Ext(path)] && !a.layout.isPrivate(path)
	}

	// A copied folder keeps the names of its files.
	for target, source := range sourceOf {
		for delivered := range filetree.Walk(target) {
			path := source + delivered[len(target):]
			if mayBeEarlier(path) && filetree.HaveEqualContent(a.layout.fileOf(path), delivered) {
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
		for _, path := range a.layout.pathsIn(dir) {
			if mayBeEarlier(path) && slices.ContainsFunc(a.delivery.copiesOf(a.layout.fileOf(path)), isUnexplained) {
				earlier = append(earlier, path)
			}
		}
	}
	return made, earlier
}

var number = regexp.MustCompile(`[0-9a-f-]*\d[0-9a-f-]*`)

// seriesOf is the same for the files of a folder whose names differ only in their numbers.
func seriesOf(path string) string {
	return filepath.Join(filepath.Dir(path), number.ReplaceAllString(filepath.Base(path), "0"))
}

// convertedFiles returns the earlier files of each series that the attempt has written to, if {dir} has a file for each
// member of that series, and not only for the new ones. It adds the new ones to made.
func (a *attempt) convertedFiles(made pathSet) (earlier []string) {
	countByType := map[string]int{}
	for name := range a.delivered {
		countByType[filepath.Dir(name)+"/"+filepath.Ext(name)]++
	}
	isDeliveredCount := lists.Set(lists.SortedValues(countByType))

	written := map[string][]string{}
	for path := range a.written {
		if !a.layout.isPrivate(path) && !isLog(path) && number.MatchString(filepath.Base(path)) {
			written[seriesOf(path)] = append(written[seriesOf(path)], path)
		}
	}

	for series, paths := range written {
		if isDeliveredCount[len(paths)] {
			continue
		}

		var others []string
		for _, path := range a.layout.pathsIn(filepath.Dir(series)) {
			if a.written[path] == "" && !a.layout.isPrivate(path) && seriesOf(path) == series {
				others = append(others, path)
			}
		}
		if isDeliveredCount[len(paths)+len(others)] {
			earlier = append(earlier, others...)
			maps.Copy(made, lists.Set(paths))
		}
	}
	return earlier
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
