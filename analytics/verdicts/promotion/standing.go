package promotion

import (
	"cmp"
	"slices"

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

// AuditPrefix begins the names of an audit's label requests.
const AuditPrefix = "audit-"

// MeanPrecision is the metric of the detectors' results that a night computes itself.
const MeanPrecision = "map50"

// GuessDays is the number of days on which a model may be trained on a photograph's guessed class.
const GuessDays = 14

// Standing is the state of a loop after its entries.
type Standing struct {
	// Nights has all nights, in the order of their numbers.
	Nights []*api.Night
	// Promoted has the nights of the models to which a rollback can return, and last that of the champion.
	Promoted []*api.Night
	// Promotions has the night of each promotion and rollback, in order.
	Promotions []*api.Night
	// Refused has the nights of the refused models since the last one that passed.
	Refused []*api.Night
	// Hold is the action that holds the model in production, or nil. A rollback does so too.
	Hold *api.LoopEntry
	// HasRunOnPromotion is set once the command on_promotion has succeeded for the champion.
	HasRunOnPromotion bool
	// FailedDeployment is the last attempt to deploy the champion, if that has failed.
	FailedDeployment *api.LoopEntry
	// AwaitsDeployment is set from a remote action that has chosen the champion, until a command has tried to deploy that
	// model. IsPending is the same for any promotion or rollback.
	AwaitsDeployment, IsPending bool

	// deployed is the night whose deployment has last succeeded. A promotion that is not pending, as in a history of 0.8,
	// counts as deployed unless a failure follows. replaced is then the night before it. Otherwise the two are equal.
	deployed, replaced *api.Night
	// promotion is the entry that has chosen the champion.
	promotion *api.LoopEntry
	// rivals are the promoted nights since an action last chose a model. To do so accepts that model's losses.
	rivals []*api.Night
	// chosen has the nights whose models an action has put into production.
	chosen []*api.Night
	// fixed has the newest figure of each model on the fixed set. A night may measure an earlier model again.
	fixed map[string]*api.ModelFigure
	// waiting is the newest decided night, if its model waits for a person.
	waiting *api.Night
	// discarded has the decided nights that were run again. The project no longer has their models.
	discarded []*api.Night
	// records has the entries of all nights, including the discarded ones, in the order of the history.
	records []*api.LoopEntry
	// unknown is the last night's UnknownModel, unless a model has been promoted since.
	unknown string
}

// Replay returns the state after a loop's entries, to which it refers.
func Replay(entries []api.LoopEntry) *Standing {
	return replay(entries, func(*Standing, *api.LoopEntry) {})
}

// replay is like [Replay], and calls visit after each entry.
func replay(entries []api.LoopEntry, visit func(*Standing, *api.LoopEntry)) *Standing {
	replays := map[string]int{} // by day
	for _, e := range entries {
		if e.Night != nil {
			replays[e.Night.Day] = e.Night.Replays
		}
	}

	s := &Standing{fixed: map[string]*api.ModelFigure{}}
	for i := range entries {
		e := &entries[i]
		if e.Night != nil {
			s.records = append(s.records, e)
		}
		if e.Night != nil && e.Night.Replays != replays[e.Night.Day] {
			s.discarded = append(s.discarded, e.Night)
		} else {
			s.add(e)
		}
		visit(s, e)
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
			s.holdAfter(e)
		}
		s.rivals = nil
		s.chosen = append(s.chosen, night)
		s.promote(night, e)
	case api.LoopHold:
		s.Hold = e
	case api.LoopRelease:
		s.Hold = nil
	case api.LoopDeployed, api.LoopDeployFailed:
		s.addDelivery(e)
	}
}

// holdAfter holds production after a rollback. A person's earlier hold stays, unless both entries are a person's rollbacks.
func (s *Standing) holdAfter(rollback *api.LoopEntry) {
	if s.Hold == nil || (s.Hold.Action == api.LoopRollback && !rollback.IsAutomatic) {
		s.Hold = rollback
	}
}

func (s *Standing) promote(night *api.Night, by *api.LoopEntry) {
	s.expectDeployment(night, by)
	if night != s.Champion() {
		s.Promoted = append(s.Promoted, night)
	}
	s.Promotions = append(s.Promotions, night)
	s.rivals = append(s.rivals, night)
	s.promotion = by
	s.Refused = nil
	s.waiting = nil
	s.unknown = ""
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

// CheckReplay returns a conflict unless a decided night may be run again. Later entries must not depend on its model.
func (s *Standing) CheckReplay(n *api.Night) error {
	switch {
	case slices.Contains(s.Promotions, n):
		return loop.Conflict("", "the model of %s has been in production, so its night cannot be run again", n.Day)
	case n != s.Last():
		return loop.Conflict("", "only the last night can be run again, which is that of %s", s.Last().Day)
	}
	return nil
}

// NightOf returns the night that has decided on a model, or nil.
func (s *Standing) NightOf(model string) *api.Night {
	night, _ := lists.First(s.Nights, func(n *api.Night) bool { return IsDecided(n) && n.Model.Name == model })
	return night
}

// OriginOf is like [Standing.NightOf], but also finds a night that was run again, whose model cannot be promoted.
func (s *Standing) OriginOf(model string) *api.Night {
	night, _ := lists.First(s.discarded, func(n *api.Night) bool { return IsDecided(n) && n.Model.Name == model })
	return cmp.Or(s.NightOf(model), night)
}

// IsDiscarded reports whether a night was run again.
func (s *Standing) IsDiscarded(n *api.Night) bool { return slices.Contains(s.discarded, n) }

// Champion returns the night of the model that was last promoted or restored, or nil. New models are compared with it. It
// is in production only once it is [Standing.Deployed].
func (s *Standing) Champion() *api.Night { return last(s.Promoted) }

// Predecessor returns the night of the model that a rollback would restore, or nil.
func (s *Standing) Predecessor() *api.Night { return last(s.Promoted[:max(0, len(s.Promoted)-1)]) }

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

// Camera returns the name of the dataset of the loop's photographs, or "".
func (s *Standing) Camera() string {
	for _, n := range slices.Backward(s.Nights) {
		if n.Photographs != nil && n.Photographs.Dataset != "" {
			return humanize.Unversioned(n.Photographs.Dataset)
		}
	}
	return ""
}

// LastChange returns the last night on which the photographs have changed, or nil.
func (s *Standing) LastChange() *api.Night {
	return last(lists.Filter(s.Nights, func(n *api.Night) bool { return n.Photographs != nil && n.Photographs.Changed }))
}

// FixedFigure returns the result of a night's model on the fixed set of that night, or nil.
func FixedFigure(n *api.Night) *api.ModelFigure {
	return lists.Find(n.Figures, func(f *api.ModelFigure) bool { return !f.Random && f.Model == n.Model.Name })
}

// FixedFigure returns the newest result of a night's model on the fixed set, or nil.
func (s *Standing) FixedFigure(n *api.Night) *api.ModelFigure {
	return cmp.Or(s.fixed[n.Model.Name], FixedFigure(n))
}

// RecentFigure returns production's figure on all recent photographs as a night has measured it, or nil. The stored nights
// of 0.7 have figures on any number of random labels, and for models outside production.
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
