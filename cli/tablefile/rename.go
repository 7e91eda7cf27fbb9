//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
)

// rename renames columns according to the user's OLD=NEW pairs.
func (f *TableFile) rename(pairs []string, ignoreUnknown bool) error {
	names := f.names()
	for _, text := range pairs {
		at := strings.LastIndex(text, "=")
		from, to := strings.TrimSpace(text[:max(at, 0)]), strings.TrimSpace(text[at+1:])
		if from == "" || to == "" {
			return invalid.Errorf("--rename", "%q is not OLD=NEW", text).WithRemedy("as in 'SNR (dB)=snr'")
		}
		name, err := resolveColumn("--rename", from, names)
		if err != nil && ignoreUnknown {
			continue
		}
		if err != nil {
			return err
		}
		if other := f.Column(to); other != nil && other.Name != name {
			return invalid.Errorf("--rename", "there is a column %q already", other.Name).
				WithRemedy("leave one of the two out with --ignore")
		}
		f.Columns[slices.Index(names, name)].Name = to
		if words := f.markerCounts[name]; words != nil {
			delete(f.markerCounts, name)
			f.markerCounts[to] = words
		}
	}
	return nil
}

// resolveColumn resolves the column name given to a flag to its spelling in the table.
func resolveColumn(flag, name string, names []string) (string, error) {
	for _, same := range []func(string) bool{func(n string) bool { return n == name }, func(n string) bool { return strings.EqualFold(n, name) }} {
		if i := slices.IndexFunc(names, same); i >= 0 {
			return names[i], nil
		}
	}
	return "", noColumnError(flag, name, names, names)
}

// noColumnError returns the error for a name that is not among names. The remedy lists shown, which has the same names
// in the form for display.
func noColumnError(flag, name string, names, shown []string) *loop.Error {
	err := invalid.Errorf(flag, "there is no column %q", name).WithRemedy("the columns are %s", joinNames(shown))
	if near := humanize.Nearest(name, names); near != "" {
		err.Remedy = fmt.Sprintf("did you mean %q? The columns are %s", near, joinNames(shown))
	}
	return err
}
