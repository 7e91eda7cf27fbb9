package experiments

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/server/comparison"
)

// This file says which signals steered which rounds of an arm. It reads them from the stored decisions.

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// signal is something that can change what a round generates.
type signal struct {
	code string // as in [api.Steering]
	// subject begins its sentence.
	subject string
	// reads selects the evaluation sets that it takes outcomes from. It is nil if the signal needs none.
	reads setFilter
}

// setFilter selects evaluation sets by whether a campaign has generated them.
type setFilter func(isGenerated bool) bool

func anySet(bool) bool                   { return true }
func realSet(isGenerated bool) bool      { return !isGenerated }
func generatedSet(isGenerated bool) bool { return isGenerated }

var (
	photographs      = &signal{"photographs", "The photographs", nil}
	gateScores       = &signal{"gate_scores", "The scores of the gate in tilt_by", nil}
	sampleScores     = &signal{"sample_scores", "The model's sample scores", nil}
	weakClasses      = &signal{"weak_classes", "The weak classes", anySet}
	failingSlices    = &signal{"failing_slices", "The failing slices", anySet}
	replayedFailures = &signal{"replayed_failures", "The failures on real examples", realSet}
	unseenFailures   = &signal{"unseen_failures", "The failures on unseen samples", generatedSet}
	objective        = &signal{"objective", "The rewards or losses", generatedSet}
	curriculum       = &signal{"curriculum", "The policy's curriculum", nil}

	signals = []*signal{
		photographs, gateScores, sampleScores, weakClasses, failingSlices, replayedFailures, unseenFailures, objective,
		curriculum,
	}
)

// history is one seed's campaign with its decisions.
type history struct {
	campaign loop.Campaign
	rounds   []*loop.Round
	// isUntilted says that its policy has a tilt_strength of 0.
	isUntilted bool
}

func readHistory(s *state.State, campaign string) (h history) {
	c, ok := s.Campaign(campaign)
	if !ok {
		return h
	}

	h.campaign = *c.Campaign
	h.rounds = lists.Map(s.Rounds(campaign), func(r state.Round) *loop.Round { return &r.Decided.Round })
	if policy, ok := s.Policy(c.Campaign.Policy, c.PolicyVersion); ok && policy.Policy.TiltStrength != nil {
		h.isUntilted = *policy.Policy.TiltStrength == 0
	}
	return h
}

// signalsOf returns the signals that steered a round.
func (h *history) signalsOf(round *loop.Round) (found []*signal) {
	if round.Tilt != nil {
		for _, source := range round.Tilt.Models {
			found = lists.AppendUnique(found, h.tiltSignal(source))
		}
	}

	for _, c := range round.Components {
		if s := componentSignal(round, &c); s != nil && c.Domain == loop.Train && c.Quota > 0 {
			found = lists.AppendUnique(found, s)
		}
	}
	return found
}

// tiltSignal returns the signal behind a source of a tilt's scores: LINE@VERSION, or the campaign's tilt_by.
func (h *history) tiltSignal(source string) *signal {
	switch {
	case strings.Contains(source, "@"):
		return sampleScores
	case h.campaign.TiltBy == loop.LikenessGate:
		return photographs
	}
	return gateScores
}

// componentSignal returns the signal for which a component exists, or nil for the base and for what the user asked for.
func componentSignal(round *loop.Round, c *loop.Component) *signal {
	reason := cmp.Or(c.Reason, &loop.Reason{})
	isRequested := reason.Asked || reason.Pin != nil || (reason.Protected > 0 && reason.Value == 0)
	switch {
	case isFixed(round.Strategy):
		return nil
	case c.Replay:
		return replayedFailures
	case space.IsForWeakClass(*c):
		return weakClasses
	case strings.HasPrefix(reason.Sentence, "Drawn where the model fails on unseen samples"): // stored, so fixed (I4)
		return unseenFailures
	case c.Over == space.OverCurriculum && round.Focus != nil:
		return objective
	case c.Over == space.OverCurriculum:
		return curriculum
	case len(c.Slice) > 0 && c.Reason != nil && !isRequested:
		return failingSlices
	}
	return nil
}

// isFixed reports whether a strategy ignores scores and outcomes.
func isFixed(strategy string) bool {
	return slices.Contains([]string{loop.StrategyUniform, loop.StrategyTarget, loop.StrategyStratified}, strategy)
}

// evaluationSet is a row of the query evaluation_sets.
type evaluationSet struct {
	Name      string
	IsLearned bool
}

// evaluationSets returns the sets with outcomes that a campaign learns from, and the others.
func (e *subject) evaluationSets(ctx context.Context, campaign string) (learned, others []string, _ error) {
	sets, err := comparison.Rows[evaluationSet](ctx, &e.source, queries.Text("evaluation_sets", campaign, loop.NoEvalSet))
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
		isSteered := func(round *loop.Round) bool { return len(h.signalsOf(round)) > 0 }
		if len(h.rounds) == 0 || slices.ContainsFunc(h.rounds, isSteered) {
			return false
		}
		// A further arm with a fixed strategy is unsteered on purpose, and is compared for something else.
		return verdict.Arm == arms.Hone || !isFixed(h.rounds[0].Strategy)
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
	for _, s := range signals {
		seedsByRound := map[int]int{}
		for _, h := range histories {
			for _, round := range h.rounds {
				if slices.Contains(h.signalsOf(round), s) {
					seedsByRound[round.Number]++
				}
			}
		}
		if len(seedsByRound) == 0 {
			continue
		}

		sets := s.setsAmong(learned, histories[0].campaign.Name)
		all = append(all, api.Steering{
			Signal:   s.code,
			Rounds:   lists.SortedKeys(seedsByRound),
			EvalSets: sets,
			Sentence: fmt.Sprintf("%s%s steered %s.",
				s.subject, humanize.Optional(" in %s", describeSets(sets)), describeRounds(seedsByRound, len(histories))),
		})
	}
	return all
}

// setsAmong returns those of the sets that a campaign learns from which the signal reads.
func (s *signal) setsAmong(learned []string, campaign string) []string {
	if s.reads == nil {
		return nil
	}

	sets := lists.Filter(learned, func(set string) bool {
		return s.reads(set == campaign || loop.EvaluatedCampaign(set) != "")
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
