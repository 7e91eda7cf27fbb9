package folder

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"hone/internal/lists"
)

// Files resolves the file names in annotations. Annotations often refer to an image without its folder, with
// backslashes, or by its path on the machine on which it was labelled.
type Files struct {
	// byBase maps folded base names to paths. folders is the set of folded folder names.
	byBase  map[string][]string
	folders map[string]bool
}

// fold normalises case and Unicode, so that names that Windows and macOS treat as equal compare equal.
func fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// IndexOf indexes the paths of a folder's files.
func IndexOf(paths []string) Files {
	x := Files{byBase: map[string][]string{}, folders: map[string]bool{}}
	for _, file := range paths {
		base := fold(path.Base(file))
		x.folders[fold(path.Base(path.Dir(file)))] = true
		x.byBase[base] = append(x.byBase[base], file)
	}
	return x
}

// Find resolves a name that occurs in annotationFile. It returns the name itself if no file matches, and an error if
// several match equally well.
func (x Files) Find(name, annotationFile string) (string, error) {
	name = strings.ReplaceAll(name, `\`, "/")
	// The name may be percent-encoded. Decode it only if no file has it as it is.
	if unescaped, err := url.PathUnescape(name); err == nil && x.byBase[fold(path.Base(name))] == nil {
		name = unescaped
	}

	// An exact path wins, relative to the annotation file or to the top folder.
	candidates := x.byBase[fold(path.Base(name))]
	for _, exact := range []string{path.Join(path.Dir(annotationFile), name), path.Clean(name)} {
		if slices.Contains(candidates, exact) {
			return exact, nil
		}
	}

	// Prefer the candidates that share the longest path suffix with the name.
	parts := strings.Split(fold(path.Clean(name)), "/")
	var best []string
	bestShared := 0
	for _, file := range candidates {
		fileParts := strings.Split(fold(file), "/")
		depth := min(len(fileParts), len(parts))
		shared := 0
		for shared < depth && fileParts[len(fileParts)-1-shared] == parts[len(parts)-1-shared] {
			shared++
		}

		// valid/a.png does not match train/a.png if a folder named train exists.
		namesOtherFolder := shared < depth && x.folders[parts[len(parts)-1-shared]]
		if namesOtherFolder || shared < bestShared {
			continue
		}
		if shared > bestShared {
			best = nil
			bestShared = shared
		}
		best = append(best, file)
	}

	// Break ties by exact base name, then by being below the annotation file's folder, then by being in the folder that
	// the annotation file is named after (val2017 for instances_val2017.json).
	tieBreakers := []func(file string) bool{
		func(file string) bool { return path.Base(file) == path.Base(name) },
		func(file string) bool { return strings.HasPrefix(file, path.Dir(annotationFile)+"/") },
		func(file string) bool {
			return strings.Contains(fold(path.Base(annotationFile)), fold(path.Base(path.Dir(file)))+".")
		},
	}
	for _, preferred := range tieBreakers {
		if matches := lists.Filter(best, preferred); len(matches) > 0 {
			best = matches
		}
	}

	switch len(best) {
	case 0:
		return name, nil
	case 1:
		return best[0], nil
	}
	return "", Conflictf("%q may be %s or %s", name, best[0], best[1])
}
