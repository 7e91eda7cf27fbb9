package realdata

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// The reasons for leaving something out that need no action.
const (
	otherSplit   = "files of other splits"
	otherFormat  = "the same labels in another format"
	otherTask    = "labels for other tasks"
	notNamed     = "other files than the named one"
	withoutClass = "files of no class"
	unlisted     = "images that the chosen label file does not list"
	masks        = "masks"
	notMatching  = "images that neither pattern under masks matches"
	otherFiles   = "files that are neither images nor labels"
)

// The reasons that may be mistakes.
const (
	noSplit           = "files in no split"
	unlabelled        = "files without a label"
	withoutImage      = "label files without an image of their name"
	masksWithoutImage = "masks without an image of their name"
	missingImages     = "listed images that are missing"
	undecodable       = "images that must be converted to JPEG or PNG"
	unknownLabels     = "files that are not read as labels"
	unreadableImages  = "images that cannot be read with their labels"
	unreadableLabels  = "labels that cannot be read"
)

func isExpected(o folder.Omission) bool {
	expected := []string{otherSplit, otherFormat, otherTask, notNamed, withoutClass, unlisted, masks, notMatching, otherFiles}
	return slices.Contains(expected, o.Reason)
}

// Unused lists the files that are left out.
func (s *Set) Unused() []string {
	return lists.Filter(s.all, func(file string) bool { return !s.used[file] })
}

// UnreadLabels lists the split's unused files that may have labels in an unknown format.
func (s *Set) UnreadLabels() []string {
	return lists.Filter(s.Paths, func(file string) bool {
		return !s.used[file] && !imagefile.HasExtension(file) && !isDocumentation(file) && !folder.IsClassList(file)
	})
}

// LeftOut counts the unused files by their reasons.
func (s *Set) LeftOut() (leftOut folder.Omissions) {
	kindOf := func(file string) string { return path.Dir(file) + "/" + folder.Type(file) }
	isLabelKind := lists.Set(lists.Map(s.LabelFiles, kindOf))
	isImage := lists.Set(s.Images)
	for _, file := range s.Unused() {
		reason := s.reasons[file]
		switch {
		case reason != "":
		case s.isInMaskFolder(file) && !isImage[file]:
			reason = masks
		case isImage[file] && s.sharesImages:
			reason = unlisted
		case isImage[file], imagefile.HasExtension(file):
			reason = unlabelled
		case hasType(file, "heic", "heif", "avif", "jxl", "dng"):
			reason = undecodable
		case !mayHaveLabels(file), isImageList(file):
			reason = otherFiles
		case isLabelKind[kindOf(file)] && hasType(file, "txt", "xml"):
			reason = withoutImage
		default:
			reason = unknownLabels
		}
		leftOut.Add(reason, file)
	}
	return leftOut
}

// Summary describes the set in a line, such as "COCO, split valid, 58 images, 73 objects (bolt 40, nut 33)".
func (s *Set) Summary() string {
	counts := map[string]int{}
	objects := 0
	for _, example := range s.Examples {
		counts[example.Class]++
		for _, object := range example.Objects {
			counts[object.Class]++
			objects++
		}
	}
	delete(counts, "")
	withCount := func(class string) string { return class + " " + humanize.Thousands(counts[class]) }
	classes := lists.Map(lists.SortedKeys(counts), withCount)

	size := humanize.Count(len(s.Examples), "example")
	if len(s.Examples) > 0 && imagefile.HasExtension(s.Examples[0].Image) {
		size = humanize.Count(len(s.Examples), "image")
	}
	if s.Format == folder.FormatYOLO && s.options.Use != Training {
		backgrounds := lists.Count(s.Examples, func(e Example) bool { return e.Lines == "" })
		size += humanize.Optional(" (%d without a label file, as background)", backgrounds)
	}
	if objects > 0 {
		size += ", " + humanize.Count(objects, "object")
	}

	byClass := humanize.Optional(" (%s)", strings.Join(humanize.Abbreviate(classes, 12), ", "))
	return humanize.Printable(s.Format + humanize.Optional(", split %s", s.Split) + ", " + size + byClass)
}

// Remarks says what was left out: in warnings if that may be a mistake, and otherwise in a note.
func (s *Set) Remarks() (notes, warnings []string) {
	sentences := func(leftOut folder.Omissions) []string {
		if len(leftOut) == 0 {
			return nil
		}
		return []string{fmt.Sprintf("Left out of %s: %s.", s.Dir, leftOut)}
	}

	leftOut := slices.Concat(s.LeftOut(), s.entries)
	leftOut.Add(missingImages, slices.Concat(lists.SortedValues(s.unknownNames)...)...)
	notes = sentences(lists.Filter(leftOut, isExpected))
	warnings = sentences(slices.DeleteFunc(leftOut, isExpected))

	// A trainer may read its test masks by itself.
	switch suspicion, areExamples := s.SuspectMasks(); {
	case suspicion == "":
	case areExamples || s.options.Use == Training:
		warnings = append(warnings, suspicion)
	default:
		notes = append(notes, suspicion)
	}
	return notes, append(warnings, s.warnings...)
}

// WarnOf adds warnings about one of the set's files.
func (s *Set) WarnOf(file string, warnings []string) {
	for _, warning := range warnings {
		s.warnings = append(s.warnings, s.Path(file)+": "+warning)
	}
}
