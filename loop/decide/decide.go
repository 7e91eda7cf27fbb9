package decide

import (
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// Decide computes the next round from evidence; it is the acquisition step of the active-learning loop. It is
// a pure function: equal arguments give equal canonical bytes (I4), and all state from earlier rounds is in
// previous.Memory. previous is nil for the first round, e is nil if there is no evidence yet, and p is nil if
// the budget lists the samples to make. Invalid arguments yield an *Error.
//
// No slice is boosted until the newest model version has Policy.MinimumRows rows of evidence (cold start).
// The base follows the policy's floor, the space's target and the sample scores immediately; the trust region
// (a bound on the change of the mixture in one round) only limits how fast component shares follow the outcomes.
//
// After a round with a canary, Decide continues from the stable arm. Use Arms.Decide for a round with a canary.
func Decide(
	s *space.Space, p *Policy, previous *space.Round, e *evidence.Evidence, b space.Budget, seed uint64,
) (space.Round, error) {
	return Arms{Stable: p}.Decide(s, previous, e, b, seed)
}

// decideSingleArm decides a round without a canary. digest is the evidence's digest, or zero if not yet computed.
func decideSingleArm(
	executor evidence.Executor,
	s *space.Space,
	p *Policy,
	previous *space.Round,
	e *evidence.Evidence,
	digest sample.Digest,
	b space.Budget,
	seed uint64,
) (space.Round, error) {
	if len(b.Make) > 0 {
		return decideMake(s, b, seed)
	}

	stableArm := previous.Arm(false) // all of the previous round, unless it had a canary
	d, err := decideTraining(executor, s, p, stableArm, e, b, seed)
	if err != nil {
		return space.Round{}, err
	}
	d.round.Evidence = roundDigest(e, digest)
	return d.complete()
}

// roundDigest returns the digest that a round records for its evidence. precomputed is that digest if the caller
// already has it, or zero.
func roundDigest(e *evidence.Evidence, precomputed sample.Digest) sample.Digest {
	if e == nil || e.Empty() {
		return sample.Digest{}
	}
	if precomputed == (sample.Digest{}) {
		return e.Digest()
	}
	return precomputed
}

// decideTraining decides a round's training components. The caller adds the evaluation components with complete.
func decideTraining(
	executor evidence.Executor,
	s *space.Space,
	p *Policy,
	previous *space.Round,
	e *evidence.Evidence,
	b space.Budget,
	seed uint64,
) (*decision, error) {
	p = p.Amended(b) // by the pins and bans of this round
	if err := p.Validate(); err != nil {
		return nil, err
	}
	if e == nil {
		e = &evidence.Evidence{}
	}
	if err := e.Validate(s); err != nil {
		return nil, err
	}
	if err := space.ValidateBudget(&b, s); err != nil {
		return nil, err
	}

	// A hold keeps some factors at one level in all training samples, so decide in a space that pins those factors.
	unheld := s
	s = space.Holding(unheld, b.Hold)

	r := space.Round{
		Campaign:      b.Campaign,
		Number:        b.Number,
		Seed:          seed,
		SpaceVersion:  s.Version,
		PolicyVersion: p.Version,
		Strategy:      p.Strategy,
		EvidenceRows:  e.TotalRows(),
		Base:          space.BaseWithinTarget(s, strategies[p.Strategy].floor(p)),
		Target:        space.TargetMarginals(s),
		Block:         space.BlockSize(s, &b),
		Step:          1, // the whole way to the desired mixture, unless the trust region shortens it
	}

	if factor := s.Factor(b.QuotaBy); factor >= 0 && b.TargetQuotas && p.Strategy == StrategyHone {
		r.Base[factor] = r.Target[factor]
	}
	if previous != nil {
		r.Memory = cloneMemory(&previous.Memory)
		dropInvalidSlices(&r.Memory, s)
	}

	d := &decision{
		executor:    executor,
		space:       s,
		unheld:      unheld,
		policy:      p,
		previous:    previous,
		evidence:    evidence.Reachable(e, s),
		signals:     evidence.SignalsOf(e),
		budget:      b,
		round:       &r,
		feasibility: space.NewFeasibility(s),
	}
	return d, d.decideMixture()
}

// decideMake decides a round that makes exactly the samples listed in its budget.
func decideMake(s *space.Space, b space.Budget, seed uint64) (space.Round, error) {
	if b.Amended() {
		return space.Round{}, invalid.Errorf("pins", "the campaign lists what to make, and is held to its list alone")
	}
	if err := space.ValidateBudget(&b, s); err != nil {
		return space.Round{}, err
	}

	target := space.TargetMarginals(s)
	r := space.Round{
		Campaign:     b.Campaign,
		Number:       b.Number,
		Seed:         seed,
		SpaceVersion: s.Version,
		Strategy:     StrategyMake,
		Base:         target,
		Target:       target,
		Block:        space.BlockSize(s, &b),
		Step:         1,
	}
	d := decision{space: s, budget: b, round: &r, feasibility: space.NewFeasibility(s)}
	if err := d.addRequestedComponents(); err != nil {
		return space.Round{}, err
	}
	if err := d.assignSequences(); err != nil {
		return space.Round{}, err
	}
	return r, nil
}

// decision holds the state of one call of Decide.
type decision struct {
	executor evidence.Executor
	space    *space.Space
	policy   *Policy
	previous *space.Round
	evidence *evidence.Evidence
	budget   space.Budget
	round    *space.Round

	// signals holds the evidence's per-sample data. The decision does not read evidence.Scores or evidence.Labels.
	signals *evidence.Signals
	// unheld is the space before Budget.Hold has fixed the levels of some factors.
	unheld *space.Space

	// feasibility computes the probabilities of slices under the space's constraints.
	feasibility *space.Feasibility
	// base is the round's base with its tilt, if it has one.
	base *space.Distribution
	// protected holds the user's constraints on every mixture: protected slices, pins and bans.
	protected protection
	// extending names the signal that is adding parts to the mixture.
	extending string
	// cachedObjectives caches the result of the objectives method.
	cachedObjectives []*learningObjective
}

// decideMixture decides the training components. Scores tilt the base, the strategy proposes a mixture, step limits the
// move towards it, further parts extend it, and the shares become quotas. [Signals] says which signal acts where.
func (d *decision) decideMixture() error {
	// Samples are drawn by rejection, so the constraints must accept enough draws of the base.
	acceptance, err := d.feasibility.Acceptance(d.round.Base)
	if err != nil {
		return err
	}

	if acceptance < space.MinAcceptance && d.budget.Train > 0 {
		return invalid.Errorf("floor", "the constraints leave %.2g of the base; at least %g is needed",
			acceptance, space.MinAcceptance).
			WithRemedy("a lower floor, so that the base gives forbidden scenarios a smaller share; strategy uniform uses the highest floor")
	}

	// The base starts without a tilt. setConstraintsAndTilt replaces it if the sample scores call for one.
	d.base, err = d.feasibility.Distribution(d.round.Base, nil)
	if err != nil {
		return err
	}
	if err := d.setConstraintsAndTilt(); err != nil {
		return err
	}

	var desired proposal
	if d.budget.Train > 0 {
		desired, err = strategies[d.policy.Strategy].propose(d)
		if err != nil {
			return err
		}
	}

	mixture, err := d.step(desired)
	if err != nil {
		return err
	}

	// The trust region applies neither to the coverage part, which makes one sample of each of a list of slices, nor to
	// the signals that extend the mixture.
	mixture, err = d.addCoverage(mixture)
	if err != nil {
		return err
	}
	mixture, err = d.extend(mixture)
	if err != nil {
		return err
	}

	d.record(d.protected.notes(mixture, shares(mixture))...)
	d.addTrainingComponents(mixture)
	if err := d.splitByQuotaFactor(); err != nil {
		return err
	}
	if err := d.holdStatedShares(); err != nil {
		return err
	}
	d.finishMemory()
	return nil
}

// complete balances the quotas of both arms, adds the evaluation components, and checks that every component can be
// drawn.
func (d *decision) complete() (space.Round, error) {
	if hold := d.budget.Hold; len(hold) > 0 {
		// Evaluation samples and importance weights refer to the whole target.
		d.space = d.unheld
		d.round.Target = space.TargetMarginals(d.unheld)
		d.note(roundnote.LevelsHeld, d.space.Describe(hold))
	}

	d.balanceQuotas()
	if err := d.assignSubmitted(); err != nil {
		return space.Round{}, err
	}
	d.addEvaluationComponents()
	if err := d.assignSequences(); err != nil {
		return space.Round{}, err
	}
	sampler, err := space.NewSampler(d.space, d.round) // rejects components that cannot be drawn
	if err != nil {
		return space.Round{}, err
	}

	if d.budget.Train > 0 {
		d.round.Effective, err = sampler.Effective()
		if err != nil {
			return space.Round{}, err
		}
	}
	return *d.round, nil
}

// assignSequences gives the training components their positions in the sequences that continue across rounds.
func (d *decision) assignSequences() error {
	space.AssignKronecker(d.space, d.round, d.budget.KroneckerStart)
	switch {
	case !d.budget.EvenAssets:
		return nil
	case d.budget.AfterSearch: // the training set starts anew
		return space.AssignAssets(d.space, d.round, nil)
	}
	return space.AssignAssets(d.space, d.round, d.previous)
}

// note adds a note of the given kind to the round.
func (d *decision) note(kind *roundnote.Kind, args ...any) { d.record(kind.With(args...)) }

// record adds notes to the round, as sentences and as codes.
func (d *decision) record(notes ...roundnote.Note) {
	d.round.Notes = append(d.round.Notes, lists.Map(notes, roundnote.Sentence)...)
	d.round.CodedNotes = append(d.round.CodedNotes, notes...)
}
