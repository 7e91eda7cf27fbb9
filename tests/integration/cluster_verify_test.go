package integration

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
)

func TestVerifyFailsForASilentNode(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		nodes := []api.NodeDigest{{Name: "n1", Digest: "d"}, {Name: "n2", Problem: "it does not answer"}}
		json.NewEncoder(w).Encode(api.Verification{Digest: "d", Equal: true, Nodes: nodes})
	}))
	defer server.Close()

	refused(t, cmdutil.ExitFailure, "the state of n2 is not known", "cluster", "verify", "--server", server.URL)
}
