package coordinator_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

// When a stopping condition holds, the campaign ends with exactly its decided rounds, and reports the condition. A
// round that a user requests anyway is generated before the conditions are checked again (I3, C8).
func TestUntil(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds + "until: [{plateau: {versions: 2}}, {failure: {at_most: 0.1}}]\n")
		failures := int64(20)
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(loop.EvidenceQuery) (loop.Evidence, error) {
				e := loop.Evidence{}
				e.Append(evidence.Line{Codes: []loop.Code{0, 1}, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 100, Failures: failures})
				return e, nil
			}
		})

		ann := w.Join("ann")
		w.Work(ann, "ann")
		w.Train("1")
		if c := w.Show("c"); c.Round != 2 || c.State != "running" {
			t.Fatalf("a fifth fails, and the campaign is %+v", c)
		}

		w.Work(ann, "ann")
		w.View.Set(func(*coordinatortest.View) { failures = 1 })
		w.Train("2")
		c := w.Show("c")
		if c.State != "done" || c.Round != 2 || c.Rounds != 2 || c.Samples != c.Committed || c.Requested != c.Committed || c.Pending != 0 {
			t.Fatalf("one in a hundred fails, and the campaign is %+v", c)
		}

		last := c.Amendments[len(c.Amendments)-1]
		if last.Author != "hone" || !strings.HasPrefix(last.Reason, "until[1]: everything fails 1.0%, at most 4.7% with 95% confidence (asked: 10%)") {
			t.Errorf("done, because of %+v", last)
		}

		w.Check(coordinatortest.Exact)
		w.Must("POST", "/v1/campaigns/c/extend", `{"samples": 90, "rounds": 4}`)
		w.Idle(coordinator.LookEvery)
		if c := w.Show("c"); c.Round != 3 {
			t.Fatalf("extended, and %+v", c)
		}

		w.Work(ann, "ann")
		w.Train("3")
		if c := w.Show("c"); c.State != "done" || c.Round != 3 || len(c.Amendments) != 3 {
			t.Errorf("extended, and then %+v", c)
		}
		w.Check(coordinatortest.Exact)
	})
}

// After one round, a campaign knows how many samples its budget pays for. It then requests no more than that, gives the
// reason, and ends when the budget is spent (I3).
func TestMoney(t *testing.T) {
	for _, test := range []struct {
		money  string
		rounds int
		why    string
	}{
		{"samples: 90\nmoney: 500", 3, ""},
		{"samples: 90\nmoney: 0.1365", 3, "money: 0.050 EUR of 0.14 EUR are spent, and a sample costs 0.0010 EUR: the rest pays for 46 training samples more, with what is made to evaluate them"},
		{"samples: 90\nmoney: 0.05", 1, "money: 0.050 EUR of 0.050 EUR are spent, and the rest does not pay for another round"},
		{"samples: 90\nmoney: 500\nuntil: [{spend: {money: 0.04}}]", 1, "until[0]: 0.050 EUR are spent of the 0.040 EUR that may be"},
	} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Campaign(strings.Replace(coordinatortest.ThreeRounds, "samples: 90", test.money+"\nprice: {gpu_hour: 3.6, currency: EUR}", 1))
			w.View.Set(func(v *coordinatortest.View) {
				v.EvidenceOf = func(q loop.EvidenceQuery) (loop.Evidence, error) {
					e := loop.Evidence{}
					e.Append(evidence.Line{Codes: []loop.Code{0, 1}, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 100, Failures: 20})
					if q.Timed {
						e.AddMade(evidence.Made{Accepted: 50, Millis: 50_000})
					}
					return e, nil
				}
			})

			ann := w.Join("ann")
			w.Work(ann, "ann")
			if c := w.Show("c"); c.Committed != 30 || c.Evaluation == nil || c.Evaluation.Committed != 20 {
				t.Fatalf("a round of 30 and 20 is %+v", c)
			}

			w.Train("1")
			c := w.Show("c")
			if test.why == "" {
				if len(c.Amendments) > 0 || c.Round != 2 {
					t.Fatalf("there is money enough, and %+v", c)
				}
				return
			}

			if c.Rounds != test.rounds || len(c.Amendments) != 1 || !strings.HasPrefix(c.Amendments[0].Reason, test.why) || c.Amendments[0].Author != "hone" {
				t.Fatalf("%s: %+v", test.money, c)
			}

			w.Check(coordinatortest.Exact)
			if test.rounds == 1 {
				if c.State != "done" || c.Samples != c.Committed {
					t.Errorf("nothing is left, and %+v", c)
				}

				w.Refused(http.StatusConflict, "all 1 rounds are decided, so more money would buy nothing: add rounds as well", "POST", "/v1/campaigns/c/extend", `{"money": 0.5}`)

				// There is more to spend, and on it goes.
				w.Refused(http.StatusUnprocessableEntity, "money", "POST", "/v1/campaigns/c/extend", `{"money": 0}`)
				more := `{"samples": 60, "rounds": 2, "money": 0.5, "author": "ann"}`
				w.Must("POST", "/v1/campaigns/c/extend", more)
				w.Must("POST", "/v1/campaigns/c/extend", more)
				w.Idle(coordinator.LookEvery)
				if c := w.Show("c"); c.Round != 2 || c.Money != .5 || len(c.Amendments) != 2 || c.Amendments[1].Money != .5 || c.Samples != 60 {
					t.Errorf("for half a euro: %+v", c)
				}
				w.Check(coordinatortest.Exact)
			} else if c.Round != 2 || c.Samples != 76 {
				t.Errorf("46 more, and %+v", c)
			}
		})
	}
}

// A first round is dear, as generators load their models: what money seemed not to pay
// for then is asked for again when it does, and when there is more money.
func TestMoneyPaysForMoreAgain(t *testing.T) {
	for name, then := range map[string]struct {
		millis  int64 // of all samples of two rounds
		extend  string
		samples uint64
	}{
		"cheap samples":           {millis: 55_000, samples: 90},
		"samples as dear as ever": {millis: 93_000, samples: 76},
		"more money":              {millis: 93_000, extend: `{"money": 5, "author": "ann"}`, samples: 90},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Campaign(strings.Replace(coordinatortest.ThreeRounds, "samples: 90", "samples: 90\nmoney: 0.1365\nprice: {gpu_hour: 3.6, currency: EUR}", 1))
				took := evidence.Made{Accepted: 50, Millis: 50_000}
				w.View.Set(func(v *coordinatortest.View) {
					v.EvidenceOf = func(q loop.EvidenceQuery) (loop.Evidence, error) {
						e := loop.Evidence{}
						e.Append(evidence.Line{Codes: []loop.Code{0, 1}, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 100, Failures: 20})
						if q.Timed {
							e.AddMade(took)
						}
						return e, nil
					}
				})

				ann := w.Join("ann")
				w.Work(ann, "ann")
				w.Train("1")
				if c := w.Show("c"); c.Samples != 76 || c.Round != 2 {
					t.Fatalf("after a dear round: %+v", c)
				}

				if then.extend != "" {
					if c := asked[api.Campaign](w, "POST", "/v1/campaigns/c/extend", then.extend); c.Samples != 90 {
						t.Errorf("extended: %+v", c)
					}
				}

				took = evidence.Made{Accepted: 93, Millis: then.millis}
				w.Work(ann, "ann")
				w.Train("2")
				w.Work(ann, "ann")
				if c := w.Show("c"); c.Samples != then.samples || c.Committed != then.samples || c.Round != 3 || c.State != "done" {
					t.Errorf("%+v", c)
				}
				w.Check(coordinatortest.Exact)
			})
		})
	}
}

// A proposal that waits is no reason to read the evidence again and again.
func TestUntilAsksOnce(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds + "decide: propose\nuntil: [{spend: {gpu_hours: 5}}]\n")
		asked := 0
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(q loop.EvidenceQuery) (loop.Evidence, error) {
				if q.Timed {
					asked++
				}
				return loop.Evidence{}, nil
			}
		})

		w.Rule("approve", w.Proposal(), "ann", "")
		ann := w.Join("ann")
		w.Work(ann, "ann")
		w.Train("1")
		w.Idle(coordinator.LookEvery)

		for range 3 {
			w.Must("POST", "/v1/campaigns/c/pause", `{}`)
			w.Must("POST", "/v1/campaigns/c/resume", `{}`)
			w.Idle(coordinator.LookEvery)
		}
		if asked != 1 {
			t.Errorf("the evidence was asked for %d times", asked)
		}
	})
}

// A campaign does not begin after its last day; one that began in time stays what it is.
func TestLastDayIsOver(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const head = "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"
		document := coordinatortest.ThreeRounds + "until: [{plateau: {versions: 2}}, {date: 2000-01-01}]\n"
		w.Campaign(document)
		w.Pass(2 * time.Hour)
		w.Must("POST", "/v1/campaigns", head+document)
		w.Refused(http.StatusUnprocessableEntity, "2000-01-01 is in the past: the server's date is 2000-01-02", "POST", "/v1/campaigns", head+strings.Replace(document, "name: c\n", "name: d\n", 1))
	})
}

// If the budget determines the number of samples, the user may raise the budget alone. Later rounds are planned like
// the first, until their cost is known.
func TestMoreMoney(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(strings.Replace(coordinatortest.ThreeRounds, "samples: 90", "money: 2\nprice: {gpu_hour: 3.6, currency: EUR}", 1))
		if c := w.Show("c"); c.Samples != 3*loop.PilotSamples || c.Money != 2 {
			t.Fatalf("%+v", c)
		}
		c := asked[api.Campaign](w, "POST", "/v1/campaigns/c/extend", `{"money": 9, "rounds": 5}`)
		if c.Samples != 5*loop.PilotSamples || c.Rounds != 5 || c.Money != 9 {
			t.Errorf("%+v", c)
		}
	})
}

// A campaign whose money pays for less than its first round suggested can be extended: that round is generated, and
// does not constrain the later ones.
func TestMoreForWhatGrows(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 90\nrounds: 3\nfirst_samples: 25\nmoney: 0.07\nprice: {gpu_hour: 3.6}\nlearn_from: [{model_line: net}]\n")
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(q loop.EvidenceQuery) (loop.Evidence, error) {
				e := loop.Evidence{}
				e.Append(evidence.Line{Codes: []loop.Code{0, 1}, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 100, Failures: 20})
				if q.Timed {
					e.AddMade(evidence.Made{Accepted: 25, Millis: 50_000})
				}
				return e, nil
			}
		})

		w.Work(w.Join("ann"), "ann")
		w.Train("1")
		if c := w.Show("c"); c.Samples != 35 || c.Rounds != 3 || c.Round != 2 {
			t.Fatalf("cut to what 7 cents pay for: %+v", c)
		}
		if c := asked[api.Campaign](w, "POST", "/v1/campaigns/c/extend", `{"samples": 60, "money": 0.5}`); c.Samples != 60 || c.Money != .5 {
			t.Errorf("%+v", c)
		}
	})
}
