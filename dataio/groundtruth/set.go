package groundtruth

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/text/unicode/norm"

	"hone/dataio/importing/folder"
	"hone/dataio/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
)

// Set is a set of labelled examples.
type Set struct {
	// Source says what was read, and what was left out.
	Source *realdata.Set
	// Dir is the folder to which the examples' files are relative.
	Dir      string
	Examples []Example
	// Classes has the classes by their numbers in the annotations. It is empty if they have none.
	Classes map[int]string
	// IsCOCO is set if the set comes from a COCO file. Only then do its examples have IDs.
	IsCOCO bool

	// byEnding lists the examples whose paths end with some folders and a name, with or without its extension.
	byEnding map[string][]int
}

// Example is a file with its class, or an image with its objects.
type Example struct {
	File, ID string
	Class    string
	Objects  []annotation.Object
}

// Supports returns the number of each class's examples.
func (s *Set) Supports() map[string]int64 {
	supports := map[string]int64{}
	for _, example := range s.Examples {
		supports[example.Class]++
	}
	return supports
}

// Path returns where an example's file is.
func (s *Set) Path(example int) string { return filepath.Join(s.Dir, s.Examples[example].File) }

// endings returns a path, and then the path without more and more of its first folders.
func endings(file string) []string {
	parts := strings.Split(path.Clean(norm.NFC.String(strings.ReplaceAll(file, `\`, "/"))), "/")
	return lists.Tabulate(len(parts), func(i int) string { return strings.Join(parts[i:], "/") })
}

func withoutExtension(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

func (s *Set) index() {
	s.byEnding = map[string][]int{}
	for i, example := range s.Examples {
		// An export joins the folders of a converted image to its name, and Ultralytics turns 007 into the number 7.
		names := append(endings(example.File), strings.ReplaceAll(example.File, "/", "_"))
		stems := lists.Map(names, withoutExtension)
		names = append(names, stems...)
		if fileType := folder.Type(example.File); fileType == "jpe" || fileType == "jfif" { // an export renames these
			names = append(names, lists.Map(stems, func(stem string) string { return stem + ".jpg" })...)
		}
		if stem := withoutExtension(path.Base(example.File)); stem != "" && strings.Trim(stem, "0123456789") == "" {
			last := len(stem) - 1
			names = append(names, strings.TrimLeft(stem[:last], "0")+stem[last:])
		}

		for name := range lists.Set(names) {
			s.byEnding[name] = append(s.byEnding[name], i)
		}
	}
}

// Find returns the example that a name refers to, or -1. Either the name or the example's path must be an end of the
// other: val/cat/7.png and 7.png both refer to cat/7.png, but dog/7.png does not.
func (s *Set) Find(name string) (int, error) {
	for i, ending := range endings(name) {
		found := s.byEnding[ending]
		isWholePath := func(e int) bool { return strings.Count(s.Examples[e].File, "/") == strings.Count(ending, "/") }
		if whole := lists.Filter(found, isWholePath); i > 0 || whole != nil {
			found = whole
		}

		if len(found) > 1 {
			paths := humanize.List(lists.Map(found[:2], s.Path))
			return -1, fmt.Errorf("%q is the name of several files (%s): write each path with its folders", name, paths)
		}
		if len(found) == 1 {
			return found[0], nil
		}
	}
	return -1, nil
}
