package folder

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// A generator that loops by itself writes the files of many samples into one folder. Each sample has a main file,
// usually its colour image. This file finds the main files, and the main file to which any other file belongs.

var (
	digitRun = regexp.MustCompile(`\d+`)
	// dimension matches the 2 of bounding_box_2d, which numbers nothing.
	dimension = regexp.MustCompile(`(?i)(^|[^a-z0-9])[23]d([^a-z0-9]|$)`)
)

func withoutType(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

// Numbers returns the numbers in a path, without leading zeros.
func Numbers(file string) []string {
	numbers := digitRun.FindAllString(dimension.ReplaceAllString(withoutType(file), "_"), -1)
	return lists.Map(numbers, func(number string) string { return strings.TrimLeft(number, "0") })
}

func numbersKey(file string) string { return fmt.Sprintf("%q", Numbers(file)) }

func lastNumberKey(file string) string {
	numbers := Numbers(file)
	if len(numbers) == 0 {
		return ""
	}
	return "#" + numbers[len(numbers)-1]
}

// SortByNumber sorts files in the order in which a generator probably wrote them: by their numbers, the last first.
// An order by name would put all samples of one class or one initial letter first.
func SortByNumber(files []string) {
	keys := map[string][]string{}
	for _, file := range files {
		keys[file] = Numbers(file)
		slices.Reverse(keys[file])
	}

	byValue := func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }
	slices.SortFunc(files, func(a, b string) int {
		return cmp.Or(slices.CompareFunc(keys[a], keys[b], byValue), strings.Compare(a, b))
	})
}

// mainFiles returns one file for each group of files with the same numbers: its colour image or, in a folder without
// any, a file such as a sound. levels are as for [annotation.ColourImage].
func mainFiles(paths, levels []string) ([]string, error) {
	// Beside numbered files, those without a number describe the whole folder.
	isNumbered := func(file string) bool { return len(Numbers(file)) > 0 }
	isData := func(file string) bool { return !isAuxiliary(Type(file)) }
	files := paths
	for _, isPreferred := range []func(string) bool{isData, isNumbered} {
		if preferred := lists.Filter(files, isPreferred); len(preferred) > 0 {
			files = preferred
		}
	}

	groups := map[string][]string{}
	for _, file := range files {
		key := withoutType(file)
		if isNumbered(file) {
			key = numbersKey(file)
		}
		groups[key] = append(groups[key], file)
	}

	var images, others []string
	for _, group := range lists.SortedValues(groups) {
		image, err := colourImage(group, levels)
		if err != nil {
			return nil, err
		}
		if image != "" {
			images = append(images, image)
		}
		others = append(others, group[0])
	}
	if len(images) > 0 {
		return images, nil
	}
	return others, nil
}

// colourImage returns the colour image among some files, or "" if they have none.
func colourImage(files, levels []string) (string, error) {
	flat := func(file string) string { return strings.ToLower(strings.ReplaceAll(file, "/", "_")) }
	names := lists.Map(files, flat)
	if name := annotation.ColourImage(names, levels); name != "" {
		return files[slices.Index(names, name)], nil
	}

	candidates := lists.Filter(files, func(file string) bool {
		return annotation.ColourImage([]string{flat(file)}, levels) != ""
	})
	if len(candidates) < 2 {
		return "", nil
	}
	return "", fmt.Errorf("%s have the same number, and each may be a sample's image: add {image=%s} to the command, "+
		"or a pattern that matches them all", humanize.List(lists.Head(candidates, 4)), patternFor(candidates[0]))
}

// patternFor returns a pattern for the files that differ from the given one in their numbers.
func patternFor(file string) string {
	return digitRun.ReplaceAllString(withoutType(file), "*") + path.Ext(file)
}

// matcher finds the main file to which a file belongs.
type matcher struct {
	byStem, byParallelStem, byBaseStem, byNumbers, byFolder, byLastNumber map[string][]string
}

func newMatcher(mains []string) *matcher {
	index := func(keyOf func(string) string) map[string][]string {
		files := map[string][]string{}
		for _, file := range mains {
			key := keyOf(file)
			files[key] = append(files[key], file)
		}
		return files
	}

	m := &matcher{
		byStem:         index(withoutType),
		byParallelStem: index(func(file string) string { return parallelStem(withoutType(file)) }),
		byBaseStem:     index(func(file string) string { return withoutType(path.Base(file)) }),
		byNumbers:      index(numbersKey),
		byFolder:       index(path.Dir),
		byLastNumber:   index(lastNumberKey),
	}
	delete(m.byFolder, ".")
	delete(m.byLastNumber, "")
	return m
}

// parallelStem drops the folders that name a kind of file, so that images/val/7 and labels/val/7 are equal.
func parallelStem(stem string) string {
	return strings.Join(lists.Filter(strings.Split(stem, "/"), func(part string) bool {
		part = strings.ToLower(part)
		return !slices.Contains(imageDirs, part) && !slices.Contains([]string{"labels", "annotations", "masks"}, part)
	}), "/")
}

// find returns the main file of a file, or "". A lower rank is a closer match. For images/7.png, these match in turn:
//
//	images/7.txt, labels/7.txt   its stem
//	masks/7_parts.png            its stem and a suffix
//	depth_0007.exr               its numbers
//	images/notes.txt             its folder, if that has no other main file
//	camera2_7.json               its last number
func (m *matcher) find(file string) (main string, rank int) {
	var candidates [][]string
	for stem := withoutType(file); stem != ""; {
		candidates = append(candidates, m.byStem[stem], m.byParallelStem[parallelStem(stem)], m.byBaseStem[path.Base(stem)])
		end := strings.LastIndexAny(stem, "._- /")
		if end < 0 || stem[end] == '/' {
			break
		}
		stem = stem[:end]
	}
	candidates = append(candidates, m.byNumbers[numbersKey(file)], m.byFolder[path.Dir(file)],
		m.byLastNumber[lastNumberKey(file)])

	for i, files := range candidates {
		if len(files) == 1 {
			return files[0], i
		}
	}
	return "", 0
}

// isAmbiguous reports whether a file has the number of several main files.
func (m *matcher) isAmbiguous(file string) bool { return len(m.byLastNumber[lastNumberKey(file)]) > 1 }
