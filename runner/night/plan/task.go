package plan

import "hone/api"

// Task has the decisions that differ between a [Classifier] and a [Detector].
type Task interface {
	// Draft sets the Draft of some photographs of a log. predictionOf has the predictions of a night's model.
	Draft(l, photographs Log, night *api.Night, predictionOf func(*Photograph) Prediction)

	// burst returns the labels of the first night, and of one after a change. ask is that of an ordinary night.
	burst(ask int) int
	// isMeasured reports whether a photograph was drawn from a known stratum, and has an answer that can measure production.
	isMeasured(p *Photograph) bool
	// fewestAnswers returns the number that a figure needs.
	fewestAnswers() int
	// figure returns the result of the models in production on a log's days, or nil if the answers are too few.
	figure(l Log) *api.ModelFigure
	// lead compares a model with production, on the answers for which predictionOf gives that model's prediction. p is the
	// one-sided p-value of the lead. The lead is nil if the answers are too few.
	lead(l Log, model string, predictionOf func(*Photograph) Prediction) (_ *api.Lead, p float64)
	// witnesses chooses the photographs on which tonight's model is held against production's logged predictions. The
	// candidates are in the order from new to old.
	witnesses(tonight *api.Night, candidates Log) Log
	// judge returns what tonight's predictions show against the model.
	judge(s *Settings, h *History, tonight *api.Night, e *Evidence) findings
}

// findings are the result of [Task].judge.
type findings struct {
	// vanished describes a class that the model has lost, or is "". A classifier also names it in vanishedClass.
	vanished, vanishedClass string
	// doubt says why the model must wait for a person, or is "".
	doubt string
	// loss is a significant loss on the answers, or nil.
	loss *api.NightComparison
	// classes is the number of classes among which a model that has learned nothing would guess, or 0.
	classes int
}
