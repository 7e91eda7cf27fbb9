package inspect

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"

	"hone/loop"
)

// This file resolves the references of models to other files, such as textures. Authors' tools often write references
// that work only on their machine: absolute paths, backslashes, or the wrong letter case. Hone finds the intended file
// in the imported folder, and rewrites the reference in its plain form: the file's exact relative path, with slashes.

// Edit replaces the bytes of a file from From up to To with Text.
type Edit struct {
	From, To int64
	Text     string
}

// absolute matches the start of a path that is valid only on its author's machine: /, file:///, C:/ or file:///C:/.
var absolute = regexp.MustCompile(`^(?i:file:)?/+([A-Za-z]:)?/*|^[A-Za-z]:/*`)

// toSlash removes the quotes around a path, and separates its parts with slashes.
func toSlash(s string) string { return strings.ReplaceAll(strings.Trim(s, `"'`), `\`, "/") }

// locate resolves a reference that occurs in the file named from, and returns the referenced file's path or "". An
// absolute reference resolves to the file that shares the longest path suffix with it, searching from's directory and
// its ancestors. A suffix that is only a file name must be in from's directory.
func (f *file) locate(from, reference string) string {
	if !utf8.ValidString(reference) {
		reference, _ = charmap.Windows1252.NewDecoder().String(reference) // every byte decodes
	}

	reference = toSlash(reference)
	if !absolute.MatchString(reference) {
		return f.find(path.Join(path.Dir(from), reference))
	}

	// Try a/b/c.png, then b/c.png, then c.png.
	suffix := absolute.ReplaceAllString(reference, "")
	for len(suffix) < 1024 { // about the longest path of an asset; a longer reference is not searched for
		_, shorter, hasDirectory := strings.Cut(suffix, "/")
		if !hasDirectory {
			return f.find(path.Join(path.Dir(from), suffix))
		}

		for dir := path.Dir(from); ; dir = path.Dir(dir) {
			if name := f.find(path.Join(dir, suffix)); name != "" {
				return name
			}
			if dir == "." {
				break
			}
		}
		suffix = shorter
	}
	return ""
}

// fold normalises the differences between names that find ignores.
func fold(name string) string {
	return strings.Join(strings.Fields(strings.ToLower(norm.NFC.String(toSlash(name)))), " ")
}

// find returns the path of a regular file, or "". Where a part of name does not exist, it takes the only entry that
// differs from it just in letter case, Unicode form, spacing or quotes.
func (f *file) find(name string) (found string) {
	if !loop.ValidAssetPath(name) {
		return ""
	}

	for part := range strings.SplitSeq(name, "/") {
		if _, err := fs.Stat(f.folder, path.Join(found, part)); err != nil {
			entries, _ := fs.ReadDir(f.folder, cmp.Or(found, ".")) // an unreadable directory has no match
			entries = slices.DeleteFunc(entries, func(d fs.DirEntry) bool { return fold(d.Name()) != fold(part) })
			if len(entries) != 1 {
				return ""
			}
			part = entries[0].Name()
		}
		found = path.Join(found, part)
	}

	info, err := fs.Stat(f.folder, found)
	if err != nil || !info.Mode().IsRegular() || !loop.ValidAssetPath(found) {
		return ""
	}
	return found
}

// addReference records a reference that occurs in the file named from. It returns the referenced file's path, and the
// plain relative reference to it. If there is no such file, the path is empty, and the model is rejected after its
// other references have been collected.
func (f *file) addReference(from, reference string) (name, plain string) {
	name = f.locate(from, reference)
	switch {
	case name == "":
		f.referenceErr = cmp.Or(f.referenceErr,
			fmt.Errorf("%s refers to %.200q, which is missing or outside the imported folder: import a folder that contains both, or embed that file",
				from, reference))
	case name == f.name || slices.Contains(f.References, name): // already recorded
	case len(f.References) == loop.MaxAssetFiles-1: // the model itself is one of the asset's files
		f.referenceErr = fmt.Errorf("it refers to more than %d files", loop.MaxAssetFiles-1)
	default:
		f.References = append(f.References, name)
	}

	plain, _ = filepath.Rel(path.Dir(from), name) // both are relative to the folder
	return name, filepath.ToSlash(plain)
}

// isPlain reports whether a reference equals its plain form, so that any program can resolve it.
func isPlain(reference, plain string) bool { return strings.TrimPrefix(reference, "./") == plain }
