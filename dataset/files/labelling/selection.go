package labelling

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// A file may have the answers of many nights. This file compares them with each other and with the stored labels (C40).

// Selection divides a file's answers by what an import does with them.
type Selection struct {
	// Posted are sent to the server. Replacing are those of them that differ from a stored label.
	Posted, Replacing []Answer
	// Corrected are left out, because someone has stored another label since.
	Corrected []Answer
	// Disputes has the examples that are left out because their answers differ.
	Disputes []Omission
}

// Select compares answers with a request's labels. overrule is the flag of that name.
func Select(request *api.LabelRequest, answers []Answer, overrule bool) (s Selection) {
	stored := ByExample(request.Examples)
	ofExample := map[string][]Answer{}
	for _, a := range answers {
		ofExample[a.Example] = append(ofExample[a.Example], a)
	}

	// A table has one time for all rows. That is the time of the repeated answers only if the table has nothing else.
	onlyRepeats := !slices.ContainsFunc(answers, func(a Answer) bool { return !a.wasReplaced(stored[a.Example]) })

	isLeftOut := map[string]bool{}
	for _, a := range answers {
		item := stored[a.Example]
		rivals := ofExample[a.Example]
		delete(ofExample, a.Example) // each example is examined at its first answer
		if !agree(rivals) {
			isLeftOut[a.Example] = s.settle(rivals, item)
		}

		isRenewed := overrule && a.isNewerThan(item) && (a.HasOwnTime || onlyRepeats)
		switch {
		case isLeftOut[a.Example]:
		case item.At == "" || a.Equals(item.Label):
			s.Posted = append(s.Posted, a)
		case a.wasCorrected(item) && !isRenewed:
			s.Corrected = append(s.Corrected, a)
		default:
			a.Restores = a.wasCorrected(item)
			s.Posted = append(s.Posted, a)
			s.Replacing = append(s.Replacing, a)
		}
	}
	return s
}

// settle examines the differing answers for one example, and reports whether all must be left out.
func (s *Selection) settle(answers []Answer, item api.LabelledItem) (areLeftOut bool) {
	isNewer := func(a Answer) bool { return a.isNewerThan(item) }
	if item.At != "" && !slices.ContainsFunc(answers, isNewer) { // someone has decided
		s.Corrected = append(s.Corrected, lists.Filter(answers, func(a Answer) bool { return !a.Equals(item.Label) })...)
		return true
	}

	// Answers that are stored, or were corrected, do not contradict another author's new one.
	isNew := func(a Answer) bool { return !a.Equals(item.Label) && !a.wasCorrected(item) }
	for i, a := range answers {
		for _, other := range answers[:i] {
			if !a.Equals(other.Label) && (a.Author == other.Author || (isNew(a) && isNew(other))) {
				cause := loop.Conflict(a.Position, "%s's label of %q differs from %s's in %s: keep one of them",
					a.Author, a.Example, other.Author, other.Position)
				s.Disputes = append(s.Disputes, Omission{Example: a.Example, Cause: cause})
				return true
			}
		}
	}
	return false
}

func agree(answers []Answer) bool {
	return !slices.ContainsFunc(answers, func(a Answer) bool { return !a.Equals(answers[0].Label) })
}

// Equals reports whether a label says the same of the same example, whichever prediction either began as.
func (a *Answer) Equals(label api.Label) bool {
	return a.Example == label.Example && a.Class == label.Class && a.None == label.None && bytes.Equal(a.Annotation, label.Annotation)
}

// IsOutdated reports whether another author has given the example its label after this answer.
func (a *Answer) IsOutdated(item api.LabelledItem) bool {
	return item.At != "" && a.Author != AuthorOf(item) && !a.isNewerThan(item)
}

// AuthorOf returns the author of an example's label, as the client has stated it.
func AuthorOf(item api.LabelledItem) string { return cmp.Or(item.StatedAuthor, item.Author) }

// isNewerThan reports whether the answer was given after an example's current label was stored.
func (a *Answer) isNewerThan(item api.LabelledItem) bool {
	storedAt, _ := time.Parse(time.RFC3339, item.At) // zero for an open example
	return a.GivenAt.After(storedAt)
}

// wasReplaced reports whether the answer equals an earlier label of the example, and not the current one.
func (a *Answer) wasReplaced(item api.LabelledItem) bool {
	isSame := func(earlier api.EarlierLabel) bool { return a.Equals(earlier.Label) }
	return !a.Equals(item.Label) && slices.ContainsFunc(item.Earlier, isSame)
}

// wasCorrected reports whether another author has replaced the answer. An answer that agreed with a stored label is
// not in the history under its own author, so it is recognised by its time.
func (a *Answer) wasCorrected(item api.LabelledItem) bool {
	if !a.wasReplaced(item) || a.Author == AuthorOf(item) {
		return false
	}
	isOwn := func(earlier api.EarlierLabel) bool {
		return a.Equals(earlier.Label) && a.Author == cmp.Or(earlier.StatedAuthor, earlier.Author)
	}
	return slices.ContainsFunc(item.Earlier, isOwn) || !a.isNewerThan(item)
}
