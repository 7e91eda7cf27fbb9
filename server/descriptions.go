package server

import (
	"context"
	"path/filepath"

	"hone/coordinator/replica"
	"hone/dataset/media/description"
	"hone/internal/wait"
	"hone/server/buildinfo"
)

// keepDescriptions saves a project's server from decoding the samples of earlier nights again. It removes the archive
// after each erasure, and again after its purge, because a decision may have been reading the sample (C35).
func keepDescriptions(ctx context.Context, node *replica.Node, archive *description.Archive) error {
	if archive == nil {
		<-ctx.Done()
		return ctx.Err()
	}

	for isRunning := true; isRunning; {
		archive.Advance(countErasures(node))
		isRunning = wait.Sleep(ctx, nodeDeletionPoll)
	}
	archive.Advance(countErasures(node))
	archive.Save()
	return ctx.Err()
}

// newArchive returns nil for a node of a cluster, which stays up.
func newArchive(o *Options) *description.Archive {
	if !o.Project {
		return nil
	}
	return &description.Archive{Dir: filepath.Join(o.Dir, "descriptions"), Build: buildinfo.Version()}
}
