package state

import (
	"fmt"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

func requestLabels(name string, examples ...string) Command {
	question := LabelQuestion{Name: name}
	return Command{RequestLabels: &RequestLabels{Space: "lab", Question: question, Examples: examples}}
}

// requestNewExamples requests labels for examples that are named after the request.
func requestNewExamples(name string, count int) Command {
	return requestLabels(name, lists.Tabulate(count, func(i int) string { return fmt.Sprint(name, "/", i) })...)
}

// label posts ann's label for one example, with an optional idempotency ID.
func label(id, example string, a Answer) Command {
	answers := []ExampleAnswer{{Example: example, Answer: a}}
	return Command{RecordLabels: &RecordLabels{Space: "lab", Author: "ann", ID: id, Answers: answers}}
}

// labelAll posts the same label for all examples of a request.
func labelAll(request Command, a Answer) Command {
	answers := lists.Map(request.RequestLabels.Examples, func(name string) ExampleAnswer {
		return ExampleAnswer{Example: name, Answer: a}
	})
	return Command{RecordLabels: &RecordLabels{Space: "lab", Author: "ann", Answers: answers}}
}

func eraseExamples(positions ...uint64) Command {
	c := deletion(DeleteRows, "lab")
	c.Delete.Examples = []ErasedExamples{{Space: "lab", Positions: IndicesOf(positions...)}}
	return c
}

// C10: this holds even for a post that changed nothing at first, and after a failover.
func TestADelayedRetryKeepsTheNewerLabelC40(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	mustApply[Configured](t, s, requestLabels("r", "a"))
	first := label("first", "a", Answer{Class: "nut"})
	redundant := label("again", "a", Answer{Class: "nut"})
	mustApply[LabelsRecorded](t, s, first, redundant, label("correction", "a", Answer{Class: "bolt"}))
	s = restored(t, s)

	mustApply[LabelsRecorded](t, s, first, redundant)

	classes := lists.Map(s.Labelling("lab").Examples[0].Labels, func(l Label) string { return l.Class })
	wantSlice(t, "labels", classes, []string{"nut", "bolt"})
}

func TestLabelsBeyondTheSizeLimitAreRejectedUntilAnErasureC40(t *testing.T) {
	long.Medium(t)
	s := prepared(t, 10, 1, 1)
	mustApply[Configured](t, s, requestLabels("r", "a", "b"))
	half := Answer{Annotation: strings.Repeat("1", MaxLabellingBytes/2)}
	applyDirectly(s, label("", "a", half))

	beyondLimit := applyDirectly(s, label("", "b", half))
	applyDirectly(s, eraseExamples(0))
	afterErasure := applyDirectly(s, label("", "b", half))

	wantContains(t, fmt.Sprint(beyondLimit), "would exceed 64 MiB")
	wantEqual[Event](t, "the same post after an erasure", afterErasure, LabelsRecorded{Recorded: 1})
}

func TestAcceptedRequestsHaveSpaceForTheirAnswersC40(t *testing.T) {
	long.Medium(t)
	for _, test := range []struct {
		name     string
		examples int
		answer   Answer
	}{
		{"many small labels", 10_000, Answer{Class: "nut"}},
		{"a few large labels", 20, Answer{Annotation: strings.Repeat("1", 300_000)}},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := atVersion(t, LatestVersion)

			accepted := 0
			for {
				request := requestNewExamples(fmt.Sprint(accepted), test.examples)
				event := applyDirectly(s, request)
				if isRefusal(event) {
					break
				}
				wantNoRefusals(t, []Event{applyDirectly(s, labelAll(request, test.answer))})
				accepted++
			}

			if accepted < 10 {
				t.Errorf("got %d accepted requests, want at least 10", accepted)
			}
		})
	}
}

func TestCorrectionsLeaveSpaceForOpenExamplesC40(t *testing.T) {
	s := atVersion(t, LatestVersion)
	open := requestNewExamples("open", 10)
	mustApply[Configured](t, s, requestLabels("r", "a"), open)
	mask := func(i int) Answer { return Answer{Annotation: fmt.Sprintf("%0999999d", i)} }

	for i := 0; ; i++ {
		correction := applyDirectly(s, label("", "a", mask(i)))
		if isRefusal(correction) {
			break
		}
	}

	wantNoRefusals(t, []Event{applyDirectly(s, labelAll(open, mask(0)))})
}

func TestPeopleWhoShareATokenAreDifferentAuthorsC40(t *testing.T) {
	s := atVersion(t, LatestVersion)
	mustApply[Configured](t, s, requestLabels("r", "a"))
	labelAs := func(token, statedAuthor, class string) Command {
		c := label("", "a", Answer{Class: class})
		c.RecordLabels.Author = token
		c.RecordLabels.StatedAuthor = statedAuthor
		return c
	}
	mustApply[LabelsRecorded](t, s, labelAs("lead", "label-studio:1", "nut"))
	s = restored(t, s)

	wantRefused(t, s, Conflict, labelAs("lead", "label-studio:2", "bolt"))
	wantRefused(t, s, Conflict, labelAs("other", "label-studio:1", "bolt"))
	mustApply[LabelsRecorded](t, s, labelAs("lead", "label-studio:1", "bolt"))
}

func TestADeletionCountsTheExamplesThatLoseALabelC35(t *testing.T) {
	s := atVersion(t, LatestVersion)
	mustApply[Configured](t, s, requestLabels("r", "corrected", "open", "kept"))
	mustApply[LabelsRecorded](t, s,
		label("", "corrected", Answer{Class: "nut"}),
		label("", "corrected", Answer{}),
		label("", "kept", Answer{}),
	)

	got := mustApply[Deleted](t, s, eraseExamples(0, 1))

	wantEqual(t, "labels", got.Labels, 1)
}

func TestErasingAnUnknownExampleIsRejectedC35(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	mustApply[Configured](t, s, requestLabels("r", "a", "b"))

	wantRefused(t, s, Invalid, eraseExamples(2))
}

func TestAnErasedExampleIsInNoLaterSnapshotC35(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	mustApply[Configured](t, s, requestLabels("r", "subject-17", "subject-18"))
	mustApply[LabelsRecorded](t, s, label("id", "subject-17", Answer{Class: "measles"}))

	got := mustApply[Deleted](t, s, eraseExamples(0))

	wantEqual(t, "deleted rows", got.Rows, 1)
	snapshot := string(snapshotOf(t, s))
	for text, want := range map[string]bool{"subject-17": false, "measles": false, "subject-18": true} {
		wantEqual(t, "the snapshot contains "+text, strings.Contains(snapshot, text), want)
	}
}

// BenchmarkRecordLabel posts one label to a space that is near its limit, with 100,000 labelled examples.
func BenchmarkRecordLabel(b *testing.B) {
	s := prepared(b, 10, 1, 1)
	for n := range 10 {
		examples := lists.Tabulate(10_000, func(i int) string { return fmt.Sprintf("pool/%d-%05d.png", n, i) })
		request := requestLabels(fmt.Sprint(n), examples...)
		mustApply[Configured](b, s, request)
		mustApply[LabelsRecorded](b, s, labelAll(request, Answer{}))
	}

	for i := 0; b.Loop(); i++ {
		applyDirectly(s, label("", "pool/0-00000.png", Answer{Class: fmt.Sprint(i)}))
	}
}
