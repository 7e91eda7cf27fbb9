package realdata

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/activity"
	"hone/internal/lists"
	"hone/internal/usertext"
)

var (
	// labelFolder matches the folders that have the labels of the images beside them.
	labelFolder = regexp.MustCompile(`(?i)^(labels|annotations|label_2)$`)
	// indexFolder matches the end of a path to such a folder, or to Pascal VOC's lists of images.
	indexFolder = regexp.MustCompile(`(?i)/(annotations|labels|imagesets(/[^/]+)?)$`)
)

// mayHaveLabels reports whether a file has a type in which tools save labels, and is no documentation or list of classes.
func mayHaveLabels(file string) bool {
	hasLabelType := hasType(file, "txt", "xml", "json", "jsonl", "ndjson", "csv", "tsv")
	return hasLabelType && !isDocumentation(file) && !folder.IsClassList(file)
}

func isDocumentation(file string) bool {
	name, _, _ := strings.Cut(strings.ToLower(path.Base(file)), ".")
	return name == "readme" || name == "license" || name == "licence"
}

// surroundings opens the files in a folder and, unlike other file systems, those whose paths begin with "..".
type surroundings struct {
	dir string
	// inner, if set, opens the files in the folder.
	inner fs.FS
}

func (s surroundings) Open(name string) (fs.File, error) {
	activity.CountFile()
	if s.inner != nil && filepath.IsLocal(name) {
		return s.inner.Open(name)
	}
	return os.Open(filepath.Join(s.dir, name))
}

// listFiles sets the folder and its files.
func (s *Set) listFiles(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return errors.Unwrap(err) // the caller names the path
	}
	absolute, err := filepath.Abs(name)
	if err != nil {
		return err
	}

	s.Dir = name
	s.absDir = absolute
	if !info.IsDir() {
		s.absDir = indexFolder.ReplaceAllString(filepath.Dir(absolute), "")
		s.named = strings.TrimPrefix(absolute[len(s.absDir):], "/")
		s.Dir = filepath.Join(name, strings.Repeat("../", 1+strings.Count(s.named, "/")))
	}
	s.Files = surroundings{s.Dir, s.options.Files}

	if s.named == "" || mayHaveLabels(s.named) || hasType(s.named, "yaml", "yml") {
		s.all, err = s.list(".", nil)
	}
	if s.named != "" { // its folder may have anything else, also what cannot be listed
		s.all = lists.AppendUnique(s.all, s.named)
		return nil
	}
	return err
}

// list returns the files below a folder. links has the linked folders that lead to it, so that a cycle ends.
func (s *Set) list(dir string, links []fs.FileInfo) (files []string, _ error) {
	info, err := os.Stat(s.Path(dir))
	if err != nil || slices.ContainsFunc(links, func(link fs.FileInfo) bool { return os.SameFile(link, info) }) {
		return nil, err
	}

	err = folder.Walk(surroundings{dir: s.Path(dir)}, func(file string) error {
		file = path.Join(dir, file)
		mayBeLink := s.options.Files == nil && !imagefile.HasExtension(path.Ext(file)) && !mayHaveLabels(file)
		if !mayBeLink || !s.isFolder(file) {
			files = append(files, file)
			return nil
		}

		linked, err := s.list(file, append(slices.Clip(links), info))
		files = append(files, linked...)
		return err
	})
	return files, err
}

func (s *Set) isFolder(name string) bool {
	info, err := os.Stat(s.Path(name))
	return err == nil && info.IsDir()
}

// entriesOf returns the paths of the visible files and folders in a folder, or none if it cannot be listed.
func (s *Set) entriesOf(dir string) (paths []string) {
	entries, _ := os.ReadDir(s.Path(dir))
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), ".") {
			paths = append(paths, path.Join(dir, entry.Name()))
		}
	}
	return paths
}

// classListsIn returns the lists of classes in a folder outside the set's, where other YAML files may be unrelated.
func (s *Set) classListsIn(dir string) []string {
	return lists.Filter(s.entriesOf(dir), func(file string) bool {
		stem := strings.ToLower(folder.Stem(file))
		isUnrelated := hasType(file, "yaml", "yml") && stem != "data" && stem != "dataset"
		return folder.IsClassList(file) && !isUnrelated
	})
}

// outerLists returns the lists of classes above the folder, which may be one split of a dataset, the nearest first.
func (s *Set) outerLists() [][]string {
	return [][]string{s.classListsIn(".."), s.classListsIn("../..")}
}

// labelsBeside returns the files outside the folder in which the standard layouts keep its labels:
//
//	train/images              train/labels/*, train/annotations.json
//	images/train              labels/train/*
//	val2017, images/val2017   annotations/instances_val2017.json, val2017.json
func (s *Set) labelsBeside() (files []string) {
	name := filepath.Base(s.absDir)
	isImageFolder := folder.IsImageFolder(name)
	isInImageFolder := !isImageFolder && folder.IsImageFolder(filepath.Base(filepath.Dir(s.absDir)))
	root := ".."
	subfolder := ""
	if isInImageFolder {
		root = "../.."
		subfolder = name
	}

	neighbours := s.entriesOf(root)
	for _, dir := range lists.Filter(neighbours, func(dir string) bool { return labelFolder.MatchString(path.Base(dir)) }) {
		if isImageFolder || isInImageFolder {
			parallel, _ := s.list(path.Join(dir, subfolder), nil) // it may not exist
			files = slices.Concat(files, parallel, s.classListsIn(dir), lists.Filter(neighbours, folder.IsClassList))
		}
		if !isImageFolder {
			neighbours = append(neighbours, s.entriesOf(dir)...)
		}
	}

	for _, file := range neighbours {
		if (isImageFolder || isNamedAfter(file, name)) && s.labelsManyImages(file) {
			files = append(files, file)
		}
	}
	return lists.Filter(lists.SortedKeys(lists.Set(files)), func(file string) bool {
		return !imagefile.HasExtension(file) && (s.options.Files == nil || s.isWithin(root, file))
	})
}

// isWithin reports whether no link leads a file out of a folder.
func (s *Set) isWithin(dir, file string) bool {
	f, err := os.OpenInRoot(s.Path(dir), strings.TrimPrefix(file, dir+"/"))
	return err == nil && f.Close() == nil
}

// isNamedAfter reports whether a folder's name is a word of a file's, or is valid where that is val.
func isNamedAfter(file, dir string) bool {
	words := func(name string) string {
		return " " + strings.NewReplacer("_", " ", "-", " ", ".", " ").Replace(strings.ToLower(name)) + " "
	}
	split := splitOfLabelFile(file)
	isSameSplit := split != "" && roleOf(split) == roleOf(dir) && !strings.ContainsAny(dir, "0123456789")
	return isSameSplit || strings.Contains(words(folder.Stem(file)), words(dir))
}

var imageName = regexp.MustCompile(`(?i)\.(` + strings.Join(imagefile.Extensions, "|") + `)\b`)

// labelsManyImages reports whether a file is one of COCO or CVAT, or a table that names images.
func (s *Set) labelsManyImages(file string) bool {
	if !hasType(file, "json", "jsonl", "csv", "tsv", "xml") {
		return false
	}
	f, err := s.Files.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	if hasType(file, "json") {
		return folder.IsCOCO(f)
	}

	head, _ := io.ReadAll(usertext.Unchecked(io.LimitReader(f, 16<<10))) // a folder has no content
	if hasType(file, "xml") {
		return bytes.Contains(head, []byte("<annotations"))
	}
	return imageName.Match(head)
}
