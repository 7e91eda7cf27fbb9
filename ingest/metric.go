package ingest

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// taskOf finds the task that a post names. A post need not name the only task of a space. Where
// the space declares no task, posts may name any, and taskOf returns nil.
func taskOf(space *loop.Space, name string) (*loop.Task, *api.Problem) {
	switch {
	case len(space.Tasks) == 0:
		return nil, nil
	case name == "" && len(space.Tasks) == 1:
		return &space.Tasks[0], nil
	}
	if task := space.Task(name); task != nil {
		return task, nil
	}
	names := lists.Map(space.Tasks, func(t loop.Task) string { return t.Name })
	wrong := &mistakes{limit: 1}
	if name == "" {
		wrong.add("query.task", nil, "missing: space %q has several tasks (%s)", space.Name, strings.Join(names, ", "))
	} else {
		wrong.add("query.task", name, "%s is not a task of space %q%s", quote(name), space.Name, suggest(name, names))
	}
	p := wrong.problem()
	p.Status, p.Title = http.StatusUnprocessableEntity, http.StatusText(http.StatusUnprocessableEntity)
	return nil, p
}

// metricSet holds a space's metrics, and which of them the rows of one task may have.
type metricSet struct {
	task string
	// all are the metrics of the space's tasks; all[own:end] are those of the post's task.
	all      []loop.Metric
	own, end int
	// places maps the name of each metric of the post's task to its index in all. others maps the name of every other
	// metric to its task.
	places map[string]int
	others map[string]string
	names  []string // of the task's metrics
	// thresholded lists the task's metrics with a failure threshold, which determine correctness.
	thresholded []string
	// none is the slice of metrics that all rows without one share.
	none []float64
	slab []float64
}

func newMetricSet(space *loop.Space, task *loop.Task) metricSet {
	s := metricSet{all: space.Metrics(), places: map[string]int{}, others: map[string]string{}}
	if task == nil {
		return s
	}
	s.task = task.Name
	at := 0
	for t := range space.Tasks {
		one := &space.Tasks[t]
		if one.Name == task.Name {
			s.own, s.end = at, at+len(one.Metrics)
		}
		for m := range one.Metrics {
			name := one.Metrics[m].Name
			if one.Name != task.Name {
				s.others[name] = one.Name
			} else {
				s.places[name] = at
				s.names = append(s.names, name)
				if one.Metrics[m].Fail != nil {
					s.thresholded = append(s.thresholded, name)
				}
			}
			at++
		}
	}
	s.none = slices.Repeat([]float64{math.NaN()}, at)
	return s
}

// keep copies a row's metrics into the slab.
func (s *metricSet) keep(metrics []float64) []float64 {
	n := len(metrics)
	if len(s.slab) < n {
		s.slab = make([]float64, n*1024)
	}
	kept := s.slab[:n:n]
	s.slab = s.slab[n:]
	copy(kept, metrics)
	return kept
}

// unknownColumn returns the message for a name that is none of things, nor a metric of the task. It suggests a similar
// known name.
func (b *builder) unknownColumn(name string, known []string, things ...string) string {
	s := &b.metricSet
	if b.scored {
		return quote(name) + " is not a column of scores (sample, score, and optionally example)"
	}
	if other, ok := s.others[name]; ok {
		return fmt.Sprintf("%s is a metric of task %q, and the rows are of task %q", quote(name), other, s.task)
	}
	if s.task != "" {
		things = append(things, fmt.Sprintf("a metric of task %q", s.task))
	}
	not := "not "
	if len(things) > 1 {
		not = "neither "
	}
	return quote(name) + " is " + not + strings.Join(things, " nor ") + suggest(name, slices.Concat(known, s.names))
}

// metric sets a metric of the draft.
func (b *builder) metric(place int, v float64) {
	d := &b.draft
	d.judged = d.judged || b.metricSet.all[place].Fail != nil
	if math.IsNaN(v) || math.IsInf(v, 0) {
		b.mistake(b.metricSet.all[place].Name, finite(v), "%v is not a finite number (null where it was not measured)", v)
		return
	}
	d.metrics[place], d.measured = v, true
}

// deriveCorrect determines whether the outcome is correct, from the correct column or from the metrics. It records a
// validation error if neither is given or they contradict each other.
func (b *builder) deriveCorrect() {
	d, s := &b.draft, &b.metricSet
	raw := &d.raw[correctAt]
	if !d.judged {
		switch {
		case raw.Known:
		case len(s.thresholded) > 0:
			b.mistake(correctColumn, nil, "missing (true or false, or else a number for %s)", strings.Join(s.thresholded, " or "))
		default:
			b.mistake(correctColumn, nil, "missing (true or false)")
		}
		return
	}
	failing := -1
	for i := s.own; i < s.end && failing < 0; i++ {
		if s.all[i].Fails(d.metrics[i]) {
			failing = i
		}
	}
	correct := failing < 0
	if raw.Known && raw.Truth != correct && !d.broken {
		b.mistake(correctColumn, raw.Truth, "%v, but %s (omit correct: the metrics determine it)", raw.Truth, s.verdict(failing, d.metrics))
	}
	raw.Truth = correct
}

// verdict explains why the metrics make an outcome correct or not: it names the failing metric, or else the passing
// ones.
func (s *metricSet) verdict(failing int, metrics []float64) string {
	if failing >= 0 {
		m, side := &s.all[failing], "below"
		if m.Better == loop.Lower {
			side = "above"
		}
		return fmt.Sprintf("%s=%v fails, being %s %v", m.Name, metrics[failing], side, *m.Fail)
	}
	var passing []string
	for i := s.own; i < s.end; i++ {
		if s.all[i].Fail != nil && !math.IsNaN(metrics[i]) {
			passing = append(passing, fmt.Sprintf("%s=%v", s.all[i].Name, metrics[i]))
		}
	}
	return strings.Join(passing, ", ") + " passes every threshold"
}
