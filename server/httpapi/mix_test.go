package httpapi_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// A mixed dataset has the requested shares, and each sample keeps its importance weight and its source. Revoked
// samples become an advisory (C26).
func TestMixture(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		var examples [][2]string
		for i := range 5 {
			examples = append(examples, [2]string{fmt.Sprint("p", i), `{"light":"low"}`})
		}
		if code, _, text := w.importDataset("photos", w.stageImport("photos", examples...)); code != 200 {
			t.Fatal(text)
		}

		p := w.publish(`{"name":"both","sources":["c.eval@1","photos"],"mix":{"real":0.2},"owner":"ann","reason":"both worlds"}`)
		if p.Samples != 25 || p.Split != "evaluation" || p.Campaign != "" || p.Owner != "ann" || len(p.Mixture.Sources) != 2 || p.Mixture.Sources[1] != (api.Source{Dataset: "photos@1", Samples: 5}) {
			t.Fatalf("%+v", p)
		}
		if again := w.publish(`{"name":"both","sources":["c.eval@1","photos"],"mix":{"real":0.2}}`); again.Created {
			t.Errorf("published again: %+v", again)
		}
		_, made := w.rowsOfVersion("c.eval@1")
		_, mixed := w.rowsOfVersion("both@1")
		for i, row := range mixed {
			if i < len(made) {
				if row.Digest != made[i].Digest || row.Weight != made[i].Weight || row.From != "c.eval@1/"+made[i].Key || row.Scenario["light"] != made[i].Scenario["light"] {
					t.Fatalf("row %d is %+v\nof %+v", i, row, made[i])
				}
			} else if row.Weight != 1 || row.Scenario["light"] != "low" || !strings.HasPrefix(row.From, "photos@1/") {
				t.Fatalf("row %d is %+v", i, row)
			}
		}

		// With fewer of a source, what is taken of it is spread over all of its samples.
		p = w.publish(`{"name":"both","sources":["c.eval@1","photos"],"mix":{"photos":0.5}}`)
		if p.Samples != 10 || p.Version != 2 {
			t.Errorf("%+v", p)
		}
		var d api.DatasetDiff
		if err := json.Unmarshal([]byte(w.Must("GET", "/v1/datasets/c.eval/1/diff?with=both@1", "")), &d); err != nil {
			t.Fatal(err)
		}
		low := 0.0
		for _, row := range mixed {
			if row.Scenario["light"] == "low" {
				low++
			}
		}
		if f := d.Factors[0]; !strings.HasPrefix(f.Name, "light=") {
			t.Errorf("the greatest difference is %+v", f)
		}
		for _, f := range d.Factors {
			if f.Name == "light=low" && math.Abs(f.B-low/25) > 1e-9 {
				t.Errorf("%+v, but %v of 25 are in low light", f, low)
			}
		}

		evaluated := slices.IndexFunc(w.View.Rows(), func(r loop.SampleRow) bool { return r.Name.Domain == sample.Evaluation })
		w.Revoke(w.View.Rows()[evaluated])
		w.Must("POST", "/v1/datasets/both/1/retire", `{"author":"bob","reason":"too few"}`)
		if shown := w.Must("GET", "/v1/datasets/both/1", ""); !strings.Contains(shown, "1 of its samples was withdrawn after it was published; it is retired by bob: too few") {
			t.Errorf("%s", shown)
		}

		w.Must("POST", "/v1/spaces", strings.Replace(coordinatortest.SpaceDocument, "name: lab", "name: yard", 1))
		elsewhere := w.stageImport("others", photos...)
		elsewhere.Space = "yard"
		if code, _, text := w.importDataset("others", elsewhere); code != 200 {
			t.Fatal(text)
		}
		for body, want := range map[string]string{
			`{"name":"x","sources":["c.eval@1","c.eval@1"]}`:                               `may contain the same samples`,
			`{"name":"x","sources":["c@1","c.eval@1"]}`:                                    `but c.eval@1 to evaluation`,
			`{"name":"x","sources":["c.eval@1","both@1"]}`:                                 `is a mixture itself`,
			`{"name":"x","sources":["c.eval@1","photos"],"mix":{"rael":0.3}}`:              `no source has the name`,
			`{"name":"x","sources":["c.eval@1","photos"],"mix":{"real":1.3}}`:              `not a valid share`,
			`{"name":"x","sources":["c.eval@1","photos"],"mix":{"real":0.3,"c.eval":0.3}}`: `sum to 60%`,
			`{"name":"x","sources":["c.eval@1","photos"],"mix":{"real":0.0001}}`:           `no sample of photos@1`,
			`{"name":"x","sources":["c.eval@1","photos"],"where":{"light":"low"}}`:         `a filter cannot be combined`,
			`{"name":"photos","sources":["c.eval@1","photos"]}`:                            `was imported`,
			`{"name":"x","sources":["c.eval@1","others"]}`:                                 `mix samples of one space`,
			`{"name":"x","from":"both@1"}`:                                                 `is a mixture`,
			`{"name":"x","from":"c@1","sources":["c.eval@1","photos"]}`:                    `mutually exclusive`,
		} {
			if r := w.Request("POST", "/v1/datasets", body); r.Code < 400 || !strings.Contains(r.Body.String(), want) {
				t.Errorf("%s: %d %s\nwant %s", body, r.Code, r.Body, want)
			}
		}
	})
}
