package spacedraft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"hone/api/spec"
	"hone/dataset/files/findings"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Draft is a space inferred from a table of evaluations.
type Draft struct {
	Name string
	// From and DeploymentFile are the file names as the user gave them; DeploymentFile may be empty.
	From, DeploymentFile string
	// Rows are the evaluation rows. DeploymentRows are rows from deployment with the same coding, or nil if there is no
	// such file.
	Rows, DeploymentRows *evidence.Rows
	// Columns has the source column of each factor. LeftOut lists the columns that did not become factors.
	Columns []string
	LeftOut []findings.LeftOut
	// Warnings are written above the factors.
	Warnings []string
	// Dependence allows a factor's shares to be conditional on another factor.
	Dependence bool
}

// maxLevels is the largest number of levels per factor that a user can reasonably review.
const maxLevels = 500

// Unsuitable returns the reason why a column should not become a factor even though its values can be grouped into
// levels, or "" if it is suitable. columnType is an SQL type.
func Unsuitable(columnType string, f *loop.Factor) string {
	if len(f.Levels) > maxLevels {
		return fmt.Sprintf("%d levels; group them first", len(f.Levels))
	}
	if strings.HasPrefix(columnType, "TIMESTAMP") || columnType == "DATE" {
		return "a timestamp is not a condition that can be varied"
	}
	if evidence.Reserved(plainName(f.Name)) {
		return "every table of outcomes has a column of that name; rename it if it is a condition"
	}
	return ""
}

// validateNames checks a factor name and a level name by validating a minimal space that uses them.
func validateNames(factor string, level loop.Level) error {
	level.Target = 1 // the only level has the whole share
	s := loop.Space{
		Name:    "probe",
		Factors: []loop.Factor{{Name: factor, Kind: space.Categorical, Levels: []loop.Level{level}}},
	}
	return s.Validate()
}

// NameOf derives a space name from a file name.
func NameOf(path string) string {
	base, _, _ := strings.Cut(filepath.Base(path), ".")
	name := strings.Trim(hyphenateInvalid(base), "-_")
	name = name[:min(len(name), 63)] // the longest valid name
	if !sample.ValidName(name) {
		return "space"
	}
	return name
}

// plainName strips the characters that factor names cannot contain: "SNR (dB)" becomes SNR_dB. [spec.FactorOf] still
// matches the column to the factor.
func plainName(column string) string {
	words := strings.FieldsFunc(spec.Plain(column), func(r rune) bool {
		return !isNameRune(r) || strings.ContainsRune("_.-", r)
	})
	return strings.Join(words, "_")
}

// factorName derives a valid, unique factor name from a column name. taken has the names so far, in lower case, and
// gets the new one.
func factorName(column string, taken map[string]bool) string {
	name := plainName(column)
	if name == "" || (name[0] >= '0' && name[0] <= '9') {
		name = strings.TrimSuffix("factor_"+name, "_")
	}

	name = name[:min(len(name), 50)] // leaves room for the suffixes below

	// The name may still be reserved. "a" is any valid level name, so that only the factor's name can fail.
	if validateNames(name, loop.Level{Name: "a"}) != nil {
		name += "_value"
	}

	unique := name
	for n := 2; taken[strings.ToLower(unique)]; n++ {
		unique = fmt.Sprintf("%s_%d", name, n)
	}
	taken[strings.ToLower(unique)] = true
	return unique
}

// levelNames derives valid, unique level names from a column's values.
func levelNames(f *loop.Factor) []string {
	names := make([]string, len(f.Levels))
	taken := make(map[string]bool)
	for l, level := range f.Levels {
		name := strings.TrimSpace(humanize.Printable(strings.ToValidUTF8(level.Name, "?")))
		name = cmp.Or(humanize.Clip(name, 120), "blank")
		if validateNames("a", loop.Level{Name: name}) != nil { // a reserved name, such as absent
			name += " value"
		}

		unique := name
		for n := 2; taken[unique]; n++ {
			unique = fmt.Sprintf("%s %d", name, n)
		}
		taken[unique] = true
		names[l] = unique
	}

	return names
}

// Document returns the space as YAML, after checking that it parses.
func (d *Draft) Document() (string, error) {
	w := &writer{
		Draft:    d,
		inferred: d.Rows.Draft(),
		names:    make([]string, len(d.Columns)),
		levels:   make([][]string, len(d.Columns)),
	}

	taken := make(map[string]bool)
	for f, column := range d.Columns {
		w.names[f] = factorName(column, taken)
		w.levels[f] = levelNames(&d.Rows.Space.Factors[f])
	}

	// w.tree says on which other factor each factor's shares depend, and is all nil if the factors are independent.
	// With Dependence, it is fitted to the deployment rows, or else to the evaluation rows, and also decides the order
	// of the factors.
	w.order = w.inferred.Order
	w.dependences = make([]*evidence.Dependence, len(d.Columns))
	if d.Dependence {
		w.dependences, w.order = cmp.Or(d.DeploymentRows, d.Rows).Tree(&w.inferred)
	}

	w.write()
	text := w.String()
	if _, err := spec.ParseSpace([]byte(text)); err != nil {
		return "", fmt.Errorf("the drafted space does not parse: %w", err)
	}
	return text, nil
}

// hyphenateInvalid replaces each character that a name cannot contain with a hyphen.
func hyphenateInvalid(text string) string {
	return strings.Map(func(r rune) rune {
		if isNameRune(r) {
			return r
		}
		return '-'
	}, text)
}

// isNameRune reports whether r may follow the first letter of a name.
func isNameRune(r rune) bool { return sample.ValidName("a" + string(r)) }
