package export

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filelock"
	"hone/internal/fsync"
	"hone/internal/humanize"
	"hone/loop"
)

// The metadata files of an export. They are in a sibling directory, because many readers treat every file next to a
// shard as another shard. A file gets a name without a leading dot only when it is complete. descriptionFile is written
// last.
const (
	descriptionFile = "dataset.json"
	manifestFile    = "manifest.ndjson"
	journalFile     = ".export.ndjson"
	lockName        = ".export.lock"
	partialSuffix   = ".partial"
	aboutSuffix     = ".about"
)

// target is an export's destination directory. A journal lists the completed shards, so that a killed export can resume
// after them.
//
//	state       on disk          done   a further run
//	unfinished  journalFile      false  resumes; markComplete ends it
//	complete    descriptionFile  true   verifies; reopen makes it unfinished, for a repair
type target struct {
	dir string
	// displayName is the destination as messages show it.
	displayName string
	// remote is nil for a local export. A remote export works in the temporary directory scratch, which close removes.
	remote  Remote
	scratch string
	// metadataDir is the directory of the metadata files, DIR.about.
	metadataDir string
	// head identifies the export: its dataset version and layout options.
	head    Head
	format  format // formats[head.Format]
	shards  []Shard
	done    bool
	lock    *os.File
	journal *os.File
}

// Exists reports whether dir holds a finished export.
func Exists(dir string) bool {
	path, _ := filepath.Abs(dir) // without a working directory, nothing is found
	return exists(filepath.Join(path+aboutSuffix, descriptionFile))
}

// openTarget creates the directory if necessary, locks it and reads the state of any earlier attempt. It rejects a
// directory that contains anything else.
func openTarget(dir string, head Head) (*target, error) {
	path, err := filepath.Abs(dir) // aboutSuffix cannot be appended to "."
	if err != nil {
		return nil, err
	}

	t := &target{
		dir:         dir,
		displayName: dir,
		metadataDir: path + aboutSuffix,
		head:        head,
		format:      formats[head.Format],
	}

	// Check first, so that not even a lock file is created for an unrelated directory.
	if err := t.rejectForeignDir(); err != nil {
		return nil, err
	}

	for _, dir := range []string{t.dir, t.metadataDir} {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return nil, err
		}
	}

	t.lock, err = os.OpenFile(t.metadataPath(lockName), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, err
	}

	// On a file system without locks, concurrent exports go undetected.
	if errors.Is(filelock.TryLock(t.lock), filelock.ErrLocked) {
		err = loop.Conflict("--to", "another export into %s is running", dir)
	} else {
		err = t.loadState()
	}
	if err != nil {
		return nil, errors.Join(err, t.close())
	}
	return t, nil
}

// loadState loads the description or journal of an earlier attempt.
func (t *target) loadState() error {
	if err := t.readDescription(); err != nil || t.done {
		return err
	}
	return t.openJournal()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// rejectForeignDir returns an error if the directory is not empty and does not belong to an export.
func (t *target) rejectForeignDir() error {
	for _, name := range []string{descriptionFile, journalFile, lockName} {
		if exists(t.metadataPath(name)) {
			return nil
		}
	}

	for _, dir := range []string{t.dir, t.metadataDir} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if len(entries) > 0 {
			return loop.Conflict("--to",
				"%s is not empty (it contains %q) and is not an export that Hone can continue; choose another directory",
				dir, entries[len(entries)-1].Name())
		}
	}
	return nil
}

// hasFilePerSample reports whether the format is one in which each sample is an image file and the shards only
// list those files.
func (t *target) hasFilePerSample() bool { return t.format.finish != nil }

// shardPath returns a shard's path. Shards that only list files are stored in the metadata directory.
func (t *target) shardPath(name string) string {
	if t.hasFilePerSample() {
		return t.metadataPath(name)
	}
	return filepath.Join(t.dir, name)
}

// absoluteShardPath is like shardPath, but returns a path that can be made relative to metadataDir. dir is as the user
// gave it (out), so it is derived from metadataDir (/home/a/out.about) instead.
func (t *target) absoluteShardPath(name string) string {
	if t.hasFilePerSample() {
		return t.metadataPath(name)
	}
	return filepath.Join(strings.TrimSuffix(t.metadataDir, aboutSuffix), name)
}

func (t *target) metadataPath(name string) string { return filepath.Join(t.metadataDir, name) }

func (t *target) close() error {
	for _, f := range []*os.File{t.journal, t.lock} {
		if f != nil {
			_ = filelock.Close(f)
		}
	}
	if t.scratch == "" {
		return nil
	}
	return os.RemoveAll(t.scratch)
}

// checkHead returns a conflict error unless the existing export has the same head.
func (t *target) checkHead(existing Head) error {
	t.head.TrainFolder = t.head.TrainFolder || existing.TrainFolder
	switch {
	case existing == t.head:
		return nil
	case existing.Dataset != t.head.Dataset || existing.Manifest != t.head.Manifest:
		return loop.Conflict("--to",
			"%s holds %s, manifest %s, as %s says; specify that version to resume the export, or choose another directory for %s",
			t.displayName, existing.Dataset, existing.Manifest, t.metadataDir, t.head.Dataset)
	case existing.Erased != t.head.Erased:
		return loop.Conflict("--to",
			"%s may hold samples of %s that were erased since; delete it and %s, and export again",
			t.displayName, existing.Dataset, t.metadataDir)
	case existing.Withdrawn != t.head.Withdrawn:
		return loop.Conflict("--to",
			"%s does not leave out the same withdrawn samples of %s; delete it and %s, and export again",
			t.displayName, existing.Dataset, t.metadataDir)
	case existing.Renamed != t.head.Renamed:
		return loop.Conflict("--to", "%s holds an export from before the space renamed a class; choose another directory",
			t.displayName)
	case existing.TrainFolder != t.head.TrainFolder:
		return loop.Conflict("--to", "%s holds an export without the folders train and val; choose another directory",
			t.displayName)
	default:
		return loop.Conflict("--to",
			"%s holds %s as %s, %s, with shards of up to %d samples and %d MiB; use the same options, or choose another directory",
			t.displayName, existing.Dataset, existing.Format, existing.describeOrder(),
			existing.ShardSamples, existing.ShardBytes>>20)
	}
}

// readDescription loads the description of a finished export, if there is one, and checks its head.
func (t *target) readDescription() error {
	text, err := os.ReadFile(t.metadataPath(descriptionFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var existing Description
	err = json.Unmarshal(text, &existing)
	if err != nil || existing.LayoutVersion != currentLayout {
		return loop.Conflict("--to", "%s in %s was not written by hone export; choose another directory",
			descriptionFile, t.displayName)
	}

	t.done = true
	t.shards = existing.Shards
	return t.checkHead(existing.Head)
}

// openJournal replays the journal up to the first incomplete or invalid line, truncates it there and keeps it open for
// appending.
func (t *target) openJournal() (err error) {
	t.journal, err = os.OpenFile(t.metadataPath(journalFile), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return err
	}

	validBytes := int64(0)
	lines := bufio.NewReader(t.journal)

	// The first line is the export's Head, and each further line is a Shard.
	for n := 0; ; n++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}

		if n == 0 {
			var existing Head
			if err := json.Unmarshal(line, &existing); err != nil {
				return loop.Conflict("--to", "%s in %s is not an export journal; choose another directory",
					journalFile, t.metadataDir)
			}
			if err := t.checkHead(existing); err != nil {
				return err
			}
		} else {
			var s Shard
			if json.Unmarshal(line, &s) != nil || s.File != filepath.Base(s.File) { // a shard's name has no directory
				break
			}
			if inOrder := t.upsertShard(s); !inOrder {
				break
			}
		}
		validBytes += int64(len(line))
	}

	if err := t.journal.Truncate(validBytes); err != nil {
		return err
	}
	if _, err := t.journal.Seek(validBytes, io.SeekStart); err != nil {
		return err
	}
	if validBytes > 0 {
		return nil
	}
	return errors.Join(t.appendJournal(t.head), fsync.Dir(t.metadataDir)) // a new journal starts with the head
}

// appendJournal appends a line to the journal and syncs it.
func (t *target) appendJournal(line any) error {
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	if _, err := t.journal.Write(append(text, '\n')); err != nil {
		return err
	}
	return t.journal.Sync()
}

// upsertShard replaces the listed shard of the same name, or appends s if it is the next shard. It returns false if s
// is out of order.
func (t *target) upsertShard(s Shard) bool {
	for i := range t.shards {
		if t.shards[i].File == s.File {
			t.shards[i] = s
			return true
		}
	}

	if s.File != t.shardName(len(t.shards), s.Set) {
		return false
	}
	t.shards = append(t.shards, s)
	return true
}

// add records a complete shard in the list and the journal.
func (t *target) add(s Shard) error {
	if !t.upsertShard(s) {
		return fmt.Errorf("shard %s is out of order", s.File)
	}
	return t.appendJournal(s)
}

// shardName returns the file name of the export's n-th shard. With ShardBy, a set is the consecutive shards of one
// level, and the shards of each set are numbered from 0. Without it, set is zero.
func (t *target) shardName(n int, set ShardSet) string {
	name := humanize.Unversioned(t.head.Dataset)
	if set.Name != "" {
		first := n
		for first > 0 && t.shards[first-1].Set == set {
			first--
		}
		name += "-" + set.Name
		n -= first
	}
	return fmt.Sprintf("%s-%06d.%s", name, n, t.format.ext)
}

// findDamaged rehashes every listed shard and returns the indices of those that are missing or changed.
func (t *target) findDamaged(ctx context.Context) (damaged []int, err error) {
	for i, s := range t.shards {
		digest, err := t.digest(ctx, s)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}

		intact := err == nil && digest == s.SHA256
		if intact && t.hasFilePerSample() {
			intact, err = t.imagesIntact(s)
			if err != nil {
				return nil, err
			}
		}

		if !intact {
			damaged = append(damaged, i)
		}
	}

	return damaged, nil
}

// reopen replaces a finished export's description with a journal, so that its shards can be repaired.
func (t *target) reopen(ctx context.Context) (err error) {
	if !t.done {
		return nil
	}

	shards := t.shards
	t.done = false
	t.shards = nil
	if err := t.openJournal(); err != nil {
		return err
	}

	// An interrupted attempt to reopen may have left a journal that already lists the first shards.
	for _, s := range shards[len(t.shards):] {
		if err := t.add(s); err != nil {
			return err
		}
	}

	if t.remote != nil {
		if err := errors.Join(t.upload(ctx, t.metadataPath(journalFile)),
			t.remote.Remove(ctx, t.remoteName(t.metadataPath(descriptionFile)))); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(t.metadataPath(descriptionFile)), fsync.Dir(t.metadataDir))
}

// markComplete writes the description, which marks the export as complete, and removes the journal.
func (t *target) markComplete(d *Description) error {
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	if err := t.write(descriptionFile, append(text, '\n')); err != nil {
		return err
	}
	t.done = true
	return os.Remove(t.metadataPath(journalFile))
}

// write atomically and durably writes a metadata file.
func (t *target) write(name string, content []byte) error {
	f, err := createPartial(t.metadataDir, name)
	if err != nil {
		return err
	}
	defer f.discard()
	if _, err := f.Write(content); err != nil {
		return err
	}
	_, err = f.commit()
	return err
}
