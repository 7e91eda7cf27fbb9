package spreadsheet

import (
	"regexp"
	"strings"
)

// python/src/hone/_utils/spreadsheet.py has the same rules. testdata/cells.json has the examples of both.
var (
	// signedValue matches a value with a sign, such as -10dB, +05:30, -2 m/s, -10..-5 or -1e-3. It has no bracket,
	// bar or exclamation mark, so it cannot call a function or a program, and it has no operator between numbers.
	signedValue = regexp.MustCompile(`^(?:[-+](?:(?:\.\.|\pL )[-+]|/\pL|[\pL\pN_ .,:%°])*|[-+][\d.]+[eE][-+]\d+)$`)
	// reference matches a sign before the name of a cell, such as +A1.
	reference = regexp.MustCompile(`^[-+] *[A-Za-z]{1,3}\d`)
)

// Escape prevents CSV injection: it prefixes an apostrophe to text that a spreadsheet would run as a formula. Headers
// need it as much as cells do. A formula that has apostrophes already gets a further one, so that [Unescape] can tell
// the two apart.
func Escape(text string) string {
	if isFormula(strings.TrimLeft(text, "'")) {
		return "'" + text
	}
	return text
}

// Unescape is the inverse of [Escape]. It leaves any other apostrophe, as in 'tis.
func Unescape(text string) string {
	if strings.HasPrefix(text, "'") && isFormula(strings.TrimLeft(text, "'")) {
		return text[1:]
	}
	return text
}

// UnescapeAll applies [Unescape] to the cells of a row, in place.
func UnescapeAll(cells []string) {
	for i, cell := range cells {
		cells[i] = Unescape(cell)
	}
}

func isFormula(text string) bool {
	if text == "" {
		return false
	}
	switch text[0] {
	case '-', '+':
		return !signedValue.MatchString(text) || reference.MatchString(text)
	case '=', '@', '\t', '\r':
		return true
	}
	return false
}
