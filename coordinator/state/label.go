package state

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// A label request asks people to label some examples of a space, by name. Their answers become labels. An example can
// be in several requests, and keeps the history of its labels, of which the last is current (C40).

// Limits of labelling (C40).
const (
	// MaxLabellingBytes bounds a space's requests and labels, with their history.
	MaxLabellingBytes = 64 << 20
	// itemBytes is the size that a request, an example or a label is charged in addition to its text. referenceBytes is
	// the same for each class or example that a request lists.
	itemBytes      = 256
	referenceBytes = 16
	// expiredBytes replaces itemBytes for an example that has no label, and whose requests have all expired.
	expiredBytes = 48
	// maxSuggested bounds the names that are compared with an unknown one.
	maxSuggested = 10_000
)

// RequestLabels stores a label request. If the space has one of that name, the command is a duplicate, whatever it
// asks. The proposer has validated the syntax of the names. Result: Configured.
type RequestLabels struct {
	Space    string        `cbor:"1,keyasint"`
	Question LabelQuestion `cbor:"2,keyasint"`
	Examples []string      `cbor:"3,keyasint"`
	// Lifetime, in microseconds, and Random are set only for a queued request. Random lists those of Examples that the
	// proposer has drawn at random.
	Lifetime int64    `cbor:"4,keyasint,omitempty"`
	Random   []string `cbor:"5,keyasint,omitempty"`
	// Predictions are by the names in Examples.
	Predictions map[string]Prediction `cbor:"6,keyasint,omitempty"`
}

// RecordLabels records one author's answers, all or none. The proposer has validated their syntax and size, and the
// author. Result: LabelsRecorded.
type RecordLabels struct {
	Space   string          `cbor:"1,keyasint"`
	Author  string          `cbor:"2,keyasint"`
	Answers []ExampleAnswer `cbor:"3,keyasint"`
	// Overrule allows the answers to replace other authors' labels.
	Overrule bool `cbor:"4,keyasint,omitempty"`
	// ID, if set, makes a repetition of the whole command a duplicate, so that it cannot undo a newer label (C10).
	ID string `cbor:"5,keyasint,omitempty"`
	// StatedAuthor is the author that the client stated, if Author is the name of its token.
	StatedAuthor string `cbor:"6,keyasint,omitempty"`
	// Restore extends Overrule to an answer of a queue that the author has given before, and another author has replaced.
	Restore bool `cbor:"7,keyasint,omitempty"`
	// Exported names examples that were handed out for labelling: with AsTasks, as the tasks of a labelling tool.
	Exported []string `cbor:"8,keyasint,omitempty"`
	AsTasks  bool     `cbor:"9,keyasint,omitempty"`
	// Withdrawn names examples whose current label the author takes back, before the answers are recorded.
	Withdrawn []string `cbor:"10,keyasint,omitempty"`
}

// ExampleAnswer is an answer for a named example.
type ExampleAnswer struct {
	Example string `cbor:"1,keyasint"`
	Answer  Answer `cbor:"2,keyasint"`
	// StartedFrom is as in [Label].
	StartedFrom string `cbor:"3,keyasint,omitempty"`
	// Seen, if set, is the number of labels that the example must have for the answer to be added. It keeps people who
	// share an author's name from replacing each other's labels unnoticed.
	Seen *int `cbor:"4,keyasint,omitempty"`
}

// LabelsRecorded is the result of RecordLabels.
type LabelsRecorded struct {
	// Recorded counts the new and the amended labels. Duplicate is set if nothing has changed, and keeps the command out of the audit log.
	Recorded  int
	Duplicate bool
}

func (LabelsRecorded) event() {}

// Answer is a class, an annotation in canonical JSON or, if both are empty, "none of these".
type Answer struct {
	Class      string `cbor:"1,keyasint,omitempty"`
	Annotation string `cbor:"2,keyasint,omitempty"`
}

// None reports whether the answer is "none of these".
func (a Answer) None() bool { return a == Answer{} }

// describe names the answer in a message.
func (a Answer) describe() string {
	switch {
	case a.None():
		return "none of these"
	case a.Class == "":
		return fmt.Sprintf("the annotation %.80s", a.Annotation)
	}
	return fmt.Sprintf("the class %q", a.Class)
}

// Label is a recorded answer. At is in Unix microseconds. Two labels have the same author if both Author and
// StatedAuthor agree, since one token may import the files of several people.
type Label struct {
	Answer       `cbor:"1,keyasint"`
	Author       string `cbor:"2,keyasint"`
	At           int64  `cbor:"3,keyasint"`
	StatedAuthor string `cbor:"4,keyasint,omitempty"`
	// StartedFrom names the model whose prediction the author has corrected. It is no part of the answer, so it never
	// causes a conflict. AmendedAt is set if a repetition of the answer has added it.
	StartedFrom string `cbor:"5,keyasint,omitempty"`
	AmendedAt   int64  `cbor:"6,keyasint,omitempty"`
	// Withdrawn is set if the author has taken the label back.
	Withdrawn bool `cbor:"7,keyasint,omitempty"`
}

// ChangedAt returns the time of the label's last change.
func (l *Label) ChangedAt() int64 { return max(l.At, l.AmendedAt) }

// describeAuthor names the label's author in a message.
func (l *Label) describeAuthor() string {
	return l.Author + humanize.Optional(" (for %s)", l.StatedAuthor)
}

// LabelQuestion has the fields of api.LabelQuestion. Only Name is required.
type LabelQuestion struct {
	Name     string   `cbor:"1,keyasint"`
	Classes  []string `cbor:"2,keyasint,omitempty"`
	Boxes    bool     `cbor:"7,keyasint,omitempty"`
	Campaign string   `cbor:"3,keyasint,omitempty"`
	Round    int      `cbor:"4,keyasint,omitempty"`
	Dataset  string   `cbor:"5,keyasint,omitempty"`
	Version  int      `cbor:"6,keyasint,omitempty"`
}

// LabelRequest asks for the labels of some examples.
type LabelRequest struct {
	LabelQuestion `cbor:"1,keyasint"`
	At            int64 `cbor:"2,keyasint"`
	// Examples are positions in Labelling.Examples.
	Examples []int `cbor:"3,keyasint"`
	// ExpiresAt is set for a queued request, in Unix microseconds.
	ExpiresAt int64 `cbor:"4,keyasint,omitempty"`
}

// Example is an example that a request has named. An erased one is the zero value.
type Example struct {
	Name string `cbor:"1,keyasint,omitempty"`
	// Labels are in log order, so the last one is current, unless it was withdrawn.
	Labels []Label `cbor:"2,keyasint,omitempty"`
	// Random is set if the first request that named the example had drawn it at random.
	Random bool `cbor:"3,keyasint,omitempty"`
	// Published is set once a dataset of answers, or that of awaited examples, has had the example.
	Published bool `cbor:"4,keyasint,omitempty"`
	// Exported is set once the example has been handed out for labelling, and HasTask once a tool has a task for it.
	Exported bool `cbor:"5,keyasint,omitempty"`
	HasTask  bool `cbor:"6,keyasint,omitempty"`
	// Prediction is that of the first request that had one for the example.
	Prediction *Prediction `cbor:"7,keyasint,omitempty"`
}

// Current returns the example's label, or nil.
func (e *Example) Current() *Label {
	if len(e.Labels) == 0 || e.Labels[len(e.Labels)-1].Withdrawn {
		return nil
	}
	return &e.Labels[len(e.Labels)-1]
}

// Labelling holds a space's label requests and labels (C40). Its slices are appended to or replaced, never modified, so
// a copy stays valid while Apply continues.
type Labelling struct {
	Space    string         `cbor:"1,keyasint"`
	Requests []LabelRequest `cbor:"2,keyasint"`
	// Examples keep their positions, so that a Delete need not name them (C35).
	Examples []Example `cbor:"3,keyasint"`
}

// Labelling returns a space's requests and labels.
func (s *State) Labelling(space string) Labelling { return s.labelling[space] }

// Labellings returns the requests and labels of every space that has a request, sorted by space.
func (s *State) Labellings() []Labelling {
	return lists.Map(lists.SortedKeys(s.labelling), s.Labelling)
}

// Request returns the request of that name, or nil.
func (l *Labelling) Request(name string) *LabelRequest {
	return lists.Find(l.Requests, func(r *LabelRequest) bool { return r.Name == name })
}

// Count returns how many of a request's examples have no label yet, and how many were erased.
func (l *Labelling) Count(r *LabelRequest) (open, erased int) {
	for _, position := range r.Examples {
		switch e := &l.Examples[position]; {
		case e.Name == "":
			erased++
		case e.Current() == nil:
			open++
		}
	}
	return open, erased
}

// positions maps names to their positions in Examples. It omits the names that no request has listed.
func (l *Labelling) positions(names []string) map[string]int {
	wanted := lists.Set(names)
	found := map[string]int{}
	for i, e := range l.Examples {
		if e.Name != "" && wanted[e.Name] {
			found[e.Name] = i
		}
	}
	return found
}

// checkSize rejects a labelling that exceeds its limit. With reserve, there must also be space for a label for each
// open example. That label is assumed to have twice the mean size of those so far, and at least twice itemBytes.
// An example is not open if its requests have all expired at the time now.
func (l *Labelling) checkSize(reserve bool, now int64) *Refused {
	var size, open, labels, labelBytes int
	awaited := make([]bool, len(l.Examples))
	previousClasses := map[string][]string{} // of each queue: see shareClasses
	for _, r := range l.Requests {
		size += itemBytes + referenceBytes*len(r.Examples)
		sharesClasses := r.Queued() && slices.Equal(r.Classes, previousClasses[r.Dataset])
		if !sharesClasses {
			size += lists.SumOf(r.Classes, func(class string) int { return referenceBytes + len(class) })
		}
		if r.Queued() {
			previousClasses[r.Dataset] = r.Classes
		}
		for _, position := range r.Examples {
			awaited[position] = awaited[position] || !r.Expired(now)
		}
	}

	for position, e := range l.Examples {
		switch {
		case e.Name == "": // erased
		case e.Current() != nil:
			size += itemBytes + len(e.Name)
		case awaited[position]:
			size += itemBytes + len(e.Name)
			open++
		default:
			size += expiredBytes + len(e.Name)
		}
		for _, label := range e.Labels {
			labels++
			labelBytes += itemBytes + len(label.Class) + len(label.Annotation) + len(label.StartedFrom)
		}
	}

	size += labelBytes
	if reserve {
		size += open * 2 * max(labelBytes/max(labels, 1), itemBytes)
	}
	if size <= MaxLabellingBytes {
		return nil
	}
	return refused(Conflict, "space",
		"the label requests and labels of space %q would exceed %d MiB once every example has a label",
		l.Space, MaxLabellingBytes>>20).
		remedy("ask for fewer, or remove some with hone outcomes delete --table labels")
}

// requestLabels stores a request, and adds those of its examples that no earlier request has named.
func (s *State) requestLabels(c *RequestLabels) Event {
	labelling := s.labelling[c.Space]
	if stored := labelling.Request(c.Question.Name); stored != nil {
		isSameVersion := stored.Dataset == c.Question.Dataset && stored.Version == c.Question.Version
		if c.Question.Queued() && !isSameVersion {
			return *refused(Conflict, "name", "the label request %q is not for this dataset version", stored.Name).
				remedy("give each request its own name")
		}
		return Configured{Duplicate: true}
	}
	if r := s.checkRequest(c); r != nil {
		return *r
	}

	// labelling is a copy, which replaces the stored value only if it stays within the size limit. Its slices are
	// copied too: [State.Check] runs this code, and must not write to the state.
	request := LabelRequest{LabelQuestion: c.Question, At: s.logTime}
	if request.Queued() {
		request.ExpiresAt = s.logTime + c.Lifetime
	}
	names := lists.Map(c.Examples, request.exampleName)
	random := lists.Set(lists.Map(c.Random, request.exampleName))
	known := labelling.positions(names)
	labelling.Examples = slices.Clone(labelling.Examples)
	for _, name := range names {
		position, ok := known[name]
		if !ok {
			position = len(labelling.Examples)
			labelling.Examples = append(labelling.Examples, Example{Name: name, Random: random[name]})
		}
		request.Examples = append(request.Examples, position)
	}
	labelling.addPredictions(c, request.Examples)

	labelling.Space = c.Space
	labelling.Requests = append(slices.Clip(labelling.Requests), request)
	labelling.shareClasses(len(labelling.Requests) - 1)
	if r := labelling.checkSize(s.version >= ProtectingLabels, s.logTime); r != nil {
		return *r
	}

	s.beginWrite()
	s.labelling[c.Space] = labelling
	return Configured{}
}

// checkRequest rejects a request that lists an example twice, or names a campaign or dataset that its space lacks.
func (s *State) checkRequest(c *RequestLabels) *Refused {
	question := &c.Question
	campaign, hasCampaign := s.CampaignSpec(question.Campaign)
	dataset, _ := s.Dataset(question.Dataset, 0)
	switch {
	case !s.Has(SpaceKind, c.Space):
		return notFound(SpaceKind, c.Space)
	case question.Campaign != "" && (!hasCampaign || campaign.Space != c.Space):
		return refused(NotFound, "campaign", "space %q has no campaign %q", c.Space, question.Campaign)
	case question.Dataset != "" && (dataset.Import == nil || dataset.Import.Space != c.Space):
		return refused(NotFound, "dataset", "space %q has no imported dataset %q", c.Space, question.Dataset).
			remedy("import the pool with hone import, or name no dataset")
	}

	if question.Queued() {
		if r := s.checkQueued(c); r != nil {
			return r
		}
	}

	seen := map[string]bool{}
	for _, name := range c.Examples {
		if seen[name] {
			return refused(Invalid, "examples", "%q is listed twice", name).remedy("give each example its own name")
		}
		seen[name] = true
	}
	return checkPredictions(c)
}

// recordLabels stores a command's new labels and, if it has an ID, remembers the command as an idempotency key.
func (s *State) recordLabels(c *RecordLabels) Event {
	// The key covers the whole command, so other answers with the same ID are not mistaken for a retry. It shares the
	// table of the keys of posts, under a model line name that no real one can have.
	key := keyOf(&loop.Post{ModelLine: "/labels", Key: string(must(encoding.Marshal(c)))})
	if _, repeated := s.keys.find(key); repeated {
		return LabelsRecorded{Duplicate: true}
	}
	if !s.Has(SpaceKind, c.Space) {
		return *notFound(SpaceKind, c.Space)
	}

	labelling := s.labelling[c.Space]
	withdrawn := labelling.withdraw(c)
	recorded, rejection := labelling.record(c, s.logTime, s.version)
	if rejection != nil {
		return *rejection
	}

	changed := withdrawn + recorded + labelling.noteExport(c)

	s.beginWrite()
	if changed > 0 {
		s.labelling[c.Space] = labelling
	}
	if c.ID != "" {
		s.keys.add(keyUse{key: key})
	}
	return LabelsRecorded{Recorded: recorded, Duplicate: changed == 0}
}

// withdraw marks the labels that the command takes back in l, which is a copy, and returns their number. It ignores an
// example that was erased or that another author has labelled meanwhile. It compares only the authors that the clients
// have stated, because a token may have been replaced.
func (l *Labelling) withdraw(c *RecordLabels) (changed int) {
	if len(c.Withdrawn) == 0 {
		return 0
	}

	l.Examples = slices.Clone(l.Examples)
	for _, position := range l.positions(c.Withdrawn) {
		e := &l.Examples[position]
		label := e.Current()
		if label != nil && cmp.Or(label.StatedAuthor, label.Author) == cmp.Or(c.StatedAuthor, c.Author) {
			e.Labels = slices.Clone(e.Labels)
			e.Current().Withdrawn = true
			changed++
		}
	}
	return changed
}

// noteExport marks the command's exported examples in l, whose Examples are a copy, and returns how many have changed.
// It ignores an unknown name, since the example may have been erased during the export.
func (l *Labelling) noteExport(c *RecordLabels) (changed int) {
	for _, position := range l.positions(c.Exported) {
		e := &l.Examples[position]
		if !e.Exported || (c.AsTasks && !e.HasTask) {
			changed++
		}
		e.Exported = true
		e.HasTask = e.HasTask || c.AsTasks
	}
	return changed
}

// record adds the command's new labels to l, which is a copy, and returns their number.
func (l *Labelling) record(c *RecordLabels, now int64, version int) (recorded int, _ *Refused) {
	known := l.positions(lists.Map(c.Answers, func(a ExampleAnswer) string { return a.Example }))

	// Find the requests that list each answered example. They determine which classes are allowed.
	askedBy := map[int][]*LabelRequest{}
	for i := range l.Requests {
		for _, position := range l.Requests[i].Examples {
			if _, answered := known[l.Examples[position].Name]; answered {
				askedBy[position] = append(askedBy[position], &l.Requests[i])
			}
		}
	}

	// People see a queue as one request, so each of its examples may have any of its classes.
	queues := map[string][]*LabelRequest{} // by dataset
	for _, dataset := range l.QueuedDatasets() {
		queues[dataset] = []*LabelRequest{l.Queue(dataset, 0)}
	}

	l.Examples = slices.Clone(l.Examples)
	given := map[string]Answer{}
	replaces := false
	for i, a := range c.Answers {
		field := element("labels", i)
		position, ok := known[a.Example]
		if !ok {
			return 0, refused(Invalid, field, "no label request of space %q has the example %q; nothing was recorded",
				c.Space, a.Example).remedy(l.suggest(a.Example))
		}
		requests := askedBy[position]
		if r := l.checkBoxes(field, a, requests); r != nil {
			return 0, r
		}
		isQueued := requests[0].Queued()
		if isQueued {
			requests = slices.Concat(requests, queues[requests[0].Dataset])
		}
		if r := checkClass(field, a, requests); r != nil {
			return 0, r
		}

		if earlier, twice := given[a.Example]; twice && earlier != a.Answer {
			return 0, refused(Invalid, field, "example %q has two answers, %s and %s; nothing was recorded",
				a.Example, earlier.describe(), a.Answer.describe())
		}
		given[a.Example] = a.Answer

		// Skip an answer that repeats the current label. Another author's label is replaced only with Overrule.
		example := &l.Examples[position]
		current := example.Current()
		label := Label{Answer: a.Answer, Author: c.Author, StatedAuthor: c.StatedAuthor, At: now, StartedFrom: a.StartedFrom}
		isAnothers := current != nil && current.describeAuthor() != label.describeAuthor()
		switch {
		case current != nil && current.Answer == a.Answer:
			if current.StartedFrom == "" && a.StartedFrom != "" {
				example.amend(a.StartedFrom, now)
				recorded++
			}
			continue
		case a.Seen != nil && *a.Seen != len(example.Labels):
			return 0, refused(Conflict, field, "example %q has %s, but the author has seen %d; nothing was recorded",
				a.Example, humanize.Count(len(example.Labels), "label"), *a.Seen).
				remedy("look at its current label, and answer again")
		case isAnothers && isQueued && c.keepsCorrections(version) && example.hasGiven(&label):
			continue // a queue's project in Label Studio keeps exporting an answer that someone else has corrected
		case isAnothers && !c.Overrule:
			return 0, refused(Conflict, field,
				"for example %q, %s answered %s, but %s answers %s; nothing was recorded",
				a.Example, current.describeAuthor(), current.describe(), label.describeAuthor(), label.describe()).
				remedy("leave the example out, or replace its label with --overrule")
		}
		example.Labels = append(slices.Clip(example.Labels), label)
		replaces = replaces || current != nil
		recorded++
	}

	// A correction must not take the space that is reserved for the open examples.
	return recorded, l.checkSize(replaces && version >= ProtectingLabels, now)
}

// amend adds to the current label that it began as a model's prediction, which an earlier import may not have known.
func (e *Example) amend(startedFrom string, now int64) {
	e.Labels = slices.Clone(e.Labels)
	e.Current().StartedFrom = startedFrom
	e.Current().AmendedAt = now
}

// keepsCorrections reports whether the command skips an answer of a queue that another author has replaced before.
func (c *RecordLabels) keepsCorrections(version int) bool {
	return !c.Overrule || (version >= KeepingCorrections && !c.Restore)
}

// suggest returns the remedy for an unknown example.
func (l *Labelling) suggest(name string) string {
	var names []string
	for _, e := range slices.Backward(l.Examples) {
		if e.Name != "" && len(names) < maxSuggested {
			names = append(names, e.Name)
		}
	}
	return spec.Suggest(name, names)
}

// checkBoxes rejects a class for an example whose requests all ask for boxes.
func (l *Labelling) checkBoxes(field string, a ExampleAnswer, requests []*LabelRequest) *Refused {
	asksForClass := func(r *LabelRequest) bool { return !l.AsksForBoxes(r) }
	if a.Answer.Class == "" || slices.ContainsFunc(requests, asksForClass) {
		return nil
	}
	return refused(Invalid, field, "example %q needs boxes, not the class %q; nothing was recorded", a.Example, a.Answer.Class).
		remedy(`draw them in Label Studio (see hone label export), or answer "none of these" if it shows no object`)
}

// checkClass rejects a class that none of the example's requests offers. A request that lists no classes allows any.
func checkClass(field string, a ExampleAnswer, requests []*LabelRequest) *Refused {
	class := a.Answer.Class
	offers := func(r *LabelRequest) bool {
		return !r.Boxes && (len(r.Classes) == 0 || slices.Contains(r.Classes, class))
	}
	if class == "" || slices.ContainsFunc(requests, offers) {
		return nil
	}
	return refused(Invalid, field, "example %q has the unknown class %q; nothing was recorded", a.Example, class).
		remedy(spec.Suggest(class, requests[len(requests)-1].Classes))
}

// ErasedExamples are positions in a space's Labelling.Examples.
type ErasedExamples struct {
	Space     string  `cbor:"1,keyasint"`
	Positions Indices `cbor:"2,keyasint"`
}

// planExamples counts the examples to erase, and their current labels, into d.
func (s *State) planExamples(c *Delete, d *Deletion) *Refused {
	hasPublished := false
	for _, x := range c.Examples {
		if x.Positions.set.end() > uint64(len(s.labelling[x.Space].Examples)) {
			return refused(Invalid, "examples", "space %q has no such examples", x.Space)
		}
		d.Rows += x.Positions.Count()
		for position := range x.Positions.All() {
			example := &s.labelling[x.Space].Examples[position]
			if r := s.checkPublishedExample(c, example); r != nil {
				return r
			}
			hasPublished = hasPublished || example.Published
			if example.Current() != nil {
				d.Labels++
			}
		}
	}

	// The proposer has not seen the examples of a newer version of answers.
	if hasPublished && c.Published != s.PublishedVersions() {
		return refused(Stale, "published", "a dataset version was published meanwhile")
	}
	return nil
}

// eraseExamples removes the names, labels and predictions of examples that planExamples has accepted (C35).
func (s *State) eraseExamples(all []ErasedExamples) {
	for _, x := range all {
		l := s.labelling[x.Space]
		l.Examples = slices.Clone(l.Examples)
		for position := range x.Positions.All() {
			l.Examples[position] = Example{}
		}
		s.labelling[x.Space] = l
	}
}

// addLabelling restores a space's labelling from a snapshot. The requests must list all examples, and no others.
func (b *builder) addLabelling(l *Labelling) error {
	named := map[int]bool{}
	for _, r := range l.Requests {
		maps.Copy(named, lists.Set(r.Examples))
	}
	if !maps.Equal(named, lists.Set(lists.Indices(len(l.Examples)))) {
		return errors.New("its label requests and examples differ")
	}

	l.shareClasses(0)
	b.s.labelling[l.Space] = *l
	return nil
}
