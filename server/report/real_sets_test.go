package report

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
)

func TestAnErasureAlsoHidesTheProjectsOwnPhotographs(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if strings.Contains(r.URL.Path, "erased") {
			fmt.Fprint(w, `{"datasets": [{"erased": {}}]}`)
		} else {
			fmt.Fprint(w, `{"datasets": [{}]}`)
		}
	}))
	defer server.Close()
	sets := []RealSet{{Dataset: "erased"}, {Dataset: "whole"}}
	images := &ImageSource{RealSets: func(_, _ string) []RealSet { return sets }}

	shown, err := newGalleryLoader(api.New(server.URL), ExperimentOptions{Images: images}).realSets(t.Context(), "e")

	if err != nil || len(shown) != 1 || shown[0].Dataset != "whole" {
		t.Errorf("got %+v, %v", shown, err)
	}
}
