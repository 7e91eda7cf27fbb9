package spreadsheet

import (
	"strconv"
	"strings"
)

// Escape prevents CSV injection: it prefixes an apostrophe to text that a spreadsheet would run as a formula. Headers
// need it as much as cells do.
func Escape(text string) string {
	if text == "" || !strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return text
	}
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return text
	}
	return "'" + text
}
