package rescue

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/internal/filetree"
	"hone/internal/gitignore"
	"hone/internal/lists"
	"hone/internal/private"
)

// Dir is the folder of the kept files, within the working directory.
const Dir = "hone-kept"

// markSuffix ends the name of the file whose modification time is that of the folder's creation.
const markSuffix = ".hone-created"

// Mark records that a folder has no files of the user yet. It returns the time by the file system's clock.
// sources are files and folders outside the working directory that may have originals.
func Mark(dir string, sources ...string) (time.Time, error) {
	if err := os.WriteFile(dir+markSuffix, []byte(strings.Join(sources, "\x00")+"\x00"), 0o640); err != nil {
		return time.Time{}, err
	}
	info, err := os.Stat(dir + markSuffix)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// Unmark records that a folder may be deleted.
func Unmark(dir string) { _ = os.Remove(dir + markSuffix) } // a mark that remains only costs another check

// timeResolution is the coarsest rounding of times by archives and file systems.
const timeResolution = 2 * time.Second

// isOlder reports whether a regular file was last written before a time.
func isOlder(info fs.FileInfo, than time.Time) bool {
	if info.ModTime().Nanosecond() == 0 {
		than = than.Add(-timeResolution)
	}
	return info.Mode().IsRegular() && info.ModTime().Before(than)
}

// Keep stores files in [Dir], and returns the folder that has them. files maps their new, relative names to their
// paths. A file that is there already is not stored twice, and none is replaced.
func Keep(files map[string]string) (string, error) {
	base, err := filepath.Abs(Dir)
	if err != nil {
		return "", err
	}

	// The files stay together, in the first numbered folder that has no other file of one of their names.
	for n := 1; ; n++ {
		dir := filepath.Join(base, fmt.Sprint(n))
		if hasConflict(dir, files) {
			continue
		}

		err := store(dir, files)
		gitignore.All(base)
		_ = private.Close(base, private.Owner) // the files are kept in any case
		if errors.Is(err, fs.ErrExist) {       // another call has taken a name meanwhile
			continue
		}
		return dir, err
	}
}

// Hold stores files in a new folder, and marks it with a time, until the caller knows whether to keep them.
func Hold(dir string, files map[string]string, since time.Time) error {
	_, err := Mark(dir)
	if err == nil {
		err = os.Chtimes(dir+markSuffix, since, since)
	}
	return errors.Join(err, store(dir, files)) // the user's files are stored even without their mark
}

func hasConflict(dir string, files map[string]string) bool {
	for name, path := range files {
		target := filepath.Join(dir, name)
		if filetree.Exists(target) && !filetree.HaveEqualContent(path, target) {
			return true
		}
	}
	return false
}

func store(dir string, files map[string]string) error {
	for name, path := range files {
		target := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(target), 0o750); err != nil {
			return fmt.Errorf("keep %s: %s", path, err.Error()) // unwrapped, because no other number would help
		}
		if os.Link(path, target) == nil || filetree.HaveEqualContent(path, target) {
			continue
		}
		if err := filetree.Copy(path, target); err != nil {
			return fmt.Errorf("keep %s: %w", path, err)
		}
	}
	return nil
}

// Below maps the relative names of a folder's regular files to their paths.
func Below(dir string) map[string]string {
	files := map[string]string{}
	for path, entry := range filetree.Walk(dir) {
		if entry.Type().IsRegular() {
			files[strings.TrimPrefix(path, dir+"/")] = path
		}
	}
	return files
}

// Folder keeps the foreign files of a marked folder. It returns a message for the user, or "".
func Folder(dir string) (message string, _ error) { return keepForeign(dir, false /* withOthers */) }

// Sweep is like [Folder] for all marked folders below dir, whose commands were interrupted. It also keeps newer files
// beside the foreign ones, which may be the user's files that the command has appended to.
func Sweep(dir string) (messages []string, _ error) {
	for path, entry := range filetree.Walk(dir) {
		var message string
		var err error
		marked, isMark := strings.CutSuffix(path, markSuffix)
		if isMark {
			message, err = keepForeign(marked, true /* withOthers */)
		} else if entry.Name() == backupIndex {
			message, err = keepChanged(filepath.Dir(path))
		}
		if err != nil {
			return messages, err
		}

		if isMark {
			Unmark(marked)
		}
		if message != "" {
			messages = append(messages, message)
		}
	}
	return messages, nil
}

func keepForeign(dir string, withOthers bool) (message string, _ error) {
	mark, err := os.Stat(dir + markSuffix)
	if err != nil {
		return "", nil //nolint:nilerr // no command has used the folder
	}

	// A copy of the project has each file at its whole path.
	files := Below(dir)
	maps.DeleteFunc(files, func(name, path string) bool { return filetree.StampAt("/"+name) == filetree.StampAt(path) })

	sources, _ := os.ReadFile(dir + markSuffix) // without them, more files are kept
	foreign := new(Originals).Foreign(files, mark.ModTime(), strings.Split(string(sources), "\x00")...)
	if len(foreign) > 0 {
		maps.DeleteFunc(files, func(name, path string) bool {
			isNewer := filetree.StampAt(path).Modified >= mark.ModTime().UnixNano()
			return foreign[name] == "" && (!withOthers || !isNewer)
		})
		kept, err := Keep(files)
		if err != nil {
			return "", err
		}
		message = fmt.Sprintf("A command has put older files, such as %s, into a temporary folder. "+
			"They may be your only copies, so they are kept in %s.", lists.SortedKeys(foreign)[0], kept)
	}

	return message, nil
}
