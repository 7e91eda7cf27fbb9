package leader_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

func versionWith(t *testing.T, version int, factors ...string) *loop.Space {
	t.Helper()
	s, err := spec.ParseSpace([]byte("{name: parts, factors: [" + strings.Join(factors, ", ") + "]}"))
	if err != nil {
		t.Fatal(err)
	}
	s.Version = version
	return &s
}

const (
	partFactor  = "{name: part, levels: [nut, washer, bolt]}"
	speedFactor = "{name: speed, edges: [0, 10, 20, 30]}"
)

func TestASampleKeepsItsMeaningInAnotherVersionC47(t *testing.T) {
	first := versionWith(t, 1, partFactor, speedFactor)
	boltAt15 := loop.Scenario{Codes: []loop.Code{2, 1}, Fractions: []uint32{0, 1 << 31}}

	for _, c := range []struct {
		factors, want string
		retired       bool
	}{
		{speedFactor + ", {name: part, levels: [screw, bolt, nut]}", "15 bolt", false},
		{"{name: item, was: part, levels: [{name: nut}, {name: pin, was: bolt}]}", "pin", false},
		{"{name: speed, edges: [12, 14, 40]}", "15", false},
		{"{name: lens, levels: [clean, dirty]}", "unknown", false},
		{"{name: lens, levels: [clean, dirty], earlier: clean}", "clean", false},
		{"{name: angle, edges: [0, 45, 90], earlier: 0}", "0", false},
		{partFactor + ", {name: hole, levels: [a, b], when: {part: nut}, earlier: a}", "bolt absent", false},
		{"{name: part, levels: [nut, washer, bolt], retired: [bolt]}", "bolt", true},
		{"{name: part, levels: [nut, washer]}", "unknown", true},
		{"{name: speed, edges: [0, 5, 10]}", "unknown", true},
	} {
		translation := space.NewTranslation(first, versionWith(t, 2, c.factors))
		scenario := translation.Scenario(boltAt15)

		var got []string
		for f, code := range scenario.Codes {
			got = append(got, translation.To.Text(f, code))
			if value, ok := translation.To.Value(f, scenario); ok {
				got[f] = fmt.Sprint(value)
			}
		}
		if retired := translation.Retires(boltAt15); strings.Join(got, " ") != c.want || retired != c.retired {
			t.Errorf("%s: got %v, retired %v; want %s, retired %v", c.factors, got, retired, c.want, c.retired)
		}
	}
}

func TestARenameCountsInBothDirectionsAfterItsKeyIsRemoved(t *testing.T) {
	first := versionWith(t, 1, partFactor)
	renamed := versionWith(t, 2, "{name: item, was: part, levels: [{name: nut}, {name: pin, was: bolt}]}")
	tidied := versionWith(t, 3, speedFactor, "{name: item, levels: [pin, nut]}")

	forward, _ := space.NewTranslation(first, tidied, renamed).Slice(loop.Slice{{Factor: 0, Level: 2}})
	back, _ := space.NewTranslation(tidied, first, renamed).Slice(forward)

	if got := tidied.Describe(forward) + ", " + first.Describe(back); got != "item=pin, part=bolt" {
		t.Errorf("got %s", got)
	}
}

func TestARangeLastsAsLongAsItsEdges(t *testing.T) {
	first := versionWith(t, 1, speedFactor)
	split := space.NewTranslation(first, versionWith(t, 2, "{name: speed, edges: [0, 10, 15, 20, 25]}"))

	if got, _ := split.Slice(loop.Slice{{Level: 1}}); !got.Equal(loop.Slice{{Level: 1, Run: 1}}) {
		t.Errorf("10 to 20 has become %s", split.To.Describe(got))
	}
	if got, ok := split.Slice(loop.Slice{{Level: 2}}); ok {
		t.Errorf("20 to 30 has become %s", split.To.Describe(got))
	}
}

// resultsIn returns outcomes in which bolts fail, and scores that rise with the speed.
func resultsIn(t *testing.T, s *loop.Space, random *rand.Rand) *loop.Evidence {
	t.Helper()
	e := &loop.Evidence{}
	scores := evidence.SampleScores{Model: "net@1", Scored: 300, Codes: make([][]loop.Code, len(s.Factors))}
	for range scores.Scored {
		line := evidence.Line{Source: space.SourceTarget, Origin: evidence.Real, Weight: evidence.MicroUnits, Rows: 20, Failures: 1}
		score := random.Float64()
		for f, factor := range s.Factors {
			level := random.IntN(len(factor.Levels))
			score += factor.Levels[level].Low
			if factor.Levels[level].Name == "bolt" {
				line.Failures = 10
			}

			code := loop.Code(level)
			if factor.Name == "lens" && random.IntN(2) == 0 {
				code = space.Unknown
			}
			line.Codes = append(line.Codes, code)
			scores.Codes[f] = append(scores.Codes[f], code)
		}
		e.Append(line)
		scores.Values = append(scores.Values, score)
	}
	e.Sort()
	e.Scores = []evidence.SampleScores{scores}
	return e
}

func budgetOfRound(number int) space.Budget {
	return space.Budget{
		Campaign: "c", Number: number, Train: 2000, QuotaBy: "part", Evaluation: space.EvaluationPlan{Mixture: 20, Probe: 20},
		KroneckerStart: 1,
	}
}

func policyWith(t *testing.T, keys string) *decide.Policy {
	t.Helper()
	p, err := spec.ParsePolicy([]byte("{name: p, " + keys + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return &p
}

func TestBoostsAndTheTiltContinueInAnotherVersionC47(t *testing.T) {
	policy := policyWith(t, "strategy: hone")
	first := versionWith(t, 1, partFactor, speedFactor)
	round, err := decide.Decide(first, policy, nil, resultsIn(t, first, rand.New(rand.NewPCG(1, 1))), budgetOfRound(1), 1)
	if err != nil {
		t.Fatal(err)
	}

	second := versionWith(t, 2, "{name: speed, edges: [0, 5, 10, 20, 40]}", "{name: part, levels: [bolt, screw, nut]}")
	next, err := decide.Decide(second, policy, space.NewTranslation(first, second).Previous(&round), nil, budgetOfRound(2), 1)
	if err != nil {
		t.Fatal(err)
	}

	if m := next.Memory.Slices; len(m) != 1 || second.Describe(m[0].Slice) != "part=bolt" || m[0].Round != 1 {
		t.Errorf("got the memory %+v, want part=bolt since round 1", m)
	}
	if next.Tilt == nil || next.Tilt.Factors[0].Factor != second.Factor("speed") {
		t.Fatalf("got the tilt %+v, want one of speed", next.Tilt)
	}
	if odds := next.Tilt.Factors[0].Odds[0]; odds[0] != odds[1] || odds[3] <= odds[0] {
		t.Errorf("got the odds %v, want equal ones for the halves of the split bin, and higher ones at the end", odds)
	}
}

func TestFailingCellsLastOnlyWithTheirLevelsC47(t *testing.T) {
	first := versionWith(t, 1, partFactor, speedFactor)
	factor := space.TiltedFactor{Factor: 0, Odds: [][]float64{{1, 1, 0.001}}, Ranks: make([]float64, 3), Failing: []int{2}}
	round := &loop.Round{Tilt: &space.Tilt{Factors: []space.TiltedFactor{factor}}}

	for factors, want := range map[string][]int{
		speedFactor + ", " + partFactor:             {2},
		"{name: part, levels: [bolt, nut, washer]}": nil,
	} {
		translated := space.NewTranslation(first, versionWith(t, 2, factors)).Previous(round)

		if got := translated.Tilt.Factors[0].Failing; !slices.Equal(got, want) {
			t.Errorf("%s: got the failing cells %v, want %v", factors, got, want)
		}
	}
}

func TestEveryStrategyDecidesThroughAnyChangesOfTheSpaceC47(t *testing.T) {
	long.Medium(t)
	variants := [][]string{
		{
			partFactor, "{name: part, levels: [screw, bolt, nut, washer]}", "{name: part, levels: [nut, washer]}",
			"{name: part, levels: [nut, washer, bolt], retired: [bolt]}",
			"{name: part, levels: {nut: 0.5, washer: 0.5, bolt: 0}, retired: [bolt]}",
		},
		{speedFactor, "{name: speed, edges: [5, 10, 15, 20, 50]}", "{name: speed, levels: [slow, fast]}", ""},
		{"{name: lens, levels: [clean, dirty]}", ""},
	}
	policies := []string{
		"strategy: hone", "curriculum: {share: 0.2}", "coverage: {order: 2, samples: 2, share: 0.1}",
		"strategy: " + decide.StrategyFailure, "strategy: learnability", "strategy: doremi", "strategy: odm",
	}

	for seed := range uint64(14) {
		random := rand.New(rand.NewPCG(seed, 1))
		arms := decide.Arms{Stable: policyWith(t, policies[int(seed)%len(policies)])}
		if seed%2 == 1 {
			arms.Canary = policyWith(t, policies[random.IntN(len(policies))])
			arms.Share = decide.MostCanary
		}

		var previous *loop.Round
		var before *loop.Space
		for number := 1; number <= 8; number++ {
			factors := []string{"{name: light, levels: [low, day]}"}
			for _, choices := range variants {
				if choice := choices[random.IntN(len(choices))]; choice != "" {
					factors = slices.Insert(factors, random.IntN(len(factors)+1), choice)
				}
			}
			s := versionWith(t, number, factors...)
			if previous != nil {
				previous = space.NewTranslation(before, s).Previous(previous)
			}

			round, err := arms.Decide(s, previous, resultsIn(t, s, random), budgetOfRound(number), seed)
			if err != nil || round.Quota(sample.Train) != 2000 {
				t.Fatalf("seed %d, round %d with %v: got %d samples, %v", seed, number, factors, round.Quota(sample.Train), err)
			}
			previous = &round
			before = s
		}
	}
}
