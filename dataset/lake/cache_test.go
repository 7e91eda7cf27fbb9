package lake

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"hone/dataset/lake/laketest"
	"hone/internal/lists"
	"hone/loop"
)

// packBytes is the size of every numberedPack.
const packBytes = 300

// threePacks is a cache limit that three numbered packs fit into, but not four.
const threePacks = 1000

func numberedPack(n int) []byte { return bytes.Repeat([]byte{byte(n)}, packBytes) }

func putNumberedPacks(t *testing.T, l *Lake, count int) []loop.Object {
	t.Helper()
	return lists.Tabulate(count, func(n int) loop.Object { return put(t, l, Pack, 1, numberedPack(n)) })
}

func checkCachedPacks(t *testing.T, l *Lake, want int) {
	t.Helper()
	if got := len(filesUnder(t, localPath(l, "packs"))); got != want {
		t.Errorf("got %d cached packs, want %d", got, want)
	}
}

func checkCached(t *testing.T, l *Lake, object loop.Object) {
	t.Helper()
	if _, err := os.Stat(localPath(l, object.Key)); err != nil {
		t.Errorf("the object is not cached: %v", err)
	}
}

// startUsing keeps an object in use until done is called.
func startUsing(t *testing.T, l *Lake, object loop.Object) (done func()) {
	t.Helper()
	_, done, err := l.Path(t.Context(), object.Key)
	must(t, err)
	return done
}

func TestTheCacheEvictsOnlyObjectsThatAreNotInUse(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)
	openWithLimit := func(t *testing.T, limit int64) *Lake {
		return openWith(t, Options{Dir: t.TempDir(), Bucket: bucketURL, CacheLimit: limit})
	}

	t.Run("it stays within its limit", func(t *testing.T) {
		l := openWithLimit(t, threePacks)

		for n := range 10 {
			put(t, l, Pack, 1, numberedPack(n))

			checkCachedPacks(t, l, min(n+1, 3))
		}
	})

	t.Run("it exceeds its limit while more objects are in use", func(t *testing.T) {
		l := openWithLimit(t, threePacks)
		inUse := putNumberedPacks(t, l, 10)[:5]

		releases := lists.Map(inUse, func(object loop.Object) func() { return startUsing(t, l, object) })

		checkCachedPacks(t, l, 5)
		for i, release := range releases {
			checkCached(t, l, inUse[i])
			release()
		}
		checkCachedPacks(t, l, 3)
		for _, usedLast := range inUse[2:] {
			checkCached(t, l, usedLast)
		}
	})

	t.Run("it makes space on a full disk", func(t *testing.T) {
		l := openWithLimit(t, 10_000)
		evicting := l.disk.(evictingDisk)
		evicting.disk = &smallDisk{disk: evicting.disk, capacity: threePacks, sizes: map[string]int{}}
		l.disk = evicting
		inUse := put(t, l, Pack, 1, numberedPack(0))
		done := startUsing(t, l, inUse)
		defer done()

		for n := 1; n < 10; n++ {
			_, err := l.Put(t.Context(), Pack, 1, 1, writing(numberedPack(n)))
			if errors.Is(err, syscall.ENOSPC) { // retrying is left to the writer
				_, err = l.Put(t.Context(), Pack, 1, 1, writing(numberedPack(n)))
			}
			if err != nil {
				t.Fatalf("put pack %d: %v", n, err)
			}
		}

		checkCached(t, l, inUse)
	})
}

// smallDisk is a disk whose files cannot exceed a total size.
type smallDisk struct {
	disk
	capacity int

	mu    sync.Mutex
	sizes map[string]int // by path
}

func (d *smallDisk) create(path string) (file, error) {
	f, err := d.disk.create(path)
	return smallDiskFile{file: f, disk: d, path: path}, err
}

func (d *smallDisk) rename(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sizes[to] = d.sizes[from]
	delete(d.sizes, from)
	return d.disk.rename(from, to)
}

func (d *smallDisk) remove(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.sizes, path)
	return d.disk.remove(path)
}

type smallDiskFile struct {
	file
	disk *smallDisk
	path string
}

func (f smallDiskFile) Write(p []byte) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()

	used := 0
	for _, size := range f.disk.sizes {
		used += size
	}
	if used+len(p) > f.disk.capacity {
		return 0, syscall.ENOSPC
	}

	f.disk.sizes[f.path] += len(p)
	return f.file.Write(p)
}

func TestACachedFileIsUsedOnlyIfItIsIntact(t *testing.T) {
	bucketURL, storeDir := laketest.Bucket(t)
	// cachedPack returns a new node, and a pack that is in its cache and in the bucket.
	cachedPack := func(t *testing.T) (*Lake, loop.Object) {
		l := openNode(t, bucketURL)
		return l, put(t, l, Pack, 1, numberedPack(1))
	}
	restart := func(t *testing.T, l *Lake) *Lake {
		must(t, l.Close())
		return openWith(t, Options{Dir: l.dir, Bucket: bucketURL, CacheLimit: threePacks})
	}

	t.Run("a file of another size is downloaded again", func(t *testing.T) {
		l, object := cachedPack(t)

		must(t, os.Truncate(localPath(l, object.Key), packBytes-1))

		checkContent(t, l, object.Key, numberedPack(1))
	})

	t.Run("a corrupt file is reported once and then downloaded again", func(t *testing.T) {
		l, object := cachedPack(t)

		flipBit(t, localPath(l, object.Key), 0)

		checkErrorIs(t, "the first read", l.Verify(t.Context(), object.Key), ErrCorrupt)
		checkErrorIs(t, "the second read", l.Verify(t.Context(), object.Key), nil)
	})

	t.Run("a removed folder is filled again", func(t *testing.T) {
		l, object := cachedPack(t)

		must(t, os.RemoveAll(localPath(l, "packs")))

		checkContent(t, l, object.Key, numberedPack(1))
	})

	t.Run("an object that is neither cached nor in the bucket is missing", func(t *testing.T) {
		l, object := cachedPack(t)

		must(t, os.RemoveAll(localPath(l, "packs")))
		must(t, os.Remove(filepath.Join(storeDir, object.Key)))

		checkErrorIs(t, "read", l.Verify(t.Context(), object.Key), fs.ErrNotExist)
	})

	t.Run("intact files are used after a restart", func(t *testing.T) {
		l := openNode(t, bucketURL)
		objects := putNumberedPacks(t, l, 3)
		must(t, os.Remove(filepath.Join(storeDir, objects[1].Key))) // only the cache has it now

		l = restart(t, l)

		for n, object := range objects {
			checkContent(t, l, object.Key, numberedPack(n))
		}
	})

	t.Run("a corrupt file is replaced after a restart", func(t *testing.T) {
		l, object := cachedPack(t)
		flipBit(t, localPath(l, object.Key), 0)

		l = restart(t, l)

		checkContent(t, l, object.Key, numberedPack(1))
	})
}

// Viewing one sample must not wait for its whole pack.
func TestSmallSamplesDownloadTheirPackFromTheSecondRead(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)
	object := put(t, openNode(t, bucketURL), Pack, 1, bytes.Repeat([]byte("pack"), 1000))
	reader := openNode(t, bucketURL)

	for _, wantCached := range []int{0, 1, 1} {
		got, err := reader.ReadRange(t.Context(), object.Key, 2, 4)

		if err != nil || string(got) != "ckpa" {
			t.Errorf("got %q (%v), want %q", got, err, "ckpa")
		}
		checkCachedPacks(t, reader, wantCached)
	}
}

func TestLargeSamplesDownloadTheirPackOnlyIfReadInOrder(t *testing.T) {
	const size = 400_000
	c := new(cache)

	for _, sample := range []int64{7, 2, 30, 3, 11, 12} {
		if !c.useRangeRequest("pack", sample*size, size) {
			t.Errorf("sample %d downloads its pack", sample)
		}
	}
	if c.useRangeRequest("pack", 13*size, size) {
		t.Error("the third consecutive sample does not download its pack")
	}
}
