package checks

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/lists"
)

// foldersOf returns the folders in which the names of a set's examples may be paths.
func (k *Checker) foldersOf(set string, names []string) []string {
	if truth := k.Script.OwnGroundTruth(set); truth != "" && hasAll(truth, names) {
		return []string{truth}
	}

	validation := filepath.Clean(k.Script.Validation)
	folders := append(lists.Filter(k.folders, func(dir string) bool { return dir != validation }), ".")
	if validation == "." || !hasAll(validation, names) {
		return folders
	}

	// Splits often number their images alike, so nut/0.png under real/val may be another image than the tested one.
	hasOtherImages := func(dir string) bool {
		differs := func(name string) bool { return len(namedImages(name, []string{validation, dir})) > 1 }
		return dir != validation && hasAll(dir, names) && slices.ContainsFunc(names, differs)
	}
	if !strings.HasPrefix(set, "val") && slices.ContainsFunc(otherSplits(validation), hasOtherImages) {
		return folders
	}
	return append(folders, validation)
}

// otherSplits returns the paths that differ from a folder's in at most one element, such as real/test/images for
// real/val/images.
func otherSplits(dir string) (paths []string) {
	elements := strings.Split(dir, "/")
	for i := range elements {
		pattern := slices.Clone(elements)
		pattern[i] = "*"
		matches, _ := filepath.Glob(strings.Join(pattern, "/")) // a malformed pattern matches nothing
		paths = append(paths, matches...)
	}
	return paths
}

// hasAll reports whether a folder has a file for each of the names.
func hasAll(dir string, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return len(namedFiles(name, dir)) == 0 })
}

// namedFiles returns the files of a folder that an example's name may stand for.
func namedFiles(name, dir string) []string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(dir, name)
	}
	return lists.Filter([]string{name, name + ".png", name + ".jpg"}, func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	})
}

// namedImages returns the different images that an example's name may stand for in some folders.
func namedImages(name string, folders []string) contents {
	found := contents{}
	for _, dir := range folders {
		for _, path := range namedFiles(name, dir) {
			if digest, isImage := fingerprintOfFile(path); isImage {
				found[digest] = path
			}
		}
	}
	return found
}

// addNamedFiles adds the images that examples' names stand for. It skips a name that fits different images, as 1.png
// often does.
func (c contents) addNamedFiles(names, folders []string) {
	for _, name := range names {
		if found := namedImages(name, folders); len(found) == 1 {
			maps.Copy(c, found)
		}
	}
}
