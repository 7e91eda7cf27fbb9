package labelstudio

import (
	"context"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/dataset/files/labelling"
	"hone/internal/lists"
)

// This file withdraws the labels whose annotations people have deleted (C40).

// hasLostLabel reports whether the annotation behind an example's label was deleted from a task. The index must still have
// the task's previous entry.
func (s *sync) hasLostLabel(t *Task) bool {
	item := s.items[t.Meta.Hone.Example]
	author := labelling.AuthorOf(item)
	isAuthors := func(a annotation) bool { return !a.Skipped && a.author() == author }
	if !strings.HasPrefix(author, authorPrefix) || slices.ContainsFunc(t.Annotations, isAuthors) {
		return false
	}

	// The label may instead be from another project's file. Then the task has not changed since.
	changedAt, _ := time.Parse(time.RFC3339, t.UpdatedAt) // without a time, it counts as old
	labelledAt, _ := time.Parse(time.RFC3339, item.At)
	previous := s.index.Tasks[t.ID]
	wasEmptied := previous.IsSubmitted && len(t.submitted()) == 0
	return previous.HasLostLabel || wasEmptied || changedAt.After(labelledAt)
}

// withdraw takes back the labels that tasks have lost, unless another task has an answer for the example.
func (s *sync) withdraw(ctx context.Context) error {
	lost := lists.Filter(lists.SortedKeys(s.tasks), func(id int) bool { return s.index.Tasks[id].HasLostLabel })
	if len(lost) == 0 {
		return nil
	}
	isAnswered := map[string]bool{}
	for _, e := range s.index.Tasks {
		isAnswered[e.Example] = isAnswered[e.Example] || (e.IsSubmitted && !e.HasLostLabel)
	}

	for _, id := range lost {
		e := s.index.Tasks[id]
		if !isAnswered[e.Example] {
			author := labelling.AuthorOf(s.items[e.Example])
			withdrawal := api.Labels{Labels: []api.Label{}, Author: author, Withdrawn: []string{e.Example}}
			if _, err := s.Hone.RecordLabels(ctx, s.Space, withdrawal); err != nil {
				return err
			}
			s.report.Withdrawn++
		}
		e.HasLostLabel = false
		s.index.Tasks[id] = e
	}
	return s.readQueue(ctx) // the remaining annotations of those tasks are now first answers
}
