package export

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/loop"
)

// textExtensions are the extensions of members that tables store as text, besides json.
var textExtensions = []string{"txt", "md", "html", "xml", "csv", "tsv", "yaml", "yml", "jsonl", "py", "sql"}

func extensionOf(member string) string { return member[strings.LastIndexByte(member, '.')+1:] }

// namesText reports whether a member's name declares text or JSON.
func namesText(member string) bool {
	return extensionOf(member) == "json" || slices.Contains(textExtensions, extensionOf(member))
}

// holdsText reports whether a member is UTF-8, and valid JSON if its name says so.
func holdsText(m loop.Member) bool {
	return utf8.Valid(m.Bytes) && (extensionOf(m.Ext) != "json" || json.Valid(m.Bytes))
}

// textMembers returns those of members that a table stores as text or JSON: all whose names declare it, unless some
// sample's contents are not.
func (e *Export) textMembers(members []string) (text []string) {
	for _, m := range members {
		if namesText(m) && !slices.Contains(e.notText, m) {
			text = append(text, m)
		}
	}
	return text
}
