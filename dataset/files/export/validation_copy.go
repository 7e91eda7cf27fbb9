package export

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hone/dataset/files/realdata"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/mirror"
)

// This file keeps a trainer from changing the user's validation data: the links in a [Folder] lead to copies (C42).

// copies returns their folder. It lies beside the Folder, so that a trainer finds no further images.
func (f *Folder) copies() *mirror.Mirror {
	dir, _ := filepath.Abs(f.Dir) // without a working directory, the folder could not be written
	return &mirror.Mirror{Dir: filepath.Join(dir+aboutSuffix, mirror.Suffix), Skipped: []string{dir}, Warn: f.Warn}
}

// linkToCopies copies the targets of the links in val and convertedDir, and points the links at the copies. A link to
// nothing stays, because the training may write the validation data itself.
func (f *Folder) linkToCopies() error {
	targets := map[string]string{}
	for _, dir := range []string{validationDir, convertedDir} {
		for path, entry := range filetree.Walk(filepath.Join(f.Dir, dir)) {
			if entry.Type() == fs.ModeSymlink && exists(path) {
				targets[path], _ = os.Readlink(path) // Hone has just made the link
			}
		}
	}

	copies := f.copies()
	if len(targets) == 0 {
		return copies.Remove()
	}
	if err := copies.Update(append(lists.SortedValues(targets), f.filesBesideValidation()...)); err != nil {
		return err
	}

	for link, target := range targets {
		if err := os.Remove(link); err != nil {
			return err
		}
		if err := os.Symlink(copies.PathOf(target), link); err != nil {
			return err
		}
	}
	return nil
}

// filesBesideValidation returns the files outside the validation folder that a trainer may reach from it, such as
// ../labels/a.txt, or the images that a list names.
func (f *Folder) filesBesideValidation() []string {
	set := f.real
	if set.Dir == "" {
		return nil
	}

	images := lists.Map(set.Examples, func(e realdata.Example) string { return e.Image })
	files := slices.Concat(set.LabelFiles, set.UnreadLabels(), images, []string{set.Numbering.File})
	paths := lists.Map(lists.Filter(files, func(file string) bool { return file != "" }), set.Path)
	if f.Format == "yolo" {
		for _, image := range set.Images {
			paths = append(paths, yoloLabelPath(set.Path(image)))
		}
	}
	return lists.Filter(paths, func(path string) bool { return !filetree.IsWithin(path, f.Validation) })
}
