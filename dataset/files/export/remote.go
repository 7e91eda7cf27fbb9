package export

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"hone/loop"
)

// Remote is a remote export destination: a store of files with slash-separated names. The export's state is stored
// there too, so another machine can resume it. Concurrent exports are not detected.
type Remote interface {
	// Put uploads a local file. The name becomes visible only when the upload is complete.
	Put(ctx context.Context, name, path string, digest loop.Digest) error
	// Digest returns the digest of an uploaded file, or fs.ErrNotExist.
	Digest(ctx context.Context, name string) (loop.Digest, error)
	Read(ctx context.Context, name string) ([]byte, error)
	Remove(ctx context.Context, name string) error
	// Any returns the name of an arbitrary file in a folder, or "" if the folder is empty.
	Any(ctx context.Context, folder string) (string, error)
}

// openRemote opens a remote export. It works like a local export in a scratch directory, whose files are uploaded under
// their relative paths. At most one shard at a time is stored locally. head identifies the export.
func openRemote(ctx context.Context, o Options, head Head) (*target, error) {
	scratch, err := os.MkdirTemp("", "hone-export-")
	if err != nil {
		return nil, err
	}

	t := &target{
		displayName: o.Dir,
		scratch:     scratch,
		remote:      o.Remote,
		head:        head,
		format:      formats[head.Format],
	}
	t.dir = filepath.Join(scratch, path.Base(o.Dir))
	t.metadataDir = t.dir + aboutSuffix
	err = errors.Join(os.Mkdir(t.dir, 0o777), os.Mkdir(t.metadataDir, 0o777))
	if err == nil {
		err = t.downloadState(ctx)
	}

	if err == nil {
		err = t.loadState()
	}
	if err != nil {
		return nil, errors.Join(err, t.close())
	}
	return t, nil
}

// downloadState downloads the state of an earlier attempt: the description of a finished export, or else the journal
// that lists the complete shards of an unfinished one. If there is neither, it rejects a destination that is not empty.
func (t *target) downloadState(ctx context.Context) error {
	for _, name := range []string{descriptionFile, journalFile} {
		text, err := t.remote.Read(ctx, t.remoteName(t.metadataPath(name)))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = os.WriteFile(t.metadataPath(name), text, 0o666)
		}
		return err
	}

	for _, dir := range []string{t.dir, t.metadataDir} {
		existing, err := t.remote.Any(ctx, t.remoteName(dir))
		if err != nil {
			return err
		}
		if existing != "" {
			return loop.Conflict("--to",
				"%s is not empty (it contains %q) and is not an export; choose another prefix", t.displayName, existing)
		}
	}
	return nil
}

// remoteName maps a local path to its remote name.
func (t *target) remoteName(path string) string {
	return filepath.ToSlash(strings.TrimPrefix(path, t.scratch+string(filepath.Separator)))
}

// upload copies a file to the remote destination, if there is one.
func (t *target) upload(ctx context.Context, path string) error {
	if t.remote == nil {
		return nil
	}
	digest, err := hashFile(path)
	if err != nil {
		return err
	}
	return t.remote.Put(ctx, t.remoteName(path), path, digest)
}

// commitShard records a complete shard in the journal. For a remote export it also uploads the shard and the journal.
func (t *target) commitShard(ctx context.Context, s Shard) error {
	if t.remote == nil {
		return t.add(s)
	}
	path := t.shardPath(s.File)
	if err := t.remote.Put(ctx, t.remoteName(path), path, s.SHA256); err != nil {
		return err
	}
	return errors.Join(os.Remove(path), t.add(s), t.upload(ctx, t.metadataPath(journalFile)))
}

// digest returns the current digest of a shard's file.
func (t *target) digest(ctx context.Context, s Shard) (loop.Digest, error) {
	if t.remote == nil {
		return hashFile(t.shardPath(s.File))
	}
	return t.remote.Digest(ctx, t.remoteName(t.shardPath(s.File)))
}

// publish uploads the metadata files, and then removes the remote journal. The description goes last, because it marks
// the export as complete. card is the path of the dataset card.
func (t *target) publish(ctx context.Context, card string, hasAttribution bool) error {
	if t.remote == nil {
		return nil
	}

	paths := []string{t.metadataPath(manifestFile), t.metadataPath(croissantFile), card}
	if hasAttribution {
		paths = append(paths, t.metadataPath(attributionFile), t.metadataPath(assetsFile))
	}

	for _, path := range append(paths, t.metadataPath(descriptionFile)) {
		if err := t.upload(ctx, path); err != nil {
			return err
		}
	}
	return t.remote.Remove(ctx, t.remoteName(t.metadataPath(journalFile)))
}
