package leader

import (
	"cmp"
	"math"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
)

// ArmsOf returns the policies for a campaign's next round: the stable one and the canary, if any.
func ArmsOf(s *state.State, campaign *state.Campaign) (arms decide.Arms) {
	name := campaign.Campaign.Policy
	if v, ok := s.Policy(name, campaign.PolicyVersion); ok {
		arms.Stable = v.Policy
	}
	if v, ok := s.Policy(name, campaign.Canary); ok && campaign.Canary > 0 {
		arms.Canary = v.Policy
		arms.Share = v.Canary
	}
	return arms
}

// CoveringPolicy returns a policy whose evidence covers the needs of both p and other, which may be nil.
func CoveringPolicy(p, other *decide.Policy) *decide.Policy {
	if other == nil {
		return p
	}
	covering := *p
	covering.Objective = cmp.Or(p.Objective, other.Objective)
	covering.Window = max(p.Window, other.Window)
	if decide.FollowsFailures(other) {
		covering.Strategy = other.Strategy
		covering.Curriculum = other.Curriculum
		covering.Failures = other.Failures
	}
	// A policy that weighs cost by time needs the samples' timings: see Timed in EvidenceQuery.
	if other.Value.Cost && other.Value.Time {
		covering.Value = other.Value
	}
	return &covering
}

// EvidenceQuery builds the query for a decision's inputs: the outcomes of the newest sealed versions that count for
// the campaign, and the cost of its latest rounds. The policy's window limits both. The versions are those of the
// models that the campaign learns from; one is sealed once all of its outcomes are posted.
func EvidenceQuery(s *state.State, campaign *state.Campaign, policy *decide.Policy, models *Models) loop.EvidenceQuery {
	c := campaign.Campaign
	if len(c.LearnFrom) == 0 && c.TiltBy == "" {
		return loop.EvidenceQuery{Space: c.Space} // the campaign uses no evidence
	}

	q := loop.EvidenceQuery{
		Space:        c.Space,
		SpaceVersion: campaign.SpaceVersion,
		Learn:        c.LearnFrom,
		Campaign:     c.Name,
		FirstRound:   max(1, campaign.Round-policy.Window+1),
		LastRound:    campaign.Round,
		Timed:        policy.Value.Cost && policy.Value.Time,
		Objective:    policy.Objective,
	}
	if decide.FollowsFailures(policy) {
		q.FollowFailures = true
		q.QuotaBy = c.QuotaBy
	}

	// List the components in the window that were drawn from a slice.
	for number := q.FirstRound; number <= q.LastRound; number++ {
		round, _ := s.Round(c.Name, number)
		components := s.TranslationOf(round.Decided, q.SpaceVersion).Slices(&round.Decided.Round).Components
		for i := range components {
			if component := &components[i]; len(component.Slice) > 0 {
				q.Sliced = append(q.Sliced, loop.Sliced{
					Round:     number,
					Domain:    component.Domain,
					Component: component.Number,
					Slice:     component.Slice,
				})
			}
		}
	}

	// AtLeast is the catalogue sequence that the view must have reached before it answers.
	if deletions, _ := s.Deletions(); len(deletions) > 0 { // older evidence may count deleted rows (C35)
		q.AtLeast = deletions[len(deletions)-1].Sequence
	}
	q.AtLeast = max(q.AtLeast, s.LastRevoke(c.Name)) // outcomes on withdrawn samples are no evidence (C13)
	if c.TiltBy != "" && campaign.Round > 0 {        // the view must have all of the last round's samples
		q.TiltBy = c.TiltBy
		q.AtLeast = s.Sequence()
	}

	// List each model line's versions in the window, newest first, once for each evaluation set that counts. A version's
	// age is the number of newer ones, and is stored in a byte.
	for sourceIndex, source := range c.LearnFrom {
		// Late results come first, because an outcome counts for the first model that it matches.
		q.Models = append(q.Models, models.lateEvidence(s, &source, sourceIndex, policy)...)
		q.AtLeast = max(q.AtLeast, models.LateSequence)

		sealed := models.Sealed(s, source.ModelLine)
		for age := 0; age < len(sealed) && age < policy.Window && age <= math.MaxUint8; age++ {
			version := sealed[len(sealed)-1-age]
			q.AtLeast = max(q.AtLeast, version.Sequence)
			sets := models.EvalSetsFor(&source, version.Version)
			namesOtherSet := source.EvalSet != "" && source.EvalSet != c.Name
			if policy.Objective != "" && namesOtherSet {
				// An objective always learns from the campaign's own training samples: the set with the campaign's name.
				sets = []string{source.EvalSet, c.Name}
			}

			for _, set := range sets {
				q.Models = append(q.Models, loop.EvidenceModel{
					ModelLine: source.ModelLine,
					Version:   version.Version,
					Age:       uint8(age),
					EvalSet:   set,
					Task:      source.Task,
					From:      uint8(sourceIndex),
					Metric:    source.Metric,
				})
			}
		}
	}

	return q
}
