package decide

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

func TestEverySignalHasItsOwnNameAndOneFunction(t *testing.T) {
	for _, s := range Signals {
		functions := lists.Count([]bool{s.tiltsBy != nil, s.propose != nil, s.extend != nil}, func(has bool) bool { return has })
		if (functions != 1 && s.Name != signalSubmitted) || SignalNamed(s.Name) != s {
			t.Errorf("%s has %d functions, or its name is taken", s.Name, functions)
		}
		if s.tiltsBy != nil && (s.Ineffective == "" || s.When.Text != whenTilting.Text) {
			t.Errorf("%s tilts, so it needs the condition whenTilting and a text for Ineffective", s.Name)
		}
	}
}

func TestTheGuideListsTheSignals(t *testing.T) {
	table := "| signal | needs | effect | applies |\n| --- | --- | --- | --- |\n"
	for _, s := range Signals {
		table += fmt.Sprintf("| [`%s`](../%s) | %s | %s | %s |\n", s.Name, s.Guide, s.Needs, s.Effect, s.When.Text)
	}

	guide, err := os.ReadFile("../../docs/reference/steering.md")
	if err != nil || !strings.Contains(string(guide), table+"\n") {
		t.Errorf("docs/reference/steering.md (%v) must have this table:\n%s", err, table)
	}
}

// An entry in the table is all that a signal needs to steer, to be recorded, and to be left out of the trust region.
func TestANewSignalNeedsOnlyAnEntry(t *testing.T) {
	const sentence = "The first level is wanted."
	applies := true
	added := &Signal{
		Name: "first_level",
		When: Condition{holds: func(*Policy) bool { return applies }},
		extend: func(d *decision, mixture []mixturePart) ([]mixturePart, error) {
			part := mixturePart{over: space.OverBase, share: d.unusedShare(mixture), reason: untestedReason(sentence)}
			part.cell.Slice = space.Slice{{}}
			return d.takeFromBase(mixture, []mixturePart{part}), nil
		},
	}
	builtIn := Signals
	Signals = append([]*Signal{added}, builtIn...)
	t.Cleanup(func() { Signals = builtIn })

	canary := newPolicy()
	canary.Version++
	arms := Arms{Stable: newPolicy(), Canary: canary, Share: 200_000}
	budget := newBudget(1, 1000)
	first := mustDecideArms(t, arms, pressSpace(), nil, nil, budget)
	budget.Number++
	applies = false
	second := mustDecideArms(t, arms, pressSpace(), first, nil, budget)

	caused := lists.Filter(first.Components, func(c space.Component) bool {
		return c.Signal == added.Name && c.Reason.Sentence == sentence
	})
	if samples := lists.SumOf(caused, quotaOf); samples != 500 || len(SignalsOf(first)) != 1 {
		t.Errorf("the signal caused %d samples, want half of both arms", samples)
	}
	if signals := SignalsOf(second); len(signals) > 0 {
		t.Errorf("%s steers a round in which it does not apply", signals[0].Name)
	}
}

func TestAComponentIsAttributedByItsOwnArm(t *testing.T) {
	round := &space.Round{
		Strategy: StrategyStratified,
		Canary:   &space.CanaryArm{Strategy: StrategyHone, Tilt: &space.Tilt{Models: []string{"m@1", "likeness"}}},
	}

	for _, test := range []struct {
		component space.Component
		want      string
	}{
		{space.Component{Domain: sample.Train, Over: space.OverCurriculum}, ""},
		{space.Component{Domain: sample.Train, Canary: true}, "photographs"},
		{space.Component{Domain: sample.Evaluation, Canary: true}, ""},
		{space.Component{Domain: sample.Train, Canary: true, Cover: []space.Slice{{{}}}}, ""},
	} {
		if got := SignalOf(round, &test.component); got != test.want {
			t.Errorf("%+v has the signal %q, want %q", test.component, got, test.want)
		}
	}
}
