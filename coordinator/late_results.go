package coordinator

import (
	"context"
	"errors"
	"slices"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/evalset"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/correction"
)

// A sealed model version accepts late results: dated outcomes, and those on an evaluation set that it had none on when
// it was sealed. Labels may keep arriving for days, so late results are never closed, and their repeated examples are
// removed with each post (C22).

// SealOf returns the sequence of the seal of a post's version, or 0 if it has none. It implements
// ingest.Results.
func (c *Coordinator) SealOf(post *loop.PostRows) uint64 {
	var v state.ModelVersion
	c.node.View(func(s *state.State) { v, _ = s.Model(post.Post.ModelLine, post.Post.Version) })
	return v.Sequence
}

// Matches compares each row of a post with the current result of its example. It implements ingest.Results.
func (c *Coordinator) Matches(ctx context.Context, space *loop.Space, post *loop.PostRows) ([]correction.Match, error) {
	return c.options.Outcomes.Matches(ctx, space, post, c.node.Sequence())
}

// markLate marks the posts that are late results. Only the view knows which sets a version was sealed with.
func (c *Coordinator) markLate(ctx context.Context, command *state.Append) error {
	areOutcomes := !command.Observed && !command.Scored && !command.OfEpochs
	if !areOutcomes || c.options.Outcomes == nil {
		return nil
	}

	for i := range command.Posts {
		p := &command.Posts[i].Post
		var v state.ModelVersion
		c.node.View(func(s *state.State) { v, _ = s.Model(p.ModelLine, p.Version) })
		if !v.Sealed || p.EvalSet == "" || command.Posts[i].AfterSeal != nil {
			continue
		}

		sets, err := c.options.Outcomes.Results(ctx, p.Space, p.ModelLine, []string{p.Version}, c.node.Sequence())
		if err != nil {
			return err
		}
		isClosed := slices.ContainsFunc(sets, func(set evalset.Results) bool {
			return set.FirstPost <= v.Sequence && mayBeOneSet(set.EvalSet, p.EvalSet)
		})
		if !isClosed {
			command.Posts[i].AfterSeal = &v.Sequence
		}
	}
	return nil
}

// mayBeOneSet reports whether two names of evaluation sets are equal, or one only lacks the other's version.
func mayBeOneSet(a, b string) bool {
	return a == b || a == humanize.Unversioned(b) || b == humanize.Unversioned(a)
}

// voidSuperseded removes the late results that a post has repeated. It also runs for the retry of a post, whose first
// attempt may have ended before this step.
func (c *Coordinator) voidSuperseded(ctx context.Context, p *loop.PostRows, seal uint64, receipt *loop.Receipt) error {
	post := &p.Post
	for {
		rows, err := c.options.Outcomes.Superseded(ctx, p, seal, c.node.Sequence())
		if err != nil || len(rows) == 0 {
			return err
		}

		err = c.voidRows(ctx, &state.VoidOutcomes{Line: post.ModelLine, Version: post.Version, Late: true}, rows)
		if errors.Is(err, replica.ErrStale) { // the parts were compacted meanwhile
			continue
		}
		if receipt.DuplicateOf == 0 {
			receipt.Sequence = c.node.Sequence() // a query at the receipt's sequence sees each example once
		}
		return err
	}
}

// checkLateRows checks the number in a request to seal a version that has late results. Its sender may know the rows of
// the whole version, those that were sealed, those that came late, or those of one set.
func (c *Coordinator) checkLateRows(ctx context.Context, in *SealRequest, v *state.ModelVersion) error {
	if slices.Contains([]uint64{v.Rows, v.Rows - v.LateRows, v.LateRows}, uint64(in.Rows)) {
		return nil
	}

	posted, err := c.options.Outcomes.CountPosted(ctx, in.Line, in.Version, v.LateSequence, mayHaveRows(v))
	if err != nil || slices.ContainsFunc(posted.Sets, func(set loop.PostedSet) bool { return set.Rows == in.Rows }) {
		return err
	}
	return loop.Conflict("rows",
		"%d rows, but %s@%s has %d, and none of its evaluation sets has %[1]d: "+
			"post what is missing; late results count without a seal",
		in.Rows, in.Line, in.Version, v.Rows)
}

// findLateResults sets models.Results. It makes no query for a line without recent late results.
func (c *Coordinator) findLateResults(ctx context.Context, space string, models *leader.Models, atLeast uint64) error {
	if c.options.Outcomes == nil {
		return nil
	}

	models.Results = map[string][]evalset.Results{}
	for line := range models.SealedCounts {
		var versions []string
		c.node.View(func(s *state.State) { versions = models.VersionsForLateResults(s, line) })
		if len(versions) == 0 {
			continue
		}

		results, err := c.options.Outcomes.Results(ctx, space, line, versions, atLeast)
		if err != nil {
			return err
		}
		models.Results[line] = results
	}
	return nil
}
