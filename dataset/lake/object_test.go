package lake

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
)

const digits = "0123456789"

func TestARangeWithinAnObjectIsRead(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte(digits))

	for _, c := range []struct {
		offset, length int64
		want           string
	}{
		{0, 10, digits},
		{3, 4, "3456"},
		{10, 0, ""},
		{9, 1, "9"},
	} {
		got, err := l.ReadRange(t.Context(), object.Key, c.offset, c.length)

		if err != nil || string(got) != c.want {
			t.Errorf("%d bytes from %d: got %q (%v), want %q", c.length, c.offset, got, err, c.want)
		}
	}
}

func TestARangeOutsideAnObjectIsRejected(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte(digits))

	for _, c := range []struct{ offset, length int64 }{{-1, 2}, {0, 11}, {10, 1}, {5, -1}, {1 << 62, 1 << 62}} {
		_, err := l.ReadRange(t.Context(), object.Key, c.offset, c.length)

		checkRejected(t, fmt.Sprintf("read %d bytes from %d", c.length, c.offset), err)
	}
}

func TestOpenObjectReturnsTheBytesAndTheSize(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte(digits))

	reader, size, err := l.OpenObject(t.Context(), object.Key)
	must(t, err)

	if got := readAndClose(t, reader); got != digits || size != 10 {
		t.Errorf("got %q and the size %d, want %q and 10", got, size, digits)
	}
}

func TestAMissingObjectIsErrNotExist(t *testing.T) {
	l := openLake(t)
	missing := Key{Kind: Pack, Epoch: 1}.String()

	checkErrorIs(t, "read", errorOf(l.Read(t.Context(), missing)), fs.ErrNotExist)
	checkErrorIs(t, "read a range", errorOf(l.ReadRange(t.Context(), missing, 0, 1)), fs.ErrNotExist)
	checkErrorIs(t, "verify", l.Verify(t.Context(), missing), fs.ErrNotExist)
}

func TestReadsAndPutsFailOnceTheirContextIsCancelled(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte(digits))
	ctx := cancelledContext(t)

	checkErrorIs(t, "read", errorOf(l.Read(ctx, object.Key)), context.Canceled)
	checkErrorIs(t, "verify", l.Verify(ctx, object.Key), context.Canceled)
	checkErrorIs(t, "put", errorOf(l.Put(ctx, Pack, 1, 0, writing(nil))), context.Canceled)
}

// claimedLakeWithAList returns a lake in a directory, which has an owner and one object.
func claimedLakeWithAList(t *testing.T) (*Lake, loop.Object) {
	t.Helper()
	l := openWith(t, Options{Dir: filepath.Join(t.TempDir(), "lake")})
	must(t, l.Claim(t.Context(), "c"))
	object, err := l.PutList(t.Context(), 1, 1, writing([]byte("{}\n")))
	must(t, err)
	return l, object
}

// A view waits for a lake that is unavailable.
func TestPathReportsAnEmptyMountPointAsUnavailable(t *testing.T) {
	l, object := claimedLakeWithAList(t)
	must(t, os.Rename(l.dir, l.dir+".gone"))
	must(t, os.Mkdir(l.dir, 0o700))

	_, _, err := l.Path(t.Context(), object.Key)

	if !errors.Is(err, loop.ErrUnavailable) || !strings.Contains(err.Error(), l.dir) {
		t.Errorf("got %v, want ErrUnavailable with the directory %s", err, l.dir)
	}
}

// A view must not wait for a single object that is missing: it rebuilds itself.
func TestPathSucceedsForAMissingObjectOfAMountedLake(t *testing.T) {
	l, object := claimedLakeWithAList(t)
	must(t, os.Remove(localPath(l, object.Key)))

	_, _, err := l.Path(t.Context(), object.Key)

	if err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
