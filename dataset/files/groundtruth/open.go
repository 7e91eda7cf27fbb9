package groundtruth

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Read reads a ground truth with the kind of labels that it has. The set has no examples if they are unknown.
func Read(name string, options realdata.Options) (*realdata.Set, error) {
	if options.Format == "imagefolder" {
		return readClasses(name, options)
	}
	source, err := readBoxes(name, options)
	if err == nil && source.NeedsMasks() {
		_ = source.ReadMasks() // only predicted masks need them, and OpenMasks reports the error
	}
	if options.Format == "yolo" || options.Format == "coco" || (err == nil && hasObjects(source)) {
		return source, err
	}
	return readClasses(name, options)
}

// hasObjects reports whether a set's labels are its objects. Beside class folders, the columns x and y may be anything.
func hasObjects(source *realdata.Set) bool {
	if source.Format == folder.FormatRows {
		return len(lists.Set(lists.SortedValues(source.ClassFolders()))) < 2
	}
	return source.Format != ""
}

func readBoxes(name string, options realdata.Options) (*realdata.Set, error) {
	options.NeedsNoImages = true
	source, err := realdata.Open(name, options)
	if err == nil {
		err = source.ReadObjects()
	}
	if err == nil && (options.Format == "yolo" || options.Format == "coco") {
		err = source.ReadDeclaredMasks()
	}
	if err != nil {
		return nil, err
	}
	if options.Format == "yolo" { // such a trainer lists the images, and not their labels
		source.DropMissing()
	}
	return source, source.Load()
}

func readClasses(name string, options realdata.Options) (*realdata.Set, error) {
	source, err := realdata.Open(name, options)
	if err != nil {
		return nil, err
	}
	if options.NeedsClasses() {
		return source, source.ReadClasses()
	}
	source.ReadClassFolders() // a list may have texts
	return source, nil
}

// OpenBoxes reads annotated images, or a COCO file, which needs no images.
func OpenBoxes(name string, options realdata.Options) (*Set, error) {
	source, err := readBoxes(name, options)
	if err == nil && source.Format == "" {
		err = fmt.Errorf("it has no boxes in a format such as %s or %s", folder.FormatCOCO, folder.FormatYOLO)
	}
	if err != nil {
		return nil, fmt.Errorf("the ground truth %s: %w", name, err)
	}
	return NewSet(source), nil
}

// OpenPoints reads images with keypoints.
func OpenPoints(name string, options realdata.Options) (*Set, error) {
	source, err := realdata.Open(name, options)
	if err == nil {
		err = source.ReadObjects()
	}
	if err == nil {
		err = source.Load()
	}
	if err != nil {
		return nil, fmt.Errorf("the ground truth %s: %w", name, err)
	}

	set := NewSet(source)
	for i, example := range source.Examples {
		var record struct{ ID json.RawMessage }
		_ = json.Unmarshal(example.Label, &record) // only the records of COCO have an ID
		set.Examples[i].ID = ID(record.ID)
	}
	if set.Keypoints() == nil {
		return nil, fmt.Errorf("the ground truth %s has no images with keypoints, in a format such as COCO or LabelMe", name)
	}
	return set, nil
}

// OpenMasks reads images with masks, or a folder of masks alone.
func OpenMasks(name string, options realdata.Options) (*Set, error) {
	source, err := realdata.Open(name, options)
	if err == nil {
		err = source.ReadMasks()
	}
	if err == nil && source.Examples == nil {
		source.ReadMasksAlone()
	}
	if err == nil && source.Examples == nil {
		suspicion, _ := source.SuspectMasks()
		err = fmt.Errorf("it has no masks in a folder such as masks beside images%s",
			humanize.Optional(". %s", strings.TrimSuffix(suspicion, ".")))
	}
	if err != nil {
		return nil, fmt.Errorf("the ground truth %s: %w", name, err)
	}
	return NewSet(source), nil
}

// OpenClasses reads a folder for each class, or a list of files with their classes. It returns nil for another layout.
func OpenClasses(name string, options realdata.Options) (*Set, error) {
	source, err := readClasses(name, options)
	switch {
	case err != nil && options.NeedsClasses():
		return nil, fmt.Errorf("%s: %w", name, err)
	case source == nil, source.Examples == nil:
		return nil, nil
	}
	return NewSet(source), nil
}

// NewSet indexes the examples of a source, in their order.
func NewSet(source *realdata.Set) *Set {
	set := &Set{Source: source, Classes: map[int]string{}, IsCOCO: source.Format == folder.FormatCOCO}
	for i, class := range source.Numbering.Classes {
		if number, err := strconv.Atoi(source.Numbering.IDs[i]); err == nil {
			set.Classes[number] = class.Name
		}
	}

	// A trainer may have seen the folder of a split under another name.
	root := source.SplitRoot()
	if source.Format == realdata.FormatClassFolders {
		root = source.ClassRoot()
	}
	set.Dir = source.Path(root)
	for _, e := range source.Examples {
		file := strings.TrimPrefix(e.Image, root+"/")
		set.Examples = append(set.Examples, Example{File: file, ID: ID(e.ID), Class: e.Class, Objects: e.Objects})
	}
	set.Index = NewIndex(set.Dir, lists.Map(set.Examples, func(e Example) string { return e.File }))
	set.addFlatNames(source.Examples)
	return set
}

// Files lists the files on which a model is evaluated, or none if they cannot be listed.
func Files(name string, options realdata.Options) []string {
	source, err := realdata.Open(name, options)
	if errors.Is(err, folder.ErrConflict) {
		source, err = realdata.Open(name, realdata.Options{Use: realdata.Whole})
	}
	if err != nil {
		return nil
	}

	// Without labels that Hone can read, any image of the split may count.
	_ = source.ReadObjects()
	if source.Examples == nil && !source.SharesImages() {
		return lists.Map(source.Images, source.Path)
	}
	if source.Examples == nil {
		_ = source.ReadClasses()
	}
	return lists.Map(source.Examples, func(e realdata.Example) string { return source.Path(e.Image) })
}

// ID returns the same text for the spellings of an ID in JSON, such as 7, 7.0 and "7".
func ID(raw json.RawMessage) string {
	var text string
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	return strings.TrimSuffix(string(raw), ".0")
}
