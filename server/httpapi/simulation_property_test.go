package httpapi_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// randomCampaign has the documents of a campaign over the factors part, light and size.
type randomCampaign struct {
	space, policy, campaign string
	hasScores               bool
}

func drawCampaign(seed uint64) randomCampaign {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	policies := []string{
		"", "minimum_rows: 100", "objective: tail", "minimum_rows: 100\ncurriculum: {share: 0.3}",
		"window: 1\nfailures: slices", "minimum_rows: 100\nstrategy: doremi", "pins: [{slice: {light: day}, share: 0.1}]",
	}

	return randomCampaign{
		space: fmt.Sprintf("{name: lab, factors: [{name: part, levels: %s}, {name: light, levels: %s}, "+
			"{name: size, edges: [0, 1, 2, 3]}]}",
			pick("[nut, bolt, pin]", "{nut: 0.83, bolt: 0.11, pin: 0.06}"),
			pick("[night, dusk, day]", "[night, dusk, day], sticky: 2", "{night: 0.4, dusk: 0, day: 0.6}")),
		policy: "name: p\n" + policies[seed%uint64(len(policies))],
		campaign: fmt.Sprintf("{name: c, space: lab, policy: p, generator: shapes, seed: %d, samples: %d, rounds: 3, "+
			"decide: propose, learn_from: [{model_line: net}] %s}",
			seed, 100+random.IntN(50), pick("", ", quota_by: part", ", quota_by: part")),
		hasScores: random.IntN(2) == 0,
	}
}

// evidence answers a query as a view would: nuts and large parts fail, and dark samples score high.
func (c randomCampaign) evidence(q loop.EvidenceQuery) (e loop.Evidence, _ error) {
	random := rand.New(rand.NewPCG(uint64(q.LastRound), uint64(len(q.Models))))
	table := evidence.SampleScores{Codes: make([][]loop.Code, 3), Positions: make([][]uint8, 3)}
	var failures, scores []float64
	for i := range 600 {
		codes := []loop.Code{loop.Code(i % 3), loop.Code(i / 3 % 2 * 2), loop.Code(random.IntN(3))}
		line := evidence.Line{Codes: codes, Source: space.SourceTarget, Origin: evidence.Real, Rows: 1}
		if (codes[0] == 0 || codes[2] == 2) && random.IntN(3) == 0 {
			line.Failures = 1
		}
		e.Append(line)

		for f, code := range codes {
			table.Codes[f] = append(table.Codes[f], code)
			table.Positions[f] = append(table.Positions[f], uint8(random.IntN(256)))
		}
		failures = append(failures, float64(line.Failures))
		scores = append(scores, random.Float64()-float64(codes[1]))
	}
	e.Sort()

	add := func(source, view string, values []float64) {
		column := table
		column.Model = source
		column.View = view
		column.Values = values
		e.Scores = append(e.Scores, column)
	}
	if c.hasScores {
		add("net@1", "", scores)
	}

	measured := q.Objective
	if q.FollowFailures && measured == "" {
		measured = evidence.UnseenFailures
		e.Classes = []evidence.ClassResults{{Factor: "part", Rows: []int64{200, 200, 200}, Values: []float64{.33, .1, .1}}}
	}
	if measured != "" {
		add(measured, evidence.Measured, failures)
		for _, spreadWeightOrAge := range []float64{-1, 1, 0} {
			add(measured, evidence.Measured, slices.Repeat([]float64{spreadWeightOrAge}, len(failures)))
		}
	}
	return e, nil
}

// samplesOf lists a simulated round's samples by level and by slice, for one of its two policies.
func samplesOf(s api.Simulation, side func(api.Move) float64) (counts []string) {
	for _, level := range s.Rounds[0].Levels {
		counts = append(counts, fmt.Sprint(level.Level, ": ", side(level.Samples)))
	}
	for _, slice := range s.Rounds[0].Slices {
		if side(slice.Quota) > 0 {
			counts = append(counts, fmt.Sprint(slice.Name, ": ", side(slice.Quota)))
		}
	}
	slices.Sort(counts)
	return counts
}

func (w *world) approve() {
	w.T.Helper()
	w.Pass(time.Second)
	proposal := w.Proposal()
	if proposal.State != "waiting" {
		w.T.Fatalf("nothing is proposed; the campaign waits for %q", w.Show("c").Waiting)
	}
	w.Rule("approve", proposal, "ann", "")
}

// I4: simulating a campaign's own policy gives its next round, whichever policy it is compared with.
func TestASimulationPredictsTheNextRound(t *testing.T) {
	long.Large(t)
	const other = "name: other\nstrategy: uniform\nwindow: 5"
	current := func(m api.Move) float64 { return m.From }
	candidate := func(m api.Move) float64 { return m.To }

	steered := map[string]bool{}
	for seed := range uint64(14) {
		c := drawCampaign(seed)
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Must("POST", "/v1/spaces", c.space)
			w.Must("POST", "/v1/policies", c.policy)
			w.Must("POST", "/v1/campaigns", c.campaign)
			w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = c.evidence })
			session := w.Join("ann")
			w.approve()

			for number := 2; number <= 3; number++ {
				w.Work(session, "ann")
				w.Train(fmt.Sprint(number))
				var got []string
				var causes api.Attribution
				if number == 2 {
					simulated := w.simulate("c", api.Simulate{Policy: c.policy, Rounds: 1})
					got = samplesOf(simulated, candidate)
					causes = simulated.Rounds[0].Attribution.To
				} else {
					simulated := w.simulate("c", api.Simulate{Policy: other, Rounds: 1})
					got = samplesOf(simulated, current)
					causes = simulated.Rounds[0].Attribution.From
				}

				w.approve()
				made := asked[api.Round](w, "GET", fmt.Sprint("/v1/campaigns/c/rounds/", number), "")
				if want := made.Decision.Attribution(); !reflect.DeepEqual(causes, want) {
					t.Errorf("round %d of %+v:\npredicted %+v\n     made %+v", number, c, causes, want)
				}

				// A replay reports the stored round as that of the current policy.
				stored := w.simulate("c", api.Simulate{Policy: other, Rounds: 1, Replay: true})
				want := samplesOf(stored, current)
				if stored.Rounds[0].Round != number || !slices.Equal(got, want) {
					t.Fatalf("round %d of %+v:\npredicted %q\n     made %q", number, c, got, want)
				}
				for _, signal := range decide.SignalsOf(w.roundWithConsistentSignals(number)) {
					steered[signal.Name] = true
				}
			}
		})
	}

	for _, name := range []string{
		"sample_scores", "weak_classes", "failing_slices", "replayed_failures", "unseen_failures", "objective", "curriculum",
	} {
		if !steered[name] {
			t.Errorf("no campaign was steered by %s", name)
		}
	}
}

// roundWithConsistentSignals returns a round, and checks that an earlier release's, which records no signals, would be
// attributed to the same ones.
func (w *world) roundWithConsistentSignals(number int) (round *loop.Round) {
	w.Node.View(func(s *state.State) {
		stored, _ := s.Round("c", number)
		round = &stored.Decided.Round
	})

	for _, component := range round.Components {
		recorded := component.Signal
		component.Signal = ""
		if inferred := decide.SignalOf(round, &component); inferred != recorded {
			w.T.Errorf("%+v records the signal %q, but looks like %q", component, recorded, inferred)
		}
	}
	return round
}
