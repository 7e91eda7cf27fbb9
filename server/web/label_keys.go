package web

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/lists"
)

const (
	digitKeys  = "1234567890"
	letterKeys = "acdefghiklmnopqrstvwxyz" // without the first choices of the page's controls
	// maxUnsearchedClasses is the most classes that are quicker to find by eye than by typing.
	maxUnsearchedClasses = 12
)

// labelKeys are the keyboard shortcuts of a label request's page. No two are equal, and any may be empty.
type labelKeys struct {
	// Classes has the key of each class.
	Classes                                         []string
	None, Next, Undo, Labels, ZoomIn, ZoomOut, Find string
	// OffersSearch is set if classes can also be typed.
	OffersSearch bool
}

// newLabelKeys assigns the keys. A key that is the name or the number of a class, in either case, records that class or
// nothing.
func newLabelKeys(classes []string) labelKeys {
	keys := labelKeys{Classes: make([]string, len(classes))}
	isTaken := map[string]bool{}
	take := func(candidates string) string {
		for key := range strings.SplitSeq(candidates, "") {
			if !isTaken[key] {
				isTaken[key] = true
				return key
			}
		}
		return ""
	}

	reserveDigits := func() {
		for digit := range strings.SplitSeq(digitKeys, "") {
			isTaken[digit] = true
		}
	}

	// A user who types the class 12 must not record 1 and 2. Beside the class 3, the key 4 would mislead.
	names := shortNames(classes)
	hasLongNumber := slices.ContainsFunc(names, func(name string) bool { return isNumber(name) && len(name) > 1 })
	if hasLongNumber {
		reserveDigits()
	}
	for i, name := range names {
		if utf8.RuneCountInString(name) != 1 || strings.TrimSpace(name) == "" {
			continue
		}
		if lower := strings.ToLower(name); !slices.Contains(names, lower) {
			name = lower
		}
		keys.Classes[i] = take(name)
	}
	if slices.ContainsFunc(names, isNumber) {
		reserveDigits()
	}

	keys.None = take("0n#")
	keys.Next = take("j.>")
	keys.Undo = take("u,<")
	keys.Labels = take("b;")
	keys.ZoomIn = take("+]")
	keys.ZoomOut = take("-[")
	keys.Find = take("/?")
	for i := range classes {
		if keys.Classes[i] == "" {
			keys.Classes[i] = take(digitKeys + letterKeys)
		}
	}
	keys.OffersSearch = hasLongNumber || len(classes) > maxUnsearchedClasses
	return keys
}

var digitRun = regexp.MustCompile(`[0-9]+`)

// shortNames replaces classes such as "grade 0" and "grade 1" by their numbers, if those tell them apart.
func shortNames(classes []string) []string {
	names := slices.Clone(classes)
	var numbers []string
	for i, class := range classes {
		if runs := digitRun.FindAllString(class, 2); len(runs) == 1 {
			names[i] = runs[0]
			numbers = append(numbers, runs[0])
		}
	}
	if len(numbers) < 2 || len(lists.Set(numbers)) < len(numbers) {
		return classes
	}
	return names
}

func isNumber(class string) bool { return class != "" && strings.Trim(class, digitKeys) == "" }
