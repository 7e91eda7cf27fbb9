package leader

import (
	"slices"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
)

// This file defines the stages at the end of a round. A round is terminal if it has no open index, settled if it lacks
// only replacements for samples that reviewers have rejected, and published once its dataset versions exist.
//
// Round n publishes version n of each dataset. A version that fails its privacy audit is withheld: it is not published,
// and closing the campaign then gives it up (C31).

// Dataset is a dataset that gets a new version from each round of a campaign.
type Dataset struct {
	Name   string
	Domain sample.Domain
}

// DatasetsOf returns a campaign's training and evaluation datasets.
func DatasetsOf(campaign string) []Dataset {
	return []Dataset{{campaign, sample.Train}, {loop.EvaluationSet(campaign), sample.Evaluation}}
}

// Unpublished returns the domains for which a round has yet to publish a dataset version. It does not check that the
// round is finished, so an empty result does not imply [Published]. Empty datasets are not published. The training set
// includes earlier rounds' samples, but a closed campaign publishes no version for those alone.
func Unpublished(s *state.State, campaign string, round *state.Round) (unpublished []sample.Domain) {
	steered, _ := s.Steered(campaign)
	if steered.To == state.Closed && steered.Withheld {
		return nil
	}

	hasSamples := map[sample.Domain]bool{}
	for _, p := range round.Components {
		hasSamples[p.Domain] = hasSamples[p.Domain] || p.Committed > 0
	}

	if steered.To != state.Closed {
		// The latest training version (0) carries over, unless this round's training set starts anew after it.
		earlier, _ := s.Dataset(campaign, 0)
		if earlier.Samples > 0 && earlier.LastRound() >= s.DatasetStart(campaign, round.Decided.Round.Number) {
			hasSamples[sample.Train] = true
		}
	}

	for _, set := range DatasetsOf(campaign) {
		if lacksVersion(s, set, round) && hasSamples[set.Domain] {
			unpublished = append(unpublished, set.Domain)
		}
	}
	return unpublished
}

// Settled reports whether a campaign's rounds lack no samples but the replacements of those that reviewers have
// rejected, which do not delay the next round (C32).
func Settled(s *state.State, campaign *state.Campaign) bool {
	return campaign.Total.Pending == 0 ||
		campaign.Total.Pending == s.PendingReplacements(campaign.Campaign.Name, 1, campaign.Round)
}

// roundSettled is Settled for one round. It is cheap while the round is being generated: each replacement stems from a
// review, so they need not be counted while more samples are pending than there are reviews.
func roundSettled(s *state.State, campaign string, round *state.Round) bool {
	n := round.Decided.Round.Number
	pending := round.Total.Pending
	return round.Terminal ||
		(pending <= uint64(len(s.Reviews(campaign))) && pending == s.PendingReplacements(campaign, n, n))
}

// Published reports whether a round is settled and all its dataset versions exist. A round that still lacks
// replacements is published only if it has the version that awaitsModel looks for; one that ended empty never is.
func Published(s *state.State, campaign string, round *state.Round) bool {
	finished := round.Terminal || (roundSettled(s, campaign, round) && awaitsModel(s, campaign, round))
	return finished && !EndedEmpty(s, campaign, round) && len(Unpublished(s, campaign, round)) == 0
}

// EndedEmpty reports whether a round will never have its dataset versions: it ended without samples, because the
// generator made none or the campaign was closed or out of budget, or the campaign was closed while it withheld a
// version (C31).
func EndedEmpty(s *state.State, campaign string, round *state.Round) bool {
	if steered, _ := s.Steered(campaign); steered.To == state.Closed && steered.Withheld {
		return slices.ContainsFunc(DatasetsOf(campaign), func(set Dataset) bool { return lacksVersion(s, set, round) })
	}

	if !round.Terminal || round.Total.Committed > 0 || len(Unpublished(s, campaign, round)) > 0 {
		return false
	}
	return !hasVersion(s, campaign, round) && !hasVersion(s, loop.EvaluationSet(campaign), round)
}

// awaitsModel reports whether a round has published the dataset version on which users train or evaluate the next
// model: its training set or, if it has no training quota, its evaluation set. Without that version, the campaign does
// not wait for a model.
func awaitsModel(s *state.State, campaign string, round *state.Round) bool {
	set := campaign
	if round.Decided.Round.Quota(sample.Train) == 0 {
		set = loop.EvaluationSet(campaign)
	}
	return hasVersion(s, set, round)
}

// hasVersion reports whether a round has published a version of the named dataset.
func hasVersion(s *state.State, dataset string, round *state.Round) bool {
	_, exists := s.Dataset(dataset, round.Decided.Round.Number)
	return exists
}

// lacksVersion reports whether a round has a quota for a dataset, but has published no version of it.
func lacksVersion(s *state.State, set Dataset, round *state.Round) bool {
	return !hasVersion(s, set.Name, round) && round.Decided.Round.Quota(set.Domain) > 0
}
