package rescue

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/internal/filetree"
)

const (
	// maxIndexed bounds the search. A copy of a file that it misses is kept needlessly.
	maxIndexed = 1_000_000
	// searchPause is the time between two searches, as a multiple of the time that the first has taken.
	searchPause = 10
	// quickSearch is the duration of a search that needs no pause.
	quickSearch = 100 * time.Millisecond
)

// Originals finds the files of the working directory from which others were copied with their modification times, as by
// cp -p. The zero value is ready for concurrent use.
type Originals struct {
	mu         sync.Mutex
	byStamp    map[filetree.Stamp][]string
	isVisited  map[string]bool
	nextSearch time.Time
}

// Foreign returns those of the files that are older than a time, and have no original. files maps names to paths.
// candidates are further files or folders that may have originals.
func (o *Originals) Foreign(files map[string]string, since time.Time, candidates ...string) map[string]string {
	o.mu.Lock()
	defer o.mu.Unlock()

	foreign := map[string]string{}
	hasSearched := false
	for name, path := range files {
		info, err := os.Lstat(path)
		if err != nil || !isOlder(info, since) || o.hasOriginal(path, info) {
			continue
		}

		if !hasSearched {
			o.search(candidates)
			hasSearched = true
		}
		if !o.hasOriginal(path, info) {
			foreign[name] = path
		}
	}
	return foreign
}

func (o *Originals) hasOriginal(path string, info fs.FileInfo) bool {
	// An unpacked dataset has many files of one stamp, so those of the same name are tried first.
	candidates := o.byStamp[roundedStamp(info)]
	isEqual := func(other string) bool { return filetree.HaveEqualContent(path, other) }
	isEqualNamesake := func(other string) bool { return strings.HasSuffix(other, info.Name()) && isEqual(other) }
	return slices.ContainsFunc(candidates, isEqualNamesake) || slices.ContainsFunc(candidates, isEqual)
}

// roundedStamp is the same for a copy that has passed through an archive, which rounds its time.
func roundedStamp(info fs.FileInfo) filetree.Stamp {
	return filetree.Stamp{Size: info.Size(), Modified: info.ModTime().Truncate(timeResolution).UnixNano()}
}

// search indexes the candidates and, unless it has just done so, the working directory.
func (o *Originals) search(candidates []string) {
	started := time.Now()
	if started.After(o.nextSearch) {
		o.byStamp = map[filetree.Stamp][]string{}
		root, _ := os.Getwd() // without it, no file has an original
		o.isVisited = map[string]bool{}
		o.add(root)
		if elapsed := time.Since(started); elapsed > quickSearch {
			o.nextSearch = time.Now().Add(searchPause * elapsed)
		}
	}

	for _, path := range candidates {
		o.add(path)
	}
}

// add indexes a file or a folder. It follows links, and leaves out the folders that Hone deletes.
func (o *Originals) add(path string) {
	info, err := os.Stat(path)
	if err != nil || len(o.byStamp) >= maxIndexed {
		return
	}
	if info.Mode().IsRegular() {
		stamp := roundedStamp(info)
		o.byStamp[stamp] = append(o.byStamp[stamp], path)
	}
	if !info.IsDir() {
		return
	}

	dir, _ := filepath.EvalSymlinks(path) // an empty path has no entries
	name := filepath.Base(dir)
	isTemporary := strings.HasPrefix(name, ScratchPrefix) || filetree.Exists(dir+markSuffix)
	isSystem := dir == "/proc" || dir == "/sys"
	if o.isVisited[dir] || isTemporary || isSystem || name == Dir || name == ".hone" {
		return
	}
	o.isVisited[dir] = true
	for _, entry := range filetree.Entries(dir) {
		o.add(filepath.Join(dir, entry.Name()))
	}
}

// ScratchPrefix begins the names of the temporary folders of programs.
const ScratchPrefix = "units-"
