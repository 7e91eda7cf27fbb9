package neighbours

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/tests/long"
)

const discSide = 48

// disc draws a darker disc at a random place on a grainy ground.
func disc(tone, grain float64, random *rand.Rand) image.Image {
	img := image.NewGray(image.Rect(0, 0, discSide, discSide))
	centreX := discSide * (0.3 + 0.4*random.Float64())
	centreY := discSide * (0.3 + 0.4*random.Float64())
	for i := range img.Pix {
		grey := tone + grain*random.NormFloat64()
		if math.Hypot(float64(i%discSide)-centreX, float64(i/discSide)-centreY) < 0.2*discSide {
			grey *= 0.6
		}
		img.Pix[i] = uint8(min(max(grey, 0), 255))
	}
	return img
}

// steer runs the eight rounds of a campaign that Compare tilts, and returns the last round's values of each factor.
func steer(t *testing.T, framing Framing, real []*Views, random *rand.Rand) (values [2][]float64) {
	t.Helper()
	const rounds, roundSamples, comparedRounds = 8, 75, 3
	space, err := spec.ParseSpace([]byte("{name: s, factors: [{name: tone, range: [20, 235]}, {name: grain, range: [0, 40]}]}"))
	if err != nil {
		t.Fatal(err)
	}
	policy := decide.DefaultPolicy()
	policy.Name = "p"

	var previous *loop.Round
	var scenarios []loop.Scenario
	var views []*Views
	for number := 1; number <= rounds; number++ {
		recent := max(0, len(views)-comparedRounds*roundSamples)
		budget := loopspace.Budget{Campaign: "c", Number: number, Train: roundSamples}
		round, err := decide.Decide(&space, &policy, previous, compared(scenarios[recent:], views[recent:], real), budget, random.Uint64())
		if err != nil {
			t.Fatal(err)
		}
		previous = &round

		sampler, _ := loopspace.NewSampler(&space, &round)
		values = [2][]float64{}
		for index := range uint64(roundSamples) {
			scenario, _ := sampler.Scenario(sample.Train, 0, index)
			tone, _ := space.Value(0, scenario)
			grain, _ := space.Value(1, scenario)
			values = [2][]float64{append(values[0], tone), append(values[1], grain)}
			scenarios = append(scenarios, scenario)
			views = append(views, framing.Describe(disc(tone, grain, random)))
		}
	}
	return values
}

// compared returns the evidence of a comparison, as the coordinator builds it.
func compared(scenarios []loop.Scenario, views, real []*Views) *loop.Evidence {
	if len(views) == 0 {
		return nil
	}
	return &loop.Evidence{Scores: lists.Map(Compare(views, real), func(c Comparison) evidence.SampleScores {
		scores := evidence.SampleScores{Model: loop.LikenessGate, View: c.View, Gap: c.Gap, Values: c.Scores, Scored: int64(len(views))}
		for f := range 2 {
			scores.Codes = append(scores.Codes, lists.Map(scenarios, func(s loop.Scenario) loop.Code { return s.Codes[f] }))
			positions := lists.Map(scenarios, func(s loop.Scenario) uint8 { return evidence.Position(s.Fractions[f]) })
			scores.Positions = append(scores.Positions, positions)
		}
		scores.Sort()
		return scores
	})}
}

// Most views depend only on the ratio of grain to tone, so a tilt can settle anywhere on the line of the right ratio.
func TestTheTiltRecoversPlantedValues(t *testing.T) {
	long.Medium(t)
	framing := WholeFraming(image.Pt(discSide, discSide), image.Pt(discSide, discSide))
	for name, planted := range map[string][2][2]float64{
		"dark and smooth":   {{42, 50}, {5.5, 7.5}},
		"dark and grainy":   {{35, 45}, {12, 15}},
		"grey and smooth":   {{70, 80}, {2, 4}},
		"bright and grainy": {{205, 225}, {30, 36}},
	} {
		for seed := range uint64(2) {
			random := rand.New(rand.NewPCG(seed, 0))
			uniform := func(ends [2]float64) float64 { return ends[0] + random.Float64()*(ends[1]-ends[0]) }
			real := lists.Tabulate(45, func(int) *Views {
				return framing.Describe(disc(uniform(planted[0]), uniform(planted[1]), random))
			})

			for f, values := range steer(t, framing, real, random) {
				slices.Sort(values)
				low := values[len(values)/10]
				high := values[len(values)*9/10]
				if high < planted[f][0] || low > planted[f][1] {
					t.Errorf("%s, seed %d: the middle 80 %% of factor %d is %.1f to %.1f, but %v was planted",
						name, seed, f, low, high, planted[f])
				}
			}
		}
	}
}
