package coordinator

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// A finished model's outcomes on a set are those that its job has posted without an epoch. If there are none, the seal
// copies the set's final epoch: the last of the learning curve, or the one that the job has named as its best. So the
// result does not depend on which process has posted that epoch (C8).
//
// The copies are marked. A seal that fails after it has made them leaves them behind, and the next attempt voids them.

// findFinalSets returns the sets whose outcomes the seal must derive. It first voids those of an earlier attempt.
func (c *Coordinator) findFinalSets(ctx context.Context, in *SealRequest, v state.ModelVersion) (loop.FinalEpochs, error) {
	var spaces []string
	training := cmp.Or(v.Training, &state.TrainingRecord{})
	if training.HasEpochs {
		spaces = training.Spaces
	}
	c.node.ViewAs(ctx, func(s *state.State) {
		if s.Version() < state.RecordingTrainings { // during a rolling upgrade, the state does not note epochs
			spaces = lists.Map(s.Spaces(), func(v state.SpaceVersion) string { return v.Space.Name })
		}
	})
	if c.options.Outcomes == nil || v.Sealed || len(spaces) == 0 {
		return loop.FinalEpochs{}, nil
	}

	finals, err := c.options.Outcomes.FinalEpochs(ctx, in.Line, in.Version, spaces, training.BestEpoch, c.node.Sequence())
	if err != nil || len(finals.Outdated) == 0 {
		return finals, err
	}
	return finals, c.voidRows(ctx, &state.VoidOutcomes{Line: in.Line, Version: in.Version}, finals.Outdated)
}

// deriveOutcomes posts the final epochs as outcomes, and returns their number.
func (c *Coordinator) deriveOutcomes(ctx context.Context, in *SealRequest, finals []loop.FinalSet) (rows uint64, _ error) {
	post := func(space *loop.Space, chunk loop.PostRows) error {
		chunk.Post.Key = "hone:final:" + rand.Text()
		posts := []loop.PostRows{chunk}
		part, err := c.options.Parts.WriteOutcomes(ctx, c.Epoch(), space, posts)
		if err != nil {
			return err
		}

		command := &state.Append{Part: part, Posts: []state.Posted{{Post: chunk.Post, Rows: uint32(len(chunk.Rows))}}}
		event, err := c.node.Propose(ctx, state.Command{Append: command})
		if err != nil {
			return err
		}
		if refused := event.(state.Appended).Posts[0].Refused; refused != nil {
			return replica.RejectionError(*refused)
		}
		rows += uint64(len(chunk.Rows))
		return nil
	}

	for i := range finals {
		if err := c.options.Outcomes.FinalOutcomes(ctx, in.Line, in.Version, &finals[i], post); err != nil {
			return 0, fmt.Errorf("take the outcomes of %s@%s from its epochs: %w", in.Line, in.Version, err)
		}
	}
	return rows, nil
}

func asPostedSet(f loop.FinalSet) loop.PostedSet {
	return loop.PostedSet{Space: f.Space, Task: f.Task, EvalSet: f.EvalSet, Rows: f.Examples, Examples: f.Examples}
}

// finalEpochWarnings warns of sets that lack the final epoch, or have only a part of it, because the job was killed
// during the evaluation.
func finalEpochWarnings(finals *loop.FinalEpochs) (warnings []string) {
	for _, set := range finals.Lacking {
		warnings = append(warnings, fmt.Sprintf("The kept epoch has no results on the evaluation set %q, so the model has none there.", set))
	}
	for _, f := range finals.Sets {
		if 10*f.Examples < 9*f.EarlierExamples { // a detector's outcomes vary in number
			warnings = append(warnings, fmt.Sprintf("The final epoch, %v, has %d outcomes, and the one before it %d. "+
				"A job that resumes after its last checkpoint should evaluate that epoch again.",
				*f.Epoch, f.Examples, f.EarlierExamples))
		}
	}
	return warnings
}
