package camera

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/loop"
)

// This file judges the labels that the camera cannot move: JSON values and plain text. Classes and identifiers stay
// true. Any other value is in doubt, or is an obstacle if it has numbers that may be positions.

var (
	// countOrNameKey matches the JSON keys whose numbers name, count or flag something, and so are not positions.
	countOrNameKey = regexp.MustCompile(`(?i)^(.*_)?(class|cls|label|category|digit|id|idx|index|count|seed|score|` +
		`confidence|iscrowd|difficult|occluded|truncated)$`)
	// numberWord matches a number that is not part of a word, or a language model's token for one, such as <loc0123>.
	numberWord  = regexp.MustCompile(`\b\d+(px)?\b|<loc_?\d+>`)
	wholeNumber = regexp.MustCompile(`^\s*\d+\s*$`)
)

// textLabels collects what a sample's values say.
type textLabels struct {
	space *loop.Space
	// classes has the values that are classes. declaresClass is set if a key says so, as label does not.
	classes       []string
	declaresClass bool
	// inDoubt is set by a value that is neither a class nor an identifier, and mayCount if that has a number.
	inDoubt, mayCount bool
	mayHoldPositions  bool
}

// readFile reads a file that is neither an image nor a standard label.
func (t *textLabels) readFile(m loop.Member) {
	var value any
	switch {
	case wholeNumber.Match(m.Bytes):
		t.readScalar(stem(m.Ext), strings.TrimSpace(string(m.Bytes)))
	case strings.HasSuffix(m.Ext, "json") && json.Unmarshal(m.Bytes, &value) == nil:
		t.mayHoldPositions = t.hasPositions("", value)
		t.readValue(stem(m.Ext), value)
	case !utf8.Valid(m.Bytes) || hasCoordinates(string(m.Bytes)):
		t.mayHoldPositions = true
	default:
		t.readScalar(stem(m.Ext), strings.TrimSpace(string(m.Bytes)))
	}
}

// readFields reads the fields of boxes or keypoints that the camera does not move.
func (t *textLabels) readFields(objects objectFile, geometryKey string) {
	for _, object := range objects {
		for key, text := range object {
			var value any
			isStandard := key == geometryKey || key == "class" || key == "skeleton"
			if !isStandard && json.Unmarshal(text, &value) == nil {
				t.mayHoldPositions = t.mayHoldPositions || t.hasPositions(key, value)
				t.readValue(key, value)
			}
		}
	}

	// These fields leave the image together with their object.
	t.classes = nil
	t.mayCount = false
}

func (t *textLabels) readValue(key string, value any) {
	switch value := value.(type) {
	case nil:
	case []any: // such as the characters of a line, or the classes of all objects
		t.inDoubt = t.inDoubt || len(value) > 1
		for _, item := range value {
			t.readValue(key, item)
		}
	case map[string]any:
		t.inDoubt = t.inDoubt || namesMeasure(key)
		for _, key := range lists.SortedKeys(value) {
			t.readValue(key, value[key])
		}
	default:
		t.readScalar(key, fmt.Sprint(value))
	}
}

func (t *textLabels) readScalar(key, value string) {
	const maxClassWords = 4
	isName := len(strings.Fields(value)) <= maxClassWords && !strings.Contains(value, "\n")
	isFraction := strings.Contains(value, ".") && isNumber(value)
	isIdentifier := identifierWords.hasLastOf(key) && !namesMeasure(key)
	isClassID := isIdentifier && classWords.hasAnyOf(key)
	isClassKey := classWords.hasLastOf(key) && !identifierWords.hasAnyOf(key) && !namesMeasure(key)

	switch {
	case value == "":
	case (isClassKey || isClassID) && isName && !isFraction, t.isLevel(key, value):
		t.classes = append(t.classes, value)
		t.declaresClass = t.declaresClass || !slices.Contains(wordsOf(key), "label")
	case isIdentifier, key == "file_name":
	default:
		t.inDoubt = true
		t.mayCount = t.mayCount || numberWord.MatchString(value)
	}
}

// isLevel reports whether a value repeats the level of a factor that is a class. A number may equal one by chance, so
// its key must name the factor, or a text of one character.
func (t *textLabels) isLevel(key, value string) bool {
	isText := textWords.hasLastOf(key) && utf8.RuneCountInString(value) > 1
	if isText || measureWords.hasAnyOf(key) {
		return false
	}
	return slices.ContainsFunc(t.space.Factors, func(f loop.Factor) bool {
		isMeant := f.Name == key || textWords.hasLastOf(key) || !isNumber(value)
		return f.Level(value) >= 0 && isMeant && isClass(f)
	})
}

// hasPositions reports whether the JSON value of a key contains a number that may be a position, size or angle.
func (t *textLabels) hasPositions(key string, value any) bool {
	switch value := value.(type) {
	case float64:
		return !countOrNameKey.MatchString(key)
	case string:
		isCountOrName := wholeNumber.MatchString(value) && (countOrNameKey.MatchString(key) || classWords.hasLastOf(key))
		isTextOrID := identifierWords.hasAnyOf(key) || (textWords.hasLastOf(key) && isNumber(value))
		return hasCoordinates(value) && !isCountOrName && !isTextOrID && !t.isLevel(key, value)
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return t.hasPositions("", item) })
	case map[string]any:
		for key, item := range value {
			if t.hasPositions(key, item) {
				return true
			}
		}
	}
	return false
}

// hasCoordinates reports whether a text has several numbers, or only a number. One in a sentence is not a position.
func hasCoordinates(text string) bool {
	numbers := len(numberWord.FindAllStringIndex(text, 2))
	return numbers > 1 || (numbers == 1 && isNumber(strings.TrimSuffix(text, "px")))
}

// isNumber reports whether a text has digits, and no letters.
func isNumber(text string) bool {
	return strings.ContainsFunc(text, unicode.IsDigit) && !strings.ContainsFunc(text, unicode.IsLetter)
}

// stem returns a file's name without its extension. A name such as cls is its own stem.
func stem(name string) string {
	if dot := strings.LastIndexByte(name, '.'); dot > 0 {
		return name[:dot]
	}
	return name
}
