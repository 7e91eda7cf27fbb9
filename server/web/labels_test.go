package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
)

func TestAKeyThatNamesAClassRecordsThatClassOrNothing(t *testing.T) {
	characters := func(text string) []string { return strings.Split(text, "") }
	for name, classes := range map[string][]string{
		"digits":           characters("0123456789"),
		"some digits":      {"3", "other", "5"},
		"numbers":          lists.Tabulate(20, func(i int) string { return fmt.Sprint(i + 1) }),
		"letters":          characters("zyxwvutsrqponmlkjihgfedcba"),
		"capitals":         characters("BAJUP"),
		"both cases":       characters("AaJjuU0123456789n"),
		"signs":            characters("-+/ä"),
		"many other words": lists.Tabulate(40, func(i int) string { return strings.Repeat("x", i+2) }),
	} {
		keys := newLabelKeys(classes)
		controls := []string{keys.None, keys.Next, keys.Undo, keys.Labels, keys.ZoomIn, keys.ZoomOut, keys.Find}
		all := lists.Filter(slices.Concat(keys.Classes, controls), func(key string) bool { return key != "" })
		if len(lists.Set(all)) != len(all) || slices.Contains(controls, "") {
			t.Errorf("%s: a key is used twice, or a control has none: %+v", name, keys)
		}

		for i, class := range classes {
			key := keys.Classes[i]
			isOwn := strings.EqualFold(key, class) && (key == class || !slices.Contains(classes, key))
			hasName := len([]rune(class)) == 1 && name != "numbers"
			if isOwn != hasName || (!isOwn && isNumber(key) && slices.ContainsFunc(classes, isNumber)) {
				t.Errorf("%s: the class %q has the key %q", name, class, key)
			}
		}
	}
}

func TestANumberedClassHasItsNumberAsItsKey(t *testing.T) {
	for classes, want := range map[string]string{
		"grade 0,grade 1,other": "0,1,a",
		"M4,M3":                 "4,3",
		"M8,M10":                "a,c",
		"nut 2,bolt 2":          "1,2",
		"nut,type 7":            "1,2",
	} {
		if got := strings.Join(newLabelKeys(strings.Split(classes, ",")).Classes, ","); got != want {
			t.Errorf("%s have the keys %s, want %s", classes, got, want)
		}
	}
}

func TestWrongPhotographsLeadToTheirList(t *testing.T) {
	const path = "/v1/spaces/parts/label-requests/camera@queue/examples"
	queue := api.LabelRequest{Space: "parts", Page: &api.LabelPage{Compared: 7}}
	queue.LabelQuestion = api.LabelQuestion{Name: "camera@queue", Dataset: "camera"}
	h, server := newUI(map[string]any{"GET " + path: queue})
	r, cancel := h.newRequest(httptest.NewRequest(http.MethodGet, "/", nil), nil)
	defer cancel()

	wrong, err := r.wrongPhotographs("parts", "camera", "m@2", 6)
	if err != nil || wrong.Compared != 7 || wrong.URL != "/labels/parts/camera@queue?list=wrong&model=m%402" {
		t.Errorf("got %+v, %v", wrong, err)
	}
	if query := server.calls(path)[0].URL.Query(); query.Get("limit") != "6" || query.Get("model") != "m@2" {
		t.Errorf("the server was asked for %v", query)
	}
	if wrong, err := r.wrongPhotographs("parts", "without-queue", "", 6); wrong != nil || err != nil {
		t.Errorf("without a queue: %+v, %v", wrong, err)
	}
}
