package plan

import (
	"fmt"
	"math"
	"slices"

	"hone/analytics/verdicts/losses"
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/statistics"
)

const (
	// A burst has the labels of burstNights nights, but at most maxBurst.
	maxBurst = 30
	// minForLead is the number of answers from which a lead is stated.
	minForLead = 5
	// A class has vanished if it has at least minWitnesses, and the model takes at most one in witnessesPerKept for it. A class
	// has at most maxWitnesses, which bounds the cost of predict.
	minWitnesses     = 6
	maxWitnesses     = 20
	witnessesPerKept = 10
)

// Classifier is the task of a model that gives each photograph a class.
type Classifier struct{}

// Draft takes the class that production's figure is computed from. The server shows it only after the answer.
func (Classifier) Draft(_, photographs Log, _ *api.Night, _ func(*Photograph) Prediction) {
	for _, p := range photographs {
		p.Draft = Prediction{Model: p.Production.Model, Class: p.Production.Class}
	}
}

func (Classifier) burst(ask int) int { return min(burstNights*ask, maxBurst) }

func (Classifier) isMeasured(p *Photograph) bool {
	return p.Stratum != 0 && p.Production.Model != "" && p.Answer != nil && p.Answer.Annotation == nil
}

func (Classifier) fewestAnswers() int { return promotion.MinAnswers }

// share returns the weighted share of the answers that have a property.
func (s *stratumSample) share(has func(*Photograph) bool) (share float64) {
	for i, p := range s.answers {
		if has(p) {
			share += s.weights[i] / s.size
		}
	}
	return min(1, share)
}

// interval returns Wilson's interval of a share, with Kish's effective sample size. Each answer has its own finite population
// correction, because an audit may have covered some days entirely.
func (s *stratumSample) interval(share float64) (lower, upper float64) {
	squares := lists.SumOf(s.weights, func(weight float64) float64 { return weight * (weight - 1) })
	if squares <= 0 {
		return share, share
	}
	effective := s.size * s.size / squares
	return statistics.Wilson(share*effective, effective)
}

func (c Classifier) figure(l Log) *api.ModelFigure {
	samples := l.weigh(c.isMeasured)
	answers := lists.Filter(l, c.isMeasured)
	if samples == nil || len(answers) < promotion.MinAnswers {
		return nil
	}

	// The strata's distances to their limits add as variances do (Zou and Donner 2008).
	figure := figureOn(answers)
	total := lists.SumOf(samples, func(s stratumSample) float64 { return s.size })
	var below, above float64
	for _, s := range samples {
		part := s.size / total
		accuracy := s.share(func(p *Photograph) bool { return isSameClass(p.Production.Class, p.Answer.Class) })
		lower, upper := s.interval(accuracy)
		figure.Value += part * accuracy
		figure.None += part * s.share(func(p *Photograph) bool { return p.Answer.None })
		below = math.Hypot(below, part*(accuracy-lower))
		above = math.Hypot(above, part*(upper-accuracy))
	}
	figure.Interval = &[2]float64{max(0, figure.Value-below), min(1, figure.Value+above)}
	return figure
}

func (c Classifier) lead(l Log, model string, predictionOf func(*Photograph) Prediction) (_ *api.Lead, p float64) {
	samples := l.weigh(func(p *Photograph) bool { return c.isMeasured(p) && predictionOf(p).Model == model })
	count := lists.SumOf(samples, func(s stratumSample) int { return len(s.answers) })
	if count < minForLead {
		return nil, 1
	}

	// The weights get the mean 1, so that the mean cost is the rate of failures.
	scale := float64(count) / lists.SumOf(samples, func(s stratumSample) float64 { return s.size })
	cell := losses.Cell{Kind: losses.Values, IsOverall: true}
	for _, s := range samples {
		for i, photograph := range s.answers {
			tally := losses.Tally{Groups: 1, Rows: [2]float64{1, 1}}
			for side, prediction := range []Prediction{predictionOf(photograph), photograph.Production} {
				if !isSameClass(prediction.Class, photograph.Answer.Class) {
					tally.Cost[side] = scale * s.weights[i]
				}
			}
			cell.Tallies = append(cell.Tallies, tally)
		}
	}

	// The few answers of the last stratum may all agree by chance, although that stratum has most photographs. The interval
	// therefore allows for half a further win and half a further loss there (Agresti and Min 2005).
	loss := cell.Loss(0.05)
	last := samples[len(samples)-1]
	oneAnswer := scale * last.size / float64(len(last.answers)*count)
	margin := math.Hypot(loss.Upper-loss.Expected, 1.96*oneAnswer)
	interval := [2]float64{max(-1, loss.Expected-margin), min(1, loss.Expected+margin)}
	return &api.Lead{Value: loss.Expected, Interval: interval, Answers: count}, cell.P()
}

// witnesses returns the newest unanswered photographs that production has taken for each class. If tonight's model has
// trained on guesses, the teacher must agree.
func (Classifier) witnesses(tonight *api.Night, candidates Log) Log {
	hasGuesses := tonight.Teacher != nil && tonight.Teacher.IsOn
	taken := map[string]int{}
	return lists.Filter(candidates, func(p *Photograph) bool {
		class := p.Production.Class
		if class == "" || p.Answer != nil || (hasGuesses && !isSameClass(class, p.Guess)) {
			return false
		}
		taken[class]++
		return taken[class] <= maxWitnesses
	})
}

// judge looks for a lost class. A fixed set often has too few examples of a class to show that.
func (c Classifier) judge(s *Settings, h *History, tonight *api.Night, e *Evidence) findings {
	byClass := map[string]Log{}
	for _, p := range e.Witnesses {
		if e.Predictions[p].Model != "" {
			byClass[p.Production.Class] = append(byClass[p.Production.Class], p)
		}
	}

	found := findings{classes: len(e.Classes)}
	recent := h.predictedByProduction(tonight, e.Log)
	for _, class := range lists.SortedKeys(byClass) {
		own := byClass[class]
		kept := lists.Count(own, func(p *Photograph) bool { return e.Predictions[p].Class == class })
		if len(own) >= minWitnesses && kept*witnessesPerKept <= len(own) && !c.recordOf(s, class, recent, e).wasMistaken() {
			found.vanishedClass = class
			found.vanished = fmt.Sprintf("it has lost the class %s: it finds that class in %d of %d recent photographs in which production did",
				humanize.Printable(class), kept, len(own))
			break
		}
	}
	return found
}

// recordOf gathers what is known of a class. recent has production's predictions.
func (c Classifier) recordOf(s *Settings, class string, recent Log, e *Evidence) classRecord {
	hasClass := func(p *Photograph) bool { return p.Answer != nil && p.Answer.Class == class }
	predicted := lists.Filter(recent, func(p *Photograph) bool { return p.Production.Class == class })
	claims := lists.Filter(predicted, c.isMeasured)
	return classRecord{
		claims:     len(claims),
		hits:       lists.Count(claims, hasClass),
		isAnswered: slices.ContainsFunc(e.Log, hasClass),
		share:      float64(len(predicted)) / float64(len(recent)),
		classes:    len(e.Classes),
		recall:     c.recallOnFixedSet(s, class, e),
	}
}

// recallOnFixedSet returns 0 unless the comparison with production has the accuracy on that class.
func (Classifier) recallOnFixedSet(s *Settings, class string, e *Evidence) float64 {
	for _, gate := range lists.Head(e.Gates, 1) {
		for _, set := range gate.Sets {
			slice, hasClass := lists.First(set.Slices, func(slice api.ImpactSlice) bool { return s.classOfSlice(slice.Name) == class })
			if hasClass && set.Metric == "" && e.Fixed.is(set.EvalSet) {
				return 1 - slice.B
			}
		}
	}
	return 0
}
