package realdata

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usertext"
)

// The roles of splits.
const (
	train              = "train"
	trainAndValidation = "trainval"
	validation         = "val"
	test               = "test"
)

const splitPattern = `(trainval|train|val|dev|eval|test)(?:ing|id|idation|uation)?(?:[_-]?(?:set|data|images|labels|\d+))?`

var (
	splitName = regexp.MustCompile(`(?i)^(?:obj_)?` + splitPattern + `$`) // CVAT writes obj_train_data
	// splitWord matches the stems instances_val2017 and train_labels.
	splitWord = regexp.MustCompile(`(?i)(?:^|[ ._-])((?:trainval|train|val|dev|eval|test)(?:ing|id|idation)?\d*)(?:$|[ ._-])`)
	// splitList matches the lists of Pascal VOC, KITTI and Darknet.
	splitList = regexp.MustCompile(`(?i)(^|(^|/)imagesets/(main/)?)` + splitPattern + `\.txt$`)
)

// roleOf returns the role of a split with some name, or "" if that is no split's name.
func roleOf(name string) string {
	match := splitName.FindStringSubmatch(strings.ToLower(name))
	switch {
	case match == nil:
		return ""
	case match[1] == "dev", match[1] == "eval":
		return validation
	}
	return match[1]
}

func isImageList(file string) bool {
	return hasType(file, "txt") && (splitList.MatchString(file) || strings.Contains(file, "ImageSets/"))
}

func splitOfLabelFile(file string) string { return splitWordOf(folder.Stem(file)) }

// splitWordOf returns the word of a name that may denote a split, or "".
func splitWordOf(name string) string {
	if match := splitWord.FindStringSubmatch(name); match != nil {
		return match[1]
	}
	return ""
}

// split is a part of a dataset.
type split struct {
	name string
	// source is the path that the user can name to choose it.
	source string
	// images is nil if its label file lists them.
	images []string
	// declared has the paths that a data.yaml gives, and missing those that lead to no image.
	declared, missing []string
}

// chooseSplit removes the files of the other splits from Paths.
func (s *Set) chooseSplit() error {
	images := lists.Prefer(s.all, imagefile.HasExtension) // class folders may have other files
	if s.named != "" && !hasType(s.named, "yaml", "yml") {
		s.keepNamed(images)
		return nil
	}

	splits := s.findSplits(images)
	s.Splits = lists.Map(splits, func(x split) string { return x.name })
	if splits == nil || s.options.Use == Whole {
		return nil
	}
	chosen, err := s.splitForUse(splits)
	if err != nil {
		return err
	}

	s.Split = chosen.name
	s.sharesImages = chosen.images == nil
	if len(chosen.declared) == 1 {
		s.DeclaredPath = chosen.declared[0]
	}
	s.SplitFiles = slices.DeleteFunc(append([]string{chosen.source}, chosen.declared...), s.isFolder)
	s.MarkUsed(s.SplitFiles...)
	s.keepSplit(chosen, splits)
	return s.checkSplitEncoding()
}

// checkSplitEncoding rejects a list in another encoding: the split would lack the images with accented names.
func (s *Set) checkSplitEncoding() error {
	for _, file := range s.SplitFiles {
		if !hasType(file, "txt", "csv", "tsv") {
			continue
		}
		if _, err := folder.ReadText(s.Files, file); errors.Is(err, usertext.ErrEncoding) {
			return err
		}
	}
	return nil
}

// findSplits returns the splits that a dataset declares, or else those that its names show.
func (s *Set) findSplits(images []string) []split {
	if declared := s.declaredSplits(images); declared != nil {
		return declared
	}

	// The first layout with two roles counts. One name alone, such as the class train, divides nothing.
	layouts := []func([]string) []split{
		s.listedSplits, s.columnSplits, s.folderSplits, s.labelFileSplits, s.otherListedSplits, recordSplits,
	}
	for _, find := range layouts {
		splits := find(images)
		if slices.ContainsFunc(splits, func(x split) bool { return roleOf(x.name) != roleOf(splits[0].name) }) {
			return splits
		}
	}
	return nil
}

func (s *Set) roles() []string {
	if s.options.Use == Training {
		return []string{train, trainAndValidation}
	}
	if role := roleOfSet(s.options.EvalSet); role != "" {
		return []string{role, validation, test}
	}
	return []string{validation, test}
}

// roleOfSet returns the role of an evaluation set with a name such as valid or real-test, or "".
func roleOfSet(name string) string {
	name = humanize.Unversioned(name)
	if roleOf(splitWordOf(name)) == test {
		return test
	}
	return roleOf(name)
}

// HasOtherSplitFor reports whether an evaluation set is named after another of the folder's splits than the chosen one.
func (s *Set) HasOtherSplitFor(evalSet string) bool {
	role := roleOfSet(evalSet)
	return role != roleOf(s.Split) && slices.Contains(lists.Map(s.Splits, roleOf), role)
}

// CheckRecordSplits rejects JSON lines whose key split has the names of two splits.
func (s *Set) CheckRecordSplits(names []string) error {
	names = lists.Filter(names, splitName.MatchString)
	if len(lists.Set(lists.Map(names, roleOf))) < 2 {
		return nil
	}
	return folder.Conflictf("its lines belong to the splits %s: name a file that has only those for training",
		humanize.List(names))
}

func (s *Set) splitForUse(splits []split) (split, error) {
	for _, role := range s.roles() {
		candidates := lists.Filter(splits, func(x split) bool { return roleOf(x.name) == role })
		if candidates == nil {
			continue
		}

		first := candidates[0]
		differs := func(x split) bool { return x.name != first.name || !slices.Equal(x.images, first.images) }
		if other, hasOther := lists.First(candidates, differs); hasOther {
			return split{}, folder.Conflictf("its split %s may be that of %s or of %s: name one of them instead",
				role, s.Path(first.source), s.Path(other.source))
		}
		if first.missing != nil {
			return split{}, fmt.Errorf("%s gives %s for %s, but the folder has no such images: correct that path",
				first.source, first.missing[0], first.name)
		}
		return first, nil
	}

	sources := lists.Map(splits, func(x split) string { return s.Path(x.source) })
	return split{}, folder.Conflictf("it has no split %s, but %s: name one of them instead",
		s.roles()[0], humanize.List(sources))
}

// keepNamed keeps the images that the named file lists, or else makes it the only file of labels.
func (s *Set) keepNamed(images []string) {
	if listed := s.listedImages(s.named, images, strings.TrimSpace); listed != nil {
		s.Split = folder.Stem(s.named)
		s.MarkUsed(s.named)
		s.keepSplit(split{name: s.Split, images: listed}, []split{{images: images}})
		return
	}
	s.sharesImages = true
	s.exclude(notNamed, func(file string) bool {
		return file != s.named && !imagefile.HasExtension(file) && !folder.IsClassList(file)
	})
}

// keepSplit keeps a split's images, and the files that may have their labels.
func (s *Set) keepSplit(chosen split, splits []split) {
	isChosen := lists.Set(chosen.images)
	chosenStems := lists.Set(lists.Map(chosen.images, folder.Stem))
	inSplits := slices.Concat(lists.Map(splits, func(x split) []string { return x.images })...)
	isInSplits := lists.Set(inSplits)
	stems := lists.Set(lists.Map(inSplits, folder.Stem))
	isSource := lists.Set(lists.Map(splits, func(x split) string { return x.source }))

	// A list may take its images from the folder of another split.
	folders := s.splitFolders(s.all)
	roles := map[string]bool{"": true, roleOf(chosen.name): true}
	for _, image := range chosen.images {
		roles[folders[path.Dir(image)].role] = true
	}

	s.exclude(otherSplit, func(file string) bool {
		stem := folder.Stem(file)
		switch {
		case isChosen[file], file == chosen.source, folder.IsClassList(file):
			return false
		case isInSplits[file], !roles[folders[path.Dir(file)].role]:
			return true
		case isSource[file] && !roles[roleOf(splitOfLabelFile(file))]:
			return true
		case stems[stem]:
			return !chosenStems[stem]
		}
		isList := isImageList(file)
		isOwnList := isList && roles[roleOf(stem)] && roleOf(stem) != ""
		return (isList && !isOwnList) || (!roles[roleOf(splitOfLabelFile(file))] && s.labelsManyImages(file))
	})
	s.exclude(noSplit, func(file string) bool {
		isImage := imagefile.HasExtension(file) && !s.isInMaskFolder(file)
		hasRecords := isChosen[chosen.source] && isJSONLines(file)
		return chosen.images != nil && !isChosen[file] && (isImage || hasRecords)
	})
}

// checkUndivided rejects examples of which only some are in the folder of a split, such as test beside pool.
func (s *Set) checkUndivided(examples []string) error {
	if s.Split != "" || s.named != "" || s.options.Use == Whole {
		return nil
	}
	folders := s.splitFolders(examples)
	other, hasOther := lists.First(lists.SortedValues(folders), func(f splitFolder) bool {
		return s.options.Use == Evaluation || !slices.Contains(s.roles(), f.role)
	})
	outside, hasOutside := lists.First(examples, func(file string) bool { return folders[path.Dir(file)].role == "" })
	if !hasOther || !hasOutside {
		s.warnOfSplitWords(examples)
		return nil
	}

	if s.options.Use == Training { // the checks for overlap refuse any that are evaluated
		s.warnings = append(s.warnings, "The images in "+s.Path(other.path)+" are trained on too.")
		return nil
	}
	return folder.Conflictf("%s may be a split of its own, or belong with %s: name one of them, or rename the first",
		s.Path(other.path), s.Path(path.Dir(outside)))
}

// WithoutEvaluationFolders drops the images in folders such as val and test, unless the chosen split has them.
func (s *Set) WithoutEvaluationFolders(images []string) []string {
	folders := s.splitFolders(images)
	return lists.Filter(images, func(image string) bool {
		role := folders[path.Dir(image)].role
		return s.Split != "" || (role != validation && role != test)
	})
}

// warnOfSplitWords warns of folders such as old_train and test_photos, which may also be named after what they show.
func (s *Set) warnOfSplitWords(examples []string) {
	byRole := map[string]string{}
	for _, dir := range lists.SortedKeys(lists.Set(lists.Map(examples, path.Dir))) {
		if word := splitWordOf(strings.ReplaceAll(s.layoutPath(dir), "/", " ")); word != "" {
			byRole[roleOf(word)] = s.Path(dir)
		}
	}
	if len(byRole) > 1 {
		s.warnings = append(s.warnings, "The folders "+humanize.List(lists.SortedValues(byRole))+
			" are read as one set. If they are splits, name one of them instead.")
	}
}

// SplitRoot returns the folder of a split, if that has all of the set's examples, and otherwise ".".
func (s *Set) SplitRoot() string {
	files := lists.Filter(lists.Prefer(s.Paths, imagefile.HasExtension), func(file string) bool { return path.Dir(file) != "." })
	folders := s.splitFolders(s.all)
	roots := lists.Set(lists.Map(files, func(file string) string { return folders[path.Dir(file)].path }))
	if len(roots) != 1 || roots[""] {
		return "."
	}
	return lists.SortedKeys(roots)[0]
}
