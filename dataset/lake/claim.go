package lake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"hone/internal/invalid"
	"hone/internal/outage"
	"hone/loop"
)

// A lake belongs to exactly one cluster, because a cluster garbage-collects the objects that it does not know. A file
// in the lake names the owner. This file implements claiming, checking and transferring that ownership, first in
// general, then for a directory, and then for a bucket.

// claimPath is the file that holds the ID of the cluster that owns the lake.
const claimPath = "cluster"

// claimAttempts is how often Claim tries before it gives up.
const claimAttempts = 8

// Claim permanently assigns the lake to a new cluster. It rejects a lake that another cluster owns: the new cluster has
// no references to those objects and would garbage-collect them (C18). It also rejects a lake that has objects but no
// owner.
func (l *Lake) Claim(ctx context.Context, cluster string) error {
	owner, err := l.store.owner(ctx)
	if err == nil && owner == "" {
		err = l.checkEmpty(ctx, cluster)
	}

	// Read the owner back after each attempt, because a concurrent claim may have won. Try again while there is none.
	for try := 0; err == nil && owner == "" && try < claimAttempts; try++ {
		err = l.store.claim(ctx, cluster)
		if err == nil {
			owner, err = l.store.owner(ctx)
		}
	}
	return l.checkOwner(cluster, owner, err)
}

// CheckOwner returns an error unless the lake carries this cluster's ID. A lake without an ID is rejected too: it is
// probably an unmounted volume, and writes acknowledged there would be lost once the right one is mounted (I1).
func (l *Lake) CheckOwner(ctx context.Context, cluster string) error {
	owner, err := l.store.owner(ctx)
	if err == nil && owner == "" {
		err = cmp.Or(l.checkEmpty(ctx, cluster),
			loop.Conflict("lake",
				"the lake is empty, but cluster %s already has one: check that the volume is mounted and that --lake matches the other nodes (default: DATA/lake)",
				cluster))
	}
	return l.checkOwner(cluster, owner, err)
}

// checkEmpty returns an error if an unowned lake contains objects.
func (l *Lake) checkEmpty(ctx context.Context, cluster string) error {
	for _, kind := range kinds {
		for object, err := range l.Objects(ctx, kind.folder, math.MaxInt64) { // of all epochs
			if err != nil {
				return err
			}
			return loop.Conflict("lake",
				"the lake has objects, such as %s, but its owner file %q is missing: if the lake belongs to cluster %s, write that ID into the file",
				object.Key, claimPath, cluster)
		}
	}
	return nil
}

// checkOwner turns the result of reading the owner into an error, unless the owner is cluster.
func (l *Lake) checkOwner(cluster, owner string, err error) error {
	if err == nil && owner != cluster {
		err = loop.Conflict("lake",
			"it is the lake of cluster %q, not of %s: use another lake; or join that cluster with --join and an empty --data; or, if that cluster is gone, restore it from a snapshot: hone cluster restore",
			owner, cluster)
	}
	if err != nil {
		return fmt.Errorf("lake: %s: %w", l.location, err)
	}
	return nil
}

// Owner returns the ID of the cluster that has claimed the lake, or "" if none has.
func (l *Lake) Owner(ctx context.Context) (string, error) { return l.store.owner(ctx) }

// Transfer reassigns the lake to a cluster that was restored from a snapshot of the previous owner.
func (l *Lake) Transfer(ctx context.Context, cluster string) error {
	if err := l.store.setOwner(ctx, cluster); err != nil {
		return fmt.Errorf("lake: transfer %s: %w", l.location, err)
	}
	return nil
}

// ownerCheckInterval is how often WatchOwnership checks that the cluster still owns the lake.
const ownerCheckInterval = 5 * time.Second

// WatchOwnership blocks until ctx ends or the cluster no longer owns the lake, in which case it returns a conflict. A
// previous owner may still be running, partitioned from the operator who presumed it lost. It must stop using the lake,
// because the new owner garbage-collects objects that it does not know (C18). The same loop also removes stale drafts
// (temporary files).
func (l *Lake) WatchOwnership(ctx context.Context, cluster string) error {
	ownerCheck := time.NewTicker(ownerCheckInterval)
	draftSweep := time.NewTicker(staleDraftAge / 2)
	defer ownerCheck.Stop()
	defer draftSweep.Stop()

	for {
		select {
		case <-draftSweep.C:
			_ = l.sweepDrafts() // left by killed processes; failures are retried on the next tick
		case <-ownerCheck.C:
			if err := l.probe(ctx, cluster); errors.Is(err, loop.ErrConflict) {
				return err // other errors come from the store, and Outage reports them
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// parseOwner returns the cluster ID in a claim file.
func parseOwner(text []byte) (string, error) {
	owner := strings.TrimSpace(string(text))
	if owner == "" {
		return "", fmt.Errorf("the owner file %q is empty: write the cluster's ID into it", claimPath)
	}
	return owner, nil
}

func (l directory) owner(context.Context) (string, error) {
	text, err := fs.ReadFile(l.root.FS(), claimPath)
	if err != nil {
		return "", ignoring(err, fs.ErrNotExist)
	}
	return parseOwner(text)
}

// claim hard-links the complete file into place, so that the first of two concurrent claims wins. On a file system
// without hard links the last one wins, as in a bucket without conditional writes.
func (l directory) claim(_ context.Context, cluster string) error {
	return l.writeViaDraft(cluster, func(draft string) error {
		err := l.disk.link(draft, claimPath)
		if err != nil && !errors.Is(err, fs.ErrExist) { // presumably there are no hard links
			return l.disk.rename(draft, claimPath)
		}
		return l.disk.remove(draft)
	})
}

func (l directory) setOwner(_ context.Context, cluster string) error {
	return l.writeViaDraft(cluster, func(draft string) error { return l.disk.rename(draft, claimPath) })
}

// writeViaDraft writes a line to a synced draft, has install move it into the lake's top directory, and syncs that.
func (l directory) writeViaDraft(line string, install func(draft string) error) error {
	draft := l.draftPath()
	f, err := l.disk.create(draft)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, line+"\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, l.disk.remove(draft))
	}
	return errors.Join(install(draft), l.dirs.sync("."))
}

// ignoring returns nil if err matches target, and err otherwise.
func ignoring(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}

func (b *bucket) owner(ctx context.Context) (string, error) {
	if _, err := b.client.GetCreds(); err != nil {
		return "", invalid.Errorf("AWS_ACCESS_KEY_ID", "there are no credentials for %s: %v", b.endpoint, err).
			WithRemedy("set it and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE")
	}

	in, err := b.open(ctx, claimPath, minio.GetObjectOptions{})
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", b.explain(ctx, err)
	}

	text, err := io.ReadAll(io.LimitReader(in, 1<<10)) // an ID is far shorter
	if err = errors.Join(err, in.Close()); err != nil {
		return "", err
	}
	return parseOwner(text)
}

// claim writes the claim file with a conditional put that fails if the object exists. In a store without conditional
// writes, the last of two concurrent claims wins. The loser finds out because each cluster reads the claim back,
// immediately and then every few seconds.
func (b *bucket) claim(ctx context.Context, cluster string) error {
	ifAbsent := minio.PutObjectOptions{}
	ifAbsent.SetMatchETagExcept("*") // If-None-Match: *
	err := b.write(ctx, cluster, ifAbsent)

	response, _ := errors.AsType[minio.ErrorResponse](err)
	switch response.StatusCode {
	case http.StatusPreconditionFailed, http.StatusConflict:
		return nil // another cluster claimed it first
	case http.StatusNotImplemented:
		return b.setOwner(ctx, cluster)
	}
	return b.explain(ctx, err)
}

func (b *bucket) setOwner(ctx context.Context, cluster string) error {
	return b.explain(ctx, b.write(ctx, cluster, minio.PutObjectOptions{}))
}

// write writes the cluster's ID into the claim file.
func (b *bucket) write(ctx context.Context, cluster string, options minio.PutObjectOptions) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+claimPath,
		strings.NewReader(cluster+"\n"), int64(len(cluster)+1), options)
	return err
}

// explain adds a remedy to an error from the first requests to a bucket.
func (b *bucket) explain(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if problem, ok := invalid.As(err); ok {
		return problem
	}

	if failure, isOutage := outage.As(err); isOutage {
		if _, responded := errors.AsType[minio.ErrorResponse](err); !responded {
			err = failure.Err // the message below names the store
		}
	}

	response, responded := errors.AsType[minio.ErrorResponse](err)
	switch {
	case !responded:
		return invalid.Errorf("AWS_ENDPOINT_URL", "%s does not answer: %v", b.endpoint, err).
			WithRemedy("set it to the server that hosts the bucket, and check that the server is running")
	case isPermanent(response):
		return b.permanentError(response)
	}
	return err
}
