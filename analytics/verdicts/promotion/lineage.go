package promotion

import (
	"slices"

	"hone/internal/lists"
)

// WithIndirect returns the models that were trained on examples of some dataset versions, together with the loop's models
// that may have learned from those examples in another way: under a guessed class, or from the model that they started from.
func (s *Standing) WithIndirect(models, datasets []string) []string {
	var days []string // on which the loop has imported the datasets
	for _, n := range s.Nights {
		if n.Photographs != nil && slices.Contains(datasets, n.Photographs.Dataset) {
			days = append(days, n.Day)
		}
		if n.Model == nil {
			continue
		}

		firstRecent := DaysBefore(n.Day, GuessDays-1)
		mayHaveGuess := n.Model.Guesses > 0 && slices.ContainsFunc(days, func(day string) bool { return day >= firstRecent })
		if mayHaveGuess || slices.Contains(models, n.Model.StartedFrom) {
			models = lists.AppendUnique(models, n.Model.Name)
		}
	}
	return models
}
