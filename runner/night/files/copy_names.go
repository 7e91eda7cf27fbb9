package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"hone/api/queuename"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/runner/night/plan"
	"hone/runner/project"
)

// copyIndex says which sample each copy in a [Sorting] was made of, so that a copy is still recognised after a viewer
// has saved it again. Its keys are digests of the files' names, which may be personal.
type copyIndex map[key]key

func nameKey(file string) key { return keyOfValues(strings.ToLower(filepath.Base(file))) }

// indexFile lies beside the folder, because people and scripts sort every file in it.
func (s *Sorting) indexFile() string {
	return filepath.Join(filepath.Dir(s.Dir), "."+filepath.Base(s.Dir)+".json")
}

// names returns the folder's files, without those that hone import skips.
func (s *Sorting) names() (names []string) {
	entries := func(dir string) []fs.DirEntry { return filetree.Entries(filepath.Join(s.Dir, dir)) }
	_ = folder.Walk(tree{root: s.Dir, list: entries}, func(name string) error { // the folder may be missing
		names = append(names, name)
		return nil
	})
	return names
}

// readIndex returns the entries for some of the folder's files.
func (s *Sorting) readIndex(names []string) copyIndex {
	stored := copyIndex{}
	_ = new(project.Project).ReadState(s.indexFile(), &stored) // unchanged copies are recognised without it

	index := copyIndex{}
	for _, name := range names {
		if sample, isCopy := stored[nameKey(name)]; isCopy {
			index[nameKey(name)] = sample
		}
	}
	return index
}

func (s *Sorting) writeIndex(index copyIndex) error {
	if len(index) > 0 {
		return project.WriteState(s.indexFile(), index)
	}
	if err := os.Remove(s.indexFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// digestName matches the name of a file of [Images], which a copy may have too. Its group begins the sample's digest.
var digestName = regexp.MustCompile(`\d{4}-\d\d-\d\d_([0-9a-f]{16})`)

// sampleOf returns the key of the sample after which a file is named, or 0.
func (index copyIndex) sampleOf(file string) key {
	if sample, isCopy := index[nameKey(file)]; isCopy {
		return sample
	}
	if match := digestName.FindStringSubmatch(filepath.Base(file)); match != nil && imagefile.HasExtension(file) {
		return parseKey(match[1])
	}
	return 0
}

// copyNames returns the names that a photograph's copy may have, the best first: its own, then with the folders of its
// path, and then with its digest. The last is unique.
func copyNames(p *plan.Photograph) []string {
	example, _ := queuename.Parse(p.Example)
	dir, file := path.Split(example.Name)
	extension := filepath.Ext(p.Path)
	stem := file // an import drops the extension
	if strings.EqualFold(path.Ext(file), extension) {
		extension = path.Ext(file)
		stem = strings.TrimSuffix(file, extension)
	}

	const maxNameBytes = 200
	withDigest := filepath.Base(p.Path)
	place := strings.Join(strings.FieldsFunc(dir, func(r rune) bool { return r == '/' }), " ")
	if stem == "" || folder.IsHidden(stem) || folder.IsSystemFile(stem) || len(example.Name) > maxNameBytes {
		return []string{withDigest}
	}
	if place == "" {
		place = p.Day
	}
	return []string{stem + extension, fmt.Sprintf("%s (%s)%s", stem, place, extension), stem + " " + withDigest}
}
