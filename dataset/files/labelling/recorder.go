package labelling

import (
	"context"
	"errors"
	"slices"
	"strings"

	"hone/api"
	"hone/loop"
)

// batchBytes is the size at which a batch of labels is posted. With one more label, it still fits into a request.
const batchBytes = 1 << 20

// Recorder posts answers to a space.
type Recorder struct {
	Client *api.Client
	Space  string

	Total api.LabelsRecorded
	// Refused has the labels that the server has rejected, such as those that contradict another author's.
	Refused []Omission
}

// Record posts the answers that the server accepts. With overrule, they replace other authors' labels.
func (r *Recorder) Record(ctx context.Context, answers []Answer, overrule bool) error {
	for _, batch := range Batches(answers) {
		batch.Overrule = overrule
		if err := r.post(ctx, *batch); err != nil {
			return err
		}
	}
	return nil
}

// post halves a batch until each refused label is alone, because the server rejects a batch as a whole.
func (r *Recorder) post(ctx context.Context, batch api.Labels) error {
	result, err := r.Client.RecordLabels(ctx, r.Space, batch)
	problem, _ := errors.AsType[*api.Problem](err)
	isRefused := problem != nil && len(problem.Errors) == 1 && strings.HasPrefix(problem.Errors[0].Location, "labels[")
	switch {
	case !isRefused:
		r.Total.Recorded += result.Recorded
		r.Total.Duplicates += result.Duplicates
		return err
	case len(batch.Labels) == 1:
		message := strings.Replace(problem.Errors[0].Message, "; nothing was recorded", "", 1)
		cause := errors.New(message)
		if errors.Is(err, loop.ErrConflict) {
			cause = loop.Conflict("", "%s", message)
		}
		r.Refused = append(r.Refused, Omission{Example: batch.Labels[0].Example, Cause: cause})
		return nil
	}

	for half := range slices.Chunk(batch.Labels, (len(batch.Labels)+1)/2) {
		batch.Labels = half
		if err := r.post(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// Batches groups the answers into requests of one author each.
func Batches(answers []Answer) (all []*api.Labels) {
	current := map[string]*api.Labels{}
	sizes := map[string]int{}
	for _, a := range answers {
		if current[a.Author] == nil || sizes[a.Author] > batchBytes {
			current[a.Author] = &api.Labels{Author: a.Author}
			sizes[a.Author] = 0
			all = append(all, current[a.Author])
		}
		current[a.Author].Labels = append(current[a.Author].Labels, a.Label)
		current[a.Author].Restore = current[a.Author].Restore || a.Restores

		// 128 bytes allow for a label's JSON syntax, and also bound the number of labels in a batch.
		sizes[a.Author] += 128 + len(a.Example) + len(a.Class) + len(a.Annotation) + len(a.StartedFrom)
	}
	return all
}
