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

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/loop"
)

// This file reads the user's validation data, and decides whether a trainer can use them as they are.

func hasObjects(format string) bool { return format == "yolo" || format == "coco" }

// ReadValidation reads validation data for one of [trainingdata.Formats]. The set has no examples if only the trainer
// knows its labels.
func ReadValidation(name string, options realdata.Options) (*realdata.Set, error) {
	format := options.Format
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
	if err == nil {
		err = set.ReadDeclaredMasks()
	}
	if format == "yolo" && errors.Is(err, folder.ErrNoClassList) { // its numbers may be those of the samples
		set.Format = folder.FormatYOLO
		return set, nil
	}
	loadErr := set.Load() // also after an error, because a trainer may get such data as they are
	return set, cmp.Or(err, loadErr)
}

// CheckValidation returns an error if a trainer would find no objects in the result of [ReadValidation], or would fail.
// hasOwnReader says that the trainer may know further formats.
func CheckValidation(set *realdata.Set, format string, hasOwnReader bool) error {
	const remedy = "if your trainer reads the labels itself, name {data}/val in its command"

	// Only data.yaml tells a trainer where the labels are. One that finds none there reports no error.
	unread := set.UnreadLabels()
	isLeftToTrainer := hasOwnReader || (format == "coco" && (unread != nil || set.HasMasks()))
	lacksClassList := set.Format == folder.FormatYOLO && set.Examples == nil
	lacksClasses := format == imageFolder && set.Images != nil && set.Examples == nil && unread == nil

	switch {
	case lacksClasses && !hasOwnReader:
		return errors.New("its images have no classes: sort them into a folder for each class, or add labels.csv; " + remedy)
	case format == "yolo" && set.Images == nil && !hasOwnReader:
		return errors.New("it has no images: name an unpacked folder that has both the images and their labels; " + remedy)
	case !hasObjects(format), set.Images == nil:
		return nil
	case lacksClassList && !hasOwnReader && !hasLabelsInPlace(set):
		return fmt.Errorf("a trainer would not find its labels, and Hone cannot copy them, because they number the "+
			"classes, and %w: add one, or use the folders images and labels", folder.ErrNoClassList)
	case lacksClassList && set.Split != "" && cmp.Or(set.DeclaredPath, set.SplitRoot()) == ".":
		return fmt.Errorf("its labels number the classes, but %w: add one, so that Hone can copy the split %s",
			folder.ErrNoClassList, set.Split)
	case lacksClassList, set.Format == "" && isLeftToTrainer:
		return nil
	case set.Format == "" && set.HasMasks():
		return fmt.Errorf("it has masks, but no labels of objects. To have them converted, %s; %s", annotation.MaskRemedy, remedy)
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

// loadValidation reads the validation data once. The set is empty if there are none.
func (f *Folder) loadValidation() error {
	if f.real != nil || f.Validation == "" {
		f.real = cmp.Or(f.real, &realdata.Set{})
		return nil
	}

	options := f.Reading
	options.Format = f.Format
	set, err := ReadValidation(f.Validation, options)
	set = cmp.Or(set, &realdata.Set{})
	isUnwritten := errors.Is(err, os.ErrNotExist) && set.Dir == "" // the training may write them
	if err != nil && !isUnwritten {
		return fmt.Errorf("validation: %s: %w", f.Validation, err)
	}
	f.real = set
	return nil
}

// readValidation returns what the annotation files must agree with. generated has the samples' classes.
func (f *Folder) readValidation(generated []loop.ObjectClass) *validationSet {
	set := f.real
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

	if isInFormat && f.Format == "coco" {
		v.unused = unusedClasses(set)
		isUsable = isUsable && (!set.ListsOthers || f.reducedCOCO() != "")
	}

	f.isConverted = !isUsable && set.Examples != nil
	if f.isConverted {
		v.convert(set, f.Format, generated)
	}
	return v
}

// unusedClasses returns the declared classes without objects, such as the parent category that Roboflow adds.
func unusedClasses(set *realdata.Set) map[string]bool {
	unused := map[string]bool{}
	for _, class := range set.Numbering.Classes {
		unused[class.Name] = set.Examples != nil
	}
	for _, example := range set.Examples {
		for _, object := range example.Objects {
			delete(unused, object.Class)
		}
	}
	return unused
}

// The YOLO label of a box has the class, the centre and the size. A model's predictions add a confidence.
const (
	boxFields        = 5
	predictionFields = 6
)

// findShapes sets hasBoxes or hasPolygons by the first YOLO label of a set.
func (v *validationSet) findShapes(set *realdata.Set) {
	hasKeypoints := len(v.classes) > 0 && len(v.classes[0].Keypoints) > 0
	for _, file := range slices.Concat(set.LabelFiles, set.UnreadLabels()) {
		if folder.Type(file) != "txt" || folder.IsClassList(file) {
			continue
		}

		text, _ := folder.ReadText(set.Files, file) // what cannot be read is skipped
		line, _, _ := strings.Cut(strings.ReplaceAll(text, "\r", "\n"), "\n")
		if count := len(strings.Fields(line)); count >= boxFields {
			v.hasBoxes = count <= predictionFields
			v.hasPolygons = count > predictionFields && !hasKeypoints
			return
		}
	}
}

// yoloSource returns the folder or list for the key val of data.yaml, and whether Ultralytics would find exactly the
// set's images and labels there. It resolves links, takes all images below a folder, and looks for their labels under
// labels in place of the last folder images.
func yoloSource(set *realdata.Set) (source string, isExact bool) {
	source = cmp.Or(set.DeclaredPath, set.SplitRoot())
	resolved, err := filepath.EvalSymlinks(set.Path(source))
	if err != nil || set.CountImagesBelow(source) != len(set.Examples) {
		return source, false
	}

	return source, !slices.ContainsFunc(set.Examples, func(e realdata.Example) bool {
		labels := yoloLabelPath(filepath.Join(resolved, strings.TrimPrefix(e.Image, source+"/")))
		return withUsualExtension(e.Image) != e.Image || (e.Lines != "" && !isPlainCopy(labels, set, e.Lines))
	})
}

func yoloLabelPath(image string) string {
	labels := strings.TrimSuffix(image, path.Ext(image)) + ".txt"
	if i := strings.LastIndex(labels, "/images/"); i >= 0 {
		return labels[:i] + "/labels/" + labels[i+len("/images/"):]
	}
	return labels
}

// hasLabelsInPlace reports whether Ultralytics would find a label file for any of a set's images.
func hasLabelsInPlace(set *realdata.Set) bool {
	dir, _ := filepath.Abs(set.Dir) // the folder has been listed
	dir, _ = filepath.EvalSymlinks(dir)
	return slices.ContainsFunc(set.Images, func(image string) bool {
		_, err := os.Stat(yoloLabelPath(filepath.Join(dir, image)))
		return err == nil
	})
}

// isPlainCopy reports whether a file has the text of a set's label file, as UTF-8 without a byte order mark, and
// without confidences, for which Ultralytics would skip the image.
func isPlainCopy(name string, set *realdata.Set, labels string) bool {
	content, err := os.ReadFile(name)
	text, _ := folder.ReadText(set.Files, labels) // it has been read before
	hasConfidence := func(line string) bool { return len(strings.Fields(line)) == predictionFields }
	return err == nil && string(content) == text && !slices.ContainsFunc(strings.Split(text, "\n"), hasConfidence)
}
