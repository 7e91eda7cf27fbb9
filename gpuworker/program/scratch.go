package program

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"hone/dataset/media/imagefile/pngwrite"
	"hone/gpuworker/program/child"
	"hone/internal/filelock"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// scratch holds the directories of units. It is a private directory under a base that several processes may
// share, and stays locked while its process lives, so that a later process can recognise leftovers.
type scratch struct {
	dir    string
	lock   *os.File
	log    *slog.Logger
	lastID atomic.Int64
}

// openScratch creates a directory under base, which is created if missing, and removes the leftovers of earlier
// processes.
func openScratch(base string, log *slog.Logger) (*scratch, error) {
	s := &scratch{log: log}
	base, err := filepath.Abs(base)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}
	if err := os.MkdirAll(base, 0o750); err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}

	// Lock base, so that a new directory that is not yet locked is not mistaken for a leftover.
	baseLock, err := lockDir(base, filelock.Lock)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}
	defer baseLock.Close()

	entries, err := os.ReadDir(base)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}

	// A directory that can be locked belongs to no live process, and is a leftover.
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), rescue.ScratchPrefix) { // not a pool's directory
			continue
		}

		dir := filepath.Join(base, e.Name())
		if lock, err := lockDir(dir, filelock.TryLock); e.IsDir() && err == nil {
			err = s.remove(dir)
			_ = lock.Close()
			if err != nil {
				return nil, fmt.Errorf("sweep %s: %w", base, err)
			}
		}
	}

	s.dir, err = os.MkdirTemp(base, rescue.ScratchPrefix)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", base, err)
	}
	s.lock, err = lockDir(s.dir, filelock.TryLock)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", base, err), os.Remove(s.dir))
	}
	return s, nil
}

// lockDir opens a directory, without following a link, and locks it with the given function. Closing the file releases
// the lock.
func lockDir(dir string, lock func(*os.File) error) (*os.File, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// newDir makes an empty directory.
func (s *scratch) newDir() (string, error) {
	dir := filepath.Join(s.dir, fmt.Sprint("u", s.lastID.Add(1)))
	return dir, os.Mkdir(dir, 0o750)
}

func (s *scratch) close() error {
	defer s.lock.Close()
	return s.remove(s.dir)
}

// remove deletes a directory, after keeping any files of the user that an interrupted script has moved there (C42).
func (s *scratch) remove(dir string) error {
	messages, err := rescue.Sweep(dir)
	for _, message := range messages {
		s.log.Warn(message, child.Notice, true)
	}
	if err != nil {
		return fmt.Errorf("%s may have files of yours: %w", dir, err)
	}
	return filetree.RemoveAll(dir)
}

// collector reads the files of one unit's samples. It is safe for concurrent use.
type collector struct {
	root *os.Root
	seen sync.Map // the paths that have been read
}

func newCollector(dir string) (*collector, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open the unit's directory: %w", err)
	}
	return &collector{root: root}, nil
}

func (c *collector) close() { _ = c.root.Close() }

// members reads a sample's files, given by member name, and encodes those that are in pixels. Its errors are
// violations of RuleFiles.
func (c *collector) members(files map[string]string, pixels map[string]pngwrite.Pixels) ([]loop.Member, error) {
	if len(files) == 0 || len(files) > loopsample.MaxMembers {
		return nil, RuleFiles.violated(fmt.Sprintf("1 to %d files for a sample", loopsample.MaxMembers),
			strconv.Itoa(len(files))).
			withRemedy(`"files":{"image.png":"the file's path below dir"}`)
	}

	var members []loop.Member
	remaining := int64(loopsample.MaxSampleBytes)
	for _, name := range lists.SortedKeys(files) {
		path := files[name]
		if err := checkMember(name); err != nil {
			return nil, RuleFiles.violated("a member's name", err.Error())
		}

		var content []byte
		var err error
		if layout, isRaw := pixels[name]; isRaw {
			content, err = c.encode(name, path, layout)
		} else {
			content, err = c.content(name, path, remaining, nil)
		}
		if err != nil {
			return nil, err
		}
		if size := int64(len(content)); size > remaining {
			return nil, oversize(name, size, remaining)
		}
		remaining -= int64(len(content))
		members = append(members, loop.Member{Ext: name, Bytes: content})
	}

	return members, nil
}

// inlinePrefix begins the data URL that takes the place of a path, with the protocol extension "inline".
const inlinePrefix = "data:;base64,"

func isInline(path string) bool { return strings.HasPrefix(path, inlinePrefix) }

// content returns the bytes in a data URL, or those of a file that has at most limit. It may reuse the buffer.
func (c *collector) content(name, path string, limit int64, buffer []byte) ([]byte, error) {
	if isInline(path) {
		content, err := base64.StdEncoding.DecodeString(path[len(inlinePrefix):])
		if err != nil {
			return nil, RuleFiles.violated("padded base64", quoted(path))
		}
		return content, nil
	}

	if !filepath.IsLocal(path) {
		return nil, RuleFiles.violated("a path below dir for "+name, quoted(path)).
			withRemedy("paths are relative to the unit's dir and stay in it")
	}
	if _, isSeen := c.seen.LoadOrStore(filepath.Clean(path), true); isSeen {
		return nil, RuleFiles.violated("a file of its own for every member of every sample",
			quoted(path)+" a second time").
			withRemedy("Hone may still be reading it; put the index into its name")
	}
	return c.read(path, limit, buffer)
}

// oversizeError is the violation of a sample that has at least size bytes, which is above the limit.
type oversizeError struct {
	error
	size int64
}

func (e oversizeError) Unwrap() error { return e.error }

// oversize returns the error of a file that is larger than the bytes that remain for its sample.
func oversize(file string, size, remaining int64) error {
	violation := RuleFiles.violated(fmt.Sprintf("at most %d bytes in a sample", loopsample.MaxSampleBytes),
		fmt.Sprintf("%s of %d bytes", quoted(file), size)).
		withRemedy("make the sample smaller, or split it into several")
	return oversizeError{error: violation, size: max(0, loopsample.MaxSampleBytes-remaining) + size}
}

// emitSample emits a sample whose members await returns. If the unit takes failed samples, one above the size limit is
// such a sample, so that the rest of the unit is not made again.
func emitSample(u *Unit, index uint64, await func() ([]loop.Member, error), emit emitFunc) error {
	members, err := await()
	if oversize, ok := errors.AsType[oversizeError](err); ok && u.Failed != nil {
		return u.Failed(index, loopsample.TooLargeError(oversize.size))
	}
	if err != nil {
		return err
	}
	return emit(index, members)
}

// read reads a regular file of at most limit bytes. Larger files and other file types are rejected unread.
func (c *collector) read(path string, limit int64, buffer []byte) ([]byte, error) {
	const closeFirst = "write and close the file before its sample's line"
	violation := func(expected, got, remedy string) ([]byte, error) {
		return nil, RuleFiles.violated(expected, got).withRemedy(remedy)
	}
	cause := func(err error) string {
		if e, ok := errors.AsType[*fs.PathError](err); ok {
			err = e.Err
		}
		return fmt.Sprintf("%s: %v", quoted(path), err)
	}

	// Opening a device can have side effects and opening a pipe blocks, so stat first.
	info, err := c.root.Lstat(path)
	if err != nil {
		return violation("a file below dir that can be read", cause(err),
			closeFirst+"; paths are relative to the unit's dir")
	}
	if !info.Mode().IsRegular() {
		return violation("a plain file", quoted(path)+", which is "+kindOf(info.Mode()),
			"links, pipes, devices and directories are not read")
	}

	f, err := c.root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return violation("a file below dir that can be read", cause(err), "")
	}
	defer f.Close()

	// The program may have replaced the file since Lstat.
	opened, err := f.Stat()
	if err != nil || !opened.Mode().IsRegular() || !os.SameFile(info, opened) {
		return violation("a plain file", quoted(path)+", which became another", closeFirst)
	}

	if opened.Size() > limit {
		return nil, oversize(path, opened.Size(), limit)
	}

	b := slices.Grow(buffer[:0], int(opened.Size()))[:opened.Size()]
	if _, err := io.ReadFull(f, b); err != nil {
		return violation("a file that stays as it is", cause(err), closeFirst)
	}
	if n, _ := f.Read(make([]byte, 1)); n > 0 {
		return violation("a file that stays as it is", quoted(path)+", which grows", closeFirst)
	}
	return b, nil
}

// kindOf describes a file that is not regular, for an error message.
func kindOf(m fs.FileMode) string {
	switch {
	case m&fs.ModeSymlink != 0:
		return "a symbolic link"
	case m.IsDir():
		return "a directory"
	case m&fs.ModeNamedPipe != 0:
		return "a named pipe"
	case m&fs.ModeSocket != 0:
		return "a socket"
	case m&fs.ModeDevice != 0:
		return "a device"
	default:
		return "no plain file"
	}
}
