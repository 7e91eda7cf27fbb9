package campaigns

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"hone/api"
	"hone/runner/project/foldertest"
)

// C52.
func TestAFurtherSeedGetsThePolicyOfTheFirst(t *testing.T) {
	for stable, want := range map[int]string{2: "policy: careful", 3: "policy: careful@2"} {
		responses := map[string]any{
			"/v1/campaigns/c.hone": api.Campaign{Policy: "careful@2"},
			"/v1/policies/careful": api.Definition{Version: stable},
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = json.NewEncoder(w).Encode(responses[r.URL.Path])
		}))
		t.Cleanup(server.Close)
		s := Set{Client: api.New(server.URL)}

		got, err := s.withPolicyOf(t.Context(), "c.hone", []byte("policy: careful"))

		foldertest.Must(t, err)
		if string(got) != want {
			t.Errorf("with the stable version %d: got %q, want %q", stable, got, want)
		}
	}
}
