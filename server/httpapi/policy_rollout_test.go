package httpapi_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
)

const pinnedPolicy = "name: plain\npins: [{slice: {glove: bare}, share: 0.3}]\n"

// startCampaign creates a campaign of the space lab with a round left. keys has its policy.
func (w *world) startCampaign(name, keys string) {
	w.T.Helper()
	w.Must("POST", "/v1/campaigns", fmt.Sprintf(
		"{name: %s, space: lab, generator: shapes, samples: 20, rounds: 2, learn_from: [{model_line: %[1]s}], %s}", name, keys))
}

// wantPolicies checks the policy of campaigns, with a canary after a plus sign.
func (w *world) wantPolicies(want map[string]string) {
	w.T.Helper()
	got := map[string]string{}
	for name := range want {
		c := w.Show(name)
		got[name] = c.Policy
		if c.Canary != nil {
			got[name] += "+" + c.Canary.Policy
		}
	}
	if !maps.Equal(got, want) {
		w.T.Errorf("the campaigns use %v, want %v", got, want)
	}
}

func TestPromotionsAndRollbacksSwitchOnlyTheFollowersC52(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: plain\nowner: vision\n")
		w.startCampaign("ours", "policy: plain, owner: vision")
		w.startCampaign("unowned", "policy: plain")
		w.startCampaign("cautious", "policy: plain, canaries: none")
		w.startCampaign("theirs", "policy: plain, owner: roads")
		w.startCampaign("pinned", "policy: plain@1")
		w.startCampaign("trial.control", "policy: plain, canaries: none")
		w.startCampaign("trial.other", "policy: plain, canaries: none")
		w.Must("POST", "/v1/experiments", `{"experiment":"trial","space":"lab","arms":["control","other"],"seeds":1}`)
		w.Must("POST", "/v1/campaigns/unowned/pause", `{}`)
		want := func(trying, cautious string) {
			t.Helper()
			w.wantPolicies(map[string]string{
				"ours": trying, "unowned": trying, "cautious": cautious,
				"theirs": "plain@1", "pinned": "plain@1", "trial.control": "plain@1", "trial.other": "plain@1",
			})
		}

		w.Must("POST", tenPercent, pinnedPolicy) // it names no owner, which gives the policy to nobody else
		want("plain@1+plain@2", "plain@1")

		promoted := asked[api.PolicyEdited](w, "POST", plainRoutes+"promote", `{"reason":"better"}`)
		want("plain@3", "plain@3")
		if got := fmt.Sprint(promoted.Switched); got != "[{cautious 1  } {ours 1  } {unowned 1  }]" {
			t.Errorf("switched: %s", got)
		}
		for _, kept := range promoted.Campaigns {
			if kept.Exempt == "" {
				t.Errorf("%+v keeps its version without a reason", kept)
			}
		}

		for range 2 { // C10: the second is a retry
			w.Must("POST", plainRoutes+"rollback", `{"version":1,"reason":"worse"}`)
		}
		w.Restart()
		want("plain@4", "plain@4")

		history := asked[api.PolicyHistory](w, "GET", plainRoutes+"history", "").Versions
		if len(history) != 4 || history[2].Changes[0].To != "promoted" || history[3].Restores != 1 {
			t.Errorf("history: %+v", history)
		}
	})
}

func TestAPolicyWithoutAnOwnerBelongsToItsOnlyTeam(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: plain\n")
		w.startCampaign("ours", "policy: plain, owner: vision")
		w.Must("POST", tenPercent, pinnedPolicy)
		w.Must("POST", plainRoutes+"promote", `{}`)
		w.wantPolicies(map[string]string{"ours": "plain@3"})

		w.startCampaign("theirs", "policy: plain, owner: roads")
		w.Must("POST", plainRoutes+"rollback", `{"version":1,"reason":"worse"}`)
		w.wantPolicies(map[string]string{"ours": "plain@3", "theirs": "plain@3"})
	})
}

func TestARollbackSparesACampaignThatCannotUseTheVersion(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: plain\npins: [{slice: {weather: rain}, share: 0.3}]\n")
		w.Refused(422, "policy plain@1 cannot decide the first round", "POST", "/v1/campaigns",
			"{name: c, space: lab, generator: shapes, samples: 4, policy: plain}")
		w.Must("POST", "/v1/policies", "name: plain\n")
		w.startCampaign("c", "policy: plain")

		back := asked[api.PolicyEdited](w, "POST", plainRoutes+"rollback", `{"version":1,"reason":"rain"}`)

		w.wantPolicies(map[string]string{"c": "plain@2"})
		if len(back.Campaigns) != 1 || !strings.Contains(back.Campaigns[0].Refused, `no factor "weather"`) {
			t.Errorf("%+v", back)
		}
	})
}

func TestARollbackSwitchesACampaignEvenIfThePolicyIsRestoredAlready(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: plain\n")
		w.Must("POST", "/v1/policies", pinnedPolicy)
		w.startCampaign("c", "policy: plain")
		w.Must("POST", "/v1/policies", "name: plain\n")

		for range 2 { // C10
			w.Must("POST", plainRoutes+"rollback", `{"version":1,"reason":"worse"}`)
		}

		w.wantPolicies(map[string]string{"c": "plain@4"})
		w.Refused(409, "has the same content", "POST", plainRoutes+"rollback", `{"version":1,"reason":"again"}`)
	})
}

func TestAFinishedCampaignCatchesUpIfItIsExtendedC52(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.learning(twoRounds) // both rounds are decided
		w.Must("POST", tenPercent, pinnedPolicy)

		promoted := asked[api.PolicyEdited](w, "POST", plainRoutes+"promote", `{}`)
		w.wantPolicies(map[string]string{"c": "plain@1"})
		if promoted.Finished != 1 || len(promoted.Switched) != 0 {
			t.Errorf("%+v", promoted)
		}

		w.Must("POST", "/v1/policies", "name: plain\nfloor: 0.5\n") // a put reaches no campaign
		w.Must("POST", "/v1/campaigns/c/extend", `{"samples":300,"rounds":3}`)
		w.wantPolicies(map[string]string{"c": "plain@3"})
	})
}

func TestACampaignsDocumentPinsAVersion(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: plain\n")
		w.Must("POST", "/v1/policies", pinnedPolicy)
		for range 2 {
			w.startCampaign("old", "policy: plain@1")
		}
		w.startCampaign("even", "policy: uniform@1")
		w.wantPolicies(map[string]string{"old": "plain@1", "even": "uniform@1"})

		const old = "{name: old, space: lab, generator: shapes, samples: 20, rounds: 2, learn_from: [{model_line: old}], policy: %s}"
		w.Refused(409, "hone campaign policy old plain@2", "POST", "/v1/campaigns", fmt.Sprintf(old, "plain@2"))
		w.Refused(422, `there is no version 3 of policy \"plain\"`, "POST", "/v1/campaigns", fmt.Sprintf(old, "plain@3"))
		w.Refused(422, "policy", "POST", "/v1/campaigns", fmt.Sprintf(old, "plain@0"))
		w.Refused(422, "cannot read your files", "POST", "/v1/campaigns", fmt.Sprintf(old, "mine.yaml"))
		w.Refused(422, "cannot read your files", "POST", "/v1/campaigns", fmt.Sprintf(old, "../mine.yaml"))
	})
}

func TestABuiltInPolicyNeverChangesC52(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const builtIn = "policy hone is built in"
		refuseEdits := func() {
			w.Refused(409, builtIn, "POST", "/v1/policies", "name: hone\nfloor: 0.5\n")
			w.Refused(409, builtIn, "POST", "/v1/policies?canary=0.1", "name: hone\nfloor: 0.5\n")
			w.Refused(409, builtIn, "POST", "/v1/policies/hone/pin", `{"slice":{"light":"low"},"share":0.1}`)
			w.Refused(409, builtIn, "POST", "/v1/policies/hone/ban", `{"slice":{"light":"low"}}`)
		}
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		refuseEdits()
		w.startCampaign("c", "policy: hone")
		refuseEdits()

		settings := asked[api.Definition](w, "GET", "/v1/policies/hone", "").Settings
		if put := asked[api.PolicyPut](w, "POST", "/v1/policies", settings); put.Created {
			t.Errorf("its own settings became %+v", put)
		}

		w.Must("POST", "/v1/campaigns/c/policy", `{"policy":"uniform"}`) // no campaign has used it yet
		w.wantPolicies(map[string]string{"c": "uniform@1"})
	})
}

func TestAnotherOwnersPolicyIsReplacedOnlyOnPurposeC52(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
		w.Must("POST", "/v1/policies", "name: plain\nowner: vision\n")
		w.Must("POST", "/v1/policies", "name: plain\nfloor: 0.5\n")

		w.Refused(409, "policy plain belongs to vision, not to roads", "POST", "/v1/policies", "name: plain\nowner: roads\n")
		w.Must("POST", "/v1/policies?expected=2", "name: plain\nowner: roads\n")
	})
}

// The campaign c begins with version 1. The steps put and canary store new settings. Like those, promote, withdraw and
// rollback store the next version.
func TestARollbackOnlyTakesACampaignBackC52(t *testing.T) {
	for name, c := range map[string]struct{ steps, want string }{
		"it has stayed behind":             {"put, put, rollback 2", "plain@1"},
		"it has gone on":                   {"put, adopt 2, put, adopt 3, rollback 2", "plain@4"},
		"it was taken back by hand":        {"put, adopt 2, adopt 1, put, rollback 2", "plain@1"},
		"it only tries a canary":           {"put, canary, rollback 2", "plain@1"},
		"the canary was withdrawn":         {"canary, withdraw, rollback 2", "plain@1"},
		"its later version is a rollback":  {"put, put, adopt 3, rollback 1, rollback 2", "plain@4"},
		"a rollback is undone":             {"canary, promote, rollback 1, rollback 3", "plain@5"},
		"a rollback is restored":           {"canary, promote, rollback 1, canary, promote, rollback 4", "plain@7"},
		"an extension skips it":            {"finish, put, put, rollback 2, extend", "plain@1"},
		"an extension gets the promotion":  {"finish, canary, promote, put, put, rollback 4, extend", "plain@3"},
		"an extension gets both":           {"finish, canary, promote, canary, promote, rollback 3, extend", "plain@6"},
		"an extension needs neither":       {"finish, canary, promote, rollback 1, extend", "plain@1"},
		"an extension gets an undone undo": {"finish, canary, promote, rollback 1, rollback 3, extend", "plain@5"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
				steps, isFinished := strings.CutPrefix(c.steps, "finish, ")
				if isFinished {
					w.learning(twoRounds)
				} else {
					w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
					w.Must("POST", "/v1/policies", "name: plain\n")
					w.startCampaign("c", "policy: plain")
				}

				for i, step := range strings.Split(steps, ", ") {
					settings := fmt.Sprintf("name: plain\nfloor: 0.4%d\n", i+1)
					switch verb, version, _ := strings.Cut(step, " "); verb {
					case "put":
						w.Must("POST", "/v1/policies", settings)
					case "canary":
						w.Must("POST", tenPercent, settings)
					case "adopt":
						w.Must("POST", "/v1/campaigns/c/policy", `{"version":`+version+`}`)
					case "rollback":
						w.Must("POST", plainRoutes+verb, `{"reason":"worse","version":`+version+`}`)
					case "extend":
						w.Must("POST", "/v1/campaigns/c/extend", `{"samples":300,"rounds":3}`)
					default:
						w.Must("POST", plainRoutes+verb, `{}`)
					}
				}
				w.wantPolicies(map[string]string{"c": c.want})
			})
		})
	}
}
