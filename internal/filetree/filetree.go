// Package filetree lists, compares and copies files that other processes may change meanwhile. A file or folder that
// cannot be read counts as missing.
package filetree

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Stamp changes whenever a file is written.
type Stamp struct {
	Size     int64
	Modified int64 // in nanoseconds
}

// StampOf returns a file's stamp.
func StampOf(info fs.FileInfo) Stamp {
	return Stamp{Size: info.Size(), Modified: info.ModTime().UnixNano()}
}

// StampAt returns the stamp of a file or a link. That of a missing file is zero.
func StampAt(path string) Stamp {
	info, err := os.Lstat(path)
	if err != nil {
		return Stamp{}
	}
	return StampOf(info)
}

// Exists reports whether a path names a file, a folder or a link.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// IsDir reports whether a path leads to a folder.
func IsDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// IsWithin reports whether a clean path is dir, or lies below it.
func IsWithin(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// RealPath returns the absolute path of an existing file, without symbolic links.
func RealPath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// Entries returns a folder's entries, sorted by name.
func Entries(dir string) []fs.DirEntry {
	entries, _ := os.ReadDir(dir)
	return entries
}

// Walk visits a path and everything below it, each folder before its entries. It follows no links.
func Walk(root string) iter.Seq2[string, fs.DirEntry] {
	return func(yield func(string, fs.DirEntry) bool) {
		_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !yield(path, entry) {
				return filepath.SkipAll
			}
			return nil
		})
	}
}

// HaveEqualContent reports whether two paths lead to regular files with the same bytes.
func HaveEqualContent(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	if firstErr != nil || secondErr != nil {
		return false
	}
	if os.SameFile(first, second) {
		return first.Mode().IsRegular()
	}
	return first.Size() == second.Size() && CommonPrefix(a, b) == first.Size()
}

// CommonPrefix returns the number of equal bytes at the start of two regular files, or -1 if one cannot be read.
func CommonPrefix(a, b string) (length int64) {
	var files [2]*os.File
	var buffers [2][]byte
	for i, path := range []string{a, b} {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() { // opening a pipe would block
			return -1
		}
		files[i], err = os.Open(path)
		if err != nil {
			return -1
		}
		defer files[i].Close()
		buffers[i] = make([]byte, 32<<10)
	}

	for {
		first, _ := io.ReadFull(files[0], buffers[0]) // an error ends the prefix
		second, _ := io.ReadFull(files[1], buffers[1])
		count := min(first, second)
		if count == len(buffers[0]) && bytes.Equal(buffers[0], buffers[1]) {
			length += int64(count)
			continue
		}

		for i := 0; i < count && buffers[0][i] == buffers[1][i]; i++ {
			length++
		}
		return length
	}
}

// Copy copies a regular file with its permissions and modification time, or a link. It replaces no file.
func Copy(from, to string) error {
	if target, err := os.Readlink(from); err == nil {
		return os.Symlink(target, to)
	}

	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}

	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
}

// RemoveAll is [os.RemoveAll] for folders that a program may have made read-only.
func RemoveAll(dir string) error {
	if os.RemoveAll(dir) == nil {
		return nil
	}

	for path, entry := range Walk(dir) {
		if entry.IsDir() {
			_ = os.Chmod(path, 0o700) // Walk reads the folder after this
		}
	}
	return os.RemoveAll(dir)
}

// Prune deletes the entries of a folder that are not kept. The folder may be missing.
func Prune(dir string, isKept func(name string) bool) (err error) {
	for _, entry := range Entries(dir) {
		if !isKept(entry.Name()) {
			err = errors.Join(err, RemoveAll(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}
