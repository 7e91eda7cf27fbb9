package camera

import (
	"encoding/json"
	"regexp"
	"strings"
	"unicode/utf8"
)

// A label that stays while its image moves is silently wrong. So a file of an unknown format is assumed to hold
// positions, unless it plainly does not.

var (
	// nameKey matches the JSON keys whose numbers name, count or flag something.
	nameKey = regexp.MustCompile(`(?i)^(.*_)?(class|cls|label|category|digit|id|idx|index|count|seed|score|confidence|` +
		`iscrowd|difficult|occluded|truncated)$`)
	// numberWord matches a number that is not part of a word, and wholeNumber a text that is one whole number.
	numberWord  = regexp.MustCompile(`\b\d+\b`)
	wholeNumber = regexp.MustCompile(`^\s*\d+\s*$`)
)

// mayHoldPositions reports whether a file that is not an image may hold positions, sizes or angles.
func mayHoldPositions(name string, content []byte) bool {
	if wholeNumber.Match(content) { // a class
		return false
	}

	var value any
	if strings.HasSuffix(name, "json") && json.Unmarshal(content, &value) == nil {
		return hasMeasurement("", value)
	}

	// One number in a sentence, as in a caption, is not a position.
	isSentence := strings.ContainsFunc(string(content), func(r rune) bool { return r >= 'A' })
	numbers := len(numberWord.FindAllIndex(content, 2))
	return !utf8.Valid(content) || numbers > 1 || (numbers == 1 && !isSentence)
}

// hasMeasurement reports whether the JSON value of a key contains a number that may be a position, size or angle.
func hasMeasurement(key string, value any) bool {
	switch value := value.(type) {
	case float64:
		return !nameKey.MatchString(key)
	case []any:
		for _, item := range value {
			if hasMeasurement("", item) {
				return true
			}
		}
	case map[string]any:
		for key, item := range value {
			if hasMeasurement(key, item) {
				return true
			}
		}
	}
	return false
}
