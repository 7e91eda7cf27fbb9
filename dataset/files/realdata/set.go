package realdata

import (
	"encoding/json"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// Use says what a set is for, and so which split of a whole dataset is read.
type Use int

const (
	// Evaluation reads the split for validation, or else that for testing.
	Evaluation Use = iota
	// Training reads the split for training.
	Training
	// Whole reads all splits.
	Whole
)

// Options say how to read a set.
type Options struct {
	Use Use
	// Files, if set, opens the files within the folder. No link may then lead out of the dataset.
	Files fs.FS
	// NeedsNoImages keeps the entries of a COCO file whose images are missing.
	NeedsNoImages bool
	// Format is that of the training data, such as yolo, or "". It is read if a folder has its labels in several.
	Format string
	// EvalSet, if it is named after a split, chooses that split for evaluation.
	EvalSet string
	// Space, if set, tells class folders from the folders around them by its levels.
	Space *loop.Space
	// ClassFactor is the factor whose levels are the classes, or "" if any may be.
	ClassFactor string
	// Masks is the key masks of a project.
	Masks Masks
}

// Set is one split of a folder of real data. Its paths are relative to Dir, and those of labels may begin with "..".
type Set struct {
	Dir   string
	Files fs.FS
	// Splits names the splits that the folder has. Split is the chosen one, or "" if all are read.
	Splits []string
	Split  string
	// SplitFiles has the files that say which images the split has.
	SplitFiles []string
	// DeclaredPath is the folder or list that a data.yaml gives for the split, if it gives a single one.
	DeclaredPath string
	// Paths has the files that belong to no other split, and Images the photographs among them.
	Paths, Images []string
	// ClassDirs has the folders that the levels of the space show to be classes.
	ClassDirs map[string]bool

	// Format is "" until labels have been read.
	Format   string
	Examples []Example
	// LabelFiles has the files from which the labels and classes were read.
	LabelFiles []string
	// Numbering is the zero value unless all labels number their classes in one way.
	Numbering folder.Numbering
	// Missing has the images that a COCO file lists, and the folder lacks.
	Missing []string
	// ListsOthers is set if the label files also have images of other splits, or unreadable ones.
	ListsOthers bool

	options Options
	absDir  string
	// named is the file that the user has named instead of a folder, or "".
	named string
	// skipped lists the formats that are not tried.
	skipped []string
	all     []string
	used    map[string]bool
	// reasons has the reason for some of the unused files. entries has what was left out within label files.
	reasons      map[string]string
	entries      folder.Omissions
	sharesImages bool
	warnings     []string
	// declaredMasks has the mask of each image, if the options' patterns match any. These masks are not in all.
	declaredMasks  map[string]string
	isDeclaredMask map[string]bool
	// unknownNames has the lines of each list that name no image.
	unknownNames map[string][]string
}

// Example is an image with its objects, or any file with its class.
type Example struct {
	folder.Annotated
	Class string
	// Masks is set by [Set.ReadMasks].
	Masks []string
	// [Set.Load] sets the other fields. With NeedsNoImages, an entry of a COCO file has its ID instead of a size.
	ID            json.RawMessage
	Width, Height int
	Objects       []annotation.Object
	// IgnoresOrientation is set if the objects were drawn without regard to the image's EXIF orientation.
	IgnoresOrientation bool
}

// Open selects the files of a set, without reading its labels. name is a folder, or one of its files: a file of labels,
// a data.yaml, or a list of images.
func Open(name string, options Options) (*Set, error) {
	s := &Set{options: options, used: map[string]bool{}, reasons: map[string]string{}}
	s.unknownNames = map[string][]string{}
	if err := s.listFiles(filepath.Clean(name)); err != nil {
		return nil, err
	}

	if err := s.setMasksAside(); err != nil {
		return nil, err
	}
	s.Paths = s.all
	s.findClassDirs()
	if err := s.chooseSplit(); err != nil {
		return nil, err
	}
	s.Images = lists.Filter(s.Paths, imagefile.HasExtension)
	s.Images = lists.Prefer(s.Images, func(image string) bool { return !s.isInMaskFolder(image) })
	return s, nil
}

// Path returns where one of the set's files is.
func (s *Set) Path(file string) string { return filepath.Join(s.Dir, file) }

// Size returns the number of the set's files, if none of its labels are read.
func (s *Set) Size() int {
	if s.named != "" {
		return 1
	}
	return len(s.Paths)
}

// SharesImages reports whether only a label file tells the set's images from the others in its folder.
func (s *Set) SharesImages() bool { return s.sharesImages }

// CountImagesBelow counts the images of any kind and split in a folder.
func (s *Set) CountImagesBelow(dir string) int {
	return lists.Count(s.all, func(file string) bool { return isBelow(dir, file) && imagefile.HasExtension(file) })
}

func isBelow(dir, file string) bool { return dir == "." || strings.HasPrefix(file, dir+"/") }

// MarkUsed records that files are used.
func (s *Set) MarkUsed(files ...string) {
	for _, file := range files {
		s.used[file] = true
	}
}

// Omit takes files out of the set, which then neither reads nor reports them. An image stays known to the label files
// that list it, but is no example.
func (s *Set) Omit(files []string) {
	isOmitted := lists.Set(files)
	isKnown := func(file string) bool { return !isOmitted[file] || imagefile.HasExtension(file) }
	s.all = lists.Filter(s.all, isKnown)
	s.Paths = lists.Filter(s.Paths, isKnown)
	s.Images = lists.Filter(s.Images, func(file string) bool { return !isOmitted[file] })
	s.MarkUsed(files...)
}

// exclude removes the matching files from Paths.
func (s *Set) exclude(reason string, matches func(file string) bool) {
	var kept []string
	for _, file := range s.Paths {
		if matches(file) {
			s.reasons[file] = reason
		} else {
			kept = append(kept, file)
		}
	}
	s.Paths = kept
}

// search describes the set to the parsers. It has the images of all splits, because one label file may list them all.
func (s *Set) search() *folder.Search {
	isImage := lists.Set(s.Images)
	isInSplit := lists.Set(s.Paths)
	paths := lists.Filter(s.all, func(file string) bool {
		if imagefile.HasExtension(file) {
			return isImage[file] || !s.isInMaskFolder(file)
		}
		return isInSplit[file]
	})

	return &folder.Search{
		Files:         s.Files,
		Paths:         paths,
		Images:        append([]string{}, s.Images...),
		Skip:          s.skipped,
		Dir:           s.absDir,
		OuterLists:    s.outerLists(),
		NeedsNoImages: s.options.NeedsNoImages,
	}
}

func hasType(file string, types ...string) bool {
	return slices.Contains(types, strings.ToLower(strings.TrimPrefix(path.Ext(file), ".")))
}
