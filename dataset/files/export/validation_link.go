package export

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// This file creates val. It is a link to the user's folder, unless a trainer would then find other examples than were
// read. In that case, it has a link to each file, because many readers do not follow a link to a folder.
// validation_copy.go then points the links at copies.

// linkValidation creates val in the layout of the user's validation data, if there are any.
func (f *Folder) linkValidation() error {
	set := f.real
	switch {
	case f.Validation == "":
		return nil
	case f.reducedCOCO() != "":
		return f.writeReducedCOCO()
	case f.Format != imageFolder, set.Dir != f.Validation:
	case set.Format == realdata.FormatClassFolders && (set.Split != "" || set.ClassRoot() != "."):
		return f.linkFiles(set.ClassRoot(), f.splitFiles(), withUsualExtension)
	case set.Split != "":
		root := set.SplitRoot()
		isOutside := func(file string) bool { return !strings.HasPrefix(file, root+"/") }
		if slices.ContainsFunc(slices.Concat(set.LabelFiles, set.UnreadLabels()), isOutside) {
			root = "."
		}
		return f.linkFiles(root, f.splitFiles(), path.Clean)
	}
	return os.Symlink(f.Validation, filepath.Join(f.Dir, validationDir))
}

// splitFiles returns the files of the split, without the images that were left out.
func (f *Folder) splitFiles() []string {
	isUnused := lists.Set(f.real.Unused())
	return lists.Filter(f.real.Paths, func(file string) bool {
		return f.real.Examples == nil || !isUnused[file] || !imagefile.HasExtension(file)
	})
}

// linkFiles links those of some files that are below root into val. rename returns the path there, or "" to skip one.
func (f *Folder) linkFiles(root string, files []string, rename func(string) string) error {
	for _, file := range files {
		name, isBelow := strings.CutPrefix(file, root+"/")
		name = rename(name)
		if name == "" || !filepath.IsLocal(file) || (!isBelow && root != ".") {
			continue
		}

		link := filepath.Join(f.Dir, validationDir, name)
		if err := os.MkdirAll(filepath.Dir(link), 0o777); err != nil {
			return err
		}
		if err := os.Symlink(f.real.Path(file), link); err != nil {
			return fmt.Errorf("link the validation data: %w", err)
		}
	}
	return nil
}

// linkClassFolders creates val with a folder for each class. spelled has the class of each of the user's folders.
func (f *Folder) linkClassFolders(classes, folders, spelled []string) error {
	root := f.real.ClassRoot()
	isUsersFolder := slices.Equal(folders, classes)
	if isUsersFolder && hasOnlyExamples(f.real, root, classes) {
		return os.Symlink(f.real.Path(root), filepath.Join(f.Dir, validationDir))
	}

	for _, class := range classes {
		if err := os.MkdirAll(filepath.Join(f.Dir, validationDir, class), 0o777); err != nil {
			return err
		}
	}

	exists := lists.Set(f.real.Paths)
	return f.linkFiles(root, f.splitFiles(), func(file string) string {
		switch usual := withUsualExtension(file); {
		case usual == file:
		case exists[path.Join(root, usual)]:
			file += ".jpg"
		default:
			file = usual
		}

		dir, name, isInFolder := strings.Cut(file, "/")
		if !isInFolder {
			return file
		}
		if i := slices.Index(folders, dir); i >= 0 {
			return path.Join(spelled[i], name)
		}
		return ""
	})
}

// hasOnlyExamples reports whether a reader of class folders finds exactly the classes and the set's examples below root.
// Unlike Hone, it takes hidden files and folders too.
func hasOnlyExamples(set *realdata.Set, root string, classes []string) bool {
	isExample := lists.Set(lists.Map(set.Examples, func(e realdata.Example) string { return e.Image }))
	isExact := true
	found := 0
	err := fs.WalkDir(os.DirFS(set.Path(root)), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil, file == ".":
		case entry.IsDir():
			isExact = isExact && (path.Dir(file) != "." || slices.Contains(classes, file))
		case isExample[path.Join(root, file)] && withUsualExtension(file) == file:
			found++
		case imagefile.HasExtension(path.Ext(file)):
			isExact = false
		}
		return err
	})
	return err == nil && isExact && found == len(set.Examples)
}

// reducedCOCO returns the user's COCO file if val has a copy of it without the images that were left out, or else "".
func (f *Folder) reducedCOCO() string {
	set := f.real
	needsCopy := f.Format == "coco" && set.Format == folder.FormatCOCO && set.ListsOthers
	if needsCopy && set.Dir == f.Validation && len(set.LabelFiles) == 1 && filepath.IsLocal(set.LabelFiles[0]) {
		return set.LabelFiles[0]
	}
	return ""
}

// writeReducedCOCO creates val with that copy, which keeps all IDs.
func (f *Folder) writeReducedCOCO() error {
	file := f.reducedCOCO()
	idOf := func(entry []byte, key string) string {
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(entry, &fields) // it has been read before
		return groundtruth.ID(fields[key])
	}
	isKept := lists.Set(lists.Map(f.real.Examples, func(e realdata.Example) string { return idOf(e.Label, "id") }))

	var document map[string]json.RawMessage
	text, err := folder.ReadText(f.real.Files, file)
	if err := cmp.Or(err, json.Unmarshal([]byte(text), &document)); err != nil {
		return fmt.Errorf("%s: %w", f.real.Path(file), err)
	}
	for list, key := range map[string]string{"images": "id", "annotations": "image_id"} {
		var entries []json.RawMessage
		_ = json.Unmarshal(document[list], &entries) // it has been read before
		entries = slices.DeleteFunc(entries, func(entry json.RawMessage) bool { return !isKept[idOf(entry, key)] })
		document[list], _ = json.Marshal(entries) // valid JSON always encodes
	}
	content, _ := json.Marshal(document)

	// The folders of the other splits stay, because a command may test on one.
	root := f.real.SplitRoot()
	others := lists.Filter(f.real.Unused(), func(name string) bool { return root != "." && !strings.HasPrefix(name, root+"/") })
	files := missingFrom([]string{file}, sortedUnion(f.splitFiles(), others))
	if err := f.linkFiles(".", files, path.Clean); err != nil {
		return err
	}
	reduced := filepath.Join(f.Dir, validationDir, file)
	if err := os.MkdirAll(filepath.Dir(reduced), 0o777); err != nil {
		return err
	}
	return writeAtomic(reduced, content)
}
