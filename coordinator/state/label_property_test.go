package state

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/tests/long"
)

// C23: the commands also never change an earlier snapshot.
func TestLabelsAgreeWithAReferenceModelC40(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := &labelMachine{state: New("cluster"), model: newLabelModel()}
		applyDirectly(m.state, Command{RaiseVersion: &RaiseVersion{To: MinimumVersion}})
		applyDirectly(m.state, putSpace("lab", ""))

		t.Repeat(actionSet{
			"request": m.request,
			"post":    m.post,
			"retry":   m.retry,
			"erase":   m.erase,
			"restart": func(t *rapid.T) { m.state = restored(t, m.state) },
			"":        m.compare,
		})
	})
}

type labelMachine struct {
	state *State
	model *labelModel
	sent  []*RecordLabels
}

var exampleNames = rapid.SampledFrom([]string{"a", "b", "c", "d"})

// apply applies a command, and checks that it leaves an earlier snapshot unchanged.
func (m *labelMachine) apply(t *rapid.T, c Command) (accepted bool) {
	snapshot := m.state.Snapshot()
	before := snapshot.Digest()

	events := applyChecked(t, m.state, Entry{Commands: []Command{c}})

	wantEqual(t, "digest of an earlier snapshot (C23)", snapshot.Digest(), before)
	return !isRefusal(events[0])
}

func (m *labelMachine) request(t *rapid.T) {
	name := drawOne(t, "name", "r1", "r2", "r3")
	classes := drawOne(t, "classes", nil, []string{"nut"}, []string{"nut", "bolt"})
	examples := rapid.SliceOfNDistinct(exampleNames, 1, 3, rapid.ID).Draw(t, "examples")
	c := requestLabels(name, examples...)
	c.RequestLabels.Question.Classes = classes
	if drawBool(t, "boxes") {
		c.RequestLabels.Question.Boxes = true
		c.RequestLabels.Predictions = map[string]Prediction{examples[0]: {Model: name}}
	}

	wantEqual(t, "a request is accepted", m.apply(t, c), true)
	m.model.request(c.RequestLabels)
}

func (m *labelMachine) post(t *rapid.T) {
	c := &RecordLabels{
		Space:    "lab",
		Author:   drawOne(t, "author", "ann", "bob"),
		Overrule: drawBool(t, "overrule"),
		ID:       drawOne(t, "id", "", "one", "two"),
	}
	for _, example := range rapid.SliceOfN(exampleNames, 1, 2).Draw(t, "examples") {
		answer := drawOne(t, "answer", Answer{}, Answer{Class: "nut"}, Answer{Class: "bolt"}, Answer{Annotation: "[]"})
		model := drawOne(t, "started from", "", "m@1", "m@2")
		seen := drawOne(t, "seen", nil, nil, new(0), new(1))
		c.Answers = append(c.Answers, ExampleAnswer{Example: example, Answer: answer, StartedFrom: model, Seen: seen})
	}

	m.sent = append(m.sent, c)
	m.send(t, c)
}

func (m *labelMachine) retry(t *rapid.T) {
	if len(m.sent) > 0 {
		m.send(t, drawOne(t, "post", m.sent...))
	}
}

func (m *labelMachine) send(t *rapid.T, c *RecordLabels) {
	wantEqual(t, "a post is accepted", m.apply(t, Command{RecordLabels: c}), m.model.record(c))
}

func (m *labelMachine) erase(t *rapid.T) {
	name := exampleNames.Draw(t, "example")
	position := slices.IndexFunc(m.state.Labelling("lab").Examples, func(e Example) bool { return e.Name == name })
	if position < 0 {
		return
	}

	accepted := m.apply(t, eraseExamples(uint64(position)))
	if accepted {
		m.model.erase(name)
	}
}

func (m *labelMachine) compare(t *rapid.T) {
	got := m.state.Labelling("lab")
	wantEqual(t, "requests", len(got.Requests), len(m.model.examples))

	for _, request := range got.Requests {
		var names []string
		for _, position := range request.Examples {
			example := got.Examples[position]
			wantSlice(t, "labels", example.Labels, m.model.history[example.Name])
			wantEqual(t, "prediction", cmp.Or(example.Prediction, &Prediction{}).Model, m.model.predictedBy[example.Name])
			if example.Name != "" { // not erased
				names = append(names, example.Name)
			}
		}

		want := m.model.examples[request.Name]
		wantSlice(t, "examples", names, want)
		open, _ := got.Count(&request)
		unlabelled := lists.Count(want, func(name string) bool { return m.model.history[name] == nil })
		wantEqual(t, "open examples", open, unlabelled)
	}
}

// labelModel is the reference model of one space's labels. It knows examples only by name.
type labelModel struct {
	examples, classes map[string][]string // by request
	boxes             map[string]bool     // by request
	history           map[string][]Label  // by example
	predictedBy       map[string]string   // by example
	applied           []RecordLabels
}

func newLabelModel() *labelModel {
	return &labelModel{
		examples:    map[string][]string{},
		classes:     map[string][]string{},
		boxes:       map[string]bool{},
		history:     map[string][]Label{},
		predictedBy: map[string]string{},
	}
}

func (m *labelModel) request(c *RequestLabels) {
	if _, exists := m.examples[c.Question.Name]; !exists {
		m.examples[c.Question.Name] = slices.Clone(c.Examples)
		m.classes[c.Question.Name] = c.Question.Classes
		m.boxes[c.Question.Name] = c.Question.Boxes
		for example, prediction := range c.Predictions {
			m.predictedBy[example] = cmp.Or(m.predictedBy[example], prediction.Model)
		}
	}
}

// allows reports whether a request has the example and offers the class.
func (m *labelModel) allows(a ExampleAnswer) bool {
	for request, examples := range m.examples {
		classes := m.classes[request]
		isListed := len(classes) == 0 || slices.Contains(classes, a.Answer.Class)
		offered := a.Answer.Class == "" || (isListed && !m.boxes[request])
		if offered && slices.Contains(examples, a.Example) {
			return true
		}
	}
	return false
}

func (m *labelModel) record(c *RecordLabels) (accepted bool) {
	isSame := func(earlier RecordLabels) bool { return reflect.DeepEqual(earlier, *c) }
	if c.ID != "" && slices.ContainsFunc(m.applied, isSame) {
		return true
	}

	next := maps.Clone(m.history)
	for _, a := range c.Answers {
		contradicts := func(b ExampleAnswer) bool { return b.Example == a.Example && b.Answer != a.Answer }
		if !m.allows(a) || slices.ContainsFunc(c.Answers, contradicts) {
			return false
		}

		if history := next[a.Example]; len(history) > 0 {
			current := history[len(history)-1]
			if current.Answer == a.Answer {
				current.StartedFrom = cmp.Or(current.StartedFrom, a.StartedFrom)
				next[a.Example] = append(slices.Clone(history[:len(history)-1]), current)
				continue
			}
			if current.Author != c.Author && !c.Overrule {
				return false
			}
		}
		if a.Seen != nil && *a.Seen != len(next[a.Example]) {
			return false
		}
		label := Label{Answer: a.Answer, Author: c.Author, StartedFrom: a.StartedFrom}
		next[a.Example] = append(slices.Clone(next[a.Example]), label)
	}

	m.history = next
	m.applied = append(m.applied, *c)
	return true
}

func (m *labelModel) erase(example string) {
	delete(m.history, example)
	delete(m.predictedBy, example)
	for request, examples := range m.examples {
		m.examples[request] = slices.DeleteFunc(examples, func(name string) bool { return name == example })
	}
}
