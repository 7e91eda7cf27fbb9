package plan

import (
	"fmt"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// This file checks on unlabelled photographs that tonight's model has lost no class. A fixed set often has too few examples
// of a class to show that.

// A class has vanished if it has at least minWitnesses, and the model takes at most one in witnessesPerKept for it. A class
// has at most maxWitnesses, which bounds the cost of predict.
const (
	minWitnesses     = 6
	maxWitnesses     = 20
	witnessesPerKept = 10
)

// Witnesses returns the newest photographs that production has taken for each class. If tonight's model has trained on
// guesses, the teacher must agree. An action accepts a model's losses, so only the models since then count.
func (h *History) Witnesses(tonight *api.Night, log Log) Log {
	isCounted := lists.Set(lists.Map(h.Standing.Unchosen(), func(n *api.Night) string { return n.Model.Name }))
	hasGuesses := tonight.Teacher != nil && tonight.Teacher.IsOn
	taken := map[string]int{}
	return lists.Filter(log.recent(tonight.Day), func(p *Photograph) bool {
		class := p.Production.Class
		if class == "" || !isCounted[p.Production.Model] || p.Answer != nil || (hasGuesses && !isSameClass(class, p.Guess)) {
			return false
		}
		taken[class]++
		return taken[class] <= maxWitnesses
	})
}

// vanishedClass describes a class of the witnesses that a model has lost, or returns "". predictions are that model's.
func vanishedClass(witnesses Log, predictions map[*Photograph]Prediction) string {
	byClass := map[string]Log{}
	for _, p := range witnesses {
		if predictions[p].Model != "" {
			key := evidence.ClassKey(p.Production.Class)
			byClass[key] = append(byClass[key], p)
		}
	}

	for _, own := range lists.SortedValues(byClass) {
		class := own[0].Production.Class
		kept := lists.Count(own, func(p *Photograph) bool { return isSameClass(class, predictions[p].Class) })
		if len(own) >= minWitnesses && kept*witnessesPerKept <= len(own) {
			return fmt.Sprintf("it has lost the class %s: it finds that class in %d of %d recent photographs in which production did",
				humanize.Printable(class), kept, len(own))
		}
	}
	return ""
}
