package edit

import (
	"errors"
	"regexp"
	"strings"

	"hone/internal/lists"
)

var (
	// assignment matches a statement up to its value: NAME = or NAME: TYPE =.
	assignment = regexp.MustCompile(`^([\pL_][\pL\d_]*)[ \t]*(:[^=\n]*)?=(?:[ \t]|\\\r?\n)*`)
	// compound matches the keywords that look like a name with a type, as in else: x = 1.
	compound   = regexp.MustCompile(`^(else|try|finally|except)$`)
	definition = regexp.MustCompile(`^(async\s+def|def|class)\s`)
	// chained matches a value that is another assignment.
	chained = regexp.MustCompile(`^[\pL_][\pL\d_.]*[ \t]*=[^=]`)
)

// setPython replaces the value of a top-level assignment, or an element of it if it is a literal.
func setPython(text, path string, newValue func(kind) any) (string, error) {
	s := scanner{text: text, syntax: pythonSyntax}
	var names []string
	var values []span
	var conditional []string // the names that indented statements outside functions and classes assign
	isTopLevel := true
	isInDefinition := false
	for i := 0; i < len(text); {
		statement, end := s.scanTo(i, ";\n")
		source := statement.of(text)
		if i == 0 || text[i-1] == '\n' {
			isTopLevel = !strings.HasPrefix(source, " ") && !strings.HasPrefix(source, "\t")
		}

		source = strings.TrimLeft(source, " \t")
		if isTopLevel && source != "" {
			isInDefinition = definition.MatchString(source)
		}

		match := assignment.FindStringSubmatch(source)
		switch {
		case match == nil, compound.MatchString(match[1]), strings.HasPrefix(source[len(match[0]):], "="):
		case isTopLevel:
			names = append(names, match[1])
			values = append(values, span{statement.to - len(source) + len(match[0]), statement.to})
		case !isInDefinition:
			conditional = append(conditional, match[1])
		}
		i = end + 1
	}

	index, rest, err := step(path, names)
	switch {
	case err != nil:
		return "", err
	case lists.Count(append(conditional, names...), func(name string) bool { return name == names[index] }) > 1:
		return "", errors.New("the file assigns it several times, so it is unclear which value to replace")
	case chained.MatchString(values[index].of(text)):
		return "", errors.New("its statement assigns another name too: give it a line of its own")
	}
	return s.replace(values[index], rest, newValue)
}
