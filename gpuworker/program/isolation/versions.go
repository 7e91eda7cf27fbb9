package isolation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// versionsDir has the calls' versions of the user's files. It is in the project, so that the next run and other workers
// in that folder continue with them.
const versionsDir = ".hone/generator-state"

// version is what calls have made of a file that they may not change in the project.
type version struct {
	// Original is the stamp of the user's file. The version ends when that file changes.
	Original  filetree.Stamp `json:"original"`
	IsRemoved bool           `json:"removed,omitempty"`
	// Changes counts the calls that have changed it.
	Changes int `json:"changes"`
	// IsState is set once a call has read the version, and then changed it.
	IsState bool `json:"state,omitempty"`
}

// versionStore keeps versions in a folder. Its callers must have the turn.
type versionStore struct {
	root, dir string
	// onReset is called with the paths whose versions have ended.
	onReset func(paths []string)
}

func (s versionStore) indexFile() string { return filepath.Join(s.dir, "index.json") }

// nameOf returns a name that stays valid if the project is moved.
func (s versionStore) nameOf(path string) string { return strings.TrimPrefix(path, s.root+"/") }

func (s versionStore) pathOf(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.root, name)
}

// fileOf returns the file that has the content of a version.
func (s versionStore) fileOf(path string) string {
	name := s.nameOf(path)
	if filepath.IsAbs(name) {
		return filepath.Join(s.dir, "outside", name)
	}
	return filepath.Join(s.dir, "files", name)
}

// load returns the valid versions by path, and deletes the others.
func (s versionStore) load() (map[string]version, error) {
	versions := map[string]version{}
	content, err := os.ReadFile(s.indexFile())
	if os.IsNotExist(err) {
		return versions, nil
	}
	var byName map[string]version
	if err := cmp.Or(err, json.Unmarshal(content, &byName)); err != nil {
		return nil, fmt.Errorf("read %s: %w; to begin with your own files again, delete its folder", s.indexFile(), err)
	}

	var ended []string
	for name, v := range byName {
		path := s.pathOf(name)
		versions[path] = v
		if originalOf(path) != v.Original || (!v.IsRemoved && !filetree.Exists(s.fileOf(path))) {
			ended = append(ended, path)
		}
	}
	if len(ended) > 0 {
		s.onReset(ended)
	}
	return versions, s.drop(versions, ended...)
}

// drop deletes versions, and those of their journals.
func (s versionStore) drop(versions map[string]version, paths ...string) error {
	if len(paths) == 0 {
		return nil
	}

	isDropped := lists.Set(paths)
	maps.DeleteFunc(versions, func(path string, _ version) bool {
		if !isDropped[path] && !isDropped[databaseOf(path)] {
			return false
		}
		_ = os.Remove(s.fileOf(path)) // without its entry, no call gets the file
		return true
	})
	return s.save(versions)
}

func (s versionStore) save(versions map[string]version) error {
	byName := map[string]version{}
	for path, v := range versions {
		byName[s.nameOf(path)] = v
	}
	content, err := json.Marshal(byName)
	if err != nil {
		return err
	}
	temporary := s.indexFile() + ".tmp"
	if err := os.WriteFile(temporary, content, 0o666); err != nil { //nolint:gosec // the umask decides, as for a call
		return err
	}
	return os.Rename(temporary, s.indexFile())
}

// ChangedFile is a user's file of which a generator has its own version.
type ChangedFile struct {
	// Name is relative to the project, if the file lies in it.
	Name string
	// IsState is set if calls read and change it.
	IsState bool
	// HasGrown reports whether they have only appended to it.
	HasGrown func() bool
}

// ChangedFiles returns those of the project in a folder. It may be called while calls run.
func ChangedFiles(dir string) (files []ChangedFile) {
	s := versionStore{root: dir, dir: filepath.Join(dir, versionsDir)}
	var byName map[string]version
	content, _ := os.ReadFile(s.indexFile())
	_ = json.Unmarshal(content, &byName) // the next call reports a damaged index

	for _, name := range lists.SortedKeys(byName) {
		path := s.pathOf(name)
		if v := byName[name]; !v.IsRemoved && filetree.Exists(path) && filetree.StampAt(path) == v.Original {
			hasGrown := func() bool { return isExtensionOf(s.fileOf(path), path) }
			files = append(files, ChangedFile{Name: name, IsState: v.IsState, HasGrown: hasGrown})
		}
	}
	return files
}

// originalOf returns the stamp of the user's file on which a version depends.
func originalOf(path string) filetree.Stamp {
	return cmp.Or(filetree.StampAt(path), filetree.StampAt(databaseOf(path)))
}

// databaseOf returns the database to which a journal of SQLite or DuckDB belongs, or "". A journal would corrupt any
// other version of its database.
func databaseOf(path string) string {
	for _, suffix := range []string{"-journal", "-wal", "-shm", ".wal"} {
		if database, isJournal := strings.CutSuffix(path, suffix); isJournal {
			return database
		}
	}
	return ""
}
