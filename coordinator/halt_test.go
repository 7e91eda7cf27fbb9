package coordinator_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/coordinatortest"
)

const twoHundred = "seed: 7\nsamples: 200\nrounds: 1\nlearn_from: [{model_line: net}]\n"

// A campaign whose gates reject its first samples is paused with a reason, while another campaign of the same
// generator continues. Once it is fixed, it gets all its samples.
func TestHalt(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		w.Campaign("name: d\n" + twoHundred)
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Reject = func(d *loop.Delivery, _ loop.Name) (gate, reason string) {
				if d.Unit.Campaign == "c" {
					return "format", "there is no label.json"
				}
				return "", ""
			}
		})

		s := w.Join("ann")
		flying := w.Next(s, 3)
		w.Work(s, "ann")
		c := w.Show("c")
		const why = "gate format rejected all of the first 66 samples: there is no label.json (one of them is r1-t0-i"
		if c.State != api.CampaignPaused || !c.Steered.Halt || !strings.HasPrefix(c.Steered.Reason, why) || !strings.Contains(c.Waiting, why) || c.Abandoned > 0 {
			t.Fatalf("%+v %+v", c, c.Steered)
		}
		if d := w.Show("d"); d.State != api.CampaignDone && d.Committed < 170 {
			t.Errorf("the other campaign: %+v", d)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, `"halt":"`+why) {
			t.Error(status)
		}

		if strings.Contains(w.Log.String(), "there is no label.json") {
			t.Error("the log has a gate's reason, which may quote a sample (C35)")
		}

		for _, want := range []string{"hone campaign show c", "hone campaign gates c --gates", "hone campaign resume c"} {
			if !strings.Contains(w.Log.String(), want) {
				t.Errorf("the log does not say %q", want)
			}
		}

		// Units in flight cost no attempt either, and nothing more is generated under any leader.
		for _, u := range flying {
			w.Accepted(s, "ann", u)
		}

		w.Restart()
		s = w.Join("ann")
		w.Pass(time.Hour)
		if more := w.Next(s, 1); len(more) > 0 {
			t.Fatalf("%v is leased while the campaign is paused", more)
		}

		w.Gates.Set(func(g *coordinatortest.Gates) { g.Reject = nil })
		w.Steer("resume", `{"author":"ann","reason":"the generator writes labels"}`)
		w.Work(s, "ann")
		w.Check(coordinatortest.Exact)
		if c := w.Show("c"); c.State != api.CampaignDone || c.Committed != 200 || c.Abandoned > 0 {
			t.Errorf("%+v", c)
		}
	})
}

// I7: what is being judged when a campaign is given other gates is judged by these, too.
func TestGatesChangeUnderWay(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		s := w.Join("ann")
		u := w.Next(s, 1)[0]
		once := true
		w.Lake.After = func(kind string) {
			if kind == "parts" && once { // judged, and not committed yet
				once = false
				if answer := w.Request("POST", "/v1/campaigns/c/gates", `{"gates":["blank"],"author":"ann","reason":"flat pictures came through"}`, "Content-Type", "application/json"); answer.Code != 200 {
					t.Error(answer.Body)
				}
			}
		}

		if standing := w.Accepted(s, "ann", u); standing.Fresh != 10 {
			t.Errorf("%+v", standing)
		}
		if len(w.Gates.By) != 2 || len(w.Gates.By[0]) != 0 || !slices.Equal(w.Gates.By[1], []string{"blank"}) {
			t.Errorf("judged by %v", w.Gates.By)
		}

		c := w.Show("c")
		if a := c.Amendments; !slices.Equal(c.Gates, []string{"blank"}) || len(a) != 1 || a[0].Gates != "blank" || a[0].Author != "ann" || a[0].Reason != "flat pictures came through" {
			t.Errorf("%+v", c)
		}

		w.Check(coordinatortest.Covered)
		if a := w.Steer("gates", `{"gates":[]}`).Amendments; a[1].Gates != "none" {
			t.Errorf("%+v", a)
		}
		if answer := w.Request("POST", "/v1/campaigns/c/gates", `{"gates":["sharp"]}`, "Content-Type", "application/json"); answer.Code != 422 || !strings.Contains(answer.Body.String(), "there is no gate") {
			t.Errorf("%d %s", answer.Code, answer.Body)
		}
	})
}

// joinWith connects a worker whose generator declares its outputs.
func (w *world) joinWith(name string, outputs ...string) string {
	return w.join(loop.Worker{Name: name, Outputs: map[string][]string{"shapes": outputs}})
}

// join connects a worker of one slot that makes shapes.
func (w *world) join(worker loop.Worker) string {
	worker.Slots, worker.Generators = 1, []loop.Generator{coordinatortest.Shapes}
	leased := make(chan loop.Lease, 1<<12)
	id, _, err := w.Coord.Join(w.T.Context(), worker, coordinatortest.Into(leased))
	if err != nil {
		w.T.Fatal(err)
	}
	w.Leased.Store(id, leased)
	w.Settle()
	return id
}

// A campaign that sets what its generator does not have is refused before anything is made;
// where the campaign was there first, it waits for a worker that has it, and others are leased nothing of it.
func TestUnsupportedSettings(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsettings: {fidelity: final}\n" + twoHundred)
		old := w.join(loop.Worker{Name: "ann"})
		if c := w.Show("c"); !strings.Contains(c.Waiting, `settings.fidelity: generator "shapes" has no settings`) {
			t.Errorf("it waits for %q", c.Waiting)
		}

		bob := w.join(loop.Worker{Name: "bob", Settings: map[string]loop.Choices{"shapes": {"fidelity": {"draft", "final"}}}})
		if units := w.Next(old, 1); len(units) > 0 {
			t.Errorf("leased %v to a worker that would make drafts", units)
		}
		if units := w.Next(bob, 1); len(units) != 1 {
			t.Errorf("leased %v to a worker that has the setting; it waits for %q", units, w.Show("c").Waiting)
		}

		for set, why := range map[string]string{
			"{fidelity: finale}": `does not know the value \"finale\"`,
			"{fidelty: final}":   "has no such setting",
		} {
			answer := w.Request("POST", "/v1/campaigns", "name: d\nspace: lab\npolicy: plain\ngenerator: shapes\nsettings: "+set+"\n"+twoHundred)
			if answer.Code != 422 || !strings.Contains(answer.Body.String(), why) {
				t.Errorf("%s: %d %s", set, answer.Code, answer.Body)
			}
		}
	})
}

// A gate that needs what the generator declares not to make is refused before anything is
// made; where the campaign was there first, it waits for a worker that makes it.
func TestMisfit(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\ngates: [blank]\n" + twoHundred)
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, `"halt":"no connected worker has generator shapes"`) {
			t.Error(status)
		}

		bad := w.joinWith("ann", "mask.png")
		if units := w.Next(bad, 1); len(units) > 0 {
			t.Fatalf("leased %v", units)
		}
		const why = `gate \"blank\" needs the member image.* of every sample, and generator \"shapes\" makes mask.png`
		if c := w.Show("c"); !strings.Contains(c.Waiting, strings.ReplaceAll(why, `\"`, `"`)) {
			t.Errorf("it waits for %q", c.Waiting)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, why) {
			t.Error(status)
		}

		answer := w.Request("POST", "/v1/campaigns", "name: d\nspace: lab\npolicy: plain\ngenerator: shapes\ngates: [blank]\n"+twoHundred)
		var refused api.Problem
		if err := json.Unmarshal(answer.Body.Bytes(), &refused); err != nil || answer.Code != 422 || !strings.Contains(answer.Body.String(), why) || !strings.Contains(answer.Body.String(), "leave") {
			t.Errorf("%d %s", answer.Code, answer.Body)
		}
		good := w.joinWith("bob", "image.png", "mask.png")
		if units := w.Next(good, 1); len(units) != 1 {
			t.Errorf("leased %v to a worker that makes what is needed; it waits for %q", units, w.Show("c").Waiting)
		}
	})
}

// A campaign whose generator needs more memory than any card has is refused before anything is
// made. Where it was there first it waits, and says so; and a worker whose card is too small, or
// taken by other programs, is leased nothing of it.
func TestMemoryThatNoGPUHas(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		join := func(name string, card int64) string {
			return w.join(loop.Worker{Name: name, Memory: card, Needs: map[string]loop.Need{"shapes": {Memory: 60_000}}})
		}
		small := join("small", 23_034)
		const why = `generator: "shapes" needs 60000 MiB of GPU memory, but no worker with this generator has more than 23034 MiB`
		if c := w.Show("c"); !strings.Contains(c.Waiting, why) {
			t.Errorf("it waits for %q", c.Waiting)
		}

		answer := w.Request("POST", "/v1/campaigns", "name: d\nspace: lab\npolicy: plain\ngenerator: shapes\n"+twoHundred)
		if answer.Code != 422 || !strings.Contains(answer.Body.String(), "on a GPU with 60000 MiB") {
			t.Errorf("%d %s", answer.Code, answer.Body)
		}

		large := join("large", 81_559)
		if units := w.Next(small, 1); len(units) > 0 {
			t.Errorf("leased %v to a worker whose card is too small", units)
		}

		cards := func(others int64) {
			w.Coord.Cards(large, []loop.Card{{ID: "GPU-a", Memory: 81_559, Others: others}})
			w.Settle()
		}
		cards(30_000)
		if units, c := w.Next(large, 1), w.Show("c"); len(units) > 0 || !strings.Contains(c.Waiting, "has more than 51559 MiB free of other programs") {
			t.Errorf("leased %v to a worker whose card another program has; it waits for %q", units, c.Waiting)
		}

		w.Campaign("name: e\n" + twoHundred) // that program may end
		cards(0)
		if units := w.Next(large, 1); len(units) != 1 {
			t.Errorf("leased %v to a worker where there is room; it waits for %q", units, w.Show("c").Waiting)
		}
	})
}
