package gate

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	loopspace "hone/loop/space"
)

// A reference that uses a later version of the space, in which a factor and a level were renamed, has the same strata.
func TestReferenceFollowsRenames(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/rows") {
			_ = json.NewEncoder(w).Encode(api.RowsHeader{Hone: api.RowsFormat, Dataset: "real@1", Space: "s@2", Manifest: loop.Digest{1}})
			return
		}
		_ = json.NewEncoder(w).Encode(api.Definition{Document: `{name: s, factors: [{name: lighting, was: light, levels: [{name: dark, was: low}, day, glare]}]}`})
	}))
	defer server.Close()
	space, references := &world(t).Space, ServerReferences{api.New(server.URL)}
	decode, err := references.scenarioDecoder(t.Context(), &api.RowsHeader{Space: "s@2"}, space)
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[any]loop.Code{"dark": low, "day": day, "glare": loopspace.Unknown, nil: loopspace.Unknown} {
		if got := decode(map[string]any{"lighting": value}).Codes; !slices.Equal(got, []loop.Code{want, loopspace.Unknown}) {
			t.Errorf("lighting=%v is coded as %v", value, got)
		}
	}

	var last error
	for _, last = range references.Samples(t.Context(), loop.Reference{Dataset: "real", Version: 1, Manifest: loop.Digest{2}}, space, nil) {
	}
	if last == nil || !strings.Contains(last.Error(), "is pinned") {
		t.Errorf("a version with another manifest: %v", last)
	}
}
