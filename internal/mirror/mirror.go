package mirror

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// Suffix ends the name of a folder of copies, so that [OriginalOf] recognises their paths.
const Suffix = "hone-copies"

// OriginalOf returns the path of a copy's original. It returns any other text as it is.
func OriginalOf(path string) string {
	if _, below, isCopy := strings.Cut(path, Suffix+"/"); isCopy {
		return "/" + below
	}
	return path
}

// Mirror is a folder of copies. All paths are absolute.
type Mirror struct {
	// Dir ends with [Suffix].
	Dir string
	// Skipped are folders that are never copied, such as the one that links to the copies.
	Skipped []string
	// Warn is told where the files are kept that a command has moved into the folder.
	Warn func(warning string)
}

// stamps are those of an original and of its copy, when that was made.
type stamps struct{ Original, Copy filetree.Stamp }

func (m *Mirror) indexPath() string { return m.Dir + ".json" }

// PathOf returns the path of an original's copy.
func (m *Mirror) PathOf(original string) string { return filepath.Join(m.Dir, original) }

// Update makes the folder hold exactly the copies of some files and folders. It follows their links, and leaves out
// what cannot be read.
func (m *Mirror) Update(originals []string) error {
	if err := m.keepUsersFiles(); err != nil {
		return err
	}
	if err := os.MkdirAll(m.Dir, 0o777); err != nil {
		return err
	}
	marked, err := rescue.Mark(m.Dir)
	if err != nil {
		return err
	}

	wanted := m.list(originals)
	index := m.removeOutdated(wanted)
	for _, original := range lists.SortedKeys(wanted) { // a folder precedes its files
		path := m.PathOf(original)
		_, isKept := index[original]

		switch {
		case wanted[original].IsDir():
			err = os.MkdirAll(path, 0o777)
		case isKept: // package rescue would take an older file for one of the user's
			err = os.Chtimes(path, time.Time{}, marked)
		default:
			err = copyFile(original, path)
		}
		if !wanted[original].IsDir() {
			index[original] = stamps{Original: filetree.StampOf(wanted[original]), Copy: filetree.StampAt(path)}
		}
		if err != nil {
			return fmt.Errorf("copy %s, so that no command can change it: %w", original, err)
		}
	}

	content, _ := json.Marshal(index) // it has only numbers and strings
	return errors.Join(os.WriteFile(m.indexPath(), content, 0o666),
		os.WriteFile(filepath.Join(m.Dir, ".gitignore"), []byte("*\n"), 0o666))
}

// Remove deletes the copies.
func (m *Mirror) Remove() error {
	if err := m.keepUsersFiles(); err != nil {
		return err
	}
	rescue.Unmark(m.Dir)
	return errors.Join(filetree.RemoveAll(m.Dir), os.RemoveAll(m.indexPath()))
}

func (m *Mirror) keepUsersFiles() error {
	if !filetree.Exists(m.Dir) {
		return nil
	}
	message, err := rescue.Folder(m.Dir)
	if message != "" {
		m.Warn(message)
	}
	return err
}

// list returns the originals, what is below them, and the folders above them.
func (m *Mirror) list(originals []string) map[string]fs.FileInfo {
	var skipped []fs.FileInfo
	for _, dir := range append([]string{m.Dir}, m.Skipped...) {
		if info, err := os.Stat(dir); err == nil {
			skipped = append(skipped, info)
		}
	}

	found := map[string]fs.FileInfo{}
	for _, original := range originals {
		add(found, original, skipped)
	}
	for _, original := range originals {
		for dir := filepath.Dir(original); found[dir] == nil; dir = filepath.Dir(dir) {
			info, err := os.Stat(dir)
			if err != nil {
				break
			}
			found[dir] = info
		}
	}
	return found
}

// add adds a file, or a folder with its content. skipped includes the folders above it, so that a cycle of links ends.
func add(found map[string]fs.FileInfo, path string, skipped []fs.FileInfo) {
	activity.CountFile()
	info, err := os.Stat(path)
	switch {
	case err != nil, found[path] != nil:
	case info.Mode().IsRegular():
		found[path] = info
	case info.IsDir() && !slices.ContainsFunc(skipped, func(dir fs.FileInfo) bool { return os.SameFile(dir, info) }):
		found[path] = info
		for _, entry := range filetree.Entries(path) {
			if name := entry.Name(); name != ".git" && name != ".hone" {
				add(found, filepath.Join(path, name), append(slices.Clip(skipped), info))
			}
		}
	}
}

// removeOutdated deletes all but the wanted folders and the intact copies of wanted files. It returns the stamps of
// those copies.
func (m *Mirror) removeOutdated(wanted map[string]fs.FileInfo) map[string]stamps {
	var earlier map[string]stamps
	content, _ := os.ReadFile(m.indexPath()) // without a valid index, all files are copied again
	_ = json.Unmarshal(content, &earlier)

	intact := map[string]stamps{}
	for path, entry := range filetree.Walk(m.Dir) {
		original := path[len(m.Dir):]
		info := wanted[original]
		switch {
		case original == "", info != nil && info.IsDir() && entry.IsDir():
		case info != nil && entry.Type().IsRegular() &&
			earlier[original] == stamps{Original: filetree.StampOf(info), Copy: filetree.StampAt(path)}:
			intact[original] = earlier[original]
		default:
			_ = filetree.RemoveAll(path) // if a wanted path remains, copyFile fails
		}
	}
	return intact
}

// copyFile copies a file, unless it cannot be opened. The copy has the present time, by which package rescue knows it
// for Hone's own.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}

	const ownerMayWrite = 0o600
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm()|ownerMayWrite)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source) // on Linux this is copy_file_range, which makes a reflink if it can
	return errors.Join(err, target.Close())
}
