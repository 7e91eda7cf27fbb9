package tablefile

import (
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// rename renames columns according to the user's OLD=NEW pairs.
func (f *TableFile) rename(r ReadOptions) error {
	names := f.names()
	renamedTo := map[string]string{} // the former name of the column that has each new name
	for _, text := range r.Rename {
		at := strings.LastIndex(text, "=")
		from := strings.TrimSpace(text[:max(at, 0)])
		to := strings.TrimSpace(text[at+1:])
		if from == "" || to == "" {
			return invalid.Errorf("--rename", "%q is not OLD=NEW", text).WithRemedy("as in 'SNR (dB)=snr'")
		}

		name, err := resolveColumn("--rename", from, names)
		if err != nil && r.AllowMissingColumns {
			continue
		}
		if err != nil {
			return err
		}
		if other := renamedTo[to]; other != "" && r.RenameReplaces {
			return invalid.Errorf(f.Name, "both %q and %q are renamed to %q", other, name, to)
		}
		if other := f.Column(to); other != nil && other.Name != name && !r.RenameReplaces {
			return invalid.Errorf("--rename", "there is a column %q already", other.Name).
				WithRemedy("leave one of the two out with --ignore")
		}

		renamedTo[to] = name
		f.Columns[slices.Index(names, name)].Name = to
		if words := f.markerCounts[name]; words != nil {
			delete(f.markerCounts, name)
			f.markerCounts[to] = words
		}
	}

	if r.RenameReplaces {
		var kept []FileColumn
		for i, c := range f.Columns {
			if renamedTo[c.Name] == names[i] || spec.Alike(c.Name, lists.SortedKeys(renamedTo)) < 0 {
				kept = append(kept, c)
			}
		}
		f.Columns = kept
	}
	return nil
}

// resolveColumn resolves the column name given to a flag to its spelling in the table.
func resolveColumn(flag, name string, names []string) (string, error) {
	if slices.Contains(names, name) {
		return name, nil
	}
	if found, ok := findFolded(names, name); ok {
		return found, nil
	}
	return "", noColumnError(flag, name, names, names)
}

// findFolded returns the first of names that equals name, ignoring case.
func findFolded(names []string, name string) (string, bool) {
	return lists.First(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// noColumnError returns the error for a name that is not among names. The remedy lists shown, which has the same names
// in the form for display.
func noColumnError(flag, name string, names, shown []string) *loop.Error {
	err := invalid.Errorf(flag, "there is no column %q", name).WithRemedy("the columns are %s", joinNames(shown))
	if near := humanize.Nearest(name, names); near != "" {
		return err.WithRemedy("did you mean %q? The columns are %s", near, joinNames(shown))
	}
	return err
}
