package export

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/dataio/realdata"
	"hone/internal/humanize"
)

// This file reads the user's validation data, and decides whether a trainer can use them as they are.

func hasObjects(format string) bool { return format == "yolo" || format == "coco" }

// ReadValidation reads validation data for one of the [FolderFormats]. The set has no examples if only the trainer
// knows its labels.
func ReadValidation(name, format string) (*realdata.Set, error) {
	options := realdata.Options{Preferred: format}
	if !hasObjects(format) && format != imageFolder { // the trainer gets the whole folder
		options.Use = realdata.Whole
	}
	set, err := realdata.Open(name, options)
	switch {
	case err != nil:
		return nil, err
	case format == imageFolder:
		return set, set.ReadClasses()
	case !hasObjects(format):
		return set, nil
	}

	err = set.ReadObjects()
	if format == "yolo" && errors.Is(err, folder.ErrNoClassList) { // its numbers may be those of the samples
		set.Format = folder.FormatYOLO
		return set, nil
	}
	return set, cmp.Or(err, set.Load())
}

// CheckValidation returns an error if a trainer would find no objects in the result of [ReadValidation], or would fail.
// hasOwnReader says that the trainer may know further formats.
func CheckValidation(set *realdata.Set, format string, hasOwnReader bool) error {
	if !hasObjects(format) || len(set.Images) == 0 {
		return nil
	}
	const remedy = "if your trainer reads the labels itself, name {data}/val in its command"

	// Only data.yaml tells a trainer where the labels are. One that finds none there reports no error.
	unread := set.UnreadLabels()
	hasMasks := slices.ContainsFunc(set.Paths, realdata.IsMask)
	isLeftToTrainer := hasOwnReader || (format == "coco" && (unread != nil || hasMasks))
	lacksClassList := set.Format == folder.FormatYOLO && set.Examples == nil

	switch {
	case lacksClassList && set.Split != "" && cmp.Or(set.DeclaredPath, set.ClassRoot()) == ".":
		return fmt.Errorf("its labels number the classes, but %w: add one, so that Hone can copy the split %s",
			folder.ErrNoClassList, set.Split)
	case lacksClassList, set.Format == "" && isLeftToTrainer:
		return nil
	case set.Format == "":
		return fmt.Errorf("it has %s, but no labels of objects%s: save them as COCO, YOLO, Pascal VOC, LabelMe or CVAT, "+
			"under the images' names; %s", humanize.Count(len(set.Images), "image"),
			humanize.Optional(" (not read: %s)", humanize.List(humanize.Abbreviate(unread, 2))), remedy)
	case set.Missing != nil && (format == "coco" || set.Examples == nil):
		return fmt.Errorf("%s lists images that are missing (%d), such as %s: restore them, or remove their entries",
			humanize.List(set.LabelFiles), len(set.Missing), set.Missing[0])
	case !slices.ContainsFunc(set.Examples, func(e realdata.Example) bool { return len(e.Objects) > 0 }):
		return fmt.Errorf("its labels (%s) have no object: name a folder of labelled images", set.Summary())
	}
	return nil
}

// realValidation returns the validation data, which it reads once. The set is empty if there are none, or if they cannot
// be read. A run has then reported the error, and the trainer gets the folder as it is.
func (f *Folder) realValidation() *realdata.Set {
	if f.real == nil && f.Validation != "" {
		set, err := ReadValidation(f.Validation, f.Format)
		if set != nil && err != nil {
			set.Examples = nil
		}
		f.real = set
	}
	f.real = cmp.Or(f.real, &realdata.Set{})
	return f.real
}

// readValidation returns what the annotation files must agree with.
func (f *Folder) readValidation() *validationSet {
	set := f.realValidation()
	v := &validationSet{images: validationDir}

	// A trainer may read the originals, so their numbers also hold for a converted copy in their format.
	isInFormat := strings.EqualFold(cmp.Or(set.Format, folder.FormatYOLO), f.Format)
	if isInFormat && set.Numbering.File != "" {
		v.file = set.Path(set.Numbering.File)
		v.classes = set.Numbering.Classes
		v.ids = set.Numbering.IDs
	}

	isUsable := v.file != ""
	if isInFormat && f.Format == "yolo" {
		v.findShapes(set)
		images, isExact := yoloSource(set)
		v.images = path.Join(validationDir, images)
		isUsable = isUsable && isExact && set.Dir == f.Validation
	}

	f.isConverted = !isUsable && set.Examples != nil
	if f.isConverted {
		v.convert(set, f.Format)
	}
	return v
}

// findShapes sets hasBoxes or hasPolygons by the first YOLO label of a set.
func (v *validationSet) findShapes(set *realdata.Set) {
	const boxFields = 5 // the class, the centre and the size
	hasKeypoints := len(v.classes) > 0 && len(v.classes[0].Keypoints) > 0
	for _, file := range slices.Concat(set.LabelFiles, set.UnreadLabels()) {
		if folder.Type(file) != "txt" || folder.IsClassList(file) {
			continue
		}

		text, _ := folder.ReadText(set.Files, file) // what cannot be read is skipped
		line, _, _ := strings.Cut(strings.ReplaceAll(text, "\r", "\n"), "\n")
		if count := len(strings.Fields(line)); count >= boxFields {
			v.hasBoxes = count == boxFields
			v.hasPolygons = count > boxFields && !hasKeypoints
			return
		}
	}
}

// yoloSource returns the folder or list for the key val of data.yaml, and whether Ultralytics would find exactly the
// set's images and labels there. It resolves links, takes all images below a folder, and looks for their labels under
// labels in place of the last folder images.
func yoloSource(set *realdata.Set) (source string, isExact bool) {
	source = cmp.Or(set.DeclaredPath, set.ClassRoot())
	resolved, err := filepath.EvalSymlinks(set.Path(source))
	if err != nil || set.CountImagesBelow(source) != len(set.Examples) {
		return source, false
	}

	return source, !slices.ContainsFunc(set.Examples, func(e realdata.Example) bool {
		labels := filepath.Join(resolved, strings.TrimPrefix(e.Image, source+"/"))
		labels = strings.TrimSuffix(labels, path.Ext(labels)) + ".txt"
		if i := strings.LastIndex(labels, "/images/"); i >= 0 {
			labels = labels[:i] + "/labels/" + labels[i+len("/images/"):]
		}
		return withUsualExtension(e.Image) != e.Image || (e.Lines != "" && !isPlainCopy(labels, set, e.Lines))
	})
}

// isPlainCopy reports whether a file has the text of a set's label file, as UTF-8 without a byte order mark.
func isPlainCopy(name string, set *realdata.Set, labels string) bool {
	content, err := os.ReadFile(name)
	text, _ := folder.ReadText(set.Files, labels) // it has been read before
	return err == nil && string(content) == text
}
