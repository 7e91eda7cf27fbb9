package coordinator

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
)

// Runs is an optional extension of [PartWriter], which stores the index of duplicates (C28). Package lake implements it.
type Runs interface {
	PutRun(ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error) (loop.Object, error)
	// OpenRun does not verify the object, whose pages have checksums.
	OpenRun(ctx context.Context, key string) (*os.File, error)
}

// runIndex returns a campaign's index of duplicates. It is in the lake, or in memory if the lake cannot store it.
func (t *term) runIndex(ctx context.Context, campaign string, memory *leader.MemoryRuns) *leader.RunIndex {
	index := &leader.RunIndex{Campaign: campaign, Store: memory}
	index.Withdrawn = func(name loop.Name) (withdrawn bool) {
		t.node.View(func(s *state.State) { withdrawn = !isCommitted(s, campaign, name) })
		return withdrawn
	}

	if runs, ok := t.options.Parts.(Runs); ok {
		index.Store = &lakeRuns{t: t, ctx: ctx, campaign: campaign, lake: runs}
	}
	return index
}

// lakeRuns is a leader.RunStore whose runs are in the lake, and are listed in the state.
type lakeRuns struct {
	t        *term
	ctx      context.Context
	campaign string
	lake     Runs
}

func (r *lakeRuns) Index() (index state.DuplicateIndex) {
	r.t.node.View(func(s *state.State) { index = s.DuplicateIndex(r.campaign) })
	return index
}

func (r *lakeRuns) Read(run state.Run, read func(io.ReaderAt) error) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}

	file, err := r.lake.OpenRun(r.ctx, run.Key)
	if errors.Is(err, fs.ErrNotExist) {
		return fingerprint.ErrDamagedRun
	} else if err != nil {
		return err
	}
	defer file.Close()
	return read(file)
}

func (r *lakeRuns) Update(command state.UpdateIndex, entries func() []fingerprint.Entry) error {
	_, err := r.t.node.ProposePut(r.ctx, func(epoch uint64) (state.Command, error) {
		attempt := command
		added := entries()
		if len(added) == 0 {
			return state.Command{UpdateIndex: &attempt}, nil
		}

		write := func(w io.Writer) error { return fingerprint.WriteRun(w, added) }
		object, err := r.lake.PutRun(r.ctx, epoch, int64(len(added)), write)
		attempt.Added = &state.Run{Key: object.Key, Samples: len(added)}
		return state.Command{UpdateIndex: &attempt}, err
	})
	return err
}
