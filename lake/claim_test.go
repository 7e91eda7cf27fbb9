package lake

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
)

// A lake is one cluster's: of several that found it at once one gets it, and keeps it.
func TestClaim(t *testing.T) {
	l := openLake(t)
	var claims sync.WaitGroup
	errs := make([]error, 8)
	for i := range errs {
		claims.Go(func() { errs[i] = l.Claim(t.Context(), fmt.Sprint("cluster-", i%4)) })
	}

	claims.Wait()
	owners := 0
	for i, err := range errs {
		if err == nil {
			owners++
			for _, again := range []string{fmt.Sprint("cluster-", i%4)} {
				if err := l.Claim(t.Context(), again); err != nil {
					t.Error(err)
				}
			}
		} else if !errors.Is(err, loop.ErrConflict) {
			t.Error(err)
		}
	}

	if owners != 2 {
		t.Errorf("%d claims were granted, of the two of one cluster", owners)
	}
	if names := drafts(t, l); len(names) != 0 {
		t.Errorf("drafts are left: %v", names)
	}
}

func TestDamagedClaim(t *testing.T) {
	l := openLake(t)
	if err := os.WriteFile(filepath.Join(l.dir, claimPath), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := l.Claim(t.Context(), "cluster-0"); err == nil {
		t.Error("a claim that was damaged is taken for none")
	}
}

// A cluster that has a lake does not take an empty folder for it, as there is where
// something is not mounted (I1).
func TestConfirm(t *testing.T) {
	l := openLake(t)
	if err := l.CheckOwner(t.Context(), "one"); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "mounted") {
		t.Errorf("nobody's lake: %v", err)
	}
	if owner, err := l.Owner(t.Context()); owner != "" || err != nil {
		t.Errorf("it is that of %q now, %v", owner, err)
	}

	object := put(t, l, Pack, 1, []byte("a"))
	if err := l.CheckOwner(t.Context(), "one"); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), object.Key) {
		t.Errorf("a lake that has lost its claim: %v", err)
	}
	if err := l.Claim(t.Context(), "one"); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), object.Key) {
		t.Errorf("claimed by a cluster that knows none of its objects: %v", err)
	}
	if err := l.Delete(t.Context(), object.Key); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(l.Claim(t.Context(), "one"), l.CheckOwner(t.Context(), "one")); err != nil {
		t.Error(err)
	}
	if err := l.CheckOwner(t.Context(), "two"); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("another's lake: %v", err)
	}
}

// A cluster that loses the lake to its successor releases it, and then finds it taken.
func TestPass(t *testing.T) {
	l := openLake(t)
	if owner, err := l.Owner(t.Context()); owner != "" || err != nil {
		t.Errorf("a new lake is that of %q, %v", owner, err)
	}
	if err := l.Claim(t.Context(), "old"); err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer end()

		old, heir := make(chan error, 1), make(chan error, 1)
		go func() { old <- l.WatchOwnership(ctx, "old") }()
		time.Sleep(time.Minute)
		if err := l.Transfer(t.Context(), "heir"); err != nil {
			t.Fatal(err)
		}

		go func() { heir <- l.WatchOwnership(ctx, "heir") }()
		time.Sleep(time.Minute)
		select {
		case err := <-old:
			if !errors.Is(err, loop.ErrConflict) {
				t.Error(err)
			}
		default:
			t.Error("the old cluster stays")
		}

		end()
		if err := <-heir; !errors.Is(err, context.Canceled) {
			t.Errorf("the new one does not: %v", err)
		}
	})

	if err := l.Claim(t.Context(), "old"); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("the old cluster comes back: %v", err)
	}
	if names := drafts(t, l); len(names) != 0 {
		t.Errorf("drafts are left: %v", names)
	}
}

type linkless struct{ rootDisk }

func (linkless) link(string, string) error { return syscall.EPERM } // as vfat and some network file systems

// A lake may lie where files have one name only.
func TestClaimWithoutLinks(t *testing.T) {
	l, err := open(Options{Dir: t.TempDir()}, func(root *os.Root) disk { return linkless{rootDisk{root}} })
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	if err := l.Claim(t.Context(), "one"); err != nil {
		t.Error(err)
	}
	if err := l.Claim(t.Context(), "two"); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("another cluster's claim: %v", err)
	}
	if owner, err := l.Owner(t.Context()); owner != "one" || err != nil {
		t.Errorf("it is %q's, %v", owner, err)
	}
}
