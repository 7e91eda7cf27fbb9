package predictions

import (
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
)

// margins returns the difference between each image's two best scores, or else its stated margin, or else its only score.
func (t *tally) margins(answers map[string]spelling) map[string]float64 {
	margins := map[string]float64{}
	lone := map[string]float64{}
	for image, r := range t.rankings {
		switch {
		case len(r.best) == 2:
			margins[image] = r.best[0].score - r.best[1].score
		case r.margin != nil:
			margins[image] = *r.margin
		case len(r.best) == 1:
			lone[image] = r.best[0].score
		}
	}

	threshold, isSigmoid := t.threshold(lone, answers)
	for image, score := range lone {
		margins[image] = score
		if isSigmoid {
			margins[image] = 2 * math.Abs(score-threshold)
		}
	}
	return margins
}

// threshold recognises the only score of a model with two classes as that of one fixed class. The score of the predicted
// class is never below one half, and does not tell the classes apart.
func (t *tally) threshold(scores map[string]float64, answers map[string]spelling) (_ float64, isSigmoid bool) {
	if len(t.own) != 2 || len(scores) == 0 || t.loneScore == nil {
		return 0, false
	}
	images := lists.SortedKeys(scores)
	lists.SortBy(images, func(image string) float64 { return scores[image] })
	lowest := scores[images[0]]
	highest := scores[images[len(images)-1]]

	middle := 0.5
	if t.loneScore.isLogit() || lowest < 0 {
		middle = 0
	} else if highest > 1 && !strings.HasPrefix(t.loneScore.word, "score") { // percents
		middle = 50
	}

	isLow := func(image string) bool { return answers[image] == answers[images[0]] }
	low := lists.Count(images, isLow)
	switch {
	case lowest >= middle:
		return 0, false
	case low == len(images):
		return middle, highest <= middle
	}

	// Rounded scores of both classes may tie at the threshold.
	below := scores[images[low-1]]
	above := scores[images[low]]
	isMisplaced := func(image string) bool {
		return (isLow(image) && scores[image] > below) || (!isLow(image) && scores[image] < above)
	}
	return min(max(middle, below), above), !slices.ContainsFunc(images, isMisplaced)
}
