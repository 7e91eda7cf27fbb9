package ingest

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	loopspace "hone/loop/space"
	"hone/loop/statistics"
)

// This file handles the metrics of outcomes, and derives the column correct from them. A space declares tasks, and a
// task declares metrics, which are numeric columns of its rows. The draft is the row that is being decoded.

// taskOf finds the task that a post names. A post need not name the only task of a space. Where
// the space declares no task, posts may name any, and taskOf returns nil.
func taskOf(space *loop.Space, name string) (*loopspace.Task, *api.Problem) {
	switch {
	case len(space.Tasks) == 0:
		return nil, nil
	case name == "" && len(space.Tasks) == 1:
		return &space.Tasks[0], nil
	}

	if task := space.Task(name); task != nil {
		return task, nil
	}

	names := lists.Map(space.Tasks, func(t loopspace.Task) string { return t.Name })
	errs := &validationErrors{limit: 1}
	if name == "" {
		errs.add("query.task", nil, "missing: space %q has several tasks (%s)", space.Name, humanize.List(names))
	} else {
		errs.add("query.task", name, "%s is not a task of space %q%s", quote(name), space.Name, suggest(name, names))
	}

	return nil, errs.problem()
}

// metricSet holds a space's metrics, and which of them the rows of one task may have.
type metricSet struct {
	task string
	// all are the metrics of the space's tasks; all[start:end] are those of the post's task.
	all        []loopspace.Metric
	start, end int
	// indexOf maps the name of each metric of the post's task to its index in all. otherTasks maps the name of every
	// other metric to its task.
	indexOf    map[string]int
	otherTasks map[string]string
	names      []string // of the task's metrics
	// thresholded lists the task's metrics with a failure threshold, which determine correctness.
	thresholded []string
	// criterion is the measure by which the task's models are compared (verdict in the task's YAML), or nil.
	criterion *loopspace.Criterion
	// unset is all NaN. All rows without a metric share it.
	unset []float64
	// slab is the unused rest of an array from which the rows' metrics are cut, to save an allocation per row.
	slab []float64
}

func newMetricSet(space *loop.Space, task *loopspace.Task) metricSet {
	s := metricSet{all: space.Metrics(), indexOf: map[string]int{}, otherTasks: map[string]string{}}
	if task == nil {
		return s
	}

	s.task = task.Name
	s.criterion = task.Verdict

	// space.Metrics lists the metrics task by task; index is the position in that list.
	index := 0
	for _, spaceTask := range space.Tasks {
		if spaceTask.Name == task.Name {
			s.start = index
			s.end = index + len(spaceTask.Metrics)
		}

		for _, metric := range spaceTask.Metrics {
			name := metric.Name
			if spaceTask.Name != task.Name {
				s.otherTasks[name] = spaceTask.Name
			} else {
				s.indexOf[name] = index
				s.names = append(s.names, name)
				if metric.Fail != nil {
					s.thresholded = append(s.thresholded, name)
				}
			}
			index++
		}
	}

	s.unset = slices.Repeat([]float64{math.NaN()}, index)
	return s
}

// copyToSlab copies a row's metrics into the slab.
func (s *metricSet) copyToSlab(metrics []float64) []float64 {
	n := len(metrics)
	if len(s.slab) < n {
		s.slab = make([]float64, n*1024)
	}
	copied := s.slab[:n:n]
	s.slab = s.slab[n:]
	copy(copied, metrics)
	return copied
}

// setMetric sets a metric of the draft.
func (b *builder) setMetric(index int, v float64) {
	d := &b.draft
	if !statistics.Finite(v) {
		d.nonFinite = append(d.nonFinite, nonFiniteMetric{index, v})
		return
	}
	d.hasThresholdMetric = d.hasThresholdMetric || b.metricSet.all[index].Fail != nil
	d.metrics[index] = v
	d.hasMetrics = true
}

// deriveCorrect determines whether the outcome is correct, from the correct column or from the metrics. It records a
// validation error if neither is given or they contradict each other.
func (b *builder) deriveCorrect() {
	d := &b.draft
	s := &b.metricSet
	raw := &d.raw[correctIndex]
	if b.hasOnlyMetrics() && aggregate.IsTotal(d.out.Example) { // a threshold is for single examples
		d.out.Unjudged = true
		return
	}
	if !d.hasThresholdMetric {
		if !raw.Known {
			b.handleMissingCorrect()
		}
		return
	}

	// The outcome is correct unless a metric fails its threshold.
	failing := -1
	for i := s.start; i < s.end && failing < 0; i++ {
		if s.all[i].Fails(d.metrics[i]) {
			failing = i
		}
	}

	correct := failing < 0
	if raw.Known && raw.Truth != correct && !d.invalid {
		b.addError(correctColumn, raw.Truth, "%v, but %s (omit correct: the metrics determine it)",
			raw.Truth, s.explainCorrect(failing, d.metrics))
	}
	raw.Truth = correct
}

// handleMissingCorrect handles a draft that has neither the column correct nor a metric with a threshold. The first
// line that fits applies:
//
//	the row has                  and                           result
//	a prediction                 the task has no threshold *   undecided: compared with the label later
//	a reward                                                   unjudged: neither correct nor incorrect
//	a metric or a loss           the task has a criterion      unjudged
//	a metric or a loss           the row is unseen             unjudged
//	anything else                                              a validation error
//
// (*) Unless the row has a metric and the criterion is a metric. Such a prediction, as in regression, need not equal
// its label.
func (b *builder) handleMissingCorrect() {
	d := &b.draft
	s := &b.metricSet
	criterionIsMetric := s.criterion != nil && s.criterion.Metric != correctColumn
	hasMetricOrLoss := d.hasMetrics || d.raw[lossIndex].Known
	// An unseen row is a training sample that was evaluated before the model was trained on it.
	isUnseen := d.raw[unseenIndex].Truth

	predictionIsClass := len(s.thresholded) == 0 && (!d.hasMetrics || !criterionIsMetric)

	switch {
	case d.out.Prediction != "" && predictionIsClass:
		d.undecided = true
	case d.raw[rewardIndex].Known || (hasMetricOrLoss && (s.criterion != nil || isUnseen)):
		d.out.Unjudged = true

	// The other cases are errors. Each names what this row could have given.
	case criterionIsMetric:
		b.addError(s.criterion.Metric, nil, "missing, or not a finite number")
	case len(s.thresholded) > 0:
		b.addError(correctColumn, nil, "missing (true or false, or else a number for %s)",
			strings.Join(s.thresholded, " or "))
	case isUnseen:
		b.addError(correctColumn, nil, "missing (true or false, or else a finite loss or reward)")
	case hasMetricOrLoss:
		b.addError(correctColumn, nil,
			"missing (true or false); only a row with unseen: true, or a task with the key verdict, does without it")
	default:
		b.addError(correctColumn, nil, "missing (true or false)")
	}
}

// explainCorrect explains why the metrics make an outcome correct or not: it names the failing metric, or else the
// passing ones. failing is an index in s.all, or -1 if no metric fails.
func (s *metricSet) explainCorrect(failing int, metrics []float64) string {
	if failing >= 0 {
		m := &s.all[failing]
		side := "below"
		if m.Better == loopspace.Lower {
			side = "above"
		}
		return fmt.Sprintf("%s=%v fails, being %s %v", m.Name, metrics[failing], side, *m.Fail)
	}

	var passing []string
	for i := s.start; i < s.end; i++ {
		if s.all[i].Fail != nil && !math.IsNaN(metrics[i]) {
			passing = append(passing, fmt.Sprintf("%s=%v", s.all[i].Name, metrics[i]))
		}
	}
	return humanize.List(passing) + " passes every threshold"
}
