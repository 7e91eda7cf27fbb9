package export

import (
	"cmp"
	"context"
	"io"
	"path/filepath"
	"runtime"
	"sync/atomic"

	"hone/internal/wait"
)

// SHA-256 is sequential, and several times slower than writing. So a shard is hashed in the background, from its file,
// while its rest and the next shards are written.

// shardFile is a partial file whose hash trails its writes. Either commit or discard must be called.
type shardFile struct {
	*partialFile
	written atomic.Int64
	// grown is signalled after a write, and closed by finishWriting.
	grown    chan struct{}
	finished bool
	// hashErr is valid once hashed is closed.
	hashed  chan struct{}
	hashErr error
}

func createShardFile(path string) (*shardFile, error) {
	partial, err := createPartial(filepath.Split(path))
	if err != nil {
		return nil, err
	}

	f := &shardFile{partialFile: partial, grown: make(chan struct{}, 1), hashed: make(chan struct{})}
	go f.hashWritten(partial.file)
	return f, nil
}

func (f *shardFile) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	f.bytes = f.written.Add(int64(n))
	wait.Signal(f.grown)
	return n, err
}

// hashWritten hashes the file as it grows.
func (f *shardFile) hashWritten(file io.ReaderAt) {
	defer close(f.hashed)
	buffer := make([]byte, writeBuffer)
	offset := int64(0)
	for range f.grown {
		length := f.written.Load() - offset
		n, err := io.CopyBuffer(f.hash, io.NewSectionReader(file, offset, length), buffer)
		if n < length {
			f.hashErr = cmp.Or(err, io.ErrUnexpectedEOF)
			return
		}
		offset += length
	}
}

// finishWriting lets the hash end. It may be called repeatedly.
func (f *shardFile) finishWriting() {
	if !f.finished {
		f.finished = true
		close(f.grown)
	}
}

// complete waits until the file is durable and hashed, as commit requires.
func (f *shardFile) complete() error {
	f.finishWriting()
	err := f.file.Sync()
	<-f.hashed
	return cmp.Or(err, f.hashErr)
}

// discard removes the file, unless it is committed. Closing it stops the hash.
func (f *shardFile) discard() {
	f.finishWriting()
	f.partialFile.discard()
	<-f.hashed
}

// committer commits written shards in the background and in order. Until wait returns, it owns the target's shards and
// journal.
type committer struct {
	target *target
	// commits has those that were not waited for, oldest first.
	commits []*shardCommit
}

// shardCommit is the commit of one shard. err is valid once done is closed.
type shardCommit struct {
	done chan struct{}
	err  error
}

// start commits a shard's file and records the shard, unless an earlier commit fails. It returns the error of an
// earlier commit, if that is known, and waits while all cores have a shard to hash.
func (c *committer) start(ctx context.Context, file *shardFile, shard Shard) error {
	var previous *shardCommit
	if len(c.commits) > 0 {
		previous = c.commits[len(c.commits)-1]
	}
	commit := &shardCommit{done: make(chan struct{})}
	c.commits = append(c.commits, commit)

	go func() {
		defer close(commit.done)
		defer file.discard()
		err := file.complete()
		if previous != nil {
			<-previous.done
			err = cmp.Or(previous.err, err)
		}
		if err == nil {
			shard.SHA256, err = file.commit()
		}
		if err == nil {
			err = c.target.commitShard(ctx, shard)
		}
		commit.err = err
	}()

	if c.target.remote != nil { // only one shard at a time is stored locally
		return c.wait()
	}
	return c.waitUntilAtMost(min(runtime.GOMAXPROCS(0), maxRequests))
}

// wait waits for all commits, and returns the first error.
func (c *committer) wait() error { return c.waitUntilAtMost(0) }

func (c *committer) waitUntilAtMost(limit int) (err error) {
	for ; len(c.commits) > limit; c.commits = c.commits[1:] {
		<-c.commits[0].done
		err = cmp.Or(err, c.commits[0].err)
	}
	return err
}
