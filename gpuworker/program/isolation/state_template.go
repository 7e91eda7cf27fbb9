package isolation

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A template is a file whose placeholders each call replaces with its own values, as sed -i does. The first call's version
// has no placeholders left, so later calls would all use the first call's values.

// maxTemplateTests bounds the calls that are repeated to recognise a template. As many again may be repeated for levels
// that no such call has had.
const maxTemplateTests = 16

var (
	wordPattern = regexp.MustCompile(`[\pL_][\pL\d_]*`)
	// valuePattern leaves out short numbers, which a position may equal by chance.
	valuePattern = regexp.MustCompile(`\pL+|[\d.]{3,}`)
)

// textOf returns the start of a file, or "" if it is binary.
func textOf(path string) string {
	head := headOf(path)
	if bytes.IndexByte(head, 0) >= 0 {
		return ""
	}
	return string(head)
}

// onlyIn returns the matches of a text that none of the others has, apart from constants.
func onlyIn(pattern *regexp.Regexp, text string, others ...string) []string {
	isCommon := lists.Set(pattern.FindAllString("null true false None True False "+strings.Join(others, " "), -1))
	return slices.DeleteFunc(pattern.FindAllString(text, -1), func(match string) bool { return isCommon[match] })
}

// testTemplates repeats a call with the originals of the files that may be templates, and compares the results.
func (p *Project) testTemplates(a, previous *attempt, next *strategy) (mustRepeat bool, _ error) {
	levels := number.ReplaceAllString(a.Script, "")
	if len(a.withoutVersions) == 0 {
		isNewScenario := !p.testedScenarios[a.Scenario] && len(p.testedScenarios) < maxTemplateTests
		isNewLevel := !p.testedLevels[levels] && len(p.testedLevels) < 2*maxTemplateTests
		if isNewScenario || isNewLevel {
			a.filledIn = p.possibleTemplates(a)
			next.withoutVersions = lists.SortedKeys(a.filledIn)
		}
		return len(a.filledIn) > 0, nil
	}

	next.withoutVersions = nil
	p.testedScenarios[a.Scenario] = true
	p.testedLevels[levels] = true
	templates := lists.Filter(a.withoutVersions, func(path string) bool { return p.isTemplate(path, a, previous.filledIn[path]) })
	if len(templates) == 0 {
		return true, nil
	}

	maps.Copy(p.alwaysOriginal, lists.Set(templates))
	p.notify("template", fmt.Sprintf("The generator fills in %s like a template, so each call now begins with your "+
		"version. %s", p.describe(templates...), sharingAdvice))
	return true, p.dropVersions(a, templates)
}

// possibleTemplates returns the texts of the versions that an attempt has read and rewritten, and in which something has
// replaced a word of the original. A position changes only numbers, and a list only grows or shrinks.
func (p *Project) possibleTemplates(a *attempt) map[string]string {
	texts := map[string]string{}
	for path, own := range a.written {
		if a.current[path].Changes == 0 || !a.uses[path].hasRead || !filetree.Exists(path) {
			continue
		}
		original := textOf(path)
		text := textOf(own)
		if strings.Contains(text, strings.TrimSpace(original)) {
			continue
		}
		hasNewText := !p.hasChanged(path, a) || len(onlyIn(valuePattern, text, original)) > 0
		if hasNewText && len(onlyIn(wordPattern, original, text)) > 0 {
			texts[path] = text
		}
	}
	return texts
}

// isTemplate compares what an attempt has made of an original with what the same call has made of the version.
func (p *Project) isTemplate(path string, a *attempt, fromVersion string) bool {
	original := textOf(path)
	version := textOf(p.store.fileOf(path))
	fromOriginal := textOf(a.written[path])
	replacesWord := a.written[path] != "" && len(onlyIn(wordPattern, original, fromOriginal, version)) > 0

	isStuck := a.current[path].Changes == 1 && fromVersion == version && fromOriginal != version
	isOwnValue := lists.Set(valuePattern.FindAllString(a.Script, -1))
	lostValues := onlyIn(valuePattern, fromOriginal, fromVersion, original)
	return replacesWord && (isStuck || slices.ContainsFunc(lostValues, func(value string) bool { return isOwnValue[value] }))
}
