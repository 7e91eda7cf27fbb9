package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/internal/lists"
	"hone/tests/coordinatortest"
)

const (
	labelRequestsPath = "/v1/spaces/lab/label-requests"
	labelsPath        = "/v1/spaces/lab/labels"
)

func labelsBy(author, rows string) string {
	return fmt.Sprintf(`{"author":%q,"labels":[%s]}`, author, rows)
}

// answersOf describes each example of a request as EXAMPLE=ANSWER/AUTHOR.
func answersOf(r api.LabelRequest) string {
	return strings.Join(lists.Map(r.Examples, func(x api.LabelledItem) string {
		answer := x.Class + string(x.Annotation)
		if x.None {
			answer += "none"
		}
		return x.Example + "=" + answer + "/" + x.Author
	}), " ")
}

func TestLabelRoundTripC40(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		ask := func(name, examples, want string, open int) {
			t.Helper()
			body := fmt.Sprintf(`{"name":%q,"campaign":"c","round":1,"classes":["nut","bolt"],"examples":%s}`, name, examples)
			if got := asked[api.LabelRequest](w, "POST", labelRequestsPath, body); answersOf(got) != want || got.Open != open {
				t.Errorf("%s has %s with %d open, want %s with %d", name, answersOf(got), got.Open, want, open)
			}
		}
		post := func(body string, recorded, duplicates int) {
			t.Helper()
			want := api.LabelsRecorded{Recorded: recorded, Duplicates: duplicates}
			if got := asked[api.LabelsRecorded](w, "POST", labelsPath, body); got != want {
				t.Errorf("%s: %+v, want %+v", body, got, want)
			}
		}

		ask("c@1", `["c","a","b"]`, "c=/ a=/ b=/", 3)
		post(labelsBy("ann", `{"example":"a","class":"nut"},{"example":"b","none":true}`), 2, 0)
		post(labelsBy("bob", `{"example":"a","class":"nut"},{"example":"c","annotation":{"y": 2.50, "x": 1}}`), 1, 1)
		post(labelsBy("ann", `{"example":"c","annotation":{"x":1,"y":2.50}}`), 0, 1)

		// A restarted job that chose other examples gets the first request, and another arm reuses its labels.
		w.Restart()
		ask("c@1", `["d"]`, `c={"x":1,"y":2.50}/bob a=nut/ann b=none/ann`, 0)
		ask("control@1", `["a","d"]`, "a=nut/ann d=/", 1)

		w.Refused(409, `ann answered none of these, but bob answers the class`, "POST", labelsPath,
			labelsBy("bob", `{"example":"d","class":"nut"},{"example":"b","class":"nut"}`))
		post(labelsBy("ann", `{"example":"a","class":"bolt"}`), 1, 0)
		post(`{"author":"bob","overrule":true,"labels":[{"example":"b","annotation":[]}]}`, 1, 0)
		ask("c@2", `["a","b","d"]`, "a=bolt/ann b=[]/bob d=/", 1)

		for query, want := range map[string]int{"": 3, "?space=lab": 3, "?open=true": 2} {
			if list := asked[api.LabelRequestList](w, "GET", "/v1/label-requests"+query, ""); len(list.Requests) != want {
				t.Errorf("the list%s has %d requests, want %d", query, len(list.Requests), want)
			}
		}
	})
}

func TestBadLabelsAreRefusedC40(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", labelRequestsPath, `{"name":"r","classes":["nut","bolt"],"examples":["frame-1","photo-2"]}`)
		tooMany, _ := json.Marshal(lists.Tabulate(10_001, func(i int) string { return fmt.Sprint(i) }))
		for _, x := range []struct {
			status     int
			text, body string
		}{
			{422, "is listed twice", `{"name":"s","examples":["a","a"]}`},
			{422, "is not a name", `{"name":"s","examples":[""]}`},
			{422, "is not a name", `{"name":"s","examples":["a"],"classes":["two\nlines"]}`},
			{422, "at least one example", `{"name":"s","examples":[]}`},
			{422, "give both dataset and version", `{"name":"s","examples":["a"],"random":1}`},
			{422, "give both dataset and version", `{"name":"s","examples":["a"],"version":1}`},
			{422, "pattern", `{"name":"../s","examples":["a"]}`},
			{422, "expected array", `{"name":"s","examples":null}`},
			{422, "10000", `{"name":"s","examples":` + string(tooMany) + `}`},
			{404, "has no campaign", `{"name":"s","examples":["a"],"campaign":"c"}`},
			{404, "has no imported dataset", `{"name":"s","examples":["a"],"dataset":"pool"}`},
		} {
			w.Refused(x.status, x.text, "POST", labelRequestsPath, x.body)
		}

		// Each post begins with a valid row, which must not be recorded.
		for row, texts := range map[string][]string{
			`{"example":"foto-2","class":"nut"}`:                  {"foto-2", "did you mean", "photo-2"},
			`{"example":"photo-2","class":"bold"}`:                {"unknown class", "bold", "did you mean", "bolt"},
			`{"example":"frame-1","class":"bolt"}`:                {"has two answers"},
			`{"example":"photo-2"}`:                               {"exactly one"},
			`{"example":"photo-2","annotation":null}`:             {"exactly one"},
			`{"example":"photo-2","class":"nut","none":true}`:     {"exactly one"},
			`{"example":"photo-2","class":"nut","annotation":[]}`: {"exactly one"},

			`{"example":"photo-2","annotation":"` + strings.Repeat("x", 1<<20) + `"}`: {"more than 1 MiB"},
		} {
			for _, text := range texts {
				w.Refused(422, text, "POST", labelsPath, labelsBy("ann", `{"example":"frame-1","class":"nut"},`+row))
			}
		}
		if r := asked[api.LabelRequest](w, "GET", labelRequestsPath+"/r/examples", ""); r.Open != 2 {
			t.Errorf("a refused post has recorded a label: %s", answersOf(r))
		}
	})
}

func TestAttentionListsOpenLabelRequests(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		expect := func(requests ...string) {
			t.Helper()
			var listed []string
			for _, item := range asked[api.AttentionList](w, "GET", "/v1/attention", "").Items {
				if item.Request != "" {
					listed = append(listed, item.Request)
				}
			}
			if !slices.Equal(listed, requests) {
				t.Errorf("the list has the requests %q, want %q", listed, requests)
			}
		}

		w.Must("POST", labelRequestsPath, `{"name":"c@1","campaign":"c","examples":["a"]}`)
		w.Must("POST", labelRequestsPath, `{"name":"c@2","campaign":"c","examples":["a","b"]}`)
		w.Must("POST", labelRequestsPath, `{"name":"notebook","examples":["c"]}`)
		expect("c@1", "c@2", "notebook")

		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"a","none":true}`))
		expect("c@2", "notebook")
		if want := "Request c@2 of space lab waits for labels (examples to label: 1)."; !slices.Contains(w.attention(), want) {
			t.Errorf("the list is %q, without %q", w.attention(), want)
		}

		w.Steer("close", "")
		expect("notebook")
	})
}

func TestAPredictedClassIsWithheldUntilItsExampleHasAnAnswerC40(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		const request = `{"name":"r","boxes":%t,"examples":["a","b"],` +
			`"predictions":{"a":{"model":"m@1","class":"nut"},"b":{"model":"m@1","class":"nut"}}}`
		w.Refused(422, "no predicted class", "POST", labelRequestsPath, fmt.Sprintf(request, true))
		w.Must("POST", labelRequestsPath, fmt.Sprintf(request, false))

		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"a","class":"bolt"}`))
		w.Restart()

		got := asked[api.LabelRequest](w, "GET", labelRequestsPath+"/r/examples", "").Examples
		if got[0].Prediction == nil || got[0].Prediction.Class != "nut" || got[1].Prediction != nil {
			t.Errorf("the answered example has the prediction %v, and the open one %v", got[0].Prediction, got[1].Prediction)
		}
	})
}

func TestARequestForBoxesKeepsItsPredictionsAndRefusesAClassC40(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		request := func(boxes bool, example, model, box string) string {
			const format = `{"name":"r","boxes":%t,"examples":["a","b"],` +
				`"predictions":{%q:{"model":%q,"boxes":[{"class":"nut","box":%s,"score":0.5}]}}}`
			return fmt.Sprintf(format, boxes, example, model, box)
		}
		for body, text := range map[string]string{
			request(false, "a", "m@1", "[1,2,3,4]"):    "set boxes",
			request(true, "c", "m@1", "[1,2,3,4]"):     "has no example",
			request(true, "a", "", "[1,2,3,4]"):        "is not a name",
			request(true, "a", "m@1", "[1,2,-3,4]"):    "impossible box",
			request(true, "a", "m@1", "[1,2,3,1e300]"): "impossible box",
			request(true, "a", "m@1", "[1,2,3]"):       "length",
		} {
			w.Refused(422, text, "POST", labelRequestsPath, body)
		}

		w.Must("POST", labelRequestsPath, request(true, "a", "m@1", "[1,2,3.3,4]"))
		w.Refused(422, "needs boxes", "POST", labelsPath, labelsBy("ann", `{"example":"a","class":"nut"}`))
		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"a","none":true,"started_from":"m@1"}`))
		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"a","annotation":[]}`))
		w.Restart()

		got := asked[api.LabelRequest](w, "GET", labelRequestsPath+"/r/examples", "")
		a := got.Examples[0]
		if !got.Boxes || fmt.Sprint(a.Prediction) != "&{m@1  [{nut [1 2 3.3 4] 0.5}]}" || got.Examples[1].Prediction != nil {
			t.Errorf("got %+v with the prediction %v", got, a.Prediction)
		}
		if a.StartedFrom != "" || a.Earlier[0].StartedFrom != "m@1" {
			t.Errorf("got %+v, want m@1 only in the earlier label", a)
		}
	})
}
