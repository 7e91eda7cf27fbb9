package promotion

import (
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// MinRandomLabels is the number of random labels from which they give a model's figure.
const MinRandomLabels = 30

// Standing is the state of a loop after its entries.
type Standing struct {
	// Nights has all nights, in the order of their numbers.
	Nights []*api.Night
	// Promoted has the nights of the models to which a rollback can return, and last that of the model in production.
	Promoted []*api.Night
	// Promotions has the night of each promotion and rollback, in order.
	Promotions []*api.Night
	// Hold is the action that holds the model in production, or nil.
	Hold *api.LoopEntry
	// Deployed is the last model for which the command on_promotion has succeeded.
	Deployed string

	// promotion is the entry that has put the model into production.
	promotion *api.LoopEntry
	// rivals are the promoted nights since a person last chose a model. To do so accepts that model's losses.
	rivals []*api.Night
	// refusals counts the refused models since the last one that passed.
	refusals int
	// waiting is the newest decided night, if its model waits for a person.
	waiting       *api.Night
	isUndelivered bool
}

// Replay returns the state after a loop's entries, to which it refers.
func Replay(entries []api.LoopEntry) *Standing {
	s := &Standing{}
	for i := range entries {
		s.add(&entries[i])
	}
	lists.SortBy(s.Nights, func(n *api.Night) int { return n.Number })
	return s
}

func (s *Standing) add(e *api.LoopEntry) {
	if e.Night == nil {
		s.addAction(e)
		return
	}

	s.Nights = append(s.Nights, e.Night)
	switch e.Night.State {
	case api.NightPromoted:
		s.promote(e.Night, e)
	case api.NightRefused:
		s.refusals++
	case api.NightWaiting:
		s.refusals = 0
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
		if e.Action == api.LoopRollback && len(s.Promoted) > 0 {
			s.Promoted = s.Promoted[:len(s.Promoted)-1]
		}
		s.rivals = nil
		s.promote(night, e)
	case api.LoopHold:
		s.Hold = e
	case api.LoopRelease:
		s.Hold = nil
	case api.LoopDeployed:
		s.Deployed = e.Model
		s.isUndelivered = false
	case api.LoopDeployFailed:
		s.Deployed = "" // the command may have replaced a part of the earlier model
		s.isUndelivered = true
	}
}

func (s *Standing) promote(night *api.Night, by *api.LoopEntry) {
	if night != s.Production() {
		s.Promoted = append(s.Promoted, night)
	}
	s.Promotions = append(s.Promotions, night)
	s.rivals = append(s.rivals, night)
	s.promotion = by
	s.refusals = 0
	s.waiting = nil
	s.isUndelivered = false
}

// IsDecided reports whether a night has decided on its model.
func IsDecided(n *api.Night) bool { return n.State != api.NightRunning && n.State != api.NightFailed }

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

// LastChange returns the last night on which the photographs have changed, or nil.
func (s *Standing) LastChange() *api.Night {
	return last(lists.Filter(s.Nights, func(n *api.Night) bool { return n.Photographs != nil && n.Photographs.Changed }))
}

// FixedFigure returns the result of a night's model on the fixed set, or nil.
func FixedFigure(n *api.Night) *api.ModelFigure {
	return lists.Find(n.Figures, func(f *api.ModelFigure) bool { return !f.Random })
}

// randomFigure returns a model's result on a night's random labels, or nil unless there were enough.
func randomFigure(n *api.Night, model string) *api.ModelFigure {
	return lists.Find(n.Figures, func(f *api.ModelFigure) bool {
		return f.Random && f.Model == model && f.Examples >= MinRandomLabels
	})
}

// Best returns the promoted night with the best figure on the set of a new figure, or nil.
func (s *Standing) Best(figure *api.ModelFigure) (best *api.Night) {
	score := func(n *api.Night) float64 {
		if figure.LowerIsBetter {
			return -FixedFigure(n).Value
		}
		return FixedFigure(n).Value
	}
	for _, n := range s.rivals {
		own := FixedFigure(n)
		isComparable := own != nil && own.EvalSet == figure.EvalSet && own.Metric == figure.Metric
		if isComparable && (best == nil || score(n) >= score(best)) {
			best = n
		}
	}
	return best
}

// Decide sets the state and the reason of a night that has its comparisons. undecided says why the comparison with the
// model in production allows no decision, or is "".
func (s *Standing) Decide(n *api.Night, undecided string, needsApproval bool) {
	loss := lists.Find(n.Comparisons, func(c *api.NightComparison) bool { return len(c.Worse) > 0 })
	passed := "it is the first model"
	if production := s.Production(); production != nil {
		passed = "it is not significantly worse than " + production.Model.Name
	}

	n.State = api.NightWaiting
	switch {
	case loss != nil:
		n.State = api.NightRefused
		n.Reason = s.describeLoss(loss, FixedFigure(n))
	case undecided != "":
		n.Reason = "it cannot be compared with the model in production: " + undecided
	case s.Hold != nil:
		n.Reason = passed + ", but production is held"
	case needsApproval:
		n.Reason = passed + ", and needs approval"
	default:
		n.State = api.NightPromoted
		n.Reason = passed
	}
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
