package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator"
	"hone/internal/lists"
	loopspace "hone/loop/space"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

const (
	numericSpace = `
name: lab
factors:
  - {name: light, levels: {low: 0.5, high: 0.5}}
  - {name: size, edges: [0, 5, 10]}
  - {name: parts, range: [1, 100], kind: integer}
  - {name: gain, edges: [0.001, 1, 1000], scale: log}
  - {name: lamp, edges: [0, 1], when: {light: low}}
  - {name: zoom, levels: ["0.5", "1.0"]}
constraints:
  - forbid: {light: low, size: "[5,10)"}
`
	submitRoute = "/v1/campaigns/c/rounds/1/amend"
)

// submitting creates campaign c, whose one round takes a job's scenarios. The arguments are further keys of its documents.
func (w *world) submitting(space, policy, campaign string) {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", numericSpace+space)
	w.Must("POST", "/v1/policies", "name: own\nstrategy: submitted\n"+policy)
	w.Must("POST", "/v1/campaigns", "name: c\nspace: lab\npolicy: own\ngenerator: shapes\n"+campaign)
}

// submission returns the body that answers the current proposal.
func (w *world) submission(scenarios string) string {
	return coordinatortest.Ruling(w.Proposal(), "job", `,"scenarios":[`+scenarios+`]`)
}

// valuesOf returns a factor's value in each training sample of round 1, as a worker derives it.
func (w *world) valuesOf(factor string) (values []any) {
	w.T.Helper()
	space, err := spec.ParseSpace([]byte(numericSpace))
	if err != nil {
		w.T.Fatal(err)
	}
	round := &w.decided(1).Round
	sampler, err := loopspace.NewSampler(&space, round)
	if err != nil {
		w.T.Fatal(err)
	}

	for _, c := range round.Components {
		for index := range c.Quota {
			scenario, err := sampler.Scenario(c.Domain, c.Number, index)
			if err != nil {
				w.T.Fatal(err)
			}
			values = append(values, api.Describe(&space, scenario).Scenario[factor])
		}
	}
	return values
}

func TestAMakeListGivesExactValues(t *testing.T) {
	long.Medium(t)
	for _, c := range []struct {
		factor, text string
		want         float64
	}{
		{"size", "3.141592653589793", 3.141592653589793},
		{"size", "0", 0},
		{"size", "10", 10},
		{"parts", "37", 37},
		{"parts", "100.0", 100},
		{"gain", "1.7e-3", .0017},
		{"lamp", "0.1", .1},
	} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Must("POST", "/v1/spaces", numericSpace)
			w.Must("POST", "/v1/campaigns", "{name: c, space: lab, generator: shapes, block: 2, quota_by: light, "+
				"make: [{where: {"+c.factor+": "+c.text+"}, count: 3}]}")
			w.Restart()

			if got := w.valuesOf(c.factor); !slices.Equal(got, []any{c.want, c.want, c.want}) || !w.replay(1).Identical {
				t.Errorf("%s=%s: got %v, and the replay %+v", c.factor, c.text, got, w.replay(1))
			}
		})
	}
}

func TestALongListOfExactValuesKeepsItsOrderInFewComponents(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		var rows []string
		var want []any
		for i := range 2000 {
			size := float64(i) / 201
			rows = append(rows, fmt.Sprintf(`{"where":{"size":%v},"count":1}`, size))
			want = append(want, size)
		}

		w.Must("POST", "/v1/spaces", numericSpace)
		w.Must("POST", "/v1/campaigns", `{"name":"c","space":"lab","generator":"shapes","make":[`+strings.Join(rows, ",")+`]}`)

		if n := len(w.decided(1).Round.Components); n != 101 || !slices.Equal(w.valuesOf("size"), want) {
			t.Errorf("%d components with the values %v", n, w.valuesOf("size"))
		}
	})
}

// C8.
func TestARoundWaitsForItsScenarios(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", "", "samples: 2")
		w.Pass(time.Hour)

		w.Refused(409, "waits for a job to submit 2 scenarios",
			"POST", "/v1/campaigns/c/rounds/1/approve", coordinatortest.Ruling(w.Proposal(), "ann", ""))
		if c := w.Show("c"); c.Round != 0 || !strings.HasPrefix(c.Waiting, "a job to submit the 2 scenarios") {
			t.Errorf("in round %d, waiting for %q", c.Round, c.Waiting)
		}
	})
}

// C10, I4.
func TestANewLeaderKeepsASubmissionAndRecognisesItsRetry(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", "", "samples: 3\nblock: 2")
		body := w.submission(`{"size":7.5},{"size":0.1,"light":null},{"size":7.5}`)
		other := w.submission(`{},{},{}`)
		w.Restart()
		first := w.Must("POST", submitRoute, body)
		w.Restart()

		if retried := w.Must("POST", submitRoute, body); retried != first || len(w.Proposals()) != 2 {
			t.Errorf("got %s, then %s", first, retried)
		}
		w.Refused(409, "amended", "POST", submitRoute, other)
		if got := w.valuesOf("size"); !slices.Equal(got, []any{7.5, .1, 7.5}) || !w.replay(1).Identical {
			t.Errorf("got %v, and the replay %+v", got, w.replay(1))
		}
	})
}

func TestAnInvalidScenarioIsNamedAndNothingIsStored(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", `bans: [{slice: {light: high, size: "[0,5)"}}]`,
			"samples: 2\nquota_by: light\nhold: {gain: '[1,1000)'}")
		for _, c := range []struct{ scenario, factor, problem string }{
			{`{"size":10.5}`, "size", "outside the range"},
			{`{"size":"nan"}`, "size", "outside the range"},
			{`{"parts":2.5}`, "parts", "whole numbers"},
			{`{"colour":1}`, "colour", "no factor"},
			{`{"light":"dim"}`, "light", "no level"},
			{`{"light":"high","lamp":0.5}`, "lamp", "absent"},
			{`{"light":"low","size":7,"parts":3}`, "size", "constraints"},
			{`{"light":"high","size":1}`, "size", "banned"},
			{`{"gain":0.5}`, "gain", "holds"},
			{`{"light":"high"}`, "light", "quota_by"},
		} {
			body := w.submission(`{"light":"high"},` + c.scenario)
			w.Refused(422, "scenarios[1]."+c.factor, "POST", submitRoute, body)
			w.Refused(422, c.problem, "POST", submitRoute, body)
		}
		w.Refused(422, "needs 2 scenarios, not 3", "POST", submitRoute, w.submission(`{},{},{}`))

		if len(w.Proposals()) != 1 || w.Show("c").Round != 0 {
			t.Errorf("stored %+v", w.Proposals())
		}
	})
}

func TestPinnedAndProtectedSlicesKeepTheirSamplesBesideASubmission(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("protected: [{slice: {light: low}, share: 0.2}]",
			`pins: [{slice: {size: "[5,10)"}, share: 0.3}]`, "samples: 100")

		if got := w.Proposal().AwaitedScenarios; got != 50 {
			t.Errorf("the job may choose %d of 100 scenarios", got)
		}
	})
}

func TestASubmissionWaitsForApprovalIfTheCampaignAsksForIt(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", "", "samples: 1\ndecide: propose")
		w.Must("POST", submitRoute, w.submission(`{"size":1}`))

		if w.Show("c").Round != 0 || w.Rule("approve", w.Proposal(), "ann", "") != 200 || w.Show("c").Round != 1 {
			t.Errorf("%+v", w.Proposals())
		}
	})
}

func TestAnotherPolicyEndsTheWaitForScenarios(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", "", "samples: 1")
		w.Must("POST", "/v1/policies", "name: own")
		w.Must("POST", "/v1/campaigns/c/policy", `{"version":2}`)

		if w.Show("c").Round != 1 || w.Proposal().State != api.ProposalReplaced {
			t.Errorf("%+v", w.Proposals())
		}
	})
}

func TestACampaignWhoseRoundsAreTooLargeToSubmitIsRejected(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.submitting("", "", "samples: 10000")

		w.Refused(422, "at most 10000", "POST", "/v1/campaigns",
			"{name: d, space: lab, policy: own, generator: shapes, samples: 10001}")
	})
}

func TestTheOrderOfASubmissionDoesNotPredictTheClass(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.submitting("", "", "samples: 80\nseed: 1\nquota_by: zoom")
		w.Must("POST", submitRoute, w.submission(strings.Repeat(`,{"size":1},{"size":2}`, 40)[1:]))

		firstClass := w.valuesOf("size")[:40]
		if small := lists.Count(firstClass, func(size any) bool { return size == 1.0 }); small < 12 || small > 28 {
			t.Errorf("%d of a class's 40 samples have the first of two alternating sizes", small)
		}
	})
}

func TestABanHoldsWhereAConditionImpliesItsLevel(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.submitting("", `bans: [{slice: {light: low, zoom: "1.0"}}]`, "samples: 1")

		w.Refused(422, "banned", "POST", submitRoute, w.submission(`{"zoom":1,"lamp":0.5}`))
		w.Must("POST", submitRoute, w.submission(`{"zoom":1}`))
	})
}
