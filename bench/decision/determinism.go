package decision

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// determinism checks rule I4 of docs/rules.md: it repeats sequences of decisions under conditions that must not affect
// them, and counts the rounds whose bytes differ.
type determinism struct{}

func (determinism) name() string { return "determinism" }

const (
	chainRounds = 4
	chainSeeds  = 2 // at most: nondeterminism shows up immediately
)

// chainRows returns the number of evidence rows per round.
func chainRows() uint64 { return measure.OrQuick[uint64](6000, 500) }

// conditions are the variations that must not affect a decision.
var conditions = []struct {
	name string
	run  func(c chain) ([][]byte, error)
}{
	{"row-order", func(c chain) ([][]byte, error) {
		c.shuffle = true
		return c.decide()
	}},
	{"one-processor", func(c chain) ([][]byte, error) {
		// The inner call sets the limit now, and returns the old one for the deferred call to restore.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		return c.decide()
	}},
	{"two-processors", func(c chain) ([][]byte, error) {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
		return c.decide()
	}},
	{"evidence-object", func(c chain) ([][]byte, error) {
		c.encode = true
		return c.decide()
	}},
	{"restored", func(c chain) ([][]byte, error) {
		c.restore = true
		return c.decide()
	}},
}

func (determinism) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	// For each seed, world and strategy, decide a reference chain of rounds. Then repeat it under each condition.
	differing := make([]int, len(conditions))
	rounds := 0
	seeds := o.seedList()[:min(o.seeds, chainSeeds)]
	for i, seed := range seeds {
		for _, worldName := range o.worlds {
			w, err := newWorld(worldName, false)
			if err != nil {
				return nil, err
			}

			fmt.Fprintf(o.log, "determinism: seed %d of %d, world %s\n", i+1, len(seeds), worldName)
			for _, strategy := range o.strategies {
				if err := ctx.Err(); err != nil {
					return nil, err
				}

				c := chain{world: w, strategy: strategy, seed: seed}
				reference, err := c.decide()
				if err != nil {
					return nil, fmt.Errorf("%s by %s, seed %d: %w", worldName, strategy, seed, err)
				}

				rounds += len(reference)
				for condition := range conditions {
					repeated, err := conditions[condition].run(c)
					if err != nil {
						return nil, fmt.Errorf("%s by %s, seed %d, %s: %w",
							worldName, strategy, seed, conditions[condition].name, err)
					}
					for round := range reference {
						if !bytes.Equal(reference[round], repeated[round]) {
							differing[condition]++
						}
					}
				}
			}
		}
	}

	var out []measure.Measure
	for condition := range conditions {
		out = append(out, measure.Measure{
			Name:  "determinism/" + conditions[condition].name,
			Value: float64(differing[condition]),
			Unit:  "rounds differ",
			Seeds: seeds,
			Note:  fmt.Sprintf("of %d rounds, by %d strategies in %d worlds", rounds, len(o.strategies), len(o.worlds)),
		}.
			WithGoal(differing[condition] == 0, "0"))
	}
	return out, nil
}

// chain is a campaign without a learner: its evidence is random, with a higher failure rate in the planted slices.
type chain struct {
	world    *world
	strategy string
	seed     uint64

	flat    bool // all scenarios have the same failure rate
	shuffle bool // evidence arrives in another order
	encode  bool // evidence is encoded and decoded
	restore bool // space, policy and previous round come from JSON
}

// decide returns the canonical bytes of the chain's rounds.
func (c chain) decide() ([][]byte, error) {
	rounds, err := c.rounds(chainRounds)
	var out [][]byte
	for _, r := range rounds {
		out = append(out, r.Canonical())
	}
	return out, err
}

// rounds decides n rounds, each from the previous round and the evidence that followed it.
func (c chain) rounds(n int) ([]*loop.Round, error) {
	policy := decide.DefaultPolicy()
	policy.Name = "chain"
	policy.Version = 1
	policy.Strategy = c.strategy

	space := c.world.space
	var previous *loop.Round
	var evidence *loop.Evidence
	var out []*loop.Round
	for number := 1; number <= n; number++ {
		// Imitate a restart, after which the inputs of a decision come from storage.
		if c.restore {
			restoredSpace := loop.Space{}
			restoredPolicy := decide.Policy{}
			if err := jsonRoundTrip(space, &restoredSpace); err != nil {
				return nil, err
			}
			if err := jsonRoundTrip(&policy, &restoredPolicy); err != nil {
				return nil, err
			}

			if previous != nil {
				restoredRound := loop.Round{}
				if err := jsonRoundTrip(previous, &restoredRound); err != nil {
					return nil, err
				}
				previous = &restoredRound
			}

			space = &restoredSpace
			policy = restoredPolicy
		}

		budget := budgetAfter(previous, space, loop.Campaign{
			Name:       "chain",
			Samples:    1500,
			Evaluation: loopspace.EvaluationPlan{Target: 100, Mixture: 100},
		})
		round, err := decide.Decide(space, &policy, previous, evidence, budget, c.seed)
		if err != nil {
			return nil, err
		}

		out = append(out, &round)
		previous = &round
		evidence, err = c.evidence(number)
		if err != nil {
			return nil, err
		}
	}

	return out, nil
}

func jsonRoundTrip(from, to any) error {
	b, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, to)
}

// evidence returns the evidence of the round's model version (age 0) and the previous one (age 1). A version's rows
// depend only on its own number, so they are the same when the next round sees them again.
func (c chain) evidence(number int) (*loop.Evidence, error) {
	var lines []evidence.Line
	for age := range min(number, 2) {
		random := rand.New(rand.NewPCG(c.seed, uint64(number-age)))

		// A first round without evidence serves only as a source of scenarios.
		policy := decide.DefaultPolicy()
		policy.Name = "exam"
		policy.Version = 1
		policy.Strategy = decide.StrategyHone
		round, err := decide.Decide(c.world.space, &policy, nil, nil, loopspace.Budget{
			Campaign: "exam",
			Number:   number - age,
			Train:    chainRows(),
		}, c.seed)
		if err != nil {
			return nil, err
		}

		sampler, err := loopspace.NewSampler(c.world.space, &round)
		if err != nil {
			return nil, err
		}

		for index := range chainRows() {
			scenario, err := sampler.Scenario(sample.Train, 0, index)
			if err != nil {
				return nil, err
			}

			// A row fails with a probability of 6 %, or of 70 % in a planted slice.
			rate := .06
			for _, slice := range slices.Concat(c.world.learnable, []loop.Slice{c.world.unlearnable}) {
				if !c.flat && slice.Matches(scenario.Codes) {
					rate = .7
				}
			}

			line := evidence.Line{
				Codes:  scenario.Codes,
				Age:    uint8(age),
				Source: loopspace.SourceMixture,
				Origin: evidence.Synthetic,
				Rows:   1,
				Weight: int64(sampler.Weight(sample.Train, 0, scenario.Codes) * evidence.MicroUnits),
				Loss:   int64(random.Uint64N(evidence.MicroUnits)),
			}
			if random.Float64() < rate {
				line.Failures = 1
			}
			lines = append(lines, line)
		}
	}

	if c.shuffle {
		// The offset keeps this random stream apart from those of the rows.
		random := rand.New(rand.NewPCG(c.seed, uint64(1000+number)))
		random.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	}

	e := &loop.Evidence{}
	for _, line := range lines {
		e.Append(line)
	}

	e.Sort()
	if c.encode {
		decoded, err := evidence.DecodeEvidence(e.Encode())
		return &decoded, err
	}
	return e, nil
}
