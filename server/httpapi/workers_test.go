package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/internal/lists"
	"hone/tests/coordinatortest"
)

// A person holds a worker for as long as she likes, over restarts of either side; one that is
// drained is free when it is started again.
func TestWorkersAreSteered(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		if got := w.Must("POST", "/v1/workers/ann/hold", `{"author":"eve","reason":"its fan is loud"}`); !strings.Contains(got, `"standing":"held","why":"eve: its fan is loud"`) {
			t.Error(got)
		}
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("%v is leased to one that is held", more)
		}

		w.Restart()
		w.Pass(time.Minute)
		s = w.Join("ann")
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("after a restart %v is leased to one that is held", more)
		}

		w.Must("POST", "/v1/workers/ann/release", ``)
		if more := w.Next(s, 1); len(more) != 1 {
			t.Errorf("%v is leased to one that is free again", more)
		}

		w.Must("POST", "/v1/workers/ann/drain", ``)
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("%v is leased to one that drains", more)
		}

		s = w.Join("ann")
		if more := w.Next(s, 1); len(more) != 1 {
			t.Errorf("%v is leased to one that was drained and started again", more)
		}
		if got := w.Request("POST", "/v1/workers/nobody/drain", ""); got.Code != 409 {
			t.Errorf("%d %s", got.Code, got.Body)
		}
	})
}

func TestTheFleetIsListedWorstFirstInPages(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		session := w.Join("ann")
		for _, name := range []string{"bob", "cat", "dan"} {
			w.Join(name)
		}

		w.Must("POST", "/v1/workers/dan/hold", ``)
		w.Must("POST", "/v1/workers/cat/drain", ``)
		w.Accepted(session, "ann", w.Next(session, 1)[0])

		for query, want := range map[string]string{
			"": "dan cat ann bob of 4", "offset=1&limit=2": "cat ann of 4", "offset=9": "of 4", "only=unhealthy": "dan cat of 2",
			"q=AN": "dan ann of 2", "sort=-rate&limit=1": "ann of 4", "sort=-name": "dan cat bob ann of 4",
		} {
			fleet := coordinatortest.Asked[api.Fleet](w.World, "GET", "/v1/fleet?"+query, "")
			got := ""
			for _, worker := range fleet.Workers {
				got += worker.Name + " "
			}
			if got += fmt.Sprint("of ", fleet.Total); got != want || fleet.Totals.Workers != 4 || fleet.Totals.Unhealthy != 2 {
				t.Errorf("?%s lists %s with %+v, want %s", query, got, fleet.Totals, want)
			}
		}

		if ann := coordinatortest.Asked[api.FleetWorker](w.World, "GET", "/v1/workers/ann", ""); ann.Recent <= 0 || !slices.Equal(ann.Loaded, ann.Generators) {
			t.Errorf("after a delivery: %+v", ann)
		}
		list := coordinatortest.Asked[api.CampaignList](w.World, "GET", "/v1/campaigns?progress=true&state=running", "")
		if list.Total != 1 || list.Totals.Running != 1 || list.Campaigns[0].Progress.Rate <= 0 {
			t.Errorf("after a delivery: %+v", list)
		}
		w.Refused(422, "use one of health, name", "GET", "/v1/fleet?sort=colour", "")
	})
}

func TestACampaignSaysWhichWorkerItLacks(t *testing.T) {
	for version, want := range map[string]string{"1": "", "2": "a suitable worker: it pins generator shapes@2, and the connected workers have version 1"} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
			w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
			w.Must("POST", "/v1/campaigns", coordinatortest.OneRound+"space: lab\npolicy: plain\ngenerator: shapes@"+version)
			w.Pass(time.Second)
			if got := w.Show("c").Wait; got.Code != api.WaitWorker || got.Generator != "shapes" {
				t.Errorf("without workers it waits for %+v", got)
			}

			w.Join("ann")
			if got := w.Show("c").Waiting; got != want {
				t.Errorf("pinned to version %s, it waits for %q", version, got)
			}
		})
	}
}

func TestAWorkerThatVanishesNeedsAttention(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Join("stays")
		w.Coord.Leave(w.Join("dismissed"), nil) // it is idle

		orderly := w.Join("orderly")
		if err := w.Coord.Ask(orderly, 0); err != nil {
			t.Fatal(err)
		}
		w.Coord.Leave(orderly, nil)
		drained := w.Join("drained")
		w.Must("POST", "/v1/workers/drained/drain", "")
		w.Coord.Leave(drained, nil)

		for _, name := range []string{"returns", "gone"} {
			session := w.Join(name)
			w.Next(session, 1)
			w.Coord.Leave(session, nil)
		}
		wantLost := func(when string, want ...string) {
			t.Helper()
			fleet := asked[api.Fleet](w, "GET", "/v1/fleet", "")
			got := lists.Map(fleet.Absent, func(a api.AbsentWorker) string { return a.Name })
			isReported := strings.Contains(strings.Join(w.attention(), " "), "did not return: "+strings.Join(want, ", "))
			if !slices.Equal(got, want) || fleet.Totals.Lost != len(want) || isReported != (len(want) > 0) {
				t.Errorf("%s: got %+v and %q, want %q", when, fleet, w.attention(), want)
			}
		}

		wantLost("while they may reconnect")
		w.Pass(time.Minute)
		wantLost("after that", "dismissed", "gone", "returns")

		w.Join("returns")
		w.Must("POST", "/v1/workers/dismissed/release", "")
		wantLost("after a return and a release", "gone")

		w.Pass(leader.LostRetention)
		wantLost("an hour later")
	})
}
