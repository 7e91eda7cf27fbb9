package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// priced returns a campaign of ann's in which a second of generator time costs 1 USD.
func priced(name string, samples int, more string) string {
	return fmt.Sprintf("name: %s\nowner: ann\nspace: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\nsamples: %d\nprice: {gpu_hour: 3600, currency: USD}\n%s", name, samples, more)
}

const learning = "rounds: 2\nlearn_from: [{model_line: net}]\n"

func (w *world) setBudget(owner string, dollars int) {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
	w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
	w.Must("POST", "/v1/budgets", fmt.Sprintf(`{"owner":%q,"limit_micros":%d000000,"currency":"USD","per":"month"}`, owner, dollars))
}

// generate makes n samples, at a second each.
func (w *world) generate(session string, n int) {
	w.T.Helper()
	for n > 0 {
		u := w.Next(session, 1)[0]
		w.Takes(session, "gpu", u, 1000*int64(u.Count))
		n -= u.Count
	}
}

func (w *world) attention() (summaries []string) {
	for _, item := range asked[api.AttentionList](w, "GET", "/v1/attention", "").Items {
		summaries = append(summaries, item.Summary)
	}
	return summaries
}

func TestBudgetRefusesWhatDoesNotFitC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("ann", 100)
		w.Must("POST", "/v1/campaigns", priced("c", 100, learning+"money: 60"))
		w.Must("POST", "/v1/campaigns", priced("c", 100, learning+"money: 60")) // a retry reserves nothing more
		w.Refused(409, "the campaign needs 50.00 USD, but the budget of ann for 2000-01 has 40.00 USD left (limit 100.00 USD, spent 0.00 USD, reserved by other campaigns 60.00 USD)",
			"POST", "/v1/campaigns", priced("d", 100, learning+"money: 50"))
		w.Refused(409, "needs 101.00 USD", "POST", "/v1/campaigns/c/extend", `{"money":101}`)
		w.Steer("extend", `{"money":100}`)
		w.Refused(409, "has nothing left", "POST", "/v1/campaigns", priced("unknown-cost", 1, ""))

		w.Steer("pause", "")
		w.Must("POST", "/v1/campaigns", priced("d", 100, learning+"money: 50"))
		w.Refused(409, "needs 100.00 USD", "POST", "/v1/campaigns/c/resume", "")
		w.Steer("extend", `{"money":50}`)
		w.Steer("resume", "")

		bobs := strings.Replace(priced("bobs", 100, learning+"money: 50"), "ann", "bob", 1)
		w.setBudget("", 149)
		w.Refused(409, "the installation's budget for 2000-01 has 49.00 USD left", "POST", "/v1/campaigns", bobs)
		w.Must("DELETE", "/v1/budgets", "")
		w.Must("POST", "/v1/campaigns", bobs)
	})
}

func TestSpacesAroundAnOwnerDoNotEvadeABudget(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("ann", 500)
		w.setBudget(" ann\t", 100)
		if got := asked[api.BudgetList](w, "GET", "/v1/budgets", "").Budgets; len(got) != 1 || got[0].Owner != "ann" || got[0].Limit != 100e6 {
			t.Errorf("%+v", got)
		}
		w.Refused(409, "the budget of ann", "POST", "/v1/campaigns", strings.Replace(priced("c", 100, learning+"money: 160"), "ann", `"ann "`, 1))
	})
}

func TestConcurrentCampaignsCannotReserveTheSameMoneyC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("", 100)
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() { w.Request("POST", "/v1/campaigns", priced(fmt.Sprint("c", i), 100, learning+"money: 30")) })
		}
		all.Wait()
		if b := asked[api.BudgetList](w, "GET", "/v1/budgets", "").Budgets[0]; b.Reserved != 90e6 || b.Available != 10e6 {
			t.Errorf("%+v", b)
		}
	})
}

func TestBudgetPausesWhatTurnsOutTooExpensiveC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("ann", 100)
		w.Must("POST", "/v1/campaigns", priced("c", 120, "")) // its cost is unknown
		session := w.Join("gpu")
		w.generate(session, 20)
		w.Pass(6 * time.Second)
		if got := w.attention(); len(got) != 1 || !strings.HasPrefix(got[0], "Campaign c is paused: the campaign needs ") || len(w.Next(session, 1)) > 0 {
			t.Fatalf("%q", got)
		}
		w.Refused(409, "the campaign needs 500.00 USD", "POST", "/v1/campaigns", priced("d", 500, "")) // now the generator's cost is known

		w.Restart()
		w.setBudget("ann", 120)
		w.Steer("resume", "")
		session = w.Join("gpu")
		w.Pass(6 * time.Second)
		w.generate(session, int(w.Show("c").Pending))
		w.Pass(6 * time.Second)
		if got := w.attention(); w.Show("c").State != api.CampaignDone ||
			!slices.EqualFunc(got, []string{"100% of the budget of ann for 2000-01 is spent: 120.00 USD of 120.00 USD, with 0.00 USD reserved and 634."}, strings.HasPrefix) {
			t.Errorf("a campaign that fits exactly should finish: %s, %q", w.Show("c").State, got)
		}
		if metrics := w.Must("GET", "/metrics", ""); !strings.Contains(metrics, `hone_budget_spent{currency="USD",owner="ann"} 120`) {
			t.Error("no metric shows what is spent")
		}
		if w.setBudget("ann", 150); len(w.attention()) != 1 {
			t.Error("no warning at 80%")
		}
		if w.setBudget("ann", 151); len(w.attention()) != 0 {
			t.Error("a warning below 80%")
		}
		for period, want := range map[string][]api.CostRow{"2000": {{Owner: "ann", Campaign: "c", Millis: 120_000, Cost: 120e6, Currency: "USD"}}, "2000-02": {}} {
			if r := asked[api.CostReport](w, "GET", "/v1/costs?period="+period, ""); !slices.Equal(r.Rows, want) {
				t.Errorf("%+v", r)
			}
		}
	})
}

func TestLoweredBudgetKeepsUrgentAndOlderCampaigns(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("", 100)
		for _, name := range []string{"old", "new", "urgent"} {
			w.Must("POST", "/v1/campaigns", priced(name, 100, learning+"money: 30"))
			w.Pass(time.Second)
		}

		w.Must("POST", "/v1/campaigns/urgent/priority", `{"priority":"high"}`)
		w.setBudget("", 60)
		w.Pass(6 * time.Second)

		for name, want := range map[string]string{"old": api.CampaignRunning, "new": api.CampaignPaused, "urgent": api.CampaignRunning} {
			if got := w.Show(name).State; got != want {
				t.Errorf("%s is %s", name, got)
			}
		}
	})
}

func TestACampaignResumesInTheNextMonthIfItsBudgetSaysSoC36(t *testing.T) {
	for name, c := range map[string]struct {
		resume, isPausedByUser bool
		want                   string
	}{
		"with resume":          {resume: true, want: api.CampaignRunning},
		"without resume":       {want: api.CampaignPaused},
		"after a user's pause": {resume: true, isPausedByUser: true, want: api.CampaignPaused},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.setBudget("", 100)
				w.Must("POST", "/v1/campaigns", priced("c", 100, learning))
				w.generate(w.Join("gpu"), 30)

				w.Must("POST", "/v1/budgets",
					fmt.Sprintf(`{"limit_micros":80000000,"currency":"USD","per":"month","resume":%t}`, c.resume))
				w.Pass(12 * time.Second)
				if got := w.Show("c").State; got != api.CampaignPaused {
					t.Fatalf("in the first month the campaign is %s", got)
				}
				if c.isPausedByUser {
					w.Must("POST", "/v1/campaigns/c/pause", `{"author":"ann"}`)
				}

				if err := w.Stop(); err != nil { // a month of heartbeats would take long
					t.Fatal(err)
				}
				w.Pass(31 * 24 * time.Hour)
				w.Start()
				w.Pass(12 * time.Second)
				if got := w.Show("c").State; got != c.want {
					t.Errorf("in the next month the campaign is %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestCampaignsUnderABudgetNeedItsCurrency(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.setBudget("", 100)
		if b := asked[api.BudgetList](w, "GET", "/v1/budgets", "").Budgets[0]; !slices.Equal(b.Uncounted, []string{"c"}) {
			t.Errorf("%+v", b)
		}

		unpriced, _, _ := strings.Cut(priced("d", 20, ""), "price:")
		w.Refused(422, "has no price", "POST", "/v1/campaigns/c/extend", `{"samples":200,"rounds":2}`)
		w.Refused(422, "has no price", "POST", "/v1/campaigns", unpriced)
		w.Refused(422, "the price is in EUR", "POST", "/v1/campaigns", strings.Replace(priced("d", 20, ""), "USD", "EUR", 1))
		w.Refused(409, "does not convert", "POST", "/v1/budgets", `{"owner":"ann","limit_micros":1,"currency":"EUR","per":"year"}`)
		for _, price := range []string{"3600", "7200"} { // the second request is a retry
			w.Must("POST", "/v1/budgets", `{"limit_micros":100000000,"currency":"USD","per":"month","gpu_hour":`+price+`}`)
			w.Must("POST", "/v1/campaigns", unpriced)
		}

		w.Steer("close", "")
		w.generate(w.Join("gpu"), 20)
		if b := asked[api.BudgetList](w, "GET", "/v1/budgets", "").Budgets[0]; b.Spent != 20e6 {
			t.Errorf("%+v", b)
		}
	})
}

// C36: a campaign pays at least the price of its budget for generator time.
func TestTheBudgetsPriceIsAFloorC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("", 100)
		unpriced, _, _ := strings.Cut(priced("NAME", 20, ""), "price:")
		w.Must("DELETE", "/v1/budgets", "")
		for _, limit := range []string{"money: 5", "until: [{spend: {money: 5}}]"} {
			w.Refused(422, "has no price", "POST", "/v1/campaigns", unpriced+learning+limit)
		}

		w.Must("POST", "/v1/budgets", `{"limit_micros":100000000,"currency":"USD","per":"month","gpu_hour":9}`)
		w.Must("POST", "/v1/budgets", `{"owner":"ann","limit_micros":100000000,"currency":"USD","per":"month","gpu_hour":2}`)
		for name, c := range map[string]struct {
			more string
			want float64
		}{
			"none": {"", 2}, "money": {learning + "money: 5", 2}, "until": {learning + "until: [{spend: {money: 5}}]", 2},
			"tokens": {"price: {per_million: {tokens: 1}, currency: USD}", 2}, "tiny": {"price: {gpu_hour: 0.000000001}", 2},
			"higher": {"price: {gpu_hour: 3, currency: usd}", 3},
		} {
			for range 2 { // the second request is a retry
				w.Must("POST", "/v1/campaigns", strings.Replace(unpriced, "NAME", name, 1)+c.more)
			}
			w.Node.View(func(s *state.State) {
				if asked, _ := s.CampaignSpec(name); asked.Price.GPUHour != c.want {
					t.Errorf("%s: %+v, want %v", name, asked.Price, c.want)
				}
			})
		}
		w.Refused(409, "another campaign", "POST", "/v1/campaigns", strings.Replace(unpriced, "NAME", "higher", 1)+"price: {gpu_hour: 2.5, currency: usd}")
	})
}

// C36: however a finished campaign loses a sample, the replacement waits until it fits beside the running campaigns,
// also under a new leader. Withdrawn assets and held gate machines cause a Revoke.
func TestReplacementsPassAdmissionC36(t *testing.T) {
	for way, command := range map[string]func(state.RevokedSample) state.Command{
		"withdrawal": func(x state.RevokedSample) state.Command {
			return state.Command{Revoke: &state.Revoke{Samples: []state.RevokedSample{x}}}
		},
		"review": func(x state.RevokedSample) state.Command {
			return state.Command{RecordReviews: &state.RecordReviews{Campaign: "c", Verdict: loop.ReviewReject, Author: "ann", Reason: "blurred",
				Samples: []state.ReviewedSample{{Name: x.Name, Reference: x.Reference, Row: x.Row}}}}
		},
		"erasure": func(x state.RevokedSample) state.Command {
			return state.Command{Delete: &state.Delete{ID: "one", Kind: state.DeleteSamples, Reason: "on request", Published: 1, Withdraw: state.Revoke{Samples: []state.RevokedSample{x}}}}
		},
	} {
		for _, failover := range []bool{false, true} {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.setBudget("ann", 100)
				w.Must("POST", "/v1/campaigns", priced("c", 30, ""))
				session := w.Join("gpu")
				w.generate(session, 30)
				w.Must("POST", "/v1/campaigns", strings.Replace(priced("newer", 100, learning+"money: 70"), "shapes", "other", 1))
				name := loop.Name{Domain: sample.Train, Round: 1}
				kept, err := w.View.SamplesByDigest(t.Context(), []loop.Digest{coordinatortest.SampleDigest("c", name)}, 0)
				if err != nil || len(kept) != 1 {
					t.Fatal(kept, err)
				}

				w.Propose(command(state.RevokedSample{Campaign: "c", Name: name, Reference: kept[0].Reference, Row: kept[0].Row}))
				if failover {
					w.Restart()
					session = w.Join("gpu")
					w.Pass(3 * time.Second) // the reconnect window, but not the periodic check
				}

				if units := w.Next(session, 1); len(units) > 0 {
					t.Fatalf("%s, failover %v: %v is leased", way, failover, units)
				}

				w.Pass(10 * time.Second)
				if c, newer := w.Show("c"), w.Show("newer"); c.State != "paused" || newer.State != "running" {
					t.Errorf("%s: c is %s, and newer is %s", way, c.State, newer.State)
				}

				w.Refused(409, "has 0.00 USD left", "POST", "/v1/campaigns/c/resume", "")
				w.setBudget("ann", 110)
				w.Steer("resume", "")
				if units := w.Next(session, 1); len(units) != 1 {
					t.Errorf("%s: after the resume, %v are leased", way, units)
				}
			})
		}
	}
}

func TestAttention(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		expect := func(want ...string) {
			t.Helper()
			if w.Pass(2 * time.Second); !slices.EqualFunc(w.attention(), want, strings.HasPrefix) {
				t.Errorf("%q\nwant %q", w.attention(), want)
			}
		}

		w.Campaign(coordinatortest.OneRound + "decide: propose\n")
		expect("Campaign c waits for the approval of round 1.")
		w.Rule("reject", w.Proposal(), "ann", "")
		expect("Campaign c waits for new evidence or another proposal, because round 1 was rejected by ann: because.")
		w.Must("POST", "/v1/campaigns/c/propose", "")
		expect("Campaign c waits for the approval of round 1.")
		w.Rule("approve", w.Proposal(), "ann", "")
		expect("Campaign c is stalled: no connected worker has generator shapes.")
		w.Steer("deadline", `{"deadline":"`+time.Now().Add(time.Second).Format(time.RFC3339)+`"}`)
		expect("Campaign c is stalled", "Campaign c has missed its deadline of 2000-01-01 23:00 UTC.")
		w.Steer("deadline", `{"deadline":"none"}`)
		w.generate(w.Join("gpu"), 10)
		expect()
		w.Steer("deadline", `{"force":true,"deadline":"`+time.Now().Add(10*time.Second).Format(time.RFC3339)+`"}`)
		expect("Campaign c is expected to miss its deadline of 2000-01-01 23:00 UTC")
		w.Steer("pause", `{"author":"ann","reason":"two\nlines"}`)
		w.Must("POST", "/v1/workers/gpu/hold", `{"author":"bob"}`)
		expect("Campaign c is paused by ann: two lines.", "Worker gpu is held by bob.")
	})
}

func TestNoRouteShowsAWebhooksURLOrSecretC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) { // this world sends no messages
		const secret = "whsec_hiddenhiddenhiddenhiddenhiddenAA"
		shown := w.Must("POST", "/v1/webhooks/team", `{"url":"http://localhost/hidden","secret":"`+secret+`"}`)
		for _, body := range []string{`{"url":"hidden","secret":"` + secret + `"}`, `{"url":"http://localhost/hidden","secret":"hidden"}`} {
			answer := w.Request("POST", "/v1/webhooks/team", body)
			if shown += answer.Body.String(); answer.Code != 422 {
				t.Errorf("%s: %d", body, answer.Code)
			}
		}

		shown += w.Must("GET", "/v1/webhooks", "") + w.Must("GET", "/metrics", "") + w.Log.String()
		if strings.Contains(shown, "hidden") || !strings.Contains(shown, `hone_webhook_failures_total{webhook="team"} 0`) {
			t.Error(shown)
		}
	})
}

// The budget admits more samples or a higher spending limit, but not both.
func TestAnExtensionIsAdmittedAgainAfterAConcurrentOneC36(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setBudget("ann", 100)
		w.Must("POST", "/v1/campaigns", priced("c", 50, learning+"money: 60"))
		w.generate(w.Join("gpu"), 20)
		w.Settle()

		// The second request reads the campaign while the first is about to change it.
		secondStatus := make(chan int, 1)
		sendSecond := sync.OnceFunc(func() {
			go func() { secondStatus <- w.Request("POST", "/v1/campaigns/c/extend", `{"money":500}`).Code }()
			w.Settle()
		})
		w.Lose = func() coordinatortest.Loss {
			sendSecond()
			return coordinatortest.NothingLost
		}
		w.Request("POST", "/v1/campaigns/c/extend", `{"samples":1000}`)

		if status := <-secondStatus; status != 409 {
			t.Errorf("the second extension got status %d, although both together exceed the budget", status)
		}
	})
}
