package folder

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// This file pairs the files of real data. Unlike in a generator's output, an equal number is not enough: bolt_7.jpg
// and nut_7.txt are unrelated.

// ErrConflict matches the errors for files that contradict each other, or that can be read in two ways.
var ErrConflict = errors.New("the files are in conflict")

// classifiedError matches a sentinel, without adding its text.
type classifiedError struct {
	error
	sentinel error
}

func (e classifiedError) Is(target error) bool { return target == e.sentinel }

// Conflictf returns an error that matches [ErrConflict].
func Conflictf(format string, args ...any) error {
	return classifiedError{fmt.Errorf(format, args...), ErrConflict}
}

// imageFolder also has the folders of KITTI and of Replicator's KittiWriter.
var imageFolder = regexp.MustCompile(`(?i)^(` + strings.Join(imageDirs, "|") + `|image_2|rgb)$`)

// IsImageFolder reports whether a folder's name says that it has the images, so that those beside it have labels.
func IsImageFolder(name string) bool { return imageFolder.MatchString(name) }

// InImageFolder reports whether a file is below such a folder.
func InImageFolder(file string) bool {
	return slices.ContainsFunc(strings.Split(path.Dir(file), "/"), IsImageFolder)
}

// Stem returns a file's name without its folder and type. The stem of a.jpg.xml is a.
func Stem(file string) string {
	stem := withoutType(path.Base(file))
	if !imagefile.HasExtension(file) && imagefile.HasExtension(path.Ext(stem)) {
		return withoutType(stem)
	}
	return stem
}

// folderKeys relate the folder of a label file to that of its image, the closest relation first.
var folderKeys = []func(dir string) string{
	path.Clean,                        // a and a
	parallelStem,                      // labels/a and images/a
	path.Base,                         // xml/a and jpg/a
	path.Dir,                          // a/xml and a/jpg
	func(string) string { return "" }, // any two
}

var (
	letterRun = regexp.MustCompile(`\pL+`)
	// labelWord matches the words that say only what kind of label a file has.
	labelWord = regexp.MustCompile(`^(label|mask|gt|seg|segmentation|ann|anno|annotation|box|boxe|bbox|depth|text)s?$`)
)

// NumberedImages has the stems of images by the numbers in them.
type NumberedImages map[string][]string

// NumberImages indexes images.
func NumberImages(images []string) NumberedImages {
	index := NumberedImages{}
	for stem := range lists.Set(lists.Map(images, Stem)) {
		index[numbersOfStem(stem)] = append(index[numbersOfStem(stem)], stem)
	}
	return index
}

func numbersOfStem(stem string) string { return numbersKey(stem + ".txt") }

// StemFor returns img_7 for the stems mask_7 and gt_img_7, which name a kind of label and no other image. It returns ""
// unless exactly one image fits.
func (n NumberedImages) StemFor(labelStem string) string {
	words := letterRun.FindAllString(fold(labelStem), -1)
	if !slices.ContainsFunc(words, labelWord.MatchString) || !strings.ContainsAny(labelStem, "0123456789") {
		return ""
	}

	words = slices.DeleteFunc(words, labelWord.MatchString)
	fitting := lists.Filter(n[numbersOfStem(labelStem)], func(stem string) bool {
		isOwn := lists.Set(letterRun.FindAllString(fold(stem), -1))
		return !slices.ContainsFunc(words, func(w string) bool { return !isOwn[w] })
	})
	if len(fitting) != 1 {
		return ""
	}
	return fitting[0]
}

// PairByName returns the file of each of the search's images that has one. A file has its image's stem, followed by the
// suffix. Folders that are paired take no part in a looser relation, so the label of a deleted image does not go to an
// image of another batch.
func (s *Search) PairByName(files []string, suffix string) (map[string]string, error) {
	const exactKeys = 2
	paired := map[string]string{}
	images := s.Images

	// Where labels have the names of their images, a left-over mask_7.txt is that of a deleted mask_7.jpg.
	var numbered NumberedImages
	isStem := lists.Set(lists.Map(images, Stem))
	if !slices.ContainsFunc(files, func(file string) bool { return isStem[strings.TrimSuffix(Stem(file), suffix)] }) {
		numbered = NumberImages(images)
	}

	for i, folderKey := range folderKeys {
		keyOf := func(file, stem string) string { return folderKey(path.Join(s.Dir, path.Dir(file))) + "/" + fold(stem) }
		byKey := map[string][]string{}
		for _, image := range images {
			key := keyOf(image, Stem(image))
			byKey[key] = append(byKey[key], image)
		}

		var unpaired []string
		for _, file := range files {
			stem := strings.TrimSuffix(Stem(file), suffix)
			stem = cmp.Or(numbered.StemFor(stem), stem)
			switch found := closestImages(byKey[keyOf(file, stem)], file, stem); {
			case len(found) == 0:
				unpaired = append(unpaired, file)
			case len(found) > 1:
				return nil, Conflictf("%s may belong to %s or to %s: rename or remove one", file, found[0], found[1])
			case paired[found[0]] != "" && s.areCopies(paired[found[0]], file):
			case paired[found[0]] != "":
				return nil, Conflictf("both %s and %s belong to %s: keep one", paired[found[0]], file, found[0])
			default:
				paired[found[0]] = file
			}
		}

		files = unpaired
		if i+1 >= exactKeys {
			images = inOtherFolders(images, lists.SortedKeys(paired))
			files = inOtherFolders(files, lists.SortedValues(paired))
		}
		if len(files) == 0 {
			break
		}
	}
	return paired, nil
}

// closestImages chooses among the images whose stems differ from a file's at most in their case.
func closestImages(images []string, file, stem string) []string {
	if len(images) < 2 {
		return images
	}
	hasWholeName := func(image string) bool { return path.Base(image) == withoutType(path.Base(file)) }
	hasSameCase := func(image string) bool { return Stem(image) == stem }
	for _, isCloser := range []func(string) bool{hasWholeName, hasSameCase, InImageFolder} {
		if closer := lists.Filter(images, isCloser); closer != nil {
			images = closer
		}
	}
	return images
}

// inOtherFolders returns the files whose folders have none of the others.
func inOtherFolders(files, others []string) []string {
	isTaken := lists.Set(lists.Map(others, path.Dir))
	return lists.Filter(files, func(file string) bool { return !isTaken[path.Dir(file)] })
}
