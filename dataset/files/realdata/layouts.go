package realdata

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// splitFolder is a folder with the name of a split.
type splitFolder struct{ path, name, role string }

// splitFolders returns the first such folder in the path of each folder of some files.
func (s *Set) splitFolders(files []string) map[string]splitFolder {
	dirs := lists.SortedKeys(lists.Set(lists.Map(files, path.Dir)))
	isVariant := splitVariants(strings.Split(strings.Join(lists.Map(dirs, s.layoutPath), "/"), "/"))

	found := map[string]splitFolder{}
	for _, dir := range dirs {
		parts := strings.Split(dir, "/")
		names := strings.Split(s.layoutPath(dir), "/")
		if i := slices.IndexFunc(names, splitName.MatchString); i >= 0 {
			found[dir] = splitFolder{path.Join(parts[:i+1]...), parts[i], roleOf(parts[i])}
		} else if i := slices.IndexFunc(names, func(name string) bool { return isVariant[name] }); i >= 0 {
			word := splitWordOf(parts[i])
			found[dir] = splitFolder{path.Join(parts[:i+1]...), word, roleOf(word)}
		}
	}
	return found
}

// splitVariants returns the names that differ from another only in the word for a split, as seg_train and seg_test do,
// and toy_train and test_tube do not.
func splitVariants(names []string) map[string]bool {
	rest := func(name string) string { return splitWord.ReplaceAllString(strings.ToLower(name), "/") }
	names = lists.Filter(names, splitWord.MatchString)
	roles := map[string][]string{}
	for _, name := range names {
		roles[rest(name)] = lists.AppendUnique(roles[rest(name)], roleOf(splitWordOf(name)))
	}
	return lists.Set(lists.Filter(names, func(name string) bool { return len(roles[rest(name)]) > 1 }))
}

// folderSplits divides images by folders such as train/images and images/val.
func (s *Set) folderSplits(images []string) []split {
	folders := s.splitFolders(images)

	// Two classes may have such names: among many, or where nothing but their folders labels the images.
	dirs := lists.SortedKeys(lists.Set(lists.Map(images, path.Dir)))
	isFlat := !slices.ContainsFunc(dirs, func(dir string) bool { return strings.Contains(dir, "/") })
	hasOtherFolder := slices.ContainsFunc(dirs, func(dir string) bool { return dir != "." && folders[dir].path == "" })
	hasLabelFiles := slices.ContainsFunc(s.all, mayHaveLabels) || s.HasMasks()
	if isFlat && (len(dirs) > 3*len(folders) || (hasOtherFolder && !hasLabelFiles)) {
		return nil
	}

	byName := map[string]split{}
	for _, image := range images {
		if f := folders[path.Dir(image)]; f.path != "" {
			byName[f.name] = split{name: f.name, source: f.path, images: append(byName[f.name].images, image)}
		}
	}
	return lists.SortedValues(byName)
}

// columnSplits divides images by a column such as split.
func (s *Set) columnSplits(images []string) []split {
	search := &folder.Search{Files: s.Files, Paths: s.all, Images: images}
	byName := map[string]split{}
	for _, table := range search.SplitTables() {
		names := search.ReadSplitColumn(table)
		for _, image := range lists.SortedKeys(names) {
			if name := names[image]; roleOf(name) != "" {
				byName[name] = split{name: name, source: table, images: append(byName[name].images, image)}
			}
		}
	}
	return lists.SortedValues(byName)
}

func isJSONLines(file string) bool { return hasType(file, "jsonl", "ndjson") }

// recordSplits finds files such as train.jsonl and test.jsonl in a folder without images or sounds.
func recordSplits(files []string) []split {
	if slices.ContainsFunc(files, imagefile.HasExtension) || slices.ContainsFunc(files, isSound) {
		return nil
	}
	byRole := map[string]split{}
	for _, file := range lists.Filter(files, isJSONLines) {
		if role := roleOf(splitOfLabelFile(file)); role != "" {
			byRole[role] = split{name: role, source: file, images: append(byRole[role].images, file)}
		}
	}
	return lists.SortedValues(byRole)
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
		if listed := s.listedImages(file, images, strings.TrimSpace); listed != nil {
			splits = append(splits, split{name: folder.Stem(file), source: file, images: listed})
		}
	}
	return splits
}

// otherListedSplits finds the lists in any folder whose names have the word for a split, such as autosplit_val.txt. A
// label may follow each image.
func (s *Set) otherListedSplits(images []string) (splits []split) {
	withoutLabel := func(line string) string {
		if ends := imageName.FindAllStringIndex(line, -1); ends != nil {
			line = line[:ends[len(ends)-1][1]]
		}
		return strings.TrimSpace(line)
	}

	// The labels of single images, such as train_7.txt, are too many to try.
	const maxLists = 50
	isStem := lists.Set(lists.Map(images, folder.Stem))
	files := lists.Filter(s.all, func(file string) bool {
		return hasType(file, "txt") && !isStem[folder.Stem(file)] && splitOfLabelFile(file) != ""
	})
	for _, file := range lists.Head(files, maxLists) {
		if listed := s.listedImages(file, images, withoutLabel); listed != nil {
			splits = append(splits, split{name: splitOfLabelFile(file), source: file, images: listed})
		}
	}
	return splits
}

// listedImages returns the images of a text file. nameOf returns the path or the stem on a line.
func (s *Set) listedImages(list string, images []string, nameOf func(line string) string) []string {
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
		name := nameOf(line)
		image, _ := index.Find(name, list) // it is "" if several match
		switch {
		case exists[image]:
			found = append(found, image)
		case byStem[name] != nil:
			found = append(found, byStem[name]...)
		case byStem[path.Base(name)] != nil: // a path without its extension
			found = append(found, lists.Filter(byStem[path.Base(name)], func(image string) bool {
				return strings.HasSuffix("/"+path.Dir(image), "/"+path.Dir(name))
			})...)
		case name != "":
			unknown = append(unknown, name)
		}
	}
	if found == nil {
		return nil
	}

	s.unknownNames[list] = lists.Map(unknown, func(name string) string { return name + " in " + list })
	return lists.SortedKeys(lists.Set(found))
}

// declaredSplits reads the keys train, val and test of YOLO's data.yaml. It skips a file that declares no split for the
// set's use, or whose paths all lead elsewhere.
func (s *Set) declaredSplits(images []string) (splits []split) {
	for _, file := range s.all {
		isElsewhere := func(image string) bool { return !isBelow(path.Dir(file), image) }
		if !hasType(file, "yaml", "yml") || file != cmp.Or(s.named, file) || slices.ContainsFunc(images, isElsewhere) {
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
		name := s.localPath(path.Dir(file), fmt.Sprint(value))
		found := lists.Filter(images, func(image string) bool { return isBelow(name, image) })
		if found == nil {
			found = s.listedImages(name, images, strings.TrimSpace)
		}
		if found == nil {
			x.missing = append(x.missing, fmt.Sprint(value))
		}
		x.images = append(x.images, found...)
		x.declared = append(x.declared, name)
	}
	return x
}

// localPath returns the longest end of a path that a folder has, or "". The path may be one of another machine, and
// Roboflow prefixes it with "../".
func (s *Set) localPath(dir, name string) string {
	name = path.Clean(strings.ReplaceAll(name, `\`, "/"))
	for name != "" {
		if _, err := os.Stat(s.Path(path.Join(dir, name))); err == nil && filepath.IsLocal(name) {
			return path.Join(dir, name)
		}
		_, name, _ = strings.Cut(name, "/")
	}
	return ""
}
