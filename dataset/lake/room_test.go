package lake

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"hone/dataset/lake/laketest"
	"hone/internal/fulldisk"
	"hone/loop"
)

// On a disk of smallDiskBytes, 7,000 bytes are spare. Three bundles and their packs fit, and a fourth does not.
const (
	smallDiskBytes = 8000
	bundleBytes    = 1000
)

// onSmallDisk makes a lake's files count against a disk of smallDiskBytes.
func onSmallDisk(t *testing.T, l *Lake) *Lake {
	l.room.space = func() fulldisk.Space {
		space := fulldisk.Space{Free: smallDiskBytes, Capacity: smallDiskBytes}
		must(t, directory{l}.walk(t.Context(), ".", func(_ string, file fileInfo) bool {
			space.Free -= file.bytes
			return true
		}))
		return space
	}
	return l
}

func numberedUnit(n int) string { return fmt.Sprintf("c.1-t0-0-%d-1", n) }

func stageNumbered(t *testing.T, l *Lake, n int) error {
	return errorOf(l.Stage(t.Context(), "ann", numberedUnit(n), loop.Bundle, bytes.NewReader(make([]byte, bundleBytes))))
}

func fillStaging(t *testing.T, l *Lake) {
	t.Helper()
	for n := range 3 {
		must(t, stageNumbered(t, l, n))
	}
}

// C19.
func TestEveryWayIntoStagingLeavesRoomForThePacks(t *testing.T) {
	for name, upload := range map[string]func(t *testing.T, l *Lake, n int) error{
		"through the leader": stageNumbered,
		"without a length": func(t *testing.T, l *Lake, n int) error {
			body := iotest.HalfReader(bytes.NewReader(make([]byte, bundleBytes)))
			return errorOf(l.Stage(t.Context(), "ann", numberedUnit(n), loop.Bundle, body))
		},
		"directly, before any byte has arrived": func(t *testing.T, l *Lake, n int) error {
			return errorOf(l.UploadTarget(t.Context(), "ann", numberedUnit(n), bundleBytes))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := onSmallDisk(t, openWith(t, Options{Dir: t.TempDir()}))
			for n := range 3 {
				must(t, upload(t, l, n))
			}

			err := upload(t, l, 3)
			if !fulldisk.Is(err) || fulldisk.IsNamedIn(err.Error()) {
				t.Fatalf("got %v, want a lack of room that needs no user", err)
			}
			checkNoDrafts(t, l)

			must(t, l.Sweep(t.Context(), "ann", numberedUnit(0)))
			must(t, upload(t, l, 3))
		})
	}
}

func TestAnUploadThatCannotFitIsNotRead(t *testing.T) {
	l := onSmallDisk(t, openWith(t, Options{Dir: t.TempDir()}))
	body := strings.NewReader(strings.Repeat("x", 4*bundleBytes))

	_, err := l.Stage(t.Context(), "ann", numberedUnit(0), loop.Bundle, body)

	if err == nil || !fulldisk.IsNamedIn(err.Error()) || body.Len() != 4*bundleBytes {
		t.Errorf("got %v with %d bytes unread, want a full disk", err, body.Len())
	}
}

// announcedBody has a length, and blocks until its pipe has the bytes.
type announcedBody struct{ io.Reader }

func (announcedBody) Len() int { return 3 * bundleBytes }

func TestAnUploadInProgressKeepsItsRoomUntilItFails(t *testing.T) {
	l := onSmallDisk(t, openWith(t, Options{Dir: t.TempDir()}))
	body, sender := io.Pipe()
	ended := make(chan error)
	go func() {
		ended <- errorOf(l.Stage(t.Context(), "bob", numberedUnit(9), loop.Bundle, announcedBody{body}))
	}()
	must(t, errorOf(sender.Write([]byte("x"))))

	if err := stageNumbered(t, l, 0); !fulldisk.Is(err) {
		t.Errorf("got %v, want a lack of room", err)
	}

	sender.CloseWithError(os.ErrClosed)
	checkErrorIs(t, "the broken upload", <-ended, os.ErrClosed)
	fillStaging(t, l)
}

// After a failover or a lost connection, workers stage their units again.
func TestAFullStagingAcceptsItsUnitsAgain(t *testing.T) {
	l := onSmallDisk(t, openWith(t, Options{Dir: t.TempDir()}))
	fillStaging(t, l)
	fillStaging(t, l)
}

func TestTheCacheYieldsToTheDiskAndToStaging(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)
	l := onSmallDisk(t, openWith(t, Options{Dir: t.TempDir(), Bucket: bucketURL}))

	putNumberedPacks(t, l, 30)
	checkCachedPacks(t, l, 3500/packBytes)

	fillStaging(t, l)
	checkCachedPacks(t, l, 1000/packBytes)
}
