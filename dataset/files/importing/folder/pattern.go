package folder

import (
	"fmt"
	"regexp"
	"strings"

	"hone/internal/lists"
)

// pattern matches paths by their end. As in a shell, its *, ?, [a-z] and [!a-z] match within a name. Parentheses around
// a wildcard capture. Each * takes as much as it can, from the left.
type pattern struct {
	*regexp.Regexp
	// shortest differs in that each * takes as little as it can.
	shortest *regexp.Regexp
}

var (
	capture     = regexp.MustCompile(`\([^()]*[*?\[][^()]*\)`)
	patternPart = regexp.MustCompile(capture.String() + `|\[[^\]]+\]|(?s:.)`)
)

// Captures reports whether a pattern takes a label from the names of files.
func Captures(text string) bool { return capture.MatchString(text) }

func compilePattern(text string) (pattern, error) {
	source := `(?s)(?:^|/)` + patternSource(strings.TrimPrefix(text, "./")) + `$`
	longest, err := regexp.Compile(source)
	if err != nil {
		return pattern{}, fmt.Errorf("%q is not a pattern of file names", text)
	}
	return pattern{longest, regexp.MustCompile("(?U)" + source)}, nil
}

func patternSource(text string) string {
	return patternPart.ReplaceAllStringFunc(text, func(part string) string {
		switch {
		case part == "*":
			return "[^/]*"
		case part == "?":
			return "[^/]"
		case len(part) > 1 && part[0] == '(':
			return "(" + patternSource(part[1:len(part)-1]) + ")"
		case len(part) > len("[!]") && (part[:2] == "[!" || part[:2] == "[^"):
			return "[^/-/" + part[2:] // after a range, a leading hyphen stays a hyphen
		case len(part) > 1 && part[0] == '[':
			return part
		}
		return regexp.QuoteMeta(part)
	})
}

// label returns what the pattern captures of a path that it matches. other differs if it can also capture that.
func (p pattern) label(file string) (label, other string) {
	longest := p.FindStringSubmatchIndex(file)
	shortest := p.shortest.FindStringSubmatchIndex(file)
	label = file[longest[2]:longest[3]]
	other = file[shortest[2]:shortest[3]]
	if other == label { // *_(*)_* finds either 1 of a_1_1_b, and also both
		other = file[shortest[2]:longest[3]]
	}
	return label, other
}

// Matching returns the paths that match a pattern.
func Matching(paths []string, text string) ([]string, error) {
	p, err := compilePattern(text)
	if err != nil {
		return nil, err
	}
	return lists.Filter(paths, p.MatchString), nil
}
