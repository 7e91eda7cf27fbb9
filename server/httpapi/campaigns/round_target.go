package campaigns

import (
	"math"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
	"hone/loop/spacechange"
	"hone/server/httpapi/route"
)

// minTargetMove is the change of a target share above which a round reports it.
const minTargetMove = 0.005

// addTarget says which observations a round's target follows, and how it differs from the previous round's. The round
// need not have opened.
func addTarget(out *api.Decision, s *state.State, current *loop.Space, round *loop.Round, budget *space.Budget) {
	adviseAdoption(out.Advice, s, budget)
	recent := decide.FollowedObservations(round, budget)
	if recent != nil {
		out.Followed = followedTarget(current, round, recent)
	}

	last, ok := s.Round(round.Campaign, round.Number-1)
	if !ok {
		return
	}
	previous := &last.Decided.Round
	hasFollowed := recent != nil || decide.FollowedObservations(previous, last.Decided.Budget) != nil
	if hasFollowed || previous.SpaceVersion != round.SpaceVersion {
		out.Moved = targetMoves(s.TranslationOf(last.Decided, current.Version), previous, round)
	}
	before, ok := s.Space(current.Name, previous.SpaceVersion)
	if ok && before.Space != current && !before.Space.SameButDependence(current) {
		out.SpaceChanges = spacechange.Between(before.Space, current)
	}
}

// adviseAdoption says how the campaign itself gets an edited space. The rounds of earlier releases keep the advice that
// those gave, which is to create a new campaign.
func adviseAdoption(advice *api.Advice, s *state.State, budget *space.Budget) {
	const firstWithAdoption = 4 // the revision of version 0.6
	if advice == nil || budget == nil || budget.Revision < firstWithAdoption {
		return
	}

	adoption := "and create a new campaign, or move a running one with hone campaign space."
	if c, exists := s.CampaignSpec(budget.Campaign); exists && c.FollowDeployment {
		adoption = "and the campaign adopts it in its next round."
	}
	const newCampaign = "and create a new campaign: a campaign keeps the levels that it started with."
	advice.Apply = strings.Replace(advice.Apply, newCampaign, adoption, 1)
}

func followedTarget(s *loop.Space, round *loop.Round, recent *space.RecentObservations) *api.FollowedTarget {
	out := &api.FollowedTarget{From: route.RFC3339(recent.From), Until: route.RFC3339(recent.Until)}
	declared, declaredErr := space.LevelShares(s, space.TargetMarginals(s))
	target, targetErr := space.LevelShares(s, round.Target)
	if declaredErr != nil || targetErr != nil { // the constraints couple too many factors
		return out
	}

	for f, counts := range recent.Counts {
		total := lists.Sum(counts)
		for l, count := range counts {
			out.Levels = append(out.Levels, api.FollowedLevel{
				Factor:   s.Factors[f].Name,
				Level:    s.Factors[f].Levels[l].Name,
				Declared: declared[f][l],
				Observed: count / total,
				Target:   target[f][l],
			})
		}
	}
	return out
}

// targetMoves compares the targets of two rounds, in the factors that both have. An added level moves from 0.
func targetMoves(t *space.Translation, previous, round *loop.Round) (moves []api.TargetMove) {
	current := t.To
	earlier, earlierErr := space.LevelShares(t.From, previous.Target)
	to, toErr := space.LevelShares(current, round.Target)
	if earlierErr != nil || toErr != nil {
		return nil
	}

	from := make([][]float64, len(to))
	for factor := range earlier {
		for level, share := range earlier[factor] {
			f := t.Factor(factor)
			l := t.Level(factor, level)
			if l < 0 {
				continue
			}
			if from[f] == nil {
				from[f] = make([]float64, len(to[f]))
			}
			from[f][l] += share
		}
	}

	for f := range from {
		for l := range from[f] {
			if math.Abs(to[f][l]-from[f][l]) > minTargetMove {
				moves = append(moves, api.TargetMove{
					Factor: current.Factors[f].Name,
					Level:  current.Factors[f].Levels[l].Name,
					From:   from[f][l],
					To:     to[f][l],
				})
			}
		}
	}
	return moves
}

// asObserved returns the space with the target that a budget's observations give it. Outcomes from deployment were
// drawn from that target, and not from the declared one.
func asObserved(s *loop.Space, budget *space.Budget) *loop.Space {
	if budget.Observed == nil || s.Approve == space.ApproveRequired {
		return s
	}
	if followed, _, err := space.Following(s, budget.Observed); err == nil {
		return followed
	}
	return s
}
