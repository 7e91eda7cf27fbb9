package httpapi_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

const (
	boldPolicy  = "name: plain # bolder\nstrategy: hone\nminimum_rows: 100\nfloor: 1\nshares: {cap: 0.3}\n"
	fiveRounds  = "name: c\nseed: 7\nsamples: 1000\nrounds: 5\nevaluation: {target: 20, mixture: 30}\nlearn_from: [{model_line: net}]\n"
	tenPercent  = "/v1/policies?canary=0.1&author=ann&reason=bolder"
	plainRoutes = "/v1/policies/plain/"
)

// quotas are a round's training and mixture evaluation samples, of both arms.
func quotas(d *api.Decision) (train, mixture [2]uint64) {
	for _, k := range d.Components {
		arm := 0
		if k.Canary {
			arm = 1
		}
		switch {
		case k.Domain == "train":
			train[arm] += k.Quota
		case k.Source == "mixture":
			mixture[arm] += k.Quota
		}
	}
	return train, mixture
}

// A canary runs beside a campaign's policy version from the next round on, until it is promoted or withdrawn. Rounds
// have both arms and replay byte for byte (I4), even after a restart. A campaign that is created meanwhile gets the
// stable version.
func TestCanaryIsTried(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		session := w.learning(fiveRounds)
		put := asked[api.PolicyPut](w, "POST", tenPercent, boldPolicy)
		if put.Version != 2 || put.Canary != .1 || len(put.Campaigns) != 1 || put.Campaigns[0] != (api.PolicyUser{Campaign: "c", Version: 1}) {
			t.Errorf("%+v", put)
		}
		if again := asked[api.PolicyPut](w, "POST", tenPercent, boldPolicy); again.Version != 2 || again.Created {
			t.Errorf("sent again: %+v", again)
		}
		c := asked[api.Campaign](w, "GET", "/v1/campaigns/c", "")
		if c.Policy != "plain@1" || c.Canary == nil || *c.Canary != (api.Canary{Policy: "plain@2", Share: .1}) {
			t.Errorf("%+v", c)
		}
		// An edit would be of either of the two.
		for verb, body := range map[string]string{"pin": `{"slice":{"light":"low"},"share":0.1}`, "ban": `{"slice":{"light":"low"}}`, "unpin": `{"slice":{"light":"low"}}`, "unban": `{"slice":{"light":"low"}}`} {
			w.Refused(409, "plain@2 is a canary, and an edit would end it", "POST", plainRoutes+verb, body)
		}
		if d := asked[api.Definition](w, "GET", "/v1/policies/plain", ""); d.Version != 1 || d.Versions != 2 {
			t.Errorf("shown is %+v", d)
		}
		w.Must("POST", "/v1/campaigns", "name: later\nspace: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\nsamples: 100\n")
		first := asked[api.Round](w, "GET", "/v1/campaigns/later/rounds/1", "")
		if train, _ := quotas(first.Decision); first.Decision.PolicyVersion != 1 || first.Decision.Canary == nil || train != [2]uint64{90, 10} {
			t.Errorf("a campaign that begins now: %+v", first.Decision)
		}

		for _, version := range []string{"v2", "v3"} { // rounds 3 and 4 have two arms
			w.Work(session, "ann")
			w.Train(version)
		}
		if again := w.decided(2).Round; again.Canary != nil {
			t.Error("a round that was decided before has a canary")
		}
		r := asked[api.Round](w, "GET", "/v1/campaigns/c/rounds/4", "")
		train, mixture := quotas(r.Decision)
		if k := r.Decision.Canary; k == nil || k.PolicyVersion != 2 || k.Share != .1 || k.Quota != 20 || train != [2]uint64{180, 20} || mixture != [2]uint64{27, 3} || r.Decision.PolicyVersion != 1 {
			t.Errorf("round 4: %v, %v, %+v", train, mixture, r.Decision.Canary)
		}
		if k := w.decided(4).Round.Canary; k.Base == nil || k.Step <= 0 {
			t.Errorf("it has no base of its own: %+v", k)
		}
		w.Must("GET", "/v1/campaigns/c/rounds/5/preview", "")
		simulated := asked[api.Simulation](w, "POST", "/v1/campaigns/c/simulate", `{"policy":"name: other\n","replay":true}`)
		if said := strings.Join(simulated.Unpredicted, " "); !strings.Contains(said, "Rounds with a canary (3 4) are shown as their stable policy alone") {
			t.Errorf("simulated: %s", said)
		}

		simulated = asked[api.Simulation](w, "POST", "/v1/campaigns/c/simulate", `{"policy":"name: other\n","rounds":1}`)
		if said := strings.Join(simulated.Unpredicted, " "); !strings.Contains(said, "the current policy shown here is plain@1 alone") {
			t.Errorf("simulated: %s", said)
		}

		promoted := asked[api.PolicyEdited](w, "POST", plainRoutes+"promote", `{"author":"bob","reason":"it finds more"}`)
		if promoted.Version != 3 || promoted.Ended != 2 || len(promoted.Switched) != 1 || len(promoted.Diff.Changes) != 1 || promoted.Diff.Changes[0].String() != "canary 10% of each round → promoted" || promoted.Diff.Text != "" {
			t.Errorf("%+v", promoted)
		}
		// Sent again, as its answer was lost, it finds what it did (C10).
		if again := asked[api.PolicyEdited](w, "POST", plainRoutes+"promote", `{"author":"bob","reason":"it finds more"}`); again.Version != 3 || again.Created {
			t.Errorf("again: %+v", again)
		}
		w.Refused(409, "plain@3, the latest version, is not a canary", "POST", plainRoutes+"withdraw", `{"author":"bob","reason":"it finds more"}`)
		w.Refused(409, "plain@3, the latest version, is not a canary", "POST", plainRoutes+"promote", `{}`)
		w.Refused(409, "plain@3, the latest version, is not a canary", "POST", plainRoutes+"withdraw", `{}`)
		w.Work(session, "ann")
		w.Train("v4")
		w.Restart()
		if last := w.decided(5).Round; last.Canary != nil || last.PolicyVersion != 3 {
			t.Errorf("after the canary: %+v", last.Canary)
		}
		for n := 1; n <= 5; n++ {
			if replay := w.replay(n); !replay.Identical {
				t.Errorf("round %d replays otherwise: %+v", n, replay)
			}
		}
		var told []string
		for _, v := range asked[api.PolicyHistory](w, "GET", "/v1/policies/plain/history", "").Versions {
			told = append(told, fmt.Sprint(v.Version, v.Author, v.Changes))
		}
		if want := "[1[] 2ann[canary: 10% of each round floor 0.2 → 1 shares.cap 0.15 → 0.3] 3bob[canary 10% of each round → promoted]]"; fmt.Sprint(told) != want {
			t.Errorf("the history is %v, want %s", told, want)
		}
		if diff := asked[api.PolicyDiff](w, "GET", "/v1/policies/plain/diff?from=1&to=2", ""); diff.Changes[0].String() != "canary: 10% of each round" || !strings.Contains(diff.Text, "+++ plain@2") {
			t.Errorf("%+v", diff)
		}
	})
}

// A campaign that tries no canaries, as the arms of an experiment, follows its policy
// alone, whether it begins before a canary or beside one; what it could not try is no
// reason to refuse the canary.
func TestCanaryLeavesAlone(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const arm = "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\ncanaries: none\n"
		session := w.learning(fiveRounds + "canaries: none\n")
		put := asked[api.PolicyPut](w, "POST", tenPercent, boldPolicy+"bans: [{slice: {gloves: bare}}]\n")
		if put.Canary != .1 || len(put.Campaigns) != 0 {
			t.Errorf("%+v", put)
		}

		w.Must("POST", "/v1/campaigns", arm+"name: later\nsamples: 100\n")
		w.Must("POST", "/v1/policies", "name: other\n")
		w.Must("POST", "/v1/campaigns/c/policy", `{"policy":"other"}`)
		w.Must("POST", "/v1/campaigns/c/policy", `{"policy":"plain","version":1}`)
		for _, version := range []string{"v2", "v3"} {
			w.Work(session, "ann")
			w.Train(version)
		}

		if c := asked[api.Campaign](w, "GET", "/v1/campaigns/c", ""); c.Round != 4 || c.Canary != nil {
			t.Errorf("%+v", c)
		}
		if w.decided(4).Round.Canary != nil {
			t.Error("it tries a canary")
		}
		if r := asked[api.Round](w, "GET", "/v1/campaigns/later/rounds/1", ""); r.Decision.Canary != nil {
			t.Errorf("a campaign that begins now: %+v", r.Decision.Canary)
		}
	})
}

// A canary that no campaign could try is rejected when it is put, and the error names the campaign.
func TestCanaryIsRefused(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.learning(fiveRounds)
		w.Refused(422, `campaign \"c\" cannot try this beside plain@1: the canary: space \"lab\" has no factor \"gloves\"`, "POST", tenPercent, boldPolicy+"bans: [{slice: {gloves: bare}}]\n")
		w.Refused(409, "plain@1, the stable version, has the same content", "POST", tenPercent, "# other words\n"+eagerPolicy)
		w.Refused(409, "no version yet that a canary could be tried beside", "POST", tenPercent, "name: new\n")
		w.Refused(422, "canary", "POST", "/v1/policies?canary=0.6", boldPolicy)
		w.Refused(422, "0.1% to 50%", "POST", "/v1/policies?canary=0.0001", boldPolicy)
		w.Refused(409, "it was changed concurrently", "POST", tenPercent+"&expected=7", boldPolicy)
		w.Refused(409, "is not a canary", "POST", plainRoutes+"withdraw", `{}`)
		w.Refused(404, "there is no policy", "POST", "/v1/policies/none/promote", `{}`)
		if h := asked[api.PolicyHistory](w, "GET", "/v1/policies/plain/history", ""); len(h.Versions) != 1 {
			t.Errorf("%+v", h)
		}

		// Withdrawn it is what it was; a version that says what the canary did is no canary.
		w.Must("POST", tenPercent, boldPolicy)
		if end := asked[api.PolicyEdited](w, "POST", plainRoutes+"withdraw", `{"reason":"enough"}`); end.Version != 3 || end.Ended != 2 || len(end.Campaigns) != 0 {
			t.Errorf("withdrawn: %+v", end)
		}
		if again := asked[api.PolicyEdited](w, "POST", plainRoutes+"withdraw", `{"reason":"enough"}`); again.Version != 3 || again.Created {
			t.Errorf("again: %+v", again)
		}

		w.Refused(409, "is not a canary", "POST", plainRoutes+"promote", `{"reason":"enough"}`)
		if diff := asked[api.PolicyDiff](w, "GET", "/v1/policies/plain/diff?from=1&to=3", ""); len(diff.Changes) != 0 || diff.Text != "" {
			t.Errorf("withdrawn it differs: %+v", diff)
		}
		w.Must("POST", tenPercent, boldPolicy)
		if back := asked[api.PolicyEdited](w, "POST", plainRoutes+"rollback", `{"version":3,"reason":"enough"}`); back.Version != 5 || !back.Created {
			t.Errorf("rolled back to the stable version: %+v", back)
		}
	})
}

// A campaign that decides by proposals is proposed both arms, keeps what a person
// amended in each, and is proposed again when the canary ends.
func TestCanaryIsProposed(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\ndecide: propose\n"+twoRounds)
		before := asked[api.Preview](w, "GET", "/v1/campaigns/c/rounds/1/preview", "")
		if before.Standing != "proposed" || before.Decision.Canary != nil {
			t.Fatalf("%+v", before)
		}

		w.Must("POST", tenPercent, boldPolicy)
		w.Settle()
		tried := asked[api.Preview](w, "GET", "/v1/campaigns/c/rounds/1/preview", "")
		if train, _ := quotas(tried.Decision); tried.Standing != "proposed" || tried.Proposal.Serial != 2 || train != [2]uint64{90, 10} {
			t.Fatalf("%+v, %+v", tried.Proposal, tried.Decision.Canary)
		}

		w.Must("POST", "/v1/campaigns/c/rounds/1/amend", fmt.Sprintf(`{"digest":%q,"author":"ann","pins":[{"slice":{"glove":"bare"},"share":0.5}]}`, tried.Digest))
		amended := asked[api.Preview](w, "GET", "/v1/campaigns/c/rounds/1/preview", "")
		pinned := map[bool]uint64{}
		for _, k := range amended.Decision.Components {
			if k.Name == "glove=bare" && k.Domain == "train" {
				pinned[k.Canary] += k.Quota
			}
		}

		if pinned[false] != 45 || pinned[true] != 5 {
			t.Errorf("the arms have %v of the pin", pinned)
		}

		w.Must("POST", plainRoutes+"withdraw", `{}`)
		w.Settle()
		after := asked[api.Preview](w, "GET", "/v1/campaigns/c/rounds/1/preview", "")
		if after.Standing != "proposed" || after.Proposal.Serial != 4 || after.Decision.Canary != nil || len(after.Guards.Pins) != 1 {
			t.Errorf("%+v, %+v", after.Proposal, after.Guards)
		}
		w.Refused(409, "", "POST", "/v1/campaigns/c/rounds/1/approve", fmt.Sprintf(`{"digest":%q}`, amended.Digest))
		w.Must("POST", "/v1/campaigns/c/rounds/1/approve", fmt.Sprintf(`{"digest":%q}`, after.Digest))
	})
}

// A rejected round is proposed again when a canary ends or begins, because the campaign's policy has changed.
func TestCanaryIsRejected(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", tenPercent, boldPolicy)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\ndecide: propose\n"+twoRounds)
		w.Settle()

		for serial, put := range []string{"", plainRoutes + "withdraw", tenPercent} {
			switch put {
			case "":
			case tenPercent:
				w.Must("POST", put, boldPolicy)
			default:
				w.Must("POST", put, `{}`)
			}

			w.Settle()
			p := asked[api.Preview](w, "GET", "/v1/campaigns/c/rounds/1/preview", "")
			if p.Standing != "proposed" || p.Proposal.Serial != serial+1 || (p.Decision.Canary != nil) != (serial != 1) {
				t.Fatalf("after %q: %+v, %+v", put, p.Proposal, p.Decision)
			}
			w.Must("POST", "/v1/campaigns/c/rounds/1/reject", fmt.Sprintf(`{"digest":%q}`, p.Digest))
			w.Restart()
		}
	})
}

// The arms are compared by their quotas, rejections, cost and the models' failure rates. With too little data, the
// comparison gives a reason instead of a number.
func TestCanaryIsCompared(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		session := w.learning(fiveRounds + "price: {gpu_hour: 3600, currency: EUR}\n")
		if none := asked[api.CanaryComparison](w, "GET", plainRoutes+"canary", ""); len(none.Campaigns) != 0 || !strings.Contains(none.Caveat, "hone experiment create") {
			t.Errorf("%+v", none)
		}

		w.Must("POST", tenPercent, boldPolicy+"bans: [{slice: {light: low}}]\n")
		begun := asked[api.CanaryComparison](w, "GET", plainRoutes+"canary", "")
		if len(begun.Campaigns) != 1 || len(begun.Campaigns[0].Rounds) != 0 || !begun.Campaigns[0].Running || begun.Campaigns[0].Canary != 2 || begun.Campaigns[0].Stable != 1 {
			t.Errorf("%+v", begun)
		}

		for _, version := range []string{"v2", "v3"} {
			w.Work(session, "ann")
			w.Train(version)
		}

		w.Work(session, "ann")
		var taken, failed [][]any
		for _, n := range []int{3, 4} {
			for _, k := range w.decided(n).Round.Components {
				number := []any{n, k.Number}
				switch {
				case k.Domain == 0 && k.Canary:
					taken = append(taken, append(number, 5, 10_000.))
				case k.Domain == 0:
					taken = append(taken, append(number, 10, 10_000.))
				case k.Source == "mixture" && k.Canary:
					failed = append(failed, append(number, 20, 18.))
				case k.Source == "mixture":
					failed = append(failed, append(number, 40, 4.))
				default: // of the target, which is of no arm
					failed = append(failed, append(number, 20, 20.))
				}
			}
		}

		w.View.Set(func(v *coordinatortest.View) {
			columns := []string{"round", "component", "samples", "total"}
			v.Tables = map[string]api.Table{
				"main.spaces":   {Rows: [][]any{{"lab"}}},
				"count(millis)": {Columns: columns, Rows: taken},
				"o.failed":      {Columns: columns, Rows: failed},
			}
		})

		out := asked[api.CanaryComparison](w, "GET", plainRoutes+"canary?campaign=c", "")
		if len(out.Campaigns) != 1 || len(out.Campaigns[0].Rounds) != 2 {
			t.Fatalf("%+v", out)
		}
		trial := out.Campaigns[0]
		if last := trial.Rounds[1]; trial.Share != .1 || last.Round != 4 || fmt.Sprint(last.OnlyStable) != "[light=low]" || len(last.OnlyCanary) != 0 {
			t.Errorf("%+v", trial)
		}

		k, s := trial.Together.Canary, trial.Together.Stable
		if s.Samples != 360 || k.Samples != 40 || s.Accepted != 360 || k.Accepted != 40 || *k.RejectionRate != 0 || k.Cost.GPUSeconds != 2 || s.Cost.GPUSeconds != 1 || *k.Cost.Money != 2 || k.Cost.Currency != "EUR" ||
			k.Effective <= 0 || k.Effective > 1 || math.Abs(*k.FailureRate-.9) > 1e-12 || math.Abs(*s.FailureRate-.1) > 1e-12 {
			t.Errorf("together %+v, %+v", s, k)
		}
		if a := trial.Together.Above; a == nil || math.Abs(a.Expected-.8) > 1e-12 || a.Lower >= a.Expected || a.Lower < .6 || a.Upper <= a.Expected {
			t.Errorf("above by %+v: %s", a, trial.Together.Refused)
		}
		if r := trial.Rounds[0]; r.Above != nil || !strings.Contains(r.Refused, "at least 30 of each are needed") {
			t.Errorf("of too few it says %+v, %q", r.Above, r.Refused)
		}

		// A canary that has ended can still be compared, by its version.
		w.Must("POST", plainRoutes+"withdraw", `{}`)
		if ended := asked[api.CanaryComparison](w, "GET", plainRoutes+"canary?version=2", ""); len(ended.Campaigns) != 1 || ended.Campaigns[0].Running || len(ended.Campaigns[0].Rounds) != 2 {
			t.Errorf("%+v", ended)
		}
		w.Refused(404, "there is no version 9", "GET", plainRoutes+"canary?version=9", "")
		w.Refused(404, "there is no campaign", "GET", plainRoutes+"canary?campaign=none", "")
	})
}
