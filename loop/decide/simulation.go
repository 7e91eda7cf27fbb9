package decide

import (
	"fmt"
	"slices"

	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file compares two policies on paper, without making samples. For each round it reports their profiles, which
// describe the samples that each would make (simulation_profile.go), and their yields, which estimate how often the
// newest model would fail on those samples (simulation_yield.go).

// Simulation is a what-if comparison of a candidate policy with the current or a past policy. Both decide
// from the same evidence, round by round. Simulation makes no decisions itself; a [Chain] for each policy does:
//
//	simulation := NewSimulation(s)
//	for _, budget := range budgets {
//		candidate, _ := candidateChain.Decide(views, budget)
//		current, _ := currentChain.Decide(views, budget)
//		simulation.Add(outcomes, made, candidate, current)
//	}
type Simulation struct {
	Rounds []SimulatedRound

	space    *space.Space
	profiler *profiler
	// The pair counts are the samples of all rounds, by pairs of levels.
	candidatePairCounts, currentPairCounts []float64
}

// SimulatedRound is one round that both policies decided.
type SimulatedRound struct {
	Number             int
	Candidate, Current Profile
	// KL is the divergence of the candidate's mixture from the current one, in nats, over the current
	// mixture's support. Beyond is the fraction of the candidate's samples outside that support, which would
	// make the divergence infinite.
	KL, Beyond float64
	// Step is the fraction of the way to its desired mixture that the trust region let the candidate move.
	Step float64
	// Yields has one entry per learning objective, in the order of Evidence.Learned.
	Yields []SimulatedYield
}

// SimulatedYield is an off-policy estimate of the newest model's failure rate on each policy's samples.
type SimulatedYield struct {
	// From is the index of the learning objective in Evidence.Learned.
	From int
	Rows YieldRows
	// Candidate is nil if no estimate is possible, and Refused holds the reason. Current is also nil if the
	// evidence is insufficient only for the current mixture. Above is Candidate minus Current.
	Candidate, Current *Yield
	Above              *evidence.Interval
	Refused            error
}

// NewSimulation returns a simulation without rounds.
func NewSimulation(s *space.Space) *Simulation {
	p := newProfiler(s)
	return &Simulation{
		space:               s,
		profiler:            p,
		candidatePairCounts: make([]float64, p.cells),
		currentPairCounts:   make([]float64, p.cells),
	}
}

// Add compares the two policies' decisions for one round, made from the same evidence. outcomes is that
// evidence prepared for estimation, or nil if there is none; made holds the generation costs so far. The
// first round in each list is the one to compare. Each other one was decided from the evidence without one fold, for
// cross-validation (see Chain). Add returns an *Error if a round does not fit the simulation's space.
func (m *Simulation) Add(outcomes *OffPolicy, made []evidence.Made, candidate, current []*space.Round) error {
	candidateSampler, candidateHeldOut, err := m.samplers(candidate)
	if err != nil {
		return err
	}

	currentSampler, currentHeldOut, err := m.samplers(current)
	if err != nil {
		return err
	}

	// Profile both rounds from draws of their training samples.
	candidateDraws, err := m.profiler.draw(candidateSampler)
	if err != nil {
		return err
	}

	currentDraws, err := m.profiler.draw(currentSampler)
	if err != nil {
		return err
	}

	allSlices := componentSlices(candidateSampler, currentSampler)
	r := SimulatedRound{
		Number:    candidate[0].Number,
		Step:      candidate[0].Step,
		Candidate: m.profiler.profile(candidateSampler, candidateDraws, allSlices, made),
		Current:   m.profiler.profile(currentSampler, currentDraws, allSlices, made),
	}
	r.KL, r.Beyond = relativeEntropy(candidateDraws, candidateSampler, currentSampler)
	m.profiler.addPairs(candidateDraws, m.candidatePairCounts)
	m.profiler.addPairs(currentDraws, m.currentPairCounts)

	// Estimate the yields. Too little evidence is a result, not an error of the simulation.
	if outcomes != nil {
		for objective := range outcomes.pools { // a pool holds the outcomes of one learning objective
			yield := SimulatedYield{From: objective, Rows: outcomes.pools[objective].rows}
			yield.Candidate, yield.Refused = outcomes.Yield(objective, candidateSampler, candidateHeldOut...)
			if yield.Refused == nil {
				yield.Current, err = outcomes.Yield(objective, currentSampler, currentHeldOut...)
				if err == nil { // otherwise the candidate's yield is reported alone
					above := yield.Candidate.Above(yield.Current)
					yield.Above = &above
				}
			}
			r.Yields = append(r.Yields, yield)
		}
	}

	m.Rounds = append(m.Rounds, r)
	return nil
}

// samplers returns the samplers of a result of Chain.Decide: that of the round decided from the full evidence, and
// those of the rounds decided with a fold held out.
func (m *Simulation) samplers(rounds []*space.Round) (full *space.Sampler, heldOut []*space.Sampler, err error) {
	var all []*space.Sampler
	for _, r := range rounds {
		s, err := space.NewSampler(m.space, r)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, s)
	}
	return all[0], all[1:], nil
}

// Chain runs a policy for consecutive rounds, deciding each round once per view of the evidence.
// View 0 is the whole evidence, and each further view is the evidence without one fold, for cross-validation. (These
// are not the SQL views of the catalogue.) Lists of rounds are in the same order.
type Chain struct {
	Space  *space.Space
	Policy *Policy
	Seed   uint64
	// Last holds the previous rounds, one per view. The first substitutes for any that are missing.
	Last []*space.Round
}

// Decide decides the next round from each view; the first view is the full evidence. It returns the same
// errors as the package-level Decide.
func (c *Chain) Decide(views []*evidence.Evidence, b space.Budget) ([]*space.Round, error) {
	rounds := make([]*space.Round, len(views))
	for i := range views {
		e := c.Policy.evidenceFor(views[i])
		policy := *c.Policy
		if i > 0 {
			// A view lacks a fold of the rows, so its minimum is lowered in proportion.
			folds := len(views) - 1
			policy.MinimumRows = max(1, policy.MinimumRows*(folds-1)/folds)
		}

		r, err := Decide(c.Space, &policy, c.previousRound(i, views[0], e), e, b, c.Seed)
		if err != nil {
			return nil, err
		}
		rounds[i] = &r
	}

	c.Last = rounds
	return rounds, nil
}

// previousRound returns the round from which a view continues, or nil. e is the view's evidence, as the policy sees it.
//
// A simulation reuses its evidence, so the previous round may have been decided from the whole evidence or from e.
// Damping would then find that the slices have not improved, and lower their shares. So they are marked as checked.
func (c *Chain) previousRound(view int, whole, e *evidence.Evidence) *space.Round {
	if len(c.Last) == 0 {
		return nil
	}
	last := c.Last[0]
	if view < len(c.Last) {
		last = c.Last[view]
	}
	last = markCheckedIfDecidedFrom(last, c.Policy.evidenceFor(whole))
	return markCheckedIfDecidedFrom(last, e)
}

// Pairs counts pairs of levels over all rounds, the candidate's and the current
// policy's. ok is false if the space has too many pairs to count.
func (m *Simulation) Pairs() (candidate, current Pairs, ok bool, err error) {
	if m.profiler.pairs == nil {
		return candidate, current, false, nil
	}
	possible, err := m.profiler.possible(m.candidatePairCounts, m.currentPairCounts)
	if err != nil {
		return candidate, current, false, err
	}
	return countPairs(possible, m.candidatePairCounts), countPairs(possible, m.currentPairCounts), true, nil
}

// Total sums the profiles of all rounds: samples, seconds, effective sizes and per-slice quotas. Shares are
// relative to all samples. profileOf selects a round's Candidate or its Current.
func (m *Simulation) Total(profileOf func(*SimulatedRound) *Profile) Profile {
	var out Profile
	for i := range m.Rounds {
		profile := profileOf(&m.Rounds[i])
		out.Samples += profile.Samples
		out.Seconds += profile.Seconds
		out.Base += profile.Base * float64(profile.Samples)
		out.Effective += profile.Effective
		out.Levels = addTable(out.Levels, profile.Levels)
		out.Spent = addTable(out.Spent, profile.Spent)

		for _, slice := range profile.Slices {
			at := slices.IndexFunc(out.Slices, func(t ProfileSlice) bool { return t.Slice.Equal(slice.Slice) })
			if at < 0 {
				at = len(out.Slices)
				out.Slices = append(out.Slices, ProfileSlice{Slice: slice.Slice})
			}
			out.Slices[at].Quota += slice.Quota
			out.Slices[at].Seconds += slice.Seconds
			out.Slices[at].Samples += slice.Samples
		}
	}

	// Convert the sums of samples back to shares.
	out.Base = statistics.Ratio(out.Base, float64(out.Samples))
	for i := range out.Slices {
		out.Slices[i].Share = statistics.Ratio(float64(out.Slices[i].Quota), float64(out.Samples))
	}
	return out
}

// addTable adds the second table to the first, which may be nil, by factor and level, and returns the result.
func addTable(dst, src [][]float64) [][]float64 {
	if dst == nil {
		dst = make([][]float64, len(src))
	}

	for f := range src {
		if dst[f] == nil {
			dst[f] = make([]float64, len(src[f]))
		}
		for l, n := range src[f] {
			dst[f][l] += n
		}
	}
	return dst
}

// markCheckedIfDecidedFrom returns r or, if r was decided from e, a copy in which damping has checked all samples of
// every slice.
func markCheckedIfDecidedFrom(r *space.Round, e *evidence.Evidence) *space.Round {
	if e == nil || e.Len() == 0 || r.Evidence != e.Digest() {
		return r
	}
	adjusted := *r
	adjusted.Memory = cloneMemory(&r.Memory)
	for i := range adjusted.Memory.Slices {
		adjusted.Memory.Slices[i].Judged = adjusted.Memory.Slices[i].Samples
	}
	return &adjusted
}

// Unpredicted returns caveats that list what the simulation cannot predict, for future rounds or, if replay
// is set, for past ones.
func (m *Simulation) Unpredicted(replay bool) []string {
	notes := []string{
		"What training on the samples would gain is not predicted: a yield is how often the newest model, as it is, would fail on them.",
		"A yield does not include failure modes that no evaluated row has shown, however common they are.",
	}
	if replay {
		return append(notes,
			"Each round's evidence comes from models trained on the samples that were actually made, not on those this policy would have made.")
	}

	if len(m.Rounds) > 1 {
		notes = append(notes,
			fmt.Sprintf("All %d rounds are decided from today's evidence: from the second on they show where the policy is heading, not what it will do once the model has learned.",
				len(m.Rounds)))
	}
	return notes
}
