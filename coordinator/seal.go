package coordinator

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
)

// Sealing a model version declares that all its outcomes are posted, so that campaigns may learn from it. The request
// states how many rows were posted, which exposes lost posts. Two things complicate that count: a restarted job posts
// some examples again, and in a distributed job each rank (process) knows only its own rows.
//
// A seal also takes outcomes from the version's final epochs (final_epochs.go), and compares the version with the other
// trials of its round (trials.go).

// sealSlots is the number of model lines that can be sealed at once.
const sealSlots = 64

// lockLine serialises the seals of a model line. Otherwise two ranks could each start a new launch or derive the final
// outcomes, and two trials could miss their comparison.
func (c *Coordinator) lockLine(ctx context.Context, line string) (unlock func(), _ error) {
	slot := c.sealSlots[crc32.ChecksumIEEE([]byte(line))%sealSlots]
	select {
	case slot <- struct{}{}:
		return func() { <-slot }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// SealRequest is a request to close a model version.
type SealRequest struct {
	Line, Version string
	api.Seal
}

// isOfOneJob reports whether Rows counts the posts of a single process, with their repeats.
func (r *SealRequest) isOfOneJob() bool { return r.Job != "" && r.Ranks <= 1 }

// SealResult is the state of a model version after a request to seal it.
type SealResult struct {
	state.ModelVersion
	// Warnings describe results that the user may not have intended. Only the request that seals the version has any.
	Warnings []string
}

// Seal closes a model version if all its outcomes were posted. A restarted job may have posted some examples twice,
// perhaps with different outcomes; then the last one counts (C22). The request states the number of rows. If 110
// rows were posted for 100 examples, rows=100 drops the repeats, rows=110 keeps them, and any other number is rejected.
//
// A single process that names its job states how many rows it has posted itself. Its own repeats are dropped too, as
// those of a loop that evaluates after each epoch.
func (c *Coordinator) Seal(ctx context.Context, in *SealRequest) (SealResult, error) {
	version := func() (v state.ModelVersion) {
		c.node.ViewAs(ctx, func(s *state.State) { v, _ = s.Model(in.Line, in.Version) })
		return v
	}
	unlock, err := c.lockLine(ctx, in.Line)
	if err != nil {
		return SealResult{}, err
	}
	defer unlock()

	if v := version(); v.Sealed && in.Ranks > 1 {
		return SealResult{ModelVersion: v}, nil // by another rank
	}
	if v := version(); v.Sealed && v.Training != nil && uint64(in.Rows)+v.Training.DerivedRows+v.LateRows == v.Rows {
		return SealResult{ModelVersion: v}, nil // a retry, after the first attempt has derived outcomes
	}

	if v := version(); v.Sealed && in.isOfOneJob() && v.LateSequence == 0 && uint64(in.Rows) > v.Rows {
		return SealResult{ModelVersion: v}, nil // a retry, after the first attempt has dropped repeats
	}
	if v := version(); v.Sealed && v.LateSequence != 0 {
		return SealResult{ModelVersion: v}, c.checkLateRows(ctx, in, &v)
	}

	// An attempt is stale if the parts that it inspected were compacted meanwhile. Make up to five.
	sealed, err := c.trySeal(ctx, in, version)
	for tries := 1; errors.Is(err, replica.ErrStale) && tries < 5 && ctx.Err() == nil; tries++ {
		sealed, err = c.trySeal(ctx, in, version)
	}
	return sealed, err
}

// trySeal makes one attempt to seal a version. In a distributed job every rank (process) calls it, and it returns the
// version unsealed while it waits for other ranks. version reads the model version's current state.
func (c *Coordinator) trySeal(
	ctx context.Context, in *SealRequest, version func() state.ModelVersion,
) (SealResult, error) {
	if in.Ranks > 1 {
		if err := c.finishRank(ctx, in, version); err != nil {
			return SealResult{}, err
		}
	}

	finals, err := c.findFinalSets(ctx, in, version())
	if err != nil {
		return SealResult{}, err
	}

	// Find out how many rows count: the number that the request states or, with several ranks, that RowsOfRanks
	// derives.
	v := version()
	rows := uint64(in.Rows)
	posted, err := c.countPosted(ctx, in, &v)
	if err != nil {
		return SealResult{}, err
	}

	// v.Rows counts all posted rows, and repeated those whose examples were posted again later.
	repeated := countRepeated(&posted)
	distinct := v.Rows - repeated
	if in.Ranks > 1 {
		sets := slices.Concat(posted.Sets, lists.Map(finals.Sets, asPostedSet))
		complete := allPosted(sets, c.evalSetSizes(sets)) && c.allScored(&v, posted.Scores)
		rows, err = leader.RowsOfRanks(&v, distinct, maxRowsPerExample(posted.Sets), complete)
		if err != nil || rows == leader.RanksPending {
			return SealResult{ModelVersion: v}, err
		}
	}

	// Samples with equal bytes look like repeats, unless the rows name them.
	var warnings []string
	hasUnnamed := slices.ContainsFunc(posted.Sets, func(s loop.PostedSet) bool { return s.Unnamed })
	if in.isOfOneJob() && distinct < rows && rows <= v.Rows && !hasUnnamed {
		warnings = append(warnings, fmt.Sprintf("%d of %d rows repeat an example, and only the last row of each counts. "+
			"For a learning curve, give each row its epoch. If all rows should count, give them different values of "+
			"example or object, or seal with their number.", rows-distinct, rows))
		rows = distinct
	}

	// The request may count the derived outcomes, or leave them out.
	var derived uint64
	if len(finals.Sets) > 0 {
		derived, err = c.deriveOutcomes(ctx, in, finals.Sets)
		if err != nil {
			return SealResult{}, err
		}
		if rows == distinct || rows == v.Rows {
			rows += derived
		}
		distinct += derived
		warnings = append(warnings, finalEpochWarnings(&finals)...)

		v = version()
		posted, err = c.countPosted(ctx, in, &v)
		if err != nil {
			return SealResult{}, err
		}
	}

	seal := &state.SealModel{Line: in.Line, Version: in.Version, Rows: rows}
	if v.Training != nil {
		seal.DerivedRows = derived
	}

	// Void the repeated outcomes if the number of rows leaves them out. Repeated scores are always voided.
	dropRepeats := repeated > 0 && rows == distinct
	if dropRepeats {
		command := &state.VoidOutcomes{Line: in.Line, Version: in.Version}
		if err := c.voidRows(ctx, command, posted.Repeated); err != nil {
			return SealResult{}, err
		}
	}

	if len(posted.RepeatedScores) > 0 {
		command := &state.VoidOutcomes{Line: in.Line, Version: in.Version, Scores: true}
		if err := c.voidRows(ctx, command, posted.RepeatedScores); err != nil {
			return SealResult{}, err
		}
	}

	seal.Partial = leader.PartialSets(posted.Sets, c.evalSetSizes(posted.Sets), dropRepeats)
	if !v.Sealed {
		seal.Rankings, err = c.rankTrial(ctx, in.Line, in.Version)
		if err != nil {
			return SealResult{}, err
		}
	}

	notices := c.endNotices(ctx, in.Line) // before the seal, which may begin the last round

	// The state rejects a wrong number of rows. If there are repeats, tell the user the two numbers that are valid.
	event, err := c.node.Propose(ctx, state.Command{SealModel: seal})
	rejection, ok := invalid.As(err)
	if ok && repeated > 0 && rejection.Field == "rows" {
		return SealResult{}, loop.Conflict("rows",
			"%d rows, but %d were posted for %s@%s, of which %d are of examples that were posted again: "+
				"seal with %d to count each example once, as it was posted last, or with %d to count all",
			rows, v.Rows, in.Line, in.Version, repeated, distinct, v.Rows)
	}

	if err != nil {
		return SealResult{}, err
	}
	_ = event.(state.ModelSealed) // asserts the type of the result
	return SealResult{version(), slices.Concat(warnings, c.sealWarnings(ctx, in.Line, &posted), notices)}, nil
}

// countPosted counts the rows of a version that is not sealed.
func (c *Coordinator) countPosted(ctx context.Context, in *SealRequest, v *state.ModelVersion) (loop.Posted, error) {
	if c.options.Outcomes == nil || v.Sealed {
		return loop.Posted{}, nil
	}
	posted, err := c.options.Outcomes.CountPosted(ctx, in.Line, in.Version, c.node.Sequence(), mayHaveRows(v))
	if err != nil {
		return posted, fmt.Errorf("seal %s@%s: %w", in.Line, in.Version, err)
	}
	return posted, nil
}

// mayHaveRows returns a function that reports whether a version may have outcomes, or scores, in a space.
func mayHaveRows(v *state.ModelVersion) func(space string, kind loop.PartKind) bool {
	// Rows from before state.TracingSpaces may be in any space.
	traced := lists.SumOf(v.Posted, func(p state.SpaceRows) int64 { return p.Rows })
	hasUntraced := uint64(traced) < v.Rows+v.Scores

	return func(space string, kind loop.PartKind) bool {
		return hasUntraced || slices.ContainsFunc(v.Posted, func(p state.SpaceRows) bool {
			return p.Space == space && p.Scores == (kind == loop.ScoreParts)
		})
	}
}

// sealWarnings warns of scores that were replaced, and of a version from which a campaign can learn nothing. Outcomes
// without factors are normal next to scores, which they verify, and for a model that no campaign adapts to.
func (c *Coordinator) sealWarnings(ctx context.Context, line string, posted *loop.Posted) (warnings []string) {
	if posted.Rescored > 0 {
		subject := fmt.Sprintf("%d samples were", posted.Rescored)
		if posted.Rescored == 1 {
			subject = "1 sample was"
		}
		warnings = append(warnings, subject+" scored differently in several posts, and only the last post counts. "+
			"That is expected of a restarted job. "+
			"Scores of a sample's objects or crops are averaged only within one post.")
	}

	hasFactors := slices.ContainsFunc(posted.Sets, func(s loop.PostedSet) bool { return !s.Factorless })
	if posted.Scores > 0 || hasFactors {
		return warnings
	}

	c.node.ViewAs(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			spec := campaign.Campaign
			hasRoundsLeft := campaign.State != state.Closed && campaign.Round < spec.Rounds
			learnsFromLine := slices.ContainsFunc(spec.LearnFrom, func(l loop.LearnFrom) bool {
				return l.ModelLine == line
			})
			if !s.NeedsResults(spec.Name) || !hasRoundsLeft || !learnsFromLine {
				continue
			}
			if len(posted.Sets) == 0 {
				warnings = append(warnings, fmt.Sprintf("The version has no outcomes, so it opens no round of campaign %q. "+
					"Post a row for each example, at least in the last epoch. If the labels come later, use hone model choose.", spec.Name))
			} else {
				warnings = append(warnings,
					fmt.Sprintf("The version has no sample scores, and no outcome has a label or a value for any factor of space %q, so campaign %q learns nothing from it. "+
						"Post scores, or give each row a label, a scenario or a sample; in a table, name the columns after the factors.",
						spec.Space, spec.Name))
			}
			return
		}
	})

	return warnings
}

// countRepeated counts the rows whose examples were posted again later.
func countRepeated(posted *loop.Posted) (n uint64) {
	for _, void := range posted.Repeated {
		n += uint64(len(void.Rows))
	}
	return n
}

// voidRows removes superseded outcomes or scores from the counts and the views.
func (c *Coordinator) voidRows(ctx context.Context, command *state.VoidOutcomes, rows []loop.Void) error {
	for _, void := range rows {
		command.Parts = append(command.Parts, state.RepeatedRows{
			Reference: void.Reference,
			Rows:      state.IndicesOfRows(void.Rows),
		})
	}

	_, err := c.node.Propose(ctx, state.Command{VoidOutcomes: command})
	return err
}

// maxRowsPerExample is the largest number of outcomes that an example of the sets has.
func maxRowsPerExample(sets []loop.PostedSet) uint64 {
	largest := int64(1)
	for _, set := range sets {
		largest = max(largest, set.Objects)
	}
	return uint64(largest)
}

// evalSetSizes returns how many examples the evaluation sets have, 0 where this node does not know.
func (c *Coordinator) evalSetSizes(sets []loop.PostedSet) []int64 {
	sizes := make([]int64, len(sets))
	c.node.View(func(s *state.State) {
		for i, set := range sets {
			name, versionText, _ := strings.Cut(set.EvalSet, "@")
			version, err := strconv.Atoi(versionText)
			d, ok := s.Dataset(name, version)

			// Mixture marks outcomes on generated samples that the model has not been trained on. Of a campaign's
			// training set, only the newest samples can be such, so its size does not say how many to expect.
			// Submitted samples are no mixture, but are tested in the same way.
			round, isRound := s.Round(name, version)
			isSubmitted := isRound && round.Decided.Round.Strategy == decide.StrategySubmitted
			onlyUnseen := (set.Mixture || isSubmitted) && d.Campaign == name
			if ok && err == nil && version > 0 && !onlyUnseen {
				sizes[i] = int64(d.Samples - d.Erased())
			}
		}
	})
	return sizes
}

// allPosted reports whether outcomes of all examples of all sets were posted.
func allPosted(sets []loop.PostedSet, sizes []int64) bool {
	for i := range sizes {
		if sizes[i] == 0 || sets[i].Examples < sizes[i] {
			return false
		}
	}
	return len(sizes) > 0
}

// allScored reports whether no other rank can be about to post scores of a version: it has none,
// or one for each sample of the largest dataset that it was trained on.
func (c *Coordinator) allScored(v *state.ModelVersion, scores int64) bool {
	trained := uint64(0)
	c.node.View(func(s *state.State) {
		for _, name := range v.TrainedOn {
			d, _ := s.Dataset(name.Name, name.Version)
			trained = max(trained, d.Samples-d.Erased())
		}
	})
	return scores == 0 || (trained > 0 && uint64(scores) >= trained)
}

// acceptIfDuplicate accepts scores for a sealed version as a duplicate if all their samples already have scores: a job
// that restarts after sealing the version posts them again.
func (c *Coordinator) acceptIfDuplicate(ctx context.Context, p *loop.PostRows, receipt *loop.Receipt) error {
	var v state.ModelVersion
	c.node.View(func(s *state.State) { v, _ = s.Model(p.Post.ModelLine, p.Post.Version) })
	if !v.Sealed || p.Kind() != loop.ScoreParts || !errors.Is(receipt.Err, loop.ErrConflict) || c.options.Outcomes == nil {
		return nil
	}
	missing, err := c.options.Outcomes.CountUnscored(ctx, p, v.Sequence)
	if err == nil && missing == 0 {
		*receipt = loop.Receipt{DuplicateOf: v.Sequence, Sealed: true}
	}
	return err
}

// AwaitedRanks describes the ranks of a version that have not finished posting; "" if there are none.
func AwaitedRanks(v *state.ModelVersion) string {
	var ranks []string
	for rank := range v.Ranks {
		if !slices.ContainsFunc(v.Finished, func(r state.Rank) bool { return r.Number == rank }) {
			ranks = append(ranks, strconv.Itoa(rank))
		}
	}
	if len(ranks) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d ranks (%s)", len(ranks), v.Ranks, abbreviateList(ranks))
}

// abbreviateList lists the first eight names.
func abbreviateList(names []string) string {
	const maxListed = 8
	if len(names) > maxListed {
		return humanize.List(names[:maxListed]) + " and more"
	}
	return humanize.List(names)
}
