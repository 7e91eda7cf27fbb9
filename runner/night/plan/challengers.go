package plan

import (
	"fmt"
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
)

// This file compares production with two challengers, on answers that none of them has trained on: a predecessor, which
// finds a model that has passed wrongly, and a refused model, which finds a wrong refusal.
//
// Production changes almost every night, and one night's answers prove little. So a challenger stays while it leads, and is
// compared with whichever model was in production on each day.

const (
	// A challenger is replaced once it does not lead on trialAnswers answers, and after recentDays.
	trialAnswers = 12
	// After the loop's own rollback, a refused model only has to be no worse on probationAnswers answers.
	probationAnswers = 24
)

// Role is a kind of challenger.
type Role struct {
	// PredictionOf returns the field that has the challenger's prediction.
	PredictionOf func(*Photograph) *Prediction
	// action puts the challenger into production, if it leads by minLead with a p-value of at most alpha.
	action         string
	alpha, minLead float64
}

// Roles has the predecessor and the refused model. A predecessor is tested on every night, and so needs stronger
// evidence.
var Roles = []Role{
	{
		PredictionOf: func(p *Photograph) *Prediction { return &p.Predecessor },
		action:       api.LoopRollback,
		alpha:        0.005,
		minLead:      0.15,
	},
	{
		PredictionOf: func(p *Photograph) *Prediction { return &p.Refused },
		action:       api.LoopPromote,
		alpha:        0.025,
		minLead:      0.05,
	},
}

// candidates returns the nights whose models may have a role, the newest last.
func (h *History) candidates(role Role) []*api.Night {
	if role.action == api.LoopPromote {
		return slices.Clip(h.Standing.Refused)
	}
	promoted := h.Standing.Unchosen()
	return promoted[:max(0, len(promoted)-1)]
}

// trial is the evidence on the model that has last had a role.
type trial struct {
	// night is nil if that model is no longer a candidate.
	night    *api.Night
	firstDay string
	lead     *api.Lead
	p        float64
}

func (h *History) trialOf(s *Settings, role Role, day string, log Log) (t trial) {
	predictionOf := func(p *Photograph) Prediction { return *role.PredictionOf(p) }
	predicted := lists.Filter(log, func(p *Photograph) bool { return p.Day < day && predictionOf(p).Model != "" })
	if len(predicted) == 0 {
		return t
	}

	model := predictionOf(predicted[len(predicted)-1]).Model
	first, _ := lists.First(predicted, func(p *Photograph) bool { return predictionOf(p).Model == model })
	t.night, _ = lists.First(h.candidates(role), func(n *api.Night) bool { return n.Model.Name == model })
	t.firstDay = first.Day
	t.lead, t.p = s.Task.lead(log, model, predictionOf)
	return t
}

// Challenger returns the night of the model that has a role tonight, or nil, and that model's lead so far. Tonight's night
// has its decision.
func (h *History) Challenger(s *Settings, role Role, tonight *api.Night, log Log) (*api.Night, *api.Lead) {
	candidates := h.candidates(role)
	if role.action == api.LoopPromote && tonight.State != api.NightRefused {
		return nil, nil
	}
	mayHaveSeenTonight := tonight.Model.Guesses > 0 || tonight.Replays > 0
	if role.action == api.LoopPromote && !mayHaveSeenTonight {
		candidates = append(candidates, tonight)
	}

	t := h.trialOf(s, role, tonight.Day, log)
	hasFailed := t.lead != nil && t.lead.Answers >= trialAnswers && t.lead.Value <= 0
	if h.Standing.IsOnProbation() { // a tie is enough then
		hasFailed = hasFailed && t.lead.Value < 0
	}
	switch {
	case t.night != nil && !hasFailed && t.firstDay > promotion.DaysBefore(tonight.Day, recentDays):
		return t.night, t.lead
	case len(candidates) == 0:
		return nil, nil
	}
	return candidates[len(candidates)-1], nil
}

// Correction returns the action that puts a challenger into production, if the answers show that it is better. It returns
// nil while a person controls production.
func (h *History) Correction(s *Settings, day string, log Log) (*api.LoopEntry, *api.Night) {
	if (h.Standing.Hold != nil && !h.Standing.IsOnProbation()) || s.NeedsApproval {
		return nil, nil
	}
	for _, role := range Roles {
		t := h.trialOf(s, role, day, log)
		if t.night == nil || t.lead == nil {
			continue
		}
		isBetter := t.p <= role.alpha && t.lead.Value >= role.minLead
		hasRecovered := h.Standing.IsOnProbation() && t.lead.Answers >= probationAnswers && t.lead.Value >= 0
		if !isBetter && !hasRecovered {
			continue
		}
		entry := &api.LoopEntry{Action: role.action, Model: t.night.Model.Name, IsAutomatic: true}
		entry.Author = Author
		entry.Reason = fmt.Sprintf("it led production by %.0f points on %d new answers, for the photographs since %s",
			100*t.lead.Value, t.lead.Answers, t.firstDay)
		return entry, t.night
	}
	return nil, nil
}
