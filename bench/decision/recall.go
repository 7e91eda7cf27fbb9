package decision

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"gonum.org/v1/gonum/stat/distuv"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// recall measures slice discovery on tables with known ground truth: either no slice, or four slices of .5 to 2 % of
// the rows that fail at .35 against a base rate of .08. A slice is recalled if it is found exactly. A finding is false
// unless it equals, contains or lies within a planted slice or, where ranges are planted, overlaps one by half.
type recall struct{}

func (recall) name() string { return "recall" }

const (
	tablesPerSeed = 5
	plantedSlices = 4
	tableRate     = .08 // the failure rate outside the planted slices
	plantedRate   = .35 // and within them
)

// tableLevels is the number of levels of each factor of a table.
var tableLevels = []int{8, 6, 6, 5, 5, 4, 4, 4}

// trial is a table configuration and a search method.
type trial struct {
	name    string
	rows    int
	null    bool    // no slice is planted
	missing float64 // fraction of values that are unknown
	// A clip is a group of consecutive rows that are not independent, like the frames of a video. clip is the number of
	// rows per clip, and correlation the correlation of errors within one. Half of the factors are constant within a
	// clip.
	clip        int
	correlation float64
	loss        bool // a heavy-tailed loss instead of failures
	// levels is the number of levels per factor (nil means tableLevels). The first ordinal factors are ordered.
	levels  []int
	ordinal int
	// plantRanges plants ranges of adjacent levels.
	plantRanges bool
	// longestRange is the longest range that the search considers; 0 keeps its default.
	longestRange int
	// find is the search method.
	find func(t *table) ([]loop.Slice, error)

	minRecall, maxFalseSlices float64 // goals; 0: none
}

// nullOf returns the same trial without planted slices.
func nullOf(t trial) trial {
	t.name += ", no planted slice"
	t.null = true
	t.minRecall = 0
	t.maxFalseSlices = .05
	return t
}

// trials are all configurations. Findings are those of slice discovery alone, and boosts the slices that a round boosts.
var trials = func() []trial {
	var all []trial
	for _, finder := range []struct {
		name string
		find func(t *table) ([]loop.Slice, error)
	}{{"findings", (*table).survey}, {"boosts", (*table).decide}} {
		for _, t := range []trial{
			{name: "3,000 rows", rows: 3000},
			{name: "10,000 rows", rows: 10_000, minRecall: .95},
			{name: "30,000 rows", rows: 30_000},
			{name: "10,000 rows, half of the values missing", rows: 10_000, missing: .5},
		} {
			t.name = finder.name + " in " + t.name
			t.find = finder.find
			all = append(all, t, nullOf(t))
		}

		for _, correlation := range []float64{.05, .2} {
			name := fmt.Sprintf("%s in 8,000 rows, clips with correlation %g", finder.name, correlation)
			all = append(all,
				nullOf(trial{name: name, rows: 8000, clip: 40, correlation: correlation, find: finder.find}))
		}
	}

	probes := trial{name: "boosts in 3,000 rows, with probes", rows: 3000, find: (*table).probe, minRecall: .5}
	loss := trial{name: "findings in 10,000 rows, heavy-tailed loss", rows: 10_000, find: (*table).survey, loss: true}
	all = append(all, probes, nullOf(probes), loss, nullOf(loss))
	return append(all, rangeTrials()...)
}()

func (recall) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	var out []measure.Measure
	for i := range trials {
		trial := new(trials[i])
		trial.rows = measure.OrQuick(trial.rows, 1000)
		fmt.Fprintf(o.log, "recall: %d of %d, %s\n", i+1, len(trials), trial.name)

		scores, err := trial.scoreTables(ctx, o.seedList())
		if err != nil {
			return nil, err
		}
		out = append(out, scores.measures(trial, o.seedList())...)
	}

	return out, nil
}

// trialScores has an element for each table that a trial has searched.
type trialScores struct {
	recalled, falseRates, falseCounts []float64
	kinds                             recalledKinds
}

// scoreTables searches several tables per seed, and scores each.
func (t *trial) scoreTables(ctx context.Context, seeds []uint64) (*trialScores, error) {
	var s trialScores
	for _, seed := range seeds {
		for n := range measure.OrQuick[uint64](tablesPerSeed, 1) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}

			table := t.table(seed, n)
			found, err := t.find(table)
			if err != nil {
				return nil, fmt.Errorf("%s, seed %d: %w", t.name, seed, err)
			}

			hits, wrong := table.score(found)
			s.recalled = append(s.recalled, float64(hits)/plantedSlices)
			s.kinds.record(table, found)
			s.falseCounts = append(s.falseCounts, float64(wrong))
			s.falseRates = append(s.falseRates, float64(wrong)/float64(max(1, len(found))))
		}
	}

	return &s, nil
}

func (s *trialScores) measures(t *trial, seeds []uint64) []measure.Measure {
	note := fmt.Sprintf("%d tables", len(s.recalled))
	meanOf := func(values []float64, unit string) (m measure.Measure, lower, upper float64) {
		m = measure.Measure{Name: "recall/" + t.name + "/" + unit, Unit: unit, Seeds: seeds, Note: note}
		m.Value, lower, upper = measure.Interval(values)
		return m, lower, upper
	}

	if t.null { // there is nothing to recall, so only the false findings count
		m, lower, upper := meanOf(s.falseCounts, "false slices a run")
		return []measure.Measure{
			m.Within(max(0, lower), upper).WithGoal(m.Value <= t.maxFalseSlices, "<= %v", t.maxFalseSlices),
		}
	}

	recalled, lower, upper := meanOf(s.recalled, "recall")
	recalled = recalled.Share(lower, upper)
	falseRate, lower, upper := meanOf(s.falseRates, "false discovery rate")
	falseRate = falseRate.Share(lower, upper)
	if t.minRecall > 0 {
		recalled = recalled.WithGoal(recalled.Value >= t.minRecall, ">= %v", t.minRecall)
		falseRate = falseRate.WithGoal(falseRate.Value <= .05, "<= 0.05")
	}
	return append([]measure.Measure{recalled, falseRate}, s.kinds.measures(t, seeds, note)...)
}

// table is a random table and its planted slices.
type table struct {
	*trial
	space   *loop.Space
	planted []loop.Slice
	rates   []float64 // failure rates of the planted slices
	codes   [][]loop.Code
	errors  []float64
	groups  []uint32 // by row; nil without clips
	random  *rand.Rand
}

// table draws the trial's nth table of a seed: random shares of the levels, then planted slices, then rows.
func (t *trial) table(seed, n uint64) *table {
	out := &table{trial: t, space: &loop.Space{Name: "table", Version: 1}, random: rand.New(rand.NewPCG(seed, n))}
	for f, levels := range t.factorLevels() {
		factor := loop.Factor{Name: fmt.Sprintf("f%d", f), Kind: space.Categorical}
		if f < t.ordinal {
			factor.Kind = space.Ordinal
		}

		sum := 0.0
		for l := range levels {
			factor.Levels = append(factor.Levels, loop.Level{
				Name:   fmt.Sprintf("l%d", l),
				Target: .4 + out.random.Float64(), // the offset keeps any level from being very rare
			})
			sum += factor.Levels[l].Target
		}

		for l := range levels {
			factor.Levels[l].Target /= sum
		}
		out.space.Factors = append(out.space.Factors, factor)
	}

	if !t.null && t.plantRanges {
		out.plantRuns()
	} else if !t.null {
		out.plant()
	}
	out.draw()
	return out
}

// plant chooses slices of two or three predicates, each with .5 to 2 % of the rows. No two slices share a level.
func (t *table) plant() {
	for len(t.planted) < plantedSlices {
		var slice loop.Slice
		mass := 1.0
		factors := t.random.Perm(len(t.space.Factors))[:2+t.random.IntN(2)]
		slices.Sort(factors)

		for _, f := range factors {
			p := space.Predicate{Factor: f, Level: t.random.IntN(len(t.space.Factors[f].Levels))}
			slice = append(slice, p)
			mass *= t.space.Factors[f].Levels[p.Level].Target
		}

		sharesLevel := slices.ContainsFunc(t.planted, func(other loop.Slice) bool {
			return slices.ContainsFunc(slice, func(p space.Predicate) bool { return other.Level(p.Factor) == p.Level })
		})
		if mass >= .005 && mass <= .02 && !sharesLevel {
			t.planted = append(t.planted, slice)
			t.rates = append(t.rates, plantedRate)
		}
	}
}

// draw generates the rows: their levels and outcomes, after which some levels are made unknown.
func (t *table) draw() {
	t.codes = make([][]loop.Code, len(t.space.Factors))
	rate := tableRate
	for row := range t.rows {
		if t.clip > 0 {
			if row%t.clip == 0 { // a beta-distributed rate per clip gives the requested correlation
				// In a beta-binomial model, the correlation is 1/(α+β+1). a is α+β.
				a := (1 - t.correlation) / t.correlation
				rate = distuv.Beta{Alpha: tableRate * a, Beta: (1 - tableRate) * a, Src: t.random}.Rand()
			}
			t.groups = append(t.groups, uint32(row/t.clip))
		}

		codes := make([]loop.Code, len(t.space.Factors))
		for f := range codes {
			codes[f] = t.level(f)
			continuesClip := t.clip > 0 && row%t.clip > 0
			if continuesClip && f%2 == 0 { // every second factor is constant within a clip
				codes[f] = t.codes[f][row-1]
			}
		}

		t.errors = append(t.errors, t.outcome(codes, rate))
		for f, code := range codes {
			if t.missing > 0 && t.random.Float64() < t.missing {
				code = space.Unknown
			}
			t.codes[f] = append(t.codes[f], code)
		}
	}
}

// level draws a level of factor f, in proportion to the targets.
func (t *table) level(f int) loop.Code {
	u := t.random.Float64()
	for l := range t.space.Factors[f].Levels {
		u -= t.space.Factors[f].Levels[l].Target
		if u < 0 {
			return loop.Code(l)
		}
	}
	return loop.Code(len(t.space.Factors[f].Levels) - 1)
}

// outcome returns 1 for a failure and 0 otherwise, or a log-normal loss (σ = 1.5) that is four times as large in
// planted slices.
func (t *table) outcome(codes []loop.Code, rate float64) float64 {
	in := false
	for i, s := range t.planted {
		if s.Matches(codes) {
			in = true
			rate = max(rate, t.rates[i])
		}
	}

	if t.loss {
		loss := math.Exp(1.5 * t.random.NormFloat64())
		if in {
			loss *= 4
		}
		return loss
	}

	if t.random.Float64() < rate {
		return 1
	}
	return 0
}

// score counts the true and false findings.
func (t *table) score(found []loop.Slice) (hits, wrong int) {
	for _, slice := range found {
		if slices.ContainsFunc(t.planted, slice.Equal) {
			hits++
			continue
		}

		// A finding that is close to a planted slice is neither a hit nor false.
		isClose := func(planted loop.Slice) bool {
			isNested := slice.Within(planted) || planted.Within(slice)
			return isNested || (t.plantRanges && t.overlap(planted, slice) >= .5)
		}
		if !slices.ContainsFunc(t.planted, isClose) {
			wrong++
		}
	}
	return hits, wrong
}

// survey returns the slices that slice discovery finds, including the uncertain ones.
func (t *table) survey() ([]loop.Slice, error) {
	rows := &evidence.Rows{Space: t.space, Codes: t.codes, Error: t.errors, Group: t.groups}
	search := evidence.DefaultSearch()
	if t.longestRange > 0 {
		search.Runs = t.longestRange
	}

	found, err := rows.Survey(search)
	if err != nil {
		return nil, err
	}

	var out []loop.Slice
	for _, f := range slices.Concat(found.Findings, found.Uncertain) {
		out = append(out, f.Slice)
	}
	return out, nil
}

// decide returns the slices that the strategy hone boosts on this table.
func (t *table) decide() ([]loop.Slice, error) {
	round, err := t.decideFirstRound(t.evidence())
	if err != nil {
		return nil, err
	}
	return boostedSlices(round), nil
}

// probe decides on the first nine tenths of the rows, spends the last tenth on the requested probes, and decides again.
// A probe is an evaluation sample from a slice that the first decision suspects, but cannot confirm.
func (t *table) probe() ([]loop.Slice, error) {
	probes := len(t.errors) / 10
	t.truncate(len(t.errors) - probes)
	e := t.evidence()
	round, err := t.decideRound(e, nil, uint64(probes))
	if err != nil {
		return nil, err
	}

	sampler, err := space.NewSampler(t.space, round)
	if err != nil {
		return nil, err
	}

	for i := range round.Components {
		c := &round.Components[i]
		if c.Domain != sample.Evaluation {
			continue
		}

		for index := range c.Quota {
			x, err := sampler.Scenario(c.Domain, c.Number, index)
			if err != nil {
				return nil, err
			}

			e.Append(evidence.Line{
				Codes:    x.Codes,
				Source:   c.Source,
				Origin:   evidence.Synthetic,
				Rows:     1,
				Weight:   max(1, int64(sampler.Weight(c.Domain, c.Number, x.Codes)*evidence.MicroUnits)),
				Failures: int64(t.outcome(x.Codes, tableRate)),
			})
		}
	}

	e.Sort()
	round, err = t.decideRound(e, round, 0)
	if err != nil {
		return nil, err
	}
	return boostedSlices(round), nil
}

// truncate keeps the first rows.
func (t *table) truncate(rows int) {
	t.errors = t.errors[:rows]
	for f := range t.codes {
		t.codes[f] = t.codes[f][:rows]
	}
}

// boostedSlices returns the slices that a round oversamples for training.
func boostedSlices(round *loop.Round) []loop.Slice {
	var out []loop.Slice
	for i := range round.Components {
		c := &round.Components[i]
		if c.Domain == sample.Train && len(c.Slice) > 0 && c.Reason.Value > 0 {
			out = append(out, c.Slice)
		}
	}
	return out
}

// evidence returns the table's rows as outcomes on samples that were drawn from the target.
func (t *table) evidence() *loop.Evidence {
	e := &loop.Evidence{}
	for row := range t.errors {
		l := evidence.Line{Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 1, Failures: int64(t.errors[row])}
		for f := range t.codes {
			l.Codes = append(l.Codes, t.codes[f][row])
		}
		if t.groups != nil {
			l.Group = t.groups[row] + 1 // 0 means no group
		}
		e.Append(l)
	}

	e.Sort()
	return e
}

// decideFirstRound decides a first round, without probes.
func (t *table) decideFirstRound(e *loop.Evidence) (*loop.Round, error) {
	return t.decideRound(e, nil, 0)
}

// decideRound decides the round that follows previous, which may be nil, with a budget of probes.
func (t *table) decideRound(e *loop.Evidence, previous *loop.Round, probes uint64) (*loop.Round, error) {
	policy := decide.DefaultPolicy()
	policy.Name = "recall"
	policy.Version = 1
	if t.longestRange > 0 {
		policy.Search.Runs = t.longestRange
	}

	// Boost every finding, however small its value.
	policy.Shares.Smallest = 1e-6
	campaign := loop.Campaign{Name: "recall", Samples: 1 << 20, Evaluation: space.EvaluationPlan{Probe: probes}}
	budget := budgetAfter(previous, t.space, campaign)
	round, err := decide.Decide(t.space, &policy, previous, e, budget, 1)
	return &round, err
}
