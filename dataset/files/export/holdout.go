package export

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hone/dataset/files/realdata"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file replaces the user's validation data by some of the samples. A trainer that chooses its checkpoint on val
// would otherwise choose the one that is luckiest on the images that judge it.

// One of heldOutShare samples is held out, and at most maxHeldOut, because the next update writes these again.
const (
	heldOutShare = 10
	maxHeldOut   = 500
)

// CanHoldOut reports whether samples can take the place of validation data, as [ReadValidation] has read them. In other
// layouts, only the trainer knows where it expects the labels.
func CanHoldOut(set *realdata.Set, format string) bool {
	return format == "yolo" || (format == imageFolder && set.Format == realdata.FormatClassFolders)
}

// holdOut moves samples into val, which then has none of the validation data.
func (f *Folder) holdOut() error {
	val := filepath.Join(f.Dir, validationDir)
	if err := errors.Join(os.RemoveAll(val), os.RemoveAll(filepath.Join(f.Dir, convertedDir))); err != nil {
		return err
	}
	if f.Format == imageFolder { // readers number the classes by the folders
		for _, class := range f.Classes {
			if err := os.MkdirAll(filepath.Join(val, class), 0o777); err != nil {
				return err
			}
		}
	}

	f.HeldOut = 0
	images := map[string]int{} // by folder
	for _, example := range f.chooseHeldOut() {
		dir := filepath.Dir(example.Files[0])
		if images[dir] == 0 {
			images[dir] = len(filetree.Entries(dir))
		}
		if err := f.moveToValidation(example, images[dir] == 1 /* isLast */); err != nil {
			return err
		}
		images[dir]--
	}
	if f.Format == imageFolder {
		return nil
	}

	path := filepath.Join(f.Dir, dataFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return writeAtomic(path, validationLine.ReplaceAll(content, []byte("val: "+validationDir+"/"+imagesDir)))
}

var validationLine = regexp.MustCompile(`(?m)^val: .*$`)

// chooseHeldOut returns samples of each class. Real examples are scarce, so all of them are trained on.
func (f *Folder) chooseHeldOut() (chosen []Example) {
	byClass := map[string][]Example{}
	for example := range f.Examples() {
		if !example.IsReal {
			byClass[example.Class] = append(byClass[example.Class], example)
		}
	}

	for _, samples := range lists.SortedValues(byClass) {
		lists.SortBy(samples, func(e Example) string { return e.Digest.String() }) // a random order
		count := min(len(samples)/heldOutShare, maxHeldOut/len(byClass))
		chosen = append(chosen, samples[:max(1, count)]...)
	}
	return chosen
}

// moveToValidation moves a sample's image, and its YOLO labels, to the same place within val.
func (f *Folder) moveToValidation(example Example, isLast bool) error {
	image := example.Files[0]
	root := f.classDir("")
	files := []string{image}
	if f.Format != imageFolder {
		root = f.Dir
		stem := strings.TrimSuffix(filepath.Base(image), filepath.Ext(image))
		files = append(files, filepath.Join(f.Dir, labelsDir, stem+".txt"))
	}

	// A reader of class folders fails on an empty one, so a class's only sample is in both splits.
	place := os.Rename
	if isLast {
		place = filetree.Copy
	} else {
		f.HeldOut++
	}
	for _, file := range files {
		target := filepath.Join(f.Dir, validationDir, strings.TrimPrefix(file, root))
		if err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o777), place(file, target)); err != nil {
			return err
		}
	}
	return nil
}
