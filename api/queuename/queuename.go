// Package queuename forms the names that belong to the label queue of an imported dataset (C40). No dataset has an @
// in its name, so these names are unambiguous.
package queuename

import (
	"strconv"
	"strings"
)

// Of returns the name under which a dataset's whole queue is read like one label request.
func Of(dataset string) string { return dataset + "@queue" }

// Dataset is the inverse of [Of].
func Dataset(queue string) (dataset string, isQueue bool) { return strings.CutSuffix(queue, Of("")) }

// Answers returns the name of the dataset of answers: those for the examples that a job chose, or with random those
// for the examples that were drawn at random.
func Answers(dataset string, random bool) string {
	if random {
		return dataset + ".answers.eval"
	}
	return dataset + ".answers"
}

// Awaited returns the name of the dataset that keeps the examples which were out for labelling when their version expired.
func Awaited(dataset string) string { return dataset + ".awaited" }

// IsAnswers reports whether a name has the form of those that [Answers] returns.
func IsAnswers(name string) bool {
	return strings.HasSuffix(name, Answers("", false)) || strings.HasSuffix(name, Answers("", true))
}

// Example identifies an example of one dataset version, since other versions may reuse its name.
type Example struct {
	Name, Dataset string
	Version       int
}

// String returns NAME@DATASET@VERSION. The example's own name comes first, so that an erasure by a prefix of that name
// also finds this one.
func (e Example) String() string { return e.Name + "@" + e.Dataset + "@" + strconv.Itoa(e.Version) }

// Parse is the inverse of [Example.String].
func Parse(text string) (e Example, ok bool) {
	parts := strings.Split(text, "@")
	last := len(parts) - 1
	if last < 2 {
		return e, false
	}

	version, err := strconv.Atoi(parts[last])
	e = Example{Name: strings.Join(parts[:last-1], "@"), Dataset: parts[last-1], Version: version}
	return e, err == nil
}
