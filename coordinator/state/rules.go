package state

import (
	"cmp"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Rules select the procedure that decides a round. The fields of [space.Budget] describe them.
type Rules struct {
	// A campaign keeps these from its first round. A new rule should be a new Revision.
	Revision                                  int
	Accumulate, FollowFailures, ProtectLabels bool

	// These apply as soon as all nodes support them.
	CodedNotes, KeepZeroShares, Blocks, BalanceQuotas bool
}

// RulesOf returns the rules of a new campaign in a cluster of the given encoding version.
func RulesOf(version int) Rules {
	rules := Rules{
		Accumulate:     version >= Accumulating,
		FollowFailures: version >= FollowingFailures,
		ProtectLabels:  version >= ProtectLabels,
		CodedNotes:     version >= CodedNotes,
		KeepZeroShares: version >= KeepingZeroShares,
		Blocks:         version >= Blocks,
		BalanceQuotas:  version >= BalancedQuotas,
	}

	switch {
	case version >= FollowingDeployment:
		rules.Revision = space.SmallCounts
	case version >= RecordingSignals:
		rules.Revision = space.RecordedSignals
	case version >= Scoring:
		rules.Revision = space.MainEffects
	}
	return rules
}

// Rules returns the rules of a campaign's next round.
func (s *State) Rules(campaign string) Rules {
	rules := RulesOf(s.version)
	first, ok := s.firstRound(campaign)
	if !ok {
		return rules
	}

	kept := cmp.Or(first.Budget, &space.Budget{})
	rules.Accumulate = kept.Accumulate
	rules.FollowFailures = kept.FollowFailures
	rules.ProtectLabels = kept.ProtectLabels
	// The revisions up to MainEffects also apply to the campaigns that began before them.
	rules.Revision = min(rules.Revision, max(kept.Revision, space.MainEffects))
	return rules
}

// firstRound returns the round whose rules a campaign keeps, so that an upgrade changes neither a running campaign nor
// the later seeds of an experiment: its own first round, or else that of another seed of its arm.
func (s *State) firstRound(campaign string) (*loop.DecidedRound, bool) {
	names := []string{campaign}
	if m := s.MembershipOf(campaign); m.Experiment != "" {
		e := s.experiments[m.Experiment]
		isMember := func(name string) bool { return s.member(e, name) != nil }
		names = append(names, lists.Filter(e.Arms[e.Arm(m.Arm)].Campaigns, isMember)...)
	}

	for _, name := range names {
		if first, ok := s.Round(name, 1); ok {
			return first.Decided, true
		}
	}
	return nil, false
}
