package experiments

import (
	"context"
	"embed"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/decide"
)

// This file says which signals steered which rounds of an arm. It reads them from the stored decisions.

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// history is one seed's campaign with its decisions.
type history struct {
	campaign loop.Campaign
	rounds   []*loop.Round
	// isUntilted says that its policy has a tilt_strength of 0.
	isUntilted bool
	// disabled has the signals that would apply to its last round under the default policy, but not under its own.
	disabled []*decide.Signal
}

func readHistory(s *state.State, campaign string) (h history) {
	c, ok := s.Campaign(campaign)
	if !ok {
		return h
	}

	h.campaign = *c.Campaign
	h.rounds = lists.Map(s.Rounds(campaign), func(r state.Round) *loop.Round { return &r.Decided.Round })
	stored, hasPolicy := s.Policy(c.Campaign.Policy, c.PolicyVersion)
	last, hasRound := s.Round(campaign, c.Round)
	if !hasPolicy || !hasRound {
		return h
	}

	policy := stored.Policy
	defaults := decide.DefaultPolicy()
	budget := last.Decided.BudgetOf(c.Campaign)
	h.isUntilted = policy.TiltStrength != nil && *policy.TiltStrength == 0
	h.disabled = lists.Filter(decide.Signals, func(signal *decide.Signal) bool {
		return signal.When.Holds(&defaults, &budget) && !signal.When.Holds(policy, &budget)
	})
	return h
}

// evaluationSet is a row of the query evaluation_sets.
type evaluationSet struct {
	Name      string
	IsLearned bool
}

// evaluationSets returns the sets with outcomes that a campaign learns from, and the others.
func (e *subject) evaluationSets(ctx context.Context, campaign string) (learned, others []string, _ error) {
	sets, err := verdicts.Rows[evaluationSet](ctx, &e.source, queries.Text("evaluation_sets", campaign, loop.NoEvalSet))
	for _, set := range sets {
		if set.IsLearned {
			learned = append(learned, set.Name)
		} else {
			others = append(others, set.Name)
		}
	}
	return learned, others, err
}

// explainSteering adds to a verdict what steered the arm, and a warning if nothing did in some seed. histories has one
// element for each of the verdict's runs.
func (e *subject) explainSteering(ctx context.Context, verdict *api.Verdict, histories []history) error {
	learned, _, err := e.evaluationSets(ctx, verdict.Runs[0].Campaign)
	if err != nil {
		return err
	}
	verdict.Steering = describeSteering(histories, learned)

	isUnsteered := func(h history) bool {
		isSteered := func(round *loop.Round) bool { return len(decide.SignalsOf(round)) > 0 }
		if len(h.rounds) == 0 || slices.ContainsFunc(h.rounds, isSteered) {
			return false
		}
		// A further arm with a fixed strategy is unsteered on purpose, and is compared for something else.
		return verdict.Arm == arms.Hone || decide.UsesEvidence(h.rounds[0].Strategy)
	}
	first := slices.IndexFunc(histories, isUnsteered)
	if first < 0 {
		return nil
	}

	results, err := e.readEarlierResults(ctx, &verdict.Runs[first])
	if err != nil {
		return err
	}
	reason := histories[first].whyUnsteered(&results)
	warning := "No round was steered: " + reason + " Any difference between the arms has another cause."
	if n := lists.Count(histories, isUnsteered); n < len(histories) {
		warning = fmt.Sprintf("No round was steered in %d of %d seeds: %s", n, len(histories), reason)
	}
	verdict.Warnings = append(verdict.Warnings, warning)
	return nil
}

// describeSteering describes each signal that steered any seed. learned has the sets that the first seed learns from.
func describeSteering(histories []history, learned []string) (all []api.Steering) {
	for _, s := range decide.Signals {
		seedsByRound := map[int]int{}
		for _, h := range histories {
			for _, round := range h.rounds {
				if slices.Contains(decide.SignalsOf(round), s) {
					seedsByRound[round.Number]++
				}
			}
		}
		if len(seedsByRound) == 0 {
			continue
		}

		sets := setsReadBy(s, learned, histories[0].campaign.Name)
		all = append(all, api.Steering{
			Signal:   s.Name,
			Rounds:   lists.SortedKeys(seedsByRound),
			EvalSets: sets,
			Sentence: fmt.Sprintf("%s%s steered %s.",
				s.Subject, humanize.Optional(" in %s", describeSets(sets)), describeRounds(seedsByRound, len(histories))),
		})
	}
	return all
}

// setsReadBy returns those of the sets that a campaign learns from which the signal reads.
func setsReadBy(s *decide.Signal, learned []string, campaign string) []string {
	if s.Reads == 0 {
		return nil
	}

	sets := lists.Filter(learned, func(set string) bool {
		if set == campaign || loop.EvaluatedCampaign(set) != "" {
			return s.Reads&decide.GeneratedSets != 0
		}
		return s.Reads&decide.RealSets != 0
	})
	if len(sets) == 0 { // a job may post generated samples under any name
		return learned
	}
	return sets
}

// describeSets names evaluation sets in a sentence. It returns "" for none.
func describeSets(sets []string) string {
	return strings.Join(lists.Map(sets, func(set string) string {
		if set == loop.NoEvalSet {
			return "the unnamed set"
		}
		return "the set " + strconv.Quote(set)
	}), " and ")
}

// describeRounds joins consecutive rounds into ranges, as in "round 2 (1 of 3 seeds), rounds 3 to 5".
func describeRounds(seedsByRound map[int]int, allSeeds int) string {
	var ranges []string
	for _, first := range lists.SortedKeys(seedsByRound) {
		seeds := seedsByRound[first]
		if seedsByRound[first-1] == seeds {
			continue
		}
		last := first
		for seedsByRound[last+1] == seeds {
			last++
		}

		text := fmt.Sprint("round ", first)
		if last > first {
			text = fmt.Sprintf("rounds %d to %d", first, last)
		}
		if seeds < allSeeds {
			text += fmt.Sprintf(" (%d of %d seeds)", seeds, allSeeds)
		}
		ranges = append(ranges, text)
	}
	return humanize.List(ranges)
}
