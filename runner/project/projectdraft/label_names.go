package projectdraft

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file finds labels in the paths of the samples.

var (
	layoutWords = newVocabulary(`train(ing)? val valid(ation)? test(ing)? eval dev images? imgs? rgb depth data set
		samples? scene frame batch shard`)
	// uniqueID matches a time or a random identifier.
	uniqueID      = regexp.MustCompile(`^(\d{8,}(\.\d+)?|[0-9a-f-]{8,})$`)
	wordAndNumber = regexp.MustCompile(`^(\D+)\d+$`)
)

// folders finds the innermost level of folders whose names differ, and are no splits or numbers of samples.
func (s *labelSearch) folders() labelGuess {
	dirs := lists.Map(s.mains, path.Dir)
	for below := "/*" + path.Ext(s.mains[0]); !slices.Contains(dirs, "."); below = "/*" + below {
		names := lists.Map(dirs, path.Base)
		isLayout := func(name string) bool { return layoutWords.occursIn(name) && layoutWords.removeFrom(name) == "" }
		if varies(names) && !slices.ContainsFunc(names, isLayout) && !isCounter(names) && !countsScenes(names) {
			return s.read("class", "(*)"+below, "the name of each sample's folder")
		}
		dirs = lists.Map(dirs, path.Dir)
	}
	return labelGuess{}
}

// countsScenes reports whether a call has numbered as many folders as it was asked for samples. Each may have several.
func countsScenes(names []string) bool {
	numbers := lists.Map(names, digitRun.FindString)
	return len(lists.Set(numbers)) == usualCount && isSequence(numbers)
}

func (s *labelSearch) names() labelGuess {
	stems := lists.Map(s.mains, stemOf)
	pattern, hasRival := namePattern(slices.Compact(slices.Sorted(slices.Values(stems))))
	if pattern == "" {
		return labelGuess{}
	}
	guess := s.read("", pattern+path.Ext(s.mains[0]), "each file's name")
	if hasRival {
		return guess.asAdvice("Several parts of the files' names may be the label.")
	}
	return guess
}

func varies(texts []string) bool { return len(lists.Set(texts)) > 1 }

func all(texts []string, holds func(string) bool) bool {
	return lists.Count(texts, holds) == len(texts)
}

// isCounter reports whether some texts only tell samples apart.
func isCounter(texts []string) bool {
	return all(texts, uniqueID.MatchString) || (isSequence(texts) && len(lists.Set(texts)) == len(texts))
}

// isSequence reports whether some texts are whole numbers without gaps.
func isSequence(texts []string) bool {
	numbers := lists.Map(texts, numberOf)
	areDigits := digitRun.ReplaceAllString(strings.Join(texts, ""), "") == ""
	return areDigits && slices.Max(numbers)-slices.Min(numbers) < float64(len(lists.Set(numbers)))
}

// namePattern returns the pattern that captures the label in some different names without extensions, or "". hasRival
// is set if another part of the names may as well be the label.
func namePattern(stems []string) (pattern string, hasRival bool) {
	if !varies(stems) || isCounter(stems) {
		return "", false
	}

	separator, isSeparated := lists.First([]string{"_", "-", ".", " "}, func(separator string) bool {
		return all(stems, func(stem string) bool { return strings.Contains(stem, separator) })
	})
	if isSeparated {
		names := lists.Map(stems, func(stem string) []string { return strings.Split(stem, separator) })
		return fieldPattern(names, separator)
	}

	words := lists.Map(stems, func(stem string) string { return strings.TrimRight(stem, "0123456789") })
	switch {
	case !all(stems, wordAndNumber.MatchString), len(lists.Set(words)) == len(words):
		return "(*)", false
	case varies(words):
		return "(*[!0-9])[0-9]*", false
	}
	return "", false
}

// fieldPattern captures the first field that varies, and is no counter. Words take precedence over numbers.
func fieldPattern(names [][]string, separator string) (pattern string, hasRival bool) {
	lengths := lists.Map(names, func(fields []string) int { return len(fields) })
	width := slices.Min(lengths)
	field := func(i int) []string { return lists.Map(names, func(fields []string) string { return fields[i] }) }

	varying := lists.Filter(lists.Indices(width), func(i int) bool {
		return varies(field(i)) && !all(field(i), splitWords.MatchString)
	})
	candidates := lists.Filter(varying, func(i int) bool {
		countsWithinClass := isSequence(field(i)) && len(lists.Set(field(i))) == usualCount
		return !isCounter(field(i)) && !countsWithinClass
	})
	label, hasWords := lists.First(candidates, func(i int) bool { return !all(field(i), isNumber) })
	if len(candidates) == 0 {
		return "", false
	}
	if !hasWords {
		label = candidates[0]
	}
	if !hasWords && len(varying) == 1 && (isSequence(field(label)) || layoutWords.occursIn(names[0][0])) {
		return "", false
	}

	// A later field of a label that contains the separator is no rival, and neither is a count within each class.
	hasRival = slices.ContainsFunc(candidates, func(i int) bool {
		isAlike := all(field(i), isNumber) != hasWords && !isSequence(field(i))
		isSecondClass := len(candidates) < len(varying) && len(lists.Set(field(i))) < len(names) // beside a counter
		return i != label && (isAlike || isSecondClass) && slices.Max(lengths) == width
	})

	// The label may contain the separator, so the fields before it must not match a part of it.
	parts := slices.Repeat([]string{"*"}, width)
	for i := range label {
		switch {
		case all(field(i), isInteger):
			parts[i] = "*[0-9]"
		case !varies(field(i)) && wordPattern.FindString(names[0][i]) == names[0][i] && !splitWords.occursIn(names[0][i]):
			parts[i] = names[0][i]
		}
	}
	parts[label] = "(*)"
	return strings.Join(parts, separator), hasRival
}
