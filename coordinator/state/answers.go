package state

import (
	"cmp"
	"crypto/sha256"
	"slices"

	"hone/api/queuename"
	"hone/loop"
	"hone/loop/sample"
)

// The labelled examples of a queue are published as two imported datasets: the chosen ones for training, and the random
// ones for evaluation (C40). The state defines what the next version of each must hold, and accepts no other content.

// Answers is what the latest version of a dataset of answers should hold.
type Answers struct {
	// Name is that of the dataset of answers.
	Name, Space string
	// Examples are in the order in which they were first requested.
	Examples []Answered
}

// Answered is an example with its current label. Position is its place in Labelling.Examples.
type Answered struct {
	Name     string
	Position int
	Label    Label
}

// Answers returns the labelled examples of a dataset's queue: the chosen or the random ones. It leaves out an example
// that was first labelled after its version had been deleted.
func (s *State) Answers(dataset string, random bool) Answers {
	answers := Answers{Name: queuename.Answers(dataset, random), Space: s.QueueSpace(dataset)}
	l := s.labelling[answers.Space]
	listed := map[int]bool{}
	for _, r := range l.queuedFor(dataset) {
		_, hasVersion := s.Dataset(dataset, r.Version)
		for _, position := range r.Examples {
			e := &l.Examples[position]
			hasFiles := hasVersion || e.Published
			if e.Current() != nil && e.Random == random && hasFiles && !listed[position] {
				listed[position] = true
				answers.Examples = append(answers.Examples, Answered{e.Name, position, *e.Current()})
			}
		}
	}
	return answers
}

// Awaited returns the examples of a version that are out for labelling, and whose files no other dataset has. They are
// copied before the version expires, so that a late answer finds them. Their Label is zero.
func (s *State) Awaited(dataset string, version int) Answers {
	awaited := Answers{Name: queuename.Awaited(dataset), Space: s.QueueSpace(dataset)}
	l := s.labelling[awaited.Space]
	listed := map[int]bool{}
	for _, r := range l.queuedFor(dataset) {
		if r.Version != version {
			continue
		}
		for _, position := range r.Examples {
			e := &l.Examples[position]
			if e.Exported && !e.Published && e.Current() == nil && !listed[position] {
				listed[position] = true
				awaited.Examples = append(awaited.Examples, Answered{Name: e.Name, Position: position})
			}
		}
	}
	return awaited
}

// Content returns the [Import.Content] of a version with these answers. It ignores the labels' authors and times.
func (a *Answers) Content() loop.Digest {
	hash := sha256.New()
	hash.Write([]byte("hone/answers/1"))
	for _, e := range a.Examples {
		answer := ExampleAnswer{Example: e.Name, Answer: e.Label.Answer, StartedFrom: e.Label.StartedFrom}
		hash.Write(must(encoding.Marshal(answer)))
	}
	return loop.Digest(hash.Sum(nil))
}

// ArePublished reports whether the latest version of their dataset has exactly these answers.
func (s *State) ArePublished(a *Answers) bool {
	latest, _ := s.Dataset(a.Name, 0)
	return latest.Import != nil && latest.Import.Content == a.Content()
}

// answersOf returns the answers that a command claims to publish.
func (s *State) answersOf(c *Import) Answers {
	if c.AwaitedOf != 0 {
		return s.Awaited(c.AnswersOf, c.AwaitedOf)
	}
	return s.Answers(c.AnswersOf, c.Domain == sample.Evaluation)
}

// checkAnswers rejects a version of a dataset of answers unless it has the current labels.
func (s *State) checkAnswers(c *Import) *Refused {
	answers := s.answersOf(c)
	if answers.Name != c.Name || answers.Space != c.Space {
		return refused(Invalid, "name", "%q is not a dataset of the answers for %q", c.Name, c.AnswersOf)
	}
	if answers.Content() != c.Content {
		return refused(Stale, "content", "a label has changed meanwhile")
	}
	return nil
}

// noteAnswers marks the examples of a new version of answers as published, and gives the version an owner.
func (s *State) noteAnswers(c *Import, version *DatasetVersion) {
	l := s.labelling[c.Space]
	l.Examples = slices.Clone(l.Examples)
	for _, e := range s.answersOf(c).Examples {
		l.Examples[e.Position].Published = true
	}
	s.labelling[c.Space] = l

	version.Owner = cmp.Or(s.AssignedOwner(DatasetKind, c.AnswersOf), s.SpaceOwner(c.Space))
}

// checkPublishedExample rejects the removal of an example's label if a dataset of answers would keep a copy (C35).
func (s *State) checkPublishedExample(c *Delete, e *Example) *Refused {
	if !e.Published {
		return nil
	}

	example, _ := queuename.Parse(e.Name)
	var holders []string
	if len(e.Labels) > 0 { // an earlier version has a withdrawn label
		holders = append(holders, queuename.Answers(example.Dataset, e.Random))
	}
	if _, hasVersion := s.Dataset(example.Dataset, example.Version); e.Exported && !hasVersion {
		holders = append(holders, queuename.Awaited(example.Dataset))
	}

	for _, holder := range holders {
		if c.Kind == DeleteRows && s.Has(DatasetKind, holder) {
			return refused(Conflict, "where", "a matching example is also in the dataset %s", holder).
				remedy("erase both with hone sample erase, or first delete that dataset")
		}
	}
	return nil
}

// checkKept rejects an import that keeps samples, unless it is of answers, and the latest version has those samples and
// none is withdrawn.
func checkKept(c *Import, versions []*DatasetVersion) *Refused {
	switch {
	case len(c.Kept) == 0 && c.Base == 0:
		return nil
	case c.AnswersOf == "" || c.Base < 0:
		return refused(Invalid, "kept", "only a version of answers can keep samples of an earlier version")
	case len(versions) == 0:
		return refused(Stale, "kept", "dataset %q was deleted meanwhile", c.Name)
	}

	for i, selected := range c.Kept {
		if selected.Indices.Count() == 0 || (i > 0 && compareSelected(c.Kept[i-1], selected) >= 0) {
			return refused(Invalid, element("kept", i), "components are ascending, and not empty")
		}
	}
	if rejection := versions[len(versions)-1].checkImportedSelection("kept", c.Kept); rejection != nil {
		return refused(Stale, "kept", "%s", rejection.Err.Problem)
	}
	return nil
}

// SelectionOf returns the selection of the named samples.
func SelectionOf(names []loop.Name) []Selected { return withSelected(nil, names) }

// IsWithdrawn reports whether a sample of an imported version was withdrawn.
func (v *DatasetVersion) IsWithdrawn(name loop.Name) bool { return selectionContains(v.Advisory, name) }

// Without returns a version whose selection has those samples of v that none of the others has. It has no other field.
func (v *DatasetVersion) Without(others []DatasetVersion) (rest DatasetVersion) {
	for _, selected := range v.Selection {
		for i := 0; i < len(others) && selected.Indices.Count() > 0; i++ {
			if shared := indicesAt(others[i].Selection, selected); shared.Count() > 0 {
				selected.Indices = selected.Indices.Without(shared)
			}
		}
		if selected.Indices.Count() > 0 {
			rest.Selection = append(rest.Selection, selected)
		}
	}
	return rest
}
