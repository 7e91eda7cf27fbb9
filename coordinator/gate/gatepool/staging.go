package gatepool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"hone/api"
	"hone/dataset/lake"
	"hone/loop"
)

// MachineLake is the lake of a gate machine's stage. It downloads from the leader the staged files that are not in the
// shared lake: if the lake is a bucket, uploads through the leader are on the leader's own disk.
type MachineLake struct {
	*lake.Lake
	Leader *api.Client
}

// OpenStaged opens a staged file in the lake or on the leader. The error is fs.ErrNotExist if neither has it.
func (l MachineLake) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	in, size, err := l.Lake.OpenStaged(ctx, worker, unitID, name)
	if !errors.Is(err, fs.ErrNotExist) {
		return in, size, err
	}

	in, size, downloadErr := l.Leader.OpenStaged(ctx, worker, unitID, name)
	switch {
	case downloadErr == nil:
		return in, size, nil
	case errors.Is(downloadErr, loop.ErrNotFound):
		return nil, 0, err
	default: // not wrapped, because a *loop.Error would blame the worker
		return nil, 0, fmt.Errorf("download a staged file from the leader: %s", downloadErr.Error())
	}
}
