package groundtruth

import (
	"crypto/sha256"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Index finds the file that a trainer's results name. It returns a file's position in its list.
type Index struct {
	dir   string
	files []string
	// byEnding lists the files whose paths end with some folders and a name, with or without its extension.
	byEnding map[string][]int
}

// NewIndex indexes some paths, which are relative to dir.
func NewIndex(dir string, files []string) *Index {
	x := &Index{dir: dir, files: files, byEnding: map[string][]int{}}
	byNumber := map[string][]int{}
	for i, file := range files {
		// An export joins the folders of a converted image to its name.
		names := append(endings(file), joinedName(file))
		stems := lists.Map(names, withoutExtension)
		names = append(names, stems...)
		if fileType := folder.Type(file); fileType == "jpe" || fileType == "jfif" { // an export renames these
			names = append(names, lists.Map(stems, func(stem string) string { return stem + ".jpg" })...)
		}
		for name := range lists.Set(names) {
			x.byEnding[name] = append(x.byEnding[name], i)
		}

		if stem := withoutExtension(path.Base(file)); stem != "" && strings.Trim(stem, "0123456789") == "" {
			last := len(stem) - 1
			number := strings.TrimLeft(stem[:last], "0") + stem[last:] // Ultralytics turns 007 into 7
			byNumber[number] = append(byNumber[number], i)
		}
	}
	for number, found := range byNumber {
		x.addAlias(number, found...)
	}
	return x
}

// addAlias gives some files a further name, unless that is a file's own.
func (x *Index) addAlias(name string, files ...int) {
	if x.byEnding[name] == nil {
		x.byEnding[name] = files
	}
}

// endings returns a path, and then the path without more and more of its first folders.
func endings(file string) []string {
	parts := strings.Split(path.Clean(norm.NFC.String(strings.ReplaceAll(file, `\`, "/"))), "/")
	return lists.Tabulate(len(parts), func(i int) string { return strings.Join(parts[i:], "/") })
}

func withoutExtension(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

// WithoutType removes a name's extension, but leaves a number such as 0.5 as it is.
func WithoutType(name string) string {
	if extension := path.Ext(name); len(extension) < 2 || !unicode.IsLetter(rune(extension[1])) {
		return name
	}
	return withoutExtension(name)
}

// Find returns the file that a name refers to, or -1. Either the name or the file's path must be an end of the
// other: val/cat/7.png and 7.png both refer to cat/7.png, but dog/7.png does not.
func (x *Index) Find(name string) (int, error) {
	for i, ending := range endings(name) {
		found := x.byEnding[ending]
		isWholePath := func(file int) bool { return strings.Count(x.files[file], "/") == strings.Count(ending, "/") }
		if whole := lists.Filter(found, isWholePath); i > 0 || whole != nil {
			found = whole
		}

		if len(found) > 1 {
			paths := lists.Map(found[:2], func(file int) string { return filepath.Join(x.dir, x.files[file]) })
			return -1, fmt.Errorf("%q is the name of several files (%s): write each path with its folders",
				name, humanize.List(paths))
		}
		if len(found) == 1 {
			return found[0], nil
		}
	}
	return -1, nil
}

// FindImage is like Find for a file whose folder has no meaning. A model may have seen that file in another folder, or
// in another format.
func (x *Index) FindImage(name string) (int, error) {
	base := name[strings.LastIndexAny(name, `/\`)+1:]
	for _, form := range []string{name, base, WithoutType(base)} {
		if file, err := x.Find(form); file >= 0 || err != nil {
			return file, err
		}
	}
	return -1, nil
}

func joinedName(file string) string { return strings.ReplaceAll(file, "/", "_") }

func digestName(file string) string {
	return fmt.Sprintf("test-%.8x%s", sha256.Sum256([]byte(file)), path.Ext(file))
}

// FlatNames returns the names of some examples in one folder. A [Set] finds its examples by these names. Their stems
// differ even apart from case, because Ultralytics otherwise renames the results of one of the images.
func FlatNames(examples []realdata.Example) []string {
	withFolders := func(e realdata.Example) string {
		if e.Class != "" { // its folder would give the class away
			return digestName(e.Image)
		}
		return joinedName(e.Image)
	}
	areDistinct := func(names []string) bool {
		stems := lists.Map(names, func(name string) string { return cases.Fold().String(norm.NFC.String(folder.Stem(name))) })
		return len(lists.Set(stems)) == len(names)
	}

	if names := lists.Map(examples, func(e realdata.Example) string { return path.Base(e.Image) }); areDistinct(names) {
		return names
	}
	if names := lists.Map(examples, withFolders); areDistinct(names) {
		return names
	}
	return lists.Map(examples, func(e realdata.Example) string { return digestName(e.Image) })
}

// addFlatNames adds the names that [FlatNames] may give to the examples of the index.
func (x *Index) addFlatNames(examples []realdata.Example) {
	for i, example := range examples {
		for _, name := range []string{norm.NFC.String(joinedName(example.Image)), digestName(example.Image)} {
			x.addAlias(name, i)
			x.addAlias(withoutExtension(name), i)
		}
	}
}
