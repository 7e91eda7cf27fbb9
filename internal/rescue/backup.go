package rescue

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// These are the files of a backup. One file has all contents, which is several times cheaper than a copy of each.
const (
	backupContents = "backup.hone-contents"
	backupIndex    = "backup.hone-index"
)

// Backup has the earlier content of files that a command could overwrite. [Sweep] keeps that of each file that has changed,
// so it outlives a kill.
type Backup struct {
	dir   string
	files map[string]savedFile
}

type savedFile struct {
	Offset int64
	Stamp  filetree.Stamp
}

// NewBackup saves files in dir, in the given order, and skips those that would exceed maxBytes or cannot be read. It
// ends early if proceed returns an error.
func NewBackup(dir string, paths []string, maxBytes int64, proceed func() error) (*Backup, error) {
	b := &Backup{dir: dir, files: make(map[string]savedFile, len(paths))}
	var offset int64
	err := writeBuffered(filepath.Join(dir, backupContents), func(w io.Writer) error {
		buffer := make([]byte, 64<<10)
		for _, path := range paths {
			stamp := filetree.StampAt(path)
			if offset+stamp.Size > maxBytes {
				continue
			}

			// The flag saves os.OpenFile several system calls.
			file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
			if err != nil {
				continue
			}
			length, err := io.CopyBuffer(w, io.LimitReader(file, stamp.Size), buffer)
			if err := errors.Join(err, file.Close()); err != nil {
				return err
			}
			if err := proceed(); err != nil {
				return err
			}

			if length == stamp.Size {
				b.files[path] = savedFile{Offset: offset, Stamp: stamp}
			}
			offset += length
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return b, writeBuffered(filepath.Join(dir, backupIndex), func(w io.Writer) error { return gob.NewEncoder(w).Encode(b.files) })
}

func writeBuffered(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(struct{ io.Writer }{file}, 1<<20) // the file's ReadFrom would bypass the buffer
	return errors.Join(write(buffered), buffered.Flush(), file.Close())
}

// Has reports whether a file is saved.
func (b *Backup) Has(path string) bool {
	_, isSaved := b.files[path]
	return isSaved
}

// Restore gives a file its earlier content and time. It keeps its owner, its permissions and its other names.
func (b *Backup) Restore(path string) error { return b.write(path, path) }

// Extract returns a temporary file that has the earlier content of a file.
func (b *Backup) Extract(path string) (string, error) {
	extracted := filepath.Join(b.dir, "extracted", path)
	_ = os.Remove(extracted) // a kept file may be a hard link to it
	if err := os.MkdirAll(filepath.Dir(extracted), 0o700); err != nil {
		return extracted, err
	}
	return extracted, b.write(path, extracted)
}

func (b *Backup) write(path, to string) error {
	saved, isSaved := b.files[path]
	if !isSaved {
		return fs.ErrNotExist
	}
	contents, err := os.Open(filepath.Join(b.dir, backupContents))
	if err != nil {
		return err
	}
	defer contents.Close()

	err = writeBuffered(to, func(w io.Writer) error {
		_, err := io.CopyN(w, io.NewSectionReader(contents, saved.Offset, saved.Stamp.Size), saved.Stamp.Size)
		return err
	})
	if err != nil {
		return err
	}
	return os.Chtimes(to, time.Time{}, time.Unix(0, saved.Stamp.Modified))
}

// keepChanged keeps the earlier content of the changed files of the backup in dir.
func keepChanged(dir string) (message string, _ error) {
	b := &Backup{dir: dir}
	index, err := os.Open(filepath.Join(dir, backupIndex))
	if err != nil {
		return "", err
	}
	defer index.Close()
	if gob.NewDecoder(index).Decode(&b.files) != nil {
		return "", nil //nolint:nilerr // no command runs before the index is complete
	}

	root, _ := os.Getwd() // without it, the kept files have their whole paths
	earlier := map[string]string{}
	for path, saved := range b.files {
		if filetree.StampAt(path) == saved.Stamp {
			continue
		}
		earlier[ProjectName(root, path)], err = b.Extract(path)
		if err != nil {
			return "", err
		}
	}
	if len(earlier) == 0 {
		return "", nil
	}

	kept, err := Keep(earlier)
	return fmt.Sprintf("Files have changed while a command could write to them. Their earlier content is kept, for "+
		"example in %s.", filepath.Join(kept, lists.SortedKeys(earlier)[0])), err
}

// ProjectName returns the name under which a file of the project in root is kept.
func ProjectName(root, path string) string {
	return filepath.Join("project", strings.TrimPrefix(path, root+"/"))
}
