package api

import (
	"context"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// A simulation decides the same rounds twice: with the campaign's current policy, and with a candidate. A decision is
// a mixture of components, each of which draws its share of the samples from a slice or from the whole space. The
// evidence is the models' outcomes that a decision is based on, one per row. "Yield" always means a failure rate: the
// fraction of a mixture's samples on which the model would fail. A policy that yields more finds more failures.

// MaxSimulated is the maximum number of rounds in a simulation, and SimulatedRounds is the default.
const (
	MaxSimulated    = 20
	SimulatedRounds = 3
)

// Simulate is the body of POST /v1/campaigns/NAME/simulate: a what-if analysis of a policy. It changes no state.
type Simulate struct {
	Policy string `json:"policy" example:"name: bolder\nshares: {boosted: 0.3}\n" doc:"The candidate policy, as a YAML or JSON document"`
	Rounds int    `json:"rounds,omitempty" minimum:"0" maximum:"20" doc:"The number of future rounds (default 3) or, with replay, of the most recent rounds (default all, at most 20)"`
	Replay bool   `json:"replay,omitempty" doc:"Simulate past rounds, each from its own evidence, instead of future rounds"`
}

// Simulation is the response to [Simulate]. In each [Move], From is what the campaign's current policy decides from
// the same evidence (in a replay, what it decided at the time), and To is what the candidate decides.
type Simulation struct {
	Campaign    string            `json:"campaign"`
	Candidate   string            `json:"candidate" example:"bolder" doc:"The policy that was simulated"`
	Current     string            `json:"current" example:"follow@2" doc:"The policy that it is compared with"`
	Replay      bool              `json:"replay" doc:"Whether these are past rounds"`
	Evidence    loop.Digest       `json:"evidence" doc:"The digest of the evidence that all rounds are decided from; all zero for past rounds, where each has its own"`
	Rows        int64             `json:"rows" doc:"The number of evidence rows; for past rounds, those of the last"`
	Models      []string          `json:"models" doc:"The sealed model versions that the evidence comes from, newest first"`
	Rounds      []SimulatedRound  `json:"rounds"`
	Total       SimulatedTotal    `json:"total"`
	Currency    string            `json:"currency,omitempty" example:"EUR" doc:"The currency of the campaign's price"`
	Boosts      []SimulatedReason `json:"boosts" doc:"The reasons for the boosts in the candidate's last round"`
	Decision    []string          `json:"decision,omitempty" doc:"What the candidate's last round does not boost, and why"`
	Unpredicted []string          `json:"unpredicted" doc:"Caveats: what the simulation cannot predict"`
}

// Move is a value under the current policy (From) and under the candidate (To).
type Move struct {
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// SimulatedRound is one round, decided by both policies.
type SimulatedRound struct {
	Round int `json:"round"`
	SimulatedTotal
	Step   float64          `json:"step" doc:"The fraction of the step towards the candidate's desired mixture that its trust region allows, from 0 to 1"`
	KL     *float64         `json:"kl,omitempty" doc:"The KL divergence of the candidate's mixture from the current policy's, in nats. Omitted if infinite"`
	Beyond float64          `json:"beyond" doc:"The fraction of the candidate's samples that the current policy never generates"`
	Yields []SimulatedYield `json:"yields" doc:"The newest model's estimated failure rate on the samples, for each learn_from entry"`

	Attribution SimulatedAttribution `json:"attribution" required:"false" doc:"The training samples by signal"`
}

// SimulatedAttribution has the causes of a round's samples under the current policy (From) and under the candidate (To).
type SimulatedAttribution struct {
	From Attribution `json:"from"`
	To   Attribution `json:"to"`
}

// SimulatedTotal compares both policies over one round, or over all rounds.
type SimulatedTotal struct {
	Samples   Move             `json:"samples"`
	Seconds   *Move            `json:"gpu_seconds,omitempty" doc:"Estimated generator time, based on the samples so far. Omitted if unknown"`
	Money     *Move            `json:"money,omitempty" doc:"The cost of that time at the campaign's price. Omitted if there is no price"`
	Base      Move             `json:"base" doc:"The share of components that fix no slice"`
	Effective Move             `json:"effective" doc:"The effective sample size under the importance weights"`
	Slices    []SimulatedSlice `json:"slices" doc:"The slices that either policy boosts, largest change first"`
	Levels    []SimulatedLevel `json:"levels" doc:"Samples by factor and level, in the space's order"`
	Coverage  *SimulatedPairs  `json:"coverage,omitempty" doc:"Pairwise coverage over all rounds. Omitted if the space has too many pairs to count"`
}

// SimulatedSlice is a slice that is boosted.
type SimulatedSlice struct {
	Name    string            `json:"name"`
	Slice   map[string]string `json:"slice"`
	Share   Move              `json:"share" doc:"The mixture share of the slice's own component"`
	Quota   Move              `json:"quota" doc:"Samples of the slice's own component"`
	Seconds *Move             `json:"gpu_seconds,omitempty" doc:"Estimated generator time for those samples. Omitted if unknown"`
	Money   *Move             `json:"money,omitempty" doc:"The cost of that time"`
	Samples Move              `json:"samples" doc:"All samples in the slice, from any component"`

	Rows     *int64 `json:"rows,omitempty" doc:"The newest model's outcomes in the slice; in a total, those of the last round that boosts it. Omitted if the decision counted none"`
	Failures *int64 `json:"failures,omitempty" doc:"The number of these outcomes that failed"`
}

// SimulatedLevel is a level of a factor.
type SimulatedLevel struct {
	Factor  string `json:"factor"`
	Level   string `json:"level"`
	Samples Move   `json:"samples"`
	Seconds *Move  `json:"gpu_seconds,omitempty"`
	Money   *Move  `json:"money,omitempty"`
}

// SimulatedPairs counts pairs of levels of two factors that can occur.
type SimulatedPairs struct {
	Possible int  `json:"possible"`
	Covered  Move `json:"covered" doc:"Pairs with at least 5 samples"`
	Never    Move `json:"never" doc:"Pairs without a sample"`
}

// SimulatedYield compares how often one model would fail on each policy's samples. The estimates are off-policy: they
// reweight existing evidence, since the samples are never generated.
type SimulatedYield struct {
	ModelLine string           `json:"model_line"`
	Task      string           `json:"task,omitempty"`
	Metric    string           `json:"metric,omitempty"`
	Rows      decide.YieldRows `json:"rows" doc:"The newest model's rows: how many were used, and how many were excluded for each reason"`
	To        *Yield           `json:"to,omitempty" doc:"The failure rate on the candidate's samples. If omitted, refused gives the reason"`
	From      *Yield           `json:"from,omitempty"`
	// Difference is To minus From. Both use the same rows, so its interval is narrower than theirs.
	Difference *evidence.Interval `json:"difference,omitempty" doc:"The failure rate on the candidate's samples minus that on the current policy's, with a 95% confidence interval"`
	Refused    string             `json:"refused,omitempty" doc:"Why there is no estimate, and what to do"`
}

// Yield is the estimated failure rate on one policy's samples, with its 95% confidence interval.
type Yield struct {
	evidence.Interval
	Effective float64      `json:"effective" doc:"The effective sample size of the estimate; at least 100"`
	Largest   float64      `json:"largest" doc:"The largest fraction of the total weight on one row or group; at most 0.05"`
	Optimism  float64      `json:"optimism" doc:"The correction subtracted for selection bias: the same rows chose the mixture's slices and evaluate them"`
	Slices    []SliceYield `json:"slices" doc:"The estimate for each component of the mixture"`
}

// SliceYield is the estimated failure rate on one part of a mixture.
type SliceYield struct {
	Name      string             `json:"name"`
	Share     float64            `json:"share"`
	Rate      *evidence.Interval `json:"rate,omitempty" doc:"The uncorrected failure rate. Omitted if the effective sample size is below 30"`
	Effective float64            `json:"effective"`
}

// SimulatedReason is why a slice is boosted.
type SimulatedReason struct {
	Name     string `json:"name"`
	Sentence string `json:"sentence"`
}

// Simulate reports what a policy would decide for a campaign. It changes no state.
func (c *Client) Simulate(ctx context.Context, campaign string, what Simulate) (Simulation, error) {
	return postJSON[Simulation](ctx, c, campaignPath(campaign, "simulate"), what)
}

// RoundPair is a round as the current policy and the candidate decide it.
type RoundPair struct{ Current, Candidate *loop.Round }

// NewSimulation converts a simulation to its API form. price is the campaign's price of generator time, learned has
// the model line, task and metric of each of its learn_from entries, and decided has the simulation's rounds.
// The caller sets Campaign, Candidate, Current, Evidence, Rows, Models and Unpredicted.
func NewSimulation(
	space *loop.Space, price loop.Price, simulation *decide.Simulation, learned []loopspace.Learned, decided []RoundPair,
) (Simulation, error) {
	last := decided[len(decided)-1].Candidate
	out := Simulation{
		Currency: price.Currency,
		Rounds:   []SimulatedRound{},
		Boosts:   []SimulatedReason{},
		Decision: last.Notes,
	}

	for i := range simulation.Rounds {
		out.Rounds = append(out.Rounds, newSimulatedRound(space, price, &simulation.Rounds[i], learned, decided[i]))
	}

	out.Total = newSimulatedTotal(space, price,
		simulation.Total(func(r *decide.SimulatedRound) *decide.Profile { return &r.Current }),
		simulation.Total(func(r *decide.SimulatedRound) *decide.Profile { return &r.Candidate }))
	for _, pair := range decided {
		out.Total.addFailures(space, pair)
	}

	// The coverage of pairs of levels is omitted if the space has too many.
	candidate, current, ok, err := simulation.Pairs()
	if err != nil {
		return Simulation{}, err
	}

	if ok {
		out.Total.Coverage = &SimulatedPairs{
			Possible: candidate.Possible,
			Covered:  newMove(current.Covered, candidate.Covered),
			Never:    newMove(current.Never, candidate.Never),
		}
	}

	for _, c := range last.Components {
		if c.Domain == sample.Train && c.Reason != nil && c.Reason.Sentence != "" {
			out.Boosts = append(out.Boosts, SimulatedReason{Name: space.Describe(c.Slice), Sentence: c.Reason.Sentence})
		}
	}
	return out, nil
}

// addFailures gives each slice the counts of its reason, as the explanation of the round has them.
func (t *SimulatedTotal) addFailures(space *loop.Space, pair RoundPair) {
	for _, c := range slices.Concat(pair.Candidate.Components, pair.Current.Components) {
		figures := FiguresOf(c.Reason)
		if figures.Failures == nil || c.Reason.Graded != nil || c.Domain != sample.Train {
			continue
		}

		name := space.Describe(c.Slice)
		if slice := lists.Find(t.Slices, func(s *SimulatedSlice) bool { return s.Name == name }); slice != nil {
			slice.Rows = figures.Rows
			slice.Failures = figures.Failures
		}
	}
}

func newMove[T int | uint64 | float64](current, candidate T) Move {
	return Move{float64(current), float64(candidate)}
}

func newSimulatedRound(
	space *loop.Space, price loop.Price, r *decide.SimulatedRound, learned []loopspace.Learned, pair RoundPair,
) SimulatedRound {
	out := SimulatedRound{
		Round:          r.Number,
		Step:           r.Step,
		Beyond:         r.Beyond,
		Yields:         []SimulatedYield{},
		SimulatedTotal: newSimulatedTotal(space, price, r.Current, r.Candidate),
		Attribution: SimulatedAttribution{
			From: NewDecision(space, pair.Current).Attribution(),
			To:   NewDecision(space, pair.Candidate).Attribution(),
		},
	}
	out.addFailures(space, pair)

	// If the candidate generates samples that the current policy never does, the KL divergence is infinite.
	if r.Beyond == 0 {
		out.KL = &r.KL
	}

	for _, y := range r.Yields {
		yield := SimulatedYield{
			Rows:       y.Rows,
			To:         newYield(space, y.Candidate, pair.Candidate),
			From:       newYield(space, y.Current, pair.Current),
			Difference: y.Above, // how far the candidate's rate is above the current policy's
		}

		if entryIndex := y.From; entryIndex < len(learned) {
			l := &learned[entryIndex]
			yield.ModelLine = l.ModelLine
			yield.Task = l.Task
			yield.Metric = l.Metric
		}
		if y.Refused != nil {
			yield.Refused = y.Refused.Error()
		}
		out.Yields = append(out.Yields, yield)
	}

	return out
}

// newYield converts an estimate to its API form, and names the parts of its mixture. It returns nil for nil.
func newYield(space *loop.Space, y *decide.Yield, round *loop.Round) *Yield {
	if y == nil {
		return nil
	}

	out := &Yield{
		Interval:  y.Rate,
		Effective: y.Effective,
		Largest:   y.Largest,
		Optimism:  y.Optimism,
		Slices:    []SliceYield{},
	}

	for _, s := range y.Slices {
		name := space.Describe(s.Slice)
		switch {
		case s.Cover: // the part that completes the policy's coverage
			name = "coverage"
		case s.Replay: // the part that replays failures on real examples; unrelated to Simulate.Replay
			name = ReplayName
		case s.Over == loopspace.OverCurriculum:
			name += " (" + CurriculumSignal(round) + ")"
		}
		out.Slices = append(out.Slices, SliceYield{Name: name, Share: s.Share, Rate: s.Rate, Effective: s.Effective})
	}
	return out
}

// newSimulatedTotal compares what the current policy (from) and the candidate (to) generate, and what it costs.
func newSimulatedTotal(space *loop.Space, price loop.Price, from, to decide.Profile) SimulatedTotal {
	out := SimulatedTotal{
		Samples:   newMove(from.Samples, to.Samples),
		Base:      newMove(from.Base, to.Base),
		Effective: newMove(from.Effective, to.Effective),
		Slices:    []SimulatedSlice{},
		Levels:    []SimulatedLevel{},
	}

	// Generator time is known either for all entries or for none.
	isTimeKnown := from.Seconds > 0 || to.Seconds > 0
	cost := func(from, to float64) (seconds, money *Move) {
		if !isTimeKnown {
			return nil, nil
		}
		seconds = &Move{from, to}
		if price.Known() {
			money = &Move{price.Of(1000 * from), price.Of(1000 * to)} // Of takes milliseconds
		}
		return seconds, money
	}
	out.Seconds, out.Money = cost(from.Seconds, to.Seconds)

	// Both profiles list the same slices in the same order.
	for i, candidate := range to.Slices {
		current := from.Slices[i]
		slice := SimulatedSlice{
			Name:    space.Describe(candidate.Slice),
			Slice:   space.Names(candidate.Slice),
			Share:   newMove(current.Share, candidate.Share),
			Quota:   newMove(current.Quota, candidate.Quota),
			Samples: newMove(current.Samples, candidate.Samples),
		}
		slice.Seconds, slice.Money = cost(current.Seconds, candidate.Seconds)
		out.Slices = append(out.Slices, slice)
	}

	lists.SortByDescending(out.Slices, func(s SimulatedSlice) float64 { return math.Abs(s.Quota.To - s.Quota.From) })

	// Levels counts the samples by factor and level, and Spent has their generator time in seconds.
	for f := range min(len(to.Levels), len(space.Factors)) {
		for l, n := range to.Levels[f] {
			level := SimulatedLevel{
				Factor:  space.Factors[f].Name,
				Level:   space.Factors[f].Levels[l].Name,
				Samples: newMove(from.Levels[f][l], n),
			}
			level.Seconds, level.Money = cost(from.Spent[f][l], to.Spent[f][l])
			out.Levels = append(out.Levels, level)
		}
	}
	return out
}
