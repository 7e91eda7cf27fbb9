package realdata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"runtime"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// ReadObjects reads boxes, polygons and keypoints in any known format. It looks beside the folder if that has none.
func (s *Set) ReadObjects() error {
	s.excludeOtherTasks()
	found, err := s.readFormats()
	if found == nil && err == nil && s.named == "" && s.Images != nil {
		found, err = s.readBeside()
	}
	if found == nil { // a trainer may still read the folder with these classes
		s.Numbering, _ = s.search().Numbering()
		return err
	}

	s.Format = found.Format
	s.Numbering = found.Numbering
	s.LabelFiles = lists.SortedKeys(found.Files)
	s.Missing = found.Missing
	s.MarkUsed(s.LabelFiles...)

	s.entries = append(s.entries, found.LeftOut...)
	s.entries.Add(missingImages, found.Missing...)
	for _, note := range found.Notes {
		s.warnings = append(s.warnings, "In "+s.Dir+", "+strings.TrimPrefix(note, "Warning: "))
	}

	// For YOLO, an image without a label file has no objects. Among the labels for training, it is as likely that nobody
	// has labelled it yet, and its objects would then be taught as background.
	mayBeBackground := s.possibleBackgrounds(found)
	for _, image := range found.Images {
		if hasLabels(found, image) || (s.options.Use != Training && mayBeBackground[image.Image]) {
			s.Examples = append(s.Examples, Example{Annotated: image})
			s.MarkUsed(image.Image)
		}
	}
	return s.checkUndivided(lists.Map(s.Examples, func(e Example) string { return e.Image }))
}

// ReadObjectsBesideTexts is [Set.ReadObjects] for a folder whose text files may be transcriptions that consist of
// numbers. They are labels of objects only if there is a list of classes.
func (s *Set) ReadObjectsBesideTexts() error {
	if numbering, err := s.search().Numbering(); err == nil && numbering.File == "" {
		s.skipped = []string{folder.FormatYOLO, folder.FormatKITTI}
	}
	return s.ReadObjects()
}

// IsRendered reports whether the labels are those of a renderer, whose other images are passes and no examples.
func (s *Set) IsRendered() bool {
	return s.Format == folder.FormatSOLO || s.Format == folder.FormatBasicWriter
}

func hasLabels(found *folder.Annotations, image folder.Annotated) bool {
	return found.Format != folder.FormatYOLO || image.Lines != ""
}

// possibleBackgrounds returns the set's images, without the plots and previews that lie outside its image folders.
func (s *Set) possibleBackgrounds(found *folder.Annotations) map[string]bool {
	isLabelledOutside := func(a folder.Annotated) bool { return a.Lines != "" && !s.isInImageFolder(a.Image) }
	if slices.ContainsFunc(found.Images, isLabelledOutside) {
		return lists.Set(s.Images)
	}
	return lists.Set(lists.Prefer(s.Images, s.isInImageFolder))
}

// excludeOtherTasks leaves out the files that COCO has beside instances_NAME.json, for the same images.
func (s *Set) excludeOtherTasks() {
	exists := lists.Set(s.Paths)
	tasks := []string{"captions_", "person_keypoints_", "panoptic_", "stuff_"}
	s.exclude(otherTask, func(file string) bool {
		dir, name := path.Split(file)
		return slices.ContainsFunc(tasks, func(task string) bool {
			return strings.HasPrefix(name, task) && exists[dir+"instances_"+name[len(task):]]
		})
	})
}

func (s *Set) readBeside() (found *folder.Annotations, _ error) {
	beside := s.labelsBeside()
	if beside == nil {
		return found, nil
	}

	s.all = slices.Concat(s.all, beside)
	s.Paths = s.all
	if err := s.chooseSplit(); err != nil {
		return nil, err
	}
	s.excludeOtherTasks()
	return s.readFormats()
}

// KeepLabelFile leaves out the other files that may have labels.
func (s *Set) KeepLabelFile(name string) {
	s.named = name
	s.MarkUsed(name)
	s.exclude(unknownLabels, func(file string) bool { return file != name && mayHaveLabels(file) })
}

// CheckFormats returns an error if the unused label files contradict those that the caller reads itself.
func (s *Set) CheckFormats() error {
	if !slices.ContainsFunc(s.Unused(), mayHaveLabels) {
		return nil
	}
	if _, err := s.readFormats(); errors.Is(err, folder.ErrConflict) {
		return err
	}
	return nil
}

// readFormats returns the labels of the set's images, or nil. A folder may have the same labels in several formats.
func (s *Set) readFormats() (chosen *folder.Annotations, failure error) {
	search := s.search()
	if len(s.Images) == 0 { // only a COCO file is of use without them
		search.Paths = lists.Filter(search.Paths, func(file string) bool { return hasType(file, "json") })
	}

	for found, err := range folder.EachFormat(search) {
		if errors.Is(err, folder.ErrConflict) {
			return nil, err
		}
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}

		listed := len(found.Images)
		found.Images = lists.Filter(found.Images, func(image folder.Annotated) bool { return s.reasons[image.Image] == "" })
		s.ListsOthers = s.ListsOthers || len(found.Images) < listed
		isEmpty := !slices.ContainsFunc(found.Images, func(image folder.Annotated) bool { return hasLabels(found, image) })
		switch {
		case isEmpty && (chosen != nil || found.Format == folder.FormatYOLO):
			continue
		case chosen == nil, len(chosen.Images) == 0:
			chosen = found
		default:
			chosen, err = s.chooseFormat(chosen, found)
		}
		if err != nil {
			return nil, err
		}

		// Both KITTI and YOLO would read an empty file.
		search.Paths = lists.Filter(search.Paths, func(file string) bool { return !found.Files[file] })
	}

	if chosen == nil {
		return nil, failure
	}
	if failure != nil {
		s.entries.Add(unreadableLabels, failure.Error())
	}
	return chosen, nil
}

// chooseFormat returns one of two readings, if they have the same objects.
func (s *Set) chooseFormat(first, second *folder.Annotations) (*folder.Annotations, error) {
	ofFirst := first.ByImage()
	ofSecond := second.ByImage()
	for _, image := range s.Images {
		if !folder.Agree(s.Files, ofFirst[image], ofSecond[image]) {
			return nil, folder.Conflictf(
				"its labels may be those of %s or of %s, which differ for %s: move one out of the folder",
				describeReading(first), describeReading(second), image)
		}
	}

	if strings.EqualFold(second.Format, s.options.Format) {
		first, second = second, first
	}
	for file := range second.Files {
		s.reasons[file] = otherFormat
	}
	return first, nil
}

func describeReading(found *folder.Annotations) string {
	return fmt.Sprintf("%s (%s)", found.Format, lists.Prefer(lists.SortedKeys(found.Files), mayHaveLabels)[0])
}

// DropMissing leaves out the examples whose images are missing, unless all are.
func (s *Set) DropMissing() {
	exists := lists.Set(s.Images)
	isMissing := func(e Example) bool { return !exists[e.Image] }
	if missing := lists.Filter(s.Examples, isMissing); len(missing) < len(s.Examples) {
		s.entries.Add(missingImages, lists.Map(missing, func(e Example) string { return e.Image })...)
		s.Examples = slices.DeleteFunc(s.Examples, isMissing)
	}
}

// Load sets the size and the objects of each example that [Set.ReadObjects] has found. It leaves out the
// unreadable ones, unless most are.
func (s *Set) Load() error {
	errs := make([]error, len(s.Examples))
	lists.ParallelFor(runtime.GOMAXPROCS(0))(len(s.Examples), func(i int) {
		example := &s.Examples[i]
		if s.options.NeedsNoImages && s.Format == folder.FormatCOCO {
			errs[i] = example.loadRecord()
			return
		}

		picture, err := s.readPicture(example)
		if err != nil {
			errs[i] = err
			return
		}
		example.Width = picture.Width
		example.Height = picture.Height
		example.Objects = picture.Objects
		if s.Format != folder.FormatYOLO && picture.Orientation == 1 { // YOLO states no size
			original, _ := fs.ReadFile(s.Files, example.Image) // it has just been read
			example.IgnoresOrientation = imagefile.Orientation(original) > 1
		}
	})
	return s.dropUnreadable(errs)
}

func (s *Set) readPicture(e *Example) (*annotation.Picture, error) {
	if e.Masks != nil {
		return s.readObjectsOfMask(e)
	}
	return e.Read(s.Files)
}

// dropUnreadable takes an error or nil for each example.
func (s *Set) dropUnreadable(errs []error) error {
	first := cmp.Or(errs...)
	if first == nil || 2*lists.Count(errs, func(err error) bool { return err != nil }) > len(errs) {
		return first
	}

	for i, example := range s.Examples {
		if errs[i] != nil {
			s.reasons[example.Image] = unreadableImages
			delete(s.used, example.Image)
		}
	}
	s.Examples = lists.Filter(s.Examples, func(e Example) bool { return s.used[e.Image] })
	s.ListsOthers = true
	s.warnings = append(s.warnings, fmt.Sprintf("In %s, %v.", s.Dir, first))
	return nil
}

// loadRecord takes the ID and the boxes from a record of [folder.COCO], without the image.
func (e *Example) loadRecord() error {
	var record struct {
		ID          json.RawMessage
		Annotations []struct {
			Category string
			Box      annotation.Box `json:"bbox"`
			Crowd    any            `json:"iscrowd"`
		}
	}
	if err := json.Unmarshal(e.Label, &record); err != nil {
		return fmt.Errorf("the labels of %s: %w", e.Image, err)
	}

	e.ID = record.ID
	for _, a := range record.Annotations {
		isCrowd := fmt.Sprint(a.Crowd) == "1" || fmt.Sprint(a.Crowd) == "true"
		if a.Category != "" { // COCO's evaluation skips a category that is not listed
			e.Objects = append(e.Objects, annotation.Object{Class: a.Category, Box: a.Box, Crowd: isCrowd})
		}
	}
	return nil
}
