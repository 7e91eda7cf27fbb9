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

	"hone/dataio/importing/folder"
	"hone/internal/lists"
)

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

	// Among many classes, such as words, two may have such names.
	dirs := lists.SortedKeys(lists.Set(lists.Map(images, path.Dir)))
	isFlat := !slices.ContainsFunc(dirs, func(dir string) bool { return strings.Contains(dir, "/") })
	if isFlat && len(dirs) > 3*len(folders) {
		return nil
	}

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
