package folder

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"hone/internal/lists"
)

// This file finds the line that a user can add to hone.yaml. Hone never applies it by itself.

// SuggestMasks returns patterns for each of the first few kinds of masks, such as those of two observers. paired counts
// the masks that they pair with some of the images.
func SuggestMasks(masks, images []string) (lines []MaskPatterns, paired int) {
	const maxLines = 3
	all := slices.Concat(masks, images)
	isMask := lists.Set(masks)
	ofImages := append([]string{""}, patternsOf(images)...)

	for len(masks) > 0 && len(lines) < maxLines {
		isRemaining := lists.Set(masks)
		var best MaskPatterns
		var bestPairs []string
		bestScore := 0
		for _, files := range patternsOf(masks) {
			for _, pattern := range ofImages {
				candidate := MaskPatterns{files, pattern}
				pairs, err := candidate.Pair(all)
				found := lists.Filter(lists.SortedValues(pairs.ByImage), func(mask string) bool { return isRemaining[mask] })
				if err != nil || len(found) == 0 {
					continue
				}

				// Of equally good patterns, the first counts that lets no mask pass for an image.
				score := 2 * len(found)
				if lists.Count(slices.Concat(pairs.Masks, pairs.Others), func(f string) bool { return isMask[f] }) == len(isMask) {
					score++
				}
				if score > bestScore {
					best = candidate
					bestPairs = found
					bestScore = score
				}
			}
		}
		if bestPairs == nil {
			break
		}

		lines = append(lines, best)
		paired += len(bestPairs)
		isPaired := lists.Set(bestPairs)
		masks = lists.Filter(masks, func(mask string) bool { return !isPaired[mask] })
	}
	return lines, paired
}

// JoinLines returns some patterns as alternatives.
func JoinLines(lines []MaskPatterns) string {
	return strings.Join(lists.Map(lines, MaskPatterns.String), " or ")
}

var nameWord = regexp.MustCompile(`[._ -]?[^._ -]+`)

func wordsOfName(file string) []string { return nameWord.FindAllString(path.Base(file), -1) }

// patternsOf returns patterns for all of some files, and for the large groups with one folder or one last word.
func patternsOf(files []string) (patterns []string) {
	if len(files) == 0 {
		return nil
	}
	groups := map[string][]string{"": files}
	for _, file := range files {
		words := wordsOfName(file)
		for _, key := range []string{path.Base(path.Dir(file)) + "/", strings.Join(words[max(0, len(words)-2):], "")} {
			groups[key] = append(groups[key], file)
		}
	}

	for _, group := range lists.SortedValues(groups) {
		if 6*len(group) < len(files) || (len(group) == 1 && len(files) > 1) {
			continue
		}

		// Names may also begin with a word of their own, as gt_7.png does, or end with that of their split.
		pattern := patternOf(group)
		name := path.Base(group[0])
		beginning := name[:min(len(wordsOfName(name)[0])+1, len(name))]
		patterns = lists.AppendUnique(patterns, pattern)
		if !slices.ContainsFunc(group, func(file string) bool { return !strings.HasPrefix(path.Base(file), beginning) }) {
			patterns = lists.AppendUnique(patterns, strings.Replace(pattern, "*", beginning+"*", 1))
		}
		if strings.Contains(name, "_") {
			patterns = lists.AppendUnique(patterns, strings.Replace(pattern, "*.", "*_*.", 1))
		}
	}
	return patterns
}

// patternOf returns a pattern for some files: their folder's name if they share it, and the words with which all their
// names end.
func patternOf(files []string) string {
	dir := path.Base(path.Dir(files[0]))
	ending := wordsOfName(files[0])
	if len(files) == 1 { // its first word is taken for the example's name
		ending = ending[1:]
	}
	for _, file := range files {
		if path.Base(path.Dir(file)) != dir {
			dir = "."
		}
		for len(ending) > 0 && !strings.HasSuffix(path.Base(file), strings.Join(ending, "")) {
			ending = ending[1:]
		}
	}
	if name := strings.Join(ending, ""); name == path.Base(files[0]) {
		return path.Join(dir, name)
	}

	// A number belongs to the example's name, even if these files share it.
	for len(ending) > 0 && !strings.ContainsFunc(ending[0], unicode.IsLetter) {
		ending = ending[1:]
	}
	return path.Join(dir, "*"+strings.Join(ending, ""))
}
