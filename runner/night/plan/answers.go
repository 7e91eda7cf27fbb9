package plan

import (
	"math"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/statistics"
	"hone/verdicts/losses"
	"hone/verdicts/promotion"
)

// This file measures classifiers on people's answers. Most answers are for doubtful photographs, so they understate an
// accuracy unless each is weighted by the photographs that it stands for.

// AnswersSet is the name under which the history has the figures from answers. The server has no outcomes for it (C40).
const AnswersSet = "answers"

// minForLead is the number of answers from which a lead is stated.
const minForLead = 5

// stratumSample has the answers of one stratum on some days.
type stratumSample struct {
	answers []*Photograph
	// weights has for each answer the number of photographs that it stands for. They add up to size.
	weights []float64
	size    float64
}

// weigh returns the strata of those days that have a usable answer. It returns nil if a stratum has none on all those days.
func (l Log) weigh(isUsable func(*Photograph) bool) (samples []stratumSample) {
	type cell struct {
		day     string
		stratum Stratum
	}
	answers := lists.Filter(l, func(p *Photograph) bool { return p.isMeasured() && isUsable(p) })
	answered := map[cell]float64{}
	hasAnswers := map[string]bool{}
	for _, p := range answers {
		answered[cell{p.Day, p.Stratum}]++
		hasAnswers[p.Day] = true
	}
	sizes := map[cell]float64{}
	totals := map[Stratum]float64{}
	for _, p := range l {
		if p.Stratum != 0 && hasAnswers[p.Day] {
			sizes[cell{p.Day, p.Stratum}]++
			totals[p.Stratum]++
		}
	}

	for _, stratum := range lists.SortedKeys(totals) {
		own := lists.Filter(answers, func(p *Photograph) bool { return p.Stratum == stratum })
		if len(own) == 0 {
			return nil
		}
		// A weight is the inverse of the answer's probability. The scale makes up for days without an answer in the stratum.
		weights := lists.Map(own, func(p *Photograph) float64 { return sizes[cell{p.Day, stratum}] / answered[cell{p.Day, stratum}] })
		scale := totals[stratum] / lists.Sum(weights)
		weights = lists.Map(weights, func(weight float64) float64 { return scale * weight })
		samples = append(samples, stratumSample{answers: own, weights: weights, size: totals[stratum]})
	}
	return samples
}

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

// Figure returns the accuracy that the models in production had on the log's days, or nil if the answers are too few.
func (l Log) Figure() *api.ModelFigure {
	samples := l.weigh(func(*Photograph) bool { return true })
	answers := lists.Filter(l, (*Photograph).isMeasured)
	if samples == nil || len(answers) < promotion.MinAnswers {
		return nil
	}

	newest := answers[len(answers)-1]
	figure := &api.ModelFigure{Model: newest.Production.Model, EvalSet: AnswersSet, Random: true, Measured: true}
	figure.Examples = int64(len(answers))
	figure.FirstDay = answers[0].Day
	figure.LastDay = newest.Day

	// The strata's distances to their limits add as variances do (Zou and Donner 2008).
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

// MeasureProduction adds production's figures on recent photographs to tonight's record, unless the answers are too old.
func (h *History) MeasureProduction(tonight *api.Night, log Log, labelled []*Photograph) {
	record := tonight.Photographs
	record.Answers = lists.Count(log, (*Photograph).isMeasured)
	for _, p := range labelled {
		record.LastAnswered = max(record.LastAnswered, p.Day)
	}

	figure := log.Figure()
	if figure == nil || figure.LastDay < promotion.DaysBefore(tonight.Day, promotion.MaxAnswerAge) {
		return
	}
	tonight.Figures = append(tonight.Figures, *figure)

	if change := h.lastChange(tonight); change != nil && change.Day > figure.FirstDay {
		if since := log.Since(change.Day).Figure(); since != nil {
			tonight.Figures = append(tonight.Figures, *since)
		}
	}
}

// lead compares a classifier with production, on the answers for which predictionOf gives that classifier's prediction. p
// is the one-sided p-value of the lead. The lead is nil if the answers are too few.
func (l Log) lead(model string, predictionOf func(*Photograph) Prediction) (_ *api.Lead, p float64) {
	samples := l.weigh(func(p *Photograph) bool { return predictionOf(p).Model == model })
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
