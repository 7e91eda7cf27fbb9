package promotion

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Conditions are the facts of a decision that a night does not record.
type Conditions struct {
	// Doubt says why the night's figures and comparisons cannot promote its model, or is "".
	Doubt string
	// Vanished says which class the model no longer predicts on the recent photographs, or is "".
	Vanished string
	// Unseen, if set, is the comparison with production whose possible loss the reason states.
	Unseen *api.NightComparison
	// Classes is the number of classes that a classifier was trained on, or 0.
	Classes       int
	NeedsApproval bool
}

// isHeld ends the reason of a model that has passed during a hold.
const isHeld = ", but production is held"

// Decide sets the state and the reason of a night that has its figures and comparisons.
func (s *Standing) Decide(n *api.Night, c Conditions) {
	fixed := FixedFigure(n)
	loss := RefusingLoss(n)
	passed := "it is the first model"
	if production := s.Champion(); production != nil {
		passed = "it is not significantly worse than " + production.Model.Name
	}
	if c.Unseen != nil {
		passed += fmt.Sprintf(" (on %s, %s)", humanize.Count(c.Unseen.Examples, "photograph"), describeUnseen(c.Unseen))
	}
	isStale := func(c api.NightComparison) bool { return c.IsTolerated && c.Against == s.Champion().Model.Name }
	if c, found := lists.First(n.Comparisons, isStale); found {
		passed = fmt.Sprintf("its loss on the fixed set is moderate (%s instead of %s), and that set no longer resembles the photographs",
			Format(c.Metric, c.New), Format(c.Metric, c.Old))
	}

	n.State = api.NightWaiting
	switch {
	case loss != nil:
		n.State = api.NightRefused
		n.Reason = s.describeLoss(loss, fixed)
	case c.Vanished != "":
		n.State = api.NightRefused
		n.Reason = c.Vanished
	case c.Doubt != "":
		n.Reason = c.Doubt
	case fixed == nil:
		n.Reason = "it has no figure on the fixed set"
	case s.Champion() == nil && mayBeGuessing(fixed, c.Classes):
		n.Reason = passed + ", but is not significantly better than guessing"
	case s.IsOnProbation():
		n.State = api.NightRefused
		n.Reason = "the models after " + s.Champion().Model.Name + " were worse on new answers, and none has shown since that it is sound"
	case s.Hold != nil:
		n.Reason = passed + isHeld
	case c.NeedsApproval:
		n.Reason = passed + ", and needs approval"
	default:
		n.State = api.NightPromoted
		n.Reason = passed
	}
}

func describeUnseen(c *api.NightComparison) string {
	if c.PossibleLoss == 0 {
		return "a loss is unlikely"
	}
	points := humanize.Count(int(math.Ceil(100*c.PossibleLoss)), "point")
	return fmt.Sprintf("a loss of up to %s of %s could have gone unseen", points, c.Metric)
}

// RefusingLoss returns the first comparison that refuses a night's model, or nil.
func RefusingLoss(n *api.Night) *api.NightComparison {
	return lists.Find(n.Comparisons, func(c *api.NightComparison) bool { return len(c.Worse) > 0 && !c.IsTolerated })
}

// mayBeGuessing reports whether a figure is that of a model that has learned nothing, such as a detector that finds
// no object.
func mayBeGuessing(figure *api.ModelFigure, classes int) bool {
	if figure.Interval != nil && classes > 1 {
		return figure.Interval[0] <= 1/float64(classes)
	}
	return figure.Value == 0 && !figure.LowerIsBetter
}

// Everything is the slice of all examples.
const Everything = "everything"

// describeLoss explains a refusal. fixed is the refused model's figure on the fixed set, or nil.
func (s *Standing) describeLoss(c *api.NightComparison, fixed *api.ModelFigure) string {
	rival := c.Against
	if c.Against != s.Champion().Model.Name {
		rival += ", the best earlier model,"
	}

	set := "set"
	if fixed != nil && humanize.Unversioned(fixed.EvalSet) == humanize.Unversioned(c.EvalSet) {
		set = "fixed set"
	}

	text := fmt.Sprintf("it is worse than %s on the %s %s", rival, set, c.EvalSet)
	if c.EvalSet == AnswersSet {
		text = "it is worse than production on " + humanize.Count(c.Examples, "recent answer")
	}
	if !slices.Contains(c.Worse, Everything) {
		return text + " in " + strings.Join(c.Worse, ", ") + humanize.Optional(": %s", c.WorstSlice)
	}
	return fmt.Sprintf("%s: %s instead of %s%s%s", text, Format(c.Metric, c.New), Format(c.Metric, c.Old),
		humanize.Optional(" by %s", c.Metric), humanize.Optional(", and %s", c.WorstSlice))
}

// Format returns an accuracy, or the value of a metric, as text.
func Format(metric string, value float64) string {
	if metric == "" {
		return fmt.Sprintf("%.1f%%", 100*value)
	}
	return fmt.Sprintf("%.4g", value+0) // the sum is never -0
}
