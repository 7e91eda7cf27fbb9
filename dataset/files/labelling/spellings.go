package labelling

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"hone/internal/spreadsheet"
)

// Labellers edit the exported table in a spreadsheet, which may alter the names of examples and classes. AsText
// protects a name on the way out, and spellings recognises it on the way back.

// convertible matches what a spreadsheet would take for a name, or convert to a number, a date, a time or a boolean:
// a text that starts with an apostrophe, a space, or a sign without a digit; or whose only letters are an exponent's e,
// am or pm, true or false, or a month. \PL is any character but a letter.
var convertible = regexp.MustCompile(
	`(?i)^['\s]|^[-+]\D|^\PL*(e|[ap]m|true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\pL{0,6})?\PL*$`)

// AsText is [spreadsheet.Escape] for a table that people edit. It also prefixes an apostrophe to a name that a
// spreadsheet would convert.
func AsText(name string) string {
	if convertible.MatchString(name) {
		return "'" + name
	}
	return spreadsheet.Escape(name)
}

// asRead returns an exported name as the reader of tables gives it, which unescapes only formulas.
func asRead(name string) string { return spreadsheet.Unescape(AsText(name)) }

// nameOf is the inverse of asRead, for a name that no list has.
func nameOf(text string) string {
	if name, isEscaped := strings.CutPrefix(text, "'"); isEscaped && name != "" && asRead(name) == text {
		return name
	}
	return text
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
		s[strings.TrimSpace(asRead(name))] = name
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
