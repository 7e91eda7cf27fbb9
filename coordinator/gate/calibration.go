package gate

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"hone/internal/lists"
	"hone/loop"
)

// This file turns the scores of a calibrated gate into verdicts, by split conformal prediction (C30).
//
// A gate has checks, each of which gives a sample one score; a higher score is worse. Samples are grouped into strata
// by their factor levels, such as "class=7". For each check and stratum, the threshold is a high quantile of the scores
// of valid samples, chosen so that a new valid sample exceeds it with a probability of at most alpha. With alpha = 0.01
// and 199 scores, the threshold is the 198th lowest; with fewer than 99 scores there is none.
//
// The scores of valid samples have three sources:
//
//   - reference: the samples of the gate's reference dataset;
//   - reviewed: samples for which the gate had no threshold, and which a reviewer accepted;
//   - appealed: samples that the gate rejected, and which a reviewer accepted.

// conformalRank returns the 1-based rank, among n ascending scores, of the split conformal threshold:
// ⌈(n+1)(1-α)⌉ (Bates et al., arXiv 2104.08279). A rank above n means that there are too few scores.
func conformalRank(n int, alpha float64) int {
	return n + 1 - int(float64(n+1)*alpha+roundingSlack) // ⌈(n+1)(1-α)⌉ = n+1 - ⌊(n+1)α⌋
}

// referencesNeeded is the smallest n for which conformalRank(n, alpha) <= n.
func referencesNeeded(alpha float64) int { return int(math.Ceil((1-roundingSlack)/alpha)) - 1 }

// roundingSlack keeps a product such as 3000 × (0.001 / 3) from being rounded down to 0.
const roundingSlack = 1e-9

// stratumOf names a stratum, as in "class=7,light=low". It is empty if there are no factors.
func stratumOf(space *loop.Space, factors []int, level func(factor int) string) string {
	return strings.Join(lists.Map(factors, func(f int) string { return space.Factors[f].Name + "=" + level(f) }), ",")
}

// stratum names the stratum of a sample.
func (c *configuredGate) stratum(s *Sample) string {
	return stratumOf(s.Space, c.strata, func(f int) string { return s.Space.Text(f, s.Scenario.Codes[f]) })
}

// strataScores holds scores by stratum and check: s[stratum][check] lists the scores of the stratum's samples.
type strataScores map[string][][]float64

func (s strataScores) get(stratum string, check int) []float64 {
	if s[stratum] == nil {
		return nil
	}
	return s[stratum][check]
}

// add adds one sample's scores, one per check. It skips NaN, which means that the check does not apply.
func (s strataScores) add(stratum string, values []float64) {
	if s[stratum] == nil {
		s[stratum] = make([][]float64, len(values))
	}
	for i, x := range values {
		if !math.IsNaN(x) {
			s[stratum][i] = append(s[stratum][i], x)
		}
	}
}

// score calls a scorer and verifies its result.
func (c *configuredGate) score(ctx context.Context, scorer Scorer, s *Sample) (scored Scored, err error) {
	defer recoverAs(&err)
	scored, err = scorer(ctx, s)
	if err != nil || scored.Reject != "" {
		return scored, err
	}

	hasInfinity := slices.ContainsFunc(scored.Values, func(x float64) bool { return math.IsInf(x, 0) })
	if hasInfinity || len(scored.Values) != len(c.plan.Checks) {
		err = fmt.Errorf("expected %d finite scores, got %v", len(c.plan.Checks), scored.Values)
	}
	return scored, err
}

// scoreEach scores samples in parallel, within the stage's bound on decoded images. It calls visit for one at a time.
func (s *Stage) scoreEach(
	ctx context.Context, c *configuredGate, scorer Scorer, samples iter.Seq2[*Sample, error], visit func(*Sample, Scored),
) error {
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)

	// A gate with slots of its own, such as a gate program, is limited by those; any other by the stage's.
	group.SetLimit(cap(s.cpuSlots))
	slots := s.slots[c.gate.Name()]
	if slots != nil {
		group.SetLimit(slots.size)
	}

	for sample, err := range samples {
		if err != nil || ctx.Err() != nil {
			group.Go(func() error { return cmp.Or(err, ctx.Err()) }) // reports the error through Wait
			break
		}

		group.Go(func() error {
			res := &resources{stage: s}
			defer res.release()

			if slots == nil { // a slow gate program must not hold the slots of the built-in gates
				if err := res.acquire(ctx, sample); err != nil {
					return err
				}
			}

			scored, err := c.score(ctx, scorer, sample)
			if err != nil {
				return fmt.Errorf("score %s: %w", sample.Name.Key(), err)
			}
			mu.Lock()
			defer mu.Unlock()
			visit(sample, scored)
			return nil
		})
	}

	return group.Wait()
}

// scoreReference returns the sorted scores of the calibration part of the reference: the samples that the scorer was
// not fitted on.
func (s *Stage) scoreReference(
	ctx context.Context, c *configuredGate, data *Data, scorer Scorer,
) (strataScores, error) {
	scores := strataScores{}
	reason := ""
	samples := data.samples(ctx, c.plan.CalibrateOn, data.forCalibration)
	err := s.scoreEach(ctx, c, scorer, samples, func(sample *Sample, scored Scored) {
		reason = max(reason, scored.Reject) // any reason will do, but it must not depend on the order of the calls
		if scored.Reject == "" {
			scores.add(c.stratum(sample), scored.Values)
		}
	})
	if err != nil {
		return nil, err
	}

	if len(scores) == 0 && reason != "" {
		return nil, fmt.Errorf("none of the samples of %s can be scored: %s",
			c.setup.References[c.plan.CalibrateOn], reason)
	}
	for _, checks := range scores {
		for _, values := range checks {
			slices.Sort(values)
		}
	}
	return scores, nil
}

// reviewedScores collects, in the order of the verdicts, the scores of accepted samples that the gate could not judge,
// and of those that it rejected. If another version of the gate scored a sample, the scores in rescored are used
// instead, and a sample without any is skipped.
func (c *configuredGate) reviewedScores(
	space *loop.Space, rescored map[loop.Digest][]float64,
) (unjudged, appealed strataScores) {
	unjudged = strataScores{}
	appealed = strataScores{}
	for _, r := range c.accepted {
		values := rescored[r.digest]
		if !r.outdated {
			values = c.storedScores(r.Reviewed)
		}

		scores := unjudged
		if r.RejectedBy == c.gate.Name() {
			scores = appealed
		}
		if values != nil {
			scores.add(c.stratumAt(space, r.Levels), values)
		}
	}

	return unjudged, appealed
}

// storedScores returns a reviewed sample's score for each check, or NaN where it has none.
func (c *configuredGate) storedScores(r *loop.Reviewed) []float64 {
	return lists.Map(c.plan.Checks, func(check Check) float64 {
		name := c.gate.Name() + "." + check.Name
		score, ok := lists.First(r.Scores, func(s loop.Score) bool { return s.Name == name })
		if ok {
			return score.Value
		}
		return math.NaN()
	})
}

// stratumAt returns the stratum of a sample that has these levels, by factor.
func (c *configuredGate) stratumAt(space *loop.Space, levels map[string]string) string {
	return stratumOf(space, c.strata, func(f int) string { return levels[space.Factors[f].Name] })
}

// Threshold is the threshold of one check in one stratum.
type Threshold struct {
	// Value is valid if Set. A score above it fails the check.
	Value float64
	Set   bool
	// Explicit means that Value is a parameter or the check's default, and was not calibrated.
	Explicit bool
	// References counts the scores of valid samples. Calibration needs at least Needed.
	References, Needed int
}

// Calibrated is a calibrated gate with its thresholds (C30).
type Calibrated struct {
	*configuredGate
	scorer Scorer
	// reference is sorted. reviewed and appealed are the results of reviewedScores.
	reference, reviewed, appealed strataScores
	gating                        *loop.Gating
	// alpha is each check's share of the false-rejection budget.
	alpha float64

	thresholds sync.Map // stratum → []Threshold
}

// Name is the gate's name.
func (c *Calibrated) Name() string { return c.gate.Name() }

// Checks returns the gate's checks.
func (c *Calibrated) Checks() []Check { return c.plan.Checks }

// Private reports whether scores and thresholds must not be shown.
func (c *Calibrated) Private() bool { return c.plan.Private }

// Stratum names the stratum of a sample, as in "class=7,light=low". It is empty if the gate has one stratum.
func (c *Calibrated) Stratum(s *Sample) string { return c.stratum(s) }

// Thresholds returns a stratum's thresholds, in the order of the checks. The slice must not be modified.
func (c *Calibrated) Thresholds(stratum string) []Threshold {
	if cached, ok := c.thresholds.Load(stratum); ok {
		return cached.([]Threshold)
	}

	thresholds := make([]Threshold, len(c.plan.Checks))
	for i, check := range c.plan.Checks {
		if value, ok := c.explicit[check.Name]; ok {
			thresholds[i] = Threshold{Value: value, Set: true, Explicit: true}
			continue
		}

		alpha := c.alpha
		if check.Flag != "" { // the check only flags samples for review, and so uses none of the budget
			alpha = FlagRate
		}
		t := calibrate(alpha, c.reference.get(stratum, i), c.reviewed.get(stratum, i), c.appealed.get(stratum, i))
		if t.Set && check.Floor != nil {
			t.Value = max(t.Value, *check.Floor)
		}
		thresholds[i] = t
	}

	// Cache only the strata that have scores. The others are unbounded in number.
	if c.reference[stratum] != nil || c.reviewed[stratum] != nil {
		c.thresholds.Store(stratum, thresholds)
	}
	return thresholds
}

// calibrate returns the conformal threshold of one check in one stratum (C30, C32).
//
// Reviewed scores count only until there are enough: later samples were judged with the threshold, so they are below
// it by selection. Appealed scores were selected for being high, so they cannot establish a threshold, and count only
// if they are above it. They can then only raise it, which keeps the bound on false rejections.
func calibrate(alpha float64, reference, reviewed, appealed []float64) Threshold {
	t := Threshold{Needed: referencesNeeded(alpha)}

	// Fill up a reference that is too small with the earliest reviewed scores.
	scores := reference
	if shortfall := min(t.Needed-len(reference), len(reviewed)); shortfall > 0 {
		scores = slices.Concat(reference, reviewed[:shortfall])
		slices.Sort(scores)
	}

	t.References = len(scores)
	rank := conformalRank(len(scores), alpha)
	if rank > len(scores) {
		return t
	}

	t.Value = scores[rank-1]
	t.Set = true

	// Add the appealed scores that exceed the threshold, and take the quantile again.
	above := slices.DeleteFunc(slices.Clone(appealed), func(x float64) bool { return x <= t.Value })
	if len(above) > 0 {
		scores = slices.Concat(scores, above)
		slices.Sort(scores)
		t.Value = scores[conformalRank(len(scores), alpha)-1]
		t.References = len(scores)
	}
	return t
}

// Judge rejects a sample if a score exceeds its threshold. If a check has no threshold in the sample's stratum, the
// sample is marked for review instead.
func (c *Calibrated) Judge(ctx context.Context, s *Sample) (ok bool, reason string, scores []loop.Score, err error) {
	scored, err := c.score(ctx, c.scorer, s)
	if err != nil || scored.Reject != "" {
		return false, scored.Reject, nil, err
	}

	stratum := c.stratum(s)
	var flags []string
	if scored.Review {
		flags = append(flags, ScoreReview)
	}

	for i, threshold := range c.Thresholds(stratum) {
		check := c.plan.Checks[i]
		value := scored.Values[i]
		if math.IsNaN(value) {
			continue
		}

		scores = append(scores, loop.Score{Name: check.Name, Value: value})
		switch {
		case !threshold.Set:
			flags = append(flags, ScoreReview)
		case value <= threshold.Value: // the check passes
		case check.Flag != "":
			flags = append(flags, check.Flag)
		case reason == "": // the first check that fails gives the reason
			reason = c.reason(check, threshold, stratum)
		}
	}

	if c.plan.Private { // its scores must not be stored
		return reason == "", reason, nil, nil
	}

	// Flags put an accepted sample into the review queue. Each is stored once, as a score of 1.
	if reason == "" {
		slices.Sort(flags)
		for _, flag := range slices.Compact(flags) {
			scores = append(scores, loop.Score{Name: flag, Value: 1})
		}
	}
	return reason == "", reason, scores, nil
}

// reason words the rejection by a check. It omits the score, which is stored separately, so that equal rejections are
// counted together.
func (c *Calibrated) reason(check Check, t Threshold, stratum string) string {
	problem := cmp.Or(check.Problem, "check "+check.Name+" failed")
	switch {
	case c.plan.Private:
		return problem
	case t.Explicit || stratum == "":
		return fmt.Sprintf("%s: %s is above %.4g", problem, check.Name, t.Value)
	}
	return fmt.Sprintf("%s: %s is above %.4g, the threshold for %s", problem, check.Name, t.Value, stratum)
}
