package state

import (
	"slices"

	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop/sample"
)

// A queued request asks for the labels of examples of one version of an imported dataset. No job waits for it, and it
// expires. The requests for all versions of a dataset form that dataset's queue. Their examples are named by
// [queuename.Example], so a label never reaches another version's example (C40).
//
// Expiry only removes a request from the queue. Its examples can still be labelled.

// Queued reports whether the request is part of its dataset's queue.
func (q *LabelQuestion) Queued() bool { return q.Version != 0 }

// Expired reports whether the request has left the queue at a time, in Unix microseconds.
func (r *LabelRequest) Expired(now int64) bool { return r.Queued() && r.ExpiresAt <= now }

// queuedFor returns the requests of a dataset's queue, expired or not, oldest first.
func (l *Labelling) queuedFor(dataset string) (requests []*LabelRequest) {
	for i := range l.Requests {
		if r := &l.Requests[i]; r.Queued() && r.Dataset == dataset {
			requests = append(requests, r)
		}
	}
	return requests
}

// QueuedDatasets returns the datasets that have a queue, in the order of their first requests.
func (l *Labelling) QueuedDatasets() (datasets []string) {
	for i := range l.Requests {
		if r := &l.Requests[i]; r.Queued() {
			datasets = lists.AppendUnique(datasets, r.Dataset)
		}
	}
	return datasets
}

// Queue merges a dataset's requests that have not expired at a time, newest first, into one that has the time and
// the Boxes of the newest. The time 0 selects all requests. The result is nil if the dataset has no queue.
func (l *Labelling) Queue(dataset string, now int64) *LabelRequest {
	requests := l.queuedFor(dataset)
	if len(requests) == 0 {
		return nil
	}

	newest := requests[len(requests)-1]
	queue := &LabelRequest{
		LabelQuestion: LabelQuestion{Name: queuename.Of(dataset), Dataset: dataset, Boxes: newest.Boxes},
		At:            newest.At,
	}
	positions := map[int]bool{}
	classes := map[string]bool{}
	for _, r := range slices.Backward(requests) {
		if !r.Expired(now) {
			queue.Examples = appendUnseen(queue.Examples, r.Examples, positions)
			queue.Classes = appendUnseen(queue.Classes, r.Classes, classes)
		}
	}
	return queue
}

// appendUnseen appends the values that are not in seen, and adds them to it.
func appendUnseen[T comparable](list, values []T, seen map[T]bool) []T {
	for _, value := range values {
		if !seen[value] {
			list = append(list, value)
		}
		seen[value] = true
	}
	return list
}

// QueueSpace returns the space that has a dataset's queue, or "". All versions of the dataset may have expired.
func (s *State) QueueSpace(dataset string) string {
	for _, l := range s.Labellings() {
		if len(l.queuedFor(dataset)) > 0 {
			return l.Space
		}
	}
	return ""
}

// checkQueued rejects a request for a version that has no named examples, or whose answers could not be published.
func (s *State) checkQueued(c *RequestLabels) *Refused {
	dataset := c.Question.Dataset
	version, exists := s.Dataset(dataset, c.Question.Version)
	queueSpace := s.QueueSpace(dataset)
	switch {
	case !exists:
		return s.DatasetNotFound(dataset, c.Question.Version)
	case version.Protected():
		return refused(Invalid, "dataset", "%s is protected, so nobody may see its examples", dataset).
			remedy("import them without --protected")
	case version.Import.AnswersOf != "":
		return refused(Invalid, "dataset", "%s is a dataset of answers", dataset).
			remedy("name " + version.Import.AnswersOf)
	case queueSpace != "" && queueSpace != c.Space:
		return refused(Conflict, "dataset", "an earlier dataset %q has label requests in space %q",
			dataset, queueSpace).remedy("import the examples under another name")
	case c.Lifetime <= 0:
		return refused(Invalid, "expires_in", "a request for a dataset version must expire")
	case len(c.Examples) == 0:
		return refused(Invalid, "random", "%s@%d has no example that has not been requested", dataset, version.Version)
	}

	for _, random := range []bool{false, true} {
		name := queuename.Answers(dataset, random)
		if !sample.ValidName(name) || s.checkOrigin(name, datasetOrigin{imported: true, answersOf: dataset}) != nil {
			return refused(Conflict, "dataset", "its answers need the name %q, which is too long or taken", name).
				remedy("import the examples under another name")
		}
	}
	return nil
}

// exampleName returns the name under which a request stores one of the examples that its command lists.
func (q *LabelQuestion) exampleName(name string) string {
	if !q.Queued() {
		return name
	}
	return queuename.Example{Name: name, Dataset: q.Dataset, Version: q.Version}.String()
}

// shareClasses lets each queued request use the list of classes of its queue's previous request, if that is equal, so
// that years of nightly requests hold it once. It starts with the request at the index first.
func (l *Labelling) shareClasses(first int) {
	previous := map[string][]string{} // by dataset
	for i := range l.Requests {
		r := &l.Requests[i]
		if !r.Queued() {
			continue
		}
		if i >= first && slices.Equal(r.Classes, previous[r.Dataset]) {
			r.Classes = previous[r.Dataset]
		}
		previous[r.Dataset] = r.Classes
	}
}

// hasGiven reports whether the author of a label has given the example the same answer before.
func (e *Example) hasGiven(label *Label) bool {
	return slices.ContainsFunc(e.Labels, func(earlier Label) bool {
		return earlier.Answer == label.Answer && earlier.describeAuthor() == label.describeAuthor()
	})
}

// CheckAccuracy rejects outcomes that would measure a model on examples that a job chose for labelling, because those
// are harder than average (C40). dataset and version name the evaluation set, and may be of no dataset.
func (s *State) CheckAccuracy(space, dataset string, version int, examples []string) *Refused {
	l, hasRequests := s.labelling[space]
	if !hasRequests {
		return nil
	}

	// An example of an imported version is posted under its own name, and one from the answers under its queued name.
	evaluated, _ := s.Dataset(dataset, version)
	isOwnVersion := version != 0 && evaluated.Import != nil && evaluated.Import.AnswersOf == ""
	names := lists.Filter(examples, func(name string) bool {
		_, isQueuedName := queuename.Parse(name)
		return isQueuedName
	})
	if isOwnVersion {
		question := LabelQuestion{Dataset: dataset, Version: version}
		names = lists.Map(examples, question.exampleName)
	}
	if len(names) == 0 {
		return nil
	}

	// A set with further examples has labels from elsewhere, and would be biased without the chosen ones.
	requested := l.positions(names)
	hasFurtherExamples := len(requested) < len(lists.Set(names)) || uint64(len(requested)) == evaluated.Samples
	if isOwnVersion && hasFurtherExamples {
		return nil
	}

	for _, name := range names {
		example, _ := queuename.Parse(name)
		position, isRequested := requested[name]
		if isRequested && !l.Examples[position].Random && l.queuedFor(example.Dataset) != nil {
			return refused(Invalid, "example",
				"%q was chosen for labelling, and such examples are too hard to measure an accuracy", name).
				remedy("request some labels with random=N, and evaluate on " + queuename.Answers(example.Dataset, true))
		}
	}
	return nil
}
