package experiments

import (
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// historyOf returns a campaign c whose rounds have one training component each.
func historyOf(components ...loop.Component) history {
	h := history{campaign: loop.Campaign{Name: "c"}}
	for i, c := range components {
		c.Domain = loop.Train
		c.Quota = 1
		h.rounds = append(h.rounds, &loop.Round{Number: i + 1, Strategy: loop.StrategyHone, Components: []loop.Component{c}})
	}
	return h
}

func TestEachSignalIsNamedWithItsRoundsAndSets(t *testing.T) {
	base := loop.Component{}
	replay := loop.Component{Replay: true}
	inSlice := func(reason loop.Reason) loop.Component { return loop.Component{Slice: loop.Slice{{}}, Reason: &reason} }
	tilted := historyOf(base, base)
	tilted.campaign.TiltBy = loop.LikenessGate
	tilted.rounds[1].Tilt = &space.Tilt{Models: []string{"m@1", loop.LikenessGate}}

	for want, histories := range map[string][]history{
		"": {historyOf(base, inSlice(loop.Reason{Protected: .1, Failures: 9}), inSlice(loop.Reason{Asked: true}))},
		`The failures on real examples in the set "val" steered round 2 (1 of 2 seeds), rounds 3 to 4.`: {
			historyOf(base, base, replay, replay), historyOf(base, replay, replay, replay),
		},
		`The failing slices in the set "c.eval" and the set "val" steered round 2.`: {
			historyOf(base, inSlice(loop.Reason{Value: 1})),
		},
		"The photographs steered round 2. The model's sample scores steered round 2.": {tilted},
		"The policy's curriculum steered round 1.":                                    {historyOf(loop.Component{Over: space.OverCurriculum})},
	} {
		steering := describeSteering(histories, []string{"c.eval", "val"})

		if got := strings.Join(lists.Map(steering, func(s api.Steering) string { return s.Sentence }), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnUnsteeredCampaignIsToldWhatToChange(t *testing.T) {
	twoRounds := historyOf(loop.Component{}, loop.Component{})
	noted := historyOf(loop.Component{}, loop.Component{})
	noted.rounds[1].CodedNotes = []roundnote.Note{roundnote.ClassesUnmatched.With(4, "part")}

	restricted := twoRounds
	restricted.disabled = []*decide.Signal{decide.SignalNamed(decide.SignalWeakClasses)}

	for want, c := range map[string]struct {
		history history
		results earlierResults
	}{
		"Set rounds":               {historyOf(loop.Component{}), earlierResults{}},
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
