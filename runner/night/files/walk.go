package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/importing"
	"hone/dataset/files/importing/folder"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// tree gives a folder to the walk of hone import. Unlike [os.DirFS], it has names that are not UTF-8, and no subfolder
// can make the walk fail.
type tree struct {
	root string
	// list returns those entries of a subfolder that the walk is to see.
	list func(dir string) []fs.DirEntry
}

// Open implements [fs.FS].
func (t tree) Open(name string) (fs.File, error) { return os.Open(filepath.Join(t.root, name)) }

// ReadDir implements [fs.ReadDirFS].
func (t tree) ReadDir(dir string) ([]fs.DirEntry, error) { return t.list(dir), nil }

// cameraWalk finds the files of a camera's folder that no night has seen.
type cameraWalk struct {
	root    string
	memory  *memory
	account *Account
	// isOld reports whether a folder is named after a day whose photographs no night takes any more.
	isOld func(dir string) bool

	// linked has the real paths of the root, and of the folders outside it to which links have led.
	linked []string
	unseen map[string]fs.FileInfo
	// settled and nowSettled have the number of files in each old folder that has no subfolder and no unseen file, by the
	// folder's stamp. Such a folder is not listed again until a file is added or removed.
	settled, nowSettled map[key]int
}

// run returns the unseen files. It adds the others to the account.
func (w *cameraWalk) run(ctx context.Context) (found []*photograph, _ error) {
	root, err := filetree.RealPath(w.root)
	if err != nil {
		return nil, err
	}
	w.linked = []string{root}
	w.unseen = map[string]fs.FileInfo{}
	w.nowSettled = map[key]int{}

	listing, err := folder.Scan(tree{root: root, list: func(dir string) []fs.DirEntry {
		if ctx.Err() != nil {
			return nil
		}
		return w.list(dir)
	}})
	for _, name := range lists.SortedKeys(listing.Transfers) {
		w.account.leaveOut(name, errors.New("is the temporary file of a transfer"), false /* isFault */)
	}
	for _, name := range listing.Paths {
		found = append(found, &photograph{name: name, file: filetree.StampOf(w.unseen[name])})
	}
	return found, errors.Join(err, ctx.Err())
}

// list returns a folder's subfolders and unseen files.
func (w *cameraWalk) list(dir string) (wanted []fs.DirEntry) {
	var stamp key
	if info, err := os.Stat(filepath.Join(w.root, dir)); err == nil && w.isOld(dir) {
		stamp = stampOf(dir, filetree.StampOf(info))
	}
	if count, isSettled := w.settled[stamp]; isSettled {
		w.nowSettled[stamp] = count
		w.account.Earlier += count
		return nil
	}

	entries, err := os.ReadDir(filepath.Join(w.root, dir))
	isSettled := stamp != 0 && err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a job may just have deleted old photographs
		w.account.leaveOut(dir+"/", importing.Unreadable(err), true /* isFault */)
	}

	seen := 0
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		if folder.IsHidden(entry.Name()) {
			wanted = append(wanted, entry) // the walk skips it, but knows the hidden files of transfers
			continue
		}

		info, err := w.follow(name, entry)
		switch {
		case err != nil:
			w.account.leaveOut(name, err, true /* isFault */)
			isSettled = false
		case info == nil:
		case !info.IsDir() && w.memory.meet(stampOf(name, filetree.StampOf(info))):
			seen++
		case folder.IsSystemFile(entry.Name()):
		default:
			w.unseen[name] = info
			wanted = append(wanted, fs.FileInfoToDirEntry(info))
			isSettled = false
		}
	}

	w.account.Earlier += seen
	if isSettled {
		w.nowSettled[stamp] = seen
	}
	return wanted
}

// follow describes an entry, or the target of a link. It returns nil if the entry has just been deleted, or leads to a
// folder that the walk reaches on another path.
func (w *cameraWalk) follow(name string, entry fs.DirEntry) (fs.FileInfo, error) {
	isLink := entry.Type() == fs.ModeSymlink
	info, err := os.Stat(filepath.Join(w.root, name))
	switch {
	case errors.Is(err, fs.ErrNotExist) && isLink:
		return nil, errors.New("is a dead link")
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, importing.Unreadable(err)
	case !isLink || !info.IsDir():
		return info, nil
	}

	target, err := filetree.RealPath(filepath.Join(w.root, name))
	isReached := func(root string) bool {
		below := strings.Split(strings.TrimPrefix(target, root), "/")
		return filetree.IsWithin(target, root) && !slices.ContainsFunc(below, folder.IsHidden)
	}
	switch {
	case err != nil:
		return nil, importing.Unreadable(err)
	case slices.ContainsFunc(w.linked, isReached):
		return nil, nil
	case filetree.IsWithin(w.linked[0], target):
		return nil, errors.New("is a link to a folder above the camera's")
	}
	w.linked = append(w.linked, target)
	return info, nil
}
