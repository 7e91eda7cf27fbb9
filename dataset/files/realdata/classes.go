package realdata

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	loopspace "hone/loop/space"
)

// FormatClassFolders is the format of a set that has a folder for each class.
const FormatClassFolders = "a folder for each class"

// NoClass is the label of a listed file that belongs to no class.
const NoClass = "none of these"

var (
	// listFile matches the lists of files with their classes or texts.
	listFile = regexp.MustCompile(`(?i)(^|/)(labels|metadata|gt)\.(txt|csv|tsv|jsonl)$`)
	// layoutFolder matches the folders that are no classes.
	layoutFolder = regexp.MustCompile(`(?i)^(images|labels|annotations|masks|jpegimages)$`)
)

// ReadClasses reads each image's class from a list, or else from the name of its folder.
func (s *Set) ReadClasses() error {
	listed, err := s.ReadList("class")
	if err != nil && s.options.Use == Training {
		return err
	}
	if err != nil { // it may be meant for the trainer alone
		s.entries.Add(unreadableLabels, err.Error())
	}

	inFolders := s.ClassFolders()
	if err := s.compareWithFolders(listed, inFolders); err != nil {
		return err
	}
	if s.sharesImages && len(inFolders) > 0 {
		if listed == nil {
			return folder.Conflictf("its images may be all in the class folders, or only those of %s: "+
				"give that file the columns file and label, or move it out of the folder", humanize.List(s.SplitFiles))
		}
		s.exclude(unlisted, func(file string) bool { return inFolders[file] != "" && listed[file] == "" })
	}
	if listed == nil || (s.options.Use != Training && dividesAlike(listed, inFolders)) { // trainers go by the folders
		s.ReadClassFolders()
		return nil
	}
	s.addClasses(listed)
	return nil
}

// ReadClassFolders is [Set.ReadClasses] for a folder whose lists may have other labels than classes.
func (s *Set) ReadClassFolders() {
	if classes := s.ClassFolders(); len(classes) > 0 {
		s.Format = FormatClassFolders
		s.addClasses(classes)
	}
}

func (s *Set) addClasses(classes map[string]string) {
	for _, file := range lists.Filter(s.Paths, func(file string) bool { return classes[file] != "" }) {
		class := strings.TrimSpace(classes[file])
		s.Examples = append(s.Examples, Example{Annotated: folder.Annotated{Image: file}, Class: class})
		s.MarkUsed(file)
	}
}

// ClassNames returns the classes of the examples and of their objects, sorted. s may be nil.
func (s *Set) ClassNames() []string {
	if s == nil {
		return nil
	}
	isClass := map[string]bool{}
	for i := range s.Examples {
		isClass[s.Examples[i].Class] = true
		for _, object := range s.Examples[i].Objects {
			isClass[object.Class] = true
		}
	}
	delete(isClass, "")
	return lists.SortedKeys(isClass)
}

// compareWithFolders rejects a list that puts a file into the class of another folder.
func (s *Set) compareWithFolders(listed, inFolders map[string]string) error {
	folders := evidence.NewClasses(nil /* renamed */, lists.SortedValues(inFolders))
	for _, file := range lists.SortedKeys(listed) {
		if inFolders[file] != "" && folders.Has(listed[file]) && folders.Spell(listed[file]) != inFolders[file] {
			return folder.Conflictf("the class of %s may be %q, by its folder, or %q, by %s: correct one",
				file, inFolders[file], listed[file], s.Format)
		}
	}
	return nil
}

// dividesAlike reports whether the listed files of each folder share their label.
func dividesAlike(listed, inFolders map[string]string) bool {
	labels := map[string]string{}
	for file, label := range listed {
		dir := inFolders[file]
		if dir == "" || cmp.Or(labels[dir], label) != label {
			return false
		}
		labels[dir] = label
	}
	return true
}

// ClassFolders returns the class of each file in a folder below ClassRoot, or nil if those folders are no classes. Other
// files than images count only if there is no image.
func (s *Set) ClassFolders() map[string]string {
	classes := map[string]string{}
	root := s.ClassRoot()
	for _, file := range lists.Prefer(s.Paths, imagefile.HasExtension) {
		class, _, isInFolder := strings.Cut(strings.TrimPrefix(file, root+"/"), "/")
		if isInFolder && isBelow(root, file) {
			classes[file] = class
		}
	}

	names := lists.SortedKeys(lists.Set(lists.SortedValues(classes)))
	isLayout := func(name string) bool { return layoutFolder.MatchString(name) && !s.ClassDirs[path.Join(root, name)] }
	if (s.named != "" && s.Split == "") || slices.ContainsFunc(names, isLayout) {
		return nil
	}
	return classes
}

// ClassRoot returns the folder that has the class folders: that of the split, or one within it that encloses them all.
func (s *Set) ClassRoot() string {
	root := s.SplitRoot()
	for {
		names, _ := s.subfolders(root)
		if len(names) != 1 || !s.enclosesClasses(path.Join(root, names[0])) {
			return root
		}
		root = path.Join(root, names[0])
	}
}

// subfolders returns the folders with examples in a folder, and whether that has examples of its own.
func (s *Set) subfolders(dir string) (_ []string, hasFiles bool) {
	names := map[string]bool{}
	for _, file := range lists.Prefer(s.Paths, imagefile.HasExtension) {
		if path.Dir(file) == dir {
			hasFiles = true
		} else if isBelow(dir, file) {
			name, _, _ := strings.Cut(strings.TrimPrefix(file, dir+"/"), "/")
			names[name] = true
		}
	}
	return lists.SortedKeys(names), hasFiles
}

// enclosesClasses reports whether a folder without siblings has the classes in it, rather than being the only class. As
// in an import, the levels of the space decide. Without any, it must consist of folders.
func (s *Set) enclosesClasses(dir string) bool {
	names, hasFiles := s.subfolders(dir)
	if name := path.Base(dir); s.isLevel(name) && (s.ClassDirs[dir] || !isLayoutName(name)) {
		return false
	}
	if 2*lists.Count(names, s.isLevel) > len(names) {
		return true
	}
	mayHaveOtherLabels := layoutFolder.MatchString(path.Base(dir)) && slices.ContainsFunc(s.UnreadLabels(), mayHaveLabels)
	return s.options.NeedsClasses() && !hasFiles && !mayHaveOtherLabels
}

// NeedsClasses reports whether the training data have class folders, or an unknown format.
func (o Options) NeedsClasses() bool { return o.Format == "imagefolder" || o.Format == "" }

func (s *Set) isLevel(name string) bool {
	space := cmp.Or(s.options.Space, &loop.Space{})
	return slices.ContainsFunc(space.Factors, func(f loop.Factor) bool { return f.Kind != loopspace.Numeric && f.Level(name) >= 0 })
}

// ReadList returns the label of each image that has one, or nil if the folder has no list. kind is "text" or "class".
func (s *Set) ReadList(kind string) (labels map[string]string, _ error) {
	if s.named != "" && len(s.Images) == 0 { // every word of a table of texts would be looked up in vain
		return nil, nil
	}
	isList := func(file string) bool {
		isChosen := file == s.named || slices.Contains(s.SplitFiles, file)
		return mayHaveLabels(file) && (listFile.MatchString(file) || (isChosen && (s.sharesImages || !hasType(file, "txt"))))
	}
	list, err := s.search().ReadLists(lists.Filter(s.Paths, isList), kind)
	if err != nil || len(list.Files) == 0 {
		return nil, err
	}

	s.Format = "the list " + humanize.List(humanize.Abbreviate(list.Files, 3))
	s.LabelFiles = append(s.LabelFiles, list.Files...)
	s.MarkUsed(list.Files...)
	s.entries = append(s.entries, list.LeftOut...)

	labels = map[string]string{}
	for _, file := range s.Images {
		switch strings.ToLower(strings.TrimSpace(list.Labels[file])) {
		case "":
		case NoClass:
			s.reasons[file] = withoutClass
		default:
			labels[file] = list.Labels[file]
		}
	}
	return labels, nil
}

// WithoutClass lists the files whose label is [NoClass].
func (s *Set) WithoutClass() []string {
	return lists.Filter(s.Images, func(file string) bool { return s.reasons[file] == withoutClass })
}
