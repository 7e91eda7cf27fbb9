package web

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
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

// newLabelKeys assigns the keys. A key that is the name of a class, in either case, records that class or nothing.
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

	// A user who types the class 12 must not record 1 and 2. Beside a class such as 3, the key 4 would mislead.
	hasLongNumber := slices.ContainsFunc(classes, func(class string) bool { return isNumber(class) && len(class) > 1 })
	reserveDigits := func() {
		for take(digitKeys) != "" {
		}
	}
	if hasLongNumber {
		reserveDigits()
	}
	for i, class := range classes {
		first, size := utf8.DecodeRuneInString(class)
		if size != len(class) || unicode.IsSpace(first) {
			continue
		}
		if lower := strings.ToLower(class); !slices.Contains(classes, lower) {
			keys.Classes[i] = take(lower + class)
		} else {
			keys.Classes[i] = take(class)
		}
	}
	if slices.ContainsFunc(classes, isNumber) {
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

func isNumber(class string) bool { return class != "" && strings.Trim(class, digitKeys) == "" }
