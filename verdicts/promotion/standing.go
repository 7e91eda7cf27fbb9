package promotion

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Production's figure needs MinAnswers answers for the photographs of the last FigureDays days. The newest of those
// photographs may be MaxAnswerAge days old. A detector's figures and comparisons need only MinPhotographs.
const (
	MinAnswers     = 20
	MinPhotographs = 10
	FigureDays     = 21
	MaxAnswerAge   = 14
)

// AnswersSet is the name under which the history has the results on answers. The server has no outcomes for it (C40).
const AnswersSet = "answers"

// MeanPrecision is the metric of the detectors' results that a night computes itself.
const MeanPrecision = "map50"

// GuessDays is the number of days on which a model may be trained on a photograph's guessed class.
const GuessDays = 14

// Standing is the state of a loop after its entries.
type Standing struct {
	// Nights has all nights, in the order of their numbers.
	Nights []*api.Night
	// Promoted has the nights of the models to which a rollback can return, and last that of the model in production.
	Promoted []*api.Night
	// Promotions has the night of each promotion and rollback, in order.
	Promotions []*api.Night
	// Refused has the nights of the refused models since the last one that passed.
	Refused []*api.Night
	// Hold is the action that holds the model in production, or nil. A rollback does so too.
	Hold *api.LoopEntry
	// Deployed is the model in production once the command on_promotion has succeeded for it, and otherwise "".
	Deployed string
	// FailedDeployment is the last attempt to deploy the model in production, if that has failed.
	FailedDeployment *api.LoopEntry

	// promotion is the entry that has put the model into production.
	promotion *api.LoopEntry
	// rivals are the promoted nights since an action last chose a model. To do so accepts that model's losses.
	rivals []*api.Night
	// chosen has the nights whose models an action has put into production.
	chosen []*api.Night
	// fixed has the newest figure of each model on the fixed set. A night may measure an earlier model again.
	fixed map[string]*api.ModelFigure
	// waiting is the newest decided night, if its model waits for a person.
	waiting *api.Night
	// unknown is the last night's UnknownModel, unless a model has been promoted since.
	unknown string
}

// Replay returns the state after a loop's entries, to which it refers.
func Replay(entries []api.LoopEntry) *Standing {
	s := newStanding()
	for _, e := range current(entries) {
		s.add(e)
	}
	lists.SortBy(s.Nights, func(n *api.Night) int { return n.Number })
	return s
}

// current returns the entries without the nights that were played again.
func current(entries []api.LoopEntry) (kept []*api.LoopEntry) {
	replays := map[string]int{} // by day
	for _, e := range entries {
		if e.Night != nil {
			replays[e.Night.Day] = e.Night.Replays
		}
	}
	for i, e := range entries {
		if e.Night == nil || e.Night.Replays == replays[e.Night.Day] {
			kept = append(kept, &entries[i])
		}
	}
	return kept
}

func newStanding() *Standing { return &Standing{fixed: map[string]*api.ModelFigure{}} }

func (s *Standing) add(e *api.LoopEntry) {
	if e.Night == nil {
		s.addAction(e)
		return
	}

	s.Nights = append(s.Nights, e.Night)
	s.unknown = e.Night.UnknownModel
	for i := range e.Night.Figures {
		if figure := &e.Night.Figures[i]; !figure.Random {
			s.fixed[figure.Model] = figure
		}
	}

	switch e.Night.State {
	case api.NightPromoted:
		s.Hold = nil // a stored history may have promotions after a rollback that nobody has released
		s.promote(e.Night, e)
	case api.NightRefused:
		s.Refused = append(s.Refused, e.Night)
	case api.NightWaiting:
		s.Refused = nil
		s.waiting = e.Night
	}
}

func (s *Standing) addAction(e *api.LoopEntry) {
	switch e.Action {
	case api.LoopPromote, api.LoopRollback:
		night := s.NightOf(e.Model)
		if night == nil {
			return
		}
		if s.IsOnProbation() {
			s.Hold = nil
		}
		if e.Action == api.LoopRollback && len(s.Promoted) > 0 {
			s.Promoted = s.Promoted[:len(s.Promoted)-1]
		}
		if e.Action == api.LoopRollback { // the next model may have the same fault
			s.Hold = cmp.Or(s.Hold, e)
		}
		s.rivals = nil
		s.chosen = append(s.chosen, night)
		s.promote(night, e)
	case api.LoopHold:
		s.Hold = e
	case api.LoopRelease:
		s.Hold = nil
	case api.LoopDeployed:
		s.Deployed = e.Model
		s.FailedDeployment = nil
	case api.LoopDeployFailed:
		s.Deployed = "" // the command may have replaced a part of the earlier model
		s.FailedDeployment = e
	}
}

func (s *Standing) promote(night *api.Night, by *api.LoopEntry) {
	if night != s.Production() {
		s.Promoted = append(s.Promoted, night)
	}
	if s.Deployed != night.Model.Name { // a command may be killed while on_promotion replaces the earlier model
		s.Deployed = ""
	}
	s.Promotions = append(s.Promotions, night)
	s.rivals = append(s.rivals, night)
	s.promotion = by
	s.Refused = nil
	s.waiting = nil
	s.unknown = ""
	s.FailedDeployment = nil
}

// IsOnProbation reports whether the loop's own rollback holds production. The fixed set has missed a fault, so only new answers
// or a person can promote a model.
func (s *Standing) IsOnProbation() bool { return s.Hold != nil && s.Hold.IsAutomatic }

// IsDecided reports whether a night has decided on its model.
func IsDecided(n *api.Night) bool { return n.State != api.NightRunning && n.State != api.NightFailed }

// NightOn returns the night of a day, or nil.
func (s *Standing) NightOn(day string) *api.Night {
	night, _ := lists.First(s.Nights, func(n *api.Night) bool { return n.Day == day })
	return night
}

// CheckReplay returns a conflict unless a decided night may be played again. Later entries must not depend on its model.
func (s *Standing) CheckReplay(n *api.Night) error {
	switch {
	case slices.Contains(s.Promotions, n):
		return loop.Conflict("", "the model of %s has been in production, so its night cannot be played again", n.Day)
	case n != s.Last():
		return loop.Conflict("", "only the last night can be played again, which is that of %s", s.Last().Day)
	}
	return nil
}

// NightOf returns the night that has decided on a model, or nil.
func (s *Standing) NightOf(model string) *api.Night {
	night, _ := lists.First(s.Nights, func(n *api.Night) bool { return IsDecided(n) && n.Model.Name == model })
	return night
}

// Production returns the night of the model in production, or nil.
func (s *Standing) Production() *api.Night { return last(s.Promoted) }

// Last returns the newest night, or nil.
func (s *Standing) Last() *api.Night { return last(s.Nights) }

func last(nights []*api.Night) *api.Night {
	if len(nights) == 0 {
		return nil
	}
	return nights[len(nights)-1]
}

// LastDecided returns the newest night that has decided on its model, or nil.
func (s *Standing) LastDecided() *api.Night { return last(lists.Filter(s.Nights, IsDecided)) }

// Unchosen returns the nights of the models that have been in production since an action last chose one, which is the
// first. The last is in production.
func (s *Standing) Unchosen() []*api.Night { return slices.Clip(s.rivals) }

// LastChange returns the last night on which the photographs have changed, or nil.
func (s *Standing) LastChange() *api.Night {
	return last(lists.Filter(s.Nights, func(n *api.Night) bool { return n.Photographs != nil && n.Photographs.Changed }))
}

// FixedFigure returns the result of a night's model on the fixed set of that night, or nil.
func FixedFigure(n *api.Night) *api.ModelFigure {
	return lists.Find(n.Figures, func(f *api.ModelFigure) bool { return !f.Random && f.Model == n.Model.Name })
}

// FixedFigure returns the newest result of a night's model on the fixed set, or nil.
func (s *Standing) FixedFigure(n *api.Night) *api.ModelFigure { return s.fixed[n.Model.Name] }

// RecentFigure returns production's figure on recent photographs as a night has measured it, or nil. The stored nights of
// 0.7 have figures on any number of random labels, and for models outside production.
func RecentFigure(n *api.Night) *api.ModelFigure {
	return lists.Find(n.Figures, func(f *api.ModelFigure) bool {
		return f.Random && (f.EvalSet == AnswersSet || f.Examples >= MinAnswers)
	})
}

// Best returns the promoted night with the best figure on the set of a new figure, or nil.
func (s *Standing) Best(figure *api.ModelFigure) *api.Night { return s.bestOf(s.rivals, figure) }

func (s *Standing) bestOf(nights []*api.Night, figure *api.ModelFigure) (best *api.Night) {
	score := func(n *api.Night) float64 {
		if figure.LowerIsBetter {
			return -s.FixedFigure(n).Value
		}
		return s.FixedFigure(n).Value
	}
	for _, n := range nights {
		own := s.FixedFigure(n)
		isComparable := own != nil && own.EvalSet == figure.EvalSet && own.Metric == figure.Metric
		if isComparable && (best == nil || score(n) >= score(best)) {
			best = n
		}
	}
	return best
}

// Lasting returns the nights whose models are kept however old they are: those that an action has chosen, the one that
// waits for a person, the last night's challengers, and for each edition of the fixed set the best of all, the best
// promoted one, and [Standing.Best].
func (s *Standing) Lasting() []*api.Night {
	type edition struct{ evalSet, metric string }
	editions := map[edition]*api.ModelFigure{}
	for _, figure := range s.fixed {
		editions[edition{figure.EvalSet, figure.Metric}] = figure
	}

	decided := lists.Filter(s.Nights, IsDecided)
	lasting := append(slices.Clone(s.chosen), s.waiting)
	if newest := last(decided); newest != nil {
		lasting = append(lasting, lists.Map(newest.Challengers, func(c api.Challenger) *api.Night { return s.NightOf(c.Model) })...)
	}
	for _, figure := range editions {
		lasting = append(lasting, s.bestOf(decided, figure), s.bestOf(s.Promotions, figure), s.Best(figure))
	}
	return lists.Filter(decided, func(n *api.Night) bool { return slices.Contains(lasting, n) })
}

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
	loss := refusingLoss(n)
	passed := "it is the first model"
	if production := s.Production(); production != nil {
		passed = "it is not significantly worse than " + production.Model.Name
	}
	if c.Unseen != nil {
		passed += fmt.Sprintf(" (on %s, %s)", humanize.Count(c.Unseen.Examples, "photograph"), describeUnseen(c.Unseen))
	}
	isStale := func(c api.NightComparison) bool { return c.IsTolerated && c.Against == s.Production().Model.Name }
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
	case s.Production() == nil && mayBeGuessing(fixed, c.Classes):
		n.Reason = passed + ", but is not significantly better than guessing"
	case s.IsOnProbation():
		n.State = api.NightRefused
		n.Reason = "the models after " + s.Production().Model.Name + " were worse on new answers, and none has shown since that it is sound"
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

// refusingLoss returns the first comparison that refuses a night's model, or nil.
func refusingLoss(n *api.Night) *api.NightComparison {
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
	if c.Against != s.Production().Model.Name {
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
