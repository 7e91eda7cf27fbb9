package annotation

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// wordStart matches the two letters between which a word begins, as in leftEye and LShoulder.
	wordStart = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`)
	// sideWord matches a side that is a word of its own. L1 is a vertebra.
	sideWord = regexp.MustCompile(`(?i)(^|[^a-z])((left|right)($|[^a-z])|[lr]($|[^a-z0-9]))`)
	// possibleSides match what is a side only if the opposite name exists too, as in lefteye, lwrist and TL.
	possibleSides = []*regexp.Regexp{
		regexp.MustCompile(`(?i)left|right`), regexp.MustCompile(`^[lrLR]`), regexp.MustCompile(`[lrLR]$`),
	}
	swapSides = strings.NewReplacer(
		"left", "right", "right", "left",
		"Left", "Right", "Right", "Left",
		"LEFT", "RIGHT", "RIGHT", "LEFT",
		"l", "r", "r", "l",
		"L", "R", "R", "L")
)

// SeparateWords puts a separator between the words of a name in camel case.
func SeparateWords(name, separator string) string {
	return wordStart.ReplaceAllString(name, "${1}${3}"+separator+"${2}${4}")
}

// OtherSide returns the name that one of an object's keypoints has in a mirrored image, such as right_eye for left_eye.
// The object may lack that name. A name without a recognised side is returned as it is.
func OtherSide(name string, names []string) string {
	other := opposite(name, names)
	if slices.Contains(names, other) && opposite(other, names) != name {
		return name
	}
	return other
}

func opposite(name string, names []string) string {
	const separator = "\x00"
	byWord := sideWord.ReplaceAllStringFunc(SeparateWords(name, separator), swapSides.Replace)
	byWord = strings.ReplaceAll(byWord, separator, "")

	candidates := []string{byWord}
	for _, side := range possibleSides {
		candidates = append(candidates, side.ReplaceAllStringFunc(name, swapSides.Replace))
	}
	for _, other := range candidates {
		if other != name && slices.Contains(names, other) {
			return other
		}
	}

	if len(name) == 1 { // such as R, among P and Q
		return name
	}
	return byWord
}
