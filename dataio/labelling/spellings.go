package labelling

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Labellers edit the exported table in a spreadsheet, which may alter the names of examples and classes. AsText
// protects a name on the way out, and spellings recognises it on the way back.

// convertible matches what a spreadsheet would run as a formula, or convert to a number, a date, a time or a boolean:
// a text that starts with one of -=+@' or a space, or whose only letters are an exponent's e, am or pm, true or false,
// or a month. \PL is any character but a letter.
var convertible = regexp.MustCompile(
	`(?i)^[-=+@'\s]|^\PL*(e|[ap]m|true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\pL{0,6})?\PL*$`)

// AsText prefixes an apostrophe to a name that a spreadsheet would not keep as it is.
func AsText(name string) string {
	if convertible.MatchString(name) {
		return "'" + name
	}
	return name
}

// spellings maps the texts that may stand for a name in a table to that name, or to "" if they are ambiguous.
type spellings map[string]string

func spellingsOf(names []string) spellings {
	s := spellings{}
	for _, name := range names {
		key := normalised(name)
		_, isTaken := s[key]
		s[key] = name
		if isTaken {
			s[key] = ""
		}
	}

	// Later entries replace earlier ones. A name as it is takes precedence over a normalised name, and a name as
	// exported takes precedence over both: if the names are 7 and '7, the text '7 is the exported form of 7.
	for _, name := range names {
		s[name] = name
	}
	for _, name := range names {
		s[strings.TrimSpace(AsText(name))] = name
	}
	return s
}

// find returns the name for a text, or "".
func (s spellings) find(text string) string {
	if name := s[text]; name != "" {
		return name
	}
	return s[normalised(text)]
}

// normalised undoes what spreadsheets and editors change: the spaces around a text, its Unicode form, and the format of
// a number, as in 007 or 1.0.
func normalised(text string) string {
	text = norm.NFC.String(strings.TrimSpace(text))

	// Spreadsheets keep 15 digits, so a longer number may have lost some, and is not normalised. ",0" is a zero
	// fraction with a decimal comma.
	if number, err := strconv.ParseFloat(strings.TrimSuffix(text, ",0"), 64); err == nil && number < 1e15 {
		return fmt.Sprint(number)
	}
	return text
}
