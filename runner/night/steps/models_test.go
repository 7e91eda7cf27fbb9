package steps_test

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/analytics/verdicts/losses"
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/statistics"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
)

// This file has the world's models. A model is a rate of errors, and writes the numbers of its own classes.

const (
	fixedSet      = "held-out"
	fixedExamples = 90
)

var fixedClasses = []string{"bolt", "nut", "washer"}

// The calls that a night survives with a warning, because they concern an earlier model.
const (
	predictEarlier = "predict with an earlier model"
	keepEarlier    = "keep an earlier model"
)

// models has the state of the trainer, the evaluator and the folder hone-results. Its maps are by the night's day.
type models struct {
	byDay map[string]model
	// firstTrained has the first day on which a model was trained on a photograph or on its guess, by the photograph's ID.
	firstTrained map[int]string
	// inProduction is the day of the model in the folder production, and delivered that of the last on_promotion.
	inProduction, delivered string
	// handicap adds to the error rate of tonight's model on the fixed set.
	handicap float64
	// experiment is the figure of the experiment's model, or nil.
	experiment *api.ModelFigure
}

type model struct {
	errorRate          float64
	classes            map[int]string
	lacksClass         bool
	dailyErrors        float64
	lostClass          string
	falseShare         float64
	isSealed, isCopied bool
	savedClasses       map[int]string
	// results are by evaluation set. Only the newest edition is kept.
	results map[string][]outcome
}

type outcome struct {
	id        int
	class     string
	isCorrect bool
}

func newModels() models { return models{byDay: map[string]model{}, firstTrained: map[int]string{}} }

func (m models) clone() models {
	m.byDay = maps.Clone(m.byDay)
	m.firstTrained = maps.Clone(m.firstTrained)
	return m
}

func (w *world) changeModel(day string, change func(*model)) {
	m := w.byDay[day]
	change(&m)
	w.byDay[day] = m
}

func (w *world) IsSealed(_ context.Context, night *api.Night) (bool, error) {
	return w.byDay[night.Day].isSealed, w.do("find the model", nil)
}

func (w *world) Train(_ context.Context, t *steps.Training) error {
	day := t.Night.Day
	classes := maps.Collect(slices.All(w.today.classes))
	var guessed plan.Log
	if t.OnBeliefs != nil {
		var err error
		guessed, err = t.OnBeliefs(w.believe(t.Unlabelled))
		if err != nil {
			return err
		}
	}
	err := w.do("train", func() {
		d := w.today
		w.byDay[day] = model{errorRate: d.errorRate, classes: classes, lacksClass: d.lacksClass, dailyErrors: d.dailyErrors, lostClass: d.lostClass}
		w.changeModel(day, func(m *model) { m.falseShare = d.falseShare })
		for _, p := range slices.Concat(t.Labels, guessed) {
			if id := idOf(p.Digest); w.firstTrained[id] == "" {
				w.firstTrained[id] = day
			}
		}
	})
	if err != nil {
		return err
	}

	trained := &api.NightModel{TrainedOn: append([]string{t.Night.Round}, t.Datasets...), Labels: len(t.Labels), Guesses: len(guessed)}
	if _, err := t.OnTrained(trained, classes, 0); err != nil {
		return err
	}
	return w.do("seal", func() { w.changeModel(day, func(m *model) { m.isSealed = true }) })
}

// believe is the teacher.
func (w *world) believe(unlabelled plan.Log) *plan.Beliefs {
	if w.today.teacherErrors == 0 {
		return &plan.Beliefs{}
	}
	beliefs := &plan.Beliefs{Encoder: "encoder", Classes: w.today.classes, Probabilities: map[string][]float64{}}
	for _, p := range unlabelled {
		id := idOf(p.Digest)
		class := w.classify(id, beliefs.Classes, w.uniform(-2, id) >= w.today.teacherErrors)
		beliefs.Probabilities[p.Content] = make([]float64, len(beliefs.Classes))
		beliefs.Probabilities[p.Content][slices.Index(beliefs.Classes, class)] = 1
	}
	return beliefs
}

// classify returns a photograph's class if a classifier has that class and is right, and otherwise another one.
func (w *world) classify(id int, classes []string, isRight bool) string {
	own := slices.Index(classes, evidence.NewClasses(w.today.renamed).SpellAs(classes)(w.classes[id]))
	if isRight && own >= 0 {
		return classes[own]
	}
	return classes[(own+1)%len(classes)]
}

// ease says how easy an example is for a night's model, from 0 to 1. Models mostly fail on the same hard examples.
func (w *world) ease(night *api.Night, id int) float64 {
	if w.uniform(night.Number, -id) < 0.3 {
		return w.uniform(night.Number, id)
	}
	return w.uniform(0, id)
}

// Predict gives a model a low margin on most of the photographs on which it fails.
func (w *world) Predict(_ context.Context, m steps.Model, photographs plan.Log) (map[*plan.Photograph]plan.Prediction, error) {
	w.requireOwnClasses(m)
	own := w.byDay[m.Night.Day]
	errorRate := own.errorRate + own.dailyErrors
	if m.Night.Day <= w.today.hardFor {
		errorRate = 0.75
	}

	classes := lists.SortedValues(own.classes)
	predictions := map[*plan.Photograph]plan.Prediction{}
	for _, p := range photographs {
		id := idOf(p.Digest)
		ease := w.ease(m.Night, id)
		prediction := plan.Prediction{Margin: new(ease + 0.5*math.Sqrt(w.uniform(-3, id)))}
		prediction.Model = m.Night.Model.Name
		prediction.Class = w.classify(id, classes, ease >= errorRate && w.classes[id] != own.lostClass)
		if w.uniform(-5, id) < own.falseShare {
			prediction.Class = w.today.absent
		}
		if w.isDetector {
			prediction = plan.Prediction{Model: prediction.Model, Boxes: w.detect(m.Night, id, prediction.Class)}
		}
		predictions[p] = prediction
	}

	// A night survives a failure on a challenger, which may be its own model.
	call := predictEarlier
	if m.Night.Day == w.today.date && m.Night.State == api.NightRunning {
		call = "predict"
	}
	if err := w.do(call, nil); err != nil {
		return nil, err
	}
	return predictions, nil
}

// objectBox is where each image has its one object.
var objectBox = annotation.Box{X: 10, Y: 10, Width: 20, Height: 20}

// detect returns a detector's box for an image's object, with a higher score if that is easy, and a faint false box.
func (w *world) detect(night *api.Night, id int, class string) []detection.Detection {
	return []detection.Detection{
		{Class: class, Box: objectBox, Score: 0.3 + 0.35*(w.ease(night, id)+w.uniform(-3, id))},
		{Class: class, Box: annotation.Box{X: 50, Y: 50, Width: 5, Height: 5}, Score: 0.2 * w.uniform(-4, id)},
	}
}

// Detections has none for a detector that lacksClass, as if predict could not be read, so that its totals count.
func (w *world) Detections(ctx context.Context, m steps.Model, edition int) (*plan.Detections, error) {
	own := w.byDay[m.Night.Day]
	results := own.results[w.Edition(ctx, edition)]
	if !w.isDetector || own.lacksClass || results == nil {
		return nil, nil
	}
	images := lists.Map(results, func(o outcome) detection.Image {
		image := detection.Image{Objects: []annotation.Object{{Class: o.class, Box: objectBox}}}
		if o.isCorrect {
			image.Found = w.detect(m.Night, o.id, o.class)
		}
		return image
	})
	return plan.NewDetections(images), nil
}

// requireOwnClasses checks that a model's class numbers would be read as the model means them.
func (w *world) requireOwnClasses(m steps.Model) {
	if own := w.byDay[m.Night.Day].classes; !maps.Equal(m.Classes, own) {
		w.t.Fatalf("%s: the model of %s has the classes %v, but is read with %v", w.today.date, m.Night.Day, own, m.Classes)
	}
}

// evaluate posts a model's results on some examples.
func (w *world) evaluate(m steps.Model, evalSet string, ids []int, classOf func(id int) string) error {
	w.requireOwnClasses(m)
	day := m.Night.Day
	own := w.byDay[day]
	call := predictEarlier
	if day == w.today.date {
		call = "predict"
		own.errorRate += w.handicap
	}

	known := slices.Collect(maps.Values(own.classes))
	spell := evidence.NewClasses(w.today.renamed).SpellAs(known)
	results := lists.Map(ids, func(id int) outcome {
		return outcome{id: id, class: classOf(id), isCorrect: w.ease(m.Night, id) >= own.errorRate && slices.Contains(known, spell(classOf(id)))}
	})

	return w.do(call, func() {
		w.changeModel(day, func(m *model) { m.results = map[string][]outcome{evalSet: results} })
	})
}

func (w *world) Edition(_ context.Context, number int) string {
	return humanize.Versioned(fixedSet, number)
}

func (w *world) OnFixedSet(ctx context.Context, m steps.Model, edition int) (int64, error) {
	ids := lists.Tabulate(fixedExamples, func(i int) int { return edition<<24 + i })
	classOf := func(id int) string { return fixedClasses[id%3] }
	return fixedExamples, w.evaluate(m, w.Edition(ctx, edition), ids, classOf)
}

func (w *world) IsTrainedOn(context.Context, *api.Night, string) (bool, error) {
	return false, w.do("look for copies", nil)
}

func accuracyOf(results []outcome) float64 {
	return float64(lists.Count(results, func(o outcome) bool { return o.isCorrect })) / float64(len(results))
}

func (w *world) metric() string {
	if w.isDetector {
		return promotion.MeanPrecision
	}
	return ""
}

func (w *world) Figures(_ context.Context, night *api.Night, evalSet string) (figures []api.ModelFigure, _ error) {
	if results := w.byDay[night.Day].results[evalSet]; results != nil {
		figure := api.ModelFigure{Model: night.Model.Name, EvalSet: evalSet, Metric: w.metric(), Value: accuracyOf(results)}
		if !w.isDetector {
			lower, upper := statistics.Wilson(figure.Value*fixedExamples, fixedExamples)
			figure.Interval = &[2]float64{lower, upper}
		}
		figures = append(figures, figure)
	}
	return figures, w.do("read a figure", nil)
}

// Compare has the tests of the real gate. Like that gate, it gives no reason for doubt beside a loss.
func (w *world) Compare(_ context.Context, names [2]string, scope verdicts.Scope) (*verdicts.Gate, error) {
	if err := w.do("compare", nil); err != nil {
		return nil, err
	}
	earlier := w.byDay[dayOfModel(names[0])]
	later := w.byDay[dayOfModel(names[1])]

	gate := &verdicts.Gate{}
	var cells []losses.Cell
	var markWorse []func()
	for _, name := range lists.SortedKeys(later.results) {
		if earlier.results[name] == nil || (scope.EvalSet != "" && scope.EvalSet != name) {
			continue
		}
		set := verdicts.GatedSet{Metric: w.metric()}
		set.A = names[0]
		set.EvalSet = name
		set.Everything.A = 1 - accuracyOf(earlier.results[name])
		set.Everything.B = 1 - accuracyOf(later.results[name])
		for _, class := range fixedClasses {
			ofClass := lists.Filter(later.results[name], func(o outcome) bool { return o.class == class })
			set.Slices = append(set.Slices, api.ImpactSlice{Name: "label=" + class, B: 1 - accuracyOf(ofClass)})
		}
		index := len(gate.Sets)
		gate.Sets = append(gate.Sets, set)

		bySlice := w.cellsOf(earlier.results[name], later.results[name])
		for _, slice := range lists.SortedKeys(bySlice) {
			cells = append(cells, bySlice[slice])
			markWorse = append(markWorse, func() { gate.Sets[index].Worse = append(gate.Sets[index].Worse, slice) })
		}
	}

	isWorse := losses.Find(cells)
	for i := range isWorse {
		if isWorse[i] {
			markWorse[i]()
		}
	}
	hasRequired := slices.ContainsFunc(gate.Sets, func(s verdicts.GatedSet) bool {
		return scope.IsRequired(humanize.Unversioned(s.EvalSet))
	})
	if !slices.Contains(isWorse, true) && (!hasRequired || (w.isDetector && later.lacksClass)) {
		gate.WhyUndecided = invalid.Errorf("eval_set", "%s lacks outcomes that %s has", names[1], names[0])
	}
	return gate, nil
}

func dayOfModel(name string) string {
	day, _, _ := strings.Cut(strings.TrimPrefix(name, loopName+"@"), ".")
	return day
}

// cellsOf returns the results of two models on a whole set and on each class. A detector has only the set's total.
func (w *world) cellsOf(earlier, later []outcome) map[string]losses.Cell {
	if w.isDetector {
		total := losses.Tally{Groups: 1, Rows: [2]float64{1, 1}, Cost: [2]float64{-accuracyOf(earlier), -accuracyOf(later)}}
		cell := losses.Cell{Kind: losses.Total, IsOverall: true, Tallies: []losses.Tally{total}, Tolerance: 0.05}
		return map[string]losses.Cell{promotion.Everything: cell}
	}

	counts := map[string]*[4]int{promotion.Everything: {}} // by the failures of the two models, as two bits
	failures := map[bool]int{false: 1}
	for i, o := range later {
		if counts[o.class] == nil {
			counts[o.class] = &[4]int{}
		}
		pair := failures[earlier[i].isCorrect] + 2*failures[o.isCorrect]
		counts[promotion.Everything][pair]++
		counts[o.class][pair]++
	}

	cells := map[string]losses.Cell{}
	for slice, pairs := range counts {
		cell := losses.Cell{IsOverall: slice == promotion.Everything}
		for pair, groups := range pairs {
			cost := [2]float64{float64(pair % 2), float64(pair / 2)}
			cell.Tallies = append(cell.Tallies, losses.Tally{Groups: groups, Rows: [2]float64{1, 1}, Cost: cost})
		}
		if !cell.IsOverall {
			slice = "label=" + slice
		}
		cells[slice] = cell
	}
	return cells
}

func (w *world) SaveClasses(m steps.Model) error {
	return w.do("save the classes", func() { w.changeModel(m.Night.Day, func(own *model) { own.savedClasses = m.Classes }) })
}

func (w *world) Model(night *api.Night) (steps.Model, error) {
	return steps.Model{Night: night, Classes: w.byDay[night.Day].savedClasses}, w.do("read the classes", nil)
}

// setAside begins inProduction once the folder's model has a place of its own.
const setAside = "a copy of "

func (w *world) Inspect(nights []*api.Night, isOwnHistory bool) (plan.Results, error) {
	decided := lists.Filter(nights, promotion.IsDecided)
	results := plan.Results{IsAccepted: strings.HasPrefix(w.inProduction, setAside)}
	results.HasModels = slices.ContainsFunc(slices.Collect(maps.Values(w.byDay)), func(m model) bool { return m.isCopied })
	results.HasLastModel = isOwnHistory || (len(decided) > 0 && w.byDay[decided[len(decided)-1].Day].isSealed)
	if !slices.ContainsFunc(decided, func(n *api.Night) bool { return n.Day == w.inProduction }) {
		results.Unknown = w.inProduction
	}
	return results, w.do("inspect", nil)
}

func (w *world) Accept() error {
	return w.do("accept", func() { w.inProduction = setAside + w.inProduction })
}

func (w *world) Keep(night *api.Night) error {
	call := keepEarlier
	if night.Day == w.today.date {
		call = "keep"
	}
	return w.do(call, func() { w.changeModel(night.Day, func(m *model) { m.isCopied = true }) })
}

func (w *world) Publish(night *api.Night) error {
	if !w.byDay[night.Day].isCopied {
		w.t.Fatalf("%s: the history has promoted the model of %s, which has no copy", w.today.date, night.Day)
	}
	return w.do("publish", func() { w.inProduction = night.Day })
}

func (w *world) OnPromotion(_ context.Context, night *api.Night) error {
	return w.do("on_promotion", func() { w.delivered = night.Day })
}
