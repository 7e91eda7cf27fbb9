package export

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/loop"
)

// textExtensions are the extensions of members that tables store as text, besides json.
var textExtensions = []string{"txt", "md", "html", "xml", "csv", "tsv", "yaml", "yml", "jsonl", "py", "sql"}

func extensionOf(member string) string { return member[strings.LastIndexByte(member, '.')+1:] }

// hasTextExtension reports whether a member's name declares text or JSON.
func hasTextExtension(member string) bool {
	return extensionOf(member) == "json" || slices.Contains(textExtensions, extensionOf(member))
}

// isValidText reports whether a member is UTF-8, and valid JSON if its name says so.
func isValidText(m loop.Member) bool {
	return utf8.Valid(m.Bytes) && (extensionOf(m.Ext) != "json" || json.Valid(m.Bytes))
}

// textMembers returns the members that a table stores as text or JSON: each member with a text extension, unless its
// content is not valid text in some sample.
func (e *Export) textMembers(members []string) []string {
	return lists.Filter(members, func(m string) bool {
		return hasTextExtension(m) && !slices.Contains(e.binaryMembers, m)
	})
}

// escape matches a JSON escape: a surrogate pair, a lone surrogate, or the start of any other.
var escape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\ud[89a-f]..|\\.`)

// withoutLoneSurrogates returns JSON with U+FFFD in place of each unpaired surrogate, which is left when a model's
// response is truncated within an emoji. It returns nil if there is none.
func withoutLoneSurrogates(text []byte) []byte {
	if !bytes.Contains(text, []byte(`\ud`)) && !bytes.Contains(text, []byte(`\uD`)) {
		return nil
	}

	repaired := escape.ReplaceAllFunc(text, func(m []byte) []byte {
		// Of escape's three alternatives, only a lone surrogate has this length. The other two are matched just to skip
		// them.
		if len(m) == len(`\ufffd`) {
			return []byte(`\ufffd`)
		}
		return m
	})
	if bytes.Equal(repaired, text) {
		return nil
	}
	return repaired
}

// noteSurrogate tells the user of the first sample with a lone surrogate.
func (e *Export) noteSurrogate(sample, member, consequence string) {
	if !e.notedSurrogate {
		e.progress.Note(
			"%s of sample %s has a lone surrogate, which is half of a character; later samples may, too. %s.",
			member, sample, consequence)
	}
	e.notedSurrogate = true
}
