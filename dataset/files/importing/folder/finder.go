package folder

import (
	"io"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/internal/usertext"
)

// finder resolves the names in lists and label files, which may be paths, names or stems.
type finder struct {
	all, mains, stems Files
	exists            map[string]bool
	byStem            map[string][]string
	// hasMains has the folders with a main file in or below them.
	hasMains map[string]bool
	// types has the types of the main files.
	types map[string]bool
}

func (s *Search) newFinder() *finder {
	mains, err := s.mainFiles()
	if err != nil { // the labels tell which files are the main ones
		mains = lists.Filter(s.Paths, func(file string) bool { return !isAuxiliary(Type(file)) })
	}

	f := &finder{
		all:      IndexOf(s.Paths),
		mains:    IndexOf(mains),
		exists:   lists.Set(s.Paths),
		byStem:   map[string][]string{},
		hasMains: map[string]bool{},
		types:    lists.Set(lists.Map(mains, Type)),
	}
	for _, file := range mains {
		stem := withoutType(file)
		f.byStem[stem] = append(f.byStem[stem], file)
		for dir := path.Dir(file); dir != path.Dir(dir); dir = path.Dir(dir) {
			f.hasMains[dir] = true
		}
	}
	f.stems = IndexOf(lists.SortedKeys(f.byStem))
	f.stems.folders = f.all.folders
	return f
}

// find returns the file that a name in a label file denotes, or "" if there is no single one.
func (f *finder) find(name, labelFile string) string {
	name = strings.TrimSpace(name)
	file := f.findAnywhere(name, labelFile)

	// The a.png of train/labels.txt is not test/a.png.
	dir := path.Dir(labelFile)
	isLocalName := f.hasMains[dir] && !strings.ContainsAny(name, `/\`)
	if isLocalName && !strings.HasPrefix(file, dir+"/") {
		return ""
	}
	return file
}

func (f *finder) findAnywhere(name, labelFile string) string {
	file, err := f.all.Find(name, labelFile)
	if err != nil { // a mask may have the name of its image
		file, _ = f.mains.Find(name, labelFile)
	}
	if f.exists[file] {
		return file
	}

	if imagefile.HasExtension(name) { // the image may have been converted since
		name = withoutType(name)
	}
	stem, _ := f.stems.Find(name, labelFile) // it is "" if several match
	if files := f.byStem[stem]; len(files) == 1 {
		return files[0]
	}
	return ""
}

// filesWithHead returns the files of some types whose start passes a test.
func (s *Search) filesWithHead(isLabel func(head string) bool, types ...string) []string {
	const headSize = 16 << 10
	return lists.Filter(s.Paths, func(file string) bool {
		if !slices.Contains(types, Type(file)) {
			return false
		}
		f, err := s.Files.Open(file)
		if err != nil {
			return false // it is counted among the unused files
		}
		defer f.Close()

		head, _ := io.ReadAll(usertext.Unchecked(io.LimitReader(f, headSize)))
		return isLabel(string(head))
	})
}
