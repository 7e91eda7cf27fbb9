package edit

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"hone/internal/lists"
)

// chained matches a value that is another assignment.
var chained = regexp.MustCompile(`^[\pL_][\pL\d_.]*[ \t]*=[^=]`)

// setPython replaces the expression that a key names.
func setPython(text, path string, newValue func(kind) any) (string, error) {
	m := readModule(text)
	value, err := m.find(path)
	if err != nil {
		return "", err
	}
	return m.replace(value, "", newValue)
}

// find returns the expression that a key names.
func (m *module) find(path string) (span, error) {
	keys := lists.Map(m.expressions, func(e expression) string { return e.key })
	index, rest, err := step(path, keys)
	if err != nil {
		return span{}, m.explainMissing(path)
	}

	found := m.expressions[index]
	switch {
	case chained.MatchString(found.of(m.text)):
		return span{}, errors.New("its statement assigns another name too: give it a line of its own")
	case found.isPartial && rest == "":
		return span{}, errors.New("it is only the end of an expression: name one of its arguments")
	}
	return m.descend(found.span, rest)
}

func (m *module) explainMissing(path string) error {
	var all, inScope []string
	for _, e := range m.expressions {
		name, isRepeated := strings.CutSuffix(e.key, "#1")
		if isRepeated && strings.HasPrefix(path+".", name+".") {
			return fmt.Errorf("the file has it several times, so it is unclear which value to replace: "+
				"write %s for the first", e.key)
		}

		if strings.Contains(e.key, "(") != strings.Contains(path, "(") {
			continue
		}
		all = append(all, e.key)
		if e.scope != "" && strings.HasPrefix(path, e.scope) {
			inScope = append(inScope, e.key)
		}
	}

	if len(inScope) > 0 {
		return noKey(path, inScope)
	}
	return noKey(path, all)
}

// set is the [language] of a key whose place is known.
func (k locatedKey) set(text, _ string, newValue func(kind) any) (string, error) {
	return pythonScanner(text).replace(k.place, "", newValue)
}

// locatePython finds all keys in the unedited text, because one edit may change the call or the number by which another
// names its place. It returns them from the last to the first, so that an edit moves none of the remaining ones.
func locatePython(text string, keys []key) ([]locatedKey, error) {
	m := readModule(text)
	located := make([]locatedKey, len(keys))
	for i, k := range keys {
		place, err := m.find(k.path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k.path, err)
		}
		located[i] = locatedKey{k, place}
	}

	lists.SortByDescending(located, func(k locatedKey) int { return k.place.from })
	for i := 1; i < len(located); i++ {
		if located[i].place.to > located[i-1].place.from {
			return nil, fmt.Errorf("%s and %s replace the same code: keep one", located[i].path, located[i-1].path)
		}
	}
	return located, nil
}
