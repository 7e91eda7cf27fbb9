package isolation

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// In three cases, every call needs the user's file and not its version: an input that calls delete, a template that they
// fill in, and a cache under edits.

// maxTemplateTests bounds the calls that are repeated to recognise a template.
const maxTemplateTests = 16

// needsOriginals reports whether an attempt must be repeated without some versions, and prepares that.
func (p *Project) needsOriginals(a, previous *attempt, next *strategy) (bool, error) {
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

	if mustRepeat, err := p.findCacheOfEdits(a, previous, next); mustRepeat || err != nil {
		return true, err
	}
	return p.testTemplates(a, next)
}

// dropVersions also has the calls repeated that have begun with those versions.
func (p *Project) dropVersions(a *attempt, paths []string) error {
	p.revision++
	return p.store.drop(a.current, paths...)
}

// findCacheOfEdits recognises files that another call has derived from its own edits. If a call uses a version without
// updating it, or fails, it is repeated without such versions. Unlike a position, a cache is then made anew.
func (p *Project) findCacheOfEdits(a, previous *attempt, next *strategy) (mustRepeat bool, _ error) {
	if a.testsCache {
		next.withoutVersions = nil
		next.testsCache = false
		next.hasTestedCache = true
		return true, p.dropCache(a, previous)
	}
	if !a.IsPrivate || a.hasTestedCache || len(a.withoutVersions) > 0 {
		return false, nil
	}

	versions := a.layout.versions
	suspects := lists.Filter(lists.SortedKeys(versions), func(path string) bool {
		isChanged := p.hasChanged(path, a) || p.hasChanged(path+"-wal", a)
		isUpdated := a.uses[path].hasRead && isChanged && !a.isDelivered(path)
		return a.layout.placed[path] != "" && !versions[path].IsState && databaseOf(path) == "" && !isUpdated
	})
	a.deliversVersion = slices.ContainsFunc(suspects, func(path string) bool {
		return a.written[path] == "" && !filetree.Exists(path) && len(a.delivery.copiesOf(a.layout.placed[path])) > 0
	})
	isUsed := func(path string) bool { return a.uses[path].hasRead || a.deliversVersion || a.HasFailed }
	if !slices.ContainsFunc(suspects, isUsed) {
		return false, nil
	}

	next.withoutVersions = suspects
	next.observed = append(next.observed, suspects...)
	next.testsCache = true
	return true, nil
}

// dropCache compares an attempt that has lacked some versions with the one before it.
func (p *Project) dropCache(a, previous *attempt) error {
	if a.HasFailed {
		return nil
	}
	isRebuilt := func(path string) bool { return a.written[path] != "" && !a.uses[path].hasRead }
	isDerived := func(path string) bool {
		isOutput := !filetree.Exists(path) && (isNumbered(path) || isImage(path))
		return previous.uses[path].hasRead && (isRebuilt(path) || isOutput)
	}
	hasCache := previous.HasFailed || previous.deliversVersion || slices.ContainsFunc(a.withoutVersions, isDerived)

	// The other new files go with a cache, because one of them may say that it is complete.
	var cache []string
	for _, path := range a.withoutVersions {
		if hasCache && (isRebuilt(path) || !filetree.Exists(path)) {
			cache = append(cache, path)
		} else if v, exists := a.current[path]; exists && previous.uses[path].hasRead {
			v.IsState = true
			a.current[path] = v
		}
	}
	if len(cache) == 0 {
		return p.store.save(a.current)
	}

	p.hasCacheOfEdits = true
	maps.Copy(p.alwaysOriginal, lists.Set(cache))
	p.notify("cache", fmt.Sprintf("Each call of the generator now makes %s anew, because a cache could depend on another "+
		"call's values. If the generator keeps a position there, create that file before the run.", p.describe(cache...)))
	return p.dropVersions(a, cache)
}

var wordPattern = regexp.MustCompile(`[\pL_][\pL\d_]*`)

// lacksWordOf reports whether some files all lack one word of an original, as the results of a template lack its
// placeholder. A position changes only numbers and constants.
func lacksWordOf(original string, results ...string) bool {
	wordsOf := func(path string) []string {
		if filetree.StampAt(path).Size > maxTextBytes {
			return nil
		}
		text, _ := os.ReadFile(path)
		if bytes.IndexByte(text, 0) >= 0 {
			return nil
		}
		return wordPattern.FindAllString(string(text), -1)
	}

	constants := strings.Fields("null true false None True False")
	isKept := lists.Set(append(constants, slices.Concat(lists.Map(results, wordsOf)...)...))
	return slices.ContainsFunc(wordsOf(original), func(word string) bool { return !isKept[word] })
}

// testTemplates recognises a file that each call fills in with its own values, as sed -i does. Only the first call has
// changed such a file, and a later one rewrites it without effect, but would make something else of the original.
func (p *Project) testTemplates(a *attempt, next *strategy) (mustRepeat bool, _ error) {
	if len(a.withoutVersions) == 0 {
		isSuspect := func(path string) bool {
			v := a.current[path]
			return v.Changes == 1 && a.uses[path].hasRead && !p.hasChanged(path, a) && lacksWordOf(path, a.written[path])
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
		return p.hasChanged(path, a) && lacksWordOf(path, a.written[path], p.store.fileOf(path))
	})
	if len(templates) == 0 {
		return true, nil
	}

	maps.Copy(p.alwaysOriginal, lists.Set(templates))
	p.notify("template", fmt.Sprintf("The generator fills in %s like a template, so each call now begins with your "+
		"version. %s", p.describe(templates...), sharingAdvice))
	return true, p.dropVersions(a, templates)
}
