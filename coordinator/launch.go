package coordinator

import (
	"context"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
)

// finishRank records that a rank, one process of a distributed training job, has posted all its outcomes. A launch is
// one run of that job.
func (c *Coordinator) finishRank(ctx context.Context, in *SealRequest, version func() state.ModelVersion) error {
	v := version()
	_, err := c.node.Propose(ctx, state.Command{FinishRank: &state.FinishRank{
		Line:    in.Line,
		Version: in.Version,
		Job:     launchName(&v, &in.Seal),
		Rank:    in.Rank,
		Ranks:   in.Ranks,
		Rows:    uint64(in.Rows),
	}})
	return err
}

// launchName returns the job name under which the state records a rank of a distributed job. It is v.Job if the rank
// belongs to the same launch as the ranks that have finished. A job may keep its name when it is launched again
// (torchrun with a fixed port), so the name ends with the time at which the launch's first rank finished: a process
// that started after that belongs to a later launch.
func launchName(v *state.ModelVersion, rank *api.Seal) string {
	prefix := rank.Job + "\n"
	if suffix, ok := strings.CutPrefix(v.Job, prefix); ok {
		if first, err := strconv.ParseInt(suffix, 10, 64); err == nil && rank.StartedMillis <= first {
			return v.Job
		}
	}
	if rank.FinishedMillis == 0 || (len(v.Finished) > 0 && v.Job == rank.Job) {
		return rank.Job // without times on both sides, the name alone decides
	}
	return prefix + strconv.FormatInt(rank.FinishedMillis, 10)
}
