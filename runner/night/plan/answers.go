package plan

import (
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
)

// This file weights people's answers. A classifier's are mostly for doubtful photographs, so they understate its accuracy
// unless each is weighted by the photographs that it stands for.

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
	answers := lists.Filter(l, isUsable)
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

// figureOn returns a figure without its value, for some answers in the order of their days.
func figureOn(answers Log) *api.ModelFigure {
	newest := answers[len(answers)-1]
	return &api.ModelFigure{
		Model:    newest.Production.Model,
		EvalSet:  promotion.AnswersSet,
		Random:   true,
		Measured: true,
		Examples: int64(len(answers)),
		FirstDay: answers[0].Day,
		LastDay:  newest.Day,
	}
}

// MeasureProduction adds production's figures on recent photographs to tonight's record, unless the answers are too old.
func (h *History) MeasureProduction(s *Settings, tonight *api.Night, log Log, labelled []*Photograph) {
	record := tonight.Photographs
	record.NeededAnswers = s.Task.fewestAnswers()
	record.Answers = lists.Count(log, s.Task.isMeasured)
	for _, p := range labelled {
		record.LastAnswered = max(record.LastAnswered, p.Day)
	}

	figure := s.Task.figure(log)
	if figure == nil || figure.LastDay < promotion.DaysBefore(tonight.Day, promotion.MaxAnswerAge) {
		return
	}
	tonight.Figures = append(tonight.Figures, *figure)

	if change := h.lastChange(tonight); change != nil && change.Day > figure.FirstDay {
		if since := s.Task.figure(log.Since(change.Day)); since != nil {
			tonight.Figures = append(tonight.Figures, *since)
		}
	}
}
