package predictions

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file says why a table has no usable classes, and what to add.

// checkLayout returns an error if the columns do not say which class a score has.
func (t *tally) checkLayout(columns []string) error {
	const addPrediction = "add the column prediction"

	isAnswered := slices.ContainsFunc(lists.SortedValues(t.rankings), func(r *ranking) bool { return r.stated != nil })
	needsPositions := t.needsPositions()
	hasScorePerClass := len(t.positions) == len(t.own) || (len(t.Stated) == 0 && len(t.positions) == len(t.filledFolders()))
	switch {
	case !t.hasClasses:
		return fmt.Errorf("it names no class: %s, or pass --include-index to timm's inference.py. If one of its columns (%s) "+
			"has the class, set %s%s", addPrediction, shown(columns), t.wording.RenameRemedy("COLUMN", "prediction"), t.sigmoidRemedy())
	case t.hasRivals:
		return errors.New("an image has rows with different classes, and no scores: add the column confidence")
	case isAnswered:
		return nil
	case t.isScaleUnknown:
		return fmt.Errorf("its only score is no probability from 0 to 1: %s", addPrediction)
	case t.strayColumn != "":
		return fmt.Errorf("only some of the classes (%s) have a column, and %.40q is no class: %s, or set %s",
			shown(t.own), t.strayColumn, addPrediction, t.wording.RenameRemedy(humanize.Printable(t.strayColumn), "CLASS"))
	case needsPositions && !t.areScoresByClass:
		return fmt.Errorf("every row has its scores in descending order, so their positions may be ranks and not classes: "+
			"%s, or pass --include-index to timm's inference.py", addPrediction)
	case needsPositions && !hasScorePerClass:
		return fmt.Errorf("a row has %d scores, but the model has %d classes (%s). %s", len(t.positions), len(t.own), shown(t.own),
			strings.TrimSuffix(t.wording.ClassesRemedy(), "."))
	}
	return nil
}

func (t *tally) sigmoidRemedy() string {
	if len(t.own) != 2 || t.loneScore == nil {
		return ""
	}
	prefix := "p_"
	if t.loneScore.isLogit() {
		prefix = "logit_"
	}
	class := humanize.Printable(t.own[1])
	return fmt.Sprintf(". If a column has the score of %s, set %s", class, t.wording.RenameRemedy("COLUMN", prefix+class))
}

// checkAnswers returns an error if the answers are not the model's classes. Once the command has named classes, such
// answers are only a poor model's failures.
func (t *tally) checkAnswers(answers map[string]spelling, classes map[string]string) error {
	var known, strayNumbers int
	unknown := map[string]bool{}
	for image, answer := range answers {
		if classes[image] != "" {
			known++
			continue
		}
		unknown[cmp.Or(answer.text, `""`)] = true
		if number, isNumber := summary.ClassNumber(answer.text); isNumber && number >= 0 {
			strayNumbers++
		}
	}
	if t.Known.HasClasses || known > strayNumbers {
		return nil
	}
	return fmt.Errorf("its predictions (%s) are not the names or the numbers of the classes (%s): write those, or name "+
		"the column that has them with %s", shown(lists.SortedKeys(unknown)), shown(t.own),
		t.wording.RenameRemedy("COLUMN", "prediction"))
}
