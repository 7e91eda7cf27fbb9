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
// from the same evidence, round by round. Simulation makes no decisions itself: the caller passes the results
// of Decide to Add.
type Simulation struct {
	Rounds []SimulatedRound

	space    *space.Space
	profiler *profiler
	// candidate and current count the samples of all rounds by pairs of levels.
	candidate, current []float64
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
	return &Simulation{space: s, profiler: p, candidate: make([]float64, p.cells), current: make([]float64, p.cells)}
}

// Add compares the two policies' decisions for one round, made from the same evidence. outcomes is that
// evidence prepared for estimation, or nil if there is none; made holds the generation costs so far. The
// first round in each list is the one to compare. Each other one was decided from the evidence without one fold, for
// cross-validation (see Chain). Add returns an *Error if a round does not fit the simulation's space.
func (m *Simulation) Add(outcomes *OffPolicy, made []evidence.Made, candidate, current []*space.Round) error {
	candidateSamplers, err := m.samplers(candidate)
	if err != nil {
		return err
	}

	currentSamplers, err := m.samplers(current)
	if err != nil {
		return err
	}

	// Profile both rounds from draws of their training samples.
	candidateSampler := candidateSamplers[0]
	currentSampler := currentSamplers[0]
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
	m.profiler.addPairs(candidateDraws, m.candidate)
	m.profiler.addPairs(currentDraws, m.current)

	// Estimate the yields. Too little evidence is a result, not an error of the simulation.
	if outcomes != nil {
		for objective := range outcomes.pools { // a pool holds the outcomes of one learning objective
			yield := SimulatedYield{From: objective, Rows: outcomes.pools[objective].rows}
			yield.Candidate, yield.Refused = outcomes.Yield(objective, candidateSampler, candidateSamplers[1:]...)
			if yield.Refused == nil {
				yield.Current, err = outcomes.Yield(objective, currentSampler, currentSamplers[1:]...)
				if err == nil {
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

// samplers returns a sampler for each round.
func (m *Simulation) samplers(rounds []*space.Round) (out []*space.Sampler, err error) {
	for _, r := range rounds {
		s, err := space.NewSampler(m.space, r)
		if err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, nil
}

// Chain runs a policy for consecutive rounds, deciding each round once per view of the evidence.
// A view is the whole evidence or, for cross-validation, the evidence without one fold.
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

		var last *space.Round
		if len(c.Last) > 0 {
			last = c.Last[0]
			if i < len(c.Last) {
				last = c.Last[i]
			}
			// The previous round may have been decided from the whole evidence or from this view. Neither is new
			// evidence.
			last = asPrevious(last, c.Policy.evidenceFor(views[0]))
			last = asPrevious(last, e)
		}

		r, err := Decide(c.Space, &policy, last, e, b, c.Seed)
		if err != nil {
			return nil, err
		}
		rounds[i] = &r
	}

	c.Last = rounds
	return rounds, nil
}

// Pairs counts pairs of levels over all rounds, the candidate's and the current
// policy's. ok is false if the space has too many pairs to count.
func (m *Simulation) Pairs() (candidate, current Pairs, ok bool, err error) {
	if m.profiler.pairs == nil {
		return candidate, current, false, nil
	}
	possible, err := m.profiler.possible(m.candidate, m.current)
	if err != nil {
		return candidate, current, false, err
	}
	return countPairs(possible, m.candidate), countPairs(possible, m.current), true, nil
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

// asPrevious prepares r to serve as the previous round of a decision made from e. If r was itself decided
// from e, there is no new evidence, so damping must not check its slices again. Damping lowers the share of a slice
// whose samples bring no progress. Setting Judged to Samples marks all of a slice's samples as already assessed.
func asPrevious(r *space.Round, e *evidence.Evidence) *space.Round {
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
