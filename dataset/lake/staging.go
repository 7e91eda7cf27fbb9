package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A staging area holds the files that a worker has uploaded for one unit of work, until the gates have judged them. Its
// files are at staging/WORKER/UNIT/NAME. Clients choose all three names, so the path functions validate each.

// stagedName matches the valid names of staged files, which never start with a dot.
var stagedName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}$`)

func workerPath(worker string) (string, error) {
	if !sample.ValidName(worker) {
		return "", invalid.NotAName("worker", worker).
			WithRemedy(invalid.NameRule)
	}
	return "staging/" + worker, nil
}

func unitPath(worker, unitID string) (workerDir, unitDir string, err error) {
	workerDir, err = workerPath(worker)
	if err != nil {
		return "", "", err
	}
	if _, err := sample.ParseUnit(unitID); err != nil {
		return "", "", err
	}
	return workerDir, workerDir + "/" + unitID, nil
}

func stagedPath(worker, unitID, name string) (workerDir, unitDir, path string, err error) {
	workerDir, unitDir, err = unitPath(worker, unitID)
	if err != nil {
		return "", "", "", err
	}
	if !stagedName.MatchString(name) {
		return "", "", "", invalid.Errorf("name", "%q is not the name of a staged file", name).
			WithRemedy("a letter or digit, then up to 62 letters, digits, '_', '.' or '-'")
	}
	return workerDir, unitDir, unitDir + "/" + name, nil
}

// Stage durably and atomically writes a file to a unit's staging area, replacing any file of the same name, and returns
// its size. It rejects more than Options.StageLimit bytes. If the disk has no room for the file and its pack, the error
// matches syscall.ENOSPC (C19). A reader with the method Len is then not read at all.
func (l *Lake) Stage(ctx context.Context, worker, unitID, name string, r io.Reader) (int64, error) {
	workerDir, unitDir, path, err := stagedPath(worker, unitID, name)
	if err != nil {
		return 0, err
	}
	size, err := l.stage(ctx, workerDir, unitDir, path, r)
	if err != nil {
		return 0, fmt.Errorf("lake: stage %s: %w", path, err)
	}
	return size, nil
}

// stage writes r to a draft, which is a temporary file, and then renames that to path.
func (l *Lake) stage(ctx context.Context, workerDir, unitDir, path string, r io.Reader) (size int64, err error) {
	d, err := l.draft(ctx)
	if err != nil {
		return 0, err
	}
	d.sum = nil // the gates hash the samples

	w := &reservedWriter{draft: d, target: path}
	defer func() { l.releaseRoom(w.reserved, size) }()

	err = w.reserve(min(announcedSize(r), l.stageLimit))
	if err == nil {
		_, err = io.Copy(w, io.LimitReader(r, l.stageLimit+1)) // one byte more reveals an excess
	}
	if err != nil {
		d.discard()
		return 0, err
	}

	if d.size > l.stageLimit {
		d.discard()
		return 0, invalid.Errorf("body", "more than %d bytes", l.stageLimit).WithRemedy("make smaller units")
	}

	err = d.finish()
	if err == nil {
		err = l.renameStaged(workerDir, unitDir, d.path, path)
	}
	if err != nil {
		_ = l.disk.remove(d.path)
		return 0, err
	}
	return d.size, nil
}

// renameStaged durably moves a finished draft into a unit's directory, which it creates if necessary.
func (l *Lake) renameStaged(workerDir, unitDir, draft, path string) error {
	err := l.dirs.ensure(workerDir)
	if err != nil {
		return err
	}

	// Sweep removes a unit's directory, so its existence is never cached. Retry if the sweep of an earlier delivery
	// removes it concurrently.
	for range stageTries {
		if err = l.dirs.make(workerDir, unitDir); err != nil {
			return err
		}
		err = l.disk.rename(draft, path)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}

	if err != nil {
		return err
	}
	return l.dirs.sync(unitDir)
}

// stageTries bounds the attempts of renameStaged.
const stageTries = 4

// OpenStaged opens a staged file for reading and returns its size, or fs.ErrNotExist. A bundle that is not in the
// local directory is read from the bucket, where its worker may have uploaded it.
func (l *Lake) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	_, _, path, err := stagedPath(worker, unitID, name)
	if err != nil {
		return nil, 0, err
	}

	var f io.ReadCloser
	f, size, err := l.openRegular(path)
	b, inBucket := l.store.(*bucket)
	mayBeUploaded := inBucket && name == loop.Bundle && worker != api.ImportWorker
	if mayBeUploaded && errors.Is(err, fs.ErrNotExist) {
		f, size, err = b.openUploaded(ctx, path)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("lake: open staged %s: %w", path, err)
	}
	return f, size, nil
}

// Sweep removes a unit's staging area. It is idempotent, and succeeds if the area does not exist.
func (l *Lake) Sweep(_ context.Context, worker, unitID string) error {
	_, path, err := unitPath(worker, unitID)
	if err != nil {
		return err
	}
	// A sweep need not be durable: files that reappear after a power loss are swept again, or recognised as duplicates.
	if err := l.disk.removeAll(path); err != nil {
		return fmt.Errorf("lake: sweep %s: %w", path, err)
	}
	l.room.swept.Store(true)
	return nil
}

// StagedAt returns when a file of the unit was last staged, or fs.ErrNotExist if none is staged.
func (l *Lake) StagedAt(_ context.Context, worker, unitID string) (time.Time, error) {
	_, path, err := unitPath(worker, unitID)
	if err != nil {
		return time.Time{}, err
	}
	info, err := l.root.Stat(path)
	if err != nil {
		return time.Time{}, fmt.Errorf("lake: stat %s: %w", path, err)
	}
	return info.ModTime(), nil
}

// StagedUnits lists the units for which a worker has staged files, sorted by ID.
func (l *Lake) StagedUnits(_ context.Context, worker string) ([]loop.Unit, error) {
	path, err := workerPath(worker)
	if err != nil {
		return nil, err
	}

	entries, err := fs.ReadDir(l.root.FS(), path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("lake: list %s: %w", path, err)
	}

	var units []loop.Unit
	for _, e := range entries {
		// Skip foreign entries.
		if u, err := sample.ParseUnit(e.Name()); err == nil && e.IsDir() {
			units = append(units, u)
		}
	}

	lists.SortBy(units, loop.Unit.ID)
	return units, nil
}

// StagingWorkers lists the workers that have ever staged a file, sorted by name.
func (l *Lake) StagingWorkers(context.Context) ([]string, error) {
	entries, err := fs.ReadDir(l.root.FS(), "staging")
	if err != nil {
		return nil, fmt.Errorf("lake: list staging: %w", err)
	}

	var workers []string
	for _, e := range entries {
		if e.IsDir() && sample.ValidName(e.Name()) {
			workers = append(workers, e.Name())
		}
	}
	return workers, nil
}
