package loop

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
)

// Settings are a campaign's generator parameters, such as fidelity: draft. Values are opaque strings that
// only the generator interprets.
type Settings map[string]string

// Choices maps each setting that a generator declares to its allowed values. An empty list allows any string.
type Choices map[string][]string

// Limits on the number of settings, on the choices that a generator lists for each, and on their size.
const (
	maxSettings     = 32
	maxSettingBytes = 1 << 10 // bytes of a value
	maxChoices      = 64
)

// String formats the settings as "fidelity=draft, steps=20".
func (s Settings) String() string {
	return strings.Join(lists.Map(lists.SortedKeys(s), func(name string) string { return name + "=" + s[name] }), ", ")
}

func (s Settings) validate() error {
	if len(s) > maxSettings {
		return invalid.TooMany("settings", len(s), "settings", maxSettings)
	}
	for _, name := range lists.SortedKeys(s) {
		if err := checkSetting("settings."+name, name, s[name]); err != nil {
			return err
		}
	}
	return nil
}

// checkSetting validates one setting's name and value. field is the path that an error names.
func checkSetting(field, name, value string) error {
	switch {
	case !sample.ValidName(name):
		return invalid.NotAName(field, name).WithRemedy(invalid.NameRule)
	case len(value) > maxSettingBytes || !utf8.ValidString(value):
		return invalid.Errorf(field, "a value of %d bytes", len(value)).
			WithRemedy("text of at most %d bytes", maxSettingBytes)
	}
	return nil
}

// Validate checks the names and sizes of the declared settings.
func (c Choices) Validate() error {
	if len(c) > maxSettings {
		return invalid.TooMany("settings", len(c), "settings", maxSettings)
	}

	for _, name := range lists.SortedKeys(c) {
		if len(c[name]) > maxChoices {
			return invalid.TooMany("settings."+name, len(c[name]), "values to choose from", maxChoices)
		}
		// Prepend an empty value, so that the name is checked even if the setting lists no values.
		for _, value := range append([]string{""}, c[name]...) {
			if err := checkSetting("settings."+name, name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// Have reports whether the choices allow every setting and value in s.
func (c Choices) Have(s Settings) bool {
	for name, value := range s {
		values, ok := c[name]
		if !ok || (len(values) > 0 && !slices.Contains(values, value)) {
			return false
		}
	}
	return true
}

// Allow is like Have, but returns an error that names the generator and the first unsupported setting.
func (c Choices) Allow(generator string, s Settings) *Error {
	if c.Have(s) { // avoids sorting the names when there is nothing to report
		return nil
	}

	for _, name := range lists.SortedKeys(s) {
		values, ok := c[name]
		field := "settings." + name
		switch {
		case !ok && len(c) == 0:
			return invalid.Errorf(field, "generator %q has no settings", generator).
				WithRemedy("remove it, or have the generator declare it")
		case !ok:
			return invalid.Errorf(field, "generator %q has no such setting", generator).
				WithRemedy("it has %s", strings.Join(lists.SortedKeys(c), ", "))
		case len(values) > 0 && !slices.Contains(values, s[name]):
			return invalid.Errorf(field, "generator %q does not know the value %q", generator, s[name]).
				WithRemedy("%s", oneOf(values))
		}
	}

	return nil
}

// oneOf formats at least one value as alternatives: "a, b or c".
func oneOf(values []string) string {
	if len(values) == 1 {
		return values[0]
	}
	return fmt.Sprintf("%s or %s", strings.Join(values[:len(values)-1], ", "), values[len(values)-1])
}
