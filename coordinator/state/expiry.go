package state

import (
	"maps"
	"slices"

	"hone/internal/lists"
)

// An imported version may have a retention period. After it, the leader proposes the version's Delete with ExpiredAt.
// The checks here run when that command is applied, so no label or request that precedes it in the log is missed (C40).

// UnpublishedAnswers is the field of the error for an expiry that must wait only until the answers are published.
const UnpublishedAnswers = "answers"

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
	for _, r := range l.queuedFor(v.Name) {
		if r.Version == v.Version {
			maps.Copy(requested, lists.Set(r.Examples))
		}
	}

	for _, random := range []bool{false, true} {
		answers := s.Answers(v.Name, random)
		latest, _ := s.Dataset(answers.Name, 0) // it has all labels that are older than itself
		mayBeMissing := func(e Answered) bool { return requested[e.Position] && e.Label.At >= latest.At }
		if slices.ContainsFunc(answers.Examples, mayBeMissing) && !s.ArePublished(&answers) {
			return refused(Conflict, UnpublishedAnswers, "%s has labels that %s lacks", name, answers.Name)
		}
	}
	return nil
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
