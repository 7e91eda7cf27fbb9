package program

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/internal/wait"
)

// A call that makes several samples reports none of them before it ends. Its growing files and output show that it has
// not hung, and so they restart the timeout. A call that only keeps printing still ends after one timeout for each of
// its samples.

// progressChecks is the number of times that the files are measured within one timeout.
const progressChecks = 10

// watchProgress calls onProgress whenever the unit's files have changed, until ctx ends. sinceStart returns the time
// for which the current call has run.
func (o *scriptOutput) watchProgress(
	ctx context.Context, timeout time.Duration, sinceStart func() time.Duration, onProgress func(),
) {
	largest := slices.Max(append(lists.Map(o.calls, func(c scriptCall) int { return c.count }), 0))
	var lastSize int64
	for largest > 1 && wait.Sleep(ctx, timeout/progressChecks) {
		size := o.writtenBytes()
		if size != lastSize && sinceStart() < time.Duration(largest-1)*timeout {
			onProgress()
		}
		lastSize = size
	}
}

// writtenBytes returns the size of the unit's folder, with one more byte for each file.
func (o *scriptOutput) writtenBytes() (size int64) {
	_ = filepath.WalkDir(o.dir, func(_ string, entry fs.DirEntry, err error) error { // files come and go meanwhile
		if err != nil {
			return nil //nolint:nilerr // see above
		}
		if info, err := entry.Info(); err == nil {
			size += 1 + info.Size()
		}
		return nil
	})
	return size
}
