package lake

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
)

func claimedLake(t *testing.T, cluster string) *Lake {
	t.Helper()
	l := openLake(t)
	must(t, l.Claim(t.Context(), cluster))
	return l
}

func checkOwnedBy(t *testing.T, l *Lake, want string) {
	t.Helper()
	got, err := l.Owner(t.Context())
	if err != nil || got != want {
		t.Errorf("got the owner %q (%v), want %q", got, err, want)
	}
}

func checkConflictMentions(t *testing.T, action string, err error, text string) {
	t.Helper()
	if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want a conflict that mentions %q", action, err, text)
	}
}

func TestANewLakeHasNoOwner(t *testing.T) {
	checkOwnedBy(t, openLake(t), "")
}

func TestOneOfSeveralConcurrentClustersGetsTheLakeAndKeepsIt(t *testing.T) {
	l := openLake(t)
	clusterOf := func(node int) string { return fmt.Sprint("cluster-", node%4) }

	errs := make([]error, 8) // two nodes of each cluster
	var claims sync.WaitGroup
	for node := range errs {
		claims.Go(func() { errs[node] = l.Claim(t.Context(), clusterOf(node)) })
	}
	claims.Wait()

	granted := 0
	for node, err := range errs {
		if err != nil {
			checkErrorIs(t, "a losing claim", err, loop.ErrConflict)
			continue
		}
		granted++
		must(t, l.Claim(t.Context(), clusterOf(node)))
	}
	if granted != 2 {
		t.Errorf("got %d granted claims, want the 2 of one cluster", granted)
	}
	checkNoDrafts(t, l)
}

func TestALakeWithAnEmptyOwnerFileCannotBeClaimed(t *testing.T) {
	l := openLake(t)
	writeFile(t, localPath(l, claimPath), "")

	if err := l.Claim(t.Context(), "cluster-0"); err == nil {
		t.Error("the damaged owner file was treated as a missing one")
	}
}

// I1: the empty folder is probably a volume that is not mounted.
func TestCheckOwnerRejectsAnEmptyLakeWithoutClaimingIt(t *testing.T) {
	l := openLake(t)

	err := l.CheckOwner(t.Context(), "one")

	checkConflictMentions(t, "check the owner", err, "mounted")
	checkOwnedBy(t, l, "")
}

func TestCheckOwnerAcceptsOnlyTheOwner(t *testing.T) {
	l := claimedLake(t, "one")

	checkErrorIs(t, "check the owner", l.CheckOwner(t.Context(), "one"), nil)
	checkErrorIs(t, "check another cluster", l.CheckOwner(t.Context(), "two"), loop.ErrConflict)
}

func TestALakeWithObjectsButNoOwnerIsRejected(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte("a"))

	checkConflictMentions(t, "check the owner", l.CheckOwner(t.Context(), "one"), object.Key)
	checkConflictMentions(t, "claim", l.Claim(t.Context(), "one"), object.Key)
}

func TestALakeCanBeClaimedOnceItsObjectsAreDeleted(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte("a"))
	must(t, l.Delete(t.Context(), object.Key))

	must(t, l.Claim(t.Context(), "one"))

	checkOwnedBy(t, l, "one")
}

func TestATransferEndsOnlyThePreviousOwnersWatch(t *testing.T) {
	l := claimedLake(t, "previous")

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		watchForAMinute := func(cluster string) <-chan error {
			result := make(chan error, 1)
			go func() { result <- l.WatchOwnership(ctx, cluster) }()
			time.Sleep(time.Minute)
			return result
		}
		previous := watchForAMinute("previous")

		must(t, l.Transfer(t.Context(), "successor"))
		successor := watchForAMinute("successor")

		select {
		case err := <-previous:
			checkErrorIs(t, "the previous owner's watch", err, loop.ErrConflict)
		default:
			t.Error("the previous owner has not noticed the transfer")
		}
		cancel()
		checkErrorIs(t, "the successor's watch", <-successor, context.Canceled)
	})
}

func TestThePreviousOwnerCannotClaimATransferredLake(t *testing.T) {
	l := claimedLake(t, "previous")

	must(t, l.Transfer(t.Context(), "successor"))

	checkErrorIs(t, "claim", l.Claim(t.Context(), "previous"), loop.ErrConflict)
	checkNoDrafts(t, l)
}

// diskWithoutLinks has no hard links, like vfat and some network file systems.
type diskWithoutLinks struct{ rootDisk }

func (diskWithoutLinks) link(string, string) error { return syscall.EPERM }

func TestALakeCanBeClaimedWithoutHardLinks(t *testing.T) {
	l := openOnDisk(t, func(d rootDisk) disk { return diskWithoutLinks{d} })

	must(t, l.Claim(t.Context(), "one"))

	checkErrorIs(t, "another cluster's claim", l.Claim(t.Context(), "two"), loop.ErrConflict)
	checkOwnedBy(t, l, "one")
}
