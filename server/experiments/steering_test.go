package experiments

import (
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// historyOf returns a campaign c whose rounds have one training component each.
func historyOf(components ...space.Component) history {
	h := history{campaign: loop.Campaign{Name: "c"}}
	for i, c := range components {
		c.Domain = sample.Train
		c.Quota = 1
		h.rounds = append(h.rounds, &loop.Round{Number: i + 1, Strategy: decide.StrategyHone, Components: []space.Component{c}})
	}
	return h
}

func TestEachSignalIsNamedWithItsRoundsAndSets(t *testing.T) {
	base := space.Component{}
	replay := space.Component{Replay: true}
	inSlice := func(reason space.Reason) space.Component {
		return space.Component{Slice: loop.Slice{{}}, Reason: &reason}
	}
	tilted := historyOf(base, base)
	tilted.campaign.TiltBy = loop.LikenessGate
	tilted.rounds[1].Tilt = &space.Tilt{Models: []string{"m@1", loop.LikenessGate}}

	for want, histories := range map[string][]history{
		"": {historyOf(base, inSlice(space.Reason{Protected: .1, Failures: 9}), inSlice(space.Reason{Asked: true}))},
		`The failures on real examples in the set "val" steered round 2 (1 of 2 seeds), rounds 3 to 4.`: {
			historyOf(base, base, replay, replay), historyOf(base, replay, replay, replay),
		},
		`The failing slices in the set "c.eval" and the set "val" steered round 2.`: {
			historyOf(base, inSlice(space.Reason{Value: 1})),
		},
		"The photographs steered round 2. The model's sample scores steered round 2.": {tilted},
		"The policy's curriculum steered round 1.":                                    {historyOf(space.Component{Over: space.OverCurriculum})},
	} {
		steering := describeSteering(histories, []string{"c.eval", "val"})

		if got := strings.Join(lists.Map(steering, func(s api.Steering) string { return s.Sentence }), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnUnsteeredCampaignIsToldWhatToChange(t *testing.T) {
	twoRounds := historyOf(space.Component{}, space.Component{})
	noted := historyOf(space.Component{}, space.Component{})
	noted.rounds[1].CodedNotes = []roundnote.Note{roundnote.ClassesUnmatched.With(4, "part")}

	restricted := twoRounds
	restricted.disabled = []*decide.Signal{decide.SignalNamed(decide.SignalWeakClasses)}

	for want, c := range map[string]struct {
		history history
		results earlierResults
	}{
		"Set rounds":               {historyOf(space.Component{}), earlierResults{}},
		"a second evaluation set":  {twoRounds, earlierResults{otherSets: []string{"test"}}},
		`"test": name one`:         {twoRounds, earlierResults{otherSets: []string{"dev", "test"}}},
		"after each round":         {twoRounds, earlierResults{learnedSets: []string{"dev"}}},
		"scores were equal":        {twoRounds, earlierResults{Scores: 9}},
		"by class or by example":   {twoRounds, earlierResults{Outcomes: 1, OnlyWholeSet: true}},
		"label or its scenario":    {twoRounds, earlierResults{Outcomes: 9}},
		"harder examples":          {twoRounds, earlierResults{Outcomes: 9, IsDescribed: true, AllCorrect: true}},
		"turns off weak_classes":   {restricted, earlierResults{Outcomes: 9, IsDescribed: true}},
		"class factor in quota_by": {noted, earlierResults{Outcomes: 9, IsDescribed: true}},
	} {
		if got := c.history.whyUnsteered(&c.results); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
