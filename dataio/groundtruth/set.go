package groundtruth

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
)

// Set is a set of labelled examples.
type Set struct {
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

var (
	splitFolder = regexp.MustCompile(`(?i)(?:^|/)(train|val|test)(?:ing|id|idation)?\d*/`)
	// annotationFolders are no classes.
	annotationFolders = []string{"images", "labels", "annotations", "masks", "jpegimages"}
)

// OpenClasses reads a folder that has a folder for each class. It returns nil if dir has another layout.
func OpenClasses(dir string) (*Set, error) {
	set := &Set{Dir: dir}
	entries, _ := os.ReadDir(dir) // it may be a file
	for _, entry := range entries {
		class := entry.Name()
		info, err := os.Stat(filepath.Join(dir, class)) // follows links
		if err != nil || !info.IsDir() || strings.HasPrefix(class, ".") || class == "__MACOSX" {
			continue
		}
		if slices.Contains(annotationFolders, strings.ToLower(class)) {
			return nil, nil
		}

		files, err := folder.List(os.DirFS(filepath.Join(dir, class)))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", dir, err)
		}
		for _, file := range files {
			set.Examples = append(set.Examples, Example{File: path.Join(class, file), Class: class})
		}
	}

	isClass := func(e Example) bool { return !splitFolder.MatchString(e.Class + "/") }
	if !slices.ContainsFunc(set.Examples, isClass) {
		return nil, nil
	}
	set.index()
	return set, nil
}

// OfFiles returns a set without labels, in which [Set.Find] looks up some paths.
func OfFiles(paths []string) *Set {
	set := &Set{Examples: lists.Map(paths, func(file string) Example { return Example{File: file} })}
	set.index()
	return set
}

// Files lists the examples' files of any ground truth, or none if it cannot be read.
func Files(name string) (paths []string) {
	set, _ := OpenClasses(name)
	if set == nil {
		set, _ = OpenBoxes(name)
	}
	if set == nil {
		return nil
	}

	// A COCO file often names its images without their folder.
	index, _ := folder.Index(os.DirFS(set.Dir))
	for i, example := range set.Examples {
		if !set.IsCOCO {
			paths = append(paths, set.Path(i))
		} else if file, err := index.Find(example.File, ""); err == nil {
			paths = append(paths, filepath.Join(set.Dir, file))
		}
	}
	return paths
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
		names = append(names, lists.Map(names, withoutExtension)...)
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
