package api

import (
	"context"
	"io"
	"math"
	"net/http"
	"time"

	"hone/loop"
)

// The lake is the object store. It has packs (tar files of samples), parts (Parquet files of rows), the manifests of
// dataset versions, the evidence of rounds, and snapshots of the cluster's state. Each new object is written under the
// open epoch, and garbage collection deletes unreferenced objects only from closed epochs. Staged files are those that
// a worker has uploaded for a unit that is not yet committed.

// Collect is the body of POST /v1/lake/collect.
type Collect struct {
	DryRun bool `json:"dry_run,omitempty" doc:"Delete nothing, and report what would be deleted if no writes were in progress"`
}

// Collected reports what a garbage collection deleted, or would delete.
type Collected struct {
	DryRun bool `json:"dry_run,omitempty"`
	// Epoch is the open epoch. A collection covers earlier epochs; a dry run also covers the open one.
	Epoch    uint64          `json:"epoch" doc:"The lake's open epoch. New objects are written under it, and are not collected until it is closed"`
	Sequence uint64          `json:"sequence" doc:"The sequence at which references were read"`
	Kinds    []CollectedKind `json:"kinds"`
	// Versioned means that deleted objects still use storage.
	Versioned   bool            `json:"versioned,omitempty" doc:"Whether the lake is a versioned bucket, which keeps deleted objects until a lifecycle rule expires them"`
	Retention   BucketRetention `json:"bucket_retention,omitzero" doc:"Set if the bucket may keep the deleted objects"`
	Staged      CollectedStaged `json:"staged"`
	PinnedBytes int64           `json:"pinned_bytes,omitempty" doc:"The part of the kept bytes that only snapshots in the lake reference"`
	Deletions   int             `json:"deletions,omitempty" doc:"The deletions that this collection purged. A dry run does not count the parts and packs that purging them would rewrite"`

	DroppedSnapshots int `json:"dropped_snapshots,omitempty" doc:"The downloaded snapshots that can no longer be restored, because they are older than the purge of an erasure"`
}

// CollectedStaged counts the units that had staged files.
type CollectedStaged struct {
	Units int64 `json:"units" doc:"Units that are no longer open, whose staged files are deleted"`
	Kept  int64 `json:"kept" doc:"Units that are still open"`
}

// CollectedKind counts the objects of one kind in the scanned epochs.
type CollectedKind struct {
	Kind      string `json:"kind" enum:"packs,parts,manifests,evidence"`
	Objects   int64  `json:"objects" doc:"Unreferenced objects"`
	Bytes     int64  `json:"bytes"`
	Kept      int64  `json:"kept" doc:"Referenced objects"`
	KeptBytes int64  `json:"kept_bytes"`
}

// Disk is the storage that the lake and one node use.
type Disk struct {
	Lake []DiskUse `json:"lake" doc:"The lake's folders: packs (samples), parts (rows), manifests, evidence, snapshots and staging"`
	Node []DiskUse `json:"node" doc:"This node's data directory: raft (log and snapshots), analytics (the view) and cache (copies of a bucket's objects)"`
	// Free and Capacity are 0 if the operating system does not report them.
	Free         int64     `json:"free_bytes,omitempty" doc:"Available space on the file system of this node's data directory"`
	Capacity     int64     `json:"capacity_bytes,omitempty" doc:"The size of that file system"`
	LakeFree     int64     `json:"lake_free_bytes,omitempty" doc:"Available space on the file system of the lake"`
	LakeCapacity int64     `json:"lake_capacity_bytes,omitempty" doc:"The size of that file system. Omitted for a bucket"`
	Snapshot     time.Time `json:"latest_snapshot,omitzero" doc:"The time of the state in the lake's latest snapshot"`
	MeasuredAt   time.Time `json:"measured_at" doc:"When the files were counted. A large lake is counted less often, but at least every six hours"`
}

// DiskUse is the size of the files of one kind.
type DiskUse struct {
	Kind  string `json:"kind"`
	Files int64  `json:"files"`
	Bytes int64  `json:"bytes"`
}

// CollectLake garbage-collects unreferenced objects in the lake. The server continues if ctx ends.
func (c *Client) CollectLake(ctx context.Context, how Collect) (Collected, error) {
	result, err := c.Operate(ctx, Operate{Collect: &how})
	return resultField(result.Collected, err)
}

// Stage uploads one file of a unit to the staging area, where the gates read it (C19). The upload starts at
// content's current offset. Stage returns once the bytes are durable.
func (c *Client) Stage(ctx context.Context, worker string, unit loop.Unit, name string, content io.ReadSeeker) error {
	open, size, err := reopen(content)
	if err != nil {
		return err
	}

	r := request{
		method: http.MethodPut,
		path:   v1Path("staging", worker, unit.ID(), name),
		header: http.Header{"Content-Type": {"application/octet-stream"}},
		body:   open,
		size:   size,
	}
	var staged struct{ Bytes int64 } // the response is decoded, but not needed
	return c.call(ctx, r, &staged)
}

// Staged returns the size and digest of a staged file, or loop.ErrNotFound.
func (c *Client) Staged(ctx context.Context, worker string, unit loop.Unit, name string) (Staged, error) {
	return get[Staged](ctx, c, v1Path("staging", worker, unit.ID(), name), nil)
}

// OpenStaged downloads a staged file from the leader and returns its size, or loop.ErrNotFound. The size is
// math.MaxInt64 if a proxy hides it. The caller closes the file.
func (c *Client) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	resp, err := c.send(ctx, request{
		method: http.MethodGet,
		path:   v1Path("staging", worker, unitID, name, "content"),
		header: http.Header{"Accept-Encoding": {"identity"}}, // so that a proxy keeps the length
	})
	if err != nil {
		return nil, 0, err
	}
	if resp.ContentLength < 0 {
		return resp.Body, math.MaxInt64, nil
	}
	return resp.Body, resp.ContentLength, nil
}
