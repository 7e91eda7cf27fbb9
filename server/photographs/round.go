package photographs

import (
	"math"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A round lists the maxMoves levels whose drawing probabilities moved most, if they moved by more than minMove.
const (
	maxMoves = 12
	minMove  = 0.01
)

// Add says which photographs have steered a round, and how its tilt differs from the previous round's. The round need
// not have opened, and its budget may be nil.
func Add(out *api.Decision, s *state.State, current *loop.Space, round *loop.Round, budget *space.Budget) {
	if budget == nil {
		return
	}

	for _, p := range budget.Photographs {
		if len(p.Used) == 0 {
			continue
		}

		followed := api.FollowedPhotographs{Dataset: p.Dataset, Versions: p.Used, Images: p.Images, Objects: p.Objects}
		if problem := outsideCamera(s, current, budget); problem.Summary != "" && !p.Objects {
			followed.Advice = "The campaign " + problem.Summary + ": " + problem.Command
		}
		out.Photographs = append(out.Photographs, followed)
	}

	if len(out.Photographs) == 0 {
		return
	}
	if previous := s.Previous(round.Campaign, round.Number-1, current.Version); previous != nil {
		out.TiltMoved = tiltMoves(current, round.Base, previous.Tilt, round.Tilt)
	}
}

// tiltMoves applies two tilts to one base, and returns the levels that differ most, the largest rise first.
func tiltMoves(s *loop.Space, base []space.Marginal, before, after *space.Tilt) []api.TargetMove {
	from := tiltedLevels(s, base, before)
	to := tiltedLevels(s, base, after)

	var moves []api.TargetMove
	for f := range s.Factors {
		for l, level := range s.Factors[f].Levels {
			earlier, wasTilted := from[space.Predicate{Factor: f, Level: l}]
			later, isTilted := to[space.Predicate{Factor: f, Level: l}]

			// A level that only one of the tilts has keeps its untilted probability in the other.
			move := api.TargetMove{Factor: s.Factors[f].Name, Level: level.Name, From: earlier.To, To: later.To}
			if !wasTilted {
				move.From = later.From
			}
			if !isTilted {
				move.To = earlier.From
			}
			if math.Abs(move.To-move.From) > minMove {
				moves = append(moves, move)
			}
		}
	}

	lists.SortByDescending(moves, func(m api.TargetMove) float64 { return math.Abs(m.To - m.From) })
	moves = lists.Head(moves, maxMoves)
	lists.SortByDescending(moves, func(m api.TargetMove) float64 { return m.To - m.From })
	return moves
}

// tiltedLevels returns the probabilities of the tilted levels in the whole base. The tilt may be nil.
func tiltedLevels(s *loop.Space, base []space.Marginal, tilt *space.Tilt) map[space.Predicate]space.TiltedLevel {
	levels := map[space.Predicate]space.TiltedLevel{}
	if tilt == nil {
		return levels
	}

	for _, l := range tilt.Levels(s, base) {
		if l.Stratum < 0 {
			levels[space.Predicate{Factor: l.Factor, Level: l.Level}] = l
		}
	}
	return levels
}
