package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/internal/lists"
	"hone/tests/coordinatortest"
)

// wantList checks the examples of a page of the request r, and returns the page.
func wantList(t *testing.T, w *world, query, want string) *api.LabelPage {
	t.Helper()
	request := asked[api.LabelRequest](w, "GET", labelRequestsPath+"/r/examples?"+query, "")
	got := strings.Join(lists.Map(request.Examples, func(item api.LabelledItem) string { return item.Example }), " ")
	if got != want {
		t.Errorf("%s: got %q, want %q", query, got, want)
	}
	return request.Page
}

func TestAClassifiersExamplesAreListedAsOpenAnsweredAndWrong(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", labelRequestsPath, `{"name":"r","classes":["nut","bolt"],"examples":["a","Site/B","c","d","e"],
			"predictions":{"a":{"model":"m@1","class":"nut"},"Site/B":{"model":"m@1","class":"nut"},
			"c":{"model":"m@2","class":"nut"},"e":{"model":"m@2","class":"nut"}}}`)
		for _, row := range []string{`"c","none":true`, `"a","class":"nut"`, `"Site/B","class":"bolt"`, `"d","class":"bolt"`} {
			synctest.Sleep(time.Second)
			w.Must("POST", labelsPath, labelsBy("ann", `{"example":`+row+`}`))
		}

		wantList(t, w, "list=open", "e")
		wantList(t, w, "list=answered", "d Site/B a c")
		wantList(t, w, "list=answered&offset=1&limit=2", "Site/B a")
		wantList(t, w, "list=answered&offset=9", "")
		wantList(t, w, "list=answered&q=b+site", "Site/B")
		wantList(t, w, "list=answered&class=bolt", "d Site/B")
		wantList(t, w, "list=answered&none=true", "c")
		wantList(t, w, "list=answered&limit=3&id="+api.ExampleID("a"), "Site/B a c")
		if page := wantList(t, w, "list=wrong", "Site/B c"); page.Answered != 4 || page.Compared != 3 || page.Wrong != 2 {
			t.Errorf("of all models: %+v", page)
		}
		if page := wantList(t, w, "list=wrong&model=m@2", "c"); page.Compared != 1 || page.Wrong != 1 {
			t.Errorf("of one model: %+v", page)
		}
		if page := wantList(t, w, "list=wrong&id="+api.ExampleID("e"), "Site/B c"); page.Found.Prediction != nil {
			t.Errorf("an open example has the prediction %+v", page.Found.Prediction)
		}

		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"c","class":"nut"},{"example":"a","class":"bolt"}`))
		wantList(t, w, "list=wrong", "a Site/B")
		wantList(t, w, "list=answered", "d Site/B a c")
	})
}

func TestADetectorIsWrongIfABoxIsMissedOrFalse(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const nut = `[{"class":"nut","box":[0,0,10,10],"score":0.9}]`
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", labelRequestsPath, fmt.Sprintf(`{"name":"r","boxes":true,"examples":["found","missed","false","empty"],
			"predictions":{"found":{"model":"m","boxes":%s},"missed":{"model":"m"},"false":{"model":"m","boxes":%[1]s},
			"empty":{"model":"m"}}}`, nut))
		w.Must("POST", labelsPath, labelsBy("ann", fmt.Sprintf(`{"example":"found","annotation":%s},
			{"example":"missed","annotation":%[1]s},{"example":"false","none":true},{"example":"empty","annotation":[]}`, nut)))

		wantList(t, w, "list=wrong", "missed false")
		wantList(t, w, "list=answered&class=nut", "found missed")
	})
}

func TestAnAnswerReplacesOnlyTheLabelThatItsAuthorHasSeenC40(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", labelRequestsPath, `{"name":"r","examples":["a"]}`)
		answer := func(class string, seen int) string {
			return fmt.Sprintf(`{"author":"web","overrule":true,"labels":[{"example":"a","class":%q}],"seen":{"a":%d}}`, class, seen)
		}

		w.Must("POST", labelsPath, answer("nut", 0))
		w.Must("POST", labelsPath, answer("nut", 0))
		w.Refused(409, "has 1 label, but the author has seen 0", "POST", labelsPath, answer("bolt", 0))
		w.Must("POST", labelsPath, answer("bolt", 1))
		w.Refused(409, "has 2 labels", "POST", labelsPath, answer("gear", 1))
		w.Refused(422, "labels has no example", "POST", labelsPath, strings.Replace(answer("gear", 2), `"a":`, `"b":`, 1))
	})
}

func TestCallersReserveDifferentExamples(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", labelRequestsPath, `{"name":"r","examples":["a","b","c"]}`)
		reserve := func(body, example string, isShared bool) {
			t.Helper()
			want := api.Reservation{ID: api.ExampleID(example), Shared: isShared}
			if got := asked[api.Reservation](w, "POST", labelRequestsPath+"/r/reservations", body); got != want {
				t.Errorf("%s: got %+v, want %s as %+v", body, got, example, want)
			}
		}

		reserve(`{}`, "a", false)
		reserve(`{}`, "b", false)
		reserve(fmt.Sprintf(`{"skipped":%q}`, api.ExampleID("b")), "c", false)
		reserve(`{}`, "b", false)
		reserve(`{}`, "a", true)
		reserve(fmt.Sprintf(`{"wanted":%q}`, api.ExampleID("b")), "b", false)

		synctest.Sleep(5 * time.Minute)
		w.Must("POST", labelsPath, labelsBy("ann", `{"example":"a","class":"nut"}`))
		reserve(fmt.Sprintf(`{"wanted":%q}`, api.ExampleID("a")), "b", false)
	})
}
