package promotion

import (
	"slices"

	"hone/api"
	"hone/internal/lists"
)

// The files of the last keptNights nights stay, and so do the last keptModels promoted models. Some models stay for good.
const (
	keptNights = 7
	keptModels = 7
)

// Retention lists the nights whose files a project keeps.
type Retention struct {
	// Recent nights keep their logs, WithResults their folder {results}, and WithCopies a copy of their model.
	Recent, WithResults, WithCopies []*api.Night
}

// Retention returns the nights whose files a project keeps.
func (s *Standing) Retention() Retention {
	recent := lastOf(s.Nights, keptNights)
	return Retention{
		Recent:      recent,
		WithResults: slices.Concat(recent, lastOf(s.Promoted, 2)), // a model may name other files of its {results} by their paths
		WithCopies:  slices.Concat(lastOf(s.Promoted, keptModels), lastOf(s.Promotions, keptModels), s.Lasting()),
	}
}

// HasModel reports whether a project still has a night's model.
func (r *Retention) HasModel(n *api.Night) bool {
	return IsDecided(n) && (slices.Contains(r.WithResults, n) || slices.Contains(r.WithCopies, n))
}

func lastOf(nights []*api.Night, n int) []*api.Night { return nights[max(0, len(nights)-n):] }

// Lasting returns the nights whose models are kept however old they are: those that an action has chosen, the one that
// waits for a person, one that stays in production after a failed deployment, the last night's challengers, and for each
// edition of the fixed set the best of all, the best promoted one, and [Standing.Best].
func (s *Standing) Lasting() []*api.Night {
	type edition struct{ evalSet, metric string }
	editions := map[edition]*api.ModelFigure{}
	for _, figure := range s.fixed {
		editions[edition{figure.EvalSet, figure.Metric}] = figure
	}

	decided := lists.Filter(s.Nights, IsDecided)
	lasting := append(slices.Clone(s.chosen), s.waiting)
	if s.Undeployed() != nil { // it may be older than the last promoted models
		lasting = append(lasting, s.Deployed())
	}
	if newest := last(decided); newest != nil {
		lasting = append(lasting, lists.Map(newest.Challengers, func(c api.Challenger) *api.Night { return s.NightOf(c.Model) })...)
	}
	for _, figure := range editions {
		lasting = append(lasting, s.bestOf(decided, figure), s.bestOf(s.Promotions, figure), s.Best(figure))
	}
	return lists.Filter(decided, func(n *api.Night) bool { return slices.Contains(lasting, n) })
}
