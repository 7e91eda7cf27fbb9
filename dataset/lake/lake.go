package lake

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hone/internal/fulldisk"
	"hone/loop/sample"
)

// Options configure a lake.
type Options struct {
	// Dir is the lake's directory; it is made if it does not exist.
	Dir string
	// Bucket, as s3://BUCKET/PREFIX, stores the objects instead of Dir. Dir is then private to one process, and holds
	// its cache, drafts and staging areas. Endpoint, region and credentials come from the standard AWS environment
	// variables.
	Bucket string
	// CacheLimit bounds the local cache of a bucket's objects, in bytes. Default 16 GiB.
	CacheLimit int64
	// StageLimit bounds one staged file, in bytes. The default fits the largest bundle, because a campaign's first
	// units are leased before the size of its samples is known.
	StageLimit int64
}

// The defaults of Options.
const (
	DefaultStageLimit = sample.MaxBundleBytes
	DefaultCacheLimit = 16 << 30
)

// ErrCorrupt means that an object's bytes do not match the digest in its key.
var ErrCorrupt = errors.New("corrupt object")

// Lake is a lake in a directory or in a bucket. It is safe for concurrent use, also by
// several processes on one directory or bucket.
type Lake struct {
	// location is the directory or bucket URL of the objects, for messages.
	location   string
	store      store
	dir        string
	stageLimit int64
	root       *os.Root
	disk       disk
	// resolved is dir without symbolic links.
	resolved string
	dirs     *directories
	// drafts numbers this process's drafts; session distinguishes them from those of other processes.
	drafts  atomic.Uint64
	session string
	// currentKey returns the current key of a pack: see SetForwarding.
	currentKey func(key string) string
	// compactPacks chooses the forms of new packs: see SetCompactPacks.
	compactPacks atomic.Bool
	// checksums maps the Key of a verified manifest or address object to its CRC-32: see verify.
	checksums sync.Map
	health    health
	room      stagingRoom
}

// staleDraftAge is the age at which a draft is presumed left by a dead process. It only has to exceed the time needed
// to write any object.
const staleDraftAge = 24 * time.Hour

// Open opens or creates the lake in a directory, and removes drafts left by dead processes. Close releases it. Open
// sends no request to a bucket; Claim sends the first.
func Open(o Options) (*Lake, error) {
	return open(o, func(root *os.Root) disk { return rootDisk{root} })
}

// open is Open with a replaceable disk, for tests.
func open(o Options, newDisk func(*os.Root) disk) (_ *Lake, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("lake: open %s: %w", cmp.Or(o.Bucket, o.Dir), err)
		}
	}()

	if o.Dir == "" {
		return nil, errors.New("no directory is given")
	}

	o.StageLimit = cmp.Or(o.StageLimit, DefaultStageLimit)
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	if err := mkdirAllSync(dir); err != nil {
		return nil, err
	}

	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}

	l := &Lake{
		dir:        dir,
		resolved:   resolved,
		stageLimit: o.StageLimit,
		root:       root,
		disk:       newDisk(root),
		currentKey: func(key string) string { return key },
	}
	l.store = directory{l} // replaced below if there is a bucket
	l.location = dir
	l.room.space = func() fulldisk.Space { return fulldisk.SpaceOf(dir) }
	l.dirs = &directories{disk: l.disk, durable: map[string]bool{}, syncStates: map[string]*syncState{}}
	l.session = strconv.FormatInt(int64(os.Getpid()), 36) + "-" + strconv.FormatInt(time.Now().UnixNano(), 36)

	// Drafts and staging areas are local even if the objects are in a bucket.
	for _, path := range []string{"tmp", "staging"} {
		if err := l.dirs.ensure(path); err != nil {
			return nil, errors.Join(err, root.Close())
		}
	}

	err = l.sweepDrafts()
	if err == nil && o.Bucket != "" {
		l.location = o.Bucket
		l.store, err = openBucket(l, o.Bucket, cmp.Or(o.CacheLimit, DefaultCacheLimit))
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return l, nil
}

// mkdirAllSync creates a directory and its ancestors, and syncs the parent of each.
func mkdirAllSync(dir string) error {
	parent := filepath.Dir(dir)
	err := os.Mkdir(dir, 0o755)
	switch {
	case errors.Is(err, fs.ErrExist):
		// The entry may be a dangling link or not a directory; OpenRoot reports that.
		return nil
	case errors.Is(err, fs.ErrNotExist) && parent != dir:
		if err := mkdirAllSync(parent); err != nil {
			return err
		}
		return mkdirAllSync(dir)
	case err != nil:
		return err
	}

	f, err := os.Open(parent)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Close releases the lake's directory. Readers already handed out stay valid.
func (l *Lake) Close() error { return l.root.Close() }

// sweepDrafts removes the drafts that are older than staleDraftAge.
func (l *Lake) sweepDrafts() error {
	drafts, err := fs.ReadDir(l.root.FS(), "tmp")
	if err != nil {
		return err
	}

	for _, d := range drafts {
		info, err := d.Info()
		if err != nil || time.Since(info.ModTime()) < staleDraftAge {
			continue // already removed, or possibly still being written
		}
		if err := l.disk.remove("tmp/" + d.Name()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// draftPath returns a path that no other draft of any process has.
func (l *Lake) draftPath() string {
	return "tmp/" + l.session + "-" + strconv.FormatUint(l.drafts.Add(1), 36)
}
