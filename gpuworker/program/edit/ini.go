package edit

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	iniSection = regexp.MustCompile(`^\s*\[([^\]]+)\]`)
	// iniKey matches a line up to its value. The groups are the indentation and the key.
	iniKey = regexp.MustCompile(`^([ \t]*)([^\s#;=:][^=:]*?)[ \t]*[=:][ \t]*`)
	// unsafeInINI matches what some reader of INI files would strip, interpolate, or take for another line or a comment.
	unsafeInINI = regexp.MustCompile(`^\s|\s$|[\r\n%]|\$\{|(^|\s)[#;]`)
)

func iniEntries(text string) (names []string, values []span) {
	section := ""
	keyIndent := -1 // that of the last key of the section
	from := 0
	for line := range strings.Lines(text) {
		content := strings.TrimRight(line, " \t\r\n")
		unindented := strings.TrimLeft(content, " \t")
		header := iniSection.FindStringSubmatch(content)
		key := iniKey.FindStringSubmatch(content)

		switch {
		case unindented == "", unindented[0] == '#', unindented[0] == ';':
		case keyIndent >= 0 && len(content)-len(unindented) > keyIndent: // the value continues
			values[len(values)-1].to = from + len(content)
		case header != nil:
			section = header[1] + "."
			keyIndent = -1
		case key != nil:
			names = append(names, section+key[2])
			values = append(values, span{from + len(key[0]), from + len(content)})
			keyIndent = len(key[1])
		}
		from += len(line)
	}
	return names, values
}

// setINI replaces the value of SECTION.KEY, or of a KEY before the first section.
func setINI(text, path string, newValue func(kind) any) (string, error) {
	names, values := iniEntries(text)
	index, rest, err := step(path, names)
	if err != nil || rest != "" {
		return "", noKey(path, names)
	}

	// A value has no type, so a level needs no conversion.
	old := values[index]
	value := newValue(otherKind)
	literal, isText := value.(string)
	if !isText {
		literal = jsonSyntax.format(value)
	}
	if unsafeInINI.MatchString(literal) {
		return "", fmt.Errorf("a reader of INI files would not take %q as text: rename that level", literal)
	}

	if quote := old.of(text); isText && len(quote) > 1 && quote[0] == '"' && quote[len(quote)-1] == '"' {
		literal = quoteJSON(literal)
	}
	return text[:old.from] + literal + text[old.to:], nil
}
