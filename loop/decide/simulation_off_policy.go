package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// OffPolicy performs off-policy evaluation: it estimates the failure rate of a mixture that was never
// sampled, by importance weighting the newest model's outcomes on other mixtures with known densities. The
// estimate describes the model as it is now, not the effect of training on the samples.
//
// A row is one outcome, and a line of evidence stands for identical rows. A fold is one of the equal parts into which
// cross-validation divides the rows.
//
// Rows drawn from the target have density π. Rows with source mixture have the density q of the round whose
// π/q matches their importance weight. All rows form one pool with density p = Σ n_r q_r / n (the balance
// heuristic: Veach and Guibas 1995). A row's weight q/p therefore never exceeds its weight under the source
// that covers its scenario best.
//
// The estimate is optimistic if the same rows also decided the mixture, because its slices were chosen where
// those rows failed. Cross-validation measures this bias: the mixture is decided again without one fold of
// the rows, and evaluated on that fold.
type OffPolicy struct {
	// Folds is the number of folds. It is 1 if there are so many rows that omitting a fold makes no difference.
	Folds int

	pools []yieldPool // one per learning objective
}

// yieldPool holds the rows of one learning objective, from which a mixture's yield is estimated: the failure rate of
// the samples that it would generate.
type yieldPool struct {
	rows  YieldRows
	lines []yieldLine
	// groups is the number of groups of correlated rows, such as clips.
	groups int
}

// yieldLine is the part of a line of evidence that falls into one fold.
type yieldLine struct {
	codes   []space.Code
	n, k    float64       // rows, and failures among them
	density space.Density // the density p of the pool
	group   int           // counted from 0; -1 if the line's rows have no group
	fold    int
}

// YieldRows counts the newest model's rows that an estimate uses, and those that it excludes, by reason.
type YieldRows struct {
	Used int64 `json:"used"`
	// Unknown rows lack the level of some factor, and so have no density.
	Unknown int64 `json:"unknown,omitempty"`
	// Impossible rows have scenarios that the current space never draws.
	Impossible int64 `json:"impossible,omitempty"`
	// Unplaced rows were drawn from a mixture that belongs to none of the known rounds.
	Unplaced int64 `json:"unplaced,omitempty"`
	// Probes were drawn from single slices that were suspected of failing.
	Probes int64 `json:"probes,omitempty"`
	// Thinned rows were dropped by subsampling.
	Thinned int64 `json:"thinned,omitempty"`
}

// Total is the number of all rows.
func (y *YieldRows) Total() int64 {
	return y.Used + y.Unknown + y.Impossible + y.Unplaced + y.Probes + y.Thinned
}

// maxPoolLines bounds the cost of an estimate. More lines would barely improve its precision.
const maxPoolLines = 1 << 18

// NewOffPolicy attributes each line of evidence to its source: the target, or one of the past rounds, whose
// samplers must belong to the same space. It returns an *Error if the evidence does not fit the space.
func NewOffPolicy(s *space.Space, e *evidence.Evidence, past []*space.Sampler) (*OffPolicy, error) {
	if err := e.Validate(s); err != nil {
		return nil, err
	}

	// A round without components suffices, because only the density of its target is needed.
	target, err := space.NewSampler(s, &space.Round{Base: space.TargetMarginals(s), Target: space.TargetMarginals(s)})
	if err != nil {
		return nil, err
	}

	// Sort the newest model version's lines by source, and count those that cannot be used.
	o := &OffPolicy{Folds: evidence.NumFolds(e), pools: make([]yieldPool, max(1, len(e.Learned)))}
	sources := make([]linesBySource, len(o.pools))
	for i := range e.Len() {
		if e.Age[i] != 0 {
			continue
		}

		objective := e.From[i]
		pool := &o.pools[objective]
		bySource := &sources[objective]
		codes := lineCodes(e, i)
		switch {
		case slices.Contains(codes, space.Unknown):
			pool.rows.Unknown += e.Rows[i]
		case !possibleScenario(s, codes) || space.TargetSampler(target).Density(codes).Scaled == 0:
			pool.rows.Impossible += e.Rows[i]
		case e.Source[i] == space.SourceProbe:
			pool.rows.Probes += e.Rows[i]
		case e.Source[i] == space.SourceTarget && e.Weight[i] == evidence.MicroUnits: // an importance weight of 1
			bySource.target = append(bySource.target, i)
		default:
			bySource.rounds = append(bySource.rounds, i)
		}
	}

	for i := range o.pools {
		o.pools[i].fill(e, &sources[i], o.Folds, target, past)
	}
	return o, nil
}

// linesBySource are the lines drawn from the target, and those drawn from rounds.
type linesBySource struct{ target, rounds []int }

// fill adds the lines to the pool, each with its pooled density and its fold.
func (p *yieldPool) fill(
	e *evidence.Evidence, bySource *linesBySource, folds int, target *space.Sampler, past []*space.Sampler,
) {
	// Attribute the lines to their rounds, and count the rows of each source: these weight the pooled density.
	lines := slices.Clone(bySource.target)
	roundRows := make([]float64, len(past))
	total := lists.SumOf(bySource.target, func(i int) float64 { return float64(e.Rows[i]) })
	targetRows := total

	for at, round := range sourceRounds(e, bySource.rounds, past) {
		i := bySource.rounds[at]
		if round < 0 {
			p.rows.Unplaced += e.Rows[i]
			continue
		}
		lines = append(lines, i)
		roundRows[round] += float64(e.Rows[i])
		total += float64(e.Rows[i])
	}

	// Add each line with its density and a dense number for its group, split into its folds.
	groups := make(map[uint32]int)
	for _, i := range p.subsample(e, lines) {
		line := yieldLine{codes: lineCodes(e, i), group: -1}
		line.density = space.TargetSampler(target).Density(line.codes).Scale(targetRows / total)
		for r, n := range roundRows {
			if n > 0 {
				line.density = line.density.Add(space.MixtureDensity(past[r], line.codes).Scale(n / total))
			}
		}

		if g := e.Group[i]; g != 0 {
			at, known := groups[g]
			if !known {
				at = len(groups)
				groups[g] = at
			}
			line.group = at
		}

		p.rows.Used += e.Rows[i]
		for fold, part := range evidence.SplitFolds(e, i, folds) {
			line.n = float64(part.Rows)
			line.k = float64(part.Failures)
			line.fold = fold
			if line.n > 0 {
				p.lines = append(p.lines, line)
			}
		}
	}
	p.groups = len(groups)
}

// sourceRounds returns the round that each line was drawn from, or -1: a round whose π/q matches the line's
// importance weight. The evidence does not record the round itself. If several rounds match, it takes the one that
// matches the most rows, and among those the last.
func sourceRounds(e *evidence.Evidence, lines []int, past []*space.Sampler) []int {
	// matches[at][r] reports whether round r could have drawn lines[at]. rows[r] counts the rows that r matches.
	matches := make([][]bool, len(lines))
	rows := make([]int64, len(past))
	for at, i := range lines {
		matches[at] = make([]bool, len(past))
		codes := lineCodes(e, i)
		for r, round := range past {
			q := space.MixtureDensity(round, codes)
			if q.Scaled == 0 {
				continue
			}

			// The stored weight is in micro-units, and was rounded to a whole number of at least 1.
			weight := space.TargetSampler(round).Density(codes).Div(q) * evidence.MicroUnits
			matches[at][r] = math.Abs(max(1, weight)-float64(e.Weight[i])) <= 1+1e-9*weight
			if matches[at][r] {
				rows[r] += e.Rows[i]
			}
		}
	}

	sources := make([]int, len(lines))
	for at := range lines {
		sources[at] = -1
		for r := range past {
			if matches[at][r] && (sources[at] < 0 || rows[r] >= rows[sources[at]]) {
				sources[at] = r
			}
		}
	}
	return sources
}

// subsample subsamples the lines to about maxPoolLines, keeping or dropping whole groups.
func (p *yieldPool) subsample(e *evidence.Evidence, lines []int) []int {
	if len(lines) <= maxPoolLines {
		return lines
	}

	// Keep a line if the 32-bit hash of its group, or of its index if it has no group, is below the limit. space.Whole
	// is 2^32: it scales the limit to the range of the hash, and keeps the keys of groups apart from indices.
	limit := uint64(float64(maxPoolLines) / float64(len(lines)) * space.Whole)
	return slices.DeleteFunc(lines, func(i int) bool {
		key := uint64(i)
		if g := e.Group[i]; g != 0 {
			key = space.Whole + uint64(g)
		}
		drop := sample.Mix64(key)>>32 >= limit
		if drop {
			p.rows.Thinned += e.Rows[i]
		}
		return drop
	})
}

// lineCodes is the scenario of line i.
func lineCodes(e *evidence.Evidence, i int) []space.Code {
	return lists.Map(e.Codes, func(column []space.Code) space.Code { return column[i] })
}

// possibleScenario reports whether codes are a complete scenario of the space, and satisfy its
// constraints. In a complete scenario, a factor has a level exactly if its condition (Factor.When) makes it present.
func possibleScenario(s *space.Space, codes []space.Code) bool {
	for f, code := range codes {
		if code.IsLevel() != space.Present(&s.Factors[f], codes) {
			return false
		}
	}
	return space.Feasible(s, codes)
}
