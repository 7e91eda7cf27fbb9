package realdata

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/imagefile"
)

// The roles of splits.
const (
	train      = "train"
	validation = "val"
	test       = "test"
)

const splitPattern = `(train|val|test)(?:ing|id|idation)?(?:[_-]?(?:set|data|images|labels|\d+))?`

var (
	splitName = regexp.MustCompile(`(?i)^(?:obj_)?` + splitPattern + `$`) // CVAT writes obj_train_data
	// splitWord matches the stems instances_val2017 and train_labels.
	splitWord = regexp.MustCompile(`(?i)(?:^|[._-])((?:train|val|test)(?:ing|id|idation)?\d*)(?:$|[._-])`)
	// splitList matches the lists of Pascal VOC, KITTI and Darknet.
	splitList = regexp.MustCompile(`(?i)(^|(^|/)imagesets/(main/)?)` + splitPattern + `\.txt$`)
)

// roleOf returns the role of a split with some name, or "" if that is no split's name.
func roleOf(name string) string {
	if match := splitName.FindStringSubmatch(name); match != nil {
		return strings.ToLower(match[1])
	}
	return ""
}

func isImageList(file string) bool {
	return hasType(file, "txt") && (splitList.MatchString(file) || strings.Contains(file, "ImageSets/"))
}

func splitOfLabelFile(file string) string {
	if match := splitWord.FindStringSubmatch(folder.Stem(file)); match != nil {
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
	images := prefer(s.all, imagefile.HasExtension) // class folders may have other files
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
	if chosen.images == nil {
		s.unlistedReason = unlisted
	}
	if len(chosen.declared) == 1 {
		s.DeclaredPath = chosen.declared[0]
	}
	s.SplitFiles = slices.DeleteFunc(append([]string{chosen.source}, chosen.declared...), s.isFolder)
	s.MarkUsed(s.SplitFiles...)
	s.keepSplit(chosen, splits)
	return nil
}

// findSplits returns the splits that a dataset declares, or else those that its names show. One name alone, such as the
// class train among vehicles, divides nothing.
func (s *Set) findSplits(images []string) []split {
	if declared := s.declaredSplits(images); declared != nil {
		return declared
	}
	for _, find := range []func([]string) []split{s.listedSplits, folderSplits, s.labelFileSplits} {
		splits := find(images)
		if slices.ContainsFunc(splits, func(x split) bool { return roleOf(x.name) != roleOf(splits[0].name) }) {
			return splits
		}
	}
	return nil
}

func (s *Set) roles() []string {
	if s.options.Use == Training {
		return []string{train}
	}
	return []string{validation, test}
}

func (s *Set) splitForUse(splits []split) (split, error) {
	for _, role := range s.roles() {
		candidates := lists.Filter(splits, func(x split) bool { return roleOf(x.name) == role })
		if candidates == nil {
			continue
		}

		first := candidates[0]
		if other, differs := lists.First(candidates, func(x split) bool {
			return x.name != first.name || !slices.Equal(x.images, first.images)
		}); differs {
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
	return split{}, folder.Conflictf("it has no split for training, but %s: name one of them instead", humanize.List(sources))
}

// keepNamed keeps the images that the named file lists, or else makes it the only file of labels.
func (s *Set) keepNamed(images []string) {
	if listed := s.listedImages(s.named, images); listed != nil {
		s.Split = folder.Stem(s.named)
		s.MarkUsed(s.named)
		s.keepSplit(split{name: s.Split, images: listed}, []split{{images: images}})
		return
	}
	s.unlistedReason = unlisted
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

	// A list may take its images from the folder of another split.
	folders := splitFolders(s.all)
	roles := map[string]bool{"": true, roleOf(chosen.name): true}
	for _, image := range chosen.images {
		roles[folders[path.Dir(image)].role] = true
	}

	s.exclude(otherSplit, func(file string) bool {
		stem := folder.Stem(file)
		switch {
		case isChosen[file], folder.IsClassList(file):
			return false
		case isInSplits[file], !roles[folders[path.Dir(file)].role]:
			return true
		case stems[stem]:
			return !chosenStems[stem]
		}
		isList := isImageList(file)
		isOwnList := isList && roles[roleOf(stem)] && roleOf(stem) != ""
		return (isList && !isOwnList) || (!roles[roleOf(splitOfLabelFile(file))] && s.labelsManyImages(file))
	})
	s.exclude(noSplit, func(file string) bool {
		return chosen.images != nil && !isChosen[file] && imagefile.HasExtension(file) && !isInMaskFolder(file)
	})
}

// splitFolder is a folder with the name of a split.
type splitFolder struct{ path, role string }

// splitFolders returns the first such folder in the path of each folder of some files.
func splitFolders(files []string) map[string]splitFolder {
	found := map[string]splitFolder{}
	for dir := range lists.Set(lists.Map(files, path.Dir)) {
		parts := strings.Split(dir, "/")
		if i := slices.IndexFunc(parts, splitName.MatchString); i >= 0 {
			found[dir] = splitFolder{path.Join(parts[:i+1]...), roleOf(parts[i])}
		}
	}
	return found
}

// folderSplits divides images by folders such as train/images and images/val.
func folderSplits(images []string) []split {
	folders := splitFolders(images)
	byName := map[string]split{}
	for _, image := range images {
		if dir := folders[path.Dir(image)].path; dir != "" {
			name := path.Base(dir)
			byName[name] = split{name: name, source: dir, images: append(byName[name].images, image)}
		}
	}
	return lists.SortedValues(byName)
}

// labelFileSplits finds files such as train.json and val.json, whose images share a folder.
func (s *Set) labelFileSplits([]string) []split {
	byName := map[string]split{}
	for _, file := range lists.Filter(s.all, mayHaveLabels) {
		if name := splitOfLabelFile(file); name != "" && s.labelsManyImages(file) {
			byName[name] = split{name: name, source: file}
		}
	}
	return lists.SortedValues(byName)
}

// listedSplits finds lists such as ImageSets/Main/val.txt.
func (s *Set) listedSplits(images []string) (splits []split) {
	for _, file := range s.all {
		if !splitName.MatchString(folder.Stem(file)) || !splitList.MatchString(file) {
			continue
		}
		if listed := s.listedImages(file, images); listed != nil {
			splits = append(splits, split{name: folder.Stem(file), source: file, images: listed})
		}
	}
	return splits
}

// listedImages returns the images of a text file that has a path or a stem on each line.
func (s *Set) listedImages(list string, images []string) []string {
	if !hasType(list, "txt") {
		return nil
	}
	byStem := map[string][]string{}
	for _, image := range images {
		byStem[folder.Stem(image)] = append(byStem[folder.Stem(image)], image)
	}
	index := folder.IndexOf(images)
	exists := lists.Set(images)

	text, _ := folder.ReadText(s.Files, list) // it is then counted as unread
	var found, unknown []string
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		name := strings.TrimSpace(line)
		image, _ := index.Find(name, list) // it is "" if several match
		switch {
		case exists[image]:
			found = append(found, image)
		case byStem[name] != nil:
			found = append(found, byStem[name]...)
		case name != "":
			unknown = append(unknown, name)
		}
	}
	if found == nil {
		return nil
	}

	for _, name := range unknown {
		s.entries.Add(missingImages, name+" in "+list)
	}
	return lists.SortedKeys(lists.Set(found))
}

// declaredSplits reads the keys train, val and test of YOLO's data.yaml. It skips a file that declares no split for the
// set's use, or whose paths all lead elsewhere.
func (s *Set) declaredSplits(images []string) (splits []split) {
	for _, file := range s.all {
		if !hasType(file, "yaml", "yml") || path.Dir(file) != "." || file != cmp.Or(s.named, file) {
			continue
		}
		var keys map[string]any
		text, _ := folder.ReadText(s.Files, file)
		_ = yaml.Unmarshal([]byte(text), &keys) // reading its classes reports both errors

		var own []split
		for _, role := range []string{train, validation, test} {
			if keys[role] != nil && keys[role] != "" && keys["names"] != nil {
				own = append(own, s.declaredSplit(file, role, keys[role], images))
			}
		}
		hasImages := slices.ContainsFunc(own, func(x split) bool { return x.images != nil })
		hasUse := slices.ContainsFunc(own, func(x split) bool { return slices.Contains(s.roles(), x.name) })
		if hasImages && hasUse {
			splits = append(splits, own...)
		}
	}
	return splits
}

// declaredSplit resolves the value of such a key: one or more folders or lists.
func (s *Set) declaredSplit(file, role string, value any, images []string) split {
	values, isList := value.([]any)
	if !isList {
		values = []any{value}
	}

	x := split{name: role, source: file}
	for _, value := range values {
		name := s.localPath(fmt.Sprint(value))
		found := lists.Filter(images, func(image string) bool { return isBelow(name, image) })
		if found == nil {
			found = s.listedImages(name, images)
		}
		if found == nil {
			x.missing = append(x.missing, fmt.Sprint(value))
		}
		x.images = append(x.images, found...)
		x.declared = append(x.declared, name)
	}
	return x
}

// localPath returns the longest end of a path that the folder has, or "". The path may be one of another machine, and
// Roboflow prefixes it with "../".
func (s *Set) localPath(name string) string {
	name = path.Clean(strings.ReplaceAll(name, `\`, "/"))
	for name != "" {
		if _, err := os.Stat(s.Path(name)); err == nil && filepath.IsLocal(name) {
			break
		}
		_, name, _ = strings.Cut(name, "/")
	}
	return name
}
