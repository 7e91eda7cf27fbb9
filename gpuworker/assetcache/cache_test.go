package assetcache

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"hone/loop"
)

// server holds contents by digest, and counts downloads.
type server struct {
	contents sync.Map
	fetched  atomic.Int64
}

const assetBytes = 100_000

// budget is the room for n assets of assetBytes.
func budget(n int64) int64 { return n * (assetBytes + 2*blockSize) }

func (s *server) add(content string, files int) loop.ListedAsset {
	a := loop.Asset{Name: "a", Digest: sha256.Sum256([]byte(content)), Bytes: int64(len(content)), File: "a.txt", Files: files}
	s.contents.Store(a.Digest, content)
	return loop.ListedAsset{Factor: "item", Asset: a}
}

// samples returns a sample for each letter, whose asset repeats that letter.
func (s *server) samples(letters string) (all [][]loop.ListedAsset) {
	for _, letter := range letters {
		all = append(all, []loop.ListedAsset{s.add(strings.Repeat(string(letter), assetBytes), 1)})
	}
	return all
}

func (s *server) fetch(_ context.Context, digest loop.Digest, _ int64, to io.Writer) error {
	s.fetched.Add(1)
	content, _ := s.contents.Load(digest)
	if _, err := io.WriteString(to, content.(string)); err != nil {
		return err
	}
	if sha256.Sum256([]byte(content.(string))) != digest {
		return errors.New("damaged")
	}
	return nil
}

func (s *server) open(t *testing.T, dir string, assets int64) *Cache {
	c, err := Open(dir, budget(assets), s.fetch)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// use acquires the assets of letters, checks their files and the budget, and returns the first path.
func (s *server) use(t *testing.T, c *Cache, letters string) string {
	local, release, err := c.Acquire(t.Context(), s.samples(letters))
	if err != nil {
		t.Error(err)
		return ""
	}
	defer release()

	for i, assets := range local {
		if b, err := os.ReadFile(assets["item"].Path); err != nil || string(b) != strings.Repeat(letters[i:i+1], assetBytes) {
			t.Errorf("asset %c: %.10q, %v", letters[i], b, err)
		}
	}
	if used, err := diskUse(c.dir); err == nil && used > c.budget+blockSize {
		t.Errorf("%d bytes on disk, with a budget of %d", used, c.budget)
	}
	return local[0]["item"].Path
}

func TestEvictsTheLeastRecentlyUsed(t *testing.T) {
	s := &server{}
	c := s.open(t, t.TempDir(), 2)
	for _, letters := range []string{"aa", "b", "a", "c", "a"} {
		s.use(t, c, letters)
	}
	if s.fetched.Load() != 3 {
		t.Errorf("%d downloads of 3 assets", s.fetched.Load())
	}
}

func TestUnitsShareASmallDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // reports a deadlock
		s := &server{}
		c := s.open(t, t.TempDir(), 3)
		var units sync.WaitGroup
		for _, letters := range []string{"abc", "cde", "ab", "fg", "a", "gha", "ee", "hb"} {
			units.Go(func() { s.use(t, c, letters) })
		}

		units.Wait()
		if n, err := c.Fit(s.samples("abacde")); n != 4 || err != nil {
			t.Errorf("%d samples fit: %v", n, err)
		}
		if _, err := c.Fit([][]loop.ListedAsset{{s.add(strings.Repeat("x", 4*assetBytes), 1)}}); err == nil || !strings.Contains(err.Error(), "--asset-cache") {
			t.Errorf("an asset larger than the cache: %v", err)
		}
	})
}

func TestRestartKeepsOnlyIntactAssets(t *testing.T) {
	s, dir := &server{}, t.TempDir()
	path := s.use(t, s.open(t, dir, 2), "ab")
	if err := errors.Join(os.Chmod(path, 0o600), os.Truncate(path, 10), os.Mkdir(dir+"/draft-1", 0o750)); err != nil {
		t.Fatal(err)
	}
	s.use(t, s.open(t, dir, 2), "ab")
	if left, _ := os.ReadDir(dir); s.fetched.Load() != 3 || len(left) != 2 {
		t.Errorf("%d downloads, want 3; the cache has %v", s.fetched.Load(), left)
	}
}

func TestBadContentLeavesNothing(t *testing.T) {
	s, dir := &server{}, t.TempDir()
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	if err := errors.Join(out.WriteHeader(&tar.Header{Name: "../a.txt"}), out.Close()); err != nil {
		t.Fatal(err)
	}

	damaged := s.add("intact", 1)
	s.contents.Store(damaged.Digest, "broken")

	c := s.open(t, dir, 2)
	for want, a := range map[string]loop.ListedAsset{"damaged": damaged, "not a path inside": s.add(archive.String(), 2)} {
		_, _, err := c.Acquire(t.Context(), [][]loop.ListedAsset{{a}})
		if left, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), want) || len(left) > 0 {
			t.Errorf("%v, want %q; the cache has %v", err, want, left)
		}
	}
	s.use(t, c, "ab")
}

// C35: a withdrawn asset leaves the disk, and the others stay.
func TestDropC35(t *testing.T) {
	s := new(server)
	c := s.open(t, t.TempDir(), 2)
	withdrawn, other := s.use(t, c, "a"), s.use(t, c, "b")
	if err := c.Drop(map[loop.Digest]bool{s.samples("a")[0][0].Digest: true}); err != nil {
		t.Fatal(err)
	}

	for path, stays := range map[string]bool{withdrawn: false, other: true} {
		if _, err := os.Stat(path); (err == nil) != stays {
			t.Errorf("%s must stay: %t; %v", path, stays, err)
		}
	}
}
