package state

import (
	"maps"
	"slices"
	"time"

	"hone/api/queuename"
	"hone/internal/lists"
)

// An imported version may have a retention period. After it, the leader proposes the version's Delete with ExpiredAt.
// The checks here run when that command is applied, so no label or request that precedes it in the log is missed (C40).

// UnpublishedAnswers is the field of the error for an expiry that must wait only until the answers are published.
const UnpublishedAnswers = "answers"

// awaitedLifetime is how long the examples that are out for labelling outlive their version.
const awaitedLifetime = 30 * 24 * time.Hour

// ExpiredVersions returns the versions whose retention period has ended at a time, in Unix microseconds.
func (s *State) ExpiredVersions(now int64) (expired []DatasetVersion) {
	for _, name := range s.Datasets() {
		for _, v := range s.datasets[name] {
			if v.expired(now) {
				expired = append(expired, *v)
			}
		}
	}
	return expired
}

func (v *DatasetVersion) expired(now int64) bool {
	return v.Import != nil && v.Import.ExpiresAt != 0 && v.Import.ExpiresAt <= now
}

// checkExpiry rejects the expiry of a version that is not due, that people are still asked to label, or that has
// labelled examples which the datasets of answers lack.
func (s *State) checkExpiry(v *DatasetVersion, now int64) *Refused {
	name := DatasetName{v.Name, v.Version}
	if !v.expired(now) {
		return refused(Invalid, "version", "%s has not expired", name)
	}

	l := s.labelling[v.Import.Space]
	for i := range l.Requests {
		r := &l.Requests[i]
		if !s.needsVersion(r, v, now) {
			continue
		}
		if open, _ := l.Count(r); open > 0 {
			return refused(Conflict, "version", "%s has open examples of the label request %s", name, r.Name)
		}
	}

	requested := map[int]bool{} // the positions of the version's examples
	for _, r := range l.queuedFor(v.QueuedDataset()) {
		if v.mayHold(r) {
			maps.Copy(requested, lists.Set(r.Examples))
		}
	}

	for _, random := range []bool{false, true} {
		answers := s.Answers(v.QueuedDataset(), random)
		latest, _ := s.Dataset(answers.Name, 0) // it has all labels that are older than itself
		mayBeMissing := func(e Answered) bool { return requested[e.Position] && e.Label.At >= latest.At }
		if slices.ContainsFunc(answers.Examples, mayBeMissing) && !s.ArePublished(&answers) {
			return refused(Conflict, UnpublishedAnswers, "%s has labels that %s lacks", name, answers.Name)
		}
	}
	return nil
}

// isAwaited reports whether the version has copies of examples that were out for labelling when their own version expired.
func (v *DatasetVersion) isAwaited() bool {
	return v.Import != nil && v.Import.AnswersOf != "" && v.Name == queuename.Awaited(v.Import.AnswersOf)
}

// QueuedDataset returns the dataset whose label queue may ask for the version's examples.
func (v *DatasetVersion) QueuedDataset() string {
	if v.isAwaited() {
		return v.Import.AnswersOf
	}
	return v.Name
}

// mayHold reports whether the version may have the examples of a request of its queue.
func (v *DatasetVersion) mayHold(r *LabelRequest) bool {
	if v.isAwaited() {
		return v.Import.AwaitedOf == 0 || v.Import.AwaitedOf == r.Version
	}
	return v.Version == r.Version
}

// releaseUnanswered follows the deletion of a version. The examples of its queue that have no label, and no files any more,
// lose their predictions, and no longer count as copied.
func (s *State) releaseUnanswered(deleted *DatasetVersion) {
	if deleted.Import == nil || s.version < ExpiringAwaited {
		return
	}
	dataset := deleted.QueuedDataset()
	l := s.labelling[deleted.Import.Space]
	requests := l.queuedFor(dataset)
	if len(requests) == 0 {
		return
	}

	l.Examples = slices.Clone(l.Examples)
	for _, r := range requests {
		if _, hasOriginals := s.Dataset(dataset, r.Version); hasOriginals {
			continue
		}
		mayHaveCopies := func(v *DatasetVersion) bool { return v.isAwaited() && v.mayHold(r) }
		hasCopies := slices.ContainsFunc(s.datasets[queuename.Awaited(dataset)], mayHaveCopies)
		for _, position := range r.Examples {
			e := &l.Examples[position]
			hasFiles := e.Published && hasCopies
			if len(e.Labels) == 0 && !hasFiles {
				e.Published = false
				e.Prediction = nil
			}
		}
	}
	s.labelling[l.Space] = l
}

// dateAwaited gives the stored versions of awaited examples a retention period. It begins now, so that an upgrade deletes
// nothing at once.
func (s *State) dateAwaited() {
	for _, name := range s.Datasets() {
		for _, v := range s.datasets[name] {
			if v.isAwaited() {
				dated := *v.Import
				dated.ExpiresAt = s.logTime + awaitedLifetime.Microseconds()
				s.mutableDataset(DatasetName{v.Name, v.Version}).Import = &dated
			}
		}
	}
}

// needsVersion reports whether people may be shown the examples of a version for a request. A request for which a job
// waits names no version and never expires, so it counts while its campaign is unfinished.
func (s *State) needsVersion(r *LabelRequest, v *DatasetVersion, now int64) bool {
	if r.Dataset != v.Name {
		return false
	}
	if r.Queued() {
		return r.Version == v.Version && !r.Expired(now)
	}
	campaign := s.campaigns[r.Campaign]
	return campaign != nil && !campaign.finished() && v.At <= r.At
}
