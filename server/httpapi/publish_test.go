package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/tests/coordinatortest"
)

// rowsOfVersion are the keys of a version's samples, and the rows behind them.
func (w *world) rowsOfVersion(version string) (keys []string, rows []api.Row) {
	w.T.Helper()
	lines := strings.Split(strings.TrimSuffix(w.Must("GET", "/v1/datasets/"+strings.Replace(version, "@", "/", 1)+"/rows", ""), "\n"), "\n")
	for _, line := range lines[1:] {
		var row api.Row
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			w.T.Fatal(err)
		}
		keys, rows = append(keys, row.Key), append(rows, row)
	}
	return keys, rows
}

func (w *world) publish(body string) (p api.Published) {
	w.T.Helper()
	if err := json.Unmarshal([]byte(w.Must("POST", "/v1/datasets", body)), &p); err != nil {
		w.T.Fatal(err)
	}
	return p
}

// A version under another name holds the samples of the slice, of every round,
// and none that was revoked since, be it made again or not (C7, C26).
func TestPublishUnderAnotherName(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Train("1")
		w.Work(s, "ann")

		all, rows := w.rowsOfVersion("c@2")
		if len(all) != 60 {
			t.Fatalf("c@2 has %d rows", len(all))
		}
		var low []string
		for _, r := range rows {
			if r.Scenario["light"] == "low" {
				low = append(low, r.Key)
			}
		}
		p := w.publish(`{"name":"dark","from":"c@2","where":{"light":"low"}}`)
		if got, _ := w.rowsOfVersion("dark@1"); !slices.Equal(got, low) || !p.Created || p.Version != 1 || p.Samples != int64(len(low)) || p.Campaign != "c" || p.Split != "train" {
			t.Errorf("%+v has %s\nwant %s", p, got, low)
		}
		if again := w.publish(`{"name":"dark","from":"c@2","where":{"light":"low"}}`); again.Created || again.Dataset != p.Dataset {
			t.Errorf("published again: %+v", again)
		}
		if more := w.publish(`{"name":"dark","from":"c"}`); !more.Created || more.Version != 2 || more.Samples != 60 {
			t.Errorf("another version: %+v", more)
		}

		// One that is revoked and made again is another sample.
		gone := rows[slices.Index(all, low[1])]
		at := slices.IndexFunc(w.View.Rows(), func(r loop.SampleRow) bool { return r.Name.Key() == gone.Key })
		w.Revoke(w.View.Rows()[at])
		w.Work(s, "ann")
		w.Check(coordinatortest.Exact)
		less := w.publish(`{"name":"dark","from":"c@2","where":{"light":"low"}}`)
		if got, _ := w.rowsOfVersion("dark@3"); !less.Created || less.Revoked != 1 || !slices.Equal(got, slices.Delete(slices.Clone(low), 1, 2)) {
			t.Errorf("without what was revoked: %+v %s", less, got)
		}
		if old, _ := w.rowsOfVersion("dark@1"); !slices.Equal(old, low) {
			t.Errorf("the version changed: %s", old)
		}

		exam := w.publish(`{"name":"exam","from":"c.eval@1"}`)
		if exam.Split != "evaluation" || exam.Samples != 20 {
			t.Errorf("evaluation samples: %+v", exam)
		}
		for body, want := range map[string]string{
			`{"name":"c","from":"c@2"}`:                              `409`,
			`{"name":"c.eval","from":"c@2"}`:                         `409 "c.eval" is reserved for the rounds of campaign "c"`,
			`{"name":"9","from":"c@2"}`:                              `422 "9" is not a name`,
			`{"name":"d","from":"c@9"}`:                              `404 there is no dataset c@9`,
			`{"name":"d","from":"c@x"}`:                              `422 "c@x" is not NAME`,
			`{"name":"d","from":"none"}`:                             `404`,
			`{"name":"d","from":"c","where":{"lihgt":"low"}}`:        `422 there is no factor "lihgt"`,
			`{"name":"d","from":"c","where":{"light":"lo"}}`:         `422 factor "light" has no level "lo"`,
			`{"name":"d","from":"c.eval@1","where":{"light":"low"}}`: `200`,
			`{"name":"d","from":"c@1"}`:                              `200`,
			`{"name":"d"}`:                                           `422`,
		} {
			r := w.Request("POST", "/v1/datasets", body)
			var problem api.Problem
			_ = json.Unmarshal(r.Body.Bytes(), &problem)
			if got := fmt.Sprintf("%d %s %v", r.Code, problem.Detail, problem.Errors); !strings.HasPrefix(got, want[:3]) || !strings.Contains(got, strings.TrimSpace(want[3:])) {
				t.Errorf("%s: %s\nwant %s", body, got, want)
			}
		}
		// Nor does a campaign take the name of a dataset that is there.
		if r := w.Request("POST", "/v1/campaigns", "name: exam\nspace: lab\npolicy: plain\ngenerator: shapes\nsamples: 1\n"); r.Code != 409 {
			t.Errorf("a campaign of a dataset's name: %d %s", r.Code, r.Body)
		}
	})
}

// A campaign without a loop ends with exact counts per request, and its rows match its round. It does not affect
// another campaign's rounds.
func TestMakeCampaign(t *testing.T) {
	rounds := func(beside bool) (out []string) {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Campaign(coordinatortest.ThreeRounds)
			s := w.Join("ann")
			if beside {
				w.Must("POST", "/v1/campaigns", "name: m\nspace: lab\ngenerator: shapes\nquota_by: glove\nmake: [{where: {light: low}, count: 31}, {where: {light: high, glove: bare}, count: 4}, {count: 7}]\n")
			}

			for n := 1; n <= 3; n++ {
				w.Work(s, "ann")
				w.Train(fmt.Sprint(n))
				out = append(out, w.Must("GET", fmt.Sprintf("/v1/campaigns/c/rounds/%d/canonical", n), ""))
			}

			if !beside {
				return
			}

			w.Check(coordinatortest.Exact)
			if c := w.Show("m"); c.State != api.CampaignDone || c.Committed != 42 || c.Policy != "" || c.Waiting != "" {
				t.Errorf("%+v", c)
			}

			var round loop.Round
			if err := json.Unmarshal([]byte(w.Must("GET", "/v1/campaigns/m/rounds/1/canonical", "")), &round); err != nil {
				t.Fatal(err)
			}

			var space *loop.Space
			w.Node.View(func(s *state.State) { v, _ := s.Space("lab", 1); space = v.Space })
			sampler, err := loopspace.NewSampler(space, &round)
			if err != nil {
				t.Fatal(err)
			}

			keys, rows := w.rowsOfVersion("m@1")
			low := 0
			for i, r := range rows {
				scenario, err := sampler.Scenario(sample.Train, r.Component, r.Index)
				if want := api.Describe(space, scenario); err != nil || fmt.Sprint(r.Described) != fmt.Sprint(want) {
					t.Errorf("%s shows %v, but should %v, %v", keys[i], r.Described, want, err)
				}
				if r.Seed != sample.SampleSeed(round.Seed, loop.Name{Round: 1, Component: r.Component, Index: r.Index, Attempt: r.Attempt}) {
					t.Errorf("%s has seed %d", keys[i], r.Seed)
				}
				if c := round.Find(sample.Train, r.Component); len(c.Slice) == 1 && r.Scenario["light"] == "low" {
					low++
				}
			}

			if len(rows) != 42 || low != 31 {
				t.Errorf("%d rows, %d of the first request", len(rows), low)
			}
			w.Restart()
			if c := w.Show("m"); c.State != api.CampaignDone || c.Committed != 42 {
				t.Errorf("after a restart: %+v", c)
			}
		})

		return out
	}
	if alone, beside := rounds(false), rounds(true); !slices.Equal(alone, beside) {
		t.Errorf("the loop's rounds differ:\n%s\n%s", alone, beside)
	}
}
