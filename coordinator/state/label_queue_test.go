package state

import (
	"fmt"
	"testing"
	"time"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

const dayMicros = int64(24 * time.Hour / time.Microsecond)

// withDays returns a state in which photos has one version of four samples for each day. Each is kept for 30 days.
func withDays(t *testing.T, days int) *State {
	s := atVersion(t, MinimumVersion)
	for i := range days {
		c := importOf("photos", i, fmt.Sprint("day ", i), 4)
		c.Import.Lifetime = 30 * dayMicros
		mustApply[Published](t, s, c)
	}
	return s
}

// queueLabels asks for examples of a version of photos, for a week.
func queueLabels(version int, examples ...string) Command {
	c := requestLabels(fmt.Sprint("photos@", version), examples...)
	c.RequestLabels.Question.Dataset = "photos"
	c.RequestLabels.Question.Version = version
	c.RequestLabels.Lifetime = 7 * dayMicros
	return c
}

func withRandom(c Command, random ...string) Command {
	c.RequestLabels.Random = random
	return c
}

// publishAnswers imports the current answers for the chosen examples of photos.
func publishAnswers(s *State) Command {
	answers := s.Answers("photos", false)
	c := importOf(answers.Name, s.LastVersion(answers.Name), unique("answers"), len(answers.Examples))
	c.Import.Domain = sample.Train
	c.Import.Content = answers.Content()
	c.Import.AnswersOf = "photos"
	c.Import.Packs = nil
	return c
}

// expire deletes a version of photos at a number of days after the start.
func expire(version int, days int64) Command {
	c := deleteVersion("photos", version)
	c.Delete.ExpiredAt = days * dayMicros
	return c
}

func passDays(s *State, days int64) { s.Apply(Entry{At: s.Time() + days*dayMicros}) }

func queuedNames(s *State) []string {
	l := s.Labelling("lab")
	return lists.Map(l.Queue("photos", s.Time()).Examples, func(i int) string { return l.Examples[i].Name })
}

func answeredNames(s *State, random bool) []string {
	return lists.Map(s.Answers("photos", random).Examples, func(e Answered) string { return e.Name })
}

var nut = Answer{Class: "nut"}

func TestALabelBelongsToOneVersionsExampleC40(t *testing.T) {
	s := withDays(t, 2)
	mustApply[Configured](t, s, queueLabels(1, "a"), queueLabels(2, "a"), requestLabels("waiting", "a"))

	mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut), label("", "a", nut))

	wantSlice(t, "answers", answeredNames(s, false), []string{"a@photos@1"})
}

func TestAQueueHasItsUnexpiredRequestsNewestFirstC40(t *testing.T) {
	s := withDays(t, 2)
	mustApply[Configured](t, s, queueLabels(1, "a", "b"))
	passDays(s, 5)
	mustApply[Configured](t, s, queueLabels(2, "a"))
	wantSlice(t, "queue", queuedNames(restored(t, s)), []string{"a@photos@2", "a@photos@1", "b@photos@1"})

	passDays(s, 2)

	wantSlice(t, "queue after a week", queuedNames(restored(t, s)), []string{"a@photos@2"})
}

func TestARequestsNameCannotBeReusedForAnotherVersionC40(t *testing.T) {
	s := withDays(t, 2)
	mustApply[Configured](t, s, queueLabels(1, "a"))
	wantEqual(t, "a restart is a duplicate", mustApply[Configured](t, s, queueLabels(1, "b")).Duplicate, true)

	nextDay := queueLabels(2, "a")
	nextDay.RequestLabels.Question.Name = "photos@1"
	wantRefused(t, s, Conflict, nextDay)
}

func TestADatasetOfAnswersTakesOnlyTheCurrentLabelsC40(t *testing.T) {
	s := withDays(t, 1)
	mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), label("", "a@photos@1", nut))
	delayed := publishAnswers(s)
	mustApply[LabelsRecorded](t, s, label("", "a@photos@1", Answer{Class: "bolt"}))

	wantRefused(t, s, Stale, delayed)
	current := publishAnswers(s)
	wantEqual(t, "version", mustApply[Published](t, s, current).Version, 1)
	wantEqual(t, "a retry is a duplicate", mustApply[Published](t, restored(t, s), current).Duplicate, true)
	wantRefused(t, s, Conflict, importOf("photos.answers", 1, "a folder", 1))
}

func TestARequestIsRefusedIfItsAnswersWouldHaveNoNameC40(t *testing.T) {
	s := withDays(t, 1)
	mustApply[Published](t, s, importOf("photos.answers.eval", 0, "a folder", 1))

	wantContains(t, wantRefused(t, s, Conflict, queueLabels(1, "a")).Error(), "photos.answers.eval")
}

func TestAVersionExpiresOnlyAfterItsRequestsAndItsAnswersC40(t *testing.T) {
	s := withDays(t, 1)
	wantRefused(t, s, Invalid, expire(1, 29))

	passDays(s, 29)
	mustApply[Configured](t, s, queueLabels(1, "a", "b", "c"))
	wantContains(t, wantRefused(t, s, Conflict, expire(1, 31)).Error(), "open examples")

	// A label that arrives between the publication and the deletion stops the deletion.
	mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut))
	mustApply[Published](t, s, publishAnswers(s))
	mustApply[LabelsRecorded](t, s, label("", "b@photos@1", nut))
	wantContains(t, wantRefused(t, s, Conflict, expire(1, 37)).Error(), "photos.answers lacks")

	mustApply[Published](t, s, publishAnswers(s))
	deleted := mustApply[Deleted](t, s, expire(1, 37))
	wantEqual(t, "the views are rewritten", deleted.External, false)

	// A later label is recorded, but its example has no files any more.
	wantEqual(t, "late labels", mustApply[LabelsRecorded](t, s, label("", "c@photos@1", nut)).Recorded, 1)
	wantSlice(t, "answers", answeredNames(restored(t, s), false), []string{"a@photos@1", "b@photos@1"})
}

// inOpenEpoch moves the objects of an import of answers to the epoch that the last deletion has opened.
func inOpenEpoch(s *State, c Command) Command {
	epoch := int(s.Epoch())
	rows := int(c.Import.Manifest.Rows)
	c.Import.Samples = []loop.Object{object("parts", epoch, unique("part"), rows)}
	c.Import.Manifest = object("manifests", epoch, unique("manifest"), rows)
	c.Import.Addresses = object("manifests", epoch, unique("addresses"), rows)
	c.Import.Packs = nil
	return c
}

// keepAwaited exports the examples a and b of a version of photos, which has a prediction for each, and lets it expire.
func keepAwaited(t *testing.T, s *State, version int) {
	t.Helper()
	request := queueLabels(version, "a", "b", "c")
	request.RequestLabels.Predictions = map[string]Prediction{"a": {Model: "m"}, "b": {Model: "m"}, "c": {Model: "m"}}
	names := lists.Map([]string{"a", "b"}, request.RequestLabels.Question.exampleName)
	mustAccept(t, s, request)
	mustAccept(t, s, Command{RecordLabels: &RecordLabels{Space: "lab", Author: "ann", Exported: names}})
	passDays(s, 10)

	awaited := s.Awaited("photos", version)
	c := importOf(awaited.Name, s.LastVersion(awaited.Name), unique("awaited"), len(awaited.Examples))
	c.Import.Content = awaited.Content()
	c.Import.AnswersOf = "photos"
	c.Import.AwaitedOf = version
	mustAccept(t, s, inOpenEpoch(s, c))
	mustAccept(t, s, expire(version, 31))
}

// expireAwaited deletes a version of awaited examples at a number of days from now.
func expireAwaited(s *State, version int, days int64) Command {
	c := deleteVersion("photos.awaited", version)
	c.Delete.ExpiredAt = s.Time() + days*dayMicros
	c.Delete.Published = s.PublishedVersions()
	return c
}

// keptNames returns the examples that have a copy or a prediction.
func keptNames(s *State) []string {
	kept := lists.Filter(s.Labelling("lab").Examples, func(e Example) bool { return e.Published || e.Prediction != nil })
	return lists.Map(kept, func(e Example) string { return e.Name })
}

func TestAwaitedExamplesExpireWithTheirPredictionsC40(t *testing.T) {
	s := withDays(t, 2)
	mustAccept(t, s, raise(ExpiringAwaited))
	keepAwaited(t, s, 1)
	keepAwaited(t, s, 2)
	s = restored(t, s)
	wantSlice(t, "kept", keptNames(s), []string{"a@photos@1", "b@photos@1", "a@photos@2", "b@photos@2"})
	wantRefused(t, s, Invalid, expireAwaited(s, 1, 19))

	// A late answer is published first.
	mustAccept(t, s, label("", "a@photos@1", nut))
	wantContains(t, wantRefused(t, s, Conflict, expireAwaited(s, 1, 21)).Error(), "photos.answers lacks")
	mustAccept(t, s, inOpenEpoch(s, publishAnswers(s)))
	mustAccept(t, s, expireAwaited(s, 1, 21))

	wantSlice(t, "kept afterwards", keptNames(s), []string{"a@photos@1", "a@photos@2", "b@photos@2"})
	mustAccept(t, s, label("", "b@photos@1", nut))
	wantSlice(t, "answers", answeredNames(s, false), []string{"a@photos@1"})
}

func TestStoredAwaitedExamplesExpireAMonthAfterTheUpgradeC40(t *testing.T) {
	s := withDays(t, 2)
	keepAwaited(t, s, 1)
	keepAwaited(t, s, 2)
	passDays(s, 400)
	wantRefused(t, s, Invalid, expireAwaited(s, 1, 0))

	mustAccept(t, s, raise(ExpiringAwaited))

	s = restored(t, s)
	wantEqual(t, "expired after 29 days", len(s.ExpiredVersions(s.Time()+29*dayMicros)), 0)
	mustAccept(t, s, expireAwaited(s, 1, 31))
	mustAccept(t, s, expireAwaited(s, 2, 31))
	wantEqual(t, "kept examples", len(keptNames(s)), 0)
}

func TestOnlyItsAuthorWithdrawsALabelC40(t *testing.T) {
	s := withDays(t, 1)
	mustAccept(t, s, raise(WithdrawingLabels))
	answer := label("", "a@photos@1", nut)
	mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), answer)
	withdraw := func(author string) (isDuplicate bool) {
		c := &RecordLabels{Space: "lab", Author: "a new token", StatedAuthor: author, Withdrawn: []string{"a@photos@1", "erased"}}
		return mustApply[LabelsRecorded](t, s, Command{RecordLabels: c}).Duplicate
	}

	wantEqual(t, "another author changes nothing", withdraw("eve"), true)
	wantEqual(t, "the author changes nothing", withdraw(answer.RecordLabels.Author), false)
	wantEqual(t, "a repetition changes nothing", withdraw(answer.RecordLabels.Author), true)

	wantEqual(t, "answers", len(answeredNames(restored(t, s), false)), 0)
	wantEqual(t, "the same answer again", mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut)).Recorded, 1)
}

func TestAnotherVersionsNewLabelsDoNotDelayAnExpiryC40(t *testing.T) {
	s := withDays(t, 2)
	mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), queueLabels(2, "a"), label("", "a@photos@1", nut))
	mustApply[Published](t, s, publishAnswers(s))
	mustApply[LabelsRecorded](t, s, label("", "a@photos@2", nut))

	mustApply[Deleted](t, s, expire(1, 31))
}

func TestAVersionOutlastsARequestForWhichACampaignWaitsC40(t *testing.T) {
	s := withDays(t, 1)
	waiting := requestLabels("c@1", "a")
	waiting.RequestLabels.Question.Campaign = "c"
	waiting.RequestLabels.Question.Dataset = "photos"
	mustApply[Configured](t, s, waiting)
	wantRefused(t, s, Conflict, expire(1, 31))

	mustApply[LabelsRecorded](t, s, label("", "a", nut))

	mustApply[Deleted](t, s, expire(1, 31))
}

func TestALabelIsNotErasedWithoutItsPublishedCopyC35(t *testing.T) {
	s := withDays(t, 1)
	mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), label("", "a@photos@1", nut))
	mustApply[Published](t, s, publishAnswers(s))

	wantContains(t, wantRefused(t, s, Conflict, eraseExamples(0)).Error(), "hone sample erase")
}

func TestARepeatedExportDoesNotUndoAnothersCorrectionC40(t *testing.T) {
	s := withDays(t, 1)
	correction := label("", "a@photos@1", Answer{Class: "bolt"})
	correction.RecordLabels.Author = "bob"
	correction.RecordLabels.Overrule = true
	mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), label("", "a@photos@1", nut), correction)

	wantEqual(t, "new labels", mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut)).Recorded, 0)
	wantRefused(t, s, Conflict, label("", "a@photos@1", Answer{Class: "washer"}))
}

func TestOverruleUndoesACorrectionOnlyWithRestoreC40(t *testing.T) {
	for name, c := range map[string]struct {
		version  int
		restore  bool
		recorded int
	}{
		"a repeated answer":        {KeepingCorrections, false, 0},
		"a restored answer":        {KeepingCorrections, true, 1},
		"the replay of an old log": {KeepingCorrections - 1, false, 1},
	} {
		s := withDays(t, 1)
		correction := label("", "a@photos@1", Answer{Class: "bolt"})
		correction.RecordLabels.Author = "bob"
		correction.RecordLabels.Overrule = true
		mustApply[LabelsRecorded](t, s, queueLabels(1, "a"), label("", "a@photos@1", nut), correction)
		repeated := label("", "a@photos@1", nut).RecordLabels
		repeated.Overrule = true
		repeated.Restore = c.restore

		labelling := s.Labelling(repeated.Space)
		recorded, _ := labelling.record(repeated, 0, c.version)

		wantEqual(t, name, recorded, c.recorded)
	}
}

func TestAnExampleMayHaveAnyClassOfItsQueueC40(t *testing.T) {
	s := withDays(t, 2)
	first := queueLabels(1, "a")
	first.RequestLabels.Question.Classes = []string{"bolt"}
	second := queueLabels(2, "a")
	second.RequestLabels.Question.Classes = []string{"bolt", "nut"}
	mustApply[Configured](t, s, first, second)

	mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut))
	wantRefused(t, s, Invalid, label("", "a@photos@2", Answer{Class: "washer"}))
}

func TestChosenExamplesMeasureNoAccuracyC40(t *testing.T) {
	s := withDays(t, 2)
	mustApply[Configured](t, s, withRandom(queueLabels(1, "chosen", "drawn"), "drawn"))
	mustApply[Configured](t, s, requestLabels("waiting", "ann@host@1"))
	for _, c := range []struct {
		name, dataset string
		version       int
		examples      []string
		isRefused     bool
	}{
		{"the requested examples of their version", "photos", 1, []string{"chosen", "drawn"}, true},
		{"a chosen answer in a set of any name", "", 0, []string{"other", "chosen@photos@1"}, true},
		{"the random examples of their version", "photos", 1, []string{"drawn"}, false},
		{"a random answer", "", 0, []string{"drawn@photos@1"}, false},
		{"a version with labels from elsewhere", "photos", 1, []string{"chosen", "drawn", "other"}, false},
		{"an example of no queue whose name has that form", "", 0, []string{"ann@host@1"}, false},
		{"the same name in another version", "photos", 2, []string{"chosen"}, false},
	} {
		refusal := s.CheckAccuracy("lab", c.dataset, c.version, c.examples)
		wantEqual(t, c.name+" are refused", refusal != nil, c.isRefused)
	}
}

func TestTenYearsOfNightlyRequestsFitTheLimitC40(t *testing.T) {
	long.Medium(t)
	const nights, asked, answered = 3650, 50, 10
	classes := lists.Tabulate(1000, func(i int) string { return fmt.Sprint("class-", i) })
	l := Labelling{Space: "lab"}
	for night := range int64(nights) {
		question := LabelQuestion{Classes: classes, Dataset: "photographs", Version: int(night) + 1}
		request := LabelRequest{LabelQuestion: question, ExpiresAt: (night + 7) * dayMicros}
		for i := range asked {
			example := Example{Name: question.exampleName(fmt.Sprint("camera-1/frame-", i))}
			if i < answered {
				example.Labels = []Label{{Answer: Answer{Class: classes[i]}}}
			}
			request.Examples = append(request.Examples, len(l.Examples))
			l.Examples = append(l.Examples, example)
		}
		l.Requests = append(l.Requests, request)
	}

	wantEqual(t, "refused", l.checkSize(true /* reserve */, nights*dayMicros) != nil, false)
	wantEqual(t, "refused if none had expired", l.checkSize(true /* reserve */, 0) != nil, true)
}

func TestAVersionOfAnswersKeepsOnlySamplesOfTheLatestOneC40(t *testing.T) {
	s := withDays(t, 1)
	mustAccept(t, s, raise(SharingAnswers))
	mustAccept(t, s, queueLabels(1, "a", "b"))
	mustAccept(t, s, label("", "a@photos@1", nut))
	mustAccept(t, s, publishAnswers(s))
	mustAccept(t, s, label("", "b@photos@1", nut))
	keepingIndex := func(index uint64) Command {
		c := publishAnswers(s)
		c.Import.Kept = SelectionOf([]loop.Name{{Round: 1, Index: index}})
		c.Import.Samples[0].Rows = 1
		return c
	}

	wantRefused(t, s, Stale, keepingIndex(1))
	mustAccept(t, s, keepingIndex(0))

	second := datasetOf(t, restored(t, s), "photos.answers", 2)
	wantEqual(t, "it has the first answer", second.Has(loop.Name{Round: 1}), true)
	wantEqual(t, "it has the second answer", second.Has(loop.Name{Round: 2}), true)
}
